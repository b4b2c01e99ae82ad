package kvctl.storage.memtable;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import kvctl.storage.common.BackgroundTask;
import kvctl.storage.engine.StorageEngine;

/**
 * Writes frozen memtables to the {@link StorageEngine}. This is the only code through which the rows of the state
 * machines reach the engine. It runs on the background thread, while the event loop still reads the same memtables.
 *
 * <p>The memtables are one atomic write, so after a crash the tables reflect the end of some transaction. Their changes
 * are merged, because every view freezes a memtable, and each pass over a tree rewrites the ancestors of its keys.
 */
final class MemtableFlush {
    /** A changed row, and the position of its memtable in the order of age. */
    private record Change(MemtablePartition.KeyedRow row, int memtableIndex) {}

    private static final Comparator<Change> KEY_ORDER = (a, b) -> Arrays.compareUnsigned(a.row.key(), b.row.key());

    /** The flush's own copy of the ledger, to which it adds each memtable that it writes. */
    private final ReplacedRowLedger ledger;

    private MemtableFlush(ReplacedRowLedger ledger) {
        this.ledger = ledger;
    }

    /**
     * Creates the task that flushes memtables. Its result is their number.
     *
     * @param memtables the oldest memtables of the store, newest first
     * @param ledger a ledger that includes none of these memtables; it is not modified
     * @param shouldSync whether the task ends by making the tables durable
     */
    static BackgroundTask<Integer> createTask(
            StorageEngine engine, List<Memtable> memtables, ReplacedRowLedger ledger, boolean shouldSync) {
        MemtableFlush flush = new MemtableFlush(ledger.copy());
        List<Memtable> oldestFirst = new ArrayList<>();
        for (int i = memtables.size() - 1; i >= 0; i--) {
            oldestFirst.add(memtables.get(i));
        }
        Queue<Runnable> steps = new ArrayDeque<>();
        steps.add(() -> engine.write(batch -> flush.write(oldestFirst, batch)));
        if (shouldSync) {
            steps.add(engine::sync);
        }
        return new BackgroundTask<>(steps, memtables::size);
    }

    /** Writes the memtables. The summary rows come last, because they depend on what the other rows have replaced. */
    private void write(List<Memtable> oldestFirst, StorageEngine.WriteBatch batch) {
        Set<String> tables = new LinkedHashSet<>();
        oldestFirst.forEach(memtable -> tables.addAll(memtable.changedTables()));
        for (String table : tables) {
            if (!ledger.isSummaryTable(table)) {
                writeRows(oldestFirst, table, batch.openTable(table));
            }
        }
        for (Memtable memtable : oldestFirst) {
            ledger.addReplacedRows(memtable);
            for (String table : memtable.changedTables()) {
                if (ledger.isSummaryTable(table)) {
                    writeSummaryRows(memtable, table, batch.openTable(table));
                }
            }
            memtable.droppedTables().forEach(batch::dropTable);
        }
    }

    /**
     * Writes the changes to one table in key order. The row that a blind write replaces is looked up right before it is
     * overwritten, while its pages are in the cache.
     */
    private static void writeRows(List<Memtable> oldestFirst, String table, StorageEngine.TableWriter writer) {
        List<Map<Integer, ReplacedRows>> replacedByMemtable = new ArrayList<>();
        Set<Integer> partitionIds = new TreeSet<>();
        for (Memtable memtable : oldestFirst) {
            replacedByMemtable.add(new HashMap<>());
            partitionIds.addAll(memtable.partitions(table).keySet());
        }
        for (Integer id : partitionIds) {
            for (Change change : sortChanges(oldestFirst, table, id)) {
                byte[] key = change.row.key();
                if (change.row.isBlind()) {
                    ReplacedRows replaced = ReplacedRows.NONE.plusRow(key, writer.valueLength(key));
                    replacedByMemtable.get(change.memtableIndex).merge(id, replaced, ReplacedRows::plus);
                }
                writer.write(key, oldestFirst.get(change.memtableIndex).rows().value(change.row.row()));
            }
        }
        for (int i = 0; i < oldestFirst.size(); i++) {
            BlindWrites blindWrites = oldestFirst.get(i).blindWrites(table);
            if (blindWrites != null) {
                blindWrites.publishFlushedTotals(replacedByMemtable.get(i));
            }
        }
    }

    /** Returns the changes to a partition by key. The sort is stable, so the changes to one key are oldest first. */
    private static List<Change> sortChanges(List<Memtable> oldestFirst, String table, int partitionId) {
        List<Change> changes = new ArrayList<>();
        for (int i = 0; i < oldestFirst.size(); i++) {
            MemtablePartition partition = oldestFirst.get(i).partitions(table).get(partitionId);
            for (int position = 0; partition != null && position < partition.size(); position++) {
                changes.add(new Change(partition.insertedRow(position), i));
            }
        }
        changes.sort(KEY_ORDER);
        return changes;
    }

    private void writeSummaryRows(Memtable memtable, String table, StorageEngine.TableWriter writer) {
        memtable.forEachChange(table, (key, row) -> writer.write(key, ledger.subtractReplacedRows(table, key, row)));
    }
}
