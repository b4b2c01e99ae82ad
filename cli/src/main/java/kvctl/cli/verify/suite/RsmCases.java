package kvctl.cli.verify.suite;

import static kvctl.cli.verify.harness.Requirements.Power.FAULTS;
import static kvctl.cli.verify.harness.Requirements.Power.KILLS;

import java.util.HashSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.cli.verify.harness.Appends;
import kvctl.cli.verify.harness.FaultHandle;
import kvctl.cli.verify.harness.GroupFixture;
import kvctl.cli.verify.harness.Requirements;
import kvctl.cli.verify.harness.Scenario;
import kvctl.cli.verify.harness.Suite;
import kvctl.cli.verify.harness.TestContext;
import kvctl.client.KvClient;
import kvctl.client.Result;

/**
 * The {@code rsm} test suite of MIT 6.5840, for the replicated state machine. Most cases model the original suite's
 * counter as the length of a value, and increment it by appending one character.
 */
public final class RsmCases {
    private static final int MANY = 100;
    private static final long PARTITION_MS = 1_000;
    private static final long END_MS = 5_000;
    private static final long SHUTDOWN_MS = 11_000;

    private RsmCases() {}

    static List<Scenario> all() {
        return Scenario.part("4A", cases());
    }

    private static List<Scenario> cases() {
        return List.of(
                real("Basic", Requirements.of(3), "ten increments, one after the other", RsmCases::basic),
                real("Concurrent", Requirements.of(3), "50 increments at once", RsmCases::concurrent),
                real(
                        "LeaderFailure",
                        Requirements.of(3, FAULTS),
                        "the next leader runs the next command",
                        RsmCases::leaderFailure),
                real(
                        "LeaderPartition",
                        Requirements.of(3, FAULTS),
                        "a leader that is cut off answers only when reconnected",
                        RsmCases::leaderPartition),
                real(
                        "RestartReplay",
                        Requirements.of(3, KILLS),
                        "100 increments, kill -9 all nodes: the next gives 101",
                        RsmCases::restartReplay),
                real(
                        "Shutdown",
                        Requirements.of(3, KILLS),
                        "100 commands end when all nodes are killed",
                        RsmCases::shutdown),
                real(
                        "RestartSubmit",
                        Requirements.of(3, KILLS),
                        "kill -9 all nodes: old and new commands are not mixed up",
                        RsmCases::restartSubmit),
                real("Snapshot", Requirements.of(3, KILLS), "like RestartReplay, with a snapshot", RsmCases::snapshot));
    }

    private static Scenario real(String name, Requirements needs, String what, Scenario.Body body) {
        return Scenario.real(Suite.RSM, name, needs, what, body);
    }

    private static void basic(TestContext lab) {
        GroupFixture team = lab.group(3);
        byte[] key = team.key("counter");
        long version = 0;
        for (int i = 1; i <= 10; i++) {
            Result result =
                    lab.await(lab.client().casAsync(key, version, TestContext.bytes(Integer.toString(i))), "cas");
            lab.promise(result.done(), "increment " + i + " to find the one before", "version " + result.version());
            version = result.version();
        }
        lab.promise("10".equals(lab.get(key)), "10", lab.get(key));
        lab.say("ten increments, each based on the one before");
        team.agree(team.size());
    }

    private static void concurrent(TestContext lab) {
        GroupFixture team = lab.group(3);
        byte[] key = team.key("counter");
        increments(lab, key, 50);
        length(lab, key, 50);
        team.agree(team.size());
    }

    private static void increments(TestContext lab, byte[] key, int count) {
        List<CompletableFuture<Result>> all = IntStream.range(0, count)
                .mapToObj(i -> lab.client().appendAsync(key, TestContext.bytes("x")))
                .toList();
        List<Long> versions = lab.awaitAll(all, count + " increments at once").stream()
                .map(Result::version)
                .toList();
        lab.promise(new HashSet<>(versions).size() == count, count + " different answers", versions.toString());
        lab.say("%d increments at once", count);
    }

    private static void length(TestContext lab, byte[] key, int expected) {
        String value = lab.get(key);
        int length = value == null ? 0 : value.length();
        lab.promise(length == expected, "a counter of " + expected, Integer.toString(length));
        lab.say("the counter is %d", length);
    }

    private static void leaderFailure(TestContext lab) {
        GroupFixture team = lab.group(3);
        byte[] key = team.key("counter");
        lab.append(key, "x");
        FaultHandle cut = team.isolate(team.leader());
        lab.append(key, "x");
        long ms = lab.msSince(cut.sinceNs());
        lab.took("next", ms);
        lab.say("the next command is answered %d ms after the cut", ms);
        cut.heal();
        team.agree(team.size());
        length(lab, key, 2);
    }

    private static void leaderPartition(TestContext lab) {
        GroupFixture team = lab.group(3);
        team.agree(team.size());
        String leader = team.leader();
        FaultHandle cut = team.isolate(leader);
        List<CompletableFuture<Result>> hundred = team.nothing(List.of(leader), MANY, PARTITION_MS, 20_000);
        long ended = hundred.stream().filter(CompletableFuture::isDone).count();
        lab.expect(ended == 0, "no answer within " + PARTITION_MS + " ms", ended + " of " + MANY + " answered");
        cut.heal();
        long fromNs = lab.nowNs();
        lab.until(() -> hundred.stream().allMatch(CompletableFuture::isDone), lab.lenient(END_MS));
        long left = hundred.stream().filter(each -> !each.isDone()).count();
        lab.expect(left == 0, "all commands to end soon after the cut is healed", left + " of " + MANY + " have not");
        long ms = lab.msSince(fromNs);
        lab.say("all %d ended %d ms later, %d of them succeeded", MANY, ms, TestContext.done(hundred));
        // The original suite measures this at the server. Here the time also includes the client's search for the new
        // leader.
        lab.within("end", ms, lab.bound(PARTITION_MS));
        team.agree(team.size());
    }

    private static void restartReplay(TestContext lab) {
        GroupFixture team = lab.group(3);
        byte[] key = team.key("counter");
        increments(lab, key, MANY);
        RaftCases.restart(lab, team.nodes());
        team.leader();
        lab.append(key, "x");
        length(lab, key, MANY + 1);
    }

    private static void shutdown(TestContext lab) {
        GroupFixture team = lab.group(3);
        KvClient client = lab.clientAt(team.leader(), 5_000);
        byte[] key = team.key("counter");
        List<CompletableFuture<Result>> hundred = IntStream.range(0, MANY)
                .mapToObj(i -> client.appendAsync(key, TestContext.bytes("x")))
                .toList();
        lab.kill(team.nodes());
        long fromNs = lab.nowNs();
        lab.until(() -> hundred.stream().allMatch(CompletableFuture::isDone), lab.bound(SHUTDOWN_MS));
        long left = hundred.stream().filter(each -> !each.isDone()).count();
        lab.expect(left == 0, "all commands to end after the kill", left + " of " + MANY + " have not");
        lab.within("end", lab.msSince(fromNs), lab.bound(SHUTDOWN_MS));
        long done = TestContext.done(hundred);
        lab.say("all %d ended, %d of them succeeded", MANY, done);
        lab.start(team.nodes());
        team.leader();
        String value = lab.get(key);
        int length = value == null ? 0 : value.length();
        lab.promise(length >= done && length <= MANY, "between " + done + " and " + MANY + " increments", "" + length);
        lab.say("the counter is %d", length);
    }

    private static void restartSubmit(TestContext lab) {
        GroupFixture team = lab.group(3);
        Appends load = new Appends(lab, 5, List.of(lab.client()), keys(team), 0, 0);
        load.start();
        load.more(MANY / 5);
        lab.kill(team.nodes());
        lab.start(team.nodes());
        load.more(MANY / 5);
        load.stop();
        load.check();
    }

    private static List<byte[]> keys(GroupFixture team) {
        return IntStream.range(0, 5).mapToObj(i -> team.key("client-" + i)).toList();
    }

    private static void snapshot(TestContext lab) {
        GroupFixture team = lab.group(3);
        byte[] key = team.key("counter");
        increments(lab, key, MANY);
        team.cutLogs(team.nodes(), team.agree(team.size()));
        RaftCases.restart(lab, team.nodes());
        team.leader();
        lab.append(key, "x");
        length(lab, key, MANY + 1);
    }
}
