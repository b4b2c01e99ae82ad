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
import kvctl.protocol.NodeSight;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.protocol.Txn;

/**
 * A client of a cluster. Finds the leader of a key's shard, repeats what was lost under the same name until the time is
 * over, so that each write takes effect at most once (HAZARDS E1, E9), and says honestly when it can't know.
 *
 * <p>Every future completes exactly once: with a {@link Result}, or with a {@link KvException} whose outcome is definite or
 * unknown. Futures complete on the client's own thread, so what is chained to them must not block; the methods that wait
 * refuse to be called there. Requests of one client run side by side, in no promised order; wait for one before sending what
 * depends on it. All methods are safe to call from any thread.
 *
 * <p>Keys, values and transactions are copied before a method returns, so the caller may reuse its arrays at once.
 */
public final class KvClient implements AutoCloseable {
    private final Transport transport;
    private final ClientConfig config;
    private final Dispatcher dispatcher;
    private final AtomicInteger waiting;
    private final Reads reads;
    private final Ack ack;
    private final SharedDeadline task;
    private final boolean zeroCopy;
    /** A year; what is asked for beyond that would overflow the clock. */
    private static final long LONGEST_MS = 365L * 24 * 3_600_000;

    private volatile long requestTimeoutMs;

    private KvClient(ClientConfig config, Transport transport, boolean zeroCopy) {
        this.zeroCopy = zeroCopy;
        this.config = config;
        this.transport = transport;
        this.requestTimeoutMs = config.requestTimeoutMs();
        this.waiting = new AtomicInteger();
        this.reads = null;
        this.ack = null;
        this.task = SharedDeadline.NONE;
        this.dispatcher = new Dispatcher(transport, config, waiting::decrementAndGet);
        transport.start(dispatcher::wake, this::broken);
    }

    private KvClient(KvClient same, Reads reads, Ack ack, SharedDeadline task) {
        this.zeroCopy = same.zeroCopy;
        this.config = same.config;
        this.transport = same.transport;
        this.requestTimeoutMs = same.requestTimeoutMs;
        this.waiting = same.waiting;
        this.reads = reads;
        this.ack = ack;
        this.task = task;
        this.dispatcher = same.dispatcher;
    }

    /** A client of these nodes ({@code host:port}), with the defaults. Connects when first used. */
    public static KvClient connect(String... endpoints) {
        return builder().endpoints(List.of(endpoints)).build();
    }

    public static Builder builder() {
        return new Builder();
    }

    /** Time limit of the requests from now on. */
    public void setRequestTimeoutMs(long timeoutMs) {
        requestTimeoutMs = Math.min(timeoutMs, LONGEST_MS);
    }

    /**
     * This client with other reads; connections and what it has seen are shared, and it is closed with this one. A read
     * never returns less than this client has seen or written before, stale ones too.
     *
     * @param newReads null: as the cluster's topology says, which is linearizable unless it asks for less
     */
    public KvClient with(Reads newReads) {
        return new KvClient(this, newReads, ack, task);
    }

    /**
     * This client with writes that are acknowledged by others, except for a cas, which waits for a majority in any case;
     * shared and closed as above.
     *
     * @param newAck null: as the cluster's topology says, which is a majority unless it asks for less
     */
    public KvClient with(Ack newAck) {
        return new KvClient(this, reads, newAck, task);
    }

    /**
     * This client for one task: its requests have so much time together, from now on, and none is sent once {@code gone} says
     * that nobody waits for them; shared and closed as above.
     */
    public KvClient during(long timeMs, BooleanSupplier gone) {
        return new KvClient(this, reads, ack, new SharedDeadline(transport.nowMs() + timeMs, gone));
    }

    /** Linearizable read, unless {@link #with(Reads)} or the cluster's topology asks for less. */
    public CompletableFuture<Result> getAsync(byte[] key) {
        return readAsync(Op.GET, key);
    }

    /** Any read of one key, as fresh as a get; holds what was asked in place of the value. */
    public CompletableFuture<Result> readAsync(Op op, byte[] key) {
        return startRead(op, copy(key));
    }

    private CompletableFuture<Result> startRead(Op op, byte[] key) {
        return ask(op, reading(new Call.Builder(op.word(), tag -> new Request.Get(op, key))), key, null);
    }

    /**
     * Any write; those below are short for it.
     *
     * @param expectedVersion of a delete or cas, as they say; a put or append doesn't look at it
     * @param value null for a delete
     * @param id repeats the write of that id; null: a new write
     */
    public CompletableFuture<Result> writeAsync(Op op, byte[] key, long expectedVersion, byte[] value, RequestId id) {
        return startWrite(op, copy(key), expectedVersion, copy(value), id);
    }

    private CompletableFuture<Result> startWrite(Op op, byte[] key, long expectedVersion, byte[] value, RequestId id) {
        if (!op.writes()) {
            throw new IllegalArgumentException(op.word() + " writes nothing");
        }
        Call.Builder builder =
                new Call.Builder(op.word(), tag -> Request.Write.of(op, tag, key, expectedVersion, value));
        builder.ack = ack;
        builder.requestId = id;
        return ask(op, builder, key, value);
    }

    public CompletableFuture<Result> putAsync(byte[] key, byte[] value) {
        return putAsync(key, value, null);
    }

    public CompletableFuture<Result> putAsync(byte[] key, byte[] value, RequestId id) {
        return writeAsync(Op.PUT, key, 0, value, id);
    }

    public CompletableFuture<Result> appendAsync(byte[] key, byte[] value) {
        return appendAsync(key, value, null);
    }

    public CompletableFuture<Result> appendAsync(byte[] key, byte[] value, RequestId id) {
        return writeAsync(Op.APPEND, key, 0, value, id);
    }

    public CompletableFuture<Result> deleteAsync(byte[] key) {
        return deleteAsync(key, null);
    }

    public CompletableFuture<Result> deleteAsync(byte[] key, RequestId id) {
        return deleteAsync(key, 0, id);
    }

    /** Deletes if the key's version is {@code expectedVersion}; 0: whichever it is. */
    public CompletableFuture<Result> deleteAsync(byte[] key, long expectedVersion, RequestId id) {
        return writeAsync(Op.DELETE, key, expectedVersion, null, id);
    }

    /** Puts if the key's version is {@code expectedVersion}; 0: if there is no such key. */
    public CompletableFuture<Result> casAsync(byte[] key, long expectedVersion, byte[] value) {
        return casAsync(key, expectedVersion, value, null);
    }

    public CompletableFuture<Result> casAsync(byte[] key, long expectedVersion, byte[] value, RequestId id) {
        return writeAsync(Op.CAS, key, expectedVersion, value, id);
    }

    /**
     * Carries out a transaction; the result is {@linkplain Result#done done} if its conditions held. It waits for a majority in any case.
     *
     * @param id repeats the transaction of that id; null: a new one
     */
    public CompletableFuture<Result> txnAsync(Txn txn, RequestId id) {
        return startTxn(copy(txn), id);
    }

    private CompletableFuture<Result> startTxn(Txn txn, RequestId id) {
        Call.Builder builder = new Call.Builder(Call.verb(txn), tag -> new Request.Transact(tag, txn));
        builder.key = txn.firstKey();
        builder.write = true;
        builder.requestId = id;
        return startUnless(txn.problem(), builder);
    }

    public Result txn(Txn txn) {
        return await(txnAsync(txn, null));
    }

    /** Puts a key that ends after this time, and not before. */
    public Result put(String key, String value, Duration ttl) {
        if (ttl.toMillis() < 1) {
            throw KvException.definite(KvException.Code.BAD_REQUEST, "A key lives for at least 1 ms.");
        }
        return await(startTxn(Txn.of(Txn.Write.put(utf8(key), utf8(value), ttl.toMillis())), null));
    }

    /** Adds to the integer that a key holds, or to 0 if it is missing, and returns the sum. */
    public long incr(String key, long by) {
        return await(startTxn(Txn.of(Txn.Write.incr(utf8(key), by)), null)).sum();
    }

    /**
     * Follows the changes of a key or a prefix, or the messages on channels, until the watch is closed.
     *
     * @param after a {@linkplain Watch#position position}, such as a version of the key; null: now
     */
    public Watch watch(KeyEvent.Scope scope, byte[] watched, String after) {
        KvClient timeless = new KvClient(this, null, null, SharedDeadline.NONE);
        return new Watch(timeless, transport::nowMs, config.silentMs() / 2, scope, watched).begin(after);
    }

    /** The newest shard map, asked of any node. */
    public CompletableFuture<ShardMap> mapAsync() {
        return start(new Call.Builder("map", tag -> new Request.GetMap()))
                .thenApply(result -> ((Response.MapReply) result.response()).map());
    }

    /** What a node says of itself; fails at once if it can't be reached. */
    public CompletableFuture<NodeStatus> statusAsync(int nodeId) {
        return statusAsync(nodeId, Long.MAX_VALUE);
    }

    /** As above, and waits at most {@code limitMs}. */
    public CompletableFuture<NodeStatus> statusAsync(int nodeId, long limitMs) {
        return askNode("status", nodeId, new Request.GetStatus(), limitMs)
                .thenApply(answer -> ((Response.StatusReply) answer).status());
    }

    /** What the node at {@code host:port} says of itself; fails at once if it can't be reached. */
    public CompletableFuture<NodeStatus> statusAsync(String address) {
        Call.Builder builder = new Call.Builder("status", tag -> new Request.GetStatus());
        builder.address = address;
        return start(builder).thenApply(result -> ((Response.StatusReply) result.response()).status());
    }

    /** The release that a node runs; fails if it is too old to tell, or can't be reached within {@code limitMs}. */
    public CompletableFuture<String> versionAsync(int nodeId, long limitMs) {
        return askNode("version", nodeId, new Request.GetVersion(), limitMs)
                .thenApply(answer -> ((Response.VersionReply) answer).version());
    }

    /** What a node sees of its groups, see {@link Request.GetSight}; fails as {@link #versionAsync} does. */
    public CompletableFuture<NodeSight> sightAsync(int nodeId, long after, long limitMs) {
        return askNode("sight", nodeId, new Request.GetSight(after), limitMs)
                .thenApply(answer -> ((Response.SightReply) answer).sight());
    }

    /**
     * Asks one node about faults that are made on purpose; fails at once if it can't be reached.
     *
     * @return {@link Response.Ok}, {@link Response.FaultsReply} or {@link Response.ProbesReply}
     */
    public CompletableFuture<Response> faultsAsync(int nodeId, Request.OfFaults request, long limitMs) {
        return askNode("faults", nodeId, request, limitMs);
    }

    /** Asks the group's leader to hand over to another replica. */
    public CompletableFuture<Result> transferAsync(int groupId, int toNodeId) {
        Call.Builder builder = new Call.Builder("transfer", tag -> new Request.TransferLeadership(groupId, toNodeId));
        builder.groupId = groupId;
        return start(builder);
    }

    /**
     * Asks the controller for the next configuration. Fails with CONFLICT if another change is under way; if no answer
     * comes to one that was sent, it is unknown whether the change will be carried out.
     *
     * @param expectedNumber only if this is the newest configuration's number; 0: whichever it is
     * @param planOnly only says what would be done
     */
    public CompletableFuture<Response.Reconfigured> reconfigureAsync(
            Change change, long expectedNumber, boolean planOnly) {
        // Runs once on the loop, so that each sending has the same id.
        Call.Builder builder = new Call.Builder(
                planOnly ? "plan" : Call.verb(change),
                tag -> new Request.Reconfigure(
                        transport.epochMs(), transport.random().nextLong(), expectedNumber, planOnly, change));
        builder.groupId = ShardMap.CONTROLLER;
        builder.change = !planOnly;
        return start(builder).thenApply(result -> (Response.Reconfigured) result.response());
    }

    /** Linearizable read of a configuration; 0: the newest. */
    public CompletableFuture<Response.ConfigurationReply> configurationAsync(long number) {
        Call.Builder builder = new Call.Builder("query", tag -> new Request.GetConfiguration(number));
        builder.groupId = ShardMap.CONTROLLER;
        return start(builder).thenApply(result -> (Response.ConfigurationReply) result.response());
    }

    /**
     * Pauses, resumes or throttles moves.
     *
     * @param paused null: as it is
     * @param bytesPerS most bytes per second that a group takes in; 0: no limit; negative: as it is
     */
    public CompletableFuture<Result> steerMovesAsync(Boolean paused, long bytesPerS) {
        Call.Builder builder = new Call.Builder("migrate", tag -> new Request.SteerMoves(paused, bytesPerS));
        builder.groupId = ShardMap.CONTROLLER;
        builder.change = true;
        return start(builder);
    }

    /** What a node says of the shards of its replicas; fails at once if it can't be reached. */
    public CompletableFuture<List<ShardStatus>> shardsAsync(int nodeId) {
        return shardsAsync(nodeId, Long.MAX_VALUE);
    }

    /** As above, and waits at most {@code limitMs}. */
    public CompletableFuture<List<ShardStatus>> shardsAsync(int nodeId, long limitMs) {
        return askNode("shards", nodeId, new Request.GetShards(), limitMs)
                .thenApply(answer -> ((Response.ShardsReply) answer).shards());
    }

    /**
     * The keys that begin with {@code prefix}, from {@code from} on, in key order over all shards. The rows come page by
     * page and each page is linearizable within its shard, or as {@link #with(Reads)} says; there is no snapshot of all.
     *
     * @param from first key (inclusive); empty for the beginning
     * @param limit most rows in all
     */
    public Scan scan(byte[] prefix, byte[] from, long limit) {
        return new Scan(this, copy(prefix), copy(from), limit);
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

    /** The key's value as text, or null if there is no such key. */
    public String get(String key) {
        byte[] value = await(startRead(Op.GET, utf8(key))).value();
        return value == null ? null : new String(value, StandardCharsets.UTF_8);
    }

    public Result put(String key, String value) {
        return await(startWrite(Op.PUT, utf8(key), 0, utf8(value), null));
    }

    /**
     * Waits for one of this client's futures.
     *
     * @throws KvException as the future has it; also if the waiting thread is interrupted, with an unknown outcome
     */
    public <T> T await(CompletableFuture<T> future) {
        if (transport.inLoop()) {
            throw new IllegalStateException("waiting for an answer on the thread that has to receive it");
        }
        try {
            return future.get();
        } catch (ExecutionException e) {
            throw failure(e.getCause());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ErrorMessages.interrupted();
        }
    }

    /** The {@link KvException} behind what a future or a callback holds. */
    public static KvException failure(Throwable thrown) {
        return ErrorMessages.behind(thrown);
    }

    /** Requests that have no answer yet. */
    public int inFlight() {
        return waiting.get();
    }

    /** Ends the connections; whatever is under way fails, as unknown if it may be applied. Returns at once. */
    @Override
    public void close() {
        transport.execute(() -> {
            dispatcher.close((call, failure) -> failure);
            transport.stop();
        });
    }

    /**
     * One page of one shard's keys, which {@link #scan} joins; the next one begins behind its last key.
     *
     * @param limit most rows; {@link Request.Scan#COUNT}: they are only counted
     * @return holds a {@link Response.Page} or {@link Response.Counted}
     */
    public CompletableFuture<Result> pageAsync(int shardId, byte[] prefix, byte[] from, int limit) {
        Request.Scan request = new Request.Scan(shardId, copy(prefix), copy(from), limit);
        Call.Builder builder = new Call.Builder("scan", tag -> request);
        builder.shardId = shardId;
        // A node that has met only ended keys says how far it has come.
        return start(reading(builder))
                .thenCompose(result -> limit != Request.Scan.COUNT && result.response() instanceof Response.Counted none
                        ? pageAsync(shardId, request.prefix(), none.next(), limit)
                        : CompletableFuture.completedFuture(result));
    }

    /**
     * One page of a shard as it was at one moment, see {@link Request.ReadView}.
     *
     * @param nodeId who is asked, with {@link Reads#STALE} also without a leader; 0: who leads, for a first page only
     * @param viewId 0 for a first page
     * @return holds a {@link Response.ViewPage}
     */
    public CompletableFuture<Result> viewAsync(int shardId, int nodeId, long viewId, byte[] from) {
        Request request = new Request.ReadView(shardId, viewId, copy(from));
        Call.Builder builder = reading(new Call.Builder("read", tag -> request));
        builder.shardId = shardId;
        builder.nodeId = nodeId;
        return start(builder);
    }

    /**
     * Puts rows of a backup back, see {@link Request.Restore}.
     *
     * @param id repeats the request of that id; null: a new one
     */
    public CompletableFuture<Result> restoreAsync(int shardId, long version, List<Response.Row> rows, RequestId id) {
        List<Response.Row> copies = rows.stream().map(this::copy).toList();
        Call.Builder builder = new Call.Builder("restore", tag -> new Request.Restore(tag, shardId, version, copies));
        builder.shardId = shardId;
        builder.write = true;
        builder.requestId = id;
        return start(builder);
    }

    private Call.Builder reading(Call.Builder builder) {
        builder.reads = reads;
        builder.nodeId = reads == null ? 0 : Math.max(0, reads.from());
        return builder;
    }

    /** Only this node can answer. */
    CompletableFuture<Response> askNode(String verb, int nodeId, Request request, long limitMs) {
        Call.Builder builder = new Call.Builder(verb, tag -> request);
        builder.nodeId = nodeId;
        builder.timeoutMs = limitMs;
        return start(builder).thenApply(Result::response);
    }

    CompletableFuture<Result> ask(Op op, Call.Builder builder, byte[] key, byte[] value) {
        builder.key = key;
        builder.write = op.writes();
        return startUnless(op.hasValue() ? Limits.problem(key, value) : Limits.keyProblem(key), builder);
    }

    private CompletableFuture<Result> startUnless(String problem, Call.Builder builder) {
        return problem == null
                ? start(builder)
                : CompletableFuture.failedFuture(KvException.definite(KvException.Code.BAD_REQUEST, problem));
    }

    CompletableFuture<Result> start(Call.Builder builder) {
        builder.timeoutMs = Math.min(builder.timeoutMs, requestTimeoutMs);
        builder.task = task;
        Call call = new Call(dispatcher, builder);
        if (waiting.incrementAndGet() > config.maxWaiting()) {
            waiting.decrementAndGet();
            String message = config.maxWaiting() + " requests are already waiting in this client.";
            call.future.completeExceptionally(ErrorMessages.of(call, KvException.Code.BUSY, message));
        } else if (!transport.execute(call)) {
            waiting.decrementAndGet();
            call.future.completeExceptionally(ErrorMessages.closed(call));
        }
        return call.future;
    }

    /**
     * Copies an argument, because a request is encoded later and again for each retry. Blocking methods need the copy too: their
     * request stays in flight if the waiting thread is interrupted.
     */
    byte[] copy(byte[] bytes) {
        return zeroCopy || bytes == null ? bytes : bytes.clone();
    }

    private Response.Row copy(Response.Row row) {
        return new Response.Row(copy(row.key()), copy(row.value()), row.version(), row.ttlMs());
    }

    private Txn copy(Txn txn) {
        if (zeroCopy) {
            return txn;
        }
        List<Txn.Condition> conditions = new ArrayList<>();
        for (Txn.Condition each : txn.conditions()) {
            conditions.add(new Txn.Condition(each.test(), copy(each.key()), each.number(), copy(each.value())));
        }
        List<Txn.Write> writes = new ArrayList<>();
        for (Txn.Write each : txn.writes()) {
            writes.add(new Txn.Write(each.action(), copy(each.key()), copy(each.value()), each.number()));
        }
        return new Txn(conditions, writes);
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private void broken(Throwable cause) {
        dispatcher.close((call, failure) ->
                ErrorMessages.bug(cause, failure.outcome(), failure.requestId().orElse(null)));
    }

    /** Settings of a client; each has a default but the endpoints. */
    public static final class Builder {
        private List<String> endpoints = List.of();
        private String clusterId = "";
        private String name = "client";
        private Credentials credentials = Credentials.NONE;
        private int at;
        private long requestTimeoutMs = 2000;
        private long silentMs;
        private int maxInFlight = 1024;
        private int maxWaiting = 65_536;
        private boolean giveUpWhenAllRefuse;
        private boolean zeroCopy;

        private Builder() {}

        /** {@code host:port} of some or all nodes; the others are learned. */
        public Builder endpoints(List<String> value) {
            endpoints = new ArrayList<>(value);
            return this;
        }

        /** Only this cluster will do; otherwise the first that answers. */
        public Builder clusterId(String value) {
            clusterId = value;
            return this;
        }

        /** What the client calls itself to the nodes. */
        public Builder name(String value) {
            name = value;
            return this;
        }

        /** What opens more than everybody may do; default: nothing. */
        public Builder credentials(Credentials value) {
            credentials = value;
            return this;
        }

        /**
         * The client counts as being beside the node with this id: faults between that one and others are its own, too,
         * where nodes obey faults. Default 0: nowhere.
         */
        public Builder at(int nodeId) {
            at = nodeId;
            return this;
        }

        /** Until a request without an answer is given up; default 2000. */
        public Builder requestTimeoutMs(long value) {
            requestTimeoutMs = Math.min(value, LONGEST_MS);
            return this;
        }

        /**
         * Until another replica is asked because the asked one is silent; default a quarter of the timeout, at most
         * 500.
         */
        public Builder silentMs(long value) {
            silentMs = value;
            return this;
        }

        /** Requests under way at a time, default 1024; more wait in the client. */
        public Builder maxInFlight(int value) {
            maxInFlight = value;
            return this;
        }

        /** Requests under way or waiting, default 65,536; one more fails as BUSY. */
        public Builder maxWaiting(int value) {
            maxWaiting = value;
            return this;
        }

        /** For one-shots: fail at once, not at the deadline, if every endpoint refuses the connection. */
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

        /** A client on real sockets. */
        public KvClient build() {
            return build(new SocketTransport(credentials.open()));
        }

        /** A client on another transport, as a simulator has one. */
        public KvClient build(Transport transport) {
            long silent = silentMs > 0 ? silentMs : Math.max(1, Math.min(500, requestTimeoutMs / 4));
            return new KvClient(
                    new ClientConfig(
                            endpoints,
                            clusterId,
                            name,
                            credentials,
                            at,
                            requestTimeoutMs,
                            silent,
                            maxInFlight,
                            maxWaiting,
                            giveUpWhenAllRefuse),
                    transport,
                    zeroCopy);
        }
    }
}
