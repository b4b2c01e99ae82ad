package kvctl.e2e.load;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import java.util.stream.Collectors;
import kvctl.client.KvClient;
import kvctl.node.sim.SustainedLoad;
import kvctl.node.sim.SustainedLoad.ReadLevel;
import kvctl.protocol.Txn;

/** Sends every kind of request at a low, fixed rate, and records which of them succeed at normal speed. */
final class RequestProbe {
    /** Every lasting fault that slows a request adds more than this. */
    static final long MAX_NORMAL_MS = 300;

    /** The time for which requests must be fast. */
    static final long WINDOW_MS = 3_000;

    /** Stale reads must not be slower than linearizable ones by more than this. */
    private static final long MAX_STALE_EXCESS_MS = 100;

    /** A request. Its future completes with the latency. */
    record Sample(String kind, long startMs, CompletableFuture<Long> latencyMs) {
        /** Returns the latency, which is unlimited if the request has failed or still waits. */
        long successMs() {
            return latencyMs.isCompletedExceptionally() ? Long.MAX_VALUE : latencyMs.getNow(Long.MAX_VALUE);
        }

        /** Waits for at most the given time, and returns whether the request has succeeded. */
        boolean succeedsWithin(long waitMs) {
            return latencyMs
                    .handle((latency, failure) -> failure == null)
                    .completeOnTimeout(false, waitMs, TimeUnit.MILLISECONDS)
                    .join();
        }
    }

    private final Map<String, LongFunction<CompletableFuture<?>>> requests = new LinkedHashMap<>();
    private final Queue<Sample> samples = new ConcurrentLinkedQueue<>();
    private final SustainedLoad.Keys keys;

    RequestProbe(KvClient client, SustainedLoad.Keys keys, boolean isReadOnly) {
        this.keys = keys;
        byte[] ownKey = (keys.prefixes().get(0) + "probe").getBytes(US_ASCII);
        if (!isReadOnly) {
            requests.put("put", number -> client.putAsync(ownKey, ownKey));
            requests.put("transaction", number -> client.txnAsync(Txn.of(Txn.Write.put(ownKey, ownKey))));
        }
        requests.put(
                "scan",
                number -> client.scan(keys.prefix(number), keys.key(number), 1).rest());
        for (ReadLevel level : ReadLevel.values()) {
            requests.put(level + " get", number -> level.applyTo(client).getAsync(keys.key(number)));
        }
    }

    static long nowMs() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    /** Sends the requests until the process exits. */
    void start(long intervalMs) {
        Executors.newSingleThreadScheduledExecutor()
                .scheduleAtFixedRate(this::sendEachKind, 0, intervalMs, TimeUnit.MILLISECONDS);
    }

    /** The order is random, because a client that rotates through the replicas would always send a kind to the same one. */
    private void sendEachKind() {
        List<String> kinds = new ArrayList<>(requests.keySet());
        Collections.shuffle(kinds);
        kinds.forEach(kind -> send(kind, requests.get(kind)));
    }

    private void send(String kind, LongFunction<CompletableFuture<?>> request) {
        long startMs = nowMs();
        CompletableFuture<?> response =
                request.apply(ThreadLocalRandom.current().nextInt(keys.preloaded()));
        samples.add(new Sample(kind, startMs, response.thenApply(result -> nowMs() - startMs)));
    }

    /** Returns the kinds of requests that were not at normal speed in the latest window. */
    List<String> findSlowKinds() {
        long endMs = nowMs() - MAX_NORMAL_MS;
        Map<String, List<Long>> latencies = samples.stream()
                .filter(sample -> sample.startMs >= endMs - WINDOW_MS && sample.startMs < endMs)
                .collect(Collectors.groupingBy(
                        Sample::kind, Collectors.mapping(Sample::successMs, Collectors.toList())));
        long linearizableMs = percentile(latencies.get(ReadLevel.LINEARIZABLE + " get"), 90);
        return requests.keySet().stream()
                .filter(kind -> percentile(latencies.get(kind), 96) > MAX_NORMAL_MS
                        || (kind.equals(ReadLevel.STALE + " get")
                                && percentile(latencies.get(kind), 90) - MAX_STALE_EXCESS_MS > linearizableMs))
                .toList();
    }

    private static long percentile(List<Long> latencies, int percent) {
        if (latencies == null) {
            return Long.MAX_VALUE;
        }
        return latencies.stream().sorted().toList().get(latencies.size() * percent / 100);
    }

    /** Returns the requests that have waited for at least the given time, and still wait. */
    List<Sample> findWaiting(long minWaitMs) {
        return samples.stream()
                .filter(sample -> !sample.latencyMs.isDone() && nowMs() - sample.startMs >= minWaitMs)
                .toList();
    }

    /** Throws the failure of the first request that has failed. */
    void throwFirstFailure() {
        samples.stream()
                .filter(sample -> sample.latencyMs.isCompletedExceptionally())
                .forEach(sample -> sample.latencyMs.join());
    }
}
