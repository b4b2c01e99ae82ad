package kvctl.storage.memtable;

import java.util.Iterator;
import java.util.List;
import kvctl.storage.common.RowCursor;
import org.jspecify.annotations.Nullable;

/** Merges the changes of a {@link Memtable} into a cursor over the older data beneath it. */
final class MemtableCursor implements RowCursor {
    private final RowMap rows;
    private final Iterator<MemtablePartition> partitions;
    private final byte[] from;
    private final RowCursor older;
    private @Nullable MemtablePartition partition;
    private int position;

    /** The row of the first change that has not been passed, or {@link RowMap#NO_ROW} after the last one. */
    private int change = RowMap.NO_ROW;

    private boolean hasOlderRow;
    private boolean isChangeConsumed = true;
    private boolean isOlderRowConsumed = true;

    /** Negative if the current row is a change, positive if it is an older row, and 0 if a change hides an older row. */
    private int order;

    private byte @Nullable [] key;

    private MemtableCursor(Memtable changes, String table, byte[] from, RowCursor older) {
        this.rows = changes.rows();
        this.partitions = changes.partitions(table)
                .tailMap(MemtablePartition.idOf(from))
                .values()
                .iterator();
        this.from = from;
        this.older = older;
    }

    /**
     * Returns a cursor over a table with the changes of the memtables applied on top of the base rows.
     *
     * @param changes the memtables, newest first
     * @param base an unused cursor that starts at {@code from}
     */
    static RowCursor merge(List<Memtable> changes, String table, byte[] from, RowCursor base) {
        RowCursor cursor = base;
        for (int i = changes.size() - 1; i >= 0; i--) {
            if (changes.get(i).changedTables().contains(table)) {
                cursor = new MemtableCursor(changes.get(i), table, from, cursor);
            }
        }
        return cursor;
    }

    @Override
    public boolean advance() {
        loadNextChange();
        if (isOlderRowConsumed) {
            hasOlderRow = older.advance();
        }
        if (change == RowMap.NO_ROW && !hasOlderRow) {
            return false;
        }
        order = change == RowMap.NO_ROW ? 1 : hasOlderRow ? rows.compareKeyTo(change, older.key()) : -1;
        key = order < 0 ? rows.key(change) : older.key();
        isChangeConsumed = order <= 0;
        isOlderRowConsumed = order >= 0;
        return true;
    }

    @Override
    public byte[] peekLowerBound() {
        if (!isOlderRowConsumed) {
            return new byte[0]; // The next advance needs no disk.
        }
        loadNextChange();
        byte[] bound = older.peekLowerBound();
        return change != RowMap.NO_ROW && rows.compareKeyTo(change, bound) < 0 ? rows.key(change) : bound;
    }

    private void loadNextChange() {
        if (isChangeConsumed) {
            change = findNextChange();
            isChangeConsumed = false;
        }
    }

    @Override
    public byte[] key() {
        return key;
    }

    @Override
    public byte[] value() {
        return order <= 0 ? rows.value(change) : older.value();
    }

    @Override
    public int valueLength() {
        return order <= 0 ? rows.valueLength(change) : older.valueLength();
    }

    @Override
    public boolean isDeleted() {
        return order <= 0 ? rows.valueLength(change) < 0 : older.isDeleted();
    }

    private int findNextChange() {
        while (partition == null || position == partition.size()) {
            if (!partitions.hasNext()) {
                return RowMap.NO_ROW;
            }
            partition = partitions.next();
            position = partition.seek(from);
        }
        return partition.sortedRow(position++);
    }
}
