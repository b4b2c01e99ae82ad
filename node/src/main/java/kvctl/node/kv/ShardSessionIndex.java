package kvctl.node.kv;

import java.util.Arrays;
import kvctl.storage.GroupTables;
import org.jspecify.annotations.Nullable;

/**
 * One replica's index of the session rows of a shard: where they begin, how much space they take, and which sessions
 * are evicted next. It is not replicated, and starts empty whenever the rows are loaded or replaced. The
 * {@link SessionTable} reports every row that it writes or deletes.
 */
final class ShardSessionIndex {
    /** The space that a row takes in addition to its key and contents. It is less on disk than in memory. */
    private static final int ROW_OVERHEAD_BYTES = 88;

    /** No session takes less space than this. */
    private static final int MIN_SESSION_BYTES = ROW_OVERHEAD_BYTES + SessionId.KEY_BYTES;

    /** Limits the scan that finds the next sessions to be evicted. */
    private static final int MAX_PREDICTED_EVICTIONS = 4096;

    private final ShardMetadata shard;

    /** A lower bound on the row keys of the sessions. A scan from there skips the tombstones of evicted ones. */
    private byte[] lowestKey;

    /** The first row that {@link #measuredBytes} does not include yet, or null once it includes all rows. */
    private byte @Nullable [] unmeasuredKey;

    private long measuredBytes;

    /** At least {@link #sessionsUpToHorizon} sessions have this row key or a lower one. */
    private byte[] horizonKey;

    private long sessionsUpToHorizon;

    ShardSessionIndex(ShardMetadata shard) {
        this.shard = shard;
        this.lowestKey = new SessionId(shard.id, 1, 0).rowKey();
        this.horizonKey = lowestKey;
        this.unmeasuredKey = shard.keyPrefix();
    }

    /** Returns the space that a row takes, or 0 if the row is null. */
    static int storedBytes(byte @Nullable [] row) {
        return row == null ? 0 : MIN_SESSION_BYTES + row.length;
    }

    byte[] lowestKey() {
        return lowestKey;
    }

    void onSessionCreated(byte[] key) {
        if (Arrays.compareUnsigned(key, lowestKey) < 0) {
            lowestKey = key;
        }
    }

    /** Records that the session with the lowest key has been evicted. */
    void onSessionEvicted(byte[] key) {
        lowestKey = key;
        sessionsUpToHorizon = Math.max(0, sessionsUpToHorizon - 1);
    }

    /** Records by how much the {@linkplain #storedBytes size} of a row has changed. */
    void onRowResized(byte[] key, int deltaBytes) {
        if (unmeasuredKey == null || Arrays.compareUnsigned(key, unmeasuredKey) < 0) {
            measuredBytes += deltaBytes;
        }
    }

    /** Adds up to {@code maxRows} further rows to the measured size, and returns their number. */
    int measureRows(GroupTables.Table table, int maxRows) {
        byte[] from = unmeasuredKey;
        if (from == null) {
            return 0;
        }
        int[] count = {0};
        unmeasuredKey = null;
        table.scan(from, shard.limitToShard((key, row) -> {
            if (count[0] == maxRows) {
                unmeasuredKey = key;
                return false;
            }
            count[0]++;
            measuredBytes += storedBytes(row);
            return true;
        }));
        return count[0];
    }

    /** Returns the space that the rows take. It is a lower bound until {@link #measureRows} has read them all. */
    long sizeBytes() {
        return Math.max(measuredBytes, shard.sessionCount * MIN_SESSION_BYTES);
    }

    /**
     * Returns whether a session is certain to stay above the session floor during the given number of evictions. That
     * is the case if the shard has as many sessions with lower ids, because those are evicted first.
     */
    boolean survivesEvictions(GroupTables.Table table, SessionId id, long evictions) {
        if (evictions > Math.min(shard.sessionCount, MAX_PREDICTED_EVICTIONS)) {
            return false;
        }
        if (sessionsUpToHorizon < evictions) {
            sessionsUpToHorizon = 0;
            // Scanning twice as far as necessary spreads the cost over that many evictions.
            table.scan(lowestKey, 2 * (int) evictions, shard.limitToShard((key, row) -> {
                horizonKey = key;
                sessionsUpToHorizon++;
                return true;
            }));
        }
        return evictions == 0 || Arrays.compareUnsigned(id.rowKey(), horizonKey) > 0;
    }
}
