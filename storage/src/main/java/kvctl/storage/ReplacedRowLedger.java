package kvctl.storage;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToIntBiFunction;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Accumulates the {@link ReplacedRows} that flushes have found in each {@link CountedTable}, and subtracts them from
 * summary rows on their way out of a memtable. It is not thread-safe: each flush and each view works on a
 * {@link #copy}.
 */
final class ReplacedRowLedger {
    /** The accounts by the name of their summary table. */
    private final Map<String, Account> accounts = new HashMap<>();

    /** The totals of one counted table by partition. The map is never modified. */
    private record Account(String table, CountedTable.SummaryAdjuster adjuster, Map<Integer, ReplacedRows> flushed) {
        ReplacedRows flushedRows(int partition) {
            return flushed.getOrDefault(partition, ReplacedRows.NONE);
        }

        Account plus(@Nullable UnreadPuts puts) {
            if (puts == null) {
                return this;
            }
            Map<Integer, ReplacedRows> sum = new HashMap<>(flushed);
            puts.flushedTotals().forEach((partition, rows) -> sum.merge(partition, rows, ReplacedRows::plus));
            return new Account(table, adjuster, sum);
        }

        byte[] adjust(byte[] key, byte[] row, ReplacedRows replaced) {
            return row == RowMap.TOMBSTONE || replaced.rows() == 0 ? row : adjuster.subtract(key, row, replaced);
        }
    }

    void openAccountIfAbsent(String table, String summaryTable, CountedTable.SummaryAdjuster adjuster) {
        if (!accounts.containsKey(summaryTable)) {
            accounts.put(summaryTable, new Account(table, adjuster, Map.of()));
        }
    }

    boolean isSummaryTable(String table) {
        return accounts.containsKey(table);
    }

    ReplacedRowLedger copy() {
        ReplacedRowLedger copy = new ReplacedRowLedger();
        copy.accounts.putAll(accounts);
        return copy;
    }

    /** Writes a memtable to the engine with corrected summary rows, and adds its replaced rows to this ledger. */
    void flush(Memtable changes, StorageEngine.WriteBatch batch) {
        for (String table : changes.changedTables()) {
            UnreadPuts unread = changes.unreadPuts(table);
            if (unread != null) {
                unread.flush(batch.openTable(table));
            } else if (!isSummaryTable(table)) {
                changes.forEachChange(table, batch.openTable(table)::write);
            }
        }
        addFlushedRows(changes);
        accounts.forEach((summaryTable, account) -> {
            if (changes.changedTables().contains(summaryTable)) {
                StorageEngine.TableWriter writer = batch.openTable(summaryTable);
                changes.forEachChange(
                        summaryTable,
                        (key, row) -> writer.write(
                                key, account.adjust(key, row, account.flushedRows(MemtablePartition.idOf(key)))));
            }
        });
        changes.droppedTables().forEach(batch::dropTable);
    }

    /** Updates this ledger after a copy of it has flushed the memtable. */
    void onFlushed(Memtable changes) {
        addFlushedRows(changes);
        changes.droppedTables().forEach(accounts::remove);
    }

    private void addFlushedRows(Memtable changes) {
        accounts.replaceAll((summaryTable, account) -> account.plus(changes.unreadPuts(account.table)));
    }

    /**
     * Returns all replaced rows of a partition, including those of the memtables that are not flushed yet.
     *
     * @param memtables the memtables that this ledger does not include, newest first
     * @param maxLookups the limit on lookups for each memtable
     * @param engineLength returns the length of a value in the engine, by table and key, or -1
     */
    ReplacedRows replacedRows(
            String summaryTable,
            int partition,
            List<Memtable> memtables,
            int maxLookups,
            ToIntBiFunction<String, byte[]> engineLength) {
        Account account = accounts.get(summaryTable);
        if (account == null) {
            return ReplacedRows.NONE;
        }
        ReplacedRows total = account.flushedRows(partition);
        for (int i = 0; i < memtables.size(); i++) {
            UnreadPuts unread = memtables.get(i).unreadPuts(account.table);
            if (unread != null) {
                total = total.plus(unread.replacedRows(
                        partition, maxLookups, lengthBeneath(account.table, memtables, i, engineLength)));
            }
        }
        return total;
    }

    /** Does up to {@code maxLookups} of the lookups in each memtable that the exact totals of a counted table need. */
    static void lookUpUnreadPuts(
            String table, List<Memtable> memtables, int maxLookups, ToIntBiFunction<String, byte[]> engineLength) {
        for (int i = 0; i < memtables.size(); i++) {
            UnreadPuts unread = memtables.get(i).unreadPuts(table);
            if (unread != null) {
                unread.lookUpAnyPartitions(maxLookups, lengthBeneath(table, memtables, i, engineLength));
            }
        }
    }

    /** Returns a function that finds the length of a key's value in the data beneath the memtable at a position. */
    private static ToIntFunction<byte[]> lengthBeneath(
            String table, List<Memtable> memtables, int position, ToIntBiFunction<String, byte[]> engineLength) {
        List<Memtable> older = memtables.subList(position + 1, memtables.size());
        return key -> {
            byte[] value = Memtable.findNewest(older, table, key, RowMap.hash(table, key));
            return value == null ? engineLength.applyAsInt(table, key) : Memtable.lengthOf(value);
        };
    }

    /**
     * Returns the memtables from which a table must be read, newest first. For a summary table, that is a single
     * memtable with the corrected rows.
     */
    List<Memtable> correctedMemtables(
            String table, List<Memtable> memtables, ToIntBiFunction<String, byte[]> engineLength) {
        Account account = accounts.get(table);
        if (account == null) {
            return memtables;
        }
        Memtable corrected = new Memtable(new ChunkPool());
        for (Memtable memtable : memtables) {
            memtable.forEachChange(table, (key, row) -> {
                int hash = RowMap.hash(table, key);
                if (corrected.get(table, key, hash) == null) {
                    int partition = MemtablePartition.idOf(key);
                    ReplacedRows replaced = replacedRows(table, partition, memtables, Integer.MAX_VALUE, engineLength);
                    corrected.put(table, key, hash, account.adjust(key, row, replaced), false);
                }
            });
        }
        return List.of(corrected);
    }
}
