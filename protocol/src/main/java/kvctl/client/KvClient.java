package kvctl.client;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import kvctl.protocol.Ack;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Op;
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
public final class KvClient implements LegacyAdminMethods, AutoCloseable {
    final CallSubmitter calls;

    private KvClient(CallSubmitter calls) {
        this.calls = calls;
    }

    private KvClient view(@Nullable Reads reads, @Nullable Ack ack, SharedDeadline sharedDeadline) {
        return new KvClient(new CallSubmitter(calls, reads, ack, sharedDeadline));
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

    @Override
    public AdminClient admin() {
        return new AdminClient(this);
    }

    /** Sets the timeout for subsequent requests. */
    public void setRequestTimeout(Duration timeout) {
        calls.requestTimeoutMs = Timeouts.toMillis(timeout);
    }

    /** @deprecated Use {@link #setRequestTimeout}. */
    @Deprecated
    public void setRequestTimeoutMs(long timeoutMs) {
        setRequestTimeout(Duration.ofMillis(timeoutMs));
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
        return view(newReads, calls.ack, calls.sharedDeadline);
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
        return view(calls.reads, newAck, calls.sharedDeadline);
    }

    /**
     * Returns a view of this client whose requests all share one deadline, {@code timeMs} from now. No further request
     * is sent once {@code cancelled} returns true. The view shares this client's connections and its record of the
     * newest data it has seen, and is closed together with it.
     */
    public KvClient during(Duration timeout, BooleanSupplier cancelled) {
        long deadlineMs = calls.transport.nowMs() + Timeouts.toMillis(timeout);
        return view(calls.reads, calls.ack, new SharedDeadline(deadlineMs, cancelled));
    }

    /** @deprecated Use {@link #during(Duration, BooleanSupplier)}. */
    @Deprecated
    public KvClient during(long timeMs, BooleanSupplier cancelled) {
        return during(Duration.ofMillis(timeMs), cancelled);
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
        return calls.startRead(op, calls.defensiveCopy(key));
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
        return calls.startWrite(op, calls.defensiveCopy(key), expectedVersion, calls.defensiveCopy(value), id);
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
        return calls.startTxn(calls.defensiveCopy(txn), id);
    }

    public Result txn(Txn txn) {
        return await(txnAsync(txn, null));
    }

    /** Writes a key with a TTL. The key expires once {@code ttl} has elapsed, and never earlier. */
    public Result put(String key, String value, Duration ttl) {
        if (ttl.toMillis() < 1) {
            throw KvException.notAppliedError(KvException.Code.BAD_REQUEST, "The TTL must be at least 1 ms.");
        }
        return await(calls.startTxn(Txn.of(Txn.Write.put(utf8(key), utf8(value), ttl.toMillis())), null));
    }

    /**
     * Atomically adds {@code delta} to the integer stored at a key and returns the new value. A missing key counts as
     * 0.
     */
    public long incr(String key, long delta) {
        return await(calls.startTxn(Txn.of(Txn.Write.incr(utf8(key), delta)), null))
                .sum();
    }

    /**
     * Starts watching the changes to a key or prefix, or the messages on pub/sub channels, until the watch is closed.
     *
     * @param after the {@linkplain Watch#position position} to resume after, such as a version of the key, or null to
     *     start from now
     */
    public Watch watch(KeyEvent.Scope scope, byte[] watched, @Nullable String after) {
        KvClient withoutDeadline = view(null, null, SharedDeadline.NONE);
        return new Watch(withoutDeadline, calls.transport::nowMs, calls.config.failoverTimeoutMs() / 2, scope, watched)
                .start(after);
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
        return new Scan(this, calls.defensiveCopy(prefix), calls.defensiveCopy(from), limit);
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
        byte[] value = await(calls.startRead(Op.GET, utf8(key))).value();
        return value == null ? null : new String(value, StandardCharsets.UTF_8);
    }

    public Result put(String key, String value) {
        return await(calls.startWrite(Op.PUT, utf8(key), 0, utf8(value), null));
    }

    /**
     * Blocks until a future returned by this client completes, and returns its result.
     *
     * @throws KvException if the future fails, or with an unknown outcome if the waiting thread is interrupted
     */
    public <T> T await(CompletableFuture<T> future) {
        return calls.await(future);
    }

    /** Unwraps the {@link KvException} from a failure that a future or callback reported. */
    public static KvException failure(Throwable thrown) {
        return ClientErrors.unwrapKvException(thrown);
    }

    /** Returns the number of requests that have not completed yet, including those queued in the client. */
    public int inFlight() {
        return calls.pendingCallCount();
    }

    /**
     * Closes the client and its connections without blocking. Pending requests fail, with an unknown outcome if they
     * may have been applied.
     */
    @Override
    public void close() {
        calls.close();
    }

    CompletableFuture<Result> startCall(Call.Builder builder) {
        return calls.startCall(builder);
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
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
        public Builder requestTimeout(Duration value) {
            requestTimeoutMs = Timeouts.toMillis(value);
            return this;
        }

        /** @deprecated Use {@link #requestTimeout}. */
        @Deprecated
        public Builder requestTimeoutMs(long value) {
            return requestTimeout(Duration.ofMillis(value));
        }

        /**
         * Sets the failover timeout: how long the client waits for an unresponsive replica before it tries another one.
         * The default is a quarter of the request timeout, but at most 500 ms.
         */
        public Builder failoverTimeout(Duration value) {
            silentMs = Timeouts.toMillis(value);
            return this;
        }

        /** @deprecated Use {@link #failoverTimeout}. */
        @Deprecated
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
            return new KvClient(new CallSubmitter(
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
                    zeroCopy));
        }
    }
}
