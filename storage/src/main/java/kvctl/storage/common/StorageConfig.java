package kvctl.storage.common;

/**
 * The tuning parameters and limits of a {@code Storage}.
 *
 * @param cacheBytes the memory for cached rows, tree nodes and pages
 * @param memtableBytes the memory for all memtables; at least 7/3 of {@code entryBytes}
 * @param entryBytes the memory that the changes of the largest log entry take in a memtable
 * @param lockWaitMs how long to wait for the directory lock, so that a restart right after a kill succeeds
 * @param snapshotIdleTimeoutMs how long a snapshot may go unread before {@code Storage.runMaintenance} closes it
 *     (HAZARDS D16); a long transfer that makes progress is never forced to restart (S6)
 * @param segmentBytes the size of each write-ahead log segment; the largest entry, a 4 MiB value with its key, must fit
 *     in one
 */
public record StorageConfig(
        long cacheBytes,
        long memtableBytes,
        long entryBytes,
        int lockWaitMs,
        long snapshotIdleTimeoutMs,
        int segmentBytes) {

    /** The memory for one value of the maximum size, and for the small rows that change with it. */
    private static final long DEFAULT_ENTRY_BYTES = 6 << 20;

    public static final long MIN_MEMTABLE_BYTES = DEFAULT_ENTRY_BYTES * 7 / 3;

    /** With less free disk space than this, changes are flushed every second and the cleaner works aggressively. */
    public static final int LOW_SPACE_THRESHOLD_BYTES = 128 << 20;

    /** With less free disk space than this, the storage avoids writes that need new blocks (HAZARDS D12). */
    public static final int EXHAUSTED_SPACE_BYTES = 1 << 20;

    /** The part of the row cache that is never lent. */
    private static final long MIN_ROW_CACHE_BYTES = 1 << 20;

    public static final StorageConfig DEFAULT = new StorageConfig(32L << 20, 2_000, 600_000, 6 << 20);

    public StorageConfig {
        if (cacheBytes <= 0
                || entryBytes <= 0
                || memtableBytes < entryBytes * 7 / 3
                || lockWaitMs < 0
                || snapshotIdleTimeoutMs <= 0
                || segmentBytes < 1 << 16) {
            throw new IllegalArgumentException(
                    "memtableBytes must be at least 7/3 of entryBytes, lockWaitMs at least 0,"
                            + " segmentBytes at least 64 KiB, and the other values at least 1");
        }
    }

    /** Creates a configuration whose memtables are sized in proportion to the caches. */
    public StorageConfig(long cacheBytes, int lockWaitMs, long snapshotIdleTimeoutMs, int segmentBytes) {
        this(
                cacheBytes,
                Math.max(MIN_MEMTABLE_BYTES, cacheBytes * 5 / 4 + DEFAULT_ENTRY_BYTES),
                DEFAULT_ENTRY_BYTES,
                lockWaitMs,
                snapshotIdleTimeoutMs,
                segmentBytes);
    }

    /** Returns this configuration with other sizes for the caches and memtables. */
    public StorageConfig withMemory(long newCacheBytes, long newMemtableBytes) {
        return new StorageConfig(
                newCacheBytes, newMemtableBytes, entryBytes, lockWaitMs, snapshotIdleTimeoutMs, segmentBytes);
    }

    /** Returns the memory that the memtables and the row cache can lend to other uses. See {@code Storage.lendMemory}. */
    public long lendableBytes() {
        return lendableMemtableBytes() + Math.max(0, rowCacheBytes() - MIN_ROW_CACHE_BYTES);
    }

    private long lendableMemtableBytes() {
        return memtableBytes - entryBytes * 7 / 3;
    }

    /** Returns the part of the lent memory that comes from the memtables. The rest comes from the row cache. */
    public long memtablePartOf(long lentBytes) {
        return lentBytes == 0 ? 0 : lentBytes * lendableMemtableBytes() / lendableBytes();
    }

    /**
     * Returns the bytes that a transaction reads and writes before it ends. By default, that takes some milliseconds.
     */
    public long fullTransactionBytes() {
        return entryBytes * 2 / 3;
    }

    /**
     * Returns the memtable size that triggers a flush. Changes are batched because each flush rewrites part of the
     * engine's tree, however few rows it has. A flush leaves enough memory for one more entry.
     */
    public long flushThresholdBytes() {
        return Math.min(fullMemtableBytes() * 2 / 5, fullMemtableBytes() - entryBytes);
    }

    /**
     * Returns the size of the memtables at which applying pauses until a flush has completed. The last entry still
     * fits.
     */
    public long fullMemtableBytes() {
        return memtableBytes - entryBytes;
    }

    /** Returns the number of write-ahead log segments after which the memtable is flushed even if it is not full. */
    public int segmentsPerFlush() {
        return (int) Math.max(1, flushThresholdBytes() / DEFAULT.segmentBytes);
    }

    public long rowCacheBytes() {
        return cacheBytes * 3 / 4;
    }

    /** Returns the memory that prefetched rows may borrow from the row cache. */
    public long prefetchCacheBytes() {
        return cacheBytes / 8;
    }

    public long innerNodeCacheBytes() {
        return cacheBytes / 4 - pageCacheBytes();
    }

    /** Returns the size of the event loop's page cache. It is small, because the rows themselves are cached. */
    public long pageCacheBytes() {
        return Math.max(1 << 20, cacheBytes / 16);
    }
}
