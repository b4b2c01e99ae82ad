package kvctl.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.PriorityQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import org.jspecify.annotations.Nullable;

/**
 * A cursor over a range of keys and their values, merged from all shards in unsigned byte order of the keys. Rows are
 * fetched on demand, and at most one page per shard is held in memory. A scan is not a snapshot, so it may or may not
 * include concurrent writes. It holds no resources on the nodes and need not be closed.
 *
 * <pre>{@code
 * for (Response.Row row : client.scan("user:")) {
 *     System.out.println(row.keyAsString() + " = " + row.valueAsString());
 * }
 * }</pre>
 *
 * <p>A scan has one position, which its iterators, {@link #next}, {@link #rest} and {@link #count} share. It advances
 * only when the caller receives a result. No row is lost or repeated if a loop ends early, if a read fails, or if a
 * wait on a read's future times out, is cancelled or is interrupted: the next read continues at the same position. A
 * result that was passed to a callback counts as received, so set a timeout on the returned future and not on one
 * derived from it.
 *
 * <p>This class is not thread-safe: only one thread may use a scan at a time, and only one read may be pending. Futures
 * complete on the client's I/O thread, so their callbacks must not block.
 */
public final class Scan implements Iterable<Response.Row> {
    /** The approximate total number of rows to prefetch across all shards. */
    private static final int PREFETCH_ROWS = 2048;

    /**
     * The buffer limit. Above it, the rows with the highest keys are evicted, and fetched again when the merge reaches
     * them.
     */
    private static final int MAX_BUFFERED_BYTES = 16 << 20;

    private static final int MIN_PAGE_ROWS = 16;
    private static final int MAX_PAGE_ROWS = 256;

    private final KvClient client;
    private final byte[] prefix;
    private final byte[] from;

    /** The only shard to read, or -1 to read every shard that can contain the prefix. */
    private final int selectedShardId;

    private long remainingLimit;
    private @Nullable List<ShardCursor> cursors;
    private int pageRows;
    private long bufferedBytes;
    private @Nullable Result oldest;

    /** Merged rows that the caller has not received yet. */
    private List<Response.Row> merged = new ArrayList<>();

    /** The rest of the batch that an iterator has received. Any other read moves these rows back to {@link #merged}. */
    private final ArrayDeque<Response.Row> iteratorRows = new ArrayDeque<>();

    /** The result of a {@link #count} that the caller has not received yet; null if there is none. */
    private @Nullable Long total;

    /**
     * Completes when the requests of the latest read have finished. An abandoned read may still have requests in
     * flight, and the next read waits for them.
     */
    private CompletableFuture<?> fetching = completedVoidFuture();

    private @Nullable CursorReadFuture<?> reader;
    private boolean readerCounts;

    Scan(KvClient client, byte[] prefix, byte[] from, long limit) {
        this(client, -1, prefix, from, limit);
    }

    Scan(KvClient client, int selectedShardId, byte[] prefix, byte[] from, long limit) {
        this.selectedShardId = selectedShardId;
        this.client = client;
        this.prefix = prefix;
        this.from = from;
        this.remainingLimit = limit;
    }

    /** The scan position and the buffered rows of one shard. */
    private static final class ShardCursor {
        final int shardId;
        final ArrayDeque<Response.Row> rows = new ArrayDeque<>();
        byte[] from;
        boolean hasMore = true;

        /** Whether the row with the key {@link #from} was evicted from the buffer and must be fetched again. */
        boolean hasEvicted;

        /**
         * Whether rows must be fetched and counted in the client, because the shard's node runs a release that cannot
         * count them.
         */
        boolean countInClient;

        ShardCursor(int shardId, byte[] from) {
            this.shardId = shardId;
            this.from = from;
        }

        /**
         * Returns a new cursor for the same shard, with an empty buffer and positioned after the rows that this cursor
         * has buffered.
         */
        ShardCursor copyWithEmptyBuffer() {
            ShardCursor rest = new ShardCursor(shardId, from);
            rest.hasMore = hasMore;
            return rest;
        }
    }

    /**
     * Fetches the next batch of rows. The batch is empty only if the scan is exhausted or has reached its limit.
     *
     * @return a future that fails with a {@link KvException} if a page cannot be fetched; the read can then be repeated
     * @throws IllegalStateException if the previous read is still pending
     */
    public CompletableFuture<List<Response.Row>> next() {
        return readBatch();
    }

    private CursorReadFuture<List<Response.Row>> readBatch() {
        return startRead(
                false, () -> (merged.isEmpty() ? mergeNextRows() : completedVoidFuture()).thenApply(ignored -> merged));
    }

    /**
     * Returns a blocking iterator over the remaining rows. It does not restart the scan: a second loop continues after
     * the last row that the first one returned.
     *
     * <p>The iterator's methods throw a {@link KvException} if a page cannot be fetched or the thread is interrupted.
     * The thread's interrupt status stays set, and iteration can be resumed without losing a row. They throw an {@link
     * IllegalStateException} on the client's I/O thread, or if another read is pending.
     */
    @Override
    public Iterator<Response.Row> iterator() {
        return new RowIterator();
    }

    /** Has no state of its own, so that all iterators and the other reads share one position. */
    private final class RowIterator implements Iterator<Response.Row> {
        @Override
        public boolean hasNext() {
            CursorReadFuture.checkMayBlock(client);
            if (iteratorRows.isEmpty()) {
                iteratorRows.addAll(readBatch().awaitOrCancel(client));
            }
            return !iteratorRows.isEmpty();
        }

        @Override
        public Response.Row next() {
            if (!hasNext()) {
                throw new NoSuchElementException("The scan has no more rows.");
            }
            return iteratorRows.remove();
        }
    }

    /**
     * Starts fetching the scan's next result. The scan first advances past the previous result if the caller received
     * it.
     */
    private <T> CursorReadFuture<T> startRead(boolean counts, Supplier<CompletableFuture<T>> fetch) {
        if (reader != null && reader.finishAndCheckReceived()) {
            merged = new ArrayList<>(iteratorRows);
            iteratorRows.clear();
            total = null;
            remainingLimit = readerCounts ? 0 : remainingLimit;
        }
        CursorReadFuture<T> next = new CursorReadFuture<>(() -> {});
        reader = next;
        readerCounts = counts;
        CompletableFuture<T> result =
                (fetching.isDone() ? completedVoidFuture() : fetching).thenCompose(ignored -> fetch.get());
        fetching = result;
        result.whenComplete((value, failure) -> {
            if (failure == null) {
                next.completeWithCursorResult(value);
            } else {
                next.completeExceptionally(failure);
            }
        });
        return next;
    }

    /**
     * Fetches the next rows from the shards and appends them to {@link #merged} in key order. The future yields false
     * if no rows are left.
     */
    private CompletableFuture<Boolean> mergeNextRows() {
        return remainingLimit <= 0
                ? CompletableFuture.completedFuture(false)
                : ensureShardCursorsCreated()
                        .thenCompose(ignored -> fillBuffers())
                        .thenApply(ignored -> merged.addAll(drainInKeyOrder()));
    }

    /**
     * Counts the remaining rows, up to the scan's limit, on the nodes, and leaves the scan exhausted. Like the scan
     * itself, the count is not a snapshot: each node counts in chunks, which have the same consistency as pages.
     *
     * @return a future that fails with a {@link KvException} if a shard cannot be counted; the scan then keeps its
     *     position
     * @throws IllegalStateException if the previous read is still pending
     */
    public CompletableFuture<Long> count() {
        return startRead(true, () -> total == null ? countRemainingRows() : CompletableFuture.completedFuture(total));
    }

    private CompletableFuture<Long> countRemainingRows() {
        if (remainingLimit <= 0) {
            return CompletableFuture.completedFuture((long) merged.size());
        }
        return ensureShardCursorsCreated().thenCompose(ignored -> {
            AtomicLong counted = new AtomicLong();
            CompletableFuture<?>[] all = new CompletableFuture<?>[cursors.size()];
            for (int i = 0; i < all.length; i++) {
                counted.addAndGet(cursors.get(i).rows.size());
                all[i] = countShardRows(cursors.get(i).copyWithEmptyBuffer(), counted);
            }
            return CompletableFuture.allOf(all).thenApply(ready -> {
                total = merged.size() + Math.min(counted.get(), remainingLimit);
                return total;
            });
        });
    }

    /** Counts a shard's rows chunk by chunk, until the shard is exhausted or the scan's limit is reached. */
    private CompletableFuture<Void> countShardRows(ShardCursor cursor, AtomicLong counted) {
        if (!cursor.hasMore || counted.get() >= remainingLimit) {
            return completedVoidFuture();
        }
        return (cursor.countInClient ? countRowsInClient(cursor) : countRowsOnServer(cursor)).thenCompose(rows -> {
            counted.addAndGet(rows);
            return countShardRows(cursor, counted);
        });
    }

    private CompletableFuture<Long> countRowsOnServer(ShardCursor cursor) {
        return client.admin()
                .scanPageAsync(cursor.shardId, prefix, cursor.from, Request.Scan.COUNT)
                .handle((result, thrown) -> {
                    if (thrown == null) {
                        trackStalestResult(result);
                        Response.Counted counted = (Response.Counted) result.response();
                        cursor.from = counted.next();
                        cursor.hasMore = cursor.from.length > 0;
                        return counted.rows();
                    }
                    KvException failure = KvClient.failure(thrown);
                    if (failure.code() != KvException.Code.BAD_REQUEST) {
                        throw failure;
                    }
                    cursor.countInClient = true;
                    return 0L;
                });
    }

    private CompletableFuture<Long> countRowsInClient(ShardCursor cursor) {
        return client.admin()
                .scanPageAsync(cursor.shardId, prefix, cursor.from, pageRows)
                .thenApply(page -> {
                    appendPageToCursor(cursor, page);
                    long rows = cursor.rows.size();
                    cursor.rows.clear();
                    return rows;
                });
    }

    /**
     * Fetches all remaining rows, up to the scan's limit, into memory and returns them as one list.
     *
     * @return a future that fails with a {@link KvException} if a page cannot be fetched; the next read then also
     *     returns the rows that were fetched before the failure
     * @throws IllegalStateException if the previous read is still pending
     */
    public CompletableFuture<List<Response.Row>> rest() {
        return startRead(false, this::mergeRemainingRows);
    }

    private CompletableFuture<List<Response.Row>> mergeRemainingRows() {
        return mergeNextRows()
                .thenCompose(found -> found ? mergeRemainingRows() : CompletableFuture.completedFuture(merged));
    }

    private CompletableFuture<Void> ensureShardCursorsCreated() {
        return cursors == null
                ? client.admin().shardMapAsync().thenAccept(this::createShardCursors)
                : completedVoidFuture();
    }

    private void createShardCursors(kvctl.protocol.ShardMap map) {
        int shards = map.shardGroups().length;
        int onlyShardId = selectedShardId >= 0 ? selectedShardId : Shards.forPrefix(prefix, shards);
        cursors = new ArrayList<>();
        for (int shardId = 0; shardId < shards; shardId++) {
            if (onlyShardId < 0 || onlyShardId == shardId) {
                cursors.add(new ShardCursor(shardId, from));
            }
        }
        pageRows = Math.max(MIN_PAGE_ROWS, Math.min(MAX_PAGE_ROWS, PREFETCH_ROWS / Math.max(1, cursors.size())));
    }

    /**
     * Fetches a page for each shard that has no buffered rows, then fetches again any rows that were evicted from the
     * buffer and come next in key order.
     */
    private CompletableFuture<Void> fillBuffers() {
        List<ShardCursor> needed = cursors.stream()
                .filter(cursor -> cursor.rows.isEmpty() && cursor.hasMore && !cursor.hasEvicted)
                .toList();
        return CompletableFuture.allOf(needed.stream().map(this::fetchPage).toArray(CompletableFuture<?>[]::new))
                .thenCompose(ignored -> refetchEvictedRows());
    }

    private CompletableFuture<Void> refetchEvictedRows() {
        ShardCursor evicted = cursorWithLowestEvictedKey();
        return evicted == null
                        || cursors.stream().anyMatch(cursor -> hasBufferedRowBeforeRefetchPosition(cursor, evicted))
                ? completedVoidFuture()
                : fetchPage(evicted).thenCompose(ignored -> refetchEvictedRows());
    }

    private CompletableFuture<Void> fetchPage(ShardCursor cursor) {
        return client.admin()
                .scanPageAsync(cursor.shardId, prefix, cursor.from, (int) Math.min(remainingLimit, pageRows))
                .thenAccept(page -> bufferPageAndEvictExcess(cursor, page));
    }

    /**
     * Buffers a page, and evicts the highest keys if the buffer is then over its limit. Synchronized because pages
     * arrive on the client's thread, or on the caller's if their future is already complete.
     */
    private synchronized void bufferPageAndEvictExcess(ShardCursor cursor, Result page) {
        appendPageToCursor(cursor, page);
        cursor.hasEvicted = false;
        cursor.rows.forEach(row -> bufferedBytes += rowSizeBytes(row));
        while (bufferedBytes > MAX_BUFFERED_BYTES) {
            ShardCursor highest = cursors.stream()
                    .filter(each -> !each.rows.isEmpty())
                    .max((a, b) -> Arrays.compareUnsigned(
                            a.rows.getLast().key(), b.rows.getLast().key()))
                    .orElseThrow();
            Response.Row row = highest.rows.removeLast();
            bufferedBytes -= rowSizeBytes(row);
            highest.from = row.key();
            highest.hasMore = true;
            highest.hasEvicted = true;
        }
    }

    private static int rowSizeBytes(Response.Row row) {
        return row.key().length + row.value().length;
    }

    /**
     * Rows that were dropped from a full buffer must be fetched again. Returns the cursor of the shard whose dropped
     * rows come first in key order, or null if there are none.
     */
    private @Nullable ShardCursor cursorWithLowestEvictedKey() {
        return cursors.stream()
                .filter(cursor -> cursor.hasEvicted)
                .min((a, b) -> Arrays.compareUnsigned(a.from, b.from))
                .orElse(null);
    }

    private static boolean hasBufferedRowBeforeRefetchPosition(ShardCursor cursor, ShardCursor evicted) {
        return !cursor.rows.isEmpty()
                && Arrays.compareUnsigned(cursor.rows.peek().key(), evicted.from) < 0;
    }

    /** Returns the stalest of the non-linearizable pages fetched so far, or null if all pages were linearizable. */
    public @Nullable Result oldest() {
        return oldest;
    }

    private void trackStalestResult(Result result) {
        Response.Relaxed relaxed = result.relaxed();
        if (relaxed != null && (oldest == null || stalenessMs(relaxed) > stalenessMs(oldest.relaxed()))) {
            oldest = result;
        }
    }

    private void appendPageToCursor(ShardCursor cursor, Result result) {
        trackStalestResult(result);
        Response.Page page = (Response.Page) result.response();
        if (page.more() && page.rows().isEmpty()) {
            throw KvException.notAppliedError(
                    KvException.Code.INTERNAL,
                    "Node " + result.node() + " returned an empty page but reported more rows.");
        }
        cursor.rows.addAll(page.rows());
        cursor.hasMore = page.more();
        if (cursor.hasMore) {
            byte[] last = cursor.rows.peekLast().key();
            cursor.from = Arrays.copyOf(last, last.length + 1);
        }
    }

    private static long stalenessMs(Response.Relaxed page) {
        return page.heardMs() < 0 ? Long.MAX_VALUE : page.heardMs();
    }

    /**
     * Removes buffered rows in key order and returns them, stopping as soon as a shard that may have more rows has none
     * buffered.
     */
    private List<Response.Row> drainInKeyOrder() {
        PriorityQueue<ShardCursor> heads = new PriorityQueue<>((a, b) ->
                Arrays.compareUnsigned(a.rows.peek().key(), b.rows.peek().key()));
        for (ShardCursor cursor : cursors) {
            if (!cursor.rows.isEmpty()) {
                heads.add(cursor);
            }
        }
        List<Response.Row> taken = new ArrayList<>();
        ShardCursor evicted = cursorWithLowestEvictedKey();
        while (remainingLimit > 0
                && !heads.isEmpty()
                && (evicted == null || hasBufferedRowBeforeRefetchPosition(heads.peek(), evicted))) {
            ShardCursor cursor = heads.poll();
            bufferedBytes -= rowSizeBytes(cursor.rows.peek());
            taken.add(cursor.rows.poll());
            remainingLimit--;
            if (!cursor.rows.isEmpty()) {
                heads.add(cursor);
            } else if (cursor.hasMore && !cursor.hasEvicted) {
                break;
            }
        }
        return taken;
    }

    private static CompletableFuture<Void> completedVoidFuture() {
        return CompletableFuture.completedFuture(null);
    }
}
