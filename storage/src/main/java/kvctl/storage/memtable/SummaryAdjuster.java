package kvctl.storage.memtable;

/**
 * Corrects a summary row of a {@code CountedTable}. It must be a pure function, because the flush thread calls it too.
 */
public interface SummaryAdjuster {
    /** Returns the summary row with the replaced rows subtracted from its totals. */
    byte[] subtract(byte[] key, byte[] summaryRow, ReplacedRows replaced);
}
