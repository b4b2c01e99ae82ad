package kvctl.storage.memtable;

import java.util.Arrays;
import java.util.Comparator;

/**
 * The rows of one table in a {@link Memtable} whose keys have the same first two bytes, which for a state machine means
 * one shard. Rows are appended unsorted, and sorted only when they are scanned or flushed. A scan sorts only the
 * partitions that it visits.
 */
final class MemtablePartition {
    /** The bit that marks a row of {@link BlindWrites}. Row addresses are not negative. */
    private static final int BLIND = Integer.MIN_VALUE;

    /** A row with its key, and whether it entered the memtable without a lookup of the row that it replaces. */
    record KeyedRow(byte[] key, int row, boolean isBlind) {}

    private static final Comparator<KeyedRow> KEY_ORDER = (a, b) -> Arrays.compareUnsigned(a.key, b.key);

    private final RowMap map;

    /** The row addresses in the order of insertion. */
    private int[] rows = new int[2];

    private int size;
    private int blindCount;

    /** The addresses of the first {@link #sortedSize} rows, in key order. Only the owning thread uses them. */
    private int[] sorted = new int[0];

    private int sortedSize;

    MemtablePartition(RowMap map) {
        this.map = map;
    }

    /** Returns the id of a key's partition. The order of the ids agrees with the order of the keys. */
    static int idOf(byte[] key) {
        int first = key.length > 0 ? key[0] & 0xff : 0;
        return (first << Byte.SIZE) | (key.length > 1 ? key[1] & 0xff : 0);
    }

    void add(int row, boolean isBlind) {
        if (size == rows.length) {
            rows = Arrays.copyOf(rows, 2 * size);
        }
        rows[size++] = isBlind ? row | BLIND : row;
        blindCount += isBlind ? 1 : 0;
    }

    int size() {
        return size;
    }

    int blindCount() {
        return blindCount;
    }

    /** Returns the row at a position in the order of insertion. */
    KeyedRow insertedRow(int position) {
        int row = rows[position] & ~BLIND;
        return new KeyedRow(map.key(row), row, row != rows[position]);
    }

    /** Returns the rows inserted at or after {@code position}, sorted by key. Any thread may call this. */
    KeyedRow[] sortRowsFrom(int position) {
        KeyedRow[] result = new KeyedRow[size - position];
        Arrays.setAll(result, i -> insertedRow(position + i));
        Arrays.sort(result, KEY_ORDER);
        return result;
    }

    /** Brings the key order up to date, and returns the position in it of the first key at or after {@code key}. */
    int seek(byte[] key) {
        if (sortedSize < size) {
            mergeNewRows();
        }
        return lowerBound(key, sortedSize);
    }

    /** Returns the row at a position in key order. Must follow {@link #seek}. */
    int sortedRow(int position) {
        return sorted[position];
    }

    private void mergeNewRows() {
        KeyedRow[] added = sortRowsFrom(sortedSize);
        if (sorted.length < size) {
            sorted = Arrays.copyOf(sorted, rows.length);
        }
        int end = sortedSize;
        for (int i = added.length - 1; i >= 0; i--) {
            // Rows often arrive in key order, such as the tombstones of a shard.
            boolean isLast = end == 0 || map.compareKeyTo(sorted[end - 1], added[i].key) < 0;
            int position = isLast ? end : lowerBound(added[i].key, end);
            System.arraycopy(sorted, position, sorted, position + i + 1, end - position);
            sorted[position + i] = added[i].row;
            end = position;
        }
        sortedSize = size;
    }

    private int lowerBound(byte[] key, int end) {
        int low = 0;
        int high = end;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (map.compareKeyTo(sorted[middle], key) < 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Removes all rows, and keeps the arrays for reuse. */
    void clear() {
        size = 0;
        blindCount = 0;
        sortedSize = 0;
    }
}
