package kvctl.node.kv;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;
import kvctl.storage.GroupTables;

/**
 * Records, in log order, which keys and sessions were modified in the shards that are being copied to another group.
 * The change log is part of the replicated state, so any replica can continue the copy (HAZARDS G12). Each modified key
 * or session has one row, keyed by shard (2 bytes) and change number (8 bytes); change numbers start at 1 in each
 * shard. The written data is not recorded: copying a change reads the current row.
 *
 * <p>A key or session that is modified again moves to the end of the change log, so the log never has more rows than
 * there are modified keys and sessions, however long the copy takes. A second table maps each of them to its current
 * change number.
 */
final class MigrationChangeLog {
    private static final int ROW_KEY_BYTES = 10;

    private final GroupTables.Table table;
    private final GroupTables.Table touched;
    private final KvRows rows;

    /**
     * The most recent modification of a row.
     *
     * @param isSession true if the row is in the session table, false if it is in the key-value table
     * @param rowKey the key of the row in that table
     */
    record Change(long number, boolean isSession, byte[] rowKey) {}

    MigrationChangeLog(GroupTables tables, KvRows rows) {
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

    /**
     * Returns the changes after the given change number, up to about {@code maxBytes}. At least one change is returned
     * if any exists.
     */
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

    /**
     * Returns the key under which a row's change number is indexed. Like all table keys of a shard, it starts with the
     * shard prefix.
     */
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
