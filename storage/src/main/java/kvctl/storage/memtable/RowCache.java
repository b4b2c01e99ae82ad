package kvctl.storage.memtable;

import java.util.Arrays;
import kvctl.storage.common.DeferredValue;
import org.jspecify.annotations.Nullable;

/**
 * Caches the rows that were read from the {@code StorageEngine}, including the absence of rows. It has two generations:
 * when the newer one is full, the older one is discarded as a whole. Unlike a large page cache, it reuses its memory,
 * so reads of more data than it can hold cause no full garbage collections. It holds at most one large row, the one
 * that was read last. Not thread-safe.
 */
final class RowCache {
    /** A row is large if it would take more than this fraction of a generation. */
    private static final int MIN_ROWS_PER_GENERATION = 8;

    private final ChunkPool pool = new ChunkPool();
    private long generationBytes;
    private RowMap newer = new RowMap(pool);
    private RowMap older = new RowMap(pool);
    private @Nullable LargeRow largeRow;

    private record LargeRow(String table, byte[] key, byte[] value) {}

    RowCache(long maxBytes) {
        generationBytes = maxBytes / 2;
    }

    /** Changes the size of the cache, and evicts the rows that no longer fit. */
    void resize(long maxBytes) {
        generationBytes = maxBytes / 2;
        if (largeRow != null && largeRow.value.length > 2 * generationBytes) {
            largeRow = null;
        }
        evictIfFull();
    }

    /** Returns the cached value of a row, which may be {@code Tombstone.VALUE}, or null on a cache miss. */
    byte @Nullable [] get(String table, byte[] key, int hash) {
        int row = newer.find(table, key, hash);
        if (row != RowMap.NO_ROW) {
            return newer.value(row);
        }
        row = older.find(table, key, hash);
        if (row != RowMap.NO_ROW) {
            return older.value(row);
        }
        return isLargeRow(table, key) ? largeRow.value : null;
    }

    private boolean isLargeRow(String table, byte[] key) {
        return largeRow != null && Arrays.equals(largeRow.key, key) && largeRow.table.equals(table);
    }

    /** Caches a row after a cache miss. */
    void add(String table, byte[] key, int hash, byte[] value) {
        if (value.length <= generationBytes / MIN_ROWS_PER_GENERATION) {
            newer.add(table, key, hash, value);
        } else if (value.length <= 2 * generationBytes) {
            largeRow = new LargeRow(table, key, value);
        }
        evictIfFull();
    }

    /** Replaces the value of a row if it is cached. Must be called for every write. */
    void update(String table, byte[] key, int hash, byte[] value) {
        if (isLargeRow(table, key)) {
            largeRow = null;
        } else if (updateIn(newer, table, key, hash, value) || updateIn(older, table, key, hash, value)) {
            evictIfFull();
        }
    }

    /** Replaces the value that {@link #update} has just stored for a row. */
    void replaceIfPresent(String table, byte[] key, int hash, DeferredValue value) {
        newer.replaceIfPresent(table, key, hash, value);
        older.replaceIfPresent(table, key, hash, value);
        evictIfFull();
    }

    private static boolean updateIn(RowMap generation, String table, byte[] key, int hash, byte[] value) {
        int row = generation.find(table, key, hash);
        if (row != RowMap.NO_ROW) {
            generation.setValue(row, value);
        }
        return row != RowMap.NO_ROW;
    }

    long sizeBytes() {
        return newer.sizeBytes() + older.sizeBytes() + (largeRow == null ? 0 : largeRow.value.length);
    }

    private void evictIfFull() {
        // Updates can make the rows of either generation grow, so the total needs its own limit.
        while (newer.sizeBytes() > generationBytes || sizeBytes() > 2 * generationBytes) {
            RowMap emptied = older;
            emptied.clear();
            older = newer;
            newer = emptied;
        }
        pool.trimTo(2 * generationBytes - sizeBytes() + ChunkPool.CHUNK_BYTES);
    }
}
