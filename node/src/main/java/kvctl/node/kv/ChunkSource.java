package kvctl.node.kv;

import java.util.Arrays;
import kvctl.node.kv.command.ShardChunk;
import kvctl.protocol.BytesWriter;
import kvctl.storage.GroupTables;

/**
 * Reads a migrating shard in chunks: first its rows in key order, then the rows that were modified in the meantime, in
 * change log order (HAZARDS G6, G14).
 *
 * <p>Each chunk may come from any replica that has applied the COPY command, even one that lags behind the replica that
 * supplied the previous chunk. A row that is older than the target's copy, or that missed a write, is corrected by a
 * later chunk, because the row's last change is copied afterwards and is read from a state that includes it. A chunk is
 * marked as the last one only if its replica has applied the FREEZE command and has nothing left to send.
 */
final class ChunkSource {
    private final GroupTables.Table kv;
    private final GroupTables.Table sessions;
    private final MigrationChangeLog changes;
    private final KvRows rows;

    ChunkSource(GroupTables.Table kv, GroupTables.Table sessions, MigrationChangeLog changes, KvRows rows) {
        this.kv = kv;
        this.sessions = sessions;
        this.changes = changes;
        this.rows = rows;
    }

    /** Returns the single, final chunk of a shard that had no previous owner and is therefore empty. */
    static ShardChunk empty(int shardId, long number) {
        BytesWriter rows = new BytesWriter();
        rows.u32(0);
        ChunkRows.counts(rows, new Shard(shardId));
        return new ShardChunk(shardId, number, Cursor.START, Cursor.END, rows.toBytes(), true, 0, 0, 0).sealed();
    }

    /**
     * Reads the chunk that starts at the cursor {@code from}.
     *
     * @param before the encoded form of {@code from}
     */
    ShardChunk read(Shard shard, Cursor from, byte[] before, int maxBytes) {
        BytesWriter out = new BytesWriter();
        out.u32(0);
        Cursor at = from;
        if (at.phase() != Cursor.Phase.CHANGES) {
            // Changes that this replica has already applied need not be copied again, unless an earlier chunk was read
            // from an older state.
            at = at.behind(Math.min(at.change(), shard.changes));
        }
        if (at.phase() == Cursor.Phase.KEYS) {
            at = keys(out, shard, at, maxBytes);
        }
        if (at.phase() == Cursor.Phase.SESSIONS) {
            at = sessions(out, shard, at, maxBytes);
        }
        if (at.phase() == Cursor.Phase.CHANGES) {
            at = changes(out, shard, at, maxBytes);
        }
        boolean inRows = at.phase() != Cursor.Phase.CHANGES;
        long left = inRows ? Integer.MAX_VALUE : Math.max(0, shard.changes - at.change());
        boolean last = left == 0 && shard.status == ShardState.Status.FROZEN;
        if (last) {
            ChunkRows.counts(out, shard);
        }
        long copied = at.phase() == Cursor.Phase.KEYS ? Math.min(at.copiedBytes(), shard.bytes) : shard.bytes;
        return new ShardChunk(
                        shard.id,
                        shard.number,
                        before,
                        at.toBytes(),
                        out.toBytes(),
                        last,
                        (int) Math.min(Integer.MAX_VALUE, left),
                        copied,
                        shard.bytes)
                .sealed();
    }

    private Cursor keys(BytesWriter out, Shard shard, Cursor at, int maxBytes) {
        byte[][] stopped = new byte[1][];
        long[] copied = {at.copiedBytes()};
        kv.scan(Shard.rowKey(shard.id, at.position()), (key, row) -> {
            if (!shard.owns(key)) {
                return false;
            }
            int start = out.size();
            ChunkRows.key(out, key, rows.checked(key, row));
            if (isTooMuch(out, start, maxBytes)) {
                stopped[0] = key;
                return false;
            }
            copied[0] += KvRows.sizeBytes(key, row.length);
            return true;
        });
        return stopped[0] == null ? at.in(Cursor.Phase.SESSIONS, 0) : at.at(copied[0], plain(stopped[0]));
    }

    private Cursor sessions(BytesWriter out, Shard shard, Cursor at, int maxBytes) {
        byte[][] stopped = new byte[1][];
        sessions.scan(Shard.rowKey(shard.id, at.position()), (key, row) -> {
            if (!shard.owns(key)) {
                return false;
            }
            int start = out.size();
            ChunkRows.session(out, key, rows.checked(key, row));
            if (isTooMuch(out, start, maxBytes)) {
                stopped[0] = key;
                return false;
            }
            return true;
        });
        return stopped[0] == null ? at.in(Cursor.Phase.CHANGES, 0) : at.at(0, plain(stopped[0]));
    }

    private Cursor changes(BytesWriter out, Shard shard, Cursor at, int maxBytes) {
        long taken = at.change();
        for (MigrationChangeLog.Change change : changes.behind(shard, taken, maxBytes)) {
            int start = out.size();
            byte[] key = change.rowKey();
            byte[] row = (change.isSession() ? sessions : kv).get(key);
            byte[] sound = row == null ? null : rows.checked(key, row);
            if (change.isSession()) {
                ChunkRows.session(out, key, sound);
            } else {
                ChunkRows.key(out, key, sound);
            }
            if (isTooMuch(out, start, maxBytes)) {
                break;
            }
            taken = change.number();
        }
        return at.behind(taken);
    }

    /**
     * Removes the record written at {@code start} and returns true if that record makes the chunk exceed
     * {@code maxBytes}. The first record of a chunk is never removed.
     */
    private static boolean isTooMuch(BytesWriter out, int start, int maxBytes) {
        boolean tooMuch = start > ShardChunk.CRC_BYTES && out.size() > maxBytes;
        if (tooMuch) {
            out.truncate(start);
        }
        return tooMuch;
    }

    private static byte[] plain(byte[] key) {
        return Arrays.copyOfRange(key, Shard.KEY_BYTES, key.length);
    }
}
