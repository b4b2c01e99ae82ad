package kvctl.storage.memtable;

import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import kvctl.storage.engine.StorageEngine;
import kvctl.storage.engine.Tombstone;
import org.jspecify.annotations.Nullable;

/**
 * An in-memory write buffer: the changed rows that have not been flushed to the {@link StorageEngine} yet, by table and
 * key. A deleted row has the value {@link Tombstone#VALUE}. After its flush, a memtable is cleared and used again.
 */
final class Memtable {
    private final RowMap rows;

    /** The partitions by table and id. Partitions from the memtable's previous use remain, but are empty. */
    private final Map<String, NavigableMap<Integer, MemtablePartition>> partitions = new HashMap<>();

    private final Set<String> changedTables = new HashSet<>();
    private final Set<String> droppedTables = new HashSet<>();
    private final Map<String, BlindWrites> blindWrites = new HashMap<>();

    Memtable(ChunkPool pool) {
        rows = new RowMap(pool);
    }

    RowMap rows() {
        return rows;
    }

    Set<String> changedTables() {
        return changedTables;
    }

    /** Returns the names of the tables that the flush removes from the engine. */
    Set<String> droppedTables() {
        return droppedTables;
    }

    /** Returns the partitions of a table by id. Some of them may be empty. */
    NavigableMap<Integer, MemtablePartition> partitions(String table) {
        return partitions.getOrDefault(table, Collections.emptyNavigableMap());
    }

    /** Returns the changed value of a key, which may be a tombstone, or null if the key has not changed. */
    byte @Nullable [] get(String table, byte[] key, int hash) {
        int row = rows.find(table, key, hash);
        return row == RowMap.NO_ROW ? null : rows.value(row);
    }

    /** Returns the value of a key in the first of the memtables that has changed it, or null if none has. */
    static byte @Nullable [] findNewest(Iterable<Memtable> newestFirst, String table, byte[] key, int hash) {
        for (Memtable memtable : newestFirst) {
            byte[] value = memtable.get(table, key, hash);
            if (value != null) {
                return value;
            }
        }
        return null;
    }

    /**
     * Returns the sorted table names after applying the tables that the memtables create and drop.
     *
     * @param changes the memtables, newest first
     */
    static List<String> mergeTableNames(List<Memtable> changes, List<String> baseNames) {
        TreeSet<String> names = new TreeSet<>(baseNames);
        for (int i = changes.size() - 1; i >= 0; i--) {
            names.addAll(changes.get(i).changedTables());
            names.removeAll(changes.get(i).droppedTables());
        }
        return List.copyOf(names);
    }

    /** Returns the length of a value from a memtable, or -1 for a tombstone. */
    static int lengthOf(byte[] value) {
        return value == Tombstone.VALUE ? -1 : value.length;
    }

    /**
     * Stores a change.
     *
     * @param isBlind whether the row beneath this memtable is left to {@link BlindWrites}; ignored if the key has
     *     already changed in this memtable
     * @return the length of the value that the change supersedes in this memtable, or -1
     */
    int put(String table, byte[] key, int hash, byte[] value, boolean isBlind) {
        int row = rows.find(table, key, hash);
        if (row != RowMap.NO_ROW) {
            int oldLength = rows.valueLength(row);
            rows.setValue(row, value);
            return oldLength;
        }
        MemtablePartition partition = partitions
                .computeIfAbsent(table, name -> new TreeMap<>())
                .computeIfAbsent(MemtablePartition.idOf(key), id -> new MemtablePartition(rows));
        if (partition.size() == 0) {
            changedTables.add(table);
        }
        if (isBlind && partition.blindCount() == 0) {
            blindWrites.computeIfAbsent(table, name -> new BlindWrites(partitions.get(name)));
        }
        partition.add(rows.add(table, key, hash, value), isBlind);
        return -1;
    }

    @Nullable
    BlindWrites blindWrites(String table) {
        return blindWrites.get(table);
    }

    /** Visits the changes to a table in key order. Any thread may call this once the memtable is frozen. */
    void forEachChange(String table, BiConsumer<byte[], byte[]> visitor) {
        for (MemtablePartition partition : partitions(table).values()) {
            for (MemtablePartition.KeyedRow each : partition.sortRowsFrom(0)) {
                visitor.accept(each.key(), rows.value(each.row()));
            }
        }
    }

    void dropTable(String table) {
        droppedTables.add(table);
    }

    boolean isEmpty() {
        return rows.isEmpty() && droppedTables.isEmpty();
    }

    /** Returns the approximate memory usage in bytes. */
    long sizeBytes() {
        return rows.sizeBytes();
    }

    /** Empties a flushed memtable for reuse. */
    void clear() {
        rows.clear();
        partitions.keySet().retainAll(changedTables);
        for (Map<Integer, MemtablePartition> table : partitions.values()) {
            table.values().removeIf(partition -> partition.size() == 0);
            table.values().forEach(MemtablePartition::clear);
        }
        changedTables.clear();
        droppedTables.clear();
        blindWrites.clear();
    }
}
