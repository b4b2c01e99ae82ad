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

/**
 * The key-value workload of a simulation. Each client sends one request at a time, and all requests and responses are
 * recorded for the linearizability check. Keys {@code a0..} are only appended to and read; keys {@code k0..} receive
 * gets, puts, deletes and compare-and-sets.
 */
public final class Load {
    private static final long SEARCH_STEPS = 3_000_000;
    private static final int UNKNOWN_PER_KEY = 4;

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
        public static final Options SOME = new Options(3, 8, 20, 0.4, 0.2);
    }

    private final KvCluster cluster;
    private final Options options;
    private final RandomGenerator dice;
    private final Recorder recorder;
    /** Sends reads directly to individual nodes. Null if all reads go through the client library. */
    private NodeReads nodeReads;

    private final List<KvCluster.Client> clients = new ArrayList<>();
    private final Map<String, Long> versions = new HashMap<>();
    private final Map<String, Integer> unknowns = new HashMap<>();
    private int processes;
    private long tokens;
    private int round;
    private long done;
    private long unknown;
    private long failed;

    public Load(KvCluster cluster, Options options) {
        this.cluster = cluster;
        this.options = options;
        this.dice = cluster.simulation().newRandom("load");
        this.recorder = new Recorder(() -> cluster.simulation().nowUs() * 1000);
        for (int i = 0; i < options.clients(); i++) {
            clients.add(cluster.client());
        }
    }

    /** Makes the clients send half of their reads directly to a randomly chosen node. */
    Load readingAtNodes(boolean leases) {
        nodeReads = new NodeReads(cluster, leases);
        return this;
    }

    /** Returns the number of direct reads that a node has served. */
    int atNodes() {
        return nodeReads == null ? 0 : nodeReads.answers();
    }

    /** Returns the number of requests that completed with a result. */
    public long done() {
        return done;
    }

    /** Returns the number of requests whose outcome is unknown. */
    public long unknown() {
        return unknown;
    }

    /** Returns the number of requests that definitely failed. */
    public long failed() {
        return failed;
    }

    List<KvCluster.Client> clients() {
        return clients;
    }

    static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    /**
     * Writes {@code count} keys {@code f0..} with values of {@code valueBytes} bytes, and waits until all writes have
     * completed.
     */
    public Load fill(int count, int valueBytes) {
        int[] left = {count};
        for (int i = 0; i < count; i++) {
            put("f" + i, ("f" + i + ".").repeat(1 + valueBytes / 3).substring(0, valueBytes))
                    .whenComplete((result, thrown) -> left[0]--);
        }
        cluster.await("filled store", () -> left[0] == 0, 30_000);
        return this;
    }

    /** Starts the request loop of every client. */
    public Load start() {
        round++;
        clients.forEach(client -> goOn(client, ++processes, round));
        return this;
    }

    /** Stops sending new requests. Requests in flight still complete. */
    public void stop() {
        round++;
    }

    /** Returns true if no client has a request in flight. */
    public boolean isIdle() {
        return clients.stream().allMatch(client -> client.kv().inFlight() == 0);
    }

    private void goOn(KvCluster.Client client, int process, int ofRound) {
        long thinkUs = Simulation.sampleExponential(dice, options.thinkMs() * 1000);
        cluster.simulation().schedule(thinkUs, () -> {
            if (ofRound == round) {
                next(client, process);
            }
        });
    }

    private void next(KvCluster.Client client, int process) {
        double drawn = dice.nextDouble();
        int number = dice.nextInt(options.keys());
        boolean isGet = drawn < options.getShare();
        boolean isAny = !isGet && drawn < options.getShare() + options.anyShare();
        String key = current((isAny || isGet && dice.nextBoolean() ? "k" : "a") + number);
        Coverage.Operation what = isGet ? Coverage.Operation.GET : isAny ? any() : Coverage.Operation.APPEND;
        cluster.underway().begins(what);
        int ofRound = round;
        if (isGet && nodeReads != null && dice.nextBoolean()) {
            nodeReads.get(client.clientId(), process, key, () -> {
                cluster.underway().ends(what);
                goOn(client, process, ofRound);
            });
            return;
        }
        CompletableFuture<Result> request = send(what, client, process, key);
        request.whenComplete((result, thrown) -> {
            cluster.underway().ends(what);
            boolean isUnknown = count(thrown);
            if (result != null && result.version() > 0) {
                versions.put(key, result.version());
                if (nodeReads != null) {
                    nodeReads.saw(client.clientId(), key, result.version());
                }
            }
            if (isUnknown) {
                unknowns.merge(key.substring(0, 1) + number, 1, Integer::sum);
            }
            goOn(client, isUnknown ? ++processes : process, ofRound);
        });
    }

    /**
     * Returns the key to use in place of {@code key}. A key is retired after a few writes with an unknown outcome,
     * because each of them can double the linearizability checker's search space.
     */
    private String current(String key) {
        int generation = unknowns.getOrDefault(key, 0) / UNKNOWN_PER_KEY;
        return generation == 0 ? key : key + "." + generation;
    }

    /** Returns a unique element to append, made of the client id and an increasing sequence number. */
    private String token(int clientId) {
        return clientId + "." + ++tokens + ";";
    }

    private Coverage.Operation any() {
        return switch (dice.nextInt(4)) {
            case 0 -> Coverage.Operation.DELETE;
            case 1 -> Coverage.Operation.CAS;
            default -> Coverage.Operation.PUT;
        };
    }

    private CompletableFuture<Result> send(Coverage.Operation what, KvCluster.Client client, int process, String key) {
        KvClient kv = client.kv();
        if (what == Coverage.Operation.GET) {
            return recorder.get(kv, process, bytes(key));
        }
        byte[] value = bytes(what == Coverage.Operation.APPEND ? token(client.clientId()) : "p" + ++tokens);
        return switch (what) {
            case APPEND -> recorder.append(kv, process, bytes(key), value);
            case DELETE -> recorder.delete(kv, process, bytes(key));
            case CAS -> recorder.cas(kv, process, bytes(key), versions.getOrDefault(key, 0L), value);
            default -> recorder.put(kv, process, bytes(key), value);
        };
    }

    /** Counts the outcome of a request, and returns true if the outcome is unknown. */
    private boolean count(Throwable thrown) {
        boolean isUnknown = thrown != null && KvClient.failure(thrown).outcome() == KvException.Outcome.UNKNOWN;
        done += thrown == null ? 1 : 0;
        unknown += isUnknown ? 1 : 0;
        failed += thrown != null && !isUnknown ? 1 : 0;
        return isUnknown;
    }

    // --- single recorded requests ---

    /** Sends a put through the first client and records it in the history under a new process id. */
    public CompletableFuture<Result> put(String key, String value) {
        return counted(recorder.put(clients.get(0).kv(), ++processes, bytes(key), bytes(value)));
    }

    /**
     * Appends the next unique element through the first client and records it in the history under a new process id.
     */
    public CompletableFuture<Result> append(String key) {
        return append(key, token(clients.get(0).clientId()));
    }

    /** Sends an append through the first client and records it in the history under a new process id. */
    public CompletableFuture<Result> append(String key, String value) {
        return counted(recorder.append(clients.get(0).kv(), ++processes, bytes(key), bytes(value)));
    }

    /** Sends a get through the first client and records it in the history under a new process id. */
    public CompletableFuture<Result> get(String key) {
        return counted(recorder.get(clients.get(0).kv(), ++processes, bytes(key)));
    }

    private CompletableFuture<Result> counted(CompletableFuture<Result> request) {
        return request.whenComplete((result, thrown) -> count(thrown));
    }

    // --- final checks ---

    /**
     * Reads every key once more, then checks that the history is linearizable and that each acknowledged append took
     * effect exactly once.
     */
    public void verify() {
        TreeSet<String> keys = new TreeSet<>();
        recorder.history().operations().forEach(operation -> keys.add(operation.key()));
        TreeMap<String, CompletableFuture<Result>> reads = new TreeMap<>();
        keys.forEach(key -> reads.put(key, get(key)));
        cluster.await("last reads", () -> reads.values().stream().allMatch(CompletableFuture::isDone), 10_000);
        reads.forEach((key, read) -> {
            String why = read.handle((result, thrown) ->
                            thrown == null ? "" : KvClient.failure(thrown).getMessage())
                    .join();
            RuleViolation.unless(
                    why.isEmpty(), Rule.CONVERGENCE, "the last read of %s fails: %s %s", key, why, cluster);
        });
        History history = recorder.history();
        if (nodeReads != null) {
            nodeReads.verify(history);
            history = nodeReads.with(history);
        }
        Verdict verdict = Linearizability.check(history, SEARCH_STEPS);
        RuleViolation.unless(verdict.kind() == Verdict.Kind.OK, Rule.LINEARIZABLE, "%s", verdict);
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
            checkAppends(key, all, value == null ? "" : new String(value, StandardCharsets.ISO_8859_1));
        });
    }

    private static void checkAppends(String key, List<Operation> appends, String value) {
        Map<String, Integer> times = new HashMap<>();
        Map<String, Long> lastOfClient = new HashMap<>();
        for (String element : value.split(";")) {
            times.merge(element + ";", 1, Integer::sum);
        }
        for (Operation append : appends) {
            int found = times.getOrDefault(append.argument(), 0);
            boolean right = switch (append.outcome()) {
                case DONE -> found == 1;
                case FAILED -> found == 0;
                case UNKNOWN -> found <= 1;
            };
            RuleViolation.unless(right, Rule.ACKNOWLEDGED_ONCE, "%s is %d times in %s: %s", append, found, key, value);
        }
        Map<String, Operation.Outcome> outcomes = new HashMap<>();
        appends.forEach(append -> outcomes.put(append.argument(), append.outcome()));
        for (String element : value.split(";")) {
            if (outcomes.get(element + ";") != Operation.Outcome.DONE) {
                continue; // An append that the client gave up on may be applied after later ones.
            }
            String client = element.substring(0, element.indexOf('.'));
            long number = Long.parseLong(element.substring(element.indexOf('.') + 1));
            Long before = lastOfClient.put(client, number);
            RuleViolation.unless(
                    before == null || before < number,
                    Rule.ACKNOWLEDGED_ONCE,
                    "client %s's appends are out of order in %s: %s",
                    client,
                    key,
                    value);
        }
    }
}
