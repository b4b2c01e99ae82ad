package kvctl.storage;

import java.util.Arrays;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeSet;

/** Rows in order with the changes of a {@link Memtable} in them; the visitor of the rows below it. */
final class MergingVisitor implements RowVisitor {
    /** Where rows come from. */
    interface Source {
        void scan(String table, byte[] from, RowVisitor visitor);
    }

    private final Iterator<Map.Entry<byte[], byte[]>> changes;
    private final RowVisitor visitor;
    private Map.Entry<byte[], byte[]> next;
    private boolean enough;

    private MergingVisitor(NavigableMap<byte[], byte[]> changes, RowVisitor visitor) {
        this.changes = changes.entrySet().iterator();
        this.visitor = visitor;
        advance();
    }

    /** @param changes the newest first */
    static void scan(List<Memtable> changes, String table, byte[] from, RowVisitor visitor, Source below) {
        for (int i = 0; i < changes.size(); i++) {
            NavigableMap<byte[], byte[]> rows = changes.get(i).table(table);
            if (rows != null) {
                MergingVisitor merge = new MergingVisitor(rows.tailMap(from, true), visitor);
                scan(changes.subList(i + 1, changes.size()), table, from, merge, below);
                merge.upTo(null);
                return;
            }
        }
        below.scan(table, from, visitor);
    }

    /** @param changes the newest first */
    static List<String> tables(Collection<Memtable> changes, List<String> below) {
        TreeSet<String> names = new TreeSet<>(below);
        List<Memtable> all = List.copyOf(changes);
        for (int i = all.size() - 1; i >= 0; i--) {
            names.addAll(all.get(i).tables().keySet());
            names.removeAll(all.get(i).dropped());
        }
        return List.copyOf(names);
    }

    @Override
    public boolean row(byte[] key, byte[] value) {
        upTo(key);
        if (next != null && !enough && Arrays.equals(next.getKey(), key)) {
            visit(next.getValue());
            advance();
        } else if (!enough) {
            enough = !visitor.row(key, value);
        }
        return !enough;
    }

    /** Visits the changes before the key; all that are left if it is null. */
    private void upTo(byte[] key) {
        while (!enough && next != null && (key == null || Arrays.compareUnsigned(next.getKey(), key) < 0)) {
            visit(next.getValue());
            advance();
        }
    }

    private void visit(byte[] value) {
        enough = value != Memtable.DELETED && !visitor.row(next.getKey(), value);
    }

    private void advance() {
        next = changes.hasNext() ? changes.next() : null;
    }
}
