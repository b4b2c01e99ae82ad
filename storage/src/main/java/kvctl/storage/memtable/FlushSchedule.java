package kvctl.storage.memtable;

/**
 * Decides when a memtable that is not full is flushed. The write-ahead log has already made its changes durable, and
 * every flush rewrites the ancestors of the changed keys, which may hold large values. A steady or light load is
 * therefore flushed rarely. The end of a burst is flushed promptly, which makes key counts exact and frees disk space.
 *
 * <p>Time is counted in maintenance intervals of about one second.
 */
final class FlushSchedule {
    static final int MAX_DELAY_INTERVALS = 30;

    /** Changes count as a burst once they reach the flush threshold divided by this value. */
    private static final int BURST_DIVISOR = 256;

    private int intervalsSinceFlush;
    private long unflushedBytes;
    private long bytesInInterval;

    /** Records a written row, or the space that the next flush frees. */
    void recordChange(long bytes) {
        unflushedBytes += bytes;
        bytesInInterval += bytes;
    }

    /** Makes the next interval end with a flush. */
    void expedite() {
        intervalsSinceFlush = MAX_DELAY_INTERVALS;
    }

    /** Ends an interval, and returns whether a flush is due. */
    boolean endInterval(long flushThresholdBytes) {
        boolean hasBurstEnded = unflushedBytes >= flushThresholdBytes / BURST_DIVISOR
                && bytesInInterval <= unflushedBytes / MAX_DELAY_INTERVALS;
        bytesInInterval = 0;
        intervalsSinceFlush = unflushedBytes == 0 ? intervalsSinceFlush : intervalsSinceFlush + 1;
        return hasBurstEnded || intervalsSinceFlush >= MAX_DELAY_INTERVALS;
    }

    void onFlushStarted() {
        intervalsSinceFlush = 0;
        unflushedBytes = 0;
        bytesInInterval = 0;
    }
}
