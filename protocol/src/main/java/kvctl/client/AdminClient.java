package kvctl.client;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.protocol.Change;
import kvctl.protocol.EntryText;
import kvctl.protocol.HostHealth;
import kvctl.protocol.Internal;
import kvctl.protocol.MemoryUsage;
import kvctl.protocol.MigrationStatus;
import kvctl.protocol.NodeDiagnostics;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.SavedSessions;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import org.jspecify.annotations.Nullable;

/**
 * Cluster administration, diagnostics, and access to individual shards. {@link KvClient#admin} returns an instance,
 * which uses that client's connections and options and does not need to be closed. This class is thread-safe.
 *
 * <p>A future fails with a {@link KvException}, and {@link KvClient#await} waits for one. A request to a specific node
 * does not fail over to another node. It fails immediately if the node is unreachable.
 * An argument that the protocol cannot represent, such as a negative shard id, fails with
 * {@code BAD_REQUEST}. A {@code timeout} argument can only shorten the client's request timeout.
 */
public final class AdminClient {
    private final KvClient client;
    private final CallSubmitter calls;

    AdminClient(KvClient client) {
        this.client = client;
        this.calls = client.calls;
    }

    /** Returns the id that changes when the client moves to another cluster with the same name, or 0 if it is unknown. */
    @Internal
    public long lifetimeId() {
        return calls.dispatcher.lifetimeId();
    }

    /**
     * Fetches the shard map, but settles for the last one that the client has received if that takes longer than
     * {@code patience}. A node sends its map in the handshake even while it waits for its disk.
     */
    @Internal
    public CompletableFuture<ShardMap> shardMapOrLastKnownAsync(Duration patience) {
        Call.Builder builder = new Call.Builder("map", tag -> new Request.GetMap());
        builder.timeoutMs = Timeouts.toMillis(patience);
        return calls.startCall(builder)
                .handle((result, failure) -> calls.dispatcher.shardMap())
                .thenCompose(map -> map == null ? shardMapAsync() : CompletableFuture.completedFuture(map));
    }

    /** Fetches the latest shard map from any node. The map lists the nodes, the Raft groups and the shards' owners. */
    public CompletableFuture<ShardMap> shardMapAsync() {
        return calls.startCall(new Call.Builder("map", tag -> new Request.GetMap()))
                .thenApply(result -> ((Response.MapReply) result.response()).map());
    }

    /**
     * Fetches the shard map from one node, waiting at most {@code timeout}. A node that is cut off from the controller
     * may have an old map. If the client already has a newer one, it returns that.
     */
    public CompletableFuture<ShardMap> shardMapAsync(int nodeId, Duration timeout) {
        return sendToNode("map", nodeId, new Request.GetMap(), timeout)
                .thenApply(response -> ((Response.MapReply) response).map());
    }

    /** Fetches the status of a node and its replicas. Fails immediately if the node is unreachable. */
    public CompletableFuture<NodeStatus> statusAsync(int nodeId) {
        return statusAsync(nodeId, Duration.ofMillis(calls.requestTimeoutMs));
    }

    /**
     * Fetches the status of a node and its replicas, waiting at most {@code timeout}. Fails immediately if the node is
     * unreachable.
     */
    public CompletableFuture<NodeStatus> statusAsync(int nodeId, Duration timeout) {
        return sendToNode("status", nodeId, new Request.GetStatus(), timeout)
                .thenApply(response -> ((Response.StatusReply) response).status());
    }

    /** Fetches the status of the node at {@code host:port}. Fails immediately if the node is unreachable. */
    public CompletableFuture<NodeStatus> statusAsync(String address) {
        Call.Builder builder = new Call.Builder("status", tag -> new Request.GetStatus());
        builder.address = address;
        return calls.startCall(builder).thenApply(result -> ((Response.StatusReply) result.response()).status());
    }

    /** Fetches the kvctl version that a node runs, waiting at most {@code timeout}. */
    public CompletableFuture<String> versionAsync(int nodeId, Duration timeout) {
        return sendToNode("version", nodeId, new Request.GetVersion(), timeout)
                .thenApply(response -> ((Response.VersionReply) response).version());
    }

    /**
     * Fetches the state and the recent events of a node's Raft replicas, waiting at most {@code timeout}.
     *
     * @param afterEvent the number of the last event that the caller has received, or 0 for all retained events
     */
    public CompletableFuture<NodeDiagnostics> diagnosticsAsync(int nodeId, long afterEvent, Duration timeout) {
        return sendToNode("sight", nodeId, new Request.GetDiagnostics(afterEvent), timeout)
                .thenApply(response -> ((Response.DiagnosticsReply) response).diagnostics());
    }

    /** Fetches the health metrics of a node's host, waiting at most {@code timeout}. */
    public CompletableFuture<HostHealth> hostMetricsAsync(int nodeId, Duration timeout) {
        return sendToNode("vitals", nodeId, new Request.GetHostHealth(), timeout)
                .thenApply(response -> ((Response.HostHealthReply) response).hostHealth());
    }

    /** Fetches the use of each share of a node's memory budget, waiting at most {@code timeout}. */
    public CompletableFuture<List<MemoryUsage>> memoryUsageAsync(int nodeId, Duration timeout) {
        return sendToNode("memory", nodeId, new Request.GetMemoryUsage(), timeout)
                .thenApply(response -> ((Response.MemoryUsageReply) response).shares());
    }

    /**
     * Fetches summaries of the last {@code count} entries in each of a node's Raft logs, waiting at most
     * {@code timeout}.
     */
    public CompletableFuture<List<EntryText>> logEntriesAsync(int nodeId, int count, Duration timeout) {
        return sendToNode("entries", nodeId, new Request.GetEntryTexts(count), timeout)
                .thenApply(response -> ((Response.EntryTextsReply) response).entries());
    }

    /** Fetches the status of the shards that a node's replicas hold. Fails immediately if the node is unreachable. */
    public CompletableFuture<List<ShardStatus>> shardsAsync(int nodeId) {
        return shardsAsync(nodeId, Duration.ofMillis(calls.requestTimeoutMs));
    }

    /**
     * Fetches the status of the shards that a node's replicas hold, waiting at most {@code timeout}. Fails immediately
     * if the node is unreachable.
     */
    public CompletableFuture<List<ShardStatus>> shardsAsync(int nodeId, Duration timeout) {
        return sendToNode("shards", nodeId, new Request.GetShards(), timeout)
                .thenApply(response -> ((Response.ShardsReply) response).shards());
    }

    /**
     * Fetches one node's view of the shard migrations, waiting at most {@code timeout}. {@link MigrationStatus#merge}
     * combines the views of several nodes.
     */
    public CompletableFuture<List<MigrationStatus>> migrationsAsync(int nodeId, Duration timeout) {
        return sendToNode("migrations", nodeId, new Request.GetMigrations(), timeout)
                .thenApply(response -> ((Response.MigrationsReply) response).migrations());
    }

    /**
     * Sends a fault injection request to one node, waiting at most {@code timeout}.
     *
     * @return a future of {@link Response.Ok}, {@link Response.FaultsReply} or {@link Response.ProbesReply}
     */
    public CompletableFuture<Response> faultsAsync(int nodeId, Request.OfFaults request, Duration timeout) {
        return sendToNode("faults", nodeId, request, timeout);
    }

    /**
     * Requests that a group's leader transfer leadership to the replica on another node. The node id 0 pins the current
     * leader instead, so that balancing no longer moves it.
     */
    public CompletableFuture<Result> transferLeadershipAsync(int groupId, int toNodeId) {
        Request request = new Request.TransferLeadership(groupId, toNodeId);
        Call.Builder builder = new Call.Builder("transfer", tag -> request);
        builder.groupId = groupId;
        return calls.startCallIfDecodable(request, builder);
    }

    /**
     * Makes a node start an election in a group, waiting at most {@code timeout}. The future completes when the
     * election has started, and the node may still lose it.
     */
    public CompletableFuture<Response> startElectionAsync(int nodeId, int groupId, Duration timeout) {
        return sendToNode("campaign", nodeId, new Request.Campaign(groupId), timeout);
    }

    /** Makes a node discard the applied entries of a group's log, waiting at most {@code timeout}. */
    @Internal
    public CompletableFuture<Response> compactLogAsync(int nodeId, int groupId, Duration timeout) {
        return sendToNode("snapshot", nodeId, new Request.CompactLog(groupId), timeout);
    }

    /**
     * Performs a linearizable read of the configuration with the given number, or of the latest configuration if the
     * number is 0.
     */
    public CompletableFuture<Response.ConfigurationReply> configurationAsync(long number) {
        Call.Builder builder = new Call.Builder("query", tag -> new Request.GetConfiguration(number));
        builder.groupId = ShardMap.CONTROLLER;
        return calls.startCall(builder).thenApply(result -> (Response.ConfigurationReply) result.response());
    }

    /**
     * Submits a configuration change to the controller. Fails with {@code CONFLICT} if another change is in progress.
     * If the request was sent but no response arrives, it is unknown whether the change will take effect.
     *
     * @param expectedNumber the number that the latest configuration must have, or 0 to apply the change
     *     unconditionally
     * @param dryRun whether to only report what would change
     */
    public CompletableFuture<Response.Reconfigured> reconfigureAsync(
            Change change, long expectedNumber, boolean dryRun) {
        Transport transport = calls.transport;
        // The request factory, which generates the change's id, runs only once, on the event loop, so all retries carry
        // the same id.
        Call.Builder builder = new Call.Builder(
                dryRun ? "plan" : Call.operationName(change),
                tag -> new Request.Reconfigure(
                        transport.epochMs(), transport.random().nextLong(), expectedNumber, dryRun, change));
        builder.groupId = ShardMap.CONTROLLER;
        builder.isConfigChange = !dryRun;
        return calls.startCallIfDecodable(new Request.Reconfigure(0, 0, expectedNumber, dryRun, change), builder)
                .thenApply(result -> (Response.Reconfigured) result.response());
    }

    /**
     * Pauses, resumes or throttles shard migrations.
     *
     * @param paused true to pause, false to resume, or null to leave this setting unchanged
     * @param bytesPerSecond the maximum rate at which a group receives data; 0 for no limit, or negative to leave the
     *     limit unchanged
     */
    public CompletableFuture<Result> updateMigrationSettingsAsync(@Nullable Boolean paused, long bytesPerSecond) {
        return updateMigrationSettingsAsync(new Request.SetMigrationSettings(paused, bytesPerSecond));
    }

    /** Changes the migration settings, including the phase in which migrations pause and the delay of each phase. */
    public CompletableFuture<Result> updateMigrationSettingsAsync(Request.SetMigrationSettings settings) {
        return controlMigrations(settings);
    }

    /** Starts to cancel the migrations that were in progress in the configuration with the given number. */
    @Internal
    public CompletableFuture<Result> cancelMigrationsAsync(long number) {
        return controlMigrations(new Request.CancelMigrations(number));
    }

    private CompletableFuture<Result> controlMigrations(Request request) {
        Call.Builder builder = new Call.Builder("migrate", tag -> request);
        builder.groupId = ShardMap.CONTROLLER;
        builder.isConfigChange = true;
        return calls.startCallIfDecodable(request, builder);
    }

    /**
     * Returns a cursor over the keys of one shard that start with {@code prefix}, in key order. A shard that does not
     * exist has no keys.
     *
     * @param from the first key (inclusive), or empty to start at the beginning
     * @param limit the maximum total number of rows
     */
    public Scan scanShard(int shardId, byte[] prefix, byte[] from, long limit) {
        return new Scan(client, shardId, calls.defensiveCopy(prefix), calls.defensiveCopy(from), limit);
    }

    /**
     * Fetches one page of the keys of one shard that start with {@code prefix}. The next page starts after this page's
     * last key. A {@link Scan} merges such pages across shards.
     *
     * @param from the first key (inclusive), or empty to start at the beginning
     * @param limit the maximum number of rows, or {@link Request.Scan#COUNT} to count the rows instead of returning
     *     them
     * @return a future whose result holds a {@link Response.Page} or {@link Response.Counted}
     */
    public CompletableFuture<Result> scanPageAsync(int shardId, byte[] prefix, byte[] from, int limit) {
        byte[] prefixCopy = calls.defensiveCopy(prefix);
        return scanChunkAsync(shardId, prefixCopy, from, limit)
                .thenCompose(
                        result -> limit != Request.Scan.COUNT && result.response() instanceof Response.Counted skipped
                                ? scanPageAsync(shardId, prefixCopy, skipped.next(), limit)
                                : CompletableFuture.completedFuture(result));
    }

    /**
     * Sends a single request of {@link #scanPageAsync}. If the node found only expired keys, the result is no page but a
     * {@link Response.Counted} with the key at which to continue.
     */
    @Internal
    public CompletableFuture<Result> scanChunkAsync(int shardId, byte[] prefix, byte[] from, int limit) {
        Request.Scan request = new Request.Scan(shardId, calls.defensiveCopy(prefix), calls.defensiveCopy(from), limit);
        Call.Builder builder = new Call.Builder("scan", tag -> request);
        builder.shardId = shardId;
        return calls.startCallIfDecodable(request, calls.applyReadOptions(builder));
    }

    /**
     * Reads keys of one shard atomically. The keys are not copied.
     *
     * @return a future whose result holds a {@link Response.Page}
     */
    @Internal
    public CompletableFuture<Result> getManyAsync(Request.GetMany request) {
        Call.Builder builder = calls.applyReadOptions(new Call.Builder("get", tag -> request));
        return calls.startKeyOperation(request.op(), builder, request.key(), null);
    }

    /**
     * Sends a {@link Request.PutMany}. The lists and their contents are not copied. If the outcome is unknown, the
     * exception has the request id of the first put.
     *
     * @return a future whose result holds a {@link Response.WrittenMany}
     */
    @Internal
    public CompletableFuture<Result> putManyAsync(List<byte[]> keys, List<byte[]> values) {
        return calls.startPutMany(keys, values);
    }

    /**
     * Fetches one page of a point-in-time snapshot of a shard, as a backup does. The TTL of a key that a Redis client
     * has given an absolute expiry time is 2^62 plus that Unix time in milliseconds, which {@link #restoreAsync} accepts.
     *
     * @param nodeId the node to read from, which with {@link Reads#STALE} responds even without a leader; 0 selects the
     *     leader and is valid only for the first page
     * @param snapshotId the id that the first page returned, or 0 to request the first page
     * @param from the first key (inclusive), or empty to start at the beginning
     * @return a future whose result holds a {@link Response.ViewPage}
     */
    public CompletableFuture<Result> snapshotPageAsync(int shardId, int nodeId, long snapshotId, byte[] from) {
        return readSnapshot(shardId, nodeId, new Request.ReadSnapshot(shardId, snapshotId, calls.defensiveCopy(from)));
    }

    /**
     * Fetches one page of the client sessions in a snapshot, with the same rules as {@link #snapshotPageAsync}.
     *
     * @return a future whose result holds a {@link Response.SessionPage}
     */
    @Internal
    public CompletableFuture<Result> sessionPageAsync(
            int shardId, int nodeId, long snapshotId, SavedSessions.Id after) {
        return readSnapshot(shardId, nodeId, new Request.ReadSessions(shardId, snapshotId, after));
    }

    private CompletableFuture<Result> readSnapshot(int shardId, int nodeId, Request request) {
        Call.Builder builder = calls.applyReadOptions(new Call.Builder("read", tag -> request));
        builder.shardId = shardId;
        builder.nodeId = nodeId;
        return calls.startCallIfDecodable(request, builder);
    }

    /**
     * Restores rows from a backup into a shard; see {@link Request.Restore}.
     *
     * @param id the id of the request to retry, or null for a new request
     */
    public CompletableFuture<Result> restoreAsync(
            int shardId, long version, List<Response.Row> rows, @Nullable RequestId id) {
        List<Response.Row> copies = rows.stream().map(calls::defensiveCopy).toList();
        Call.Builder builder = new Call.Builder("restore", tag -> new Request.Restore(tag, shardId, version, copies));
        builder.shardId = shardId;
        builder.isWrite = true;
        builder.requestId = id;
        return calls.startCallIfDecodable(
                new Request.Restore(new Request.WriteId(0, 0, 1, 1), shardId, version, copies), builder);
    }

    /** Adds the client sessions of a backup to a shard. The caller must not modify them afterwards. */
    @Internal
    public CompletableFuture<Result> restoreSessionsAsync(int shardId, SavedSessions saved) {
        Request request = new Request.RestoreSessions(shardId, saved);
        Call.Builder builder = new Call.Builder("restore", tag -> request);
        builder.shardId = shardId;
        builder.isWrite = true;
        return calls.startCallIfDecodable(request, builder);
    }

    /** Notifies a node that a backup of its cluster has completed, waiting at most {@code timeout}. */
    public CompletableFuture<Response> recordBackupAsync(int nodeId, Duration timeout) {
        return sendToNode("backup", nodeId, new Request.NoteBackup(), timeout);
    }

    private CompletableFuture<Response> sendToNode(String operation, int nodeId, Request request, Duration timeout) {
        return calls.sendToNode(operation, nodeId, request, Timeouts.toMillis(timeout));
    }
}
