package kvctl.cli.verify.program;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import kvctl.cli.verify.harness.CaseFailedException;
import kvctl.cli.verify.harness.CaseSkippedException;
import kvctl.cli.verify.program.ScenarioClient.Attempt;
import kvctl.cli.verify.program.ScenarioNetwork.Action;
import kvctl.cluster.process.EmbeddedProgramCluster;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;
import kvctl.protocol.Response;
import kvctl.text.Durations;

/**
 * The operations with which a scenario controls its cluster: processes, partitions and requests. This class is used by a
 * single thread. Every wait ends the scenario if a node has crashed or the user has asked to stop.
 */
final class ScenarioContext {
    private static final long POLL_INTERVAL_MS = 2;
    private static final long RETRY_INTERVAL_MS = 25;
    private static final long MIN_GRACE_MS = 500;
    private static final long MAX_GRACE_MS = 2_000;
    private static final long MIN_PROGRESS_LIMIT_MS = 20_000;
    private static final int PROGRESS_LIMIT_ELECTIONS = 20;

    private final EmbeddedProgramCluster cluster;
    private final ScenarioNetwork network;
    private final ScenarioClient client;
    private final Settings settings;
    private final Consumer<String> stepLog;
    private final SplittableRandom random;
    private final List<String> keys = new ArrayList<>();
    private ProgramProfile profile;
    private String lastResponder = "";
    private boolean isInconclusive;

    /**
     * The settings of one run of a scenario.
     *
     * @param firstKey the first key, which must differ between runs because a program may keep its data outside of
     *     <code>{data}</code>
     * @param patience the factor by which all time limits are multiplied
     */
    record Settings(long seed, long firstKey, double patience, BooleanSupplier stopRequested) {}

    private interface NodeAction {
        void run(String node) throws IOException;
    }

    ScenarioContext(
            EmbeddedProgramCluster cluster,
            ScenarioNetwork network,
            ProgramProfile profile,
            Settings settings,
            Consumer<String> stepLog) {
        this.cluster = cluster;
        this.network = network;
        this.client = new ScenarioClient(cluster::send);
        this.profile = profile;
        this.settings = settings;
        this.stepLog = stepLog;
        this.random = new SplittableRandom(settings.seed());
    }

    List<String> nodes() {
        return cluster.nodes();
    }

    List<String> nodesExcept(String... excluded) {
        return nodes().stream()
                .filter(node -> !List.of(excluded).contains(node))
                .toList();
    }

    ScenarioNetwork network() {
        return network;
    }

    ScenarioClient client() {
        return client;
    }

    SplittableRandom random() {
        return random;
    }

    ProgramProfile profile() {
        return profile;
    }

    void setProfile(ProgramProfile learned) {
        profile = learned;
    }

    void logStep(String format, Object... args) {
        stepLog.accept(String.format(Locale.ROOT, format, args));
    }

    /** Records that the program's timers have prevented the intended situation, so a pass should be repeated. */
    void markInconclusive(String reason) {
        logStep("the intended situation was not reached: %s", reason);
        isInconclusive = true;
    }

    boolean isInconclusive() {
        return isInconclusive;
    }

    // --- time ---

    /** Returns how long to wait for a reply or message that a correct program need not send. */
    long graceMs() {
        return Math.round(Math.max(MIN_GRACE_MS, Math.min(profile.electionMs(), MAX_GRACE_MS)) * settings.patience());
    }

    /** Returns the time within which a connected majority must elect a leader and respond. */
    long progressLimitMs() {
        long limitMs = Math.max(MIN_PROGRESS_LIMIT_MS, PROGRESS_LIMIT_ELECTIONS * profile.electionMs());
        return Math.round(limitMs * settings.patience());
    }

    /** Waits until a condition holds. Returns false if it still does not hold after {@code ms} milliseconds. */
    boolean await(BooleanSupplier condition, long ms) {
        return Poll.until(ms, POLL_INTERVAL_MS, () -> {
            if (settings.stopRequested().getAsBoolean()
                    || Thread.currentThread().isInterrupted()) {
                throw new CaseSkippedException("interrupted");
            } else if (cluster.hasCrashedNode()) {
                throw new CaseFailedException("all nodes to keep running", "a node exited", "", false);
            }
            return condition.getAsBoolean();
        });
    }

    void sleep(long ms) {
        await(() -> false, ms);
    }

    // --- processes ---

    /** Starts nodes and waits until they have answered {@code init}. A node that does not answer in time is killed. */
    void start(List<String> nodes) {
        forEachNode("start", nodes, cluster::start);
        await(() -> nodes.stream().allMatch(cluster::isReady), Time.FOREVER_MS);
    }

    void kill(List<String> nodes) {
        forEachNode("kill", nodes, cluster::kill);
    }

    void pause(String node) {
        forEachNode("pause", List.of(node), cluster::pause);
    }

    void resume(String node) {
        forEachNode("resume", List.of(node), cluster::resume);
    }

    private void forEachNode(String verb, List<String> nodes, NodeAction action) {
        logStep("%s %s", verb, String.join(",", nodes));
        try {
            for (String node : nodes) {
                action.run(node);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    // --- partitions ---

    /** Separates the given nodes from all others, and returns them. Messages are delivered within each side. */
    List<String> partition(List<String> side) {
        logStep(
                "partition %s | %s",
                String.join(",", side), String.join(",", nodesExcept(side.toArray(String[]::new))));
        network.setRule(
                message -> side.contains(message.from()) == side.contains(message.to()) ? Action.DELIVER : Action.DROP);
        return side;
    }

    List<String> heal() {
        logStep("heal");
        network.setRule(ScenarioNetwork.CONNECTED);
        return nodes();
    }

    // --- requests ---

    /** Returns a key that has never been written. {@link #readAllKeys} includes it. */
    String newKey() {
        keys.add(Long.toString(settings.firstKey() + keys.size()));
        return keys.get(keys.size() - 1);
    }

    /** Writes a new key through one of the nodes, which must succeed, and returns the key. */
    String writeNewKey(List<String> nodes) {
        String key = newKey();
        write(nodes, key);
        return key;
    }

    void write(List<String> nodes, String key) {
        logResult(retryUntilSuccess("write", nodes, node -> client.write(node, key, client.newValue())));
    }

    /** Sends a write of a new key without waiting for the reply. */
    Attempt startWrite(String node) {
        Attempt attempt = client.write(node, newKey(), client.newValue());
        logStep("send write %s=%s to %s", attempt.call().key(), attempt.call().argument(), node);
        return attempt;
    }

    /** Reads every key of the scenario through one of the nodes, which must succeed. */
    void readAllKeys(List<String> nodes) {
        keys.forEach(key -> retryUntilSuccess("read", nodes, node -> client.read(node, key)));
        logStep("read all keys at %s", lastResponder);
    }

    /** Waits briefly for the reply to a request that a correct program may refuse or ignore. */
    void awaitOptionalReply(Attempt attempt) {
        await(attempt.reply()::isDone, graceMs());
        logResult(attempt);
    }

    void logResult(Attempt attempt) {
        logStep("%s", client.describe(attempt.toOperation()));
    }

    /**
     * Sends a request to the nodes in turn until one of them returns a result.
     *
     * @param nodes running nodes that form a connected majority
     * @throws CaseFailedException if the program rejects the request, or if no node returns a result in time
     */
    Attempt retryUntilSuccess(String operation, List<String> nodes, Function<String, Attempt> request) {
        long deadlineNs = System.nanoTime() + progressLimitMs() * 1_000_000;
        List<Attempt> attempts = new ArrayList<>();
        BooleanSupplier hasSucceeded = () -> attempts.stream().anyMatch(Attempt::succeeded);
        for (int i = Math.max(0, nodes.indexOf(lastResponder)); !hasSucceeded.getAsBoolean(); i++) {
            if (System.nanoTime() > deadlineNs && attempts.size() >= nodes.size()) {
                throw new CaseFailedException(
                        "a successful %s at %s within %s"
                                .formatted(operation, String.join(" or ", nodes), Durations.format(progressLimitMs())),
                        describeLastReplies(attempts.subList(attempts.size() - nodes.size(), attempts.size())),
                        "",
                        false);
            }
            Attempt attempt = request.apply(nodes.get(i % nodes.size()));
            attempts.add(attempt);
            await(() -> attempt.reply().isDone() || hasSucceeded.getAsBoolean(), graceMs());
            Response.Refused refusal = attempt.refusal();
            if (refusal != null && refusal.code() == Response.Code.BAD_REQUEST) {
                throw new CaseFailedException("a successful " + operation, refusal.message(), "", false);
            }
            await(hasSucceeded, RETRY_INTERVAL_MS);
        }
        Attempt successful =
                attempts.stream().filter(Attempt::succeeded).findFirst().orElseThrow();
        lastResponder = successful.node();
        return successful;
    }

    private static String describeLastReplies(List<Attempt> attempts) {
        return attempts.stream()
                .map(attempt -> {
                    Response.Refused refusal = attempt.refusal();
                    return attempt.node() + ": " + (refusal == null ? "no reply" : refusal.message());
                })
                .sorted()
                .collect(Collectors.joining("; "));
    }
}
