package kvctl.cli.verify.suite;

import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import kvctl.cli.core.output.TextWidth;
import kvctl.cli.verify.harness.FaultHandle;
import kvctl.cli.verify.harness.GroupFixture;
import kvctl.cli.verify.harness.Requirements;
import kvctl.cli.verify.harness.Scenario;
import kvctl.cli.verify.harness.Skipped;
import kvctl.cli.verify.harness.Suite;
import kvctl.cli.verify.harness.TestContext;
import kvctl.client.KvClient;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.cluster.FaultSpec;
import kvctl.protocol.Ack;
import kvctl.protocol.Configuration;
import kvctl.protocol.Fault;
import kvctl.protocol.Freshness;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.text.Durations;

/**
 * The demos of {@code kvctl demo}, each of which provokes an anomaly of a weaker consistency level on the running
 * cluster. A demo waits for conditions and never for a fixed time. If a request must reach an isolated leader before it
 * steps down but arrives too late, the demo tries again.
 */
public final class Demos {
    private static final int TRIES = 10;
    private static final int KEYS = 200;

    /** The timeout of a request to a node that may be unable to respond. */
    private static final long SHORT_MS = 2_000;

    /** The timeout of a request that is expected to succeed. */
    private static final long LONG_MS = 10_000;

    private static final String OLD = "Delhi";
    private static final String NEW = "Agra";

    private final TestContext lab;
    private final String key;
    private final GroupFixture team;

    /**
     * A demo of a consistency anomaly, with the explanation that follows it.
     *
     * @param conclusion the text that is printed after the demo has succeeded
     */
    public record Demo(Scenario scenario, String moral) {}

    public static List<Demo> all() {
        return List.of(
                demo(
                        "stale",
                        "a replica that is cut off answers a stale read with an old value",
                        Demos::stale,
                        "A stale read asks only one replica. It needs no majority, but may return an old\nvalue."),
                demo(
                        "lost-write",
                        "a write that only the leader has is acknowledged, then lost",
                        Demos::lostWrite,
                        "With '--ack leader', the answer comes before the followers have the write. The\ndefault waits for a majority."),
                demo(
                        "lease",
                        "a leader with a slow clock trusts its lease for too long",
                        Demos::lease,
                        "A lease read asks no other node. It is only safe if clocks differ by at most\n10 %. Here they did not."));
    }

    private static Demo demo(String name, String what, Consumer<Demos> body, String moral) {
        Requirements needs = Requirements.of(Requirements.LEAST, Requirements.Power.FAULTS);
        return new Demo(Scenario.real(Suite.DEMO, name, needs, what, lab -> body.accept(begin(lab))), moral);
    }

    private Demos(TestContext lab, String key, GroupFixture team) {
        this.lab = lab;
        this.key = key;
        this.team = team;
    }

    /** Sets up a demo by choosing an unused key in a group that keeps its majority when one node fails. */
    private static Demos begin(TestContext lab) {
        Configuration now = lab.controller().configuration(0);
        for (int i = 1; i < KEYS; i++) {
            String name = "demo:city" + (i == 1 ? "" : i);
            Configuration.Group group =
                    now.group(now.shardGroups()[Shards.forKey(TestContext.bytes(name), lab.shards())]);
            if (group != null
                    && group.nodeIds().size() >= Requirements.LEAST
                    && lab.get(TestContext.bytes(name)) == null) {
                lab.named().add(name);
                return new Demos(lab, name, new GroupFixture(lab, group));
            }
        }
        throw new Skipped("needs a group of " + Requirements.LEAST + " nodes");
    }

    // --- demos ---

    private void stale() {
        String leader = team.leader();
        String follower = team.without(leader).stream()
                .filter(node -> lab.look().leads(node).isEmpty())
                .findFirst()
                .orElse(team.without(leader).get(0));
        put(OLD);
        // Use a separate client, because a client never reads a value older than its own writes.
        KvClient somebody = lab.client(lab.lenient(SHORT_MS));
        Reads there = Reads.STALE.from(lab.id(follower));
        lab.until(() -> OLD.equals(text(ask(somebody, there))), lab.lenient(SHORT_MS));
        FaultHandle cut = team.isolate(List.of(follower), ": its group can't reach it, but clients can");
        put(NEW);
        Result old = ask(somebody, there);
        String heard = Durations.format(old.relaxed().heardMs());
        told("get " + key + " --read stale --from " + follower, old, "up to " + heard + " old");
        lab.expect(OLD.equals(text(old)), OLD + " from " + follower, text(old));
        read(Reads.LINEARIZABLE, "get " + key, NEW, "asked a majority");
        cut.heal();
        lab.until(() -> NEW.equals(text(ask(somebody, there))), lab.lenient(SHORT_MS));
        Result again = ask(somebody, there);
        told("get " + key + " --read stale --from " + follower, again, "up to date again");
        lab.expect(NEW.equals(text(again)), NEW + " from " + follower, text(again));
    }

    private void lostWrite() {
        String leader = null;
        FaultHandle cut = null;
        Result accepted = null;
        for (int i = 0; i < TRIES && accepted == null; i++) {
            again(cut, leader);
            put(OLD);
            leader = team.leader();
            KvClient client = lab.clientAt(leader, lab.lenient(LONG_MS)); // The cut will also isolate this client.
            ask(client, Reads.LINEARIZABLE);
            client.setRequestTimeoutMs(SHORT_MS);
            CompletableFuture<Result> put = whenCut(
                    client,
                    lab.id(leader),
                    () -> client.with(Ack.LEADER).putAsync(TestContext.bytes(key), TestContext.bytes(NEW)));
            cut = team.isolate(List.of(leader), ": for a moment it still thinks that it leads");
            Result answer = lab.await(put.exceptionally(refused -> null), "put");
            // Retry if a new leader responded.
            accepted = answer != null && answer.node().equals(leader) ? answer : null;
        }
        lab.expect(accepted != null, "an answer from a leader that is cut off", "none in " + TRIES + " tries");
        told("put " + key + " " + NEW + " --ack leader", accepted, "only on " + accepted.node());
        team.leader(cut.sinceNs());
        read(Reads.LINEARIZABLE, "get " + key, OLD, "others never had " + NEW);
        cut.heal();
        Reads there = Reads.LINEARIZABLE.from(lab.id(leader));
        read(there, "get " + key + " --from " + leader, OLD, leader + " has it, too");
    }

    private void lease() {
        String leader = null;
        FaultHandle cut = null;
        Result old = null;
        for (int i = 0; i < TRIES && old == null; i++) {
            again(cut, leader);
            put(OLD);
            leader = team.leader();
            KvClient somebody = lab.client(lab.lenient(LONG_MS));
            Reads there = Reads.LEASE.from(lab.id(leader));
            ask(somebody, there);
            somebody.setRequestTimeoutMs(SHORT_MS);
            FaultSpec slow =
                    new FaultSpec("clock " + leader + " rate 0.01", List.of(new Fault.ClockRate(lab.id(leader), 10)));
            cut = team.isolate(List.of(leader), ", with " + slow.text() + ": its lease lasts 100 times longer", slow);
            team.leader(cut.sinceNs());
            put(NEW);
            Result answer = lab.await(
                    somebody.with(there).getAsync(TestContext.bytes(key)).exceptionally(none -> null), "get");
            boolean leased = answer != null
                    && answer.relaxed() != null
                    && answer.relaxed().level() == Freshness.Level.LEASE;
            old = leased ? answer : null;
        }
        lab.expect(old != null, "an answer under the lease of a former leader", "none");
        told("get " + key + " --read lease --from " + leader, old, "wrong: it is old");
        Result now = ask(lab.client(), Reads.LINEARIZABLE);
        told("get " + key, now, "asked a majority");
        lab.expect(!text(now).equals(text(old)), "a value other than " + text(now), text(old));
        cut.heal();
    }

    // --- shared helpers ---

    /**
     * Heals the faults of the previous attempt, if there was one, and waits until every replica knows its leader again.
     */
    private void again(FaultHandle cut, String leader) {
        if (cut != null) {
            lab.say("%s stepped down too early; trying again", leader);
            cut.heal();
            lab.joined();
        }
    }

    /**
     * Sends a request as soon as the node reports an active fault. Waiting until the network cut is confirmed could
     * take so long that the node has already stepped down as leader.
     */
    private static CompletableFuture<Result> whenCut(
            KvClient client, int nodeId, Supplier<CompletableFuture<Result>> request) {
        return client.faultsAsync(nodeId, new Request.ListFaults(), SHORT_MS).thenCompose(answer -> {
            boolean isCut = answer instanceof Response.FaultsReply reply
                    && !reply.faults().isEmpty();
            return isCut ? request.get() : whenCut(client, nodeId, request);
        });
    }

    private void put(String value) {
        Result result = lab.await(
                lab.client().with(Ack.QUORUM).putAsync(TestContext.bytes(key), TestContext.bytes(value)), "put");
        say("put " + key + " " + value, "ok, from " + result.node());
    }

    private Result ask(KvClient client, Reads reads) {
        return lab.await(client.with(reads).getAsync(TestContext.bytes(key)), "get");
    }

    /** Performs a linearizable read, logs it, and asserts that it returns the expected value. */
    private void read(Reads reads, String command, String expected, String remark) {
        Result result = ask(lab.client(), reads);
        told(command, result, remark);
        lab.promise(expected.equals(text(result)), expected, text(result));
    }

    private void told(String command, Result result, String remark) {
        String value = result.mayBeLost() ? "ok" : text(result);
        say(command, value + " (" + remark + ")");
    }

    private void say(String command, String answer) {
        lab.say("%s  %s", padded(command, key, lab.nodes()), answer);
    }

    /** Pads a command to the width of the longest command that a demo prints, so that the responses line up. */
    static String padded(String command, String key, List<String> nodes) {
        String longest = "get " + key + " --read stale --from "
                + nodes.stream().max(Comparator.comparingInt(String::length)).orElse("");
        return TextWidth.fit(command, longest.length());
    }

    private static String text(Result result) {
        return TestContext.text(result.value());
    }
}
