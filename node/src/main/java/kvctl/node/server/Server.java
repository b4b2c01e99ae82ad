package kvctl.node.server;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MaxMessagesRecvByteBufAllocator;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import kvctl.node.auth.AccessPolicy;
import kvctl.node.auth.ConnectionRejectionLogLimiter;
import kvctl.node.auth.LocalUserGuard;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.control.ControlMessage;
import kvctl.node.fault.FaultRegistry;
import kvctl.node.fault.FaultRequestHandler;
import kvctl.node.fault.PartitionFilter;
import kvctl.node.loop.InboundMessage;
import kvctl.node.loop.Inbox;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.loop.NodeMetrics;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.memory.MemoryShare;
import kvctl.node.memory.OpenFileBudget;
import kvctl.node.net.ConnectionAccount;
import kvctl.node.net.ConnectionLimiter;
import kvctl.node.net.DirectWriteChannel;
import kvctl.node.net.FrameDecoder;
import kvctl.node.net.FrameEncoder;
import kvctl.node.net.FramePools;
import kvctl.node.net.NettyBuffers;
import kvctl.node.net.RecordAlignedSslHandler;
import kvctl.node.net.TcpKeepAlive;
import kvctl.node.net.TlsEnforcer;
import kvctl.node.net.TlsHandshakeQueue;
import kvctl.node.net.UnauthenticatedConnections;
import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Request;
import kvctl.protocol.ShardMap;
import kvctl.storage.common.OpenFileLimit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The node's Netty server. It owns the listening port, which all protocols share, and the inbound connections. */
public final class Server {
    private static final Logger LOG = LoggerFactory.getLogger(Server.class);

    /**
     * The timeout for a client that does not read its responses, as a multiple of the timeout for an incomplete frame.
     */
    private static final int WRITE_STALL_TIMEOUT_FACTOR = 6;

    /**
     * The idle timeout of an HTTP connection, as a multiple of the timeout for an incomplete frame. A large request
     * must also arrive completely within this time.
     */
    private static final int IDLE_TIMEOUT_FACTOR = 12;

    /**
     * While the response memory budget is exceeded, a client that does not read is disconnected after
     * {@code frameTimeoutMs} divided by this.
     */
    private static final int OVER_BUDGET_TIMEOUT_DIVISOR = 5;

    private static final int CONTROL_MESSAGE_BYTES = 32;

    private static final int MIN_BACKLOG = 256;

    /** The names with which the {@code kvctl} command introduces itself in a hello. */
    private static final Pattern CLI_NAME = Pattern.compile("kvctl( .*)?");

    /** The number of reads from one connection before its event loop serves the others. */
    private static final int READS_PER_POLL = 16;

    public static final WriteBufferWaterMark CLIENT_WATER_MARKS = new WriteBufferWaterMark(256 << 10, 1 << 20);

    private final NodeIdentity self;
    private final Inbox inbox;
    private final Supplier<ShardMap> shardMap;

    private final Consumer<Throwable> fatalErrorHandler;
    private final long frameTimeoutMs;
    private final Set<InboundConnection> connections = ConcurrentHashMap.newKeySet();
    private final Map<Integer, InboundConnection> peerConnections = new ConcurrentHashMap<>();
    private final TlsHandshakeQueue handshakes;
    private final ConnectionRejectionLogLimiter rejectionLogLimiter = new ConnectionRejectionLogLimiter();
    private OpenFileBudget files;
    private ConnectionLimiter limiter;

    /** The size of the response that an embedded client is passing to its HTTP or RESP connection. */
    private volatile int handedOverBytes;

    private final List<Runnable> pendingFlushes = new ArrayList<>();
    private final ResponseBufferPool responseBuffers = new ResponseBufferPool();
    private final NodeMetrics metrics = new NodeMetrics();
    private long bufferedResponseBytes; // Accessed only by the main loop.
    private volatile boolean stopping;
    private final MemoryBudget memory;
    private final MemoryShare unreadResponses;
    private final long fullResponseBytes;
    private final FramePools requestPools;
    private final FramePools peerPools;
    private FaultRegistry faults = FaultRegistry.createDisabled();
    private @Nullable EventLoop peerEventLoop;
    private IntConsumer peerConnectedListener = nodeId -> {};
    private HostMonitor hostMonitor;
    private @Nullable ConnectionForwarder forwarder;
    private @Nullable GatewayService gateway;
    private Consumer<ChannelPipeline> httpInitializer;
    private Consumer<ChannelPipeline> respInitializer;
    private @Nullable LocalUserGuard localUserGuard;
    private @Nullable AcceptorThread acceptor;
    private @Nullable Channel serverChannel;
    private ScheduledFuture<?> timeoutCheck;
    private ScheduledFuture<?> stallCheck;

    /**
     * Creates a server that is not yet listening.
     *
     * @param shardMap supplies the latest shard map, which is sent to clients in the hello reply
     * @param memory the budget that the server shares with the rest of the node
     * @param frameTimeoutMs how long a connection may take to send its hello, or may stall in the middle of a frame
     */
    public Server(
            NodeIdentity self,
            Inbox inbox,
            Supplier<ShardMap> shardMap,
            MemoryBudget memory,
            long frameTimeoutMs,
            Consumer<Throwable> fatalErrorHandler) {
        this.self = self;
        this.inbox = inbox;
        this.shardMap = shardMap;

        this.frameTimeoutMs = frameTimeoutMs;
        this.fatalErrorHandler = fatalErrorHandler;
        this.handshakes = new TlsHandshakeQueue(nodeName());
        this.memory = memory;
        this.unreadResponses = memory.share(Share.RESPONSES);
        this.fullResponseBytes = memory.fullResponseBytes();
        this.requestPools = FramePools.of(memory, Share.REQUESTS);
        this.peerPools = FramePools.of(memory, Share.PEER_INPUT);
        this.limiter = createLimiter(OpenFileLimit.ofProcess());
    }

    private ConnectionLimiter createLimiter(long openFileLimit) {
        files = new OpenFileBudget(openFileLimit);
        return new ConnectionLimiter(nodeName(), memory, files, self.tls() != null, this::logConnectionRejection);
    }

    /**
     * Sets the limit on open files from which the limit on connections is derived; by default it is that of the
     * process. It must be called before the gateway is created.
     */
    public Server withOpenFileLimit(long openFileLimit) {
        limiter = createLimiter(openFileLimit);
        return this;
    }

    /**
     * Sets the injected faults that apply to inbound connections; by default there are none. It must be called before
     * {@link #bind}.
     */
    public Server withFaultRegistry(FaultRegistry newFaults) {
        faults = newFaults;
        return this;
    }

    /**
     * Sets the event loop to which a peer's connection moves after its hello, and the listener that receives a peer's id
     * when it connects . It must be called before {@link #bind}.
     */
    public Server withPeers(EventLoop eventLoop, IntConsumer onConnected) {
        peerEventLoop = eventLoop;
        peerConnectedListener = onConnected;
        return this;
    }

    /**
     * Sets the {@link HostMonitor} that handles requests about the host. It must be called before {@link #bind};
     * otherwise these requests go to the inbox.
     */
    public Server withHostMonitor(HostMonitor newHostMonitor) {
        hostMonitor = newHostMonitor;
        return this;
    }

    /** Makes the server forward connections to the peers that pass the test. It must be called before {@link #bind}. */
    public Server withForwarding(IntPredicate isPeerReachable) {
        forwarder = new ConnectionForwarder(self, this, shardMap, isPeerReachable);
        return this;
    }

    /** Returns the forwarder of client connections, or null if this server forwards none. */
    @Nullable
    ConnectionForwarder forwarder() {
        return forwarder;
    }

    /** Charges a connection that this node has opened for a client like an inbound one, and returns whether it fits. */
    boolean tryAdmitOutbound(Channel channel) {
        limiter.register(channel);
        unauthenticatedConnections().markAuthenticated(channel);
        return ConnectionAccount.of(channel).tryAdmit() == null;
    }

    /** Returns the monitor that handles requests about the host, or null if none was set. */
    public @Nullable HostMonitor hostMonitor() {
        return hostMonitor;
    }

    /**
     * Enables HTTP and RESP with the given gateway and a pipeline initializer for each protocol. It must be called
     * before {@link #bind}; otherwise the port serves only the native protocol.
     */
    public void setGateway(GatewayService newGateway, Consumer<ChannelPipeline> http, Consumer<ChannelPipeline> resp) {
        gateway = newGateway;
        httpInitializer = http;
        respInitializer = resp;
    }

    /**
     * Binds the listening port and starts the periodic checks for stalled connections.
     *
     * @param node the local node, with the host and port to listen on
     * @throws IOException if the port cannot be bound; the message is a single line meant for users
     */
    public void bind(EventLoopGroup eventLoops, Topology.Node node) throws IOException {
        InetSocketAddress address = new InetSocketAddress(node.host(), node.port());
        localUserGuard = LocalUserGuard.open(self, address);
        ChannelFactory<NioServerSocketChannel> channelFactory =
                () -> new DirectWriteChannel.Acceptor(self.tls() != null);
        ChannelFuture bound = createBootstrap(eventLoops)
                .channelFactory(channelFactory)
                .option(ChannelOption.SO_REUSEADDR, true)
                // All clients may connect at once, for example after a restart. The operating system caps this value.
                .option(ChannelOption.SO_BACKLOG, Math.max(MIN_BACKLOG, limiter.maxConnections()))
                .option(ChannelOption.ALLOCATOR, NettyBuffers.ALLOCATOR)
                .childOption(ChannelOption.ALLOCATOR, NettyBuffers.ALLOCATOR)
                .childOption(ChannelOption.TCP_NODELAY, true)
                .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, CLIENT_WATER_MARKS)
                .childHandler(new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel accepted) {
                        initConnection(accepted);
                    }
                })
                .bind(address)
                .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            throw new IOException("Port %d for %s is in use or not allowed (%s: %s)."
                    .formatted(
                            node.port(),
                            node.name(),
                            node.address(),
                            bound.cause().getMessage()));
        }
        serverChannel = bound.channel();
        timeoutCheck = eventLoops.scheduleWithFixedDelay(
                this::checkTimeouts, frameTimeoutMs / 2, frameTimeoutMs / 2, TimeUnit.MILLISECONDS);
        long maxStallMs = frameTimeoutMs / OVER_BUDGET_TIMEOUT_DIVISOR;
        stallCheck = eventLoops.scheduleWithFixedDelay(
                () -> disconnectStalledClient(maxStallMs), maxStallMs, maxStallMs / 10 + 1, TimeUnit.MILLISECONDS);
    }

    private ServerBootstrap createBootstrap(EventLoopGroup eventLoops) {
        if (localUserGuard == null) {
            return new ServerBootstrap().group(eventLoops);
        }
        int spareFiles = files.maxConnections() - limiter.maxConnections();
        int maxWaiting = Math.clamp(spareFiles, files.maxReserved(), OpenFileBudget.MAX_UNAUTHENTICATED);
        acceptor = new AcceptorThread(nodeName(), maxWaiting, localUserGuard::identify);
        return acceptor.createBootstrap(eventLoops);
    }

    private void initConnection(Channel accepted) {
        TcpKeepAlive.enable(accepted);
        if (faults.isEnabled()) {
            accepted.pipeline().addLast(PartitionFilter.forInboundConnection(faults));
        }
        limiter.register(accepted);
        // Reads are small, because a connection that waits for memory keeps what it has already read.
        MaxMessagesRecvByteBufAllocator reads = self.tls() == null
                ? new AdaptiveRecvByteBufAllocator(64, 2048, MemoryBudget.MAX_SMALL_BYTES)
                : new RecordAlignedSslHandler.ReadBufferAllocator(accepted);
        accepted.config().setRecvByteBufAllocator(reads.maxMessagesPerRead(READS_PER_POLL));
        if (self.tls() != null) {
            String origin = describeOrigin(accepted);
            accepted.pipeline()
                    .addLast(new TlsEnforcer(
                            self.tls(),
                            handshakes,
                            unauthenticatedConnections(),
                            nodeName(),
                            reason -> logConnectionRejection(reason + origin)));
        }
        accepted.pipeline().addLast(new ProtocolDetector(this, frameTimeoutMs));
    }

    /** Checks the timeouts of all connections in one pass, which for an idle connection only reads a few fields. */
    private void checkTimeouts() {
        long nowMs = MonotonicClock.nowMs();
        long writeStallTimeoutMs = WRITE_STALL_TIMEOUT_FACTOR * frameTimeoutMs;
        connections.forEach(each -> each.closeIfStalled(nowMs, frameTimeoutMs, writeStallTimeoutMs));
        gatewayConnections().forEach(each -> each.checkTimeouts(nowMs, idleTimeoutMs(), writeStallTimeoutMs));
    }

    private Set<? extends GatewayService.Connection> gatewayConnections() {
        return gateway == null ? Set.of() : gateway.openConnections();
    }

    /**
     * Closes the connection that has been stalled longest if unread responses are making reads wait (HAZARDS
     * A2).
     */
    private void disconnectStalledClient(long maxStallMs) {
        if (!memory.areResponsesFull()) {
            return;
        }
        long nowMs = MonotonicClock.nowMs();
        long longestStallMs = maxStallMs;
        Channel slowest = null;
        for (InboundConnection each : connections) {
            long stallMs = each.writeStallMs(nowMs);
            if (stallMs > longestStallMs) {
                longestStallMs = stallMs;
                slowest = each.channel();
            }
        }
        for (GatewayService.Connection each : gatewayConnections()) {
            long stallMs = each.writeStallMs(nowMs);
            if (stallMs > longestStallMs) {
                longestStallMs = stallMs;
                slowest = each.channel();
            }
        }
        if (slowest != null) {
            LOG.warn("disconnected {}, which does not read its responses", slowest.remoteAddress());
            TlsEnforcer.closeImmediately(slowest);
        }
    }

    /** Appends the handlers for kvctl's native protocol to a connection's pipeline. */
    void addNativeHandlers(ChannelPipeline pipeline) {
        pipeline.addLast(new FrameDecoder(frameTimeoutMs), new FrameEncoder(), new InboundConnection(this));
    }

    /** Appends the HTTP handlers to a connection's pipeline. */
    void addHttpHandlers(ChannelPipeline pipeline) {
        addGatewayHandlers(httpInitializer, pipeline);
    }

    /** Appends the handlers for RESP, the Redis protocol, to a connection's pipeline. */
    void addRespHandlers(ChannelPipeline pipeline) {
        addGatewayHandlers(respInitializer, pipeline);
    }

    private void addGatewayHandlers(Consumer<ChannelPipeline> initializer, ChannelPipeline pipeline) {
        if (gateway == null) {
            pipeline.close();
            return;
        }
        gateway.addSharedHandlers(pipeline);
        initializer.accept(pipeline);
    }

    public long idleTimeoutMs() {
        return IDLE_TIMEOUT_FACTOR * frameTimeoutMs;
    }

    public Inbox inbox() {
        return inbox;
    }

    int nodeId() {
        return self.nodeId();
    }

    String nodeName() {
        return self.node().name();
    }

    public NodeMetrics metrics() {
        return metrics;
    }

    /** Returns the number of inbound connections that use kvctl's native protocol. */
    public int nativeConnectionCount() {
        return connections.size();
    }

    /** Returns the limit on the client connections of all protocols. */
    public int maxConnections() {
        return limiter.maxConnections();
    }

    /** Returns the access policy that maps the token of a connection to its role. */
    AccessPolicy accessPolicy(Channel connection) {
        return LocalUserGuard.policyOf(connection, self.access());
    }

    public FaultRegistry faults() {
        return faults;
    }

    /** Returns a handler for fault injection requests. */
    FaultRequestHandler faultRequestHandler() {
        return new FaultRequestHandler(nodeName(), faults);
    }

    void onConnectionOpened(InboundConnection connection) {
        connections.add(connection);
    }

    /**
     * Validates a hello and returns the rejection to send, or null if the connection is accepted.
     *
     * @param hasNodeCertificate whether the sender presented a node certificate, or TLS is disabled
     */
    HelloReply.@Nullable Refused validateHello(Hello hello, boolean hasNodeCertificate, Channel channel) {
        AccessPolicy access = accessPolicy(channel);
        HelloReply.Refused rejection = access.isForOtherUsers() && !access.isKnownToken(hello.token())
                ? LocalUserGuard.refusalOf(channel, nodeName())
                : self.validateHello(hello, hasNodeCertificate);
        if (rejection == null && stopping) {
            rejection = new HelloReply.Refused(HelloReply.Code.STOPPING, nodeName() + " is stopping.");
        }
        if (rejection == null) {
            rejection = admit(hello, channel);
        }
        boolean isClient = hello.role() == Hello.Role.CLIENT;
        if (rejection != null) {
            logConnectionRejection((isClient ? "" : "node " + NodeIdentity.sanitizeName(hello.name()) + ": ")
                    + rejection.message()
                    + describeOrigin(channel));
            if (self.canPeerRejoinAfterDiskLoss(hello, rejection)) {
                ControlMessage lost =
                        new ControlMessage.DiskLossReport(hello.nodeId(), hello.incarnation(), self.nodeId());
                inbox.offer(List.of(new InboundMessage(self.nodeId(), 0, null, lost, CONTROL_MESSAGE_BYTES)));
            }
        }
        return rejection;
    }

    /**
     * Applies the limit on connections to an authenticated one, and returns the rejection to send, if any. A full node
     * uses its reserve for the {@code kvctl} command, and for the gateways of other nodes.
     */
    private HelloReply.@Nullable Refused admit(Hello hello, Channel channel) {
        ConnectionAccount account = ConnectionAccount.of(channel);
        if (hello.role() == Hello.Role.PEER) {
            account.close(); // The number of peers is bounded by the topology (HAZARDS A3).
            return null;
        }
        String reason = account.tryAdmit();
        if (reason == null) {
            return null;
        }
        boolean isGateway =
                hello.at() != 0 && hello.name().equals(shardMap.get().nodeName(hello.at()));
        if (isGateway || CLI_NAME.matcher(hello.name()).matches()) {
            limiter.addToReserve(channel);
            return null;
        }
        return new HelloReply.Refused(HelloReply.Code.BUSY, reason);
    }

    /** Names the remote host for the log. The port is omitted, so that the attempts of one host are counted together. */
    private static String describeOrigin(Channel channel) {
        return channel.remoteAddress() instanceof InetSocketAddress remote
                ? "; remote address " + remote.getHostString()
                : "";
    }

    private void logConnectionRejection(String reason) {
        String line = rejectionLogLimiter.recordRejection(reason, MonotonicClock.nowMs());
        if (line != null) {
            LOG.warn("connection refused: {}", line);
        }
    }

    /** Returns the connections that have not authenticated yet. */
    public UnauthenticatedConnections unauthenticatedConnections() {
        return limiter.unauthenticated();
    }

    public MemoryBudget memoryBudget() {
        return memory;
    }

    FramePools requestPools() {
        return requestPools;
    }

    FramePools peerPools() {
        return peerPools;
    }

    /** Returns the event loop for the connections of peers, or null if they stay on the one that accepted them. */
    @Nullable
    EventLoop peerEventLoop() {
        return peerEventLoop;
    }

    public HelloReply.Accepted createHelloReply(Hello hello) {
        return self.createHelloReply(hello, shardMap.get());
    }

    /**
     * Returns whether a client must connect again before it makes this request. A client that connected before the node
     * knew the cluster's lifetime id could otherwise mistake the versions of this cluster for those of another.
     */
    public boolean requiresNewHandshake(long reportedLifetimeId, Request request) {
        return reportedLifetimeId != self.knownPeers().lifetimeId() && AccessPolicy.accessesKeys(request);
    }

    /**
     * Registers a peer's inbound connection. Each peer has only one, so a new connection replaces the old one, which
     * may be half-open.
     */
    void onPeerConnected(int nodeId, InboundConnection connection) {

        InboundConnection old = peerConnections.put(nodeId, connection);
        if (old != null) {
            old.close();
        }
        peerConnectedListener.accept(nodeId);
    }

    void onConnectionClosed(InboundConnection connection, @Nullable Hello hello) {
        connections.remove(connection);
        if (hello != null && hello.role() == Hello.Role.PEER) {
            peerConnections.remove(hello.nodeId(), connection);
        }
    }

    void onConnectionError(@Nullable Hello hello, Throwable cause) {
        if (cause instanceof LinkageError) {
            // The jar was replaced while the process was running, so nothing it does from now on can be trusted.
            fatalErrorHandler.accept(cause);
            return;
        }
        boolean isIoFailure = cause instanceof IOException || cause.getCause() instanceof SSLException;
        if (!isIoFailure) {
            LOG.warn(
                    "connection of {} closed: {}",
                    hello == null ? "an unauthenticated client" : NodeIdentity.sanitizeName(hello.name()),
                    cause.toString());
        }
    }

    /** Returns the share for the responses that clients have not read yet, across all connections. */
    public MemoryShare unreadResponses() {
        return unreadResponses;
    }

    /**
     * Returns whether unread responses, together with those buffered in the current iteration, exceed the memory
     * budget. Only the main loop may call this.
     */
    public boolean isResponseBudgetExceededWithUnflushed() {
        // A hand-over may begin between two of these reads. The first read then still includes its response.
        long usedBefore = unreadResponses.usedBytes();
        long used = Math.max(usedBefore, handedOverBytes + unreadResponses.usedBytes());
        return used + bufferedResponseBytes > fullResponseBytes;
    }

    /**
     * Removes a response from the memory budget and runs the task that delivers it, which adds it again if it keeps it.
     * During the task, the main loop does not see the memory as free. Only the network event loop may call this.
     */
    public void handOverResponse(int bytes, Runnable deliver) {
        handedOverBytes = bytes;
        unreadResponses.add(-bytes);
        try {
            deliver.run();
        } finally {
            handedOverBytes = 0;
        }
    }

    /**
     * Returns whether a response from another node may be kept. It must leave memory for the response that the main
     * loop may be producing at the same time.
     */
    public boolean canBufferResponse(int bytes) {
        return unreadResponses.usedBytes() + bytes <= fullResponseBytes;
    }

    /** Returns whether there is no memory even for a small value. Only the main loop may call this. */
    public boolean isResponseBudgetExhausted() {
        return unreadResponses.usedBytes() + bufferedResponseBytes > memory.exhaustedResponseBytes();
    }

    ResponseBufferPool responseBuffers() {
        return responseBuffers;
    }

    /** Registers {@code flush} to run at the end of the current iteration. Only the main loop may call this. */
    public void scheduleFlush(Runnable flush) {
        pendingFlushes.add(flush);
    }

    /**
     * Accounts for a response that was buffered for the flush at the end of the current iteration. Only the main loop
     * may call this.
     */
    public void addBufferedResponseBytes(int bytes) {
        bufferedResponseBytes += bytes;
    }

    /**
     * Writes the responses that were buffered in this iteration, with one write per connection. Only the main loop may
     * call this.
     */
    public void flush() {
        pendingFlushes.forEach(Runnable::run);
        pendingFlushes.clear();
        bufferedResponseBytes = 0;
    }

    public void stopAccepting() {
        stopping = true;
        if (serverChannel != null) {
            serverChannel.close().awaitUninterruptibly();
            timeoutCheck.cancel(false);
            stallCheck.cancel(false);
        }
    }

    /**
     * Stops starting new HTTP and RESP requests and blocks until the in-flight ones have been answered, or for at most
     * {@code timeoutMs}. The node must keep serving requests until then.
     */
    public void drainGatewayConnections(long timeoutMs) {
        gateway.drain(timeoutMs);
    }

    /** Closes all connections. Data that has already been written is still delivered to clients that are reading. */
    public void close() {
        connections.forEach(InboundConnection::close);
        if (gateway != null) {
            gateway.close();
        }
        handshakes.close();
        if (localUserGuard != null) {
            acceptor.close();
            localUserGuard.close();
        }
    }
}
