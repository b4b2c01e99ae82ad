package kvctl.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import kvctl.protocol.Ack;
import kvctl.protocol.Internal;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Utf8;
import org.jspecify.annotations.Nullable;

/**
 * A client for a kvctl cluster. It is thread-safe, so an application creates one, shares it, and closes it on shutdown.
 *
 * <pre>{@code
 * try (KvClient client = KvClient.connect("127.0.0.1:7101,127.0.0.1:7102")) {
 *     client.put("city", "Delhi");
 *     String city = client.get("city");
 * }
 * }</pre>
 *
 * <p>The reads, writes and transactions are declared in {@link KeyValueOperations}, and {@link #admin} gives access to
 * cluster administration. The client routes each request to the leader of the key's shard and retries until the request
 * times out. Retries carry the same request id, so each write takes effect at most once. A request that fails does so
 * with a {@link KvException}, whose outcome says whether a write may have been applied.
 *
 * <p>Futures complete on the client's I/O thread, so callbacks must not block, and the blocking methods throw an
 * {@link IllegalStateException} on that thread. So do {@code join} and {@code get} on an incomplete future of this
 * client, or on one derived from it by a method such as {@code thenApply}.
 *
 * <p>Requests run concurrently, with no ordering guarantee: wait for a
 * request to complete before sending one that depends on it. Keys, values and transactions are copied before a method
 * returns, so the caller may reuse its arrays immediately.
 *
 * <p>If the cluster is deleted and a new one takes over its name and addresses, the client connects to the new one. Its
 * watches and unfinished scans then fail with {@code CONFLICT}, and its locks are lost.
 *
 * <p>The {@code with} and {@code during} methods return <em>views</em>: clients with other options that share the
 * connections of the original. A view is cheap, does not need to be closed, and works until the original is closed.
 */
public final class KvClient extends KeyValueOperations implements AutoCloseable {
    private KvClient(CallSubmitter calls) {
        super(calls);
    }

    /**
     * Creates a client with default settings, which connects on first use. The caller must close it.
     *
     * @param endpoints the {@code host:port} addresses of some or all nodes; each string may be a comma-separated list
     * @throws KvException with {@code BAD_REQUEST} if there is no endpoint, or one is not {@code host:port}
     */
    public static KvClient connect(String... endpoints) {
        return builder().endpoints(endpoints).build();
    }

    /** Returns a builder for a client with credentials, timeouts or limits other than the defaults. */
    public static Builder builder() {
        return new Builder();
    }

    /** Returns the client for cluster administration and diagnostics, which uses this client's connections. */
    public AdminClient admin() {
        return new AdminClient(this);
    }

    /**
     * Returns a cursor over the keys that start with {@code prefix}, in key order across all shards. Rows are fetched
     * in pages as the cursor is read. The scan as a whole is not a snapshot.
     */
    public Scan scan(String prefix) {
        return scan(prefix, "", Long.MAX_VALUE);
    }

    /**
     * Returns a cursor over the keys that start with {@code prefix}, in key order across all shards. Rows are fetched
     * in pages as the cursor is read. The scan as a whole is not a snapshot.
     *
     * @param from the first key (inclusive), or empty to start at the beginning
     * @param limit the maximum total number of rows
     */
    public Scan scan(String prefix, String from, long limit) {
        return new Scan(this, Utf8.encode(prefix, "prefix"), Utf8.encode(from, "first key"), limit);
    }

    /**
     * Returns a cursor over the keys that start with {@code prefix}, in key order across all shards. Rows are fetched
     * in pages as the cursor is read. The scan as a whole is not a snapshot.
     */
    public Scan scan(byte[] prefix) {
        return scan(prefix, new byte[0], Long.MAX_VALUE);
    }

    /**
     * Returns a cursor over the keys that start with {@code prefix}, in key order across all shards. Rows are fetched
     * in pages as the cursor is read. The scan as a whole is not a snapshot.
     *
     * @param from the first key (inclusive), or empty to start at the beginning
     * @param limit the maximum total number of rows
     */
    public Scan scan(byte[] prefix, byte[] from, long limit) {
        return new Scan(this, calls.defensiveCopy(prefix), calls.defensiveCopy(from), limit);
    }

    /**
     * Watches the changes to a key. Blocks until the watch is established, so it reports every write made after this
     * method returns. The caller must close the watch.
     *
     * @throws KvException if the watch cannot be established
     */
    public Watch watch(String key) {
        calls.checkMayBlock();
        return awaitEstablished(watch(KeyEvent.Scope.KEY, key, null));
    }

    /**
     * Watches the changes to a key. Blocks until the watch is established, so it reports every write made after this
     * method returns. The caller must close the watch.
     *
     * @throws KvException if the watch cannot be established
     */
    public Watch watch(byte[] key) {
        calls.checkMayBlock();
        return awaitEstablished(watch(KeyEvent.Scope.KEY, key, null));
    }

    /**
     * Watches the changes to all keys that start with {@code prefix}. Blocks until the watch is established, so it
     * reports every write made after this method returns. The caller must close the watch.
     *
     * @throws KvException if the watch cannot be established
     */
    public Watch watchPrefix(String prefix) {
        calls.checkMayBlock();
        return awaitEstablished(watch(KeyEvent.Scope.PREFIX, prefix, null));
    }

    /**
     * Watches the changes to all keys that start with {@code prefix}. Blocks until the watch is established, so it
     * reports every write made after this method returns. The caller must close the watch.
     *
     * @throws KvException if the watch cannot be established
     */
    public Watch watchPrefix(byte[] prefix) {
        calls.checkMayBlock();
        return awaitEstablished(watch(KeyEvent.Scope.PREFIX, prefix, null));
    }

    /**
     * Starts watching a key, a prefix or pub/sub channels, without blocking. {@link Watch#begun} reports when the watch
     * is established or has failed. The caller must close the watch.
     *
     * @param position the {@linkplain Watch#position position} to resume after, such as a version of the key, or null
     *     to start when the watch is established
     */
    public Watch watch(KeyEvent.Scope scope, String watched, @Nullable String position) {
        return watch(scope, Utf8.encode(watched, "key or prefix"), position);
    }

    /**
     * Starts watching a key, a prefix or pub/sub channels, without blocking. {@link Watch#begun} reports when the watch
     * is established or has failed. The caller must close the watch.
     *
     * @param position the {@linkplain Watch#position position} to resume after, such as a version of the key, or null
     *     to start when the watch is established
     */
    public Watch watch(KeyEvent.Scope scope, byte[] watched, @Nullable String position) {
        Objects.requireNonNull(watched, "The key or prefix must not be null.");
        KvClient withoutDeadline = new KvClient(calls.forWatch());
        return new Watch(withoutDeadline, scope, watched, position).start();
    }

    private Watch awaitEstablished(Watch watch) {
        try {
            calls.awaitRead(watch.begun());
            return watch;
        } catch (RuntimeException e) {
            watch.close();
            throw e;
        }
    }

    /**
     * Acquires a distributed lock, which the client renews until it is closed. The caller must close the lock.
     *
     * @param name the key that represents the lock
     * @param ttl the time after which the lock expires if its holder stops renewing it, at least 2 seconds
     * @param maxWait how long to wait for other holders; if it is zero or negative, only a free lock is acquired
     * @throws KvException with {@code CONFLICT} if the lock is still held after {@code maxWait}, with
     *     {@code BAD_REQUEST} if the TTL is too short or the key exists without a TTL, or with another code if the
     *     cluster is unavailable at the start or at the end of the wait
     */
    public KvLock lock(String name, Duration ttl, Duration maxWait) {
        calls.checkMayBlock();
        KvLock lock = requestLock(Utf8.encode(name, "name"), ttl, maxWait);
        try {
            await(lock.acquired());
            return lock;
        } catch (RuntimeException e) {
            lock.close();
            throw e;
        }
    }

    /**
     * Starts acquiring a lock like {@link #lock}, without blocking. {@link KvLock#acquired} reports when the lock is
     * held or the attempt has failed. The caller must close the lock, which also ends the wait.
     */
    public KvLock requestLock(byte[] name, Duration ttl, Duration maxWait) {
        KvClient withoutDeadline = new KvClient(calls.forWatch());
        return new KvLock(withoutDeadline, name.clone(), Timeouts.toMillis(ttl), Timeouts.toMillis(maxWait)).start();
    }

    /**
     * Returns a view of this client with a different read consistency level. The view shares this client's connections,
     * and closing the view does not close them. Even a stale read never returns data older than what this client or its
     * views have already read or written.
     *
     * @param reads the read options, or null for the default in the cluster's topology, which is linearizable unless
     *     configured otherwise
     */
    public KvClient with(@Nullable Reads reads) {
        return view(reads, calls.ack, calls.sharedDeadline);
    }

    /**
     * Returns a view of this client with a different acknowledgement level for plain puts, appends and deletes. The view
     * shares this client's connections, and closing the view does not close them.
     *
     * @param ack the acknowledgement level, or null for the default in the cluster's topology, which is a majority
     *     unless configured otherwise
     */
    public KvClient with(@Nullable Ack ack) {
        return view(calls.reads, ack, calls.sharedDeadline);
    }

    /**
     * Returns a view of this client whose requests share one deadline, in addition to the timeout of each request. The
     * view shares this client's connections, and closing the view does not close them.
     *
     * @param timeout the time from now until the deadline; if it is zero or negative, every request fails. Watches
     *     and locks ignore the deadline.
     */
    public KvClient during(Duration timeout) {
        return during(timeout, SharedDeadline.NONE.cancelled());
    }

    /**
     * Returns a view of this client whose requests share one deadline, in addition to the timeout of each request, and
     * can be cancelled. The view shares this client's connections, and closing the view does not close them.
     *
     * @param timeout the time from now until the deadline; if it is zero or negative, every request fails. Watches
     *     and locks ignore the deadline.
     * @param cancelled returns true once no further request should be sent; it runs on the client's I/O thread
     */
    public KvClient during(Duration timeout, BooleanSupplier cancelled) {
        long deadlineMs = calls.transport.nowMs() + Timeouts.toMillis(timeout);
        return view(calls.reads, calls.ack, new SharedDeadline(deadlineMs, cancelled));
    }

    private KvClient view(@Nullable Reads reads, @Nullable Ack ack, SharedDeadline sharedDeadline) {
        return new KvClient(calls.forView(reads, ack, sharedDeadline));
    }

    /**
     * Sets the timeout of subsequent requests, including their retries. Existing views keep their own timeout.
     *
     * @throws IllegalArgumentException if the timeout is zero or negative
     */
    @Internal
    public void setRequestTimeout(Duration timeout) {
        calls.requestTimeoutMs = Timeouts.toPositiveMillis("request timeout", timeout);
    }

    /**
     * Blocks until a future returned by this client completes, and returns its result.
     *
     * @throws KvException with the caller's stack trace if the future fails, or with an unknown outcome if the waiting
     *     thread is interrupted. The request then continues. If the future is that of a write, and not one derived from
     *     it, the exception has the request id.
     * @throws IllegalStateException if called on the client's I/O thread
     */
    public <T> T await(CompletableFuture<T> future) {
        return calls.await(future);
    }

    /**
     * Returns the {@link KvException} in a failure that a future passed to a callback, which may be wrapped in a
     * {@link java.util.concurrent.CompletionException}. Any other failure becomes an {@code INTERNAL} error.
     */
    public static KvException failure(Throwable thrown) {
        return ClientErrors.unwrapKvException(thrown);
    }

    /** Returns the number of requests of this client and its views that are queued or in flight. */
    @Internal
    public int inFlight() {
        return calls.pendingCallCount();
    }

    /**
     * Closes the client, its views and its connections, without blocking. Pending requests fail, with an unknown outcome
     * if they may have been applied. Closing a client again has no effect.
     *
     * <p>Closing a view makes its later requests and its watches fail with {@code CLOSED}, but leaves the original and
     * all other views usable. A program that closes only a view keeps the connections open until the original and its
     * views have been garbage collected, so close the original.
     */
    @Override
    public void close() {
        calls.close();
    }

    /** Builds a {@link KvClient}. Every setting except the endpoints has a default. A builder is not thread-safe. */
    public static final class Builder {
        private List<String> endpoints = List.of();
        private String clusterId = "";
        private @Nullable NodeVerifier nodeVerifier;
        private @Nullable StarvationMonitor starvationMonitor;
        private String name = "client";
        private Credentials credentials = Credentials.NONE;
        private @Nullable Supplier<String> tokenSupplier;
        private @Nullable TlsEngineFactory engineFactory;
        private int colocatedNodeId;
        private boolean bypassesSlowLocalReplica;
        private long requestTimeoutMs = 2000;
        private long failoverTimeoutMs;
        private int maxInFlight = 1024;
        private int maxWaiting = 65_536;
        private boolean giveUpWhenAllRefuse;
        private boolean zeroCopy;
        private boolean isLoggingEnabled = true;

        private Builder() {}

        /**
         * Sets the {@code host:port} addresses of some or all nodes. Each string may be a comma-separated list. The
         * client discovers the other nodes.
         */
        public Builder endpoints(String... value) {
            return endpoints(List.of(value));
        }

        /**
         * Sets the {@code host:port} addresses of some or all nodes. Each string may be a comma-separated list. The
         * client discovers the other nodes.
         */
        public Builder endpoints(List<String> value) {
            endpoints = new ArrayList<>();
            for (String list : value) {
                for (String endpoint : list.split(",")) {
                    endpoints.add(endpoint.strip());
                }
            }
            return this;
        }

        /**
         * Restricts the client to the clusters with this name. By default, the client keeps to the name of the first
         * cluster that responds.
         */
        @Internal
        public Builder clusterId(String value) {
            clusterId = Utf8.requireEncodable(value, "cluster name");
            return this;
        }

        Builder nodeVerifier(@Nullable NodeVerifier value) {
            nodeVerifier = value;
            return this;
        }

        Builder starvationMonitor(@Nullable StarvationMonitor value) {
            starvationMonitor = value;
            return this;
        }

        /** Sets the name by which the client identifies itself to nodes. */
        @Internal
        public Builder name(String value) {
            name = Utf8.requireEncodable(value, "name");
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
         * Sets a source of access tokens, which replaces the token of the {@linkplain #credentials credentials}. The
         * client calls it for every new connection, so the token can change while the client runs. It may return a
         * token or the contents of a token file.
         *
         * <p>The supplier runs on the client's I/O thread, and all requests and lock renewals wait until it returns.
         * It must therefore return quickly: fetch a token from a remote service on another thread, and supply the
         * cached value. If the supplier throws an exception or returns null, only that connection attempt fails. A
         * request that fails as a result has the reason in its message.
         */
        public Builder tokenSupplier(Supplier<String> value) {
            tokenSupplier = Objects.requireNonNull(value, "The token supplier must not be null.");
            return this;
        }

        /**
         * Makes the client connect with TLS, using this context instead of the certificate directory of the {@linkplain
         * #credentials credentials}. The client also checks that each node's certificate matches its host.
         *
         * @throws IllegalArgumentException if the context has not been initialized
         */
        public Builder sslContext(SSLContext value) {
            engineFactory =
                    new SslContextEngineFactory(Objects.requireNonNull(value, "The SSLContext must not be null."));
            return this;
        }

        Builder at(int nodeId) {
            colocatedNodeId = nodeId;
            return this;
        }

        Builder bypassSlowLocalReplica() {
            bypassesSlowLocalReplica = true;
            return this;
        }

        /**
         * Sets how long the client waits for a response, including retries, before a request fails. The default is 2
         * seconds.
         *
         * @throws IllegalArgumentException if the timeout is zero or negative
         */
        public Builder requestTimeout(Duration value) {
            requestTimeoutMs = Timeouts.toPositiveMillis("request timeout", value);
            return this;
        }

        /**
         * Sets how long the client waits for an unresponsive replica before it tries another one. The default is a
         * quarter of the request timeout, but at most 500 ms.
         *
         * @throws IllegalArgumentException if the timeout is zero or negative
         */
        public Builder failoverTimeout(Duration value) {
            failoverTimeoutMs = Timeouts.toPositiveMillis("failover timeout", value);
            return this;
        }

        /**
         * Sets the maximum number of requests in flight. Further requests are queued in the client. The default is
         * 1,024.
         *
         * @throws IllegalArgumentException if the limit is zero or negative
         */
        public Builder maxInFlight(int value) {
            maxInFlight = requirePositive("maxInFlight", value);
            return this;
        }

        /**
         * Sets the maximum number of requests that are in flight or queued. Further requests fail with {@code BUSY}.
         * The default is 65,536.
         *
         * @throws IllegalArgumentException if the limit is zero or negative
         */
        public Builder maxWaiting(int value) {
            maxWaiting = requirePositive("maxWaiting", value);
            return this;
        }

        private static int requirePositive(String setting, int value) {
            if (value < 1) {
                throw new IllegalArgumentException(setting + " must be positive, not " + value + ".");
            }
            return value;
        }

        Builder giveUpWhenAllRefuse(boolean value) {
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

        /**
         * Sets whether the client logs to the {@link System.Logger} named {@code kvctl.client}: failed nodes and outages
         * at WARNING, recoveries at INFO, and retries at DEBUG. The default is true. A command-line tool that reports
         * errors itself can turn logging off.
         */
        public Builder logging(boolean value) {
            isLoggingEnabled = value;
            return this;
        }

        /**
         * Creates a client that connects over TCP on first use. The caller must close it.
         *
         * @throws KvException if there is no endpoint, an endpoint is not {@code host:port}, or the certificates are
         *     unusable
         */
        public KvClient build() {
            Transport transport =
                    new SocketTransport(engineFactory == null ? credentials.openEngineFactory() : engineFactory);
            return isLoggingEnabled
                    ? build(transport, System.getLogger(LoggingEventListener.LOGGER_NAME))
                    : build(transport);
        }

        KvClient build(Transport transport) {
            return build(transport, new ClientEventListener());
        }

        KvClient build(Transport transport, System.Logger logger) {
            LoggingEventListener events =
                    new LoggingEventListener(logger, transport::nowMs, effectiveFailoverTimeoutMs());
            KvClient client = build(transport, events);
            if (transport instanceof SocketTransport socket) {
                socket.watchdog().startReporting(events::onIoThreadBlocked);
            }
            return client;
        }

        private long effectiveFailoverTimeoutMs() {
            return failoverTimeoutMs > 0 ? failoverTimeoutMs : Math.max(1, Math.min(500, requestTimeoutMs / 4));
        }

        private KvClient build(Transport transport, ClientEventListener events) {
            return new KvClient(new CallSubmitter(
                    new ClientConfig(
                            endpoints,
                            clusterId,
                            nodeVerifier,
                            starvationMonitor,
                            name,
                            credentials.withOverrides(tokenSupplier, engineFactory != null),
                            colocatedNodeId,
                            bypassesSlowLocalReplica,
                            requestTimeoutMs,
                            effectiveFailoverTimeoutMs(),
                            maxInFlight,
                            maxWaiting,
                            giveUpWhenAllRefuse),
                    transport,
                    events,
                    zeroCopy));
        }
    }
}
