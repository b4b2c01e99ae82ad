package kvctl.protocol;

/**
 * Estimates how long a request takes, so that a queue can reject one that has too little time left. The estimate at
 * most doubles with each round trip, because all requests in flight are late after a single stall, and the next ones
 * are not. This class is internal and not thread-safe.
 */
public final class LatencyEstimate {
    private static final long MIN_INCREASE_MS = 100;

    private long latencyMs;
    private long lastIncreaseMs = Long.MIN_VALUE;

    /** Records the start and the end of a request. */
    public void record(long startMs, long endMs) {
        long sampleMs = endMs - startMs;
        if (sampleMs <= latencyMs) {
            latencyMs = (3 * latencyMs + sampleMs) / 4;
        } else if (startMs >= lastIncreaseMs) {
            latencyMs = Math.min(sampleMs, 2 * latencyMs + MIN_INCREASE_MS);
            lastIncreaseMs = endMs;
        }
    }

    public long latencyMs() {
        return latencyMs;
    }

    /**
     * Returns how long a request may wait in a queue. This leaves the request more than its usual latency, and in
     * addition a tenth of its time for the way to the queue and back, which the latency does not include. The latency
     * may be outdated, so a request may always wait for a quarter of its time.
     */
    public static long maxWaitMs(long timeoutMs, long latencyMs) {
        return Math.max(timeoutMs / 4, timeoutMs - timeoutMs / 10 - latencyMs * 3 / 2);
    }
}
