package kvctl.storage;

import java.util.Arrays;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Merges the changes of a {@link Memtable} into a scan of the older data beneath it. It receives the older rows and
 * passes the merged rows, in key order, to another visitor.
 */
final class MemtableMergingVisitor implements RowVisitor {
    /** The underlying data onto which the memtables are merged. */
    interface RowSource {
        void scan(String table, byte[] from, RowVisitor visitor);
    }

    private final Iterator<Map.Entry<byte[], byte[]>> changes;
    private final RowVisitor visitor;
    private Map.@Nullable Entry<byte[], byte[]> next;
    private boolean stopped;

    private MemtableMergingVisitor(NavigableMap<byte[], byte[]> changes, RowVisitor visitor) {
        this.changes = changes.entrySet().iterator();
        this.visitor = visitor;
        advanceToNextChange();
    }

    /**
     * Scans a table with the changes of the memtables applied on top of the base rows.
     *
     * @param changes the memtables, newest first
     */
    static void scanMerged(List<Memtable> changes, String table, byte[] from, RowVisitor visitor, RowSource base) {
        for (int i = 0; i < changes.size(); i++) {
            NavigableMap<byte[], byte[]> rows = changes.get(i).changedRows(table);
            if (rows != null) {
                MemtableMergingVisitor merge = new MemtableMergingVisitor(rows.tailMap(from, true), visitor);
                scanMerged(changes.subList(i + 1, changes.size()), table, from, merge, base);
                merge.visitChangesBefore(null);
                return;
            }
        }
        base.scan(table, from, visitor);
    }

    /**
     * Returns the sorted table names after applying the tables that the memtables create and drop.
     *
     * @param changes the memtables, newest first
     */
    static List<String> mergeTableNames(Collection<Memtable> changes, List<String> baseNames) {
        TreeSet<String> names = new TreeSet<>(baseNames);
        List<Memtable> all = List.copyOf(changes);
        for (int i = all.size() - 1; i >= 0; i--) {
            names.addAll(all.get(i).tables().keySet());
            names.removeAll(all.get(i).droppedTables());
        }
        return List.copyOf(names);
    }

    @Override
    public boolean visitRow(byte[] key, byte[] value) {
        visitChangesBefore(key);
        if (next != null && !stopped && Arrays.equals(next.getKey(), key)) {
            visitNextChange(next.getValue());
            advanceToNextChange();
        } else if (!stopped) {
            stopped = !visitor.visitRow(key, value);
        }
        return !stopped;
    }

    /**
     * Visits the pending changes whose keys sort before {@code key}, or all remaining changes if {@code key} is null.
     */
    private void visitChangesBefore(byte @Nullable [] key) {
        while (!stopped && next != null && (key == null || Arrays.compareUnsigned(next.getKey(), key) < 0)) {
            visitNextChange(next.getValue());
            advanceToNextChange();
        }
    }

    private void visitNextChange(byte[] value) {
        stopped = value != Memtable.TOMBSTONE && !visitor.visitRow(next.getKey(), value);
    }

    private void advanceToNextChange() {
        next = changes.hasNext() ? changes.next() : null;
    }
}
