package kvctl.storage;

import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * A copy-on-write view of the tables of a {@link MemoryDisk}. The view saves the old value of each row that changes
 * after it was opened and reads all other rows from the live tables, so opening it is cheap regardless of the amount of
 * data.
 */
final class MemoryView implements Engine.View {
    private static final NavigableMap<byte[], byte[]> NONE = Collections.emptyNavigableMap();

    private final NavigableMap<String, NavigableMap<byte[], byte[]>> tables;
    private final String prefix;
    private final Collection<MemoryView> open;
    private final List<String> names;

    /**
     * The original values of the rows that changed since the view was opened, by table and key. Null means that the row
     * did not exist.
     */
    private final Map<String, NavigableMap<byte[], byte[]>> before = new HashMap<>();

    private long keptBytes;

    /**
     * Creates a view of the tables whose names start with {@code prefix}.
     *
     * @param openViews the views that are notified of changes; this view removes itself when it is closed
     */
    MemoryView(NavigableMap<String, NavigableMap<byte[], byte[]>> tables, String prefix, Collection<MemoryView> open) {
        this.tables = tables;
        this.prefix = prefix;
        this.open = open;
        this.names = tables.tailMap(prefix, true).keySet().stream()
                .filter(name -> name.startsWith(prefix))
                .toList();
    }

    /** Saves the old value of a row that has changed, unless an earlier value was already saved. */
    void changing(String table, byte[] key, byte[] old) {
        if (!table.startsWith(prefix)) {
            return;
        }
        NavigableMap<byte[], byte[]> rows =
                before.computeIfAbsent(table, name -> new TreeMap<>(Arrays::compareUnsigned));
        if (!rows.containsKey(key)) {
            rows.put(key, old);
            keptBytes += 2L * key.length + (old == null ? 0 : old.length);
        }
    }

    long keptBytes() {
        return keptBytes;
    }

    @Override
    public List<String> tables() {
        return names;
    }

    @Override
    public void scan(String table, byte[] from, RowVisitor visitor) {
        NavigableMap<byte[], byte[]> now = tables.getOrDefault(table, NONE);
        NavigableMap<byte[], byte[]> changed = before.getOrDefault(table, NONE);
        Map.Entry<byte[], byte[]> here = now.ceilingEntry(from);
        Map.Entry<byte[], byte[]> kept = changed.ceilingEntry(from);
        while (here != null || kept != null) {
            int order = here == null ? 1 : kept == null ? -1 : Arrays.compareUnsigned(here.getKey(), kept.getKey());
            Map.Entry<byte[], byte[]> row = order < 0 ? here : kept;
            if (row.getValue() != null && !visitor.row(row.getKey(), row.getValue())) {
                return;
            }
            here = order <= 0 ? now.higherEntry(here.getKey()) : here;
            kept = order >= 0 ? changed.higherEntry(kept.getKey()) : kept;
        }
    }

    @Override
    public void close() {
        open.remove(this);
        before.clear();
        keptBytes = 0;
    }
}
