package kvctl.node.sim;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import kvctl.check.History;
import kvctl.check.Linearizability;
import kvctl.check.Operation;
import kvctl.check.Recorder;
import kvctl.check.Verdict;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.sim.Simulation;
import org.jspecify.annotations.Nullable;

/**
 * The key-value workload of a simulation. Each client sends one request at a time, and all requests and responses are
 * recorded for the linearizability check. Keys {@code a0..} are only appended to and read; keys {@code k0..} receive
 * gets, puts, deletes and compare-and-sets.
 */
public final class SimWorkload {
    private static final long MAX_SEARCH_STEPS = 3_000_000;
    private static final int MAX_UNKNOWN_WRITES_PER_KEY = 4;
    private static final int PROBE_INTERVAL_MS = 20;
    private static final int BACKGROUND_THINK_MS = 100;

    /**
     * The parameters of the workload.
     *
     * @param clients number of clients
     * @param keys number of keys of each kind ({@code a0..} and {@code k0..})
     * @param thinkMs mean think time between a response and the next request, or 0 for none
     * @param getShare fraction of requests that are reads
     * @param anyShare fraction of requests that are puts, deletes or compare-and-sets on the keys {@code k0..}; the
     *     remaining requests are appends
     */
    public record Options(int clients, int keys, long thinkMs, double getShare, double anyShare) {
        public static final Options DEFAULT = new Options(3, 8, 20, 0.4, 0.2);
    }

    private final SimKvCluster cluster;
    private final Options options;
    private final RandomGenerator random;
    private final Recorder recorder;
    /** Sends reads directly to individual nodes. Null if all reads go through the client library. */
    private @Nullable DirectReadChecker directReads;

    /** Scans the keys. Null if the workload has no scans. */
    private @Nullable SimScanChecker scans;

    private final List<SimKvCluster.Client> clients = new ArrayList<>();
    private final Map<String, Long> versions = new HashMap<>();
    private final Map<String, Integer> unknownWrites = new HashMap<>();
    private int lastProcessId;
    private long lastSequence;
    private int round;
    private boolean isInBackground;
    private long completedCount;
    private long unknownCount;
    private long failedCount;

    public SimWorkload(SimKvCluster cluster, Options options) {
        this.cluster = cluster;
        this.options = options;
        this.random = cluster.simulation().newRandom("load");
        this.recorder = new Recorder(() -> cluster.simulation().nowUs() * 1000);
        for (int i = 0; i < options.clients(); i++) {
            clients.add(cluster.newClient());
        }
    }

    /** Makes the clients send half of their reads directly to a randomly chosen node. */
    SimWorkload withDirectReads(boolean useLeases) {
        directReads = new DirectReadChecker(cluster, useLeases);
        return this;
    }

    /** Adds a client that scans the keys, and whose results are checked with the history. */
    SimWorkload withScans() {
        scans = new SimScanChecker(cluster);
        return this;
    }

    /** Returns the number of answered reads that were sent directly to a node, bypassing the client library. */
    int directReadCount() {
        return directReads == null ? 0 : directReads.responseCount();
    }

    /** Returns the number of requests that completed with a result. */
    public long completedCount() {
        return completedCount;
    }

    /** Returns the number of requests whose outcome is unknown. */
    public long unknownOutcomeCount() {
        return unknownCount;
    }

    /** Returns the number of requests that definitely failed. */
    public long failedCount() {
        return failedCount;
    }

    List<SimKvCluster.Client> clients() {
        return clients;
    }

    static byte[] toLatin1Bytes(String text) {
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    /**
     * Writes {@code count} keys {@code f0..} with values of {@code valueBytes} bytes, and waits until all writes have
     * completed.
     */
    public SimWorkload preloadKeys(int count, int valueBytes) {
        int[] remaining = {count};
        for (int i = 0; i < count; i++) {
            put("f" + i, ("f" + i + ".").repeat(1 + valueBytes / 3).substring(0, valueBytes))
                    .whenComplete((result, thrown) -> remaining[0]--);
        }
        cluster.await("completion of the initial writes", () -> remaining[0] == 0, 30_000);
        return this;
    }

    /** Starts the request loop of every client. */
    public SimWorkload start() {
        round++;
        clients.forEach(client -> scheduleNextRequest(client, ++lastProcessId, round));
        if (scans != null) {
            scans.start();
        }
        return this;
    }

    /**
     * Continues at a low rate, which suits a long phase. The clients stop sending direct reads, because a lease or a
     * bound on staleness is not promised on a node whose clock is faulty.
     */
    void continueInBackground() {
        isInBackground = true;
        if (scans != null) {
            scans.stop();
        }
    }

    /**
     * Starts writing new keys to the shards whose migration a lagging node has missed, and reading each of them at that
     * node. The clients rarely do so in time, because many of their requests wait for the lagging node.
     */
    void startReadsAtFormerOwners() {
        int startRound = round;
        RandomGenerator probes = cluster.simulation().newRandom("former owners");
        cluster.simulation()
                .scheduleAtRandomIntervals(
                        probes, PROBE_INTERVAL_MS, () -> startRound != round || isInBackground, () -> {
                            String key = "m" + probes.nextInt(Integer.MAX_VALUE);
                            if (directReads.hasLaggingNodeMissedMigration(key)) {
                                SimKvCluster.Client client = clients.get(probes.nextInt(clients.size()));
                                Runnable read = () ->
                                        directReads.sendRandomRead(client.clientId(), ++lastProcessId, key, () -> {});
                                // A read that starts at the instant at which the write ends would count as concurrent
                                // with it.
                                countOutcomeWhenComplete(sendAndRecord(
                                                FaultCoverage.Operation.PUT, client, ++lastProcessId, key))
                                        .thenRun(() -> cluster.simulation().schedule(1, read));
                            }
                        });
    }

    /** Stops sending new requests. Requests in flight still complete. */
    public void stop() {
        round++;
        if (scans != null) {
            scans.stop();
        }
    }

    /** Returns true if no client has a request in flight. */
    public boolean isIdle() {
        return clients.stream().allMatch(client -> client.kv().inFlight() == 0);
    }

    private void scheduleNextRequest(SimKvCluster.Client client, int process, int startRound) {
        long thinkUs = Simulation.sampleExponential(
                random, (isInBackground ? (long) BACKGROUND_THINK_MS * options.clients() : options.thinkMs()) * 1000);
        cluster.simulation().schedule(thinkUs, () -> {
            if (startRound == round) {
                sendNextRequest(client, process);
            }
        });
    }

    private void sendNextRequest(SimKvCluster.Client client, int process) {
        double roll = random.nextDouble();
        int number = random.nextInt(options.keys());
        boolean isGet = roll < options.getShare();
        boolean isOverwrite = !isGet && roll < options.getShare() + options.anyShare();
        String key = replaceKeyIfRetired((isOverwrite || isGet && random.nextBoolean() ? "k" : "a") + number);
        FaultCoverage.Operation operation =
                isGet ? FaultCoverage.Operation.GET : isOverwrite ? randomWriteType() : FaultCoverage.Operation.APPEND;
        cluster.coverageTracker().operationStarted(operation);
        int startRound = round;
        if (isGet && directReads != null && !isInBackground && random.nextBoolean()) {
            directReads.sendRandomRead(client.clientId(), process, key, () -> {
                cluster.coverageTracker().operationFinished(operation);
                scheduleNextRequest(client, process, startRound);
            });
            return;
        }
        CompletableFuture<Result> request = sendAndRecord(operation, client, process, key);
        request.whenComplete((result, thrown) -> {
            cluster.coverageTracker().operationFinished(operation);
            boolean isUnknown = countOutcome(thrown);
            if (result != null && result.version() > 0) {
                versions.put(key, result.version());
                if (directReads != null) {
                    directReads.recordSeenVersion(client.clientId(), key, result.version());
                }
            }
            if (isUnknown) {
                unknownWrites.merge(key.substring(0, 1) + number, 1, Integer::sum);
            }
            scheduleNextRequest(client, isUnknown ? ++lastProcessId : process, startRound);
        });
    }

    /**
     * Returns the key to use in place of {@code key}. A key is retired after a few writes with an unknown outcome,
     * because each of them can double the linearizability checker's search space.
     */
    private String replaceKeyIfRetired(String key) {
        int generation = unknownWrites.getOrDefault(key, 0) / MAX_UNKNOWN_WRITES_PER_KEY;
        return generation == 0 ? key : key + "." + generation;
    }

    /** Returns a unique element to append, made of the client id and an increasing sequence number. */
    private String nextAppendElement(int clientId) {
        return clientId + "." + ++lastSequence + ";";
    }

    private FaultCoverage.Operation randomWriteType() {
        return switch (random.nextInt(4)) {
            case 0 -> FaultCoverage.Operation.DELETE;
            case 1 -> FaultCoverage.Operation.CAS;
            default -> FaultCoverage.Operation.PUT;
        };
    }

    private CompletableFuture<Result> sendAndRecord(
            FaultCoverage.Operation operation, SimKvCluster.Client client, int process, String key) {
        KvClient kv = client.kv();
        if (operation == FaultCoverage.Operation.GET) {
            return recorder.get(kv, process, toLatin1Bytes(key));
        }
        byte[] value = toLatin1Bytes(
                operation == FaultCoverage.Operation.APPEND
                        ? nextAppendElement(client.clientId())
                        : "p" + ++lastSequence);
        return switch (operation) {
            case APPEND -> recorder.append(kv, process, toLatin1Bytes(key), value);
            case DELETE -> recorder.delete(kv, process, toLatin1Bytes(key));
            case CAS -> recorder.cas(kv, process, toLatin1Bytes(key), versions.getOrDefault(key, 0L), value);
            default -> recorder.put(kv, process, toLatin1Bytes(key), value);
        };
    }

    /** Counts the outcome of a request, and returns true if the outcome is unknown. */
    private boolean countOutcome(@Nullable Throwable thrown) {
        boolean isUnknown = thrown != null && KvClient.failure(thrown).outcome() == KvException.Outcome.UNKNOWN;
        completedCount += thrown == null ? 1 : 0;
        unknownCount += isUnknown ? 1 : 0;
        failedCount += thrown != null && !isUnknown ? 1 : 0;
        return isUnknown;
    }

    // --- single requests, recorded in the history ---

    /** Sends a put through the first client and records it in the history under a new process id. */
    public CompletableFuture<Result> put(String key, String value) {
        return countOutcomeWhenComplete(
                recorder.put(clients.get(0).kv(), ++lastProcessId, toLatin1Bytes(key), toLatin1Bytes(value)));
    }

    /** Sends an append through the first client and records it in the history under a new process id. */
    public CompletableFuture<Result> append(String key, String value) {
        return countOutcomeWhenComplete(
                recorder.append(clients.get(0).kv(), ++lastProcessId, toLatin1Bytes(key), toLatin1Bytes(value)));
    }

    /** Sends a get through the first client and records it in the history under a new process id. */
    public CompletableFuture<Result> get(String key) {
        return countOutcomeWhenComplete(recorder.get(clients.get(0).kv(), ++lastProcessId, toLatin1Bytes(key)));
    }

    private CompletableFuture<Result> countOutcomeWhenComplete(CompletableFuture<Result> request) {
        return request.whenComplete((result, thrown) -> countOutcome(thrown));
    }

    // --- final checks ---

    /**
     * Reads every key once more, then checks that the history is linearizable and that each acknowledged append took
     * effect exactly once.
     */
    public void runFinalChecks() {
        TreeSet<String> keys = new TreeSet<>();
        recorder.history().operations().forEach(operation -> keys.add(operation.key()));
        TreeMap<String, CompletableFuture<Result>> reads = new TreeMap<>();
        keys.forEach(key -> reads.put(key, get(key)));
        cluster.await(
                "response to the final reads",
                () -> reads.values().stream().allMatch(CompletableFuture::isDone),
                10_000);
        reads.forEach((key, read) -> {
            String error = read.handle((result, thrown) ->
                            thrown == null ? "" : KvClient.failure(thrown).getMessage())
                    .join();
            RuleViolationException.throwUnless(
                    error.isEmpty(),
                    ClusterRule.CONVERGENCE,
                    "the final read of %s failed: %s %s",
                    key,
                    error,
                    cluster);
        });
        History history = recorder.history();
        if (directReads != null) {
            directReads.verifyStaleReads(history);
            history = directReads.mergeReadsIntoHistory(history);
        }
        if (scans != null) {
            history = scans.mergeReadsIntoHistory(history);
        }
        Verdict verdict = Linearizability.check(history, MAX_SEARCH_STEPS);
        RuleViolationException.throwUnless(
                verdict.kind() == Verdict.Kind.OK || history.operations().isEmpty(),
                ClusterRule.LINEARIZABLE,
                "%s",
                verdict);
        Map<String, List<Operation>> appends = new TreeMap<>();
        for (Operation operation : history.operations()) {
            if (operation.kind() == Operation.Kind.APPEND
                    && operation.argument().endsWith(";")) {
                appends.computeIfAbsent(operation.key(), key -> new ArrayList<>())
                        .add(operation);
            }
        }
        appends.forEach((key, all) -> {
            byte[] value = reads.get(key).join().value();
            checkAppendsAppliedOnceInOrder(
                    key, all, value == null ? "" : new String(value, StandardCharsets.ISO_8859_1));
        });
    }

    private static void checkAppendsAppliedOnceInOrder(String key, List<Operation> appends, String value) {
        Map<String, Integer> occurrences = new HashMap<>();
        Map<String, Long> lastOfClient = new HashMap<>();
        for (String element : value.split(";")) {
            occurrences.merge(element + ";", 1, Integer::sum);
        }
        for (Operation append : appends) {
            int found = occurrences.getOrDefault(append.argument(), 0);
            boolean valid = switch (append.outcome()) {
                case DONE -> found == 1;
                case FAILED -> found == 0;
                case UNKNOWN -> found <= 1;
            };
            RuleViolationException.throwUnless(
                    valid, ClusterRule.ACKNOWLEDGED_ONCE, "%s occurs %d times in %s: %s", append, found, key, value);
        }
        Map<String, Operation.Outcome> outcomes = new HashMap<>();
        appends.forEach(append -> outcomes.put(append.argument(), append.outcome()));
        for (String element : value.split(";")) {
            if (outcomes.get(element + ";") != Operation.Outcome.DONE) {
                continue; // An append that the client gave up on may still be applied after later appends.
            }
            String client = element.substring(0, element.indexOf('.'));
            long number = Long.parseLong(element.substring(element.indexOf('.') + 1));
            Long before = lastOfClient.put(client, number);
            RuleViolationException.throwUnless(
                    before == null || before < number,
                    ClusterRule.ACKNOWLEDGED_ONCE,
                    "client %s's appends are out of order in %s: %s",
                    client,
                    key,
                    value);
        }
    }
}
