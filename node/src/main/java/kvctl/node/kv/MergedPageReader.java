package kvctl.node.kv;

import java.util.Arrays;
import java.util.List;
import java.util.PriorityQueue;
import java.util.function.Function;
import kvctl.node.kv.ScanPageReader.ShardRange;
import kvctl.storage.common.RowCursor;

/** Fills a scan page from several shards with a k-way merge. It reads the values of only the rows on the page. */
final class MergedPageReader {
    /** The cursor of one shard, which is ordered by its current key without the shard prefix. */
    private record Head(ShardRange range, RowCursor cursor) implements Comparable<Head> {
        boolean advance() {
            return cursor.advance() && range.contains(cursor.key());
        }

        @Override
        public int compareTo(Head other) {
            byte[] key = cursor.key();
            byte[] otherKey = other.cursor.key();
            return Arrays.compareUnsigned(
                    key, ShardMetadata.PREFIX_BYTES, key.length, otherKey, ShardMetadata.PREFIX_BYTES, otherKey.length);
        }
    }

    private MergedPageReader() {}

    /**
     * Passes the rows of the ranges to the page in key order, until the page is full, and returns the page.
     *
     * @param openCursor opens a cursor at the start of the scan in one range
     */
    static ScanPageReader fill(
            ScanPageReader page, List<ShardRange> ranges, Function<ShardRange, RowCursor> openCursor) {
        PriorityQueue<Head> heads = new PriorityQueue<>(ranges.size());
        for (ShardRange range : ranges) {
            Head head = new Head(range, openCursor.apply(range));
            if (head.advance()) {
                heads.add(head);
            }
        }
        for (Head head = heads.poll(); head != null && page.visitRowOf(head.range, head.cursor); head = heads.poll()) {
            if (head.advance()) {
                heads.add(head);
            }
        }
        return page;
    }
}
