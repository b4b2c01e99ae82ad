package kvctl.storage.memtable;

import java.util.HashMap;
import java.util.Map;
import java.util.SortedMap;
import java.util.function.ToIntFunction;
import kvctl.storage.common.CodeProbe;
import org.jspecify.annotations.Nullable;

/**
 * The <em>blind writes</em> to one {@code CountedTable} in one memtable: the puts that have not looked up the rows that
 * they replace. The flush looks up all of those rows. If the event loop needs a count before then, this class looks them
 * up for it, concurrently with the flush.
 */
final class BlindWrites {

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

    BlindWrites(SortedMap<Integer, MemtablePartition> partitions) {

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
        int lookups = lookUp(partition, progress, maxLookups, oldLength);
        ReplacedRows replaced = progress.lookedUp == partition.blindCount() || flushed != null
                ? progress.replaced
                : progress.replaced.plus(estimateFrom(progress.nextPosition, partition, maxLookups, oldLength));
        // Check this after the lookups, which are wrong if the engine already contained this memtable.
        Map<Integer, ReplacedRows> result = flushed;
        if (result != null && lookups > 0) {
            CodeProbe.FLUSH_OVERTAKES_LOOKUP.hit();
        }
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
        while (count < maxLookups && progress.lookedUp < partition.blindCount() && flushed == null) {
            MemtablePartition.KeyedRow next = partition.insertedRow(progress.nextPosition++);
            if (next.isBlind()) {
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
        CodeProbe.COUNT_SAMPLED.hit();
        int sampleSize = Math.min(maxLookups, partition.size() - position);
        double spacing = (double) (partition.size() - position) / Math.max(1, sampleSize);
        ReplacedRows sample = ReplacedRows.NONE;
        for (int i = 0; i < sampleSize; i++) {
            MemtablePartition.KeyedRow each = partition.insertedRow(position + (int) ((i + 0.5) * spacing));
            if (each.isBlind()) {
                sample = sample.plusRow(each.key(), oldLength.applyAsInt(each.key()));
            }
        }
        return new ReplacedRows(Math.round(sample.rows() * spacing), Math.round(sample.bytes() * spacing), false);
    }

    /** Publishes the replaced rows by partition. The flush must call this before it commits the memtable. */
    void publishFlushedTotals(Map<Integer, ReplacedRows> totals) {
        flushed = totals;
    }

    /** Returns the replaced rows by partition. Must be called after {@link #publishFlushedTotals}. */
    Map<Integer, ReplacedRows> flushedTotals() {
        return flushed;
    }
}
