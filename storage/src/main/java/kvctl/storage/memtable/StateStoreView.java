package kvctl.storage.memtable;

import java.util.ArrayList;
import java.util.List;
import kvctl.storage.common.Prefetch;
import kvctl.storage.common.RowCursor;
import kvctl.storage.common.RowVisitor;
import kvctl.storage.engine.StorageEngine;

/**
 * An immutable view of a {@link StateStore}: a view of the engine, merged with the memtables that were not flushed.
 * Once they are flushed, it reads the same rows from the engine, so a view never keeps a memtable in memory.
 */
final class StateStoreView implements StorageEngine.ReadView {
    private final String prefix;
    private List<Memtable> memtables;
    private StorageEngine.ReadView engineView;
    private ReplacedRowLedger ledger;
    private boolean isClosed;

    /**
     * Creates a view of the tables whose names start with {@code prefix}.
     *
     * @param memtables the frozen memtables, newest first
     * @param ledger a ledger that includes none of these memtables and that no one else modifies
     */
    StateStoreView(
            String prefix, List<Memtable> memtables, StorageEngine.ReadView engineView, ReplacedRowLedger ledger) {
        this.prefix = prefix;
        this.memtables = memtables;
        this.engineView = engineView;
        this.ledger = ledger;
    }

    /** Returns the number of memtables that the view still reads. They are the oldest ones of the store. */
    int memtableCount() {
        return memtables.size();
    }

    /**
     * Replaces the oldest memtables with a new view of the engine, to which they and no later changes have been
     * written.
     *
     * @param newLedger a ledger that includes the flushed memtables and that no one else modifies
     */
    void onFlushed(int flushedCount, StorageEngine engine, ReplacedRowLedger newLedger) {
        memtables = List.copyOf(memtables.subList(0, memtables.size() - flushedCount));
        engineView.close();
        engineView = engine.openView(prefix);
        ledger = newLedger;
    }

    @Override
    public int valueLength(String table, byte[] key) {
        byte[] value = Memtable.findNewest(correctedMemtables(table), table, key, RowMap.hash(table, key));
        return value == null ? engineView.valueLength(table, key) : Memtable.lengthOf(value);
    }

    @Override
    public List<String> tableNames() {
        List<String> names = new ArrayList<>(Memtable.mergeTableNames(memtables, engineView.tableNames()));
        names.removeIf(name -> !name.startsWith(prefix));
        return names;
    }

    @Override
    public void scan(String table, byte[] from, RowVisitor visitor) {
        int[] visited = {0};
        RowVisitor countingVisitor = RowVisitor.until(visitor::isPastEnd, (key, value) -> {
            visited[0]++;
            return visitor.visitRow(key, value);
        });
        openCursor(table, from).visitRemaining(countingVisitor);
        // A snapshot ends with the summary rows, which need a lookup for every blind write. Doing one for each scanned
        // row spreads that work over the snapshot's chunks.
        ReplacedRowLedger.lookUpBlindWrites(table, memtables, visited[0], engineView::valueLength);
    }

    @Override
    public RowCursor openCursor(String table, byte[] from) {
        return MemtableCursor.merge(correctedMemtables(table), table, from, engineView.openCursor(table, from));
    }

    @Override
    public Prefetch prefetch(String table, byte[] from, Prefetch.Range range) {
        return engineView.prefetch(table, from, range);
    }

    private List<Memtable> correctedMemtables(String table) {
        return ledger.correctedMemtables(table, memtables, engineView::valueLength);
    }

    @Override
    public void close() {
        if (!isClosed) {
            isClosed = true;
            memtables = List.of();
            engineView.close();
        }
    }
}
