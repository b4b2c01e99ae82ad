package kvctl.node.kv;

import java.util.Arrays;
import java.util.List;
import java.util.PriorityQueue;
import java.util.function.Function;
import kvctl.node.kv.ScanPageReader.ShardRange;
import kvctl.storage.common.RowCursor;

/**
 * Fills a scan page from several shards with a k-way merge. It reads the values of only the rows on the page.
 *
 * <p>Reading a key costs as much as reading its row, and each shard's last key is read in vain. Near the end of the page,
 * a shard therefore takes part with a lower bound on its next key, and reads that key only if the merge reaches the bound.
 */
final class MergedPageReader {
    /** With more rows than this left for each shard, nearly every shard's next row is on the page. */
    private static final int MAX_ROWS_PER_SHARD_FOR_BOUNDS = 3;

    /** The cursor of one shard, which is ordered by its key without the shard prefix. */
    private static final class Head implements Comparable<Head> {
        final ShardRange range;
        final RowCursor cursor;

        /** The key of the cursor's row if {@link #hasRow} is true, and otherwise a lower bound on its next key. */
        byte[] key = new byte[0];

        boolean hasRow;

        Head(ShardRange range, RowCursor cursor) {
            this.range = range;
            this.cursor = cursor;
        }

        /** Moves towards the next row, and returns false if the range has none. */
        boolean advance(boolean isBoundEnough) {
            if (isBoundEnough) {
                key = cursor.peekLowerBound();
                hasRow = false;
                if (range.contains(key)) {
                    return true;
                }
            }
            hasRow = cursor.advance();
            key = hasRow ? cursor.key() : key;
            return hasRow && range.contains(key);
        }

        @Override
        public int compareTo(Head other) {
            return Arrays.compareUnsigned(
                    key,
                    ShardMetadata.PREFIX_BYTES,
                    key.length,
                    other.key,
                    ShardMetadata.PREFIX_BYTES,
                    other.key.length);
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
        int maxRowsForBounds = MAX_ROWS_PER_SHARD_FOR_BOUNDS * ranges.size();
        PriorityQueue<Head> heads = new PriorityQueue<>(ranges.size());
        for (ShardRange range : ranges) {
            Head head = new Head(range, openCursor.apply(range));
            if (head.advance(page.remainingRows() <= maxRowsForBounds)) {
                heads.add(head);
            }
        }
        for (Head head = heads.poll(); head != null; head = heads.poll()) {
            if (head.hasRow && !page.visitRowOf(head.range, head.cursor)) {
                break;
            }
            if (head.advance(head.hasRow && page.remainingRows() <= maxRowsForBounds)) {
                heads.add(head);
            }
        }
        return page;
    }
}
