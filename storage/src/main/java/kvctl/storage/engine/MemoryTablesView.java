package kvctl.storage.engine;

import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import kvctl.storage.common.Prefetch;
import kvctl.storage.common.RowCursor;
import org.jspecify.annotations.Nullable;

/**
 * A copy-on-write view of the tables of a {@code MemoryDisk}. The view saves the old value of each row that changes
 * after it was opened and reads all other rows from the live tables, so opening it is cheap regardless of the amount of
 * data.
 */
public final class MemoryTablesView implements StorageEngine.ReadView {
    private static final NavigableMap<byte[], byte[]> NO_ROWS = Collections.emptyNavigableMap();

    private final NavigableMap<String, NavigableMap<byte[], byte[]>> tables;
    private final String prefix;
    private final Collection<MemoryTablesView> openViews;
    private final List<String> names;
    private final Runnable onRead;
    private final Supplier<Prefetch> startPrefetch;

    /**
     * The original values of the rows that changed since the view was opened, by table and key. Null means that the row
     * did not exist.
     */
    private final Map<String, NavigableMap<byte[], byte[]>> originalValues = new HashMap<>();

    private long retainedBytes;

    /**
     * Creates a view of the tables whose names start with {@code prefix}.
     *
     * @param openViews the views that are notified of changes; this view removes itself when it is closed
     * @param onRead called for each row that a cursor reads
     */
    public MemoryTablesView(
            NavigableMap<String, NavigableMap<byte[], byte[]>> tables,
            String prefix,
            Collection<MemoryTablesView> openViews,
            Runnable onRead,
            Supplier<Prefetch> startPrefetch) {
        this.startPrefetch = startPrefetch;
        this.onRead = onRead;
        this.tables = tables;
        this.prefix = prefix;
        this.openViews = openViews;
        this.names = tables.tailMap(prefix, true).keySet().stream()
                .filter(name -> name.startsWith(prefix))
                .toList();
    }

    /** Saves the old value of a row that has changed, unless an earlier value was already saved. */
    public void saveOldValue(String table, byte[] key, byte @Nullable [] oldValue) {
        if (!table.startsWith(prefix)) {
            return;
        }
        NavigableMap<byte[], byte[]> rows =
                originalValues.computeIfAbsent(table, name -> new TreeMap<>(Arrays::compareUnsigned));
        if (!rows.containsKey(key)) {
            rows.put(key, oldValue);
            retainedBytes += 2L * key.length + (oldValue == null ? 0 : oldValue.length);
        }
    }

    public long retainedBytes() {
        return retainedBytes;
    }

    @Override
    public List<String> tableNames() {
        return names;
    }

    @Override
    public int valueLength(String table, byte[] key) {
        NavigableMap<byte[], byte[]> savedRows = originalValues.get(table);
        NavigableMap<byte[], byte[]> rows =
                savedRows != null && savedRows.containsKey(key) ? savedRows : tables.get(table);
        byte[] value = rows == null ? null : rows.get(key);
        return value == null ? -1 : value.length;
    }

    @Override
    public RowCursor openCursor(String table, byte[] from) {
        return new EntryCursor(from, (key, isInclusive) -> {
            onRead.run();
            Map.Entry<byte[], byte[]> live =
                    EntryCursor.findNext(tables.getOrDefault(table, NO_ROWS), key, isInclusive);
            Map.Entry<byte[], byte[]> saved =
                    EntryCursor.findNext(originalValues.getOrDefault(table, NO_ROWS), key, isInclusive);
            return saved == null || live != null && Arrays.compareUnsigned(live.getKey(), saved.getKey()) < 0
                    ? live
                    : saved;
        });
    }

    @Override
    public Prefetch prefetch(String table, byte[] from, Prefetch.Range range) {
        return startPrefetch.get();
    }

    @Override
    public void close() {
        openViews.remove(this);
        originalValues.clear();
        retainedBytes = 0;
    }
}
