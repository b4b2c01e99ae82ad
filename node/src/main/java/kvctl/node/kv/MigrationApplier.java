package kvctl.node.kv;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import kvctl.node.kv.command.MigrationCommand;
import kvctl.node.kv.command.ShardChunk;
import kvctl.protocol.BytesReader;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Response;
import kvctl.raft.Invariant;
import kvctl.storage.GroupTables;
import kvctl.storage.common.CodeProbe;
import kvctl.storage.common.Prefetch;
import kvctl.storage.common.RowCursor;
import org.jspecify.annotations.Nullable;

/**
 * Applies the log commands that migrate a shard from one group to another. Each command names the shard and the number
 * of the configuration that moves it, and has no effect unless the shard is in exactly the state that the command
 * requires. Commands may therefore be repeated, arrive late, or come from leaders that are unaware of each other
 * (HAZARDS G8, G9, G12).
 *
 * <p>The response is {@link Response.Ok} if the shard is now in the state that the command leads to. Otherwise it is
 * {@link Response.Refused}, with BUSY for a command that has more rows to delete, or with CONFLICT for a command that had
 * no effect.
 */
final class MigrationApplier {
    /**
     * The maximum number of rows that one DROP command deletes. It also stops at {@link #MAX_DROP_BYTES}. Both limits
     * define the effect of the command, so the replicas of two releases would differ if either changed (HAZARDS R15).
     */
    private static final int MAX_DROP_ROWS = 2000;

    private static final int MAX_DROP_BYTES = 8 << 20;

    /** The tables with a shard's rows, in the order in which DROP commands delete them. */
    private static final List<String> SHARD_TABLES = List.of("kv", "sessions", "changes", "touched", "ends");

    private static final List<String> CHANGE_LOG_TABLES = List.of("changes", "touched");

    private static final Response OK = new Response.Ok();

    private final KeyTable keys;
    private final ShardCounts counts;
    private final GroupTables.Table sessionTable;
    private final GroupTables tables;
    private final ShardMetadataTable shards;
    private final SessionTable sessions;

    MigrationApplier(
            GroupTables tables, ShardMetadataTable shards, KeyTable keys, ShardCounts counts, SessionTable sessions) {
        this.keys = keys;
        this.counts = counts;
        this.sessionTable = tables.table("sessions");
        this.tables = tables;
        this.shards = shards;
        this.sessions = sessions;
    }

    /**
     * Applies one migration command.
     *
     * @param nowMs the time on this node's clock, from which the clock of a newly installed shard continues
     */
    Response apply(MigrationCommand command, long nowMs) {
        ShardMetadata shard = shards.getOrDefault(command.shardId());
        return switch (command.op()) {
            case COPY -> applyCopy(shard, command);
            case FREEZE -> applyFreeze(shard, command);
            case INSTALL -> applyInstall(shard, command, nowMs);
            case DROP -> applyDrop(shard, command, ShardState.Status.FROZEN);
            case DISCARD -> applyDrop(shard, command, ShardState.Status.RECEIVING);
            case CANCEL, UNFREEZE -> applyCancel(shard, command);
        };
    }

    /** Returns whether {@code reply} reports that a deletion has reached its limit. No other command results in BUSY. */
    static boolean isUnfinishedDrop(@Nullable Object reply) {
        return reply instanceof Response.Refused refused && refused.code() == Response.Code.BUSY;
    }

    private Response applyCopy(ShardMetadata shard, MigrationCommand copy) {
        if (shard.status == ShardState.Status.SERVING && copy.configNumber() > shard.configNumber) {
            shard.transitionTo(ShardState.Status.COPYING, copy.configNumber());
            shard.peerGroupId = copy.peerGroupId();
            shards.markDirty(shard);
            return OK;
        }
        boolean isDuplicate =
                isInState(shard, ShardState.Status.COPYING, copy) && shard.peerGroupId == copy.peerGroupId();
        return isDuplicate ? OK : conflictResponse(shard, copy);
    }

    private Response applyFreeze(ShardMetadata shard, MigrationCommand freeze) {
        if (isInState(shard, ShardState.Status.COPYING, freeze)) {
            shard.status = ShardState.Status.FROZEN;
            shards.markDirty(shard);
            return OK;
        }
        return isInState(shard, ShardState.Status.FROZEN, freeze) ? OK : conflictResponse(shard, freeze);
    }

    /** The shard takes the migration's number even if the copy has not begun, so that a delayed COPY has no effect. */
    private Response applyCancel(ShardMetadata shard, MigrationCommand cancel) {
        if (isCancellable(shard, cancel)) {
            probeCancellation(shard, cancel);
            shard.transitionTo(ShardState.Status.SERVING, cancel.configNumber());
        } else if (!isInState(shard, ShardState.Status.SERVING, cancel)) {
            return conflictResponse(shard, cancel);
        }
        shard.dropping = !deleteRowBatch(shard, CHANGE_LOG_TABLES);
        shards.markDirty(shard);
        return shard.dropping ? moreRowsResponse(shard) : OK;
    }

    private static boolean isCancellable(ShardMetadata shard, MigrationCommand cancel) {
        if (shard.status == ShardState.Status.SERVING) {
            return shard.configNumber < cancel.configNumber();
        }
        if (isInState(shard, ShardState.Status.FROZEN, cancel)) {
            return cancel.op() == MigrationCommand.Op.UNFREEZE;
        }
        return isInState(shard, ShardState.Status.COPYING, cancel);
    }

    private static void probeCancellation(ShardMetadata shard, MigrationCommand cancel) {
        if (shard.status == ShardState.Status.SERVING) {
            CodeProbe.CANCELLED_BEFORE_COPY.hit();
        } else if (cancel.op() == MigrationCommand.Op.UNFREEZE) {
            CodeProbe.SHARD_UNFROZEN.hit();
        } else {
            CodeProbe.CANCELLED_DURING_COPY.hit();
        }
    }

    private static Response moreRowsResponse(ShardMetadata shard) {
        return new Response.Refused(
                Response.Code.BUSY, "Shard " + shard.id + " has more rows to delete: drop it again.", 0);
    }

    private Response applyInstall(ShardMetadata shard, MigrationCommand install, long nowMs) {
        ShardChunk chunk = install.chunk();
        boolean isFirstChunk = shard.status == ShardState.Status.GONE
                && shard.configNumber < chunk.configNumber()
                && chunk.startCursor().length == 0;
        boolean isNextChunk = isInState(shard, ShardState.Status.RECEIVING, install)
                && Arrays.equals(shard.cursor, chunk.startCursor());
        if (shard.dropping) {
            return conflictResponse(shard, install);
        }
        if (!isFirstChunk && !isNextChunk) {
            return isInState(shard, ShardState.Status.SERVING, install) ? OK : conflictResponse(shard, install);
        }
        if (isFirstChunk) {
            shard.transitionTo(ShardState.Status.RECEIVING, chunk.configNumber());
            shard.peerGroupId = install.peerGroupId();
            sessions.clearCache(shard);
        }
        installChunk(shard, chunk);
        shard.cursor = chunk.endCursor();
        shard.copiedBytes = chunk.copiedBytes();
        shard.totalBytes = chunk.totalBytes();
        if (chunk.isLast()) {
            shard.transitionTo(ShardState.Status.SERVING, chunk.configNumber());
            shard.resetClockEstimate(nowMs);
        }
        shards.markDirty(shard);
        return OK;
    }

    private void installChunk(ShardMetadata shard, ShardChunk chunk) {
        boolean[] hasCounters = {false};
        WatchEventBuffer.ShardEventBuffer earlierEvents = shard.local.events;
        try {
            MigrationChunkCodec.read(chunk.rows(), new MigrationChunkCodec.ChunkRecordVisitor() {
                @Override
                public void visitKey(byte[] plainKey, byte @Nullable [] row) {
                    keys.installMigratedRow(shard, ShardMetadata.rowKey(shard.id, plainKey), row);
                }

                @Override
                public void visitSession(byte[] plainKey, byte @Nullable [] row) {
                    putOrDelete(sessionTable, ShardMetadata.rowKey(shard.id, plainKey), row);
                }

                @Override
                public void visitShardCounters(BytesReader counters) throws ProtocolException {
                    counts.set(shard, shard.decodeCounters(counters));
                    shard.local.events = new WatchEventBuffer.ShardEventBuffer(shard.version);
                    hasCounters[0] = true;
                }

                @Override
                public void visitClockAndWatchEvents(long timeMs, WatchEventBuffer.RecentEventBatch events) {
                    shard.timeMs = timeMs;
                    boolean hasGap = earlierEvents.lastVersion() != events.completeAfter();
                    shard.local.events =
                            hasGap ? new WatchEventBuffer.ShardEventBuffer(events.completeAfter()) : earlierEvents;
                    events.events().forEach(event -> keys.publishWatchEvent(shard, event));
                }

                @Override
                public void visitMinKeyVersion(long versionFloor) {
                    shard.isUpgraded = true;
                    shard.versionFloor = versionFloor;
                }

                @Override
                public void visitWallClock(long wallClockMs) {
                    shard.wallClockMs = wallClockMs;
                }
            });
        } catch (ProtocolException e) {
            throw new IllegalStateException("cannot decode the shard chunk in a log entry: " + e.getMessage(), e);
        }
        Invariant.check(
                hasCounters[0] == chunk.isLast(),
                "only the last chunk has the counters",
                shard.id,
                chunk.configNumber());
    }

    private static void putOrDelete(GroupTables.Table table, byte[] key, byte @Nullable [] row) {
        if (row == null) {
            table.delete(key);
        } else {
            table.put(key, row);
        }
    }

    private Response applyDrop(ShardMetadata shard, MigrationCommand drop, ShardState.Status requiredStatus) {
        if (isInState(shard, ShardState.Status.GONE, drop)) {
            return OK;
        }
        if (!isInState(shard, requiredStatus, drop)) {
            return conflictResponse(shard, drop);
        }
        if (!shard.dropping) {
            // Write the cached sessions to their table first, so that the rows left for the next DROP command do not
            // depend on how log entries are batched (HAZARDS R15).
            sessions.flush();
            sessions.clearCache(shard);
            shard.dropping = true;
        }
        shards.markDirty(shard);
        if (!deleteRowBatch(shard, SHARD_TABLES)) {
            return moreRowsResponse(shard);
        }
        shard.transitionTo(ShardState.Status.GONE, drop.configNumber());
        counts.set(shard, ShardCounts.Totals.ZERO);
        shard.resetToEmpty();
        return OK;
    }

    /**
     * Deletes a bounded number of the shard's rows from the tables. Each scan resumes at the last deleted key, because
     * it would otherwise read all deleted rows again until their tombstones are flushed.
     *
     * @return true if no rows remain
     */
    private boolean deleteRowBatch(ShardMetadata shard, List<String> tableNames) {
        List<byte[]> found = new ArrayList<>();
        long bytes = 0;
        shard.local.nextDrop = null;
        for (String name : tableNames) {
            GroupTables.Table table = tables.table(name);
            int before = found.size();
            long maxBytes = MAX_DROP_BYTES - bytes;
            bytes += table.readWithCursors(
                    openCursor -> collectKeys(shard, openCursor.apply(resumeKey(shard, name)), maxBytes, found));
            if (found.size() > before) {
                found.subList(before, found.size()).forEach(table::deleteExisting);
                shard.local.lastDroppedKeys.put(name, found.getLast());
            }
        }
        return found.size() < MAX_DROP_ROWS && bytes < MAX_DROP_BYTES;
    }

    /** Adds a shard's keys to {@code found} without reading their values, and returns the size of their rows. */
    private static long collectKeys(ShardMetadata shard, RowCursor cursor, long maxBytes, List<byte[]> found) {
        long bytes = 0;
        while (found.size() < MAX_DROP_ROWS
                && bytes < maxBytes
                && cursor.advance()
                && shard.containsRowKey(cursor.key())) {
            if (!cursor.isDeleted()) {
                found.add(cursor.key());
                bytes += cursor.key().length + cursor.valueLength();
            }
        }
        return bytes;
    }

    private static byte[] resumeKey(ShardMetadata shard, String tableName) {
        return shard.local.lastDroppedKeys.getOrDefault(tableName, shard.keyPrefix());
    }

    /** Implements {@link KvStateMachine#prepareDeletion}. */
    boolean prepareDeletion(ShardMetadata shard) {
        if (shard.local.nextDrop == null) {
            shard.local.nextDrop = tables.table("kv")
                    .prefetch(
                            resumeKey(shard, "kv"),
                            Prefetch.Range.ofKeys(shard.keyPrefix(), MAX_DROP_ROWS, MAX_DROP_BYTES));
        }
        return shard.local.nextDrop.isDone();
    }

    private static boolean isInState(ShardMetadata shard, ShardState.Status status, MigrationCommand command) {
        return shard.status == status && shard.configNumber == command.configNumber();
    }

    private static Response conflictResponse(ShardMetadata shard, MigrationCommand command) {
        String message = "No %s of shard %d under configuration %d: it is %s under %d."
                .formatted(
                        command.op().name().toLowerCase(Locale.ROOT),
                        shard.id,
                        command.configNumber(),
                        shard.status.name().toLowerCase(Locale.ROOT),
                        shard.configNumber);
        return new Response.Refused(Response.Code.CONFLICT, message, 0);
    }
}
