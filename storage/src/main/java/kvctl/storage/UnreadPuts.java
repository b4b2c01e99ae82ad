package kvctl.storage;

import java.util.HashMap;
import java.util.Map;
import java.util.SortedMap;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * The keys of one {@link CountedTable} that entered one memtable without a lookup of the rows that they replace. The
 * flush looks all of them up, and the storage's owning thread looks up some of them earlier if it needs a count.
 */
final class UnreadPuts {
    private final RowMap rows;
    private final SortedMap<Integer, MemtablePartition> partitions;
    private final Map<Integer, Progress> progressByPartition = new HashMap<>();

    /** The replaced rows by partition. The flush sets this before its writes become visible in the engine. */
    private volatile @Nullable Map<Integer, ReplacedRows> flushed;

    /** The owning thread's progress in looking up the keys of one partition. */
    private static final class Progress {
        int nextPosition;
        int lookedUp;
        ReplacedRows replaced = ReplacedRows.NONE;
    }

    UnreadPuts(RowMap rows, SortedMap<Integer, MemtablePartition> partitions) {
        this.rows = rows;
        this.partitions = partitions;
    }

    /**
     * Returns the rows that the puts to a partition have replaced. If keys remain after {@code maxLookups}, they are
     * assumed to be like those that were looked up.
     *
     * @param oldLength returns the length of a key's value in the data beneath this memtable, or -1
     */
    ReplacedRows replacedRows(int partitionId, int maxLookups, ToIntFunction<byte[]> oldLength) {
        MemtablePartition partition = partitions.get(partitionId);
        if (partition == null) {
            return ReplacedRows.NONE;
        }
        Progress progress = progressByPartition.computeIfAbsent(partitionId, id -> new Progress());
        int total = partition.unreadCount();
        long goal = Math.min(total, (long) progress.lookedUp + maxLookups);
        while (progress.lookedUp < goal && flushed == null) {
            MemtablePartition.KeyedRow next = partition.insertedRow(progress.nextPosition++);
            if (next.isUnread()) {
                progress.lookedUp++;
                progress.replaced = progress.replaced.plusRow(next.key(), oldLength.applyAsInt(next.key()));
            }
        }
        // Check this after the lookups, which are wrong if the engine already contained this memtable.
        Map<Integer, ReplacedRows> result = flushed;
        if (result != null) {
            return result.getOrDefault(partitionId, ReplacedRows.NONE);
        }
        if (progress.lookedUp == total) {
            return progress.replaced;
        }
        double scale = (double) total / Math.max(1, progress.lookedUp);
        return new ReplacedRows(
                Math.round(progress.replaced.rows() * scale), Math.round(progress.replaced.bytes() * scale), false);
    }

    /**
     * Writes the table's rows to the engine. Each replaced row is looked up right before it is overwritten, while its
     * pages are in the cache.
     */
    void flush(StorageEngine.TableWriter writer) {
        Map<Integer, ReplacedRows> result = new HashMap<>();
        partitions.forEach((id, partition) -> {
            ReplacedRows replaced = ReplacedRows.NONE;
            for (MemtablePartition.KeyedRow each : partition.sortRowsFrom(0)) {
                if (each.isUnread()) {
                    replaced = replaced.plusRow(each.key(), writer.valueLength(each.key()));
                }
                writer.write(each.key(), rows.value(each.row()));
            }
            result.put(id, replaced);
        });
        flushed = result;
    }

    /** Returns the replaced rows by partition. Must be called after {@link #flush}. */
    Map<Integer, ReplacedRows> flushedTotals() {
        return flushed;
    }
}
