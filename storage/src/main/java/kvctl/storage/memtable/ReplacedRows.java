package kvctl.storage.memtable;

/**
 * The number and size of the rows that were overwritten without being read. See {@code CountedTable}.
 *
 * @param bytes the total length of their keys and values
 * @param isExact false if the totals include an estimate for rows that have not been looked up yet
 */
public record ReplacedRows(long rows, long bytes, boolean isExact) {
    public static final ReplacedRows NONE = new ReplacedRows(0, 0, true);

    ReplacedRows plus(ReplacedRows other) {
        return new ReplacedRows(rows + other.rows, bytes + other.bytes, isExact && other.isExact);
    }

    /** Adds one row, or nothing if {@code valueLength} is -1, which means that the row did not exist. */
    ReplacedRows plusRow(byte[] key, int valueLength) {
        return valueLength < 0 ? this : new ReplacedRows(rows + 1, bytes + key.length + valueLength, isExact);
    }
}
