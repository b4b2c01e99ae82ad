package kvctl.cli.verify.suite;

import static kvctl.cli.verify.harness.Requirements.Power.FAULTS;
import static kvctl.cli.verify.harness.Requirements.Power.KILLS;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.cli.verify.harness.Appends;
import kvctl.cli.verify.harness.FaultHandle;
import kvctl.cli.verify.harness.GroupFixture;
import kvctl.cli.verify.harness.Requirements;
import kvctl.cli.verify.harness.Scenario;
import kvctl.cli.verify.harness.Skipped;
import kvctl.cli.verify.harness.Suite;
import kvctl.cli.verify.harness.TestContext;
import kvctl.client.Result;

/**
 * The {@code raft} test suite of MIT 6.5840, which covers elections, log agreement and persistence. The snapshot cases
 * are in {@link RaftSnapshotCases}. Where the original suite calls a specific server, these cases use a client that is
 * co-located with that node.
 */
public final class RaftCases {
    /**
     * The default time for which a case observes the group to check that nothing happens, for example that a minority
     * neither elects a leader nor commits.
     */
    private static final int QUIET_MS = 1_000;

    private static final int SUITE_QUIET_MS = 2_000;
    private static final long SUBMIT_MS = 3_000;
    private static final String SIMULATED = "MitRaftScenariosTest$Logs";

    private RaftCases() {}

    static List<Scenario> all() {
        return Stream.of(
                        Scenario.part("3A", elections()),
                        Scenario.part("3B", agreement()),
                        Scenario.part("3C", persistence()),
                        Scenario.part("3D", RaftSnapshotCases.all()))
                .flatMap(List::stream)
                .toList();
    }

    private static Scenario real(String name, Requirements needs, String what, Scenario.Body body) {
        return Scenario.real(Suite.RAFT, name, needs, what, body);
    }

    private static Scenario simulated(String name, String what) {
        return Scenario.simulated(Suite.RAFT, name, what, SIMULATED + "#" + name);
    }

    private static List<Scenario> elections() {
        return List.of(
                real(
                        "InitialElection",
                        Requirements.of(3),
                        "one leader, and all nodes stay in its term",
                        RaftCases::initialElection),
                real(
                        "ReElection",
                        Requirements.of(3, FAULTS),
                        "cut off the leader, then the majority; reconnect them",
                        RaftCases::reElection),
                real(
                        "ManyElections",
                        Requirements.of(7, FAULTS),
                        "cut off random nodes, again and again",
                        RaftCases::manyElections));
    }

    private static List<Scenario> agreement() {
        return List.of(
                real(
                        "BasicAgree",
                        Requirements.of(3),
                        "three writes get consecutive log indexes",
                        RaftCases::basicAgree),
                simulated("RPCBytes", "a write is sent only once to each node"),
                real(
                        "FollowerFailure",
                        Requirements.of(3, FAULTS),
                        "writes work without one follower, not without both",
                        RaftCases::followerFailure),
                real(
                        "LeaderFailure",
                        Requirements.of(3, FAULTS),
                        "writes work without the leader, not without the next one",
                        RaftCases::leaderFailure),
                real(
                        "FailAgree",
                        Requirements.of(3, FAULTS),
                        "a follower misses four writes and catches up",
                        RaftCases::failAgree),
                real(
                        "FailNoAgree",
                        Requirements.of(5, FAULTS),
                        "no commit while the majority is cut off",
                        RaftCases::failNoAgree),
                real(
                        "ConcurrentStarts",
                        Requirements.of(3),
                        "five writes at once, each at its own log index",
                        RaftCases::concurrentStarts),
                real(
                        "Rejoin",
                        Requirements.of(3, FAULTS),
                        "an old leader returns with writes that nobody else has",
                        RaftCases::rejoin),
                real(
                        "Backup",
                        Requirements.of(5, FAULTS),
                        "logs that differ by many entries are repaired quickly",
                        RaftCases::backup),
                simulated("Count", "elections and writes need few messages"));
    }

    private static List<Scenario> persistence() {
        return List.of(
                real(
                        "Persist1",
                        Requirements.of(3, KILLS),
                        "kill -9 all nodes, then the leader, then a follower",
                        RaftCases::persist1),
                real(
                        "Persist2",
                        Requirements.of(5, KILLS),
                        "restart nodes in turn, always with a majority",
                        RaftCases::persist2),
                real(
                        "Persist3",
                        Requirements.of(3, KILLS),
                        "leader and follower die while the third node is behind",
                        RaftCases::persist3),
                real(
                        "Figure8",
                        Requirements.of(5, KILLS),
                        "the leader dies right after a write, again and again",
                        RaftCases::figure8),
                real(
                        "UnreliableAgree",
                        Requirements.of(5, FAULTS),
                        "writes on an unreliable network",
                        RaftCases::unreliableAgree),
                real(
                        "Figure8Unreliable",
                        Requirements.of(5, FAULTS),
                        "like Figure8, with cut links and late messages",
                        RaftCases::figure8Unreliable),
                real(
                        "ReliableChurn",
                        Requirements.of(5, FAULTS, KILLS),
                        "clients write while nodes are cut off, killed and started",
                        lab -> churn(lab, false)),
                real(
                        "UnreliableChurn",
                        Requirements.of(5, FAULTS, KILLS),
                        "like ReliableChurn, on an unreliable network",
                        lab -> churn(lab, true)));
    }

    // --- elections ---

    private static void initialElection(TestContext lab) {
        GroupFixture team = lab.group(3);
        team.leader();
        lab.sleep(50);
        long term = team.term();
        lab.expect(term >= 1, "term 1 or later", "term " + term);
        lab.say("all %d nodes are in term %d", team.size(), term);
        long quiet = lab.pick(QUIET_MS, SUITE_QUIET_MS);
        lab.sleep(quiet);
        long later = team.term(team.leader());
        lab.count("term", later);
        // The original suite also does not fail on a term change; it only warns.
        lab.count("term changes", later - term);
    }

    private static void reElection(TestContext lab) {
        GroupFixture team = lab.group(3);
        FaultHandle first = team.isolate(team.leader());
        team.leader(first.sinceNs());
        first.heal();
        String leader = team.leader();
        FaultHandle followers = team.isolate(team.without(leader).subList(0, team.majority() - 1));
        FaultHandle last = team.isolate(leader);
        lab.sleep(lab.pick(QUIET_MS, SUITE_QUIET_MS));
        team.noLeader();
        followers.heal();
        team.leader();
        last.heal();
        team.leader();
    }

    private static void manyElections(TestContext lab) {
        GroupFixture team = lab.group(7);
        team.leader();
        for (int round = 0; round < lab.pick(3, 9); round++) {
            FaultHandle cut = team.isolate(team.random(team.size() - team.majority()));
            team.leader(cut.sinceNs());
            cut.heal();
        }
        team.leader();
    }

    // --- agreement ---

    private static void basicAgree(TestContext lab) {
        GroupFixture team = lab.group(3);
        String leader = team.leader();
        long index = team.agree(team.size());
        long term = team.term(leader);
        for (int i = 0; i < 3; i++) {
            long before = team.committed(leader);
            lab.sleep(50);
            if (team.committed(leader) != before || before != index) {
                throw new Skipped("another client is writing to " + team.name());
            }
            long next = team.agree(team.size());
            lab.expect(next == index + 1 || team.term(leader) != term, "index " + (index + 1), "index " + next);
            index = next;
        }
    }

    private static void followerFailure(TestContext lab) {
        GroupFixture team = lab.group(3);
        team.agree(team.size());
        String leader = team.leader();
        FaultHandle one = team.isolate(team.after(leader, 1));
        team.agree(team.size() - 1);
        lab.sleep(lab.pick(500, 1_000));
        team.agree(team.size() - 1);
        one.heal();
        leader = team.leader();
        team.isolate(team.without(leader));
        team.nothing(List.of(leader), 1, lab.pick(QUIET_MS, SUITE_QUIET_MS), SUBMIT_MS);
    }

    private static void leaderFailure(TestContext lab) {
        GroupFixture team = lab.group(3);
        team.agree(team.size());
        String first = team.leader();
        team.isolate(first);
        team.agree(team.majority());
        lab.sleep(lab.pick(500, 1_000));
        team.agree(team.majority());
        String second = team.leader();
        team.isolate(Stream.concat(Stream.of(second), team.without(first, second).stream())
                .limit(team.size() - team.majority())
                .toList());
        team.nothing(team.nodes(), 1, lab.pick(QUIET_MS, SUITE_QUIET_MS), SUBMIT_MS);
    }

    private static void failAgree(TestContext lab) {
        GroupFixture team = lab.group(3);
        team.agree(team.size());
        FaultHandle away = team.isolate(team.after(team.leader(), 1));
        team.agree(team.size() - 1);
        team.agree(team.size() - 1);
        lab.sleep(lab.pick(300, 1_000));
        team.agree(team.size() - 1);
        team.agree(team.size() - 1);
        away.heal();
        team.agree(team.size());
        lab.sleep(lab.pick(300, 1_000));
        team.agree(team.size());
    }

    private static void failNoAgree(TestContext lab) {
        GroupFixture team = lab.group(5);
        long index = team.agree(team.size());
        String leader = team.leader();
        List<String> cut = IntStream.range(1, team.majority() + 1)
                .mapToObj(i -> team.after(leader, i))
                .filter(node -> !node.equals(leader))
                .toList();
        FaultHandle away = team.isolate(cut);
        team.nothing(List.of(leader), 1, lab.pick(QUIET_MS, SUITE_QUIET_MS), SUBMIT_MS);
        away.heal();
        team.leader();
        long next = team.agree(team.size());
        lab.promise(next > index, "an index above " + index, "index " + next);
    }

    private static void concurrentStarts(TestContext lab) {
        GroupFixture team = lab.group(3);
        for (int attempt = 1; attempt <= 5; attempt++) {
            long term = team.term(team.leader());
            List<CompletableFuture<Result>> five = IntStream.range(0, 5)
                    .mapToObj(i -> lab.client().putAsync(team.key("start-" + i), TestContext.bytes("x")))
                    .toList();
            List<Long> indexes = lab.awaitAll(five, "five puts at once").stream()
                    .map(Result::index)
                    .toList();
            if (team.term(team.leader()) == term) {
                lab.promise(new HashSet<>(indexes).size() == 5, "five indexes", indexes.toString());
                lab.say("five puts at once in term %d: indexes %s", term, indexes);
                return;
            }
        }
        lab.expect(false, "a term that lasts for five writes", "a new term in each of five tries");
    }

    private static void rejoin(TestContext lab) {
        GroupFixture team = lab.group(3);
        team.agree(team.size());
        String first = team.leader();
        FaultHandle one = team.isolate(first);
        lost(lab, team, first, 3, 300);
        team.agree(team.size() - 1);
        FaultHandle other = team.isolate(team.leader());
        one.heal();
        team.agree(team.majority());
        other.heal();
        team.agree(team.size());
    }

    /**
     * Sends writes to a leader that has no majority, and asserts that it appends them to its log but does not commit
     * them.
     */
    private static void lost(TestContext lab, GroupFixture team, String leader, int entries, long ms) {
        long before = team.lastIndex(leader);
        team.nothing(List.of(leader), entries, ms, SUBMIT_MS);
        long taken = team.lastIndex(leader) - before;
        lab.expect(taken >= entries, entries + " more entries in the log of " + leader, "" + taken);
    }

    /**
     * Checks that diverged logs are repaired quickly. Writes go to three partitions in turn: the minority of the first
     * leader, the remaining majority, and a new majority with nodes from both.
     */
    private static void backup(TestContext lab) {
        GroupFixture team = lab.group(5);
        int entries = 50;
        team.agree(team.size());
        String first = team.leader();
        List<String> old = IntStream.rangeClosed(0, (team.size() - 3) / 2)
                .mapToObj(i -> team.after(first, i))
                .toList();
        List<String> rest = team.without(old);
        FaultHandle side = team.isolate(rest);
        lost(lab, team, first, entries, 500);
        FaultHandle gone = team.isolate(old);
        side.heal();
        team.agree(rest.size(), entries);
        String second = team.leader();
        String other =
                rest.stream().filter(node -> !node.equals(second)).findFirst().orElseThrow();
        FaultHandle third = team.isolate(other);
        lost(lab, team, second, entries, 500);
        FaultHandle others =
                team.isolate(rest.stream().filter(node -> !node.equals(other)).toList());
        gone.heal();
        third.heal();
        team.agree(old.size() + 1, entries);
        others.heal();
        team.agree(team.size());
    }

    // --- persistence ---

    private static void persist1(TestContext lab) {
        GroupFixture team = lab.group(3);
        team.agree(team.size());
        restart(lab, team.nodes());
        team.agree(team.size());
        restart(lab, List.of(team.leader()));
        team.agree(team.size());
        String second = team.leader();
        lab.kill(List.of(second));
        team.agree(team.size() - 1);
        lab.start(List.of(second));
        team.agree(team.size());
        String third = team.after(team.leader(), 1);
        lab.kill(List.of(third));
        team.agree(team.size() - 1);
        lab.start(List.of(third));
        team.agree(team.size());
    }

    static void restart(TestContext lab, List<String> nodes) {
        lab.kill(nodes);
        lab.start(nodes);
    }

    private static void persist2(TestContext lab) {
        GroupFixture team = lab.group(5);
        for (int round = 0; round < lab.pick(1, 5); round++) {
            team.agree(team.size());
            String leader = team.leader();
            int few = team.size() - team.majority();
            List<String> followers = IntStream.rangeClosed(1, few)
                    .mapToObj(i -> team.after(leader, i))
                    .toList();
            lab.kill(followers);
            team.agree(team.majority());
            List<String> rest = team.without(followers);
            lab.kill(rest);
            lab.start(followers);
            lab.sleep(lab.pick(200, 1_000));
            lab.start(rest.subList(rest.size() - 1, rest.size()));
            team.agree(team.majority());
            lab.start(rest.subList(0, rest.size() - 1));
        }
        team.agree(team.size());
    }

    private static void persist3(TestContext lab) {
        GroupFixture team = lab.group(3);
        team.agree(team.size());
        String leader = team.leader();
        List<String> stale = IntStream.range(0, team.size() - team.majority())
                .mapToObj(i -> team.after(leader, 2 + i))
                .toList();
        lab.kill(stale);
        team.agree(team.majority());
        List<String> rest = team.without(stale);
        lab.kill(rest);
        List<String> returning = new ArrayList<>(stale);
        returning.add(leader);
        lab.start(returning);
        team.agree(team.majority());
        lab.start(rest.stream().filter(node -> !node.equals(leader)).toList());
        team.agree(team.size());
    }

    private static void figure8(TestContext lab) {
        GroupFixture team = lab.group(5);
        team.agree(team.size());
        Appends load = load(lab, team, false);
        load.start();
        List<String> down = new ArrayList<>();
        long sinceNs = lab.nowNs();
        for (int round = 0; round < lab.pick(4, 40); round++) {
            String leader = team.leader(sinceNs);
            lab.sleep(lab.random().nextInt(lab.random().nextInt(10) == 0 ? 500 : 13));
            sinceNs = lab.kill(List.of(leader));
            down.add(leader);
            if (team.size() - down.size() < team.majority()) {
                lab.start(List.of(down.remove(lab.random().nextInt(down.size()))));
                sinceNs = lab.nowNs();
            }
        }
        lab.start(down);
        load.stop();
        team.agree(team.size());
        load.check();
    }

    private static Appends load(TestContext lab, GroupFixture team, boolean unreliable) {
        List<byte[]> keys =
                IntStream.range(0, 3).mapToObj(i -> team.key("client-" + i)).toList();
        return new Appends(lab, 3, team.clients(3, unreliable), keys, 0.1, 5);
    }

    private static void unreliableAgree(TestContext lab) {
        GroupFixture team = lab.group(5);
        FaultHandle net = team.unreliable();
        int rounds = lab.pick(10, 49);
        List<CompletableFuture<Result>> parallel = new ArrayList<>();
        long fromNs = lab.nowNs();
        for (int round = 0; round < rounds; round++) {
            for (int i = 0; i < 5; i++) {
                parallel.add(lab.client().putAsync(team.key("agree-" + i), TestContext.bytes("v" + round)));
            }
            lab.await(parallel.get(parallel.size() - 1), "a put on the unreliable network");
        }
        lab.awaitAll(parallel, "puts on the unreliable network");
        lab.say("%d puts on the unreliable network in %d ms", parallel.size(), lab.msSince(fromNs));
        net.heal();
        team.agree(team.size());
    }

    private static void figure8Unreliable(TestContext lab) {
        GroupFixture team = lab.group(5);
        team.agree(team.size());
        List<FaultHandle> net = new ArrayList<>(List.of(team.unreliable()));
        Appends load = load(lab, team, true);
        load.start();
        List<FaultHandle> cuts = new ArrayList<>();
        int rounds = lab.pick(8, 60);
        for (int round = 0; round < rounds; round++) {
            if (round == rounds / 5) {
                net.add(team.reorder());
            }
            cuts.add(team.isolate(team.without(lab.away()).get(lab.random().nextInt(team.size() - cuts.size()))));
            lab.sleep(lab.random().nextInt(500));
            if (team.size() - cuts.size() < team.majority()) {
                cuts.remove(lab.random().nextInt(cuts.size())).heal();
            }
        }
        cuts.forEach(FaultHandle::heal);
        net.forEach(FaultHandle::heal);
        team.agree(team.size());
        load.stop();
        load.check();
    }

    private static void churn(TestContext lab, boolean unreliable) {
        GroupFixture team = lab.group(5);
        FaultHandle net = unreliable ? team.unreliable() : null;
        Appends load = load(lab, team, unreliable);
        load.start();
        List<FaultHandle> cuts = new ArrayList<>();
        for (int round = 0; round < lab.pick(6, 20); round++) {
            List<String> here = team.without(lab.away());
            if (lab.random().nextInt(10) < 2 && here.size() > 1) {
                cuts.add(team.isolate(here.get(lab.random().nextInt(here.size()))));
            }
            if (lab.random().nextInt(10) < 5) {
                lab.start(lab.dead().stream().sorted().limit(1).toList());
                if (!cuts.isEmpty()) {
                    cuts.remove(0).heal();
                }
            }
            here = team.without(lab.away());
            if (lab.random().nextInt(10) < 2 && here.size() > 1) {
                lab.kill(List.of(here.get(lab.random().nextInt(here.size()))));
            }
            lab.sleep(700);
        }
        cuts.forEach(FaultHandle::heal);
        lab.start(lab.dead().stream().sorted().toList());
        if (net != null) {
            net.heal();
        }
        load.stop();
        team.agree(team.size());
        load.check();
    }
}
