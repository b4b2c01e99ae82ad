package kvctl.storage;

import kvctl.storage.memtable.ReplacedRows;
import kvctl.storage.memtable.SummaryAdjuster;

/**
 * Lets a state machine make <em>blind writes</em>, which overwrite rows without reading them, and still keep an exact
 * row count and size for each
 * <em>partition</em> of a table, which consists of the keys with the same first two bytes.
 *
 * <p>The state machine stores each partition's totals in a <em>summary row</em>, whose key is those two bytes, in a
 * second table. If {@link #putBlind} cannot report the replaced row from memory, the state machine counts the key as
 * new. The flush visits that row anyway, and determines what was replaced. The totals that the state machine writes
 * thus still include all {@link #replacedRows}, and the storage subtracts them whenever a summary row is flushed or
 * read. Tables, views and snapshots therefore never depend on when a flush happened (HAZARDS R15).
 *
 * <p>A transaction that calls {@link #putBlind} must also write the partition's summary row.
 */
public final class CountedTable {
    private final Storage storage;
    private final StoredGroup group;
    private final GroupTables.Table table;
    private final GroupTables.Table summaries;
    private final SummaryAdjuster adjuster;

    CountedTable(
            Storage storage,
            StoredGroup group,
            GroupTables.Table table,
            GroupTables.Table summaries,
            SummaryAdjuster adjuster) {
        this.storage = storage;
        this.group = group;
        this.table = table;
        this.summaries = summaries;
        this.adjuster = adjuster;
    }

    /**
     * Inserts or replaces a row without reading from the storage engine.
     *
     * @return the length of the replaced value, or -1 if there was none or if it is left to {@link #replacedRows}
     * @throws IllegalStateException if called outside {@link Storage#applyAtomically}
     */
    public int putBlind(byte[] key, byte[] value) {
        storage.prepareTableWrite(group);
        try {
            return storage.stateStore()
                    .putBlind(table.resolveQualifiedName(), key, value, summaries.resolveQualifiedName(), adjuster);
        } catch (RuntimeException e) {
            throw storage.recordFatalFailure(e);
        }
    }

    /**
     * Returns the rows of a partition that {@link #putBlind} has replaced without reporting them, since the storage was
     * opened or a snapshot was installed.
     *
     * @param maxLookups the number of puts to look up in each memtable. If more remain, the result is
     *     an estimate from as many again, and the next call continues where this one stopped.
     */
    public ReplacedRows replacedRows(int partition, int maxLookups) {
        try {
            return storage.stateStore().replacedRows(summaries.resolveQualifiedName(), partition, maxLookups);
        } catch (RuntimeException e) {
            throw storage.recordFatalFailure(e);
        }
    }
}
