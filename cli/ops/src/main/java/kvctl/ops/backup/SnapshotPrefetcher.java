package kvctl.ops.backup;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.ops.ClusterConnection;
import kvctl.protocol.Response;

/**
 * Opens the snapshots of a backup's shards in ascending order. After a shard that fits in one page, it requests the next
 * ones ahead of time, so that a backup of many small shards does not wait for a round trip for each of them.
 */
final class SnapshotPrefetcher {
    /** A node holds eight snapshots open, which leaves enough for a second backup. */
    private static final int MAX_PREFETCHED_SHARDS = 4;

    /** A node closes a snapshot that has not been read for a minute. */
    private static final long MAX_AGE_MS = 30_000;

    private final ClusterConnection connection;
    private final int shardCount;
    private final IntPredicate isOmitted;
    private final IntFunction<CompletableFuture<Result>> requestFirstPage;
    private final LongSupplier nowMs;
    private final Map<Integer, Prefetch> prefetches = new HashMap<>();

    private record Prefetch(CompletableFuture<Result> firstPage, long requestedMs) {}

    SnapshotPrefetcher(
            ClusterConnection connection,
            int shardCount,
            IntPredicate isOmitted,
            IntFunction<CompletableFuture<Result>> requestFirstPage,
            LongSupplier nowMs) {
        this.connection = connection;
        this.shardCount = shardCount;
        this.isOmitted = isOmitted;
        this.requestFirstPage = requestFirstPage;
        this.nowMs = nowMs;
    }

    /**
     * Returns the first page of a snapshot of the shard. A second call for the same shard opens a new snapshot.
     *
     * @throws KvException if the snapshot cannot be opened
     */
    Result awaitFirstPage(int shard) {
        Prefetch prefetch = prefetches.remove(shard);
        boolean isUsable = prefetch != null && nowMs.getAsLong() - prefetch.requestedMs < MAX_AGE_MS;
        Result first = connection.await(isUsable ? prefetch.firstPage : requestFirstPage.apply(shard));
        if (!keysOf(first).page().more()) {
            for (int next = shard + 1; next < shardCount && next <= shard + MAX_PREFETCHED_SHARDS; next++) {
                if (!isOmitted.test(next)) {
                    prefetches.computeIfAbsent(next, id -> new Prefetch(requestFirstPage.apply(id), nowMs.getAsLong()));
                }
            }
        }
        return first;
    }

    /** Returns the keys in the first page of a snapshot. */
    static Response.ViewPage keysOf(Result firstPage) {
        return ((Response.SessionPage) firstPage.response()).keys();
    }
}
