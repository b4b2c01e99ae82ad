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
    private final GroupTables.Table numberIndex;
    private final KvRowCodec rows;

    /**
     * The most recent modification of a row.
     *
     * @param isSession true if the row is in the session table, false if it is in the key-value table
     * @param rowKey the key of the row in that table
     */
    record Change(long number, boolean isSession, byte[] rowKey) {}

    MigrationChangeLog(GroupTables tables, KvRowCodec rows) {
        this.table = tables.table("changes");
        this.numberIndex = tables.table("touched");
        this.rows = rows;
    }

    void recordKeyChange(ShardMetadata shard, byte[] plainKey) {
        recordChange(shard, false, ShardMetadata.rowKey(shard.id, plainKey));
    }

    void recordSessionChange(ShardMetadata shard, SessionId session) {
        recordChange(shard, true, session.rowKey());
    }

    private void recordChange(ShardMetadata shard, boolean isSession, byte[] rowKey) {
        byte[] indexKey = changeNumberIndexKey(isSession, rowKey);
        byte[] indexRow = numberIndex.get(indexKey);
        if (indexRow != null) {
            table.delete(rowKeyForChange(shard, readChangeNumber(indexKey, indexRow)));
        }
        shard.lastChangeNumber++;
        rows.startRow().varint(shard.lastChangeNumber);
        numberIndex.put(indexKey, rows.finishRow(indexKey));
        BytesWriter out = rows.startRow();
        out.bool(isSession);
        out.bytes(rowKey);
        byte[] key = rowKeyForChange(shard, shard.lastChangeNumber);
        table.put(key, rows.finishRow(key));
    }

    /**
     * Returns the changes after the given change number, up to about {@code maxBytes}. At least one change is returned
     * if any exists.
     */
    List<Change> changesAfter(ShardMetadata shard, long number, int maxBytes) {
        List<Change> found = new ArrayList<>();
        int[] bytes = {0};
        if (number < shard.lastChangeNumber) {
            table.scan(rowKeyForChange(shard, number + 1), shard.limitToShard((key, row) -> {
                found.add(readChange(key, row));
                bytes[0] += key.length + row.length;
                return bytes[0] < maxBytes;
            }));
        }
        return found;
    }

    /** Returns whether a key's most recent change has a higher number than the given one. */
    boolean isKeyChangedAfter(ShardMetadata shard, byte[] rowKey, long number) {
        if (number >= shard.lastChangeNumber) {
            return false;
        }
        byte[] indexKey = changeNumberIndexKey(false, rowKey);
        byte[] indexRow = numberIndex.get(indexKey);
        return indexRow != null && readChangeNumber(indexKey, indexRow) > number;
    }

    private static byte[] rowKeyForChange(ShardMetadata shard, long number) {
        return ByteBuffer.allocate(ROW_KEY_BYTES)
                .put(shard.keyPrefix())
                .putLong(number)
                .array();
    }

    /**
     * Returns the key under which a row's change number is indexed. Like all table keys of a shard, it starts with the
     * shard prefix.
     */
    private static byte[] changeNumberIndexKey(boolean isSession, byte[] rowKey) {
        byte[] indexKey = Arrays.copyOf(rowKey, rowKey.length + 1);
        indexKey[rowKey.length] = (byte) (isSession ? 1 : 0);
        return indexKey;
    }

    private long readChangeNumber(byte[] indexKey, byte[] row) {
        try {
            return rows.openReader(indexKey, row).varint();
        } catch (ProtocolException e) {
            throw new IllegalStateException("cannot decode a change log index row: " + e.getMessage(), e);
        }
    }

    private Change readChange(byte[] key, byte[] row) {
        try {
            BytesReader in = rows.openReader(key, row);
            Change change = new Change(ByteBuffer.wrap(key).getLong(ShardMetadata.PREFIX_BYTES), in.bool(), in.bytes());
            in.end();
            return change;
        } catch (ProtocolException e) {
            throw new IllegalStateException("cannot decode a change log row: " + e.getMessage(), e);
        }
    }
}
