package kvctl.client;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import kvctl.protocol.Ack;
import kvctl.protocol.Change;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.MigrationStatus;
import kvctl.protocol.NodeSight;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/**
 * A client for a kvctl cluster. It routes each request to the leader of the key's shard and retries until the request
 * times out. Retries carry the same request id, so each write takes effect at most once (HAZARDS E1, E9). If the client
 * cannot tell whether a write was applied, it reports the outcome as unknown.
 *
 * <p>Every future completes exactly once, either with a {@link Result} or with a {@link KvException} whose outcome is
 * definite or unknown. Futures complete on the client's I/O thread, so callbacks must not block, and the blocking
 * methods throw if they are called on that thread. Requests run concurrently, with no ordering guarantee: wait for a
 * request to complete before sending one that depends on it. All methods are thread-safe.
 *
 * <p>Keys, values and transactions are copied before a method returns, so the caller may reuse its arrays immediately.
 */
public final class KvClient implements AutoCloseable {
    private final Transport transport;
    private final ClientConfig config;
    private final CallDispatcher dispatcher;
    private final AtomicInteger pendingCalls;
    private final @Nullable Reads reads;
    private final @Nullable Ack ack;
    private final SharedDeadline sharedDeadline;
    private final boolean zeroCopy;
    /** One year. Request timeouts are capped at this value so that deadlines cannot overflow. */
    private static final long MAX_REQUEST_TIMEOUT_MS = 365L * 24 * 3_600_000;

    private volatile long requestTimeoutMs;

    private KvClient(ClientConfig config, Transport transport, boolean zeroCopy) {
        this.zeroCopy = zeroCopy;
        this.config = config;
        this.transport = transport;
        this.requestTimeoutMs = config.requestTimeoutMs();
        this.pendingCalls = new AtomicInteger();
        this.reads = null;
        this.ack = null;
        this.sharedDeadline = SharedDeadline.NONE;
        this.dispatcher = new CallDispatcher(transport, config, pendingCalls::decrementAndGet);
        transport.start(dispatcher::onTimer, this::onTransportFailure);
    }

    private KvClient(KvClient parent, @Nullable Reads reads, @Nullable Ack ack, SharedDeadline sharedDeadline) {
        this.zeroCopy = parent.zeroCopy;
        this.config = parent.config;
        this.transport = parent.transport;
        this.requestTimeoutMs = parent.requestTimeoutMs;
        this.pendingCalls = parent.pendingCalls;
        this.reads = reads;
        this.ack = ack;
        this.sharedDeadline = sharedDeadline;
        this.dispatcher = parent.dispatcher;
    }

    /**
     * Creates a client with default settings for the given {@code host:port} endpoints. The client connects on first
     * use.
     */
    public static KvClient connect(String... endpoints) {
        return builder().endpoints(List.of(endpoints)).build();
    }

    public static Builder builder() {
        return new Builder();
    }

    /** Sets the timeout for subsequent requests. */
    public void setRequestTimeoutMs(long timeoutMs) {
        requestTimeoutMs = Math.min(timeoutMs, MAX_REQUEST_TIMEOUT_MS);
    }

    /**
     * Returns a view of this client with different read consistency. The view shares this client's connections and its
     * record of the newest data it has seen, and is closed together with it. Even a stale read never returns data older
     * than what this client has already read or written.
     *
     * @param newReads the read options, or null for the default in the cluster's topology, which is linearizable unless
     *     configured otherwise
     */
    public KvClient with(@Nullable Reads newReads) {
        return new KvClient(this, newReads, ack, sharedDeadline);
    }

    /**
     * Returns a view of this client with a different write acknowledgement level. A compare-and-set always waits for a
     * majority. The view shares this client's connections and its record of the newest data it has seen, and is closed
     * together with it.
     *
     * @param newAck the acknowledgement level, or null for the default in the cluster's topology, which is a majority
     *     unless configured otherwise
     */
    public KvClient with(@Nullable Ack newAck) {
        return new KvClient(this, reads, newAck, sharedDeadline);
    }

    /**
     * Returns a view of this client whose requests all share one deadline, {@code timeMs} from now. No further request
     * is sent once {@code cancelled} returns true. The view shares this client's connections and its record of the
     * newest data it has seen, and is closed together with it.
     */
    public KvClient during(long timeMs, BooleanSupplier cancelled) {
        return new KvClient(this, reads, ack, new SharedDeadline(transport.nowMs() + timeMs, cancelled));
    }

    /**
     * Reads the value of a key. The read is linearizable unless {@link #with(Reads)} or the cluster's topology selects
     * weaker consistency.
     */
    public CompletableFuture<Result> getAsync(byte[] key) {
        return readAsync(Op.GET, key);
    }

    /**
     * Performs any single-key read operation, with the same consistency as {@link #getAsync}. The result holds the
     * operation's output in place of the key's value.
     */
    public CompletableFuture<Result> readAsync(Op op, byte[] key) {
        return startRead(op, defensiveCopy(key));
    }

    private CompletableFuture<Result> startRead(Op op, byte[] key) {
        return startKeyOperation(
                op, applyReadOptions(new Call.Builder(op.word(), tag -> new Request.Get(op, key))), key, null);
    }

    /**
     * Performs any single-key write operation. The put, append, delete and compare-and-set methods are shorthands for
     * this one.
     *
     * @param expectedVersion the version condition of a delete or compare-and-set, as described for those methods;
     *     ignored by put and append
     * @param value the value to write, or null for a delete
     * @param id the request id of the write to retry, or null for a new write
     */
    public CompletableFuture<Result> writeAsync(
            Op op, byte[] key, long expectedVersion, byte @Nullable [] value, @Nullable RequestId id) {
        return startWrite(op, defensiveCopy(key), expectedVersion, defensiveCopy(value), id);
    }

    private CompletableFuture<Result> startWrite(
            Op op, byte[] key, long expectedVersion, byte[] value, @Nullable RequestId id) {
        if (!op.writes()) {
            throw new IllegalArgumentException(op.word() + " is not a write operation");
        }
        Call.Builder builder =
                new Call.Builder(op.word(), tag -> Request.Write.of(op, tag, key, expectedVersion, value));
        builder.ack = ack;
        builder.requestId = id;
        return startKeyOperation(op, builder, key, value);
    }

    public CompletableFuture<Result> putAsync(byte[] key, byte[] value) {
        return putAsync(key, value, null);
    }

    public CompletableFuture<Result> putAsync(byte[] key, byte[] value, @Nullable RequestId id) {
        return writeAsync(Op.PUT, key, 0, value, id);
    }

    public CompletableFuture<Result> appendAsync(byte[] key, byte[] value) {
        return appendAsync(key, value, null);
    }

    public CompletableFuture<Result> appendAsync(byte[] key, byte[] value, @Nullable RequestId id) {
        return writeAsync(Op.APPEND, key, 0, value, id);
    }

    public CompletableFuture<Result> deleteAsync(byte[] key) {
        return deleteAsync(key, null);
    }

    public CompletableFuture<Result> deleteAsync(byte[] key, @Nullable RequestId id) {
        return deleteAsync(key, 0, id);
    }

    /**
     * Deletes a key if its version equals {@code expectedVersion}. An expected version of 0 deletes the key
     * unconditionally.
     */
    public CompletableFuture<Result> deleteAsync(byte[] key, long expectedVersion, @Nullable RequestId id) {
        return writeAsync(Op.DELETE, key, expectedVersion, null, id);
    }

    /**
     * Performs a compare-and-set: writes the value if the key's version equals {@code expectedVersion}. An expected
     * version of 0 means that the key must not exist.
     */
    public CompletableFuture<Result> casAsync(byte[] key, long expectedVersion, byte[] value) {
        return casAsync(key, expectedVersion, value, null);
    }

    public CompletableFuture<Result> casAsync(byte[] key, long expectedVersion, byte[] value, @Nullable RequestId id) {
        return writeAsync(Op.CAS, key, expectedVersion, value, id);
    }

    /**
     * Executes a transaction. {@link Result#done} is true if its conditions held. A transaction always waits for a
     * majority, whatever the acknowledgement level.
     *
     * @param id the request id of the transaction to retry, or null for a new transaction
     */
    public CompletableFuture<Result> txnAsync(Txn txn, @Nullable RequestId id) {
        return startTxn(defensiveCopy(txn), id);
    }

    private CompletableFuture<Result> startTxn(Txn txn, @Nullable RequestId id) {
        Call.Builder builder = new Call.Builder(Call.operationName(txn), tag -> new Request.Transact(tag, txn));
        builder.key = txn.firstKey();
        builder.isWrite = true;
        builder.requestId = id;
        return startCallIfValid(txn.problem(), builder);
    }

    public Result txn(Txn txn) {
        return await(txnAsync(txn, null));
    }

    /** Writes a key with a TTL. The key expires once {@code ttl} has elapsed, and never earlier. */
    public Result put(String key, String value, Duration ttl) {
        if (ttl.toMillis() < 1) {
            throw KvException.notAppliedError(KvException.Code.BAD_REQUEST, "The TTL must be at least 1 ms.");
        }
        return await(startTxn(Txn.of(Txn.Write.put(utf8(key), utf8(value), ttl.toMillis())), null));
    }

    /**
     * Atomically adds {@code delta} to the integer stored at a key and returns the new value. A missing key counts as
     * 0.
     */
    public long incr(String key, long delta) {
        return await(startTxn(Txn.of(Txn.Write.incr(utf8(key), delta)), null)).sum();
    }

    /**
     * Starts watching the changes to a key or prefix, or the messages on pub/sub channels, until the watch is closed.
     *
     * @param after the {@linkplain Watch#position position} to resume after, such as a version of the key, or null to
     *     start from now
     */
    public Watch watch(KeyEvent.Scope scope, byte[] watched, @Nullable String after) {
        KvClient withoutDeadline = new KvClient(this, null, null, SharedDeadline.NONE);
        return new Watch(withoutDeadline, transport::nowMs, config.failoverTimeoutMs() / 2, scope, watched)
                .start(after);
    }

    /** Fetches the latest shard map from any node. */
    public CompletableFuture<ShardMap> mapAsync() {
        return startCall(new Call.Builder("map", tag -> new Request.GetMap()))
                .thenApply(result -> ((Response.MapReply) result.response()).map());
    }

    /** Fetches the status of a node. Fails immediately if the node is unreachable. */
    public CompletableFuture<NodeStatus> statusAsync(int nodeId) {
        return statusAsync(nodeId, Long.MAX_VALUE);
    }

    /**
     * Fetches the status of a node, waiting at most {@code timeoutMs}. Fails immediately if the node is unreachable.
     */
    public CompletableFuture<NodeStatus> statusAsync(int nodeId, long timeoutMs) {
        return sendToNode("status", nodeId, new Request.GetStatus(), timeoutMs)
                .thenApply(response -> ((Response.StatusReply) response).status());
    }

    /** Fetches the status of the node at {@code host:port}. Fails immediately if the node is unreachable. */
    public CompletableFuture<NodeStatus> statusAsync(String address) {
        Call.Builder builder = new Call.Builder("status", tag -> new Request.GetStatus());
        builder.address = address;
        return startCall(builder).thenApply(result -> ((Response.StatusReply) result.response()).status());
    }

    /**
     * Fetches the kvctl version that a node runs. Fails if the node's release does not support this request, or if the
     * node cannot be reached within {@code timeoutMs}.
     */
    public CompletableFuture<String> versionAsync(int nodeId, long timeoutMs) {
        return sendToNode("version", nodeId, new Request.GetVersion(), timeoutMs)
                .thenApply(response -> ((Response.VersionReply) response).version());
    }

    /**
     * Fetches a node's diagnostics for its Raft groups; see {@link Request.GetSight}. Fails under the same conditions
     * as {@link #versionAsync}.
     */
    public CompletableFuture<NodeSight> sightAsync(int nodeId, long after, long timeoutMs) {
        return sendToNode("sight", nodeId, new Request.GetSight(after), timeoutMs)
                .thenApply(response -> ((Response.SightReply) response).sight());
    }

    /**
     * Sends a fault injection request to one node. Fails immediately if the node is unreachable.
     *
     * @return a future of {@link Response.Ok}, {@link Response.FaultsReply} or {@link Response.ProbesReply}
     */
    public CompletableFuture<Response> faultsAsync(int nodeId, Request.OfFaults request, long timeoutMs) {
        return sendToNode("faults", nodeId, request, timeoutMs);
    }

    /** Requests that a group's leader transfer leadership to another replica. */
    public CompletableFuture<Result> transferAsync(int groupId, int toNodeId) {
        Call.Builder builder = new Call.Builder("transfer", tag -> new Request.TransferLeadership(groupId, toNodeId));
        builder.groupId = groupId;
        return startCall(builder);
    }

    /**
     * Submits a configuration change to the controller. Fails with CONFLICT if another change is in progress. If the
     * request was sent but no response arrives, it is unknown whether the change will take effect.
     *
     * @param expectedNumber the number that the latest configuration must have, or 0 to apply the change
     *     unconditionally
     * @param planOnly whether to do a dry run, which only reports what would change
     */
    public CompletableFuture<Response.Reconfigured> reconfigureAsync(
            Change change, long expectedNumber, boolean planOnly) {
        // The request factory, which generates the change's id, runs only once, on the event loop, so all retries carry
        // the same id.
        Call.Builder builder = new Call.Builder(
                planOnly ? "plan" : Call.operationName(change),
                tag -> new Request.Reconfigure(
                        transport.epochMs(), transport.random().nextLong(), expectedNumber, planOnly, change));
        builder.groupId = ShardMap.CONTROLLER;
        builder.isConfigChange = !planOnly;
        return startCall(builder).thenApply(result -> (Response.Reconfigured) result.response());
    }

    /**
     * Performs a linearizable read of the configuration with the given number, or of the latest configuration if the
     * number is 0.
     */
    public CompletableFuture<Response.ConfigurationReply> configurationAsync(long number) {
        Call.Builder builder = new Call.Builder("query", tag -> new Request.GetConfiguration(number));
        builder.groupId = ShardMap.CONTROLLER;
        return startCall(builder).thenApply(result -> (Response.ConfigurationReply) result.response());
    }

    /**
     * Pauses, resumes or throttles shard migrations.
     *
     * @param paused true to pause, false to resume, or null to leave this setting unchanged
     * @param bytesPerS the maximum rate at which a group receives data, in bytes per second; 0 for no limit, or
     *     negative to leave the limit unchanged
     */
    public CompletableFuture<Result> steerMovesAsync(@Nullable Boolean paused, long bytesPerS) {
        return updateMigrationSettingsAsync(new Request.SteerMoves(paused, bytesPerS));
    }

    /** Changes the migration settings, including the phase in which migrations pause and the delay of each phase. */
    public CompletableFuture<Result> updateMigrationSettingsAsync(Request.SteerMoves settings) {
        Call.Builder builder = new Call.Builder("migrate", tag -> settings);
        builder.groupId = ShardMap.CONTROLLER;
        builder.isConfigChange = true;
        return startCall(builder);
    }

    /**
     * Fetches what a node knows about shard migrations; see {@link MigrationStatus#merge}. Fails immediately if the node
     * is unreachable or runs an older release.
     */
    public CompletableFuture<List<MigrationStatus>> migrationsAsync(int nodeId, long timeoutMs) {
        return sendToNode("migrations", nodeId, new Request.GetMigrations(), timeoutMs)
                .thenApply(response -> ((Response.MigrationsReply) response).migrations());
    }

    /** Fetches the status of the shards that a node's replicas hold. Fails immediately if the node is unreachable. */
    public CompletableFuture<List<ShardStatus>> shardsAsync(int nodeId) {
        return shardsAsync(nodeId, Long.MAX_VALUE);
    }

    /**
     * Fetches the status of the shards that a node's replicas hold, waiting at most {@code timeoutMs}. Fails
     * immediately if the node is unreachable.
     */
    public CompletableFuture<List<ShardStatus>> shardsAsync(int nodeId, long timeoutMs) {
        return sendToNode("shards", nodeId, new Request.GetShards(), timeoutMs)
                .thenApply(response -> ((Response.ShardsReply) response).shards());
    }

    /**
     * Returns a cursor over the keys that start with {@code prefix}, in key order across all shards. Rows are fetched
     * in pages. Each page is linearizable within its shard, unless {@link #with(Reads)} selects weaker consistency, but
     * the scan as a whole is not a snapshot.
     *
     * @param from the first key (inclusive), or empty to start at the beginning
     * @param limit the maximum total number of rows
     */
    public Scan scan(byte[] prefix, byte[] from, long limit) {
        return new Scan(this, defensiveCopy(prefix), defensiveCopy(from), limit);
    }

    /** Like {@link #scan}, but reads only one shard. A shard that does not exist has no keys. */
    public Scan scanShard(int shardId, byte[] prefix, byte[] from, long limit) {
        return new Scan(this, shardId, defensiveCopy(prefix), defensiveCopy(from), limit);
    }

    public Result get(byte[] key) {
        return await(getAsync(key));
    }

    public Result put(byte[] key, byte[] value) {
        return await(putAsync(key, value));
    }

    public Result append(byte[] key, byte[] value) {
        return await(appendAsync(key, value));
    }

    public Result delete(byte[] key) {
        return await(deleteAsync(key));
    }

    public Result cas(byte[] key, long expectedVersion, byte[] value) {
        return await(casAsync(key, expectedVersion, value));
    }

    /** Returns the value of a key decoded as UTF-8, or null if the key does not exist. */
    public @Nullable String get(String key) {
        byte[] value = await(startRead(Op.GET, utf8(key))).value();
        return value == null ? null : new String(value, StandardCharsets.UTF_8);
    }

    public Result put(String key, String value) {
        return await(startWrite(Op.PUT, utf8(key), 0, utf8(value), null));
    }

    /**
     * Blocks until a future returned by this client completes, and returns its result.
     *
     * @throws KvException if the future fails, or with an unknown outcome if the waiting thread is interrupted
     */
    public <T> T await(CompletableFuture<T> future) {
        if (transport.inLoop()) {
            throw new IllegalStateException("a blocking method cannot be called on the client's I/O thread");
        }
        try {
            return future.get();
        } catch (ExecutionException e) {
            throw failure(e.getCause());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ClientErrors.interruptedError();
        }
    }

    /** Unwraps the {@link KvException} from a failure that a future or callback reported. */
    public static KvException failure(Throwable thrown) {
        return ClientErrors.unwrapKvException(thrown);
    }

    /** Returns the number of requests that have not completed yet, including those queued in the client. */
    public int inFlight() {
        return pendingCalls.get();
    }

    /**
     * Closes the client and its connections without blocking. Pending requests fail, with an unknown outcome if they
     * may have been applied.
     */
    @Override
    public void close() {
        transport.execute(() -> {
            dispatcher.close((call, failure) -> failure);
            transport.stop();
        });
    }

    /**
     * Fetches one page of one shard's keys. The next page starts after this page's last key. {@link #scan} merges such
     * pages across shards.
     *
     * @param limit the maximum number of rows, or {@link Request.Scan#COUNT} to count the rows instead of returning
     *     them
     * @return a future whose result holds a {@link Response.Page} or {@link Response.Counted}
     */
    public CompletableFuture<Result> pageAsync(int shardId, byte[] prefix, byte[] from, int limit) {
        Request.Scan request = new Request.Scan(shardId, defensiveCopy(prefix), defensiveCopy(from), limit);
        Call.Builder builder = new Call.Builder("scan", tag -> request);
        builder.shardId = shardId;
        // If a node found only expired keys, it returns no page but the key at which to continue, so fetch the page
        // from there.
        return startCall(applyReadOptions(builder))
                .thenCompose(
                        result -> limit != Request.Scan.COUNT && result.response() instanceof Response.Counted skipped
                                ? pageAsync(shardId, request.prefix(), skipped.next(), limit)
                                : CompletableFuture.completedFuture(result));
    }

    /**
     * Fetches one page of a point-in-time snapshot of a shard; see {@link Request.ReadView}.
     *
     * @param nodeId the node to read from, which with {@link Reads#STALE} responds even without a leader; 0 selects the
     *     leader and is valid only for the first page
     * @param viewId the snapshot id that the first page returned, or 0 to request the first page
     * @return a future whose result holds a {@link Response.ViewPage}
     */
    public CompletableFuture<Result> viewAsync(int shardId, int nodeId, long viewId, byte[] from) {
        Request request = new Request.ReadView(shardId, viewId, defensiveCopy(from));
        Call.Builder builder = applyReadOptions(new Call.Builder("read", tag -> request));
        builder.shardId = shardId;
        builder.nodeId = nodeId;
        return startCall(builder);
    }

    /**
     * Restores rows from a backup into a shard; see {@link Request.Restore}.
     *
     * @param id the id of the request to retry, or null for a new request
     */
    public CompletableFuture<Result> restoreAsync(
            int shardId, long version, List<Response.Row> rows, @Nullable RequestId id) {
        List<Response.Row> copies = rows.stream().map(this::defensiveCopy).toList();
        Call.Builder builder = new Call.Builder("restore", tag -> new Request.Restore(tag, shardId, version, copies));
        builder.shardId = shardId;
        builder.isWrite = true;
        builder.requestId = id;
        return startCall(builder);
    }

    private Call.Builder applyReadOptions(Call.Builder builder) {
        builder.reads = reads;
        builder.nodeId = reads == null ? 0 : Math.max(0, reads.from());
        return builder;
    }

    /** Sends a request to one specific node, without failing over to another. */
    CompletableFuture<Response> sendToNode(String operationName, int nodeId, Request request, long timeoutMs) {
        Call.Builder builder = new Call.Builder(operationName, tag -> request);
        builder.nodeId = nodeId;
        builder.timeoutMs = timeoutMs;
        return startCall(builder).thenApply(Result::response);
    }

    CompletableFuture<Result> startKeyOperation(Op op, Call.Builder builder, byte[] key, byte @Nullable [] value) {
        builder.key = key;
        builder.isWrite = op.writes();
        builder.rotatesNodes = reads != null && reads.from() == Reads.EACH;
        return startCallIfValid(op.hasValue() ? Limits.validateWrite(key, value) : Limits.validateKey(key), builder);
    }

    private CompletableFuture<Result> startCallIfValid(@Nullable String validationError, Call.Builder builder) {
        return validationError == null
                ? startCall(builder)
                : CompletableFuture.failedFuture(
                        KvException.notAppliedError(KvException.Code.BAD_REQUEST, validationError));
    }

    CompletableFuture<Result> startCall(Call.Builder builder) {
        builder.timeoutMs = Math.min(builder.timeoutMs, requestTimeoutMs);
        builder.sharedDeadline = sharedDeadline;
        Call call = new Call(dispatcher, builder);
        if (pendingCalls.incrementAndGet() > config.maxWaiting()) {
            pendingCalls.decrementAndGet();
            String message = config.maxWaiting() + " requests are already waiting in this client.";
            call.future.completeExceptionally(ClientErrors.createCallError(call, KvException.Code.BUSY, message));
        } else if (!transport.execute(call)) {
            pendingCalls.decrementAndGet();
            call.future.completeExceptionally(ClientErrors.clientClosedError(call));
        }
        return call.future;
    }

    /**
     * Copies an argument, because a request is encoded later and again for each retry. Blocking methods need the copy too: their
     * request stays in flight if the waiting thread is interrupted.
     */
    byte @Nullable [] defensiveCopy(byte @Nullable [] bytes) {
        return zeroCopy || bytes == null ? bytes : bytes.clone();
    }

    private Response.Row defensiveCopy(Response.Row row) {
        return new Response.Row(defensiveCopy(row.key()), defensiveCopy(row.value()), row.version(), row.ttlMs());
    }

    private Txn defensiveCopy(Txn txn) {
        if (zeroCopy) {
            return txn;
        }
        List<Txn.Condition> conditions = new ArrayList<>();
        for (Txn.Condition each : txn.conditions()) {
            conditions.add(new Txn.Condition(
                    each.test(), defensiveCopy(each.key()), each.number(), defensiveCopy(each.value())));
        }
        List<Txn.Write> writes = new ArrayList<>();
        for (Txn.Write each : txn.writes()) {
            writes.add(new Txn.Write(
                    each.action(), defensiveCopy(each.key()), defensiveCopy(each.value()), each.number()));
        }
        return new Txn(conditions, writes);
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private void onTransportFailure(Throwable cause) {
        dispatcher.close((call, failure) -> ClientErrors.internalError(
                cause, failure.outcome(), failure.requestId().orElse(null)));
    }

    /** Builds a {@link KvClient}. Every setting except the endpoints has a default. */
    public static final class Builder {
        private List<String> endpoints = List.of();
        private String clusterId = "";
        private String name = "client";
        private Credentials credentials = Credentials.NONE;
        private int colocatedNodeId;
        private long requestTimeoutMs = 2000;
        private long silentMs;
        private int maxInFlight = 1024;
        private int maxWaiting = 65_536;
        private boolean giveUpWhenAllRefuse;
        private boolean zeroCopy;

        private Builder() {}

        /** Sets the {@code host:port} addresses of some or all nodes. The client discovers the other nodes. */
        public Builder endpoints(List<String> value) {
            endpoints = new ArrayList<>(value);
            return this;
        }

        /**
         * Restricts the client to the cluster with this id. By default, the client accepts the first cluster that
         * responds.
         */
        public Builder clusterId(String value) {
            clusterId = value;
            return this;
        }

        /** Sets the name by which the client identifies itself to nodes. */
        public Builder name(String value) {
            name = value;
            return this;
        }

        /**
         * Sets the access token and TLS certificates. The default is {@link Credentials#NONE}, which gives anonymous
         * access only.
         */
        public Builder credentials(Credentials value) {
            credentials = value;
            return this;
        }

        /**
         * Treats the client as co-located with a node for fault injection: network faults between that node and other
         * nodes also affect this client, on nodes that allow fault injection. The default, 0, means no node.
         */
        public Builder at(int nodeId) {
            colocatedNodeId = nodeId;
            return this;
        }

        /**
         * Sets how long the client waits for a response, including retries, before a request fails. The default is 2000
         * ms.
         */
        public Builder requestTimeoutMs(long value) {
            requestTimeoutMs = Math.min(value, MAX_REQUEST_TIMEOUT_MS);
            return this;
        }

        /**
         * Sets the failover timeout: how long the client waits for an unresponsive replica before it tries another one.
         * The default is a quarter of the request timeout, but at most 500 ms.
         */
        public Builder silentMs(long value) {
            silentMs = value;
            return this;
        }

        /**
         * Sets the maximum number of requests in flight. Further requests are queued in the client. The default is
         * 1024.
         */
        public Builder maxInFlight(int value) {
            maxInFlight = value;
            return this;
        }

        /**
         * Sets the maximum number of requests that are in flight or queued. Further requests fail with BUSY. The
         * default is 65,536.
         */
        public Builder maxWaiting(int value) {
            maxWaiting = value;
            return this;
        }

        /**
         * Sets whether a request fails immediately, instead of at its deadline, if every endpoint refuses the
         * connection. This is intended for short-lived commands.
         */
        public Builder giveUpWhenAllRefuse(boolean value) {
            giveUpWhenAllRefuse = value;
            return this;
        }

        /**
         * Makes the client use the caller's arrays without copying them, which saves memory with large values. The caller must
         * then leave them unchanged until the request's future completes. The default is false.
         */
        public Builder zeroCopy(boolean value) {
            zeroCopy = value;
            return this;
        }

        /** Creates a client that connects over TCP sockets. */
        public KvClient build() {
            return build(new SocketTransport(credentials.open()));
        }

        /** Creates a client that uses the given transport, such as a simulated network. */
        public KvClient build(Transport transport) {
            long failoverTimeoutMs = silentMs > 0 ? silentMs : Math.max(1, Math.min(500, requestTimeoutMs / 4));
            return new KvClient(
                    new ClientConfig(
                            endpoints,
                            clusterId,
                            name,
                            credentials,
                            colocatedNodeId,
                            requestTimeoutMs,
                            failoverTimeoutMs,
                            maxInFlight,
                            maxWaiting,
                            giveUpWhenAllRefuse),
                    transport,
                    zeroCopy);
        }
    }
}
