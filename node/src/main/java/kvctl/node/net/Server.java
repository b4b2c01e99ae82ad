package kvctl.node.net;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import kvctl.node.auth.Access;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.auth.RejectionLogLimiter;
import kvctl.node.control.ControlMessage;
import kvctl.node.fault.FaultRequestHandler;
import kvctl.node.fault.Faults;
import kvctl.node.fault.PartitionFilter;
import kvctl.node.loop.InboundMessage;
import kvctl.node.loop.Inbox;
import kvctl.node.loop.Metrics;
import kvctl.node.loop.RealClock;
import kvctl.node.topology.Topology;
import kvctl.protocol.FrameDecoder;
import kvctl.protocol.FrameEncoder;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.ShardMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The node's Netty server. It owns the listening port, which all protocols share, and the inbound connections. */
public final class Server {
    private static final Logger LOG = LoggerFactory.getLogger(Server.class);

    /**
     * The timeout for a client that does not read its responses, as a multiple of the timeout for an incomplete frame.
     */
    private static final int READING_FACTOR = 6;

    /**
     * The idle timeout of an HTTP connection, as a multiple of the timeout for an incomplete frame. A large request
     * must also arrive completely within this time.
     */
    private static final int SILENCE_FACTOR = 12;

    /**
     * While the response memory budget is exceeded, a client that does not read is disconnected after
     * {@code frameTimeoutMs} divided by this.
     */
    private static final int STALL_DIVISOR = 5;

    private static final int NOTE_BYTES = 32;

    /**
     * The buffer allocator for all connections. It is deliberately the pooled allocator, because Netty's default, the
     * adaptive allocator, has been reported to keep growing. It uses small chunks and few arenas, because only two
     * threads of a node allocate buffers.
     */
    public static final ByteBufAllocator ALLOCATOR = new PooledByteBufAllocator(true, 1, 2, 8192, 7, 64, 32, false);

    private static final int MAX_CONNECTIONS = 1024;
    public static final long ALL_ANSWER_BYTES = 24 << 20;
    public static final WriteBufferWaterMark CLIENT_MARKS = new WriteBufferWaterMark(256 << 10, 1 << 20);

    private final NodeIdentity self;
    private final Inbox inbox;
    private final Supplier<ShardMap> map;
    private final IntConsumer peerArrived;
    private final Consumer<Throwable> fatal;
    private final long patienceMs;
    private final Set<InboundConnection> connections = ConcurrentHashMap.newKeySet();
    private final Map<Integer, InboundConnection> peers = new ConcurrentHashMap<>();
    private final ExecutorService handshakes;
    private final RejectionLogLimiter refusals = new RejectionLogLimiter();
    private final UnauthenticatedConnections strangers = new UnauthenticatedConnections();
    private final AtomicLong unfinished = new AtomicLong();
    private final AtomicLong queuedAnswers = new AtomicLong();
    private final List<Runnable> withAnswers = new ArrayList<>();
    private final Metrics metrics = new Metrics();
    private long collectedBytes; // Accessed only by the main loop.
    private volatile boolean stopping;
    private Faults faults = Faults.off();
    private IntConsumer peerSpoke = nodeId -> {};
    private HostMetrics machine;
    private Gateway doorway;
    private Consumer<ChannelPipeline> httpDoor;
    private Consumer<ChannelPipeline> respDoor;
    private Channel port;
    private ScheduledFuture<?> sweep;
    private ScheduledFuture<?> stallCheck;

    /**
     * Creates a server that is not yet listening.
     *
     * @param shardMap supplies the latest shard map, which is sent to clients in the hello reply
     * @param peerConnectedListener receives the id of each peer that connects
     * @param frameTimeoutMs how long a connection may take to send its hello, or may stall in the middle of a frame
     */
    public Server(
            NodeIdentity self,
            Inbox inbox,
            Supplier<ShardMap> map,
            IntConsumer peerArrived,
            long patienceMs,
            Consumer<Throwable> fatal) {
        this.self = self;
        this.inbox = inbox;
        this.map = map;
        this.peerArrived = peerArrived;
        this.patienceMs = patienceMs;
        this.fatal = fatal;
        // The executor's thread is not started until the first TLS handshake (HAZARDS A3).
        this.handshakes = Executors.newSingleThreadExecutor(new DefaultThreadFactory(name() + "-tls", true));
    }

    /**
     * Sets the injected faults that apply to inbound connections; by default there are none. It must be called before
     * {@link #bind}.
     */
    public Server obeying(Faults newFaults) {
        faults = newFaults;
        return this;
    }

    /**
     * Sets a listener that receives a peer's id whenever a message arrives from that peer. It must be called before
     * {@link #bind}.
     */
    public Server telling(IntConsumer whoSpoke) {
        peerSpoke = whoSpoke;
        return this;
    }

    /**
     * Sets the {@link HostMetrics} that handles requests about the host. It must be called before {@link #bind};
     * otherwise these requests go to the inbox.
     */
    public Server on(HostMetrics newMachine) {
        machine = newMachine;
        return this;
    }

    /** Returns the host metrics, or null if none were set. */
    HostMetrics machine() {
        return machine;
    }

    /**
     * Enables HTTP and RESP with the given gateway and a pipeline initializer for each protocol. It must be called
     * before {@link #bind}; otherwise the port serves only the native protocol.
     */
    public void leadingTo(Gateway newDoorway, Consumer<ChannelPipeline> http, Consumer<ChannelPipeline> resp) {
        doorway = newDoorway;
        httpDoor = http;
        respDoor = resp;
    }

    /**
     * Binds the listening port and starts the periodic checks for stalled connections.
     *
     * @param node the local node, with the host and port to listen on
     * @throws IOException if the port cannot be bound; the message is a single line meant for users
     */
    public void bind(EventLoopGroup threads, Topology.Node node) throws IOException {
        ChannelFuture bound = new ServerBootstrap()
                .group(threads)
                .channel(NioServerSocketChannel.class)
                .option(ChannelOption.SO_REUSEADDR, true)
                .option(ChannelOption.SO_BACKLOG, 256)
                .option(ChannelOption.ALLOCATOR, ALLOCATOR)
                .childOption(ChannelOption.ALLOCATOR, ALLOCATOR)
                .childOption(ChannelOption.TCP_NODELAY, true)
                .childOption(ChannelOption.SO_KEEPALIVE, true)
                .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, CLIENT_MARKS)
                .childHandler(new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel accepted) {
                        if (faults.enabled()) {
                            accepted.pipeline().addLast(PartitionFilter.accepted(faults));
                        }
                        strangers.arrived(accepted);
                        if (self.tls() != null) {
                            accepted.pipeline().addLast(new TlsOnly(self.tls(), handshakes, name(), Server.this::warn));
                        }
                        accepted.pipeline().addLast(new ProtocolDetector(Server.this, patienceMs));
                    }
                })
                .bind(node.host(), node.port())
                .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            throw new IOException("Port %d for %s is in use or not allowed (%s: %s)."
                    .formatted(
                            node.port(),
                            node.name(),
                            node.address(),
                            bound.cause().getMessage()));
        }
        port = bound.channel();
        sweep = threads.scheduleWithFixedDelay(
                () -> connections.forEach(
                        c -> c.closeIfStuck(RealClock.nowMs(), patienceMs, READING_FACTOR * patienceMs)),
                patienceMs / 2,
                patienceMs / 2,
                TimeUnit.MILLISECONDS);
        long maxStallMs = patienceMs / STALL_DIVISOR;
        stallCheck = threads.scheduleWithFixedDelay(
                () -> disconnectStalledClient(maxStallMs), maxStallMs, maxStallMs / 10 + 1, TimeUnit.MILLISECONDS);
    }

    /**
     * Closes the connection that has been stalled longest if unread responses are making the node reject reads (HAZARDS
     * A2).
     */
    private void disconnectStalledClient(long maxStallMs) {
        if (!answersWait()) {
            return;
        }
        long nowMs = RealClock.nowMs();
        TreeMap<Long, Channel> byStallMs = new TreeMap<>();
        connections.forEach(each -> byStallMs.put(each.stalledMs(nowMs), each.channel()));
        if (doorway != null) {
            doorway.guests()
                    .forEach(each -> byStallMs.put(
                            each.pipeline().get(GatewayConnection.class).stalledMs(nowMs), each));
        }
        if (byStallMs.higherKey(maxStallMs) != null) {
            Channel slowest = byStallMs.lastEntry().getValue();
            LOG.warn("disconnected {}, which does not read its answers", slowest.remoteAddress());
            TlsOnly.closeAtOnce(slowest);
        }
    }

    /** Appends the handlers for kvctl's native protocol to a connection's pipeline. */
    void speakFrames(ChannelPipeline pipeline) {
        pipeline.addLast(new FrameDecoder(patienceMs), new FrameEncoder(), new InboundConnection(this));
    }

    /** Appends the HTTP handlers to a connection's pipeline. */
    void speakHttp(ChannelPipeline pipeline) {
        open(httpDoor, pipeline);
    }

    /** Appends the handlers for RESP, the Redis protocol, to a connection's pipeline. */
    void speakResp(ChannelPipeline pipeline) {
        open(respDoor, pipeline);
    }

    private void open(Consumer<ChannelPipeline> door, ChannelPipeline pipeline) {
        if (doorway == null) {
            pipeline.close();
            return;
        }
        pipeline.addLast(new GatewayConnection(doorway, silenceMs(), READING_FACTOR * patienceMs), new ChunkedWriter());
        door.accept(pipeline);
    }

    long silenceMs() {
        return SILENCE_FACTOR * patienceMs;
    }

    Inbox inbox() {
        return inbox;
    }

    String name() {
        return self.node().name();
    }

    public Metrics metrics() {
        return metrics;
    }

    /** Returns the number of inbound connections that use kvctl's native protocol. */
    int connections() {
        return connections.size();
    }

    /** Returns the access policy that maps tokens to roles. */
    Access access() {
        return self.access();
    }

    Faults faults() {
        return faults;
    }

    /** Returns a handler for fault injection requests. */
    FaultRequestHandler faultDoor() {
        return new FaultRequestHandler(name(), faults);
    }

    void opened(InboundConnection connection) {
        connections.add(connection);
    }

    /**
     * Validates a hello and returns the rejection to send, or null if the connection is accepted.
     *
     * @param hasNodeCertificate whether the sender presented a node certificate, or TLS is disabled
     */
    HelloReply.Refused refusal(Hello hello, boolean ofNode) {
        HelloReply.Refused refusal = self.refusal(hello, ofNode);
        if (refusal == null && stopping) {
            refusal = new HelloReply.Refused(HelloReply.Code.STOPPING, name() + " is stopping.");
        }
        // The connection limit does not apply to peers, whose number is bounded by the topology (HAZARDS A3).
        boolean client = hello.role() == Hello.Role.CLIENT;
        if (refusal == null && client && connections.size() > MAX_CONNECTIONS) {
            refusal = new HelloReply.Refused(HelloReply.Code.BUSY, name() + " has too many connections.");
        }
        if (refusal != null) {
            warn(client ? refusal.message() : "node " + NodeIdentity.shown(hello.name()) + ": " + refusal.message());
            if (self.isLost(hello, refusal)) {
                ControlMessage lost = new ControlMessage.Lost(hello.nodeId(), hello.incarnation(), self.nodeId());
                inbox.offer(List.of(new InboundMessage(self.nodeId(), 0, null, lost, NOTE_BYTES)));
            }
        }
        return refusal;
    }

    private void warn(String refusal) {
        String line = refusals.line(refusal, RealClock.nowMs());
        if (line != null) {
            LOG.warn("connection refused: {}", line);
        }
    }

    /** Returns the connections that have not authenticated yet. */
    public UnauthenticatedConnections strangers() {
        return strangers;
    }

    /** Returns the counter of bytes in partially received client frames, across all connections. */
    AtomicLong unfinished() {
        return unfinished;
    }

    HelloReply welcome(Hello hello) {
        return self.welcome(hello, map.get());
    }

    /**
     * Registers a peer's inbound connection. Each peer has only one, so a new connection replaces the old one, which
     * may be half-open.
     */
    void peerArrived(int nodeId, InboundConnection connection) {
        InboundConnection old = peers.put(nodeId, connection);
        if (old != null) {
            old.close();
        }
        peerArrived.accept(nodeId);
    }

    void peerSpoke(int nodeId) {
        peerSpoke.accept(nodeId);
    }

    void closed(InboundConnection connection, Hello hello) {
        connections.remove(connection);
        if (hello != null && hello.role() == Hello.Role.PEER) {
            peers.remove(hello.nodeId(), connection);
        }
    }

    void brokeOff(Hello hello, Throwable cause) {
        if (cause instanceof LinkageError) {
            // The jar was replaced while the process was running, so nothing it does from now on can be trusted.
            fatal.accept(cause);
            return;
        }
        boolean broken = cause instanceof IOException || cause.getCause() instanceof SSLException;
        if (!broken) {
            LOG.warn(
                    "connection of {} closed: {}",
                    hello == null ? "a stranger" : NodeIdentity.shown(hello.name()),
                    cause.toString());
        }
    }

    /** Returns the counter of response bytes that clients have not read yet, across all connections. */
    public AtomicLong queuedAnswers() {
        return queuedAnswers;
    }

    /**
     * Returns whether unread responses exceed the memory budget, so that no further large response may be produced. Any
     * thread may call this.
     */
    boolean answersWait() {
        return queuedAnswers.get() > ALL_ANSWER_BYTES;
    }

    /**
     * Returns whether unread responses, together with those buffered in the current iteration, exceed the memory
     * budget. Only the main loop may call this.
     */
    boolean answersFull() {
        return queuedAnswers.get() + collectedBytes > ALL_ANSWER_BYTES;
    }

    /** Registers {@code flush} to run at the end of the current iteration. Only the main loop may call this. */
    void hasAnswers(Runnable flush) {
        withAnswers.add(flush);
    }

    /**
     * Accounts for a response that was buffered for the flush at the end of the current iteration. Only the main loop
     * may call this.
     */
    void collected(int bytes) {
        collectedBytes += bytes;
    }

    /**
     * Writes the responses that were buffered in this iteration, with one write per connection. Only the main loop may
     * call this.
     */
    public void flush() {
        withAnswers.forEach(Runnable::run);
        withAnswers.clear();
        collectedBytes = 0;
    }

    public void stopAccepting() {
        stopping = true;
        if (port != null) {
            port.close().awaitUninterruptibly();
            sweep.cancel(false);
            stallCheck.cancel(false);
        }
    }

    /**
     * Stops starting new HTTP and RESP requests and blocks until the in-flight ones have been answered, or for at most
     * {@code timeoutMs}. The node must keep serving requests until then.
     */
    public void dismissGuests(long mostMs) {
        doorway.dismiss(mostMs);
    }

    /** Closes all connections. Data that has already been written is still delivered to clients that are reading. */
    public void close() {
        connections.forEach(InboundConnection::close);
        if (doorway != null) {
            doorway.close();
        }
        handshakes.shutdown();
    }
}
