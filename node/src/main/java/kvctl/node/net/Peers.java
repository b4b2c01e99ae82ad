package kvctl.node.net;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.ssl.SslHandler;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.control.ControlMessage;
import kvctl.node.core.Core;
import kvctl.node.fault.DelayedMessageQueue;
import kvctl.node.fault.Faults;
import kvctl.node.fault.LinkRules;
import kvctl.node.fault.PartitionFilter;
import kvctl.node.loop.InboundMessage;
import kvctl.node.loop.RealClock;
import kvctl.node.topology.Topology;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameDecoder;
import kvctl.protocol.FrameEncoder;
import kvctl.protocol.Frames;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Limits;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Tls;
import kvctl.protocol.Vitals;
import kvctl.raft.Message;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the outbound connections to all other nodes. This node opens one connection to each peer and uses it only for
 * sending. {@link #send} and {@link #flush} must be called by the main loop; they never block, and drop messages that
 * do not fit in the send queue (HAZARDS A1, A2).
 */
public final class Peers implements Core.Links {
    private static final Logger LOG = LoggerFactory.getLogger(Peers.class);

    /**
     * The limit on queued bytes across all peers beyond which large messages are dropped. It is fixed, because the
     * process has no more memory with many peers than with two.
     */
    private static final long ALL_LOG_QUEUE_BYTES = 2 * LOG_QUEUE_BYTES;

    /**
     * The limit on queued bytes for one peer beyond which all messages are dropped. The margin above the limit for log
     * entries is reserved for votes, replies and heartbeats (HAZARDS A3).
     */
    private static final long QUEUE_BYTES = LOG_QUEUE_BYTES + (2 << 20);

    private static final int FRAME_SOFT_BYTES = 2 << 20;
    private static final long STUCK_MS = 5000;
    private static final long NEVER_MS = Long.MAX_VALUE / 2;
    private static final long HELLO_TIMEOUT_MS = 2000;
    private static final int CONNECT_TIMEOUT_MS = 2000;
    private static final int BACKOFF_MIN_MS = 25;
    private static final int BACKOFF_MAX_MS = 500;
    private static final int REFUSED_BACKOFF_MS = 2000;

    private final NodeIdentity self;
    private final Executor helper;
    private final Faults faults;
    private final Runnable wake;
    private final ArrayBlockingQueue<Probe> probes = new ArrayBlockingQueue<>(Limits.MAX_RETAINED_PROBES);
    private final AtomicLong allQueued = new AtomicLong();
    private final EventLoopGroup threads;
    /** The links indexed by node id. An element is null if there is no peer with that id. */
    private volatile Link[] links = new Link[0];

    private volatile boolean started;
    private volatile boolean outside;
    private volatile boolean closed;

    private record Probe(int to, long number) {}

    /**
     * Creates a link to every other node of the topology. Nothing is connected until {@link #start} is called.
     *
     * @param blockingExecutor resolves host names, which may block
     * @param faults the injected faults that apply to the links
     * @param wakeMainLoop makes the main loop call {@link #flush} soon
     */
    public Peers(NodeIdentity self, EventLoopGroup threads, Executor helper, Faults faults, Runnable wake) {
        this.self = self;
        this.helper = helper;
        this.faults = faults;
        this.wake = wake;
        this.threads = threads;
        link(self.topology().present());
    }

    public void start() {
        started = true;
        each(link -> link.eventLoop.execute(link::dial));
    }

    @Override
    public void know(List<ShardMap.Node> nodes, SortedMap<Integer, Long> incarnations, boolean isOutside) {
        Map<Integer, String> names = new TreeMap<>();
        nodes.forEach(node -> names.put(node.nodeId(), node.name()));
        boolean isLost = isOutside && isRefused();
        self.known().know(names, incarnations, isLost || !names.containsKey(self.nodeId()), isOutside);
        outside = isOutside;
        link(nodes.stream().map(self::node).toList());
    }

    /** Ensures that there is a link to each of the given nodes, and closes the links to all others. */
    private void link(List<Topology.Node> nodes) {
        Link[] old = links;
        int highest = nodes.stream().mapToInt(Topology.Node::id).max().orElse(0);
        Link[] all = new Link[Math.max(old.length, highest + 1)];
        for (Topology.Node node : nodes) {
            Link there = link(node.id());
            all[node.id()] = there != null || node.id() == self.nodeId() ? there : new Link(node, threads.next());
        }
        faults.know(highest);
        links = all;
        for (int id = 0; id < all.length; id++) {
            Link before = id < old.length ? old[id] : null;
            if (all[id] == null && before != null) {
                before.eventLoop.execute(before::end);
            } else if (all[id] != null && before == null && started) {
                all[id].eventLoop.execute(all[id]::dial);
            }
        }
    }

    /** Returns the link to a peer, or null if there is no other node with that id. */
    private Link link(int nodeId) {
        Link[] all = links;
        return nodeId < all.length ? all[nodeId] : null;
    }

    /** Buffers a Raft message for a peer. A message for a node that has been removed is dropped. */
    @Override
    public void send(int groupId, int to, Message message) {
        Link link = link(to);
        if (link != null) {
            link.add(groupId, message);
        }
    }

    @Override
    public void send(int to, ControlMessage note) {
        Link link = link(to);
        if (link != null) {
            link.add(note);
        }
    }

    /** Writes the messages that were buffered since the last flush, in one batch per peer. */
    public void flush() {
        if (faults.enabled()) {
            for (Probe next = probes.poll(); next != null; next = probes.poll()) {
                send(next.to(), new ControlMessage.Probe(next.number()));
            }
        }
        each(Link::flush);
    }

    /** Updates all links after the active faults have changed. It must be called on the event loop. */
    public void obey() {
        each(Link::obey);
        wake.run();
    }

    /**
     * Queues a probe, which is sent like any other control message, or drops it if the probe queue is full. Any thread
     * may call this.
     */
    public void probe(int to, long number) {
        probes.offer(new Probe(to, number));
        wake.run();
    }

    /**
     * Connects to a peer without waiting for the backoff. It is called when that peer has just connected to this node
     * and is therefore likely to be up.
     */
    public void dialSoon(int nodeId) {
        Link link = link(nodeId);
        if (link != null) {
            link.eventLoop.execute(link::dial);
        }
    }

    /** Records that a message has arrived on the peer's own connection to this node. Any thread may call this. */
    public void heard(int nodeId) {
        links[nodeId].heard = true;
    }

    /** Returns the bytes that were written to a peer's link but not yet accepted by the operating system. */
    long queuedBytes(int nodeId) {
        return links[nodeId].out.bytes();
    }

    @Override
    public boolean isRefused() {
        return Stream.of(links).anyMatch(link -> link != null && link.refused);
    }

    /** Returns the current state of each link. Any thread may call this. */
    public List<Vitals.Link> states() {
        return Stream.of(links).filter(link -> link != null).map(Link::state).toList();
    }

    @Override
    public boolean hasMet(int nodeId) {
        Link link = link(nodeId);
        return link != null && link.met;
    }

    public boolean isConnected(int nodeId) {
        Link link = link(nodeId);
        return link != null && link.channel != null;
    }

    @Override
    public boolean reachesOther(int nodeId, long incarnation) {
        return isConnected(nodeId) && self.known().knowsOther(nodeId, incarnation);
    }

    @Override
    public String older(int version, boolean isThere) {
        for (Link link : links) {
            boolean counts = link != null && (link.channel != null || !isThere);
            if (counts && link.version != 0 && link.version < version) {
                return link.peer.name();
            }
        }
        return null;
    }

    @Override
    public boolean allNodesSupport(int version) {
        return Stream.of(links).allMatch(link -> link == null || link.version >= version);
    }

    public void close() {
        closed = true;
        each(link -> link.eventLoop.execute(link::hangUp));
    }

    private void each(java.util.function.Consumer<Link> action) {
        for (Link link : links) {
            if (link != null) {
                action.accept(link);
            }
        }
    }

    /**
     * The outbound link to one peer. The main loop encodes messages and the event loop manages the connection; the
     * volatile {@code channel} field is the handoff between them.
     */
    private final class Link {
        private final Topology.Node peer;
        private final EventLoop eventLoop;

        private volatile Channel channel;
        private volatile String refusal = "";

        /** True if the peer knows, or knew, this node by a different incarnation (data directory). */
        private volatile boolean refused;

        /**
         * True once the peer has accepted this node's original incarnation and has itself presented the expected
         * identity.
         */
        private volatile boolean met;

        /** True if a message has arrived from the peer since the last responsiveness check. */
        private volatile boolean heard;

        /**
         * The time of the oldest request that the peer has not replied to, or {@link #NEVER_MS} if no reply is
         * outstanding.
         */
        private long askedMs = NEVER_MS;

        private final OutQueue out = new OutQueue(allQueued);

        private BytesWriter control = new BytesWriter(4 << 10);
        private BytesWriter log = new BytesWriter(16 << 10);
        private int controlStart = -1;
        private int logStart = -1;

        private final DelayedMessageQueue<DelayedMessage> held = new DelayedMessageQueue<>(faults);
        private long wokenForMs;

        private Channel dialled;
        private boolean dialling;
        private int backoffMs = BACKOFF_MIN_MS;
        private boolean reported;
        private boolean ended;

        /** The protocol version used with the peer, or 0 if it is not known yet. */
        private volatile int version;

        Link(Topology.Node peer, EventLoop eventLoop) {
            this.peer = peer;
            this.eventLoop = eventLoop;
        }

        Vitals.Link state() {
            return new Vitals.Link(peer.name(), channel != null, refusal);
        }

        void add(int groupId, Message message) {
            if (askedMs == NEVER_MS && InboundMessage.isAnswered(message)) {
                askedMs = RealClock.nowMs();
            }
            boolean bulk = InboundMessage.isOrdered(message);
            boolean large = bulk && !InboundMessage.isHeartbeat(message);
            LinkRules rules = faults.messagesTo(peer.id());
            if (rules != null || !held.isEmpty()) {
                BytesWriter own = new BytesWriter();
                PeerCodec.write(own, groupId, message);
                hold(rules, new DelayedMessage(bulk, large, own.toBytes()));
            } else if (hasRoom(large)) {
                PeerCodec.write(bulk ? logLane() : controlLane(), groupId, message);
            }
        }

        /**
         * Buffers a control message in the log lane, so that a chunk of a migrating shard cannot delay votes and
         * heartbeats (HAZARDS A3).
         */
        void add(ControlMessage note) {
            LinkRules rules = faults.messagesTo(peer.id());
            if (rules != null || !held.isEmpty()) {
                BytesWriter own = new BytesWriter();
                PeerCodec.write(own, note);
                hold(rules, new DelayedMessage(true, true, own.toBytes()));
            } else if (hasRoom(true)) {
                PeerCodec.write(logLane(), note);
            }
        }

        /**
         * Applies the injected faults to a message that would otherwise have been sent. Unless they drop it, the
         * message is sent with the next flush or a later one.
         */
        private void hold(LinkRules rules, DelayedMessage parcel) {
            if (rules == null) {
                held.release(null, 0, this::put);
                put(parcel);
            } else if (rules.cut()) {
                rules.hitCut();
            } else if (channel != null) {
                held.take(rules, parcel, parcel.bytes().length, RealClock.nowMs());
            }
        }

        private void put(DelayedMessage parcel) {
            if (hasRoom(parcel.large())) {
                (parcel.bulk() ? logLane() : controlLane()).raw(parcel.bytes(), 0, parcel.bytes().length);
            }
        }

        private void release() {
            long nowMs = RealClock.nowMs();
            LinkRules rules = faults.messagesTo(peer.id());
            held.release(rules, nowMs, this::put);
            long dueMs = held.nextDueMs(rules);
            if (dueMs != Long.MAX_VALUE && dueMs != wokenForMs) {
                wokenForMs = dueMs;
                eventLoop.schedule(wake, Math.max(1, dueMs - nowMs), TimeUnit.MILLISECONDS);
            }
        }

        private boolean hasRoom(boolean large) {
            long waiting = out.bytes() + control.size() + log.size();
            boolean full = waiting >= LOG_QUEUE_BYTES || allQueued.get() >= ALL_LOG_QUEUE_BYTES;
            return channel != null && waiting < QUEUE_BYTES && !(full && large);
        }

        private BytesWriter controlLane() {
            controlStart = controlStart < 0 ? Frames.startFrame(control, Frames.KIND_PEER) : controlStart;
            return control;
        }

        private BytesWriter logLane() {
            if (logStart >= 0 && log.size() - logStart > FRAME_SOFT_BYTES) {
                Frames.finishFrame(log, logStart);
                logStart = -1;
            }
            logStart = logStart < 0 ? Frames.startFrame(log, Frames.KIND_PEER) : logStart;
            return log;
        }

        void flush() {
            if (!held.isEmpty()) {
                release();
            }
            if (control.size() == 0 && log.size() == 0) {
                return;
            }
            Channel to = channel;
            if (to != null) {
                if (controlStart >= 0) {
                    Frames.finishFrame(control, controlStart);
                }
                if (logStart >= 0) {
                    Frames.finishFrame(log, logStart);
                }
                long nowMs = RealClock.nowMs();
                if (out.stuckMs(nowMs) > STUCK_MS || isSilent(nowMs)) {
                    to.close();
                }
                write(to, control);
                write(to, log);
            }
            control = OutQueue.emptied(control);
            log = OutQueue.emptied(log);
            controlStart = -1;
            logStart = -1;
        }

        private void write(Channel to, BytesWriter frames) {
            if (version >= Hello.SEALS) {
                Frames.addLengthChecks(frames);
            }
            if (frames.size() > 0) {
                out.write(to, frames);
            }
        }

        /**
         * Returns whether a reply from the peer is long overdue, and restarts the measurement where appropriate. The
         * network path may have failed silently. After it recovers, TCP's retransmission backoff could last as long as
         * the outage did, so the caller opens a new connection instead.
         */
        private boolean isSilent(long nowMs) {
            boolean isExpected = faults.cutFrom(peer.id()) || faults.messagesTo(peer.id()) != null;
            boolean isSilent = !heard && !isExpected && nowMs - askedMs > STUCK_MS;
            if (heard || isExpected || isSilent) {
                heard = false;
                askedMs = NEVER_MS;
            }
            return isSilent;
        }

        private void dial() {
            if (closed || ended || dialling || dialled != null || faults.cutTo(peer.id())) {
                return;
            }
            dialling = true;
            helper.execute(() -> {
                InetSocketAddress address = new InetSocketAddress(peer.host(), peer.port());
                if (!closed) {
                    eventLoop.execute(() -> connect(address));
                }
            });
        }

        private void connect(InetSocketAddress address) {
            if (address.isUnresolved()) {
                lost("host " + peer.host() + " is unknown", BACKOFF_MAX_MS, false);
                return;
            }
            new Bootstrap()
                    .group(eventLoop)
                    .channel(NioSocketChannel.class)
                    .option(ChannelOption.ALLOCATOR, Server.ALLOCATOR)
                    .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_TIMEOUT_MS)
                    .option(ChannelOption.TCP_NODELAY, true)
                    .option(ChannelOption.SO_KEEPALIVE, true)
                    .handler(new ChannelInitializer<Channel>() {
                        @Override
                        protected void initChannel(Channel made) {
                            if (faults.enabled()) {
                                made.pipeline().addLast(PartitionFilter.dialled(faults, peer.id()));
                            }
                            if (self.tls() != null) {
                                made.pipeline()
                                        .addLast(new SslHandler(self.tls().dialling(peer.host(), peer.port())));
                            }
                            made.pipeline()
                                    .addLast(new FrameDecoder(HELLO_TIMEOUT_MS))
                                    .addLast(new FrameEncoder())
                                    .addLast(new Conversation(Link.this));
                        }
                    })
                    .connect(address)
                    .addListener(done -> {
                        if (!done.isSuccess()) {
                            lost(done.cause().getMessage(), backoffMs, false);
                        }
                    });
        }

        private void up(Channel connected) {
            backoffMs = BACKOFF_MIN_MS;
            reported = false;
            heard = true;
            channel = connected;
            refusal = "";
            LOG.info("{}: connected", peer.name());
        }

        /** Handles a lost connection or a failed connection attempt by scheduling a reconnect. */
        private void lost(String why, int delayMs, boolean isRefusal) {
            refusal = isRefusal ? why : "";
            channel = null;
            dialled = null;
            dialling = false;
            if (closed || ended) {
                return;
            }
            if (!reported) {
                reported = true;
                LOG.info("{}: not connected: {}", peer.name(), why);
            }
            backoffMs = Math.min(BACKOFF_MAX_MS, backoffMs * 2);
            int jitteredMs = delayMs / 2 + ThreadLocalRandom.current().nextInt(delayMs / 2 + 1);
            eventLoop.schedule(this::dial, jitteredMs, TimeUnit.MILLISECONDS);
        }

        /**
         * Updates this link after the active faults have changed. A link that was cut has already been closed by its
         * {@link PartitionFilter}; a link that was healed reconnects immediately.
         */
        void obey() {
            if (faults.cutTo(peer.id())) {
                channel = null;
                return;
            }
            if (faults.cutFrom(peer.id()) && dialled != null && channel == null) {
                dialled.close(); // The connection is waiting for a hello reply that cannot arrive.
            }
            backoffMs = BACKOFF_MIN_MS;
            dial();
        }

        /** Closes the link permanently because the peer has been removed from the cluster. */
        private void end() {
            ended = true;
            hangUp();
        }

        private void hangUp() {
            if (dialled != null) {
                dialled.close();
            }
        }
    }

    /**
     * Performs the handshake on an outbound peer connection: it sends this node's hello and validates the reply. After
     * that, the connection carries only this node's messages.
     */
    private final class Conversation extends SimpleChannelInboundHandler<Frame> {
        private final Link link;
        private String lastWords = "connection closed";
        private int delayMs;
        private boolean ofTls;

        Conversation(Link link) {
            this.link = link;
            this.delayMs = link.backoffMs;
        }

        @Override
        public void channelActive(ChannelHandlerContext ctx) {
            link.dialled = ctx.channel();
            if (closed || faults.cutTo(link.peer.id())) {
                ctx.close();
                return;
            }
            Hello hello = self.hello(link.peer);
            ctx.writeAndFlush(outside ? hello.fromLate() : hello);
            if (faults.cutFrom(link.peer.id())) {
                // Only the inbound direction is cut: no hello reply can arrive, but the outbound direction must keep
                // working. The peer's identity is then unverified, but messages from it are accepted only on the
                // connection that it opens itself.
                ctx.pipeline().get(FrameDecoder.class).completeHandshake();
                link.up(ctx.channel());
            }
        }

        @Override
        protected void channelRead0(ChannelHandlerContext ctx, Frame frame) {
            if (frame instanceof HelloReply reply && link.channel == null) {
                String objection = self.objection(reply, link.peer);
                if (objection == null) {
                    ctx.pipeline().get(FrameDecoder.class).completeHandshake();
                    link.version = ((HelloReply.Accepted) reply).version();
                    link.up(ctx.channel());
                    link.refused = ((HelloReply.Accepted) reply).map() != null;
                    if (!link.met && !link.refused) {
                        link.met = true;
                        wake.run(); // Cluster bootstrap may have been waiting for this peer.
                    }
                    return;
                }
                link.refused = reply instanceof HelloReply.Refused no && no.code() == HelloReply.Code.WRONG_IDENTITY;
                if (link.refused && outside) {
                    self.known().isLost();
                }
                lastWords = objection;
                delayMs = REFUSED_BACKOFF_MS;
            } else {
                lastWords = frame instanceof Frame.Failure failure ? failure.message() : "unexpected answer";
            }
            ctx.close();
        }

        @Override
        public void channelInactive(ChannelHandlerContext ctx) {
            link.lost(lastWords, delayMs, ofTls || delayMs == REFUSED_BACKOFF_MS);
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            ofTls = cause.getCause() instanceof SSLException;
            lastWords = ofTls ? Tls.problem(cause) : String.valueOf(cause.getMessage());
            ctx.close();
        }
    }
}
