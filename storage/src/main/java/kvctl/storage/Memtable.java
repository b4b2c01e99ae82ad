package kvctl.storage;

import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * An in-memory write buffer: the changed rows that have not been flushed to the {@link StorageEngine} yet, by table and
 * key.
 */
final class Memtable {
    /** The value that marks a deleted row. It is compared by identity. */
    static final byte[] TOMBSTONE = new byte[0];

    /** The memory overhead of a row in addition to its key and value: one tree node and two array headers. */
    static final int ROW_OVERHEAD_BYTES = 88;

    private final Map<String, NavigableMap<byte[], byte[]>> tables = new HashMap<>();
    private final Set<String> droppedTables = new HashSet<>();
    private long sizeBytes;

    Map<String, NavigableMap<byte[], byte[]>> tables() {
        return tables;
    }

    /** Returns the names of the empty tables that the flush removes from the engine. */
    Set<String> droppedTables() {
        return droppedTables;
    }

    /** Returns the changed rows of a table, or null if there are none. */
    @Nullable
    NavigableMap<byte[], byte[]> changedRows(String name) {
        return tables.get(name);
    }

    void put(String table, byte[] key, byte[] value) {
        NavigableMap<byte[], byte[]> rows =
                tables.computeIfAbsent(table, name -> new TreeMap<>(Arrays::compareUnsigned));
        byte[] old = rows.put(key, value);
        sizeBytes += value.length - (old == null ? -ROW_OVERHEAD_BYTES - key.length : old.length);
    }

    void dropTable(String table) {
        droppedTables.add(table);
    }

    boolean isEmpty() {
        return tables.isEmpty() && droppedTables.isEmpty();
    }

    /** Returns the approximate memory usage in bytes. */
    long sizeBytes() {
        return sizeBytes;
    }
}
