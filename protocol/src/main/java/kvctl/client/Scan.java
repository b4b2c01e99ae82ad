package kvctl.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.PriorityQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;

/**
 * A cursor over the rows of all shards, merged in unsigned key order and fetched on demand. At most one page per shard
 * is held in memory. Instances are created by {@link KvClient#scan}. Only one call to {@link #next} may be pending at a
 * time, and only one thread may use the scan at a time.
 *
 * <p>The scan advances only when the caller receives a result. No row is lost if a read fails, or if a wait on its
 * future times out, is cancelled or is interrupted: the next read continues at the same position.
 */
public final class Scan {
    /** The approximate total number of rows to prefetch across all shards. */
    private static final int ROWS_AHEAD = 2048;

    /**
     * The buffer limit. Above it, the rows with the highest keys are evicted, and fetched again when the merge reaches
     * them.
     */
    private static final int MAX_BUFFERED_BYTES = 16 << 20;

    private static final int PAGE_ROWS_MIN = 16;
    private static final int PAGE_ROWS_MAX = 256;

    private final KvClient client;
    private final byte[] prefix;
    private final byte[] from;
    private long left;
    private List<Part> parts;
    private int pageRows;
    private long bufferedBytes;
    private Result oldest;

    /** Merged rows that the caller has not received yet. */
    private List<Response.Row> merged = new ArrayList<>();

    /** The result of a {@link #count} that the caller has not received yet; null if there is none. */
    private Long total;

    /**
     * Completes when the requests of the latest read have finished. An abandoned read may still have requests in
     * flight, and the next read waits for them.
     */
    private CompletableFuture<?> fetching = done();

    private CursorFuture<?> reader;
    private boolean readerCounts;

    Scan(KvClient client, byte[] prefix, byte[] from, long limit) {
        this.client = client;
        this.prefix = prefix;
        this.from = from;
        this.left = limit;
    }

    /** The scan position and the buffered rows of one shard. */
    private static final class Part {
        final int shardId;
        final ArrayDeque<Response.Row> rows = new ArrayDeque<>();
        byte[] from;
        boolean more = true;

        /** Whether the row with the key {@link #from} was evicted from the buffer and must be fetched again. */
        boolean hasEvicted;

        /**
         * Whether rows must be fetched and counted in the client, because the shard's node runs a release that cannot
         * count them.
         */
        boolean byRows;

        Part(int shardId, byte[] from) {
            this.shardId = shardId;
            this.from = from;
        }

        /** Returns a shard cursor with an empty buffer, positioned after the rows that this cursor has buffered. */
        Part remainder() {
            Part rest = new Part(shardId, from);
            rest.more = more;
            return rest;
        }
    }

    /** Returns the next batch of rows. The batch is empty only if the scan is exhausted or has reached its limit. */
    public CompletableFuture<List<Response.Row>> next() {
        return read(false, () -> (merged.isEmpty() ? mergeMore() : done()).thenApply(ignored -> merged));
    }

    /** Moves past the previous result if the caller received it, and starts the next read. */
    private <T> CompletableFuture<T> read(boolean counts, Supplier<CompletableFuture<T>> fetch) {
        if (reader != null && reader.retire()) {
            merged = new ArrayList<>();
            total = null;
            left = readerCounts ? 0 : left;
        }
        CursorFuture<T> next = new CursorFuture<>(() -> {});
        reader = next;
        readerCounts = counts;
        CompletableFuture<T> result = (fetching.isDone() ? done() : fetching).thenCompose(ignored -> fetch.get());
        fetching = result;
        result.whenComplete((value, failure) -> {
            if (failure == null) {
                next.offer(value);
            } else {
                next.completeExceptionally(failure);
            }
        });
        return next;
    }

    /** Adds the next rows to {@link #merged}, and completes with false if there are none. */
    private CompletableFuture<Boolean> mergeMore() {
        return left <= 0
                ? CompletableFuture.completedFuture(false)
                : begun().thenCompose(nothing -> fill()).thenApply(nothing -> merged.addAll(take()));
    }

    /**
     * Counts the remaining rows on the nodes, and leaves the scan exhausted. Like the scan itself, the count is not a
     * snapshot: each node counts in chunks, which have the same consistency as pages.
     */
    public CompletableFuture<Long> count() {
        return read(true, () -> total == null ? countRemaining() : CompletableFuture.completedFuture(total));
    }

    private CompletableFuture<Long> countRemaining() {
        if (left <= 0) {
            return CompletableFuture.completedFuture((long) merged.size());
        }
        return begun().thenCompose(nothing -> {
            AtomicLong counted = new AtomicLong();
            CompletableFuture<?>[] all = new CompletableFuture<?>[parts.size()];
            for (int i = 0; i < all.length; i++) {
                counted.addAndGet(parts.get(i).rows.size());
                all[i] = count(parts.get(i).remainder(), counted);
            }
            return CompletableFuture.allOf(all).thenApply(ready -> {
                total = merged.size() + Math.min(counted.get(), left);
                return total;
            });
        });
    }

    /** Counts a shard's rows chunk by chunk, until the shard is exhausted or the scan's limit is reached. */
    private CompletableFuture<Void> count(Part part, AtomicLong counted) {
        if (!part.more || counted.get() >= left) {
            return done();
        }
        return (part.byRows ? countRows(part) : countThere(part)).thenCompose(rows -> {
            counted.addAndGet(rows);
            return count(part, counted);
        });
    }

    private CompletableFuture<Long> countThere(Part part) {
        return client.pageAsync(part.shardId, prefix, part.from, Request.Scan.COUNT)
                .handle((result, thrown) -> {
                    if (thrown == null) {
                        note(result);
                        Response.Counted counted = (Response.Counted) result.response();
                        part.from = counted.next();
                        part.more = part.from.length > 0;
                        return counted.rows();
                    }
                    KvException failure = KvClient.failure(thrown);
                    if (failure.code() != KvException.Code.BAD_REQUEST) {
                        throw failure;
                    }
                    part.byRows = true;
                    return 0L;
                });
    }

    private CompletableFuture<Long> countRows(Part part) {
        return client.pageAsync(part.shardId, prefix, part.from, pageRows).thenApply(page -> {
            put(part, page);
            long rows = part.rows.size();
            part.rows.clear();
            return rows;
        });
    }

    /** Fetches all remaining rows into memory and returns them as one list. */
    public CompletableFuture<List<Response.Row>> rest() {
        return read(false, this::mergeAll);
    }

    private CompletableFuture<List<Response.Row>> mergeAll() {
        return mergeMore().thenCompose(found -> found ? mergeAll() : CompletableFuture.completedFuture(merged));
    }

    private CompletableFuture<Void> begun() {
        return parts == null ? client.mapAsync().thenAccept(this::begin) : done();
    }

    private void begin(kvctl.protocol.ShardMap map) {
        int shards = map.shardGroups().length;
        int only = Shards.ofPrefix(prefix, shards);
        parts = new ArrayList<>();
        for (int shardId = 0; shardId < shards; shardId++) {
            if (only < 0 || only == shardId) {
                parts.add(new Part(shardId, from));
            }
        }
        pageRows = Math.max(PAGE_ROWS_MIN, Math.min(PAGE_ROWS_MAX, ROWS_AHEAD / parts.size()));
    }

    /** Fetches a page for each shard whose next key is unknown, and then the evicted rows that come next. */
    private CompletableFuture<Void> fill() {
        List<Part> needed = parts.stream()
                .filter(part -> part.rows.isEmpty() && part.more && !part.hasEvicted)
                .toList();
        return CompletableFuture.allOf(needed.stream().map(this::fetchPage).toArray(CompletableFuture<?>[]::new))
                .thenCompose(nothing -> fetchEvicted());
    }

    private CompletableFuture<Void> fetchEvicted() {
        Part evicted = firstEvicted();
        return evicted == null || parts.stream().anyMatch(part -> hasRowBefore(part, evicted))
                ? done()
                : fetchPage(evicted).thenCompose(nothing -> fetchEvicted());
    }

    private CompletableFuture<Void> fetchPage(Part part) {
        return client.pageAsync(part.shardId, prefix, part.from, (int) Math.min(left, pageRows))
                .thenAccept(page -> buffer(part, page));
    }

    /**
     * Buffers a page, and evicts the highest keys if the buffer is then over its limit. Synchronized because pages
     * arrive on the client's thread, or on the caller's if their future is already complete.
     */
    private synchronized void buffer(Part part, Result page) {
        put(part, page);
        part.hasEvicted = false;
        part.rows.forEach(row -> bufferedBytes += bytes(row));
        while (bufferedBytes > MAX_BUFFERED_BYTES) {
            Part highest = parts.stream()
                    .filter(each -> !each.rows.isEmpty())
                    .max((a, b) -> Arrays.compareUnsigned(
                            a.rows.getLast().key(), b.rows.getLast().key()))
                    .orElseThrow();
            Response.Row row = highest.rows.removeLast();
            bufferedBytes -= bytes(row);
            highest.from = row.key();
            highest.more = true;
            highest.hasEvicted = true;
        }
    }

    private static int bytes(Response.Row row) {
        return row.key().length + row.value().length;
    }

    /** Returns the shard cursor with the lowest evicted key, or null if no row is evicted. */
    private Part firstEvicted() {
        return parts.stream()
                .filter(part -> part.hasEvicted)
                .min((a, b) -> Arrays.compareUnsigned(a.from, b.from))
                .orElse(null);
    }

    private static boolean hasRowBefore(Part part, Part evicted) {
        return !part.rows.isEmpty() && Arrays.compareUnsigned(part.rows.peek().key(), evicted.from) < 0;
    }

    /** Returns the stalest of the non-linearizable pages fetched so far, or null if all pages were linearizable. */
    public Result oldest() {
        return oldest;
    }

    private void note(Result result) {
        Response.Relaxed relaxed = result.relaxed();
        if (relaxed != null && (oldest == null || age(relaxed) > age(oldest.relaxed()))) {
            oldest = result;
        }
    }

    private void put(Part part, Result result) {
        note(result);
        Response.Page page = (Response.Page) result.response();
        if (page.more() && page.rows().isEmpty()) {
            throw KvException.definite(
                    KvException.Code.INTERNAL, "Node " + result.node() + " gave an empty page and says there is more.");
        }
        part.rows.addAll(page.rows());
        part.more = page.more();
        if (part.more) {
            byte[] last = part.rows.peekLast().key();
            part.from = Arrays.copyOf(last, last.length + 1);
        }
    }

    private static long age(Response.Relaxed page) {
        return page.heardMs() < 0 ? Long.MAX_VALUE : page.heardMs();
    }

    /**
     * Removes buffered rows in key order and returns them, stopping as soon as a shard that may have more rows has none
     * buffered.
     */
    private List<Response.Row> take() {
        PriorityQueue<Part> heads = new PriorityQueue<>((a, b) ->
                Arrays.compareUnsigned(a.rows.peek().key(), b.rows.peek().key()));
        for (Part part : parts) {
            if (!part.rows.isEmpty()) {
                heads.add(part);
            }
        }
        List<Response.Row> taken = new ArrayList<>();
        Part evicted = firstEvicted();
        while (left > 0 && !heads.isEmpty() && (evicted == null || hasRowBefore(heads.peek(), evicted))) {
            Part part = heads.poll();
            bufferedBytes -= bytes(part.rows.peek());
            taken.add(part.rows.poll());
            left--;
            if (!part.rows.isEmpty()) {
                heads.add(part);
            } else if (part.more && !part.hasEvicted) {
                break;
            }
        }
        return taken;
    }

    private static CompletableFuture<Void> done() {
        return CompletableFuture.completedFuture(null);
    }
}
