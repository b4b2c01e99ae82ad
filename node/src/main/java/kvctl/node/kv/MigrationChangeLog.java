package kvctl.node.kv;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;
import kvctl.storage.Tables;

/**
 * What writes touched in the shards that are being copied, in the order of the log. Replicated like everything else, so
 * the copying goes on with any replica (HAZARDS G12). Keys and sessions have a row each: its key is shard (2) and number
 * (8), numbers grow from 1 in each shard. Not what was written: whoever copies a change takes the row as it is then.
 *
 * <p>What is touched again moves to the end, so however long a copy takes there are no more rows than keys and sessions
 * that were touched. A second table tells the number that each of them has.
 */
final class MigrationChangeLog {
    private static final int ROW_KEY_BYTES = 10;

    private final Tables.Table table;
    private final Tables.Table touched;
    private final KvRows rows;

    /**
     * The last touch of a row.
     *
     * @param isSession the row is one of the sessions, and not of the keys
     * @param rowKey its key there
     */
    record Change(long number, boolean isSession, byte[] rowKey) {}

    MigrationChangeLog(Tables tables, KvRows rows) {
        this.table = tables.table("changes");
        this.touched = tables.table("touched");
        this.rows = rows;
    }

    void noteKey(Shard shard, byte[] plainKey) {
        note(shard, false, Shard.rowKey(shard.id, plainKey));
    }

    void noteSession(Shard shard, SessionId session) {
        note(shard, true, session.key());
    }

    private void note(Shard shard, boolean isSession, byte[] rowKey) {
        byte[] name = name(isSession, rowKey);
        byte[] before = touched.get(name);
        if (before != null) {
            table.delete(key(shard, number(name, before)));
        }
        shard.changes++;
        rows.begin().varint(shard.changes);
        touched.put(name, rows.sealed(name));
        BytesWriter out = rows.begin();
        out.bool(isSession);
        out.bytes(rowKey);
        byte[] key = key(shard, shard.changes);
        table.put(key, rows.sealed(key));
    }

    /** Changes behind the number, as many as fit into about so many bytes, at least one if there is one. */
    List<Change> behind(Shard shard, long number, int maxBytes) {
        List<Change> found = new ArrayList<>();
        int[] bytes = {0};
        if (number < shard.changes) {
            table.scan(key(shard, number + 1), (key, row) -> {
                if (!shard.owns(key)) {
                    return false;
                }
                found.add(read(key, row));
                bytes[0] += key.length + row.length;
                return bytes[0] < maxBytes;
            });
        }
        return found;
    }

    private static byte[] key(Shard shard, long number) {
        return ByteBuffer.allocate(ROW_KEY_BYTES)
                .put(shard.key())
                .putLong(number)
                .array();
    }

    /** Begins with the shard, like all keys of its rows. */
    private static byte[] name(boolean isSession, byte[] rowKey) {
        byte[] name = Arrays.copyOf(rowKey, rowKey.length + 1);
        name[rowKey.length] = (byte) (isSession ? 1 : 0);
        return name;
    }

    private long number(byte[] name, byte[] row) {
        try {
            return rows.open(name, row).varint();
        } catch (ProtocolException e) {
            throw new IllegalStateException("the row of what was touched has another form: " + e.getMessage(), e);
        }
    }

    private Change read(byte[] key, byte[] row) {
        try {
            BytesReader in = rows.open(key, row);
            Change change = new Change(ByteBuffer.wrap(key).getLong(Shard.KEY_BYTES), in.bool(), in.bytes());
            in.end();
            return change;
        } catch (ProtocolException e) {
            throw new IllegalStateException("the row of a change has another form: " + e.getMessage(), e);
        }
    }
}
