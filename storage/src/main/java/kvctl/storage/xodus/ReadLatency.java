package kvctl.storage.xodus;

/**
 * A moving average of the time that reads wait for the disk, per page. Any thread may use it, and a sample that is lost in a race
 * does no harm.
 */
final class ReadLatency {
    /** A read that is faster than this, apart from the time for copying, was served by the operating system's cache. */
    private static final long MIN_WAIT_NS = 50_000;

    private static final long COPY_NS_PER_BYTE = 1;

    /** Limits the effect of a thread that is descheduled during a read. */
    private static final long MAX_WAIT_NS = 1_000_000;

    /** The approximate cost of handing a read to another thread and back. */
    private static final long HANDOFF_NS = 20_000;

    private static final int AVERAGED_PAGES = 512;

    private volatile long averageNs;

    void record(long elapsedNs, int bytes) {
        long waitNs = elapsedNs < MIN_WAIT_NS + bytes * COPY_NS_PER_BYTE ? 0 : Math.min(elapsedNs, MAX_WAIT_NS);
        long previousNs = averageNs;
        averageNs = previousNs + (waitNs - previousNs * (bytes / CachePageChecksums.CACHE_PAGE_BYTES)) / AVERAGED_PAGES;
    }

    boolean isSlow() {
        return averageNs > HANDOFF_NS;
    }
}
