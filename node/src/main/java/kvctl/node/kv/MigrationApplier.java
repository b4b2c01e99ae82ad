package kvctl.node.kv;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import kvctl.node.kv.command.MoveCommand;
import kvctl.node.kv.command.ShardChunk;
import kvctl.protocol.BytesReader;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Response;
import kvctl.raft.Invariant;
import kvctl.storage.GroupTables;

/**
 * Applies the log commands that migrate a shard from one group to another. Each command names the shard and the number
 * of the configuration that moves it, and has no effect unless the shard is in exactly the state that the command
 * requires. Commands may therefore be repeated, arrive late, or come from leaders that are unaware of each other
 * (HAZARDS G8, G9, G12).
 *
 * <p>The response is {@link Response.Ok} if the shard is now in the state that the command leads to. Otherwise it is
 * {@link Response.Refused}, with BUSY for a DROP that has more rows to delete, or with CONFLICT for a command that had
 * no effect.
 */
final class MigrationApplier {
    /**
     * The maximum number of rows that one DROP command deletes. It also stops at {@link #MAX_DROP_BYTES}, because it
     * has to read the rows that it deletes.
     */
    private static final int DROP_ROWS = 2000;

    private static final int DROP_BYTES = 8 << 20;

    private static final Response OK = new Response.Ok();

    private final Keys keys;
    private final GroupTables.Table sessionTable;
    private final List<GroupTables.Table> tables;
    private final ShardTable shards;
    private final Sessions sessions;

    MigrationApplier(GroupTables tables, ShardTable shards, Keys keys, Sessions sessions) {
        this.keys = keys;
        this.sessionTable = tables.table("sessions");
        this.tables = Stream.of("kv", "sessions", "changes", "touched", "ends")
                .map(tables::table)
                .toList();
        this.shards = shards;
        this.sessions = sessions;
    }

    /**
     * Applies one migration command.
     *
     * @param nowMs the time on this node's clock, from which the clock of a newly installed shard continues
     */
    Response apply(MoveCommand command, long nowMs) {
        Shard shard = shards.find(command.shardId());
        return switch (command.op()) {
            case COPY -> copy(shard, command);
            case FREEZE -> freeze(shard, command);
            case INSTALL -> install(shard, command, nowMs);
            case DROP -> drop(shard, command);
        };
    }

    private Response copy(Shard shard, MoveCommand copy) {
        if (shard.status == ShardState.Status.SERVING && copy.number() > shard.number) {
            shard.become(ShardState.Status.COPYING, copy.number());
            shard.peerGroupId = copy.peerGroupId();
            shards.touch(shard);
            return OK;
        }
        boolean again = isIn(shard, ShardState.Status.COPYING, copy) && shard.peerGroupId == copy.peerGroupId();
        return again ? OK : noEffect(shard, copy);
    }

    private Response freeze(Shard shard, MoveCommand freeze) {
        if (isIn(shard, ShardState.Status.COPYING, freeze)) {
            shard.status = ShardState.Status.FROZEN;
            shards.touch(shard);
            return OK;
        }
        return isIn(shard, ShardState.Status.FROZEN, freeze) ? OK : noEffect(shard, freeze);
    }

    private Response install(Shard shard, MoveCommand install, long nowMs) {
        ShardChunk chunk = install.chunk();
        boolean begins =
                shard.status == ShardState.Status.GONE && shard.number < chunk.number() && chunk.before().length == 0;
        boolean goesOn =
                isIn(shard, ShardState.Status.RECEIVING, install) && Arrays.equals(shard.cursor, chunk.before());
        if (!begins && !goesOn) {
            return isIn(shard, ShardState.Status.SERVING, install) ? OK : noEffect(shard, install);
        }
        if (begins) {
            shard.become(ShardState.Status.RECEIVING, chunk.number());
            shard.peerGroupId = install.peerGroupId();
            sessions.forget(shard);
        }
        take(shard, chunk);
        shard.cursor = chunk.after();
        shard.copiedBytes = chunk.copiedBytes();
        shard.totalBytes = chunk.totalBytes();
        if (chunk.last()) {
            shard.become(ShardState.Status.SERVING, chunk.number());
            shard.countFrom(nowMs);
        }
        shards.touch(shard);
        return OK;
    }

    private void take(Shard shard, ShardChunk chunk) {
        boolean[] counted = {false};
        try {
            ChunkRows.read(chunk.rows(), new ChunkRows.Taker() {
                @Override
                public void key(byte[] plainKey, byte[] row) {
                    keys.take(shard, Shard.rowKey(shard.id, plainKey), row);
                }

                @Override
                public void session(byte[] plainKey, byte[] row) {
                    put(sessionTable, Shard.rowKey(shard.id, plainKey), row);
                }

                @Override
                public void counts(BytesReader counts) throws ProtocolException {
                    shard.readCounts(counts);
                    shard.events = new RecentEvents.OfShard(shard.version);
                    counted[0] = true;
                }

                @Override
                public void time(long timeMs, RecentEvents.Tail events) {
                    shard.timeMs = timeMs;
                    shard.events = new RecentEvents.OfShard(events.completeAfter());
                    events.events().forEach(event -> keys.tell(shard, event));
                }

                @Override
                public void upgraded(long versionFloor) {
                    shard.isUpgraded = true;
                    shard.versionFloor = versionFloor;
                }
            });
        } catch (ProtocolException e) {
            throw new IllegalStateException("an entry holds no chunk of this version: " + e.getMessage(), e);
        }
        Invariant.check(counted[0] == chunk.last(), "the last chunk brings the counts", shard.id, chunk.number());
    }

    private static void put(GroupTables.Table table, byte[] key, byte[] row) {
        if (row == null) {
            table.delete(key);
        } else {
            table.put(key, row);
        }
    }

    private Response drop(Shard shard, MoveCommand drop) {
        if (isIn(shard, ShardState.Status.GONE, drop)) {
            return OK;
        }
        if (!isIn(shard, ShardState.Status.FROZEN, drop)) {
            return noEffect(shard, drop);
        }
        if (!shard.dropping) {
            // Flush the sessions first, so that the rows left for the next DROP do not depend on batch boundaries
            // (HAZARDS R15).
            sessions.flush();
            sessions.forget(shard);
            shard.dropping = true;
        }
        shards.touch(shard);
        if (!deleteSome(shard)) {
            return new Response.Refused(
                    Response.Code.BUSY, "Shard " + shard.id + " has more rows to delete: drop it again.", 0);
        }
        shard.become(ShardState.Status.GONE, drop.number());
        shard.clearCounts();
        return OK;
    }

    /**
     * Deletes a bounded number of the shard's rows from all tables.
     *
     * @return true if no rows remain
     */
    private boolean deleteSome(Shard shard) {
        List<byte[]> found = new ArrayList<>();
        long[] bytes = {0};
        for (GroupTables.Table table : tables) {
            int before = found.size();
            table.scan(shard.key(), (key, row) -> {
                if (!shard.owns(key) || found.size() == DROP_ROWS || bytes[0] >= DROP_BYTES) {
                    return false;
                }
                found.add(key);
                bytes[0] += key.length + row.length;
                return true;
            });
            found.subList(before, found.size()).forEach(table::delete);
        }
        return found.size() < DROP_ROWS && bytes[0] < DROP_BYTES;
    }

    private static boolean isIn(Shard shard, ShardState.Status status, MoveCommand command) {
        return shard.status == status && shard.number == command.number();
    }

    private static Response noEffect(Shard shard, MoveCommand command) {
        String message = "No %s of shard %d under configuration %d: it is %s under %d."
                .formatted(
                        command.op().name().toLowerCase(Locale.ROOT),
                        shard.id,
                        command.number(),
                        shard.status.name().toLowerCase(Locale.ROOT),
                        shard.number);
        return new Response.Refused(Response.Code.CONFLICT, message, 0);
    }
}
