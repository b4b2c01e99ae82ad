package kvctl.node.peer;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import kvctl.net.HostResolver;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.control.ControlMessage;
import kvctl.node.core.NodeCore;
import kvctl.node.fault.DelayedMessageQueue;
import kvctl.node.fault.FaultRegistry;
import kvctl.node.fault.LinkFaultRules;
import kvctl.node.fault.PartitionFilter;
import kvctl.node.loop.InboundMessage;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.memory.MemoryShare;
import kvctl.node.net.DirectWriteChannel;
import kvctl.node.net.DirectWriteSslHandler;
import kvctl.node.net.FrameDecoder;
import kvctl.node.net.FrameEncoder;
import kvctl.node.net.NodeConnector;
import kvctl.node.net.OutboundQueue;
import kvctl.node.net.TlsEnforcer;
import kvctl.node.topology.Topology;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.HostHealth;
import kvctl.protocol.Limits;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Tls;
import kvctl.raft.Message;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the outbound connections to all other nodes. This node opens one connection to each peer and uses it only for
 * sending. {@link #send} and {@link #flush} must be called by the main loop; they never block, and drop messages that
 * do not fit in the send queue (HAZARDS A1, A2). Leaders avoid that by checking {@link #capacityBytes} first. A
 * connection is replaced when its {@link PeerLinkMonitor} finds that it has failed.
 */
public final class PeerConnections implements NodeCore.PeerTransport {
    private static final Logger LOG = LoggerFactory.getLogger(PeerConnections.class);

    /** Buffered entries are written as soon as they exceed this size, so that the buffer holds only one large entry. */
    private static final int MAX_BUFFERED_BYTES = 256 << 10;

    private static final long STALL_TIMEOUT_MS = 5000;
    private static final long HELLO_TIMEOUT_MS = 2000;
    private static final int MIN_BACKOFF_MS = 25;
    private static final int MAX_BACKOFF_MS = 500;
    private static final int REJECTED_BACKOFF_MS = 2000;

    private final NodeIdentity self;
    private final HostResolver resolver;
    private final FaultRegistry faults;
    private final Runnable wakeMainLoop;
    private final ArrayBlockingQueue<PendingLinkProbe> probes = new ArrayBlockingQueue<>(Limits.MAX_RETAINED_PROBES);
    private final MemoryBudget memory;
    private final MemoryShare unsentMessages;
    private final EventLoopGroup eventLoops;
    /** The links indexed by node id. An element is null if there is no peer with that id. */
    private volatile PeerLink[] links = new PeerLink[0];

    /** The queued bytes for one peer beyond which leaders hold back their entries. */
    private long windowBytes;

    private volatile boolean started;
    private volatile boolean notAdmitted;
    private volatile boolean closed;

    private record PendingLinkProbe(int to, long number) {}

    /**
     * Creates a link to every other node of the topology. Nothing is connected until {@link #start} is called.
     *
     * @param faults the injected faults that apply to the links
     * @param wakeMainLoop makes the main loop call {@link #flush} soon
     */
    public PeerConnections(
            NodeIdentity self,
            EventLoopGroup eventLoops,
            HostResolver resolver,
            FaultRegistry faults,
            Runnable wakeMainLoop,
            MemoryBudget memory) {
        this.memory = memory;
        this.unsentMessages = memory.share(MemoryBudget.Share.PEER_OUTPUT);
        this.self = self;
        this.resolver = resolver;
        this.faults = faults;
        this.wakeMainLoop = wakeMainLoop;
        this.eventLoops = eventLoops;
        updateLinks(self.topology().present());
    }

    public void start() {
        started = true;
        forEachLink(link -> link.eventLoop.execute(link::startConnecting));
    }

    @Override
    public void onClusterBootstrapped() {
        self.knownPeers().createLifetimeId(self.nodeId(), self.incarnation());
    }

    @Override
    public void updatePeers(List<ShardMap.Node> nodes, SortedMap<Integer, Long> incarnations, boolean isNotAdmitted) {
        Map<Integer, String> names = new TreeMap<>();
        nodes.forEach(node -> names.put(node.nodeId(), node.name()));
        boolean hasLostData = isNotAdmitted && isRejectedForDiskLoss();
        self.knownPeers()
                .updateMembership(names, incarnations, hasLostData || !names.containsKey(self.nodeId()), isNotAdmitted);
        notAdmitted = isNotAdmitted;
        updateLinks(nodes.stream().map(self::toTopologyNode).toList());
    }

    /** Ensures that there is a link to each of the given nodes, and closes the links to all others. */
    private void updateLinks(List<Topology.Node> nodes) {
        PeerLink[] old = links;
        int highest = nodes.stream().mapToInt(Topology.Node::id).max().orElse(0);
        PeerLink[] all = new PeerLink[Math.max(old.length, highest + 1)];
        for (Topology.Node node : nodes) {
            PeerLink existing = findLink(node.id());
            all[node.id()] =
                    existing != null || node.id() == self.nodeId() ? existing : new PeerLink(node, eventLoops.next());
        }
        faults.raiseMaxNodeId(highest);
        windowBytes = memory.peerWindowBytes(nodes.size() - 1);
        links = all;
        for (int id = 0; id < all.length; id++) {
            PeerLink previous = id < old.length ? old[id] : null;
            if (all[id] == null && previous != null) {
                previous.eventLoop.execute(previous::closePermanently);
            } else if (all[id] != null && previous == null && started) {
                all[id].eventLoop.execute(all[id]::startConnecting);
            }
        }
    }

    /** Returns the link to a peer, or null if there is no other node with that id. */
    private @Nullable PeerLink findLink(int nodeId) {
        PeerLink[] all = links;
        return nodeId < all.length ? all[nodeId] : null;
    }

    /** Buffers a Raft message for a peer. A message for a node that has been removed is dropped. */
    @Override
    public void send(int groupId, int to, Message message) {
        PeerLink link = findLink(to);
        if (link != null) {
            link.bufferMessage(groupId, message, false);
        }
    }

    @Override
    public void sendDeferrable(int groupId, int to, Message message) {
        PeerLink link = findLink(to);
        if (link != null) {
            link.bufferMessage(groupId, message, true);
        }
    }

    @Override
    public void send(int to, ControlMessage controlMessage) {
        PeerLink link = findLink(to);
        if (link != null) {
            link.bufferMessage(controlMessage);
        }
    }

    @Override
    public long capacityBytes(int to) {
        PeerLink link = findLink(to);
        if (link == null) {
            return windowBytes;
        }
        return Math.min(windowBytes - link.queuedBytes(), memory.fullPeerOutputBytes() - unsentMessages.usedBytes());
    }

    /** Writes the buffered messages in one batch per peer, unless a peer's {@link WriteCoalescer} defers them. */
    public void flush() {
        if (faults.isEnabled()) {
            for (PendingLinkProbe next = probes.poll(); next != null; next = probes.poll()) {
                send(next.to(), new ControlMessage.LinkProbe(next.number()));
            }
        }
        long nowMs = MonotonicClock.nowMs();
        for (PeerLink link : links) {
            if (link != null) {
                link.flush(nowMs);
            }
        }
    }

    /** Returns the time of the {@link MonotonicClock} at which the main loop must call {@link #flush} again. */
    public long nextFlushMs() {
        long dueMs = Long.MAX_VALUE;
        for (PeerLink link : links) {
            if (link != null) {
                dueMs = Math.min(dueMs, link.coalescer.dueMs());
            }
        }
        return dueMs;
    }

    /** Updates all links after the active faults have changed. It must be called on the event loop. */
    public void onFaultsChanged() {
        forEachLink(PeerLink::onFaultsChanged);
        wakeMainLoop.run();
    }

    /**
     * Queues a probe message for a peer, or drops it if the probe queue is full. It is sent like any other control
     * (non-Raft) message. Any thread may call this.
     */
    public void sendLinkProbe(int to, long number) {
        probes.offer(new PendingLinkProbe(to, number));
        wakeMainLoop.run();
    }

    /**
     * Connects to a peer without waiting for the backoff. It is called when that peer has just connected to this node
     * and is therefore likely to be up.
     */
    public void connectNow(int nodeId) {
        PeerLink link = findLink(nodeId);
        if (link != null) {
            link.eventLoop.execute(link::startConnecting);
        }
    }

    /** Returns the bytes that were written to a peer's link but not yet accepted by the operating system. */
    long queuedBytes(int nodeId) {
        return links[nodeId].out.pendingBytes();
    }

    @Override
    public boolean isRejectedForDiskLoss() {
        return Stream.of(links).anyMatch(link -> link != null && link.incarnationRejected);
    }

    /** Returns the current state of each link. Any thread may call this. */
    public List<HostHealth.Link> linkStates() {
        return Stream.of(links)
                .filter(link -> link != null)
                .map(PeerLink::state)
                .toList();
    }

    @Override
    public boolean hasHandshakedWith(int nodeId) {
        PeerLink link = findLink(nodeId);
        return link != null && link.identityConfirmed;
    }

    @Override
    public boolean isConnected(int nodeId) {
        PeerLink link = findLink(nodeId);
        return link != null && link.channel != null;
    }

    /**
     * Returns whether a peer is connected, or may be disconnected only by an injected fault. This node does not know the
     * faults from before its restart, but a peer that enforces one accepts connections and ignores the handshake.
     */
    public boolean isReachableWithoutFaults(int nodeId) {
        PeerLink link = findLink(nodeId);
        return link != null
                && (link.channel != null
                        || faults.hasLinkFaultsWith(nodeId)
                        || faults.isEnabled() && link.isHandshakeIncomplete && link.rejectionReason.isEmpty());
    }

    @Override
    public boolean isConnectedWithOtherIncarnation(int nodeId, long incarnation) {
        return isConnected(nodeId) && self.knownPeers().isKnownWithOtherIncarnation(nodeId, incarnation);
    }

    @Override
    public int protocolVersionOf(int nodeId) {
        PeerLink link = findLink(nodeId);
        return link == null ? Hello.VERSION : link.protocolVersion;
    }

    @Override
    public void requirePeerVersion(int version) {
        self.knownPeers().requireVersion(version);
    }

    public void close() {
        closed = true;
        forEachLink(link -> link.eventLoop.execute(link::closeChannel));
    }

    private void forEachLink(java.util.function.Consumer<PeerLink> action) {
        for (PeerLink link : links) {
            if (link != null) {
                action.accept(link);
            }
        }
    }

    /**
     * The outbound link to one peer. The main loop encodes messages and the event loop manages the connection; the
     * volatile {@code channel} field is the handoff between them.
     */
    private final class PeerLink {
        private final Topology.Node peer;
        private final EventLoop eventLoop;

        private volatile @Nullable Channel channel;
        private volatile String rejectionReason = "";

        /** True if the peer accepted the latest connection, but has not completed its handshake. */
        private volatile boolean isHandshakeIncomplete;

        /**
         * True if the peer knows, or knew, this node with a different data directory, for example from before this
         * node's disk was wiped.
         */
        private volatile boolean incarnationRejected;

        /**
         * True once the handshake has confirmed both identities: the peer recognizes this node's data directory as the
         * original one (not wiped), and is itself the expected node.
         */
        private volatile boolean identityConfirmed;

        private final PeerLinkMonitor monitor;
        private final OutboundQueue out = new OutboundQueue(unsentMessages);
        private final WriteCoalescer coalescer = new WriteCoalescer();

        private BytesWriter controlBuffer = new BytesWriter(4 << 10);
        private BytesWriter logBuffer = new BytesWriter(16 << 10);
        private int controlFrameStart = -1;
        private int logFrameStart = -1;

        private final DelayedMessageQueue<DelayablePeerMessage> delayedMessages = new DelayedMessageQueue<>(faults);
        private long timerDueMs;

        private @Nullable Channel openChannel;
        private boolean connecting;
        private int backoffMs = MIN_BACKOFF_MS;
        private boolean disconnectLogged;
        private boolean removed;

        /** The protocol version used with the peer, or 0 if it is not known yet. */
        private volatile int protocolVersion;

        PeerLink(Topology.Node peer, EventLoop eventLoop) {
            this.peer = peer;
            this.eventLoop = eventLoop;
            this.monitor = new PeerLinkMonitor(
                    faults, peer.id(), self.node().settings().electionMs());
        }

        HostHealth.Link state() {
            return new HostHealth.Link(peer.name(), channel != null && !monitor.isOverdue(), rejectionReason);
        }

        void bufferMessage(int groupId, Message message, boolean isDeferrable) {
            boolean bulk = InboundMessage.requiresOrderedDelivery(message);
            boolean large = InboundMessage.carriesData(message);
            LinkFaultRules rules = faults.messageRulesTo(peer.id());
            if (rules != null || !delayedMessages.isEmpty()) {
                BytesWriter encoded = new BytesWriter();
                PeerCodec.write(encoded, groupId, message);
                applyFaults(rules, new DelayablePeerMessage(bulk, large, encoded.toBytes()));
            } else if (hasQueueCapacity(large)) {
                PeerCodec.write(bulk ? ensureLogFrameStarted() : ensureControlFrameStarted(), groupId, message);
                onBuffered(isDeferrable);
            }
        }

        /**
         * Buffers a control (non-Raft) message together with the bulk log traffic, so that a chunk of a migrating shard
         * cannot delay votes and heartbeats (HAZARDS A3).
         */
        void bufferMessage(ControlMessage controlMessage) {
            LinkFaultRules rules = faults.messageRulesTo(peer.id());
            if (rules != null || !delayedMessages.isEmpty()) {
                BytesWriter encoded = new BytesWriter();
                PeerCodec.write(encoded, controlMessage);
                applyFaults(rules, new DelayablePeerMessage(true, true, encoded.toBytes()));
            } else if (hasQueueCapacity(true)) {
                PeerCodec.write(ensureLogFrameStarted(), controlMessage);
                onBuffered(false);
                if (controlMessage instanceof ControlMessage.Ping ping && !ping.isReply()) {
                    // In one frame or TLS record with the following data, the ping would arrive only with that data.
                    writeBuffers();
                }
            }
        }

        /**
         * Applies the injected faults to a message that would otherwise have been sent. Unless they drop it, the
         * message is sent with the next flush or a later one.
         */
        private void applyFaults(@Nullable LinkFaultRules rules, DelayablePeerMessage message) {
            if (rules == null) {
                delayedMessages.deliverDue(null, 0, this::appendToSendBuffer);
                appendToSendBuffer(message);
            } else if (rules.isCut()) {
                rules.recordBlockedByCut();
            } else if (channel != null) {
                delayedMessages.enqueue(rules, message, message.bytes().length, MonotonicClock.nowMs());
            }
        }

        private void appendToSendBuffer(DelayablePeerMessage message) {
            if (hasQueueCapacity(message.large())) {
                (message.bulk() ? ensureLogFrameStarted() : ensureControlFrameStarted())
                        .raw(message.bytes(), 0, message.bytes().length);
                onBuffered(false);
            }
        }

        private void deliverDueMessages(long nowMs) {
            LinkFaultRules rules = faults.messageRulesTo(peer.id());
            delayedMessages.deliverDue(rules, nowMs, this::appendToSendBuffer);
            long dueMs = delayedMessages.nextDueMs(rules);
            if (dueMs != Long.MAX_VALUE && dueMs != timerDueMs) {
                timerDueMs = dueMs;
                eventLoop.schedule(wakeMainLoop, Math.max(1, dueMs - nowMs), TimeUnit.MILLISECONDS);
            }
        }

        long queuedBytes() {
            return out.pendingBytes() + controlBuffer.size() + logBuffer.size();
        }

        /**
         * Returns whether a message may be queued. Data may exceed the window by a message that a leader has sent and
         * by one of a migration. Above that, votes, replies and heartbeats still fit (HAZARDS A3).
         */
        private boolean hasQueueCapacity(boolean large) {
            long maxBytes = windowBytes + (large ? 1 : 3) * (long) MemoryBudget.MAX_MESSAGE_BYTES;
            boolean isShareFull = large && unsentMessages.usedBytes() >= memory.fullPeerOutputBytes();
            return channel != null && queuedBytes() < maxBytes && !isShareFull;
        }

        private void onBuffered(boolean isDeferrable) {
            if (isDeferrable) {
                coalescer.onDeferrableMessage(logBuffer.size(), MonotonicClock.nowMs());
            } else {
                coalescer.onUrgentMessage();
            }
            if (logBuffer.size() > MAX_BUFFERED_BYTES) {
                writeBuffers();
            }
        }

        private BytesWriter ensureControlFrameStarted() {
            controlFrameStart = controlFrameStart < 0
                    ? FrameCodec.startFrame(controlBuffer, FrameCodec.KIND_PEER)
                    : controlFrameStart;
            return controlBuffer;
        }

        private BytesWriter ensureLogFrameStarted() {
            logFrameStart = logFrameStart < 0 ? FrameCodec.startFrame(logBuffer, FrameCodec.KIND_PEER) : logFrameStart;
            return logBuffer;
        }

        void flush(long nowMs) {
            if (!delayedMessages.isEmpty()) {
                deliverDueMessages(nowMs);
            }
            if (nowMs >= coalescer.dueMs()) {
                writeBuffers();
            }
        }

        private void writeBuffers() {
            if (controlBuffer.size() == 0 && logBuffer.size() == 0) {
                return;
            }
            long nowMs = MonotonicClock.nowMs();
            coalescer.onWrite(nowMs);
            Channel current = channel;
            if (current != null) {
                if (controlFrameStart >= 0) {
                    FrameCodec.finishFrame(controlBuffer, controlFrameStart);
                }
                if (logFrameStart >= 0) {
                    FrameCodec.finishFrame(logBuffer, logFrameStart);
                }
                if (out.writeStallMs(nowMs) > STALL_TIMEOUT_MS) {
                    current.close();
                }
                write(current, controlBuffer);
                write(current, logBuffer);
            }
            controlBuffer = OutboundQueue.resetBuffer(controlBuffer);
            logBuffer = OutboundQueue.resetBuffer(logBuffer);
            controlFrameStart = -1;
            logFrameStart = -1;
        }

        private void write(Channel target, BytesWriter frames) {
            FrameCodec.addLengthChecksums(frames);
            if (frames.size() > 0) {
                // The bytes need not pass the PartitionFilter, because it closes the connection when the link is cut.
                out.writeDirectlyIfPossible(target, frames);
            }
        }

        private void startConnecting() {
            if (closed || removed || connecting || openChannel != null || faults.isLinkCutTo(peer.id())) {
                return;
            }
            connecting = true;
            ChannelFactory<Channel> channelFactory = () -> new DirectWriteChannel(self.tls() != null);
            Bootstrap bootstrap = new Bootstrap().channelFactory(channelFactory);
            new NodeConnector(bootstrap, eventLoop, this::addHandlers, this::onConnectFailed)
                    .start(resolver, peer.host(), peer.port());
        }

        private void addHandlers(ChannelPipeline pipeline) {
            isHandshakeIncomplete = true;
            if (faults.isEnabled()) {
                pipeline.addLast(PartitionFilter.forOutboundConnection(faults, peer.id()));
            }
            if (self.tls() != null) {
                pipeline.addLast(new DirectWriteSslHandler(self.tls().dialling(peer.host(), peer.port())));
            }
            pipeline.addLast(new FrameDecoder(HELLO_TIMEOUT_MS), new FrameEncoder(), new HandshakeHandler(this));
        }

        private void onConnectFailed(Throwable cause) {
            isHandshakeIncomplete = false;
            int delayMs = cause instanceof UnknownHostException ? MAX_BACKOFF_MS : backoffMs;
            onDisconnected(String.valueOf(cause.getMessage()), delayMs, false);
        }

        private void onConnected(Channel connected) {
            backoffMs = MIN_BACKOFF_MS;
            disconnectLogged = false;
            channel = connected;
            isHandshakeIncomplete = false;
            rejectionReason = "";
            LOG.info("{}: connected", peer.name());
        }

        /** Handles a lost connection or a failed connection attempt by scheduling a reconnect. */
        private void onDisconnected(String reason, int delayMs, boolean isRejection) {
            boolean isNewRejection = isRejection && !reason.equals(rejectionReason);
            rejectionReason = isRejection ? reason : "";
            channel = null;
            openChannel = null;
            connecting = false;
            if (closed || removed) {
                return;
            }
            if (!disconnectLogged || isNewRejection) {
                disconnectLogged = true;
                LOG.info("{}: not connected: {}", peer.name(), reason);
            }
            backoffMs = Math.min(MAX_BACKOFF_MS, backoffMs * 2);
            int jitteredMs = delayMs / 2 + ThreadLocalRandom.current().nextInt(delayMs / 2 + 1);
            eventLoop.schedule(this::startConnecting, jitteredMs, TimeUnit.MILLISECONDS);
        }

        /**
         * Updates this link after the active faults have changed. A link that was cut has already been closed by its
         * {@link PartitionFilter}; a link that was healed reconnects immediately.
         */
        void onFaultsChanged() {
            if (faults.isLinkCutTo(peer.id())) {
                channel = null;
                return;
            }
            if (faults.isLinkCutFrom(peer.id()) && openChannel != null && channel == null) {
                // Close the connection, because it is waiting for a hello reply that an injected partition blocks.
                openChannel.close();
            }
            backoffMs = MIN_BACKOFF_MS;
            startConnecting();
        }

        /** Closes the link permanently because the peer has been removed from the cluster. */
        private void closePermanently() {
            removed = true;
            closeChannel();
        }

        private void closeChannel() {
            if (openChannel != null) {
                openChannel.close();
            }
        }
    }

    /**
     * Performs the handshake on an outbound peer connection: it sends this node's hello and validates the reply. After
     * that, the connection carries only this node's messages, and heartbeats in both directions.
     */
    private final class HandshakeHandler extends SimpleChannelInboundHandler<Frame> {
        private final PeerLink link;
        private String closeReason = "connection closed";
        private int reconnectDelayMs;
        private boolean isTlsFailure;

        HandshakeHandler(PeerLink link) {
            this.link = link;
            this.reconnectDelayMs = link.backoffMs;
        }

        @Override
        public void channelActive(ChannelHandlerContext ctx) {
            link.openChannel = ctx.channel();
            if (closed || faults.isLinkCutTo(link.peer.id())) {
                ctx.close();
                return;
            }
            Hello hello = self.createHello((InetSocketAddress) ctx.channel().remoteAddress());
            ctx.writeAndFlush(notAdmitted ? hello.fromLate() : hello);
            if (faults.isLinkCutFrom(link.peer.id())) {
                // Only traffic from the peer is blocked: no hello reply can arrive, but sending to the peer must keep
                // working. The peer's identity is then unverified, but messages from it are accepted only on the
                // connection that it opens itself.
                ctx.pipeline().get(FrameDecoder.class).completeHandshake();
                onConnected(ctx.channel());
            }
        }

        private void onConnected(Channel connected) {
            link.monitor.start(connected, timeoutMs -> {
                closeReason = "no response for " + timeoutMs + " ms";
                TlsEnforcer.closeImmediately(connected);
            });
            link.onConnected(connected);
        }

        @Override
        protected void channelRead0(ChannelHandlerContext ctx, Frame frame) {
            if (PeerHeartbeats.isHeartbeat(frame) && link.channel != null) {
                link.monitor.onHeartbeat(ctx.channel());
                return;
            }
            if (frame instanceof HelloReply reply && link.channel == null) {
                String problem = self.validateHelloReply(reply, link.peer);
                if (problem == null) {
                    ctx.pipeline().get(FrameDecoder.class).completeHandshake();
                    link.protocolVersion = ((HelloReply.Accepted) reply).version();
                    onConnected(ctx.channel());
                    link.incarnationRejected = ((HelloReply.Accepted) reply).map() != null;
                    if (!link.identityConfirmed && !link.incarnationRejected) {
                        link.identityConfirmed = true;
                        // Wake the main loop, because cluster bootstrap may have been waiting for this handshake.
                        wakeMainLoop.run();
                    }
                    return;
                }
                HelloReply.Code code = reply instanceof HelloReply.Refused rejection ? rejection.code() : null;
                link.incarnationRejected = code == HelloReply.Code.WRONG_IDENTITY;
                if (notAdmitted && (link.incarnationRejected || code == HelloReply.Code.WRONG_CLUSTER)) {
                    self.knownPeers().markLocalNodeNotAdmitted();
                }
                closeReason = problem;
                reconnectDelayMs = REJECTED_BACKOFF_MS;
            } else if (reconnectDelayMs != REJECTED_BACKOFF_MS) { // A heartbeat can follow a rejected reply.
                closeReason = frame instanceof Frame.Failure failure ? failure.message() : "unexpected response";
            }
            ctx.close();
        }

        @Override
        public void channelInactive(ChannelHandlerContext ctx) {
            link.onDisconnected(closeReason, reconnectDelayMs, isTlsFailure || reconnectDelayMs == REJECTED_BACKOFF_MS);
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            isTlsFailure = cause.getCause() instanceof SSLException;
            closeReason = isTlsFailure ? Tls.problem(cause) : String.valueOf(cause.getMessage());
            ctx.close();
        }
    }
}
