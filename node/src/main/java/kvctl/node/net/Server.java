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

/** The node's port and the connections that were accepted on it. */
public final class Server {
    private static final Logger LOG = LoggerFactory.getLogger(Server.class);

    /** A client that does not read its answers has so many times as long as one that does not end its frame. */
    private static final int READING_FACTOR = 6;

    /** An HTTP connection without a request for so many times as long is closed; a large request comes whole in it. */
    private static final int SILENCE_FACTOR = 12;

    /** While the memory for answers is full, a client that does not read is closed after {@code patienceMs} divided by this. */
    private static final int STALL_DIVISOR = 5;

    private static final int NOTE_BYTES = 32;

    /**
     * Of all connections. Pooled on purpose: Netty's default, the adaptive one, was reported to grow. Small chunks and few
     * arenas, because a node has two threads that allocate.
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
    private long collectedBytes; // loop's thread only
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
     * @param map latest shard map, for clients that say hello
     * @param peerArrived is told the id of each peer that connects
     * @param patienceMs how long a connection may take for its hello, or stand inside a frame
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
        // Its thread starts with the first handshake (HAZARDS A3).
        this.handshakes = Executors.newSingleThreadExecutor(new DefaultThreadFactory(name() + "-tls", true));
    }

    /** Before {@link #bind}: the faults that connections obey; without it there are none. */
    public Server obeying(Faults newFaults) {
        faults = newFaults;
        return this;
    }

    /** Before {@link #bind}: is told the id of a peer whenever that one says something. */
    public Server telling(IntConsumer whoSpoke) {
        peerSpoke = whoSpoke;
        return this;
    }

    /** The machine answers the requests about it, if it is set before {@link #bind}; otherwise they go to the inbox. */
    public Server on(HostMetrics newMachine) {
        machine = newMachine;
        return this;
    }

    /** Null: there is none. */
    HostMetrics machine() {
        return machine;
    }

    /** Before {@link #bind}: the way in for other protocols, and for each of them the method that adds its handlers. Without it the port speaks no others. */
    public void leadingTo(Gateway newDoorway, Consumer<ChannelPipeline> http, Consumer<ChannelPipeline> resp) {
        doorway = newDoorway;
        httpDoor = http;
        respDoor = resp;
    }

    /**
     * Opens the port.
     *
     * @param node this one, where it is to listen
     * @throws IOException if the port can't be had; the message is one line for a user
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

    /** Closes the connection that has been stalled longest if unread answers make the node refuse reads (HAZARDS A2). */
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

    /** The connection speaks kvctl's own protocol: adds its handlers at the end. */
    void speakFrames(ChannelPipeline pipeline) {
        pipeline.addLast(new FrameDecoder(patienceMs), new FrameEncoder(), new InboundConnection(this));
    }

    /** The same for HTTP. */
    void speakHttp(ChannelPipeline pipeline) {
        open(httpDoor, pipeline);
    }

    /** The same for RESP, the protocol of Redis. */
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

    /** Connections that speak kvctl's own protocol. */
    int connections() {
        return connections.size();
    }

    /** The roles that tokens open. */
    Access access() {
        return self.access();
    }

    Faults faults() {
        return faults;
    }

    /** Answers requests about faults. */
    FaultRequestHandler faultDoor() {
        return new FaultRequestHandler(name(), faults);
    }

    void opened(InboundConnection connection) {
        connections.add(connection);
    }

    /**
     * Null if the sender of the hello may come in.
     *
     * @param ofNode its certificate is that of a node, or there are none
     */
    HelloReply.Refused refusal(Hello hello, boolean ofNode) {
        HelloReply.Refused refusal = self.refusal(hello, ofNode);
        if (refusal == null && stopping) {
            refusal = new HelloReply.Refused(HelloReply.Code.STOPPING, name() + " is stopping.");
        }
        boolean client = hello.role() == Hello.Role.CLIENT; // peers are as many as the topology has (HAZARDS A3)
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

    /** Connections that have not identified themselves yet. */
    public UnauthenticatedConnections strangers() {
        return strangers;
    }

    /** Bytes of clients' frames whose rest has not come yet, of all connections. */
    AtomicLong unfinished() {
        return unfinished;
    }

    HelloReply welcome(Hello hello) {
        return self.welcome(hello, map.get());
    }

    /** A peer has one connection to us: a new one replaces the old, which may be half dead. */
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
            fatal.accept(cause); // The jar was changed under the process: nothing it does from here on can be trusted.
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

    /** Bytes of answers that wait to be read, of all connections. */
    public AtomicLong queuedAnswers() {
        return queuedAnswers;
    }

    /** So many answers wait to be read that there is no room for another large one; for any thread. */
    boolean answersWait() {
        return queuedAnswers.get() > ALL_ANSWER_BYTES;
    }

    /** The same for the loop's thread, which knows what this turn adds. */
    boolean answersFull() {
        return queuedAnswers.get() + collectedBytes > ALL_ANSWER_BYTES;
    }

    /** For the loop's thread: {@code flush} is to be run at the end of this turn. */
    void hasAnswers(Runnable flush) {
        withAnswers.add(flush);
    }

    /** For the loop's thread: an answer was added to what is flushed at the end of this turn. */
    void collected(int bytes) {
        collectedBytes += bytes;
    }

    /** For the loop's thread: one write per connection that got answers in this turn. */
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

    /** Begins no more requests by HTTP and RESP, and returns when those under way are answered; the node has to serve until then. */
    public void dismissGuests(long mostMs) {
        doorway.dismiss(mostMs);
    }

    /** Closes all connections; what was written before still goes out where the other side reads. */
    public void close() {
        connections.forEach(InboundConnection::close);
        if (doorway != null) {
            doorway.close();
        }
        handshakes.shutdown();
    }
}
