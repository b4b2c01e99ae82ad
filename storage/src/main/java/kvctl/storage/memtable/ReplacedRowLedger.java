package kvctl.storage.memtable;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToIntBiFunction;
import java.util.function.ToIntFunction;
import kvctl.storage.engine.Tombstone;
import org.jspecify.annotations.Nullable;

/**
 * Accumulates the {@link ReplacedRows} that flushes have found in each {@code CountedTable}, and subtracts them from
 * summary rows on their way out of a memtable. It is not thread-safe: each flush and each view works on a
 * {@link #copy}.
 */
final class ReplacedRowLedger {
    /** The accounts by the name of their summary table. */
    private final Map<String, Account> accounts = new HashMap<>();

    /** The totals of one counted table by partition. The map is never modified. */
    private record Account(String table, SummaryAdjuster adjuster, Map<Integer, ReplacedRows> flushed) {
        ReplacedRows flushedRows(int partition) {
            return flushed.getOrDefault(partition, ReplacedRows.NONE);
        }

        Account plus(@Nullable BlindWrites puts) {
            if (puts == null) {
                return this;
            }
            Map<Integer, ReplacedRows> sum = new HashMap<>(flushed);
            puts.flushedTotals().forEach((partition, rows) -> sum.merge(partition, rows, ReplacedRows::plus));
            return new Account(table, adjuster, sum);
        }

        byte[] adjust(byte[] key, byte[] row, ReplacedRows replaced) {
            return row == Tombstone.VALUE || replaced.rows() == 0 ? row : adjuster.subtract(key, row, replaced);
        }
    }

    void openAccountIfAbsent(String table, String summaryTable, SummaryAdjuster adjuster) {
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

    /** Returns a summary row without the replaced rows of the memtables that this ledger includes. */
    byte[] subtractReplacedRows(String summaryTable, byte[] key, byte[] row) {
        Account account = accounts.get(summaryTable);
        return account.adjust(key, row, account.flushedRows(MemtablePartition.idOf(key)));
    }

    /** Updates the store's own ledger after a memtable has been flushed with a copy of it. */
    void onFlushed(Memtable changes) {
        addReplacedRows(changes);
        changes.droppedTables().forEach(accounts::remove);
    }

    /** Adds the replaced rows that the flush of a memtable has found. */
    void addReplacedRows(Memtable changes) {
        accounts.replaceAll((summaryTable, account) -> account.plus(changes.blindWrites(account.table)));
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
            BlindWrites blind = memtables.get(i).blindWrites(account.table);
            if (blind != null) {
                total = total.plus(blind.replacedRows(
                        partition, maxLookups, lengthBeneath(account.table, memtables, i, engineLength)));
            }
        }
        return total;
    }

    /** Does up to {@code maxLookups} of the lookups in each memtable that the exact totals of a counted table need. */
    static void lookUpBlindWrites(
            String table, List<Memtable> memtables, int maxLookups, ToIntBiFunction<String, byte[]> engineLength) {
        for (int i = 0; i < memtables.size(); i++) {
            BlindWrites blind = memtables.get(i).blindWrites(table);
            if (blind != null) {
                blind.lookUpAnyPartitions(maxLookups, lengthBeneath(table, memtables, i, engineLength));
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
