package kvctl.cli.verify.suite;

import static kvctl.cli.verify.harness.Requirements.Power.FAULTS;
import static kvctl.cli.verify.harness.Requirements.Power.KILLS;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.cli.verify.harness.FaultHandle;
import kvctl.cli.verify.harness.GroupFixture;
import kvctl.cli.verify.harness.Requirements;
import kvctl.cli.verify.harness.Scenario;
import kvctl.cli.verify.harness.Suite;
import kvctl.cli.verify.harness.TestContext;
import kvctl.client.Result;

/**
 * The log compaction and snapshot cases of the {@code raft} test suite. The original suite takes a snapshot every ten
 * entries, while a kvctl cluster uses the threshold in its topology.
 */
final class RaftSnapshotCases {
    private static final int KEYS = 10;

    private RaftSnapshotCases() {}

    static List<Scenario> all() {
        return List.of(
                real(
                        "SnapshotBasic",
                        Requirements.of(3),
                        "snapshots replace log entries, and no write is lost",
                        lab -> install(lab, false, false, false)),
                real(
                        "SnapshotInstall",
                        Requirements.of(3, FAULTS),
                        "a follower that is far behind gets a snapshot",
                        lab -> install(lab, true, false, false)),
                real(
                        "SnapshotInstallUnreliable",
                        Requirements.of(3, FAULTS),
                        "like SnapshotInstall, on an unreliable network",
                        lab -> install(lab, true, false, true)),
                real(
                        "SnapshotInstallCrash",
                        Requirements.of(3, KILLS),
                        "like SnapshotInstall, with the follower killed",
                        lab -> install(lab, false, true, false)),
                real(
                        "SnapshotInstallUnCrash",
                        Requirements.of(3, FAULTS, KILLS),
                        "like SnapshotInstallCrash, on an unreliable network",
                        lab -> install(lab, false, true, true)),
                real(
                        "SnapshotAllCrash",
                        Requirements.of(3, KILLS),
                        "kill -9 all nodes after a snapshot: nothing is lost",
                        RaftSnapshotCases::snapshotAllCrash),
                real(
                        "SnapshotInit",
                        Requirements.of(3, KILLS),
                        "kill -9 all nodes twice, with one write in between",
                        RaftSnapshotCases::snapshotInit));
    }

    private static Scenario real(String name, Requirements needs, String what, Scenario.Body body) {
        return Scenario.real(Suite.RAFT, name, needs, what, body);
    }

    /**
     * Writes to the group until its logs are compacted while one member stays connected, is cut off, or is killed. Then
     * checks that this member has a snapshot and serves the correct values.
     */
    private static void install(TestContext lab, boolean cut, boolean crash, boolean unreliable) {
        GroupFixture team = lab.group(3);
        for (int round = 0; round < lab.pick(1, 3); round++) {
            team.agree(team.size());
            FaultHandle net = unreliable ? team.unreliable() : null;
            String leader = team.leader();
            String victim = round % 3 == 1 ? leader : team.after(leader, 1);
            write(lab, team, "before-" + round, 0);
            FaultHandle away = cut ? team.isolate(victim) : null;
            if (crash) {
                lab.kill(List.of(victim));
            }
            write(lab, team, "meanwhile-" + round, KEYS / 2);
            long behind = team.agree(cut || crash ? team.majority() : team.size());
            team.cutLogs(cut || crash ? team.without(victim) : team.nodes(), behind);
            if (cut) {
                away.heal();
            } else if (crash) {
                lab.start(List.of(victim));
            }
            team.agree(team.size());
            long begins = team.firstIndex(victim);
            lab.expect(begins > behind, "a snapshot for " + victim, "its log begins at " + begins);
            lab.say("%s has a snapshot: its log begins at index %d", victim, begins);
            if (net != null) {
                net.heal();
            }
            read(lab, team, victim, "before-" + round, "meanwhile-" + round);
        }
    }

    /**
     * Writes the test keys with indexes from {@code firstKey} on. Callers pass 0 to write all keys, or half the key
     * count to overwrite the second half.
     */
    private static void write(TestContext lab, GroupFixture team, String value, int from) {
        List<CompletableFuture<Result>> puts = IntStream.range(from, KEYS)
                .mapToObj(i -> lab.client().putAsync(team.key("known-" + i), TestContext.bytes(value + "-" + i)))
                .toList();
        lab.awaitAll(puts, "puts");
    }

    /**
     * Makes the given member the leader and checks the values that it serves: {@code firstHalfValue} for the first half
     * of the test keys, and {@code secondHalfValue} for the rest.
     */
    private static void read(TestContext lab, GroupFixture team, String node, String first, String other) {
        long term;
        do { // Repeat if the term has changed, because another leader may have served the reads.
            team.lead(node);
            term = team.term(node);
            for (int i = 0; i < KEYS; i++) {
                String expected = (i < KEYS / 2 ? first : other) + "-" + i;
                String value = lab.get(team.key("known-" + i));
                lab.promise(expected.equals(value), "'" + expected + "' from " + node, "'" + value + "'");
            }
        } while (team.term(node) != term);
        lab.say("%s leads, and its %d keys have the right values", node, KEYS);
    }

    private static void snapshotAllCrash(TestContext lab) {
        GroupFixture team = lab.group(3);
        write(lab, team, "known", 0);
        team.cutLogs(team.nodes(), team.agree(team.size()));
        for (int round = 0; round < lab.pick(1, 5); round++) {
            team.agree(team.size(), 5 + lab.random().nextInt(10));
            long before = team.agree(team.size());
            RaftCases.restart(lab, team.nodes());
            long after = team.agree(team.size());
            lab.promise(after > before, "an index above " + before, "index " + after);
            team.nodes().forEach(node -> read(lab, team, node, "known", "known"));
        }
    }

    private static void snapshotInit(TestContext lab) {
        GroupFixture team = lab.group(3);
        byte[] key = team.key("init");
        StringBuilder expected = new StringBuilder();
        for (int i = 0; i < 11; i++) {
            lab.append(key, "x");
            expected.append('x');
        }
        team.cutLogs(team.nodes(), team.agree(team.size()));
        for (int round = 0; round < 2; round++) {
            RaftCases.restart(lab, team.nodes());
            lab.append(key, "y");
            expected.append('y');
        }
        for (String node : team.nodes()) {
            team.lead(node);
            String value = lab.get(key);
            lab.promise(expected.toString().equals(value), expected + " from " + node, String.valueOf(value));
        }
        lab.say("all %d appends survived two restarts, whichever node leads", expected.length());
    }

    /** Forces every member to take a snapshot, so that a later recovery starts from one. */
    static void ensureSnapshots(GroupFixture team) {
        team.cutLogs(team.nodes(), 1);
    }
}
