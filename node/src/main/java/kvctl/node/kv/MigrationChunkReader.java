package kvctl.node.kv;

import java.util.Arrays;
import kvctl.node.kv.command.ShardChunk;
import kvctl.protocol.BytesWriter;
import kvctl.storage.GroupTables;
import kvctl.storage.common.DiskWaitTimer;
import kvctl.storage.common.Prefetch;
import org.jspecify.annotations.Nullable;

/**
 * Reads a migrating shard in chunks: first its rows in key order, then the rows that were modified in the meantime, in
 * change log order (HAZARDS G6, G14). The recent watch events follow once the shard is frozen.
 *
 * <p>Each chunk may come from any replica that has applied the COPY command, even one that lags behind the replica that
 * supplied the previous chunk. A row that is older than the target's copy, or that missed a write, is corrected by a
 * later chunk, because the row's last change is copied afterwards and is read from a state that includes it. A chunk is
 * marked as the last one only if its replica has applied the FREEZE command and has nothing left to send.
 */
final class MigrationChunkReader {
    /** Even a small chunk may skip rows of this size, because they cost a read but do not cross a link. */
    private static final int MAX_SKIPPED_BYTES = 240 << 10;

    /** Each skipped row counts with at least this size, which limits their number. */
    private static final int MIN_SKIPPED_ROW_BYTES = 1 << 10;

    /** The maximum size of the recent watch events that migrate with a shard. */
    private static final int MAX_EVENT_BYTES = 256 << 10;

    /**
     * The factor by which watch events may exceed the size of a chunk. No group serves the shard while they migrate, so
     * only a narrow link needs more than one chunk for them (HAZARDS A14).
     */
    private static final long EVENT_CHUNK_FACTOR = 4;

    private final GroupTables.Table kv;
    private final GroupTables.Table sessions;
    private final MigrationChangeLog changeLog;
    private final KvRowCodec rows;
    private final ShardCounts counts;
    private final DiskWaitTimer chunkTimer;

    /** The offset of the first row in the chunk that is being read. */
    private int firstRowOffset;

    MigrationChunkReader(GroupTables tables, MigrationChangeLog changeLog, KvRowCodec rows, ShardCounts counts) {
        this.kv = tables.table("kv");
        this.sessions = tables.table("sessions");
        this.counts = counts;
        this.chunkTimer = tables.startDiskWaitTimer();
        this.changeLog = changeLog;
        this.rows = rows;
    }

    /** Returns the single, final chunk of a shard that had no previous owner and is therefore empty. */
    static ShardChunk createEmptyShardChunk(int shardId, long configNumber) {
        BytesWriter rows = new BytesWriter();
        rows.u32(0);
        MigrationChunkCodec.writeShardMetadata(rows, new ShardMetadata(shardId), ShardCounts.Totals.ZERO);
        return new ShardChunk(
                        shardId,
                        configNumber,
                        MigrationCursor.START,
                        MigrationCursor.END,
                        rows.toBytes(),
                        true,
                        0,
                        0,
                        0)
                .fillChecksum();
    }

    /**
     * Reads the chunk of a migrating shard that starts at the cursor {@code from}.
     *
     * @param before the encoded form of {@code from}
     */
    ShardChunk read(ShardMetadata shard, MigrationCursor from, byte[] before, int maxBytes) {
        chunkTimer.restart();
        long expectedBytes = from.phase() == MigrationCursor.Phase.KEYS
                ? Math.min(maxBytes, ShardCounts.estimate(shard).bytes())
                : 0;
        // The row that exceeds the limit is written before it is removed.
        BytesWriter out = new BytesWriter((int) (ShardChunk.CRC_BYTES + expectedBytes + expectedBytes / 8));
        out.u32(0);
        MigrationChunkCodec.writeWallClockIfUsed(out, shard);
        firstRowOffset = out.size();
        MigrationCursor cursor = from;
        if (cursor.phase() != MigrationCursor.Phase.CHANGES) {
            // The rows read from this replica include the changes that it has applied, so the catch-up phase can skip
            // those changes, unless an earlier chunk was read from an older state.
            cursor = cursor.withChangeNumber(Math.min(cursor.changeNumber(), shard.lastChangeNumber));
        }
        if (cursor.phase() == MigrationCursor.Phase.KEYS) {
            cursor = copyKeys(out, shard, cursor, maxBytes);
        }
        if (cursor.phase() == MigrationCursor.Phase.SESSIONS) {
            cursor = copySessions(out, shard, cursor, maxBytes);
        }
        if (cursor.phase() == MigrationCursor.Phase.CHANGES) {
            cursor = copyChanges(out, shard, cursor, maxBytes);
        }
        boolean copyingRows = cursor.phase() != MigrationCursor.Phase.CHANGES;
        long changesLeft =
                copyingRows ? Integer.MAX_VALUE : Math.max(0, shard.lastChangeNumber - cursor.changeNumber());
        boolean last = changesLeft == 0 && shard.status == ShardState.Status.FROZEN;
        WatchEventBuffer.RecentEventBatch events = last ? readWatchEvents(shard, cursor, maxBytes) : null;
        if (events != null && shard.local.events.hasEventsAfter(events.lastVersion())) {
            cursor = cursor.withEventVersion(events.lastVersion());
            last = false;
        }
        if (last) {
            MigrationChunkCodec.writeShardMetadata(out, shard, counts.exact(shard));
        } else {
            counts.prepareExact(shard);
        }
        if (events != null) {
            MigrationChunkCodec.writeClockAndWatchEvents(out, last ? shard.timeMs : 0, events);
        }
        long totalBytes = ShardCounts.estimate(shard).bytes();
        long copied =
                cursor.phase() == MigrationCursor.Phase.KEYS ? Math.min(cursor.copiedBytes(), totalBytes) : totalBytes;
        return new ShardChunk(
                        shard.id,
                        shard.configNumber,
                        before,
                        cursor.toBytes(),
                        out.toBytes(),
                        last,
                        (int) Math.min(Integer.MAX_VALUE, changesLeft),
                        copied,
                        totalBytes)
                .fillChecksum();
    }

    /** Returns the next watch events, or null if the shard has the format of releases that cannot decode them. */
    private static WatchEventBuffer.@Nullable RecentEventBatch readWatchEvents(
            ShardMetadata shard, MigrationCursor cursor, int maxBytes) {
        if (!shard.hasUsedTimestampsOrTtls()) {
            return null;
        }
        return shard.local.events.eventsForMigration(
                cursor.eventVersion(), MAX_EVENT_BYTES, EVENT_CHUNK_FACTOR * maxBytes);
    }

    /** Prepares a call of {@link #read}. Changed rows are recent, and therefore usually in memory. */
    Prefetch prefetch(ShardMetadata shard, MigrationCursor from, int maxBytes) {
        GroupTables.Table table = from.phase() == MigrationCursor.Phase.KEYS ? kv : sessions;
        return from.phase() == MigrationCursor.Phase.CHANGES
                ? Prefetch.NONE
                : table.prefetch(
                        ShardMetadata.rowKey(shard.id, from.position()),
                        Prefetch.Range.ofRows(shard.keyPrefix(), maxBytes));
    }

    private MigrationCursor copyKeys(BytesWriter out, ShardMetadata shard, MigrationCursor cursor, int maxBytes) {
        byte[][] nextKey = new byte[1][];
        long[] copied = {cursor.copiedBytes()};
        long[] skippedBytes = {0};
        kv.scan(ShardMetadata.rowKey(shard.id, cursor.position()), shard.limitToShard((key, row) -> {
            int start = out.size();
            boolean isChunkFull;
            // The catch-up phase copies a changed row in any case, so sending it now would double its cost.
            if (changeLog.isKeyChangedAfter(shard, key, cursor.changeNumber())) {
                isChunkFull = skippedBytes[0] >= Math.max(maxBytes, MAX_SKIPPED_BYTES);
                skippedBytes[0] += Math.max(row.length, MIN_SKIPPED_ROW_BYTES);
            } else {
                MigrationChunkCodec.writeKey(out, key, rows.verifyChecksum(key, row));
                isChunkFull = removeRecordIfChunkTooLarge(out, start, maxBytes);
            }
            if (isChunkFull) {
                nextKey[0] = key;
                return false;
            }
            copied[0] += KvRowCodec.sizeBytes(key, row.length);
            return true;
        }));
        return nextKey[0] == null
                ? cursor.advanceToPhase(MigrationCursor.Phase.SESSIONS, 0)
                : cursor.withPosition(copied[0], stripShardPrefix(nextKey[0]));
    }

    private MigrationCursor copySessions(BytesWriter out, ShardMetadata shard, MigrationCursor cursor, int maxBytes) {
        byte[][] nextKey = new byte[1][];
        sessions.scan(ShardMetadata.rowKey(shard.id, cursor.position()), shard.limitToShard((key, row) -> {
            int start = out.size();
            MigrationChunkCodec.writeSession(out, key, rows.verifyChecksum(key, row));
            if (removeRecordIfChunkTooLarge(out, start, maxBytes)) {
                nextKey[0] = key;
                return false;
            }
            return true;
        }));
        return nextKey[0] == null
                ? cursor.advanceToPhase(MigrationCursor.Phase.CHANGES, 0)
                : cursor.withPosition(0, stripShardPrefix(nextKey[0]));
    }

    private MigrationCursor copyChanges(BytesWriter out, ShardMetadata shard, MigrationCursor cursor, int maxBytes) {
        long lastCopied = cursor.changeNumber();
        for (MigrationChangeLog.Change change : changeLog.changesAfter(shard, lastCopied, maxBytes)) {
            int start = out.size();
            byte[] key = change.rowKey();
            byte[] row = (change.isSession() ? sessions : kv).get(key);
            byte[] verifiedRow = row == null ? null : rows.verifyChecksum(key, row);
            if (change.isSession()) {
                MigrationChunkCodec.writeSession(out, key, verifiedRow);
            } else {
                MigrationChunkCodec.writeKey(out, key, verifiedRow);
            }
            if (removeRecordIfChunkTooLarge(out, start, maxBytes)) {
                break;
            }
            lastCopied = change.number();
        }
        return cursor.withChangeNumber(lastCopied);
    }

    /**
     * Removes the record written at {@code start} and returns true if that record makes the migration chunk exceed
     * {@code maxBytes} or its time limit. The first record of a chunk is never removed.
     */
    private boolean removeRecordIfChunkTooLarge(BytesWriter out, int start, int maxBytes) {
        boolean tooLarge = start > firstRowOffset && (out.size() > maxBytes || chunkTimer.isExpired());
        if (tooLarge) {
            out.truncate(start);
        }
        return tooLarge;
    }

    private static byte[] stripShardPrefix(byte[] key) {
        return Arrays.copyOfRange(key, ShardMetadata.PREFIX_BYTES, key.length);
    }
}
