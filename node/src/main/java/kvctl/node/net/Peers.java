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
 * The links to all other nodes: one connection each, dialled from here and used in this direction only. {@link #send}
 * and {@link #flush} are for the loop's thread; they never block and drop what does not fit (HAZARDS A1, A2).
 */
public final class Peers implements Core.Links {
    private static final Logger LOG = LoggerFactory.getLogger(Peers.class);

    /** The same for all peers together: with many of them the process has no more memory than with two. */
    private static final long ALL_LOG_QUEUE_BYTES = 2 * LOG_QUEUE_BYTES;

    /** Bytes that may wait before everything is dropped: votes, answers and heartbeats have this much more room (A3). */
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
    private final ArrayBlockingQueue<Probe> probes = new ArrayBlockingQueue<>(Limits.PROBES_MAX);
    private final AtomicLong allQueued = new AtomicLong();
    private final EventLoopGroup threads;
    /** By node id; null where there is none. */
    private volatile Link[] links = new Link[0];

    private volatile boolean started;
    private volatile boolean outside;
    private volatile boolean closed;

    private record Probe(int to, long number) {}

    /**
     * @param helper resolves host names, which may block
     * @param faults that the links obey
     * @param wake makes the loop's thread call {@link #flush} soon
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

    /** Has a link to each of them, and to nobody else. */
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

    /** Null if there is no other node with that id. */
    private Link link(int nodeId) {
        Link[] all = links;
        return nodeId < all.length ? all[nodeId] : null;
    }

    /** What is for a node that is gone is lost. */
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

    /** Writes what was sent since the last time: at most one write per peer. */
    public void flush() {
        if (faults.enabled()) {
            for (Probe next = probes.poll(); next != null; next = probes.poll()) {
                send(next.to(), new ControlMessage.Probe(next.number()));
            }
        }
        each(Link::flush);
    }

    /** For the event loop: the faults in force have changed. */
    public void obey() {
        each(Link::obey);
        wake.run();
    }

    /** Sends a probe, as a note among others; for any thread. One too many is lost. */
    public void probe(int to, long number) {
        probes.offer(new Probe(to, number));
        wake.run();
    }

    /** The peer has just connected to us, so it is worth dialling now. */
    public void dialSoon(int nodeId) {
        Link link = link(nodeId);
        if (link != null) {
            link.eventLoop.execute(link::dial);
        }
    }

    /** The peer has said something on the connection that it dialled; for any thread. */
    public void heard(int nodeId) {
        links[nodeId].heard = true;
    }

    /** Bytes that were given to the link and not to the system yet. */
    long queuedBytes(int nodeId) {
        return links[nodeId].out.bytes();
    }

    @Override
    public boolean isRefused() {
        return Stream.of(links).anyMatch(link -> link != null && link.refused);
    }

    /** How each link is now; for any thread. */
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

    /** One peer. Encoding belongs to the loop's thread, dialling to the event loop; between them {@code channel}. */
    private final class Link {
        private final Topology.Node peer;
        private final EventLoop eventLoop;

        private volatile Channel channel;
        private volatile String refusal = "";

        /** The peer has known this node by another disk. */
        private volatile boolean refused;

        /** The peer has let this node in with its first disk, and was the one that it is known as. */
        private volatile boolean met;

        /** The peer has said something since the last look. */
        private volatile boolean heard;

        /** Since when it has owed an answer; {@link #NEVER_MS}: it owes none. */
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

        /** Of the protocol that the peer speaks; 0: not known yet. */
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

        /** Notes travel behind the log: a piece of a shard must not hold up votes and heartbeats (HAZARDS A3). */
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

        /** Faults are rolled for what would have been sent; what they leave goes with the next flush, or later. */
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
            controlStart = controlStart < 0 ? Frames.begin(control, Frames.PEER) : controlStart;
            return control;
        }

        private BytesWriter logLane() {
            if (logStart >= 0 && log.size() - logStart > FRAME_SOFT_BYTES) {
                Frames.end(log, logStart);
                logStart = -1;
            }
            logStart = logStart < 0 ? Frames.begin(log, Frames.PEER) : logStart;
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
                    Frames.end(control, controlStart);
                }
                if (logStart >= 0) {
                    Frames.end(log, logStart);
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
                Frames.seal(frames);
            }
            if (frames.size() > 0) {
                out.write(to, frames);
            }
        }

        /**
         * The way there may have been cut without a word. Once it is whole again TCP would wait for up to as long as it was cut
         * before it tries once more, so a new connection is tried instead.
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

        /** The connection is gone or was never there: try again later. */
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

        /** A cut link has been closed by its gate; one that was healed is dialled at once. */
        void obey() {
            if (faults.cutTo(peer.id())) {
                channel = null;
                return;
            }
            if (faults.cutFrom(peer.id()) && dialled != null && channel == null) {
                dialled.close(); // It waits for an answer that will not come.
            }
            backoffMs = BACKOFF_MIN_MS;
            dial();
        }

        /** There is no such node any more. */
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

    /** The talk on a dialled connection: our hello, the answer to it, then nothing but our messages. */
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
                // One direction is cut: no answer can come, and the other direction is to work. Who is there is not
                // proven then; nothing is taken from it but over the connection that it dials.
                ctx.pipeline().get(FrameDecoder.class).helloDone();
                link.up(ctx.channel());
            }
        }

        @Override
        protected void channelRead0(ChannelHandlerContext ctx, Frame frame) {
            if (frame instanceof HelloReply reply && link.channel == null) {
                String objection = self.objection(reply, link.peer);
                if (objection == null) {
                    ctx.pipeline().get(FrameDecoder.class).helloDone();
                    link.version = ((HelloReply.Accepted) reply).version();
                    link.up(ctx.channel());
                    link.refused = ((HelloReply.Accepted) reply).map() != null;
                    if (!link.met && !link.refused) {
                        link.met = true;
                        wake.run(); // The cluster may have waited for this one to begin.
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
