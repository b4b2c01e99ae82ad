package kvctl.storage;

/**
 * The tuning parameters and limits of a {@link Storage}.
 *
 * @param cacheBytes the memory for cached rows and pages, which also determines the size of the memtables; at least 1 MiB
 * @param lockWaitMs how long to wait for the directory lock, so that a restart right after a kill succeeds
 * @param snapshotIdleTimeoutMs how long a snapshot may go unread before {@link Storage#runMaintenance} closes it
 *     (HAZARDS D16); a long transfer that makes progress is never forced to restart (S6)
 * @param dropRowsPerCommit the maximum number of rows of dropped tables and logs that one apply deletes, so that
 *     deletion does not stall the event loop
 * @param segmentBytes the size of each write-ahead log segment; the largest entry, a 4 MiB value with its key, must fit
 *     in one
 */
public record StorageConfig(
        long cacheBytes, int lockWaitMs, long snapshotIdleTimeoutMs, int dropRowsPerCommit, int segmentBytes) {
    public static final StorageConfig DEFAULT = new StorageConfig(32L << 20, 2_000, 600_000, 256, 6 << 20);

    public StorageConfig {
        if (cacheBytes < 1 << 20
                || lockWaitMs < 0
                || snapshotIdleTimeoutMs <= 0
                || dropRowsPerCommit <= 0
                || segmentBytes < 1 << 16) {
            throw new IllegalArgumentException(
                    "cacheBytes must be at least 1 MiB, lockWaitMs at least 0, segmentBytes at least 64"
                            + " KiB, and the other values at least 1");
        }
    }

    /**
     * Returns the memtable size that triggers a flush. Changes are batched because each flush rewrites part of the
     * engine's tree, however few rows it has.
     */
    long flushThresholdBytes() {
        return Math.max(2 << 20, cacheBytes / 2);
    }

    /** Returns the total size of the memtables at which writes wait until the running flush is complete. */
    long maxMemtableBytes() {
        return flushThresholdBytes() + Math.max(6 << 20, flushThresholdBytes() * 3 / 2);
    }

    /** Returns the number of write-ahead log segments after which the memtable is flushed even if it is not full. */
    int segmentsPerFlush() {
        return (int) Math.max(1, flushThresholdBytes() / DEFAULT.segmentBytes);
    }

    long rowCacheBytes() {
        return cacheBytes * 3 / 4;
    }

    /**
     * Returns the size of Xodus's page cache. Xodus allocates a new array for every page that it reads or writes, so
     * the cache is small enough that pages are evicted before they reach the old generation of the heap.
     */
    long pageCacheBytes() {
        return Math.max(1 << 20, cacheBytes / 12);
    }
}
