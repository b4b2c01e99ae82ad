package kvctl.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.client.CallSubmitter.SpareNode;
import kvctl.net.ScanBufferLimit;
import kvctl.protocol.Freshness;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the pages of a {@link Scan} and merges them in key order. The shards of a group share one cursor, because
 * their node merges them. A cursor is split when some of its shards turn out to have migrated, and into single shards
 * if its node cannot merge them.
 *
 * <p>The pages of a long scan grow, so that small rows do not cost a round trip for every hundred kilobytes.
 *
 * <p>A busy leader may name a follower for its group's next pages. They are linearizable there too.
 *
 * <p>Only one operation may be pending. Its pages arrive on the client's thread, or on the caller's if their future is
 * already complete, so the methods that buffer them are synchronized.
 */
final class ScanMerger {
    /** The approximate total number of rows to prefetch across all shards, before the pages grow. */
    private static final int PREFETCH_ROWS = 2048;

    private static final int DEFAULT_MAX_BUFFERED_BYTES = 16 << 20;

    private static final int MIN_PAGE_ROWS = 16;
    private static final int MAX_PAGE_ROWS_PER_SHARD = 256;

    private static final int ROW_OVERHEAD_BYTES = 100;

    /** A first page exceeds its expected share by this many standard deviations, so that it rarely needs a second. */
    private static final double MARGIN_DEVIATIONS = 1.5;

    /** The time for which a leader's recommendation of a follower holds. */
    private static final long SPARE_NODE_MS = 2_000;

    private static final Comparator<byte[]> KEY_ORDER = Arrays::compareUnsigned;

    private final KvClient client;
    private final byte[] prefix;
    private final byte[] from;

    /** The only shard to read, or -1 to read every shard that can contain the prefix. */
    private final int selectedShardId;

    /** Above this size, the rows with the highest keys are evicted, and fetched again when the merge reaches them. */
    private final int maxBufferedBytes;

    private long remainingLimit;
    private @Nullable List<Cursor> cursors;
    private int shardCount;
    private long bufferedBytes;
    private long returnedRows;
    private long returnedBytes;

    private volatile int maxPageRows = Integer.MAX_VALUE;
    private @Nullable Result stalest;

    /** The lifetime id of the cluster that served the first page, or 0 if it is not known. */
    private long lifetimeId;

    /** The position and the buffered rows of one or more shards. */
    private static final class Cursor {
        final ArrayDeque<Response.Row> rows = new ArrayDeque<>();
        List<Integer> shardIds;

        /** A lower bound on the keys that have not been fetched. All buffered keys are below it. */
        byte[] from;

        boolean hasMore = true;
        boolean hasFetched;

        /** Whether the row with the key {@link #from} was evicted from the buffer. */
        boolean hasEvicted;

        Cursor(List<Integer> shardIds, byte[] from) {
            this.shardIds = shardIds;
            this.from = from;
        }
    }

    ScanMerger(KvClient client, int selectedShardId, byte[] prefix, byte[] from, long limit) {
        this.client = client;
        this.selectedShardId = selectedShardId;
        this.prefix = prefix;
        this.from = from;
        this.remainingLimit = limit;
        this.maxBufferedBytes = client.calls.transport instanceof ScanBufferLimit custom
                ? custom.maxScanBufferBytes()
                : DEFAULT_MAX_BUFFERED_BYTES;
    }

    /** Returns the stalest of the non-linearizable pages fetched so far, or null if all pages were linearizable. */
    @Nullable
    Result stalestResult() {
        return stalest;
    }

    void limitPageRows(int maxRows) {
        maxPageRows = maxRows;
    }

    void skipRemainingRows() {
        remainingLimit = 0;
    }

    /** Removes and returns the next rows in key order. The list is empty only at the end of the scan. */
    CompletableFuture<List<Response.Row>> nextRows() {
        if (remainingLimit <= 0) {
            return CompletableFuture.completedFuture(List.of());
        }
        if (cursors == null) {
            ShardMap cached = client.calls.dispatcher.shardMap();
            if (cached == null) {
                return ensureCursorsCreated().thenCompose(ignored -> nextRows());
            }
            createCursors(cached);
        }
        Cursor lowest = cursors.stream()
                .filter(cursor -> cursor.hasMore)
                .min(Comparator.comparing(cursor -> cursor.from, KEY_ORDER))
                .orElse(null);
        List<Response.Row> rows = drainRowsBelow(lowest == null ? null : lowest.from);
        if (!rows.isEmpty() || lowest == null) {
            return CompletableFuture.completedFuture(rows);
        }
        List<Cursor> empty = cursors.stream()
                .filter(cursor -> cursor == lowest || cursor.hasMore && cursor.rows.isEmpty() && !cursor.hasEvicted)
                .toList();
        return CompletableFuture.allOf(empty.stream().map(this::fetchPage).toArray(CompletableFuture<?>[]::new))
                .thenCompose(ignored -> nextRows());
    }

    private CompletableFuture<Void> ensureCursorsCreated() {
        return cursors == null
                ? client.admin().shardMapAsync().thenAccept(this::createCursors)
                : CompletableFuture.completedFuture(null);
    }

    private void createCursors(ShardMap map) {
        int[] owners = map.shardGroups();
        int onlyShardId = selectedShardId >= 0 ? selectedShardId : Shards.forPrefix(prefix, owners.length);
        Reads reads = client.calls.reads;
        boolean canMerge = !map.isOfPrograms() && (reads == null || reads.level() == Freshness.Level.LINEARIZABLE);
        Map<Integer, Cursor> cursorByGroup = new TreeMap<>();
        cursors = new ArrayList<>();
        for (int shardId = 0; shardId < owners.length; shardId++) {
            if (onlyShardId < 0 || onlyShardId == shardId) {
                Cursor cursor = canMerge ? cursorByGroup.get(owners[shardId]) : null;
                if (cursor == null || cursor.shardIds.size() == Request.MergedScan.MAX_SHARDS) {
                    cursor = new Cursor(new ArrayList<>(), from);
                    cursorByGroup.put(owners[shardId], cursor);
                    cursors.add(cursor);
                }
                cursor.shardIds.add(shardId);
                shardCount++;
            }
        }
    }

    /** Removes the buffered rows below a key, or all of them if it is null, and returns them in key order. */
    private List<Response.Row> drainRowsBelow(byte @Nullable [] end) {
        PriorityQueue<Cursor> heads = new PriorityQueue<>(
                Comparator.comparing(cursor -> cursor.rows.element().key(), KEY_ORDER));
        cursors.stream().filter(cursor -> !cursor.rows.isEmpty()).forEach(heads::add);
        List<Response.Row> taken = new ArrayList<>();
        while (remainingLimit > 0
                && !heads.isEmpty()
                && (end == null
                        || KEY_ORDER.compare(heads.element().rows.element().key(), end) < 0)) {
            Cursor cursor = heads.remove();
            bufferedBytes -= sizeBytes(cursor.rows.element());
            returnedBytes += sizeBytes(cursor.rows.element());
            taken.add(cursor.rows.remove());
            remainingLimit--;
            returnedRows++;
            if (!cursor.rows.isEmpty()) {
                heads.add(cursor);
            }
        }
        return taken;
    }

    // ---- fetching

    /**
     * Returns the size of a cursor's next page. Keys are hashed, so the number of a scan's rows in the cursor's shards
     * has a binomial distribution. If that estimate was too low once, the keys may share a hash tag.
     */
    private int choosePageRows(Cursor cursor) {
        double share = (double) cursor.shardIds.size() / shardCount;
        double expected = share * remainingLimit;
        double wanted = cursor.hasFetched
                ? (double) remainingLimit
                : Math.ceil(expected + MARGIN_DEVIATIONS * Math.sqrt(expected * (1 - share)));
        int maxRows = Math.min(Limits.MAX_PAGE_ROWS, MAX_PAGE_ROWS_PER_SHARD * cursor.shardIds.size());
        double prefetched = Math.max(MIN_PAGE_ROWS, Math.min(maxRows, share * PREFETCH_ROWS));
        double grown = Math.min(prefetched * pageGrowth(), Limits.MAX_BULK_PAGE_ROWS);
        return (int) Math.min((double) remainingLimit, Math.min(wanted, grown));
    }

    /**
     * Returns the factor by which pages have grown. A scan prefetches about as many rows as it has returned, until they
     * fill half of its buffer.
     */
    private long pageGrowth() {
        long meanRowBytes = ROW_OVERHEAD_BYTES + returnedBytes / Math.max(1, returnedRows);
        return Math.max(1, Math.min(PREFETCH_ROWS + returnedRows, maxBufferedBytes / 2 / meanRowBytes) / PREFETCH_ROWS);
    }

    private CompletableFuture<Void> fetchPage(Cursor cursor) {
        int rows = Math.min(maxPageRows, choosePageRows(cursor));
        boolean isMerged = cursor.shardIds.size() > 1;
        CompletableFuture<Result> response = isMerged
                ? requestMergedPage(cursor, rows)
                : client.admin().scanPageAsync(cursor.shardIds.get(0), prefix, cursor.from, rows);
        return response.handle((result, thrown) -> {
            requireSameCluster(thrown == null);
            if (thrown != null) {
                splitOrRethrow(cursor, KvClient.failure(thrown));
            } else if (isMerged) {
                bufferMergedPage(cursor, (Response.MergedPage) result.response());
            } else {
                bufferRows(cursor, ((Response.Page) result.response()).rows(), findNextKey(result));
            }
            return null;
        });
    }

    /** Keeps a scan from returning the rows of two clusters, of which one has replaced the other. */
    private synchronized void requireSameCluster(boolean hasReceivedPage) {
        long currentId = client.calls.dispatcher.lifetimeId();
        if (lifetimeId != 0 && lifetimeId != currentId) {
            throw ClientErrors.clusterReplacedError("The scan");
        }
        lifetimeId = hasReceivedPage ? currentId : lifetimeId;
    }

    private CompletableFuture<Result> requestMergedPage(Cursor cursor, int rows) {
        Request request = new Request.MergedScan(cursor.shardIds, prefix, cursor.from, rows);
        Call.Builder builder = new Call.Builder("scan", tag -> request);
        builder.shardId = cursor.shardIds.get(0);
        builder.reads = client.calls.reads;
        SpareNode spare = client.calls.spareNodes.get(builder.shardId);
        if (builder.reads != null && builder.reads.allowsFollowerReads()) {
            client.calls.applyReadOptions(builder);
        } else if (spare != null && client.calls.transport.nowMs() < spare.untilMs()) {
            builder.preferredNodeId = spare.nodeId();
            builder.isRead = true;
            builder.reads = Reads.LINEARIZABLE.from(Reads.EACH);
        }
        return client.calls.startCallIfDecodable(request, builder);
    }

    /**
     * Falls back to single shards if a node refuses to merge them. A node whose default reads are not linearizable merges
     * shards only for a scan that is explicitly linearizable.
     */
    private synchronized void splitOrRethrow(Cursor cursor, KvException failure) {
        if (cursor.shardIds.size() > 1 && failure.code() == KvException.Code.BAD_REQUEST) {
            cursors.remove(cursor);
            cursor.shardIds.forEach(shardId -> cursors.add(new Cursor(List.of(shardId), cursor.from)));
        } else {
            throw failure;
        }
    }

    private synchronized void bufferMergedPage(Cursor cursor, Response.MergedPage page) {
        if (page.spareNodeId() != 0) {
            client.calls.spareNodes.put(
                    cursor.shardIds.get(0),
                    new SpareNode(page.spareNodeId(), client.calls.transport.nowMs() + SPARE_NODE_MS));
        }
        if (page.shardVersions().contains(Response.MergedPage.NOT_SERVED)) {
            List<Integer> served = new ArrayList<>();
            List<Integer> migrated = new ArrayList<>();
            for (int i = 0; i < cursor.shardIds.size(); i++) {
                boolean isServed = page.shardVersions().get(i) != Response.MergedPage.NOT_SERVED;
                (isServed ? served : migrated).add(cursor.shardIds.get(i));
            }
            cursors.add(new Cursor(migrated, cursor.from));
            cursor.shardIds = served;
            client.admin().shardMapAsync(); // Updates the cached map, so that later scans need no split.
        }
        bufferRows(cursor, page.rows(), page.next());
    }

    /** Returns the key at which the page after that of a single shard starts, or an empty key if there is none. */
    private byte[] findNextKey(Result result) {
        trackStalestResult(result);
        Response.Page page = (Response.Page) result.response();
        if (!page.more()) {
            return new byte[0];
        }
        if (page.rows().isEmpty()) {
            throw KvException.notAppliedError(
                    KvException.Code.INTERNAL,
                    "Node " + result.node() + " returned an empty page but reported more rows.");
        }
        byte[] last = page.rows().getLast().key();
        return Arrays.copyOf(last, last.length + 1);
    }

    /** Buffers a page, and evicts the highest keys if the buffer is then over its limit. */
    private synchronized void bufferRows(Cursor cursor, List<Response.Row> rows, byte[] nextKey) {
        cursor.rows.addAll(rows);
        cursor.from = nextKey;
        cursor.hasMore = nextKey.length > 0;
        cursor.hasFetched = true;
        cursor.hasEvicted = false;
        rows.forEach(row -> bufferedBytes += sizeBytes(row));
        while (bufferedBytes > maxBufferedBytes) {
            Cursor highest = cursors.stream()
                    .filter(each -> !each.rows.isEmpty())
                    .max(Comparator.comparing(each -> each.rows.getLast().key(), KEY_ORDER))
                    .orElseThrow();
            Response.Row row = highest.rows.removeLast();
            bufferedBytes -= sizeBytes(row);
            highest.from = row.key();
            highest.hasMore = true;
            highest.hasEvicted = true;
        }
    }

    private static int sizeBytes(Response.Row row) {
        return row.key().length + row.value().length;
    }

    private synchronized void trackStalestResult(Result result) {
        Response.WeakRead relaxed = result.relaxed();
        if (relaxed != null && (stalest == null || stalenessMs(relaxed) > stalenessMs(stalest.relaxed()))) {
            stalest = result;
        }
    }

    private static long stalenessMs(Response.WeakRead page) {
        return page.heardMs() < 0 ? Long.MAX_VALUE : page.heardMs();
    }

    // ---- counting

    /** Counts the rows that {@link #nextRows} has yet to return, without changing the position. */
    CompletableFuture<Long> countRemainingRows() {
        if (remainingLimit <= 0) {
            return CompletableFuture.completedFuture(0L);
        }
        return ensureCursorsCreated().thenCompose(ignored -> {
            AtomicLong counted = new AtomicLong();
            Map<Integer, byte[]> positions = new TreeMap<>();
            for (Cursor cursor : cursors) {
                counted.addAndGet(cursor.rows.size());
                if (cursor.hasMore) {
                    cursor.shardIds.forEach(shardId -> positions.put(shardId, cursor.from));
                }
            }
            return CompletableFuture.allOf(positions.entrySet().stream()
                            .map(each -> countShard(each.getKey(), each.getValue(), counted))
                            .toArray(CompletableFuture<?>[]::new))
                    .thenApply(ready -> Math.min(counted.get(), remainingLimit));
        });
    }

    /** Counts a shard's rows chunk by chunk, until the shard is exhausted or the scan's limit is reached. */
    private CompletableFuture<Void> countShard(int shardId, byte[] start, AtomicLong counted) {
        if (counted.get() >= remainingLimit) {
            return CompletableFuture.completedFuture(null);
        }
        return client.admin()
                .scanPageAsync(shardId, prefix, start, Request.Scan.COUNT)
                .handle((result, thrown) -> {
                    requireSameCluster(thrown == null);
                    if (thrown != null) {
                        throw KvClient.failure(thrown);
                    }
                    trackStalestResult(result);
                    Response.Counted chunk = (Response.Counted) result.response();
                    counted.addAndGet(chunk.rows());
                    return chunk.next().length == 0
                            ? CompletableFuture.<Void>completedFuture(null)
                            : countShard(shardId, chunk.next(), counted);
                })
                .thenCompose(rest -> rest);
    }
}
