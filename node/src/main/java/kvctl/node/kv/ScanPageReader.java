package kvctl.node.kv;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Response;
import kvctl.storage.common.DiskWaitTimer;
import kvctl.storage.common.RowCursor;
import kvctl.storage.common.RowVisitor;

/**
 * Collects or counts the rows of one scan page. The page contains only keys with the given prefix, and ends with the
 * row that reaches its row or byte limit, or earlier if the disk is slow. Expired keys are skipped.
 */
final class ScanPageReader implements RowVisitor {
    private static final byte[] EMPTY = new byte[0];

    /** The fixed cost of visiting a row, expressed in bytes. */
    private static final int ROW_OVERHEAD_BYTES = 200;

    final List<Response.Row> pageRows = new ArrayList<>();
    int count;

    /** The key at which the next page starts, or empty if there are no more keys. */
    byte[] nextKey = EMPTY;

    private final KvRowCodec rows;
    private final PageLimits bounds;
    private final DiskWaitTimer timer;
    private ShardRange range;
    private long bytes;
    private long skippedBytes;

    /** Changes only when a row is added, so that a row whose value has been read is also used. */
    private boolean isOutOfTime;

    /**
     * The limits of one scan page.
     *
     * @param maxSkippedBytes the maximum size of the expired rows that may be skipped
     * @param countOnly whether rows are only counted and not collected
     */
    record PageLimits(int maxRows, int maxBytes, long maxSkippedBytes, boolean countOnly) {}

    /**
     * The keys of one shard that a page may contain, and the state of the shard that their rows depend on.
     *
     * @param prefix the key prefix, including the shard prefix
     * @param expiryCutoffMs keys whose expiry time is at or before this time are skipped
     * @param timeMs the shard time from which remaining TTLs are calculated
     * @param wallClockMs the Unix time that serves both purposes for absolute expiry times
     * @param reportsAbsoluteExpiry whether a row reports such a time as it is, instead of the remaining TTL
     */
    record ShardRange(
            byte[] prefix,
            long expiryCutoffMs,
            long timeMs,
            long wallClockMs,
            boolean reportsAbsoluteExpiry,
            long versionFloor) {
        boolean isExpired(byte[] row) {
            return KvRowCodec.remainingMs(KvRowCodec.expiryMs(row), expiryCutoffMs, wallClockMs) <= 0;
        }

        /** Returns the TTL to report for a row that has not expired. */
        long ttlMs(byte[] row) {
            long expiryMs = KvRowCodec.expiryMs(row);
            return reportsAbsoluteExpiry && AbsoluteExpiry.isAbsolute(expiryMs)
                    ? expiryMs
                    : KvRowCodec.remainingTtlMs(row, timeMs, wallClockMs);
        }

        boolean contains(byte[] key) {
            return key.length >= prefix.length && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
        }
    }

    ScanPageReader(KvRowCodec rows, ShardRange range, PageLimits bounds, DiskWaitTimer timer) {
        this.timer = timer;
        this.rows = rows;
        this.range = range;
        this.bounds = bounds;
    }

    /** Estimates the size of a page's rows with their headers, which the page's limit does not count. */
    static int storedBytesOfPage(int maxBytes) {
        return maxBytes + maxBytes / 8;
    }

    /** Visits the current row of a cursor over any shard, and returns false if the page has ended before that row. */
    boolean visitRowOf(ShardRange shard, RowCursor cursor) {
        range = shard;
        if (cursor.isDeleted() && !isFull()) {
            skippedBytes += ROW_OVERHEAD_BYTES;
            return true;
        }
        return visitRow(cursor.key(), isFull() ? EMPTY : cursor.value());
    }

    @Override
    public boolean visitRow(byte[] key, byte[] row) {
        if (isPastEnd(key)) {
            return false;
        }
        if (isFull()) {
            nextKey = Arrays.copyOfRange(key, ShardMetadata.PREFIX_BYTES, key.length);
            return false;
        }
        if (range.isExpired(rows.verifyChecksum(key, row))) {
            skippedBytes += ROW_OVERHEAD_BYTES + row.length;
            return true;
        }
        count++;
        isOutOfTime = timer.isExpired();
        bytes += KvRowCodec.sizeBytes(key, row.length);
        if (!bounds.countOnly) {
            byte[] plainKey = Arrays.copyOfRange(key, ShardMetadata.PREFIX_BYTES, key.length);
            pageRows.add(new Response.Row(
                    plainKey, KvRowCodec.value(row), KvRowCodec.version(row, range.versionFloor), range.ttlMs(row)));
        }
        return true;
    }

    @Override
    public boolean needsValue(byte[] key) {
        return !isPastEnd(key) && !isFull();
    }

    int remainingRows() {
        return bounds.maxRows - count;
    }

    private boolean isFull() {
        return count == bounds.maxRows
                || bytes >= bounds.maxBytes
                || skippedBytes >= bounds.maxSkippedBytes
                || isOutOfTime;
    }

    @Override
    public boolean isPastEnd(byte[] key) {
        return !range.contains(key);
    }

    /** Returns the work that reading the page took, in bytes. */
    long costBytes() {
        return bytes + skippedBytes + (count + 1L) * ROW_OVERHEAD_BYTES;
    }

    boolean hasMore() {
        return nextKey.length > 0;
    }
}
