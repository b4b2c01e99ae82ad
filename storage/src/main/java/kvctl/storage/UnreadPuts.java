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
     * Returns the rows that the puts to a partition have replaced. If keys remain after {@code maxLookups}, their part
     * is estimated from a sample of at most as many.
     *
     * @param oldLength returns the length of a key's value in the data beneath this memtable, or -1
     */
    ReplacedRows replacedRows(int partitionId, int maxLookups, ToIntFunction<byte[]> oldLength) {
        MemtablePartition partition = partitions.get(partitionId);
        if (partition == null) {
            return ReplacedRows.NONE;
        }
        Progress progress = progressByPartition.computeIfAbsent(partitionId, id -> new Progress());
        lookUp(partition, progress, maxLookups, oldLength);
        ReplacedRows replaced = progress.lookedUp == partition.unreadCount() || flushed != null
                ? progress.replaced
                : progress.replaced.plus(estimateFrom(progress.nextPosition, partition, maxLookups, oldLength));
        // Check this after the lookups, which are wrong if the engine already contained this memtable.
        Map<Integer, ReplacedRows> result = flushed;
        return result == null ? replaced : result.getOrDefault(partitionId, ReplacedRows.NONE);
    }

    /** Does up to {@code maxLookups} of the lookups that later calls of {@link #replacedRows} would need. */
    void lookUpAnyPartitions(int maxLookups, ToIntFunction<byte[]> oldLength) {
        int remaining = maxLookups;
        for (Map.Entry<Integer, MemtablePartition> each : partitions.entrySet()) {
            if (remaining == 0 || flushed != null) {
                return;
            }
            Progress progress = progressByPartition.computeIfAbsent(each.getKey(), id -> new Progress());
            remaining -= lookUp(each.getValue(), progress, remaining, oldLength);
        }
    }

    /** Continues with the next keys of a partition, and returns the number of lookups. */
    private int lookUp(
            MemtablePartition partition, Progress progress, int maxLookups, ToIntFunction<byte[]> oldLength) {
        int count = 0;
        while (count < maxLookups && progress.lookedUp < partition.unreadCount() && flushed == null) {
            MemtablePartition.KeyedRow next = partition.insertedRow(progress.nextPosition++);
            if (next.isUnread()) {
                count++;
                progress.lookedUp++;
                progress.replaced = progress.replaced.plusRow(next.key(), oldLength.applyAsInt(next.key()));
            }
        }
        return count;
    }

    /** Estimates the rows that the puts from a position on have replaced, from an evenly spaced sample of them. */
    private static ReplacedRows estimateFrom(
            int position, MemtablePartition partition, int maxLookups, ToIntFunction<byte[]> oldLength) {
        int sampleSize = Math.min(maxLookups, partition.size() - position);
        double spacing = (double) (partition.size() - position) / Math.max(1, sampleSize);
        ReplacedRows sample = ReplacedRows.NONE;
        for (int i = 0; i < sampleSize; i++) {
            MemtablePartition.KeyedRow each = partition.insertedRow(position + (int) ((i + 0.5) * spacing));
            if (each.isUnread()) {
                sample = sample.plusRow(each.key(), oldLength.applyAsInt(each.key()));
            }
        }
        return new ReplacedRows(Math.round(sample.rows() * spacing), Math.round(sample.bytes() * spacing), false);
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
