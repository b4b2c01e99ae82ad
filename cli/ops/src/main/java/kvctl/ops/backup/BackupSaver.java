package kvctl.ops.backup;

import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import kvctl.client.KvException;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.cluster.view.ClusterState;
import kvctl.ops.ClusterConnection;
import kvctl.ops.KeyProgress;
import kvctl.ops.OperationContext;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Response;
import kvctl.protocol.SavedSessions;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** Reads a snapshot of each shard from running nodes and writes it to a backup. An instance writes one backup. */
public final class BackupSaver {
    /** The maximum number of attempts to back up one shard. Attempts are {@code RETRY_DELAY_MS} apart. */
    private static final int MAX_SHARD_ATTEMPTS = 20;

    private static final long RETRY_DELAY_MS = 500;

    private final OperationContext context;
    private final ClusterConnection connection;
    private final List<Integer> fromNodeIds;
    private final boolean allowsPartial;
    private final long leaderWaitMs;
    private final long totalKeys;
    private final KeyProgress progress;
    private final SnapshotPrefetcher snapshots;
    private final int shardCount;

    /** Null in an ordinary backup, which reads each shard from its leader. */
    private @Nullable BackupSources sources;

    /** The source of the latest request for each shard. */
    private final Map<Integer, BackupSources.Source> sourceByShard = new TreeMap<>();

    private long savedKeys;

    /**
     * Chooses the sources of a backup.
     *
     * @param fromNodeIds the nodes whose groups are read even without a leader
     * @param allowsPartial whether to leave out the shards of which no responding node has a copy
     * @param leaderWaitMs how long to wait for the leader of a shard
     */
    public BackupSaver(
            OperationContext context,
            ClusterState view,
            List<Integer> fromNodeIds,
            boolean allowsPartial,
            long leaderWaitMs) {
        this.leaderWaitMs = leaderWaitMs;
        this.context = context;
        this.connection = context.connection();
        this.fromNodeIds = fromNodeIds;
        this.allowsPartial = allowsPartial;
        this.sources = allowsPartial || !fromNodeIds.isEmpty() ? findSources(view) : null;
        this.shardCount = view.map().shardGroups().length;
        totalKeys = view.nodes().stream()
                .filter(ClusterState.Node::isUp)
                .flatMap(node -> node.status().replicas().stream())
                .collect(Collectors.toMap(NodeStatus.Replica::groupId, NodeStatus.Replica::keys, Math::max))
                .values()
                .stream()
                .mapToLong(keys -> keys)
                .sum();
        progress = new KeyProgress(context, "saved");
        snapshots = new SnapshotPrefetcher(
                connection,
                shardCount,
                this::isOmitted,
                this::requestFirstPage,
                () -> context.clock().nowNs() / 1_000_000);
    }

    private BackupSources findSources(ClusterState view) {
        return new BackupSources(
                view,
                fromNodeIds,
                id -> connection.sendAndAwait(client -> client.admin().shardsAsync(id)));
    }

    /** Writes the header and all shards, but not the end marker. */
    public void save(BackupWriter out) throws IOException {
        if (sources != null) {
            sources.describeUnappliedEntries().forEach(context.listener()::warning);
        }
        String cluster = connection.fetchShardMap().clusterId();
        long lifetimeId = connection.lifetimeId();
        out.writeHeader(cluster, lifetimeId, shardCount);
        for (int shard = 0; shard < shardCount; shard++) {
            savedKeys += saveShardWithRetries(shard, out);
        }
        if (lifetimeId != 0 && lifetimeId != connection.lifetimeId()) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "The backup failed, because another cluster called '" + cluster + "' replaced this one meanwhile.",
                    "run the command again to save the new cluster");
        }
    }

    /**
     * Backs up one shard and returns the number of its keys. If the node that holds the shard's snapshot fails, the
     * shard is backed up again from its first key.
     */
    private long saveShardWithRetries(int shard, BackupWriter out) throws IOException {
        for (int attempt = 1; ; attempt++) {
            Result firstPage = openSnapshot(shard);
            if (firstPage == null) {
                out.write(new BackupBlock.MissingShard(shard));
                return 0;
            }
            try {
                return saveShard(shard, firstPage, out);
            } catch (KvException e) {
                if (!e.code().retryable() || attempt == MAX_SHARD_ATTEMPTS) {
                    throw e;
                } else if (e.code() == KvException.Code.CONFLICT) {
                    context.listener().note("Saving shard " + shard + " again. " + e.getMessage());
                }
            }
            context.cancellation().sleep(RETRY_DELAY_MS);
        }
    }

    private boolean isOmitted(int shard) {
        return allowsPartial && sources.isLost(shard);
    }

    /**
     * Returns the first page of a shard's snapshot, or null if the shard is left out. This waits for an election.
     */
    private @Nullable Result openSnapshot(int shard) {
        return context.cancellation()
                .retry(leaderWaitMs, RETRY_DELAY_MS, ClusterConnection::isRetryable, last -> tryOpenSnapshot(shard));
    }

    private @Nullable Result tryOpenSnapshot(int shard) {
        try {
            return isOmitted(shard) ? null : snapshots.awaitFirstPage(shard);
        } catch (KvException e) {
            if (sources == null || !e.code().retryable()) {
                throw e;
            }
            // The shard may have moved, or its node may have failed, since the sources were chosen.
            sources = findSources(connection.fetchClusterStateWithFullTimeout());
            BackupSources.Source source = sources.select(shard);
            if (isOmitted(shard)) {
                return null;
            } else if (!source.equals(sourceByShard.get(shard))) {
                return snapshots.awaitFirstPage(shard);
            } else if (!source.isFrozen() || e.code() != KvException.Code.NO_LEADER) {
                throw e;
            }
            reportRefusedFrozenCopy(shard, connection.shardMap().nodeName(source.nodeId()), e);
            return null;
        }
    }

    /** Fails because a node refuses to read the only copy of a shard, or only warns if the backup may be partial. */
    private void reportRefusedFrozenCopy(int shard, String node, KvException refusal) {
        String problem = node + " cannot read its frozen copy of shard " + shard + ": it has begun to delete the copy.";
        if (!allowsPartial) {
            throw new UserException(
                    ExitCode.of(refusal.code().exitCode()), problem, "add --partial to save the other shards", refusal);
        }
        context.listener().warning(problem);
    }

    private CompletableFuture<Result> requestFirstPage(int shard) {
        BackupSources.Source source = sources == null ? BackupSources.Source.LEADER : sources.select(shard);
        sourceByShard.put(shard, source);
        Reads reads = source.isStale() ? Reads.STALE : null;
        return connection
                .client()
                .with(reads)
                .admin()
                .sessionPageAsync(shard, source.nodeId(), 0, SavedSessions.Id.ZERO);
    }

    /** Saves the client sessions of a shard, and returns the first page of its keys. */
    private Response.ViewPage saveSessions(int shard, Result first, BackupWriter out) throws IOException {
        Response.SessionPage page = (Response.SessionPage) first.response();
        out.writeSessions(page.saved());
        while (page.hasMoreSessions()) {
            long viewId = page.keys().viewId();
            SavedSessions.Id last = page.saved().sessions().getLast().id();
            page = (Response.SessionPage) connection
                    .sendAndAwait(client -> client.admin().sessionPageAsync(shard, first.nodeId(), viewId, last))
                    .response();
            out.writeSessions(page.saved());
        }
        return page.keys();
    }

    private long saveShard(int shard, Result first, BackupWriter out) throws IOException {
        out.write(new BackupBlock.ShardStart(
                shard, SnapshotPrefetcher.keysOf(first).page().shardVersion()));
        Response.ViewPage view = saveSessions(shard, first, out);
        long keys = 0;
        while (true) {
            List<Response.Row> rows = view.page().rows();
            out.write(new BackupBlock.Rows(rows));
            keys += rows.size();
            progress.update(savedKeys + keys, totalKeys);
            if (!view.page().more()) {
                String incompleteSource = sourceByShard.get(shard).incompleteSource();
                if (incompleteSource != null) {
                    out.write(new BackupBlock.IncompleteShard(shard, incompleteSource));
                }
                return keys;
            }
            long viewId = view.viewId();
            byte[] last = rows.getLast().key();
            byte[] next = Arrays.copyOf(last, last.length + 1);
            view = (Response.ViewPage) connection
                    .sendAndAwait(client -> client.admin().snapshotPageAsync(shard, first.nodeId(), viewId, next))
                    .response();
        }
    }
}
