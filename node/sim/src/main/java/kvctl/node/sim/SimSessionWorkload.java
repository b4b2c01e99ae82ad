package kvctl.node.sim;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.RequestId;
import kvctl.client.Result;
import kvctl.protocol.Ack;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.sim.Simulation;
import org.jspecify.annotations.Nullable;

/**
 * A client that fills the session tables, as years of short jobs would. Its writes with idempotency keys evict the
 * sessions of all clients, including those of its own writes with {@link Ack#LEADER}. Every write appends a unique
 * element to one of the keys {@code s0..}, so the final values show how often it took effect.
 */
final class SimSessionWorkload {
    private static final int KEYS = 3;
    private static final int CONCURRENT_WRITES = 6;
    private static final long MEAN_PAUSE_US = 30_000;

    /** A write, whose result is null if it failed. {@code keySentMs} is 0 unless it has an idempotency key. */
    private record Append(
            String key,
            String element,
            long keySentMs,
            @Nullable Result result,
            boolean isDefiniteFailure) {}

    private final SimKvCluster cluster;
    private final RandomGenerator random;
    private final SimKvCluster.Client client;
    private final List<Append> appends = new ArrayList<>();

    /** The last request id of the current short job, or null if the next write starts a new job. */
    private @Nullable RequestId lastJobRequestId;

    private int lastElement;
    private boolean isStopped;

    SimSessionWorkload(SimKvCluster cluster) {
        this.cluster = cluster;
        this.random = cluster.simulation().newRandom("sessions");
        this.client = cluster.newClient();
    }

    void start() {
        for (int i = 0; i < CONCURRENT_WRITES; i++) {
            scheduleAppend();
        }
    }

    void stop() {
        isStopped = true;
    }

    private void scheduleAppend() {
        cluster.simulation().schedule(Simulation.sampleExponential(random, MEAN_PAUSE_US), () -> {
            if (!isStopped) {
                append("s" + random.nextInt(KEYS), "<" + ++lastElement + ">");
            }
        });
    }

    private void append(String key, String element) {
        long nowMs = client.transport().epochMs();
        KvClient leaderAck = client.kv().with(Ack.LEADER);
        int kind = random.nextInt(5);
        CompletableFuture<Result> write = switch (kind) {
            case 0 -> leaderAck.appendAsync(key, element);
            case 1, 2 -> leaderAck.appendAsync(key, element, nextJobRequestId(nowMs));
            default -> appendTwice(key, element, RequestId.named(random.nextLong(), 1, nowMs));
        };
        write.whenComplete((result, thrown) -> {
            boolean isDefiniteFailure =
                    thrown != null && KvClient.failure(thrown).outcome() != KvException.Outcome.UNKNOWN;
            appends.add(new Append(key, element, kind > 2 ? nowMs : 0, result, isDefiniteFailure && kind <= 2));
            lastJobRequestId = thrown == null ? lastJobRequestId : null;
            scheduleAppend();
        });
    }

    private RequestId nextJobRequestId(long nowMs) {
        RequestId last = lastJobRequestId;
        lastJobRequestId = last == null
                ? new RequestId(nowMs, random.nextLong(), 1)
                : new RequestId(last.sessionMs(), last.sessionRandom(), last.seq() + 1);
        return lastJobRequestId;
    }

    /** Sends a write and then repeats it, like a stateless client that has lost the response. */
    private CompletableFuture<Result> appendTwice(String key, String element, RequestId id) {
        return client.kv()
                .appendAsync(key, element, id)
                .thenCompose(first -> client.kv().appendAsync(key, element, id).exceptionally(thrown -> first));
    }

    /** Checks how often each write took effect. The cluster must be quiescent. */
    void runFinalChecks(long limitMs) {
        Map<String, String> values = new TreeMap<>();
        for (Append append : appends) {
            String value = values.computeIfAbsent(append.key(), key -> read(key, limitMs));
            boolean isApplied = value.contains(append.element());
            boolean isRepeated = value.indexOf(append.element()) != value.lastIndexOf(append.element());
            if (append.result() != null && append.result().response() instanceof Response.Accepted accepted) {
                RuleViolationException.throwUnless(
                        isApplied || !cluster.invariantChecker().wasAppliedInOwnTerm(accepted),
                        ClusterRule.LEADER_ACK_HOLDS,
                        "%s of %s is missing, although its entry was committed: %s",
                        append.element(),
                        append.key(),
                        accepted);
            } else {
                check(append.result() == null || isApplied, append, "was acknowledged, but is missing");
            }
            check(!isApplied || !append.isDefiniteFailure(), append, "failed, but took effect");
            check(!isRepeated || mayHaveForgottenIdempotencyKey(append), append, "took effect twice");
        }
    }

    private static void check(boolean condition, Append append, String problem) {
        RuleViolationException.throwUnless(
                condition, ClusterRule.ACKNOWLEDGED_ONCE, "%s of %s %s", append.element(), append.key(), problem);
    }

    /** Returns whether the shard has evicted a session that is as new as the write's idempotency key (HAZARDS E5). */
    private boolean mayHaveForgottenIdempotencyKey(Append append) {
        int shard = Shards.forKey(
                SimWorkload.toLatin1Bytes(append.key()), cluster.topology().shards());
        return append.keySentMs() > 0 && cluster.mostAdvancedReplica(shard).sessionFloorMs(shard) >= append.keySentMs();
    }

    private String read(String key, long limitMs) {
        client.kv().setRequestTimeout(Duration.ofMillis(limitMs));
        String value = cluster.await(client.kv().getAsync(key), limitMs);
        return value == null ? "" : value;
    }
}
