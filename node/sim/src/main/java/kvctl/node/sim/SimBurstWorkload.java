package kvctl.node.sim;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.sim.Simulation;

/**
 * A client that sends bursts of concurrent requests, to reach the parts of the write path that clients with one request
 * at a time do not: batches, full queues, blind writes over keys with a TTL, and counts during a flush. Its keys {@code
 * b0..} are not in the history. The nodes' own invariants, and the comparison of the replicas and of their key counts,
 * check its effects.
 */
final class SimBurstWorkload {
    private static final String PREFIX = "b";
    private static final int KEYS = 40;
    private static final int MAX_BURST_REQUESTS = 12;
    private static final int MAX_VALUE_BYTES = 200;
    private static final long MEAN_PAUSE_US = 100_000;

    private static final Duration TTL = Duration.ofMillis(500);

    private final SimKvCluster cluster;
    private final RandomGenerator random;
    private final KvClient client;
    private final boolean usesTtls;
    private boolean isStopped;

    SimBurstWorkload(SimKvCluster cluster) {
        this.cluster = cluster;
        this.random = cluster.simulation().newRandom("bursts");
        this.client = cluster.newClient().kv();
        this.usesTtls = random.nextBoolean();
    }

    /** Starts the bursts, in half of all seeds. */
    void start() {
        if (random.nextBoolean()) {
            scheduleBurst();
        }
    }

    void stop() {
        isStopped = true;
    }

    /** Waits until all keys with a TTL have been deleted, so that the final key counts are stable. */
    void awaitExpiry(long limitMs) {
        cluster.awaitQuiescence(limitMs);
        cluster.await(
                "expiry of all keys",
                () -> IntStream.range(0, cluster.topology().shards())
                        .mapToObj(cluster::mostAdvancedReplica)
                        .allMatch(machine ->
                                machine != null && machine.shardClocks().nextTickMs() == Long.MAX_VALUE),
                limitMs);
    }

    /** Checks that the cluster accepts a large write again, which it does not if admission control has leaked memory. */
    void checkLargeWriteSucceeds(long limitMs) {
        client.setRequestTimeout(Duration.ofMillis(limitMs));
        byte[] key = SimWorkload.toLatin1Bytes(PREFIX);
        // A read finds out first whether the connection has broken. Otherwise the write's outcome would be unknown if
        // its session had also been evicted (HAZARDS E4).
        CompletableFuture<?> put =
                client.getAsync(key).thenCompose(value -> client.putAsync(key, new byte[MAX_VALUE_BYTES]));
        cluster.await("successful write", () -> put.isDone() && !put.isCompletedExceptionally(), limitMs);
    }

    private void scheduleBurst() {
        cluster.simulation().schedule(Simulation.sampleExponential(random, MEAN_PAUSE_US), () -> {
            if (!isStopped) {
                int size = 1 + random.nextInt(MAX_BURST_REQUESTS);
                CompletableFuture.allOf(
                                Stream.generate(this::sendRequest).limit(size).toArray(CompletableFuture<?>[]::new))
                        .whenComplete((unused, thrown) -> scheduleBurst());
            }
        });
    }

    private CompletableFuture<?> sendRequest() {
        byte[] key = SimWorkload.toLatin1Bytes(PREFIX + random.nextInt(KEYS));
        byte[] value = new byte[random.nextInt(MAX_VALUE_BYTES)];
        return switch (random.nextInt(16)) {
            case 0 -> client.scan("").count();
            case 1 ->
                client.admin().statusAsync(1 + random.nextInt(cluster.nodeIds().size()));
            case 2, 3 -> client.getAsync(key);
            case 4 -> client.deleteAsync(key);
            case 5, 6, 7 -> usesTtls ? client.putAsync(key, value, TTL) : client.putAsync(key, value);
            default -> client.putAsync(key, value);
        };
    }
}
