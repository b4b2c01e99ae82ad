package kvctl.client;

/**
 * The decaying peak of the time that one node takes for reads that any replica may serve. An average would hide a node
 * that stalls for every disk sync and is otherwise fast. The peak falls only while the node serves reads, so silence
 * never counts as recovery. It is confined to the transport's event loop.
 */
final class ReadLatency {
    private static final long MIN_SLOW_MS = 50;
    private static final int SLOW_FACTOR = 3;

    /** Limits the peak, so that a node is used again about 11 seconds after even the longest stall. */
    private static final long MAX_PEAK_MS = 2_000;

    /** The time constant of the decay, with which the peak halves in about two seconds. */
    private static final double DECAY_MS = 3_000;

    /** Limits the decay per read, so that one fast read after a long pause does not count as recovery. */
    private static final long MAX_DECAY_STEP_MS = 1_000;

    private double peakMs;
    private long lastSampleMs;
    private boolean hasServedRead;

    /** Records a read that the node has served. */
    void recordServed(long latencyMs, long nowMs) {
        peakMs *= DECAY_MS / (DECAY_MS + Math.min(MAX_DECAY_STEP_MS, nowMs - lastSampleMs));
        lastSampleMs = nowMs;
        hasServedRead = true;
        recordWait(latencyMs, nowMs);
    }

    /** Records how long a read has waited without being served. A short wait does not show that the node is fast. */
    void recordWait(long waitMs, long nowMs) {
        if (waitMs >= peakMs) {
            peakMs = Math.min(MAX_PEAK_MS, waitMs);
            lastSampleMs = nowMs;
        }
    }

    /** Returns whether the peak is high enough for a comparison with other nodes to matter. */
    boolean isHigh() {
        return peakMs >= MIN_SLOW_MS;
    }

    boolean isMuchSlowerThan(ReadLatency other) {
        return isHigh() && other.hasServedRead && peakMs > SLOW_FACTOR * other.peakMs;
    }
}
