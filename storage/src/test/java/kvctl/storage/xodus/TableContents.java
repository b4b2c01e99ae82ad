package kvctl.storage.xodus;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiFunction;
import kvctl.storage.common.RowCursor;

/**
 * An immutable copy of the rows of all tables, which is the model of the crash simulation. A key is a string with one
 * character per byte, so it sorts as it does in the engine.
 */
record TableContents(Map<String, NavigableMap<String, ByteBuffer>> tables) {
    static final TableContents EMPTY = new TableContents(Map.of());

    static byte[] encodeKey(String key) {
        return key.getBytes(StandardCharsets.ISO_8859_1);
    }

    static String decodeKey(byte[] key) {
        return new String(key, StandardCharsets.ISO_8859_1);
    }

    /** Scans the named tables of an engine or a view, and checks that their keys are in ascending order. */
    static TableContents scan(List<String> names, BiFunction<String, byte[], RowCursor> openCursor) {
        Map<String, NavigableMap<String, ByteBuffer>> tables = new TreeMap<>();
        for (String name : names) {
            NavigableMap<String, ByteBuffer> rows = new TreeMap<>();
            for (RowCursor cursor = openCursor.apply(name, new byte[0]); cursor.advance(); ) {
                String key = decodeKey(cursor.key());
                if (rows.ceilingKey(key) != null) {
                    throw new AssertionError("a scan is out of order at " + describeRow(name, key));
                }
                rows.put(key, ByteBuffer.wrap(cursor.value()));
            }
            tables.put(name, rows);
        }
        return new TableContents(tables);
    }

    /** Returns the rows of a table, which the caller must not modify. A missing table has none. */
    NavigableMap<String, ByteBuffer> rows(String table) {
        return tables.getOrDefault(table, Collections.emptyNavigableMap());
    }

    TableContents withTable(String table, NavigableMap<String, ByteBuffer> rows) {
        Map<String, NavigableMap<String, ByteBuffer>> copy = new TreeMap<>(tables);
        copy.put(table, rows);
        return new TableContents(copy);
    }

    TableContents withoutTables(Collection<String> names) {
        Map<String, NavigableMap<String, ByteBuffer>> copy = new TreeMap<>(tables);
        names.forEach(copy::remove);
        return new TableContents(copy);
    }

    /** Returns the total size of the keys and values. */
    long liveBytes() {
        return tables.values().stream()
                .flatMap(rows -> rows.entrySet().stream())
                .mapToLong(row -> row.getKey().length() + row.getValue().remaining())
                .sum();
    }

    long valueBytes() {
        return tables.values().stream()
                .flatMap(rows -> rows.values().stream())
                .mapToLong(ByteBuffer::remaining)
                .sum();
    }

    /** Fails with the first difference unless the rows that {@code reader} has returned are equal to these. */
    void assertMatches(String reader, TableContents actual) {
        if (equals(actual)) {
            return;
        }
        for (String table : tables.keySet()) {
            TreeSet<String> keys = new TreeSet<>(rows(table).keySet());
            keys.addAll(actual.rows(table).keySet());
            for (String key : keys) {
                if (!Objects.equals(rows(table).get(key), actual.rows(table).get(key))) {
                    throw new AssertionError(reader + " differs from the model at " + describeRow(table, key));
                }
            }
        }
        throw new AssertionError(reader + " has the tables " + actual.tables.keySet() + ", not " + tables.keySet());
    }

    static String describeRow(String table, String key) {
        String start = key.substring(0, Math.min(20, key.length())).replaceAll("[^ -~]", "?");
        return "the key '%s' (%d bytes) of %s".formatted(start, key.length(), table);
    }
}
