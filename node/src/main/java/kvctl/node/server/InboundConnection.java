package kvctl.node.server;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.EventLoop;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.ssl.SslHandler;
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.node.auth.AccessPolicy;
import kvctl.node.fault.PartitionFilter;
import kvctl.node.flow.PendingRequest;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.memory.MemoryReservation;
import kvctl.node.net.FrameDecoder;
import kvctl.node.net.OutboundQueue;
import kvctl.node.net.TlsEnforcer;
import kvctl.node.peer.HeartbeatResponder;
import kvctl.node.peer.PeerCodec;
import kvctl.node.peer.PeerHeartbeats;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.RefusalFact;
import kvctl.protocol.RefusalText;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Tls;
import org.jspecify.annotations.Nullable;

/**
 * Handles one inbound connection of the native protocol. After the hello, it carries either a client's requests or a
 * peer's messages, never both. Input is read on an event loop, which for a peer is the one for peers. Responses are buffered by the main loop during an
 * iteration and written in one batch when the iteration is complete.
 *
 * <p>A client can make the node hold at most {@value #MAX_IN_FLIGHT} requests, each of which keeps the memory that its
 * frame has reserved until it is answered. As backpressure, the node stops reading from a client that does not read its
 * responses (HAZARDS A1, A2).
 */
public final class InboundConnection extends SimpleChannelInboundHandler<Frame> implements PendingRequest.ResponseSink {
    public static final int MAX_IN_FLIGHT = 1024;

    private static final String TOO_MANY_REQUESTS_MESSAGE =
            "More than " + MAX_IN_FLIGHT + " requests are waiting on this connection.";

    /** Stands for the lifetime id of a client that was sent none, because an injected fault blocked the hello reply. */
    private static final long NOT_REPORTED = -1;

    private final Server server;
    private final AtomicInteger inFlight = new AtomicInteger();
    private final OutboundQueue out;

    // These fields are accessed only on the event loop.
    private Channel channel;
    private @Nullable Hello hello;
    private AccessPolicy.Role role = AccessPolicy.Role.NOBODY;
    private long lastReadMs;
    private FrameDecoder decoder;
    private boolean ignored;
    private long reportedLifetimeId = NOT_REPORTED;

    /** Null for a client. */
    private @Nullable HeartbeatResponder heartbeats;

    /**
     * The filter that applies injected network faults to a client that is treated as co-located with another node, or
     * null for any other client. It is set before the client's first request is processed.
     */
    private @Nullable ClientFaultFilter faultFilter;

    /** The responses of the current iteration, or null if there are none. Accessed only by the main loop. */
    private @Nullable BytesWriter responseBuffer;

    InboundConnection(Server server) {
        this.server = server;
        this.out = new OutboundQueue(server.unreadResponses());
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        channel = ctx.channel();
        decoder = ctx.pipeline().get(FrameDecoder.class);
        lastReadMs = MonotonicClock.nowMs();
        server.onConnectionOpened(this);
    }

    @Override
    protected void channelRead0(ChannelHandlerContext ctx, Frame frame) throws ProtocolException {
        if (ignored) {
            return;
        }
        if (hello == null) {
            if (frame instanceof Hello remoteHello) {
                handleHello(ctx, remoteHello);
            } else {
                FrameDecoder.sendFailureAndClose(channel, "the first frame must be a hello");
            }
        } else if (frame instanceof Frame.Ask requestFrame && hello.role() == Hello.Role.CLIENT) {
            handleRequest(requestFrame);
        } else if (heartbeats != null && PeerHeartbeats.isHeartbeat(frame)) {
            heartbeats.sendHeartbeat();
        } else if (frame instanceof Frame.Peer peer && hello.role() == Hello.Role.PEER) {
            server.inbox().offer(PeerCodec.readAll(peer.body(), hello.nodeId()), decoder.takeReservation());
        } else {
            FrameDecoder.sendFailureAndClose(
                    channel, "this frame type is not allowed on a connection with role " + hello.role());
        }
    }

    private void handleHello(ChannelHandlerContext ctx, Hello remoteHello) {
        PartitionFilter partitionFilter = ctx.pipeline().get(PartitionFilter.class);
        if (partitionFilter != null && nodeIdForLinkFaults(remoteHello) != 0) {
            boolean isPeer = remoteHello.role() == Hello.Role.PEER;
            if (!isPeer) {
                faultFilter = new ClientFaultFilter(server, remoteHello.at(), channel, out, this::enqueueRequest);
            }
            ignored = !partitionFilter.setRemoteNode(
                    nodeIdForLinkFaults(remoteHello), isPeer, isPeer ? () -> {} : faultFilter::deliverDueMessages);
            if (ignored) {
                return;
            }
        }
        HelloReply.Refused rejection = server.validateHello(remoteHello, hasNodeCertificate(ctx), channel);
        if (rejection != null) {
            ctx.writeAndFlush(rejection).addListener(ChannelFutureListener.CLOSE);
            return;
        }
        server.unauthenticatedConnections().markAuthenticated(channel);
        hello = remoteHello;
        role = server.accessPolicy(channel).roleOf(remoteHello.token());
        decoder.completeHandshake();
        if (remoteHello.forwardTo() != 0 && remoteHello.forwardTo() != server.nodeId()) {
            forward(remoteHello, partitionFilter);
            return;
        }
        decoder.reserveFramesIn(remoteHello.role() == Hello.Role.PEER ? server.peerPools() : server.requestPools());
        if (remoteHello.role() == Hello.Role.PEER && server.peerEventLoop() != null) {
            moveToEventLoop(server.peerEventLoop(), () -> completeHandshake(ctx, remoteHello));
        } else {
            completeHandshake(ctx, remoteHello);
        }
    }

    private void forward(Hello remoteHello, @Nullable PartitionFilter partitionFilter) {
        ignored = true;
        if (remoteHello.role() != Hello.Role.CLIENT || server.forwarder() == null) {
            FrameDecoder.sendFailureAndClose(channel, "this connection cannot be forwarded");
            return;
        }
        if (faultFilter != null) {
            // Faults such as a delay apply to frames, which this node no longer decodes.
            partitionFilter.setRemoteNode(remoteHello.at(), false, () -> {
                if (server.faults().hasLinkFaultsWith(remoteHello.at())) {
                    partitionFilter.resetConnection();
                }
            });
        }
        server.forwarder().forward(channel, remoteHello);
    }

    private void completeHandshake(ChannelHandlerContext ctx, Hello remoteHello) {
        if (!server.faults().isLinkCutTo(nodeIdForLinkFaults(remoteHello))) {
            // Skip the hello reply if an injected fault blocks traffic to the peer. The peer knows of the fault and
            // does not wait for the reply.
            HelloReply.Accepted reply = server.createHelloReply(remoteHello);
            reportedLifetimeId = reply.lifetimeId();
            ctx.writeAndFlush(reply);
        }
        if (remoteHello.role() == Hello.Role.PEER) {
            heartbeats = new HeartbeatResponder(channel, () -> server.faults().isLinkCutTo(remoteHello.nodeId()));
            heartbeats.start();
            server.onPeerConnected(remoteHello.nodeId(), this);
        }
    }

    /** Moves the connection to another event loop. No frame is decoded until {@code onMoved} has run there. */
    private void moveToEventLoop(EventLoop target, Runnable onMoved) {
        decoder.pause();
        ChannelFutureListener onRegistered = registered -> {
            if (registered.isSuccess() && channel.isOpen()) {
                onMoved.run();
                decoder.resume();
            } else {
                // Netty fires no channelInactive for a channel that is closed while it has no event loop.
                server.onConnectionClosed(this, hello);
            }
        };
        channel.deregister().addListener(done -> target.register(channel).addListener(onRegistered));
    }

    /**
     * Returns whether the remote side presented a node certificate. Without TLS this is always true, because the token
     * alone authenticates a node.
     */
    private static boolean hasNodeCertificate(ChannelHandlerContext ctx) {
        SslHandler ssl = ctx.pipeline().get(SslHandler.class);
        return ssl == null || Tls.isNode(ssl.engine().getSession());
    }

    /** Returns the id of the node whose link faults apply to this connection, or 0 if there is none. */
    private static int nodeIdForLinkFaults(Hello remoteHello) {
        return remoteHello.role() == Hello.Role.PEER ? remoteHello.nodeId() : remoteHello.at();
    }

    private void handleRequest(Frame.Ask requestFrame) {
        AccessPolicy.Role required = AccessPolicy.requiredRole(requestFrame.request());
        if (!role.includes(required)) {
            String message = required == AccessPolicy.Role.ADMIN
                    ? "Only the administrator's token allows this on " + server.nodeName() + "."
                    : "The token is read-only, and " + server.nodeName() + " requires the data token for this.";
            respondFromEventLoop(
                    requestFrame.correlationId(), new Response.Refused(Response.Code.FORBIDDEN, message, 0));
            return;
        }
        if (reportedLifetimeId != NOT_REPORTED
                && server.requiresNewHandshake(reportedLifetimeId, requestFrame.request())) {
            rejectAsBusy(requestFrame.correlationId(), server.nodeName() + " has just joined its cluster.");
            // The other requests that have already arrived get their rejections first.
            channel.eventLoop().execute(channel::close);
            return;
        }
        if (requestFrame.request() instanceof Request.OfFaults faultRequest) {
            server.faultRequestHandler()
                    .handle(faultRequest, response -> respondFromEventLoop(requestFrame.correlationId(), response));
            return;
        }
        if (requestFrame.request() instanceof Request.GetMemoryUsage) {
            respondFromEventLoop(
                    requestFrame.correlationId(),
                    new Response.MemoryUsageReply(server.memoryBudget().usage()));
            return;
        }
        if (requestFrame.request() instanceof Request.OfMachine hostRequest && server.hostMonitor() != null) {
            handleHealthOrBackupRequest(requestFrame.correlationId(), hostRequest);
            return;
        }
        long timeoutMs = FrameDecoder.limitTimeoutMs(requestFrame.timeLeftMs()) - decoder.waitedMs();
        ClientFaultFilter.ReceivedRequest received = new ClientFaultFilter.ReceivedRequest(
                requestFrame, MonotonicClock.nowMs() + timeoutMs, decoder.reservedBytes());
        if (faultFilter == null) {
            enqueueRequest(received);
        } else {
            faultFilter.receiveRequest(received);
        }
    }

    private void handleHealthOrBackupRequest(long id, Request.OfMachine request) {
        if (inFlight.incrementAndGet() > MAX_IN_FLIGHT) {
            inFlight.decrementAndGet();
            respondFromEventLoop(id, new Response.Refused(Response.Code.BUSY, TOO_MANY_REQUESTS_MESSAGE, 0));
            return;
        }
        server.hostMonitor()
                .handleHealthOrBackupRequest(request)
                .thenAcceptAsync(
                        response -> {
                            inFlight.decrementAndGet();
                            respondFromEventLoop(id, response);
                        },
                        channel.eventLoop());
    }

    private void enqueueRequest(ClientFaultFilter.ReceivedRequest received) {
        Frame.Ask requestFrame = received.frame();
        long id = requestFrame.correlationId();
        // A watch waits for seconds, so it must not hold memory that other requests need. WatchManager limits watches.
        boolean mayWait = requestFrame.request() instanceof Request.Watch
                || requestFrame.request() instanceof Request.PollStream poll && poll.mayWait();
        if (inFlight.get() >= MAX_IN_FLIGHT) {
            rejectAsBusy(id, TOO_MANY_REQUESTS_MESSAGE);
            return;
        }
        MemoryReservation reservation = mayWait ? MemoryReservation.EMPTY : tryHoldMemory(received.bytes());
        if (reservation == null) {
            rejectAsQueueFull(id);
            return;
        }
        PendingRequest pending = new PendingRequest(
                this, id, requestFrame.request(), received.deadlineMs(), reservation, System.nanoTime());
        inFlight.incrementAndGet();
        if (!server.inbox().offer(pending)) {
            inFlight.decrementAndGet();
            reservation.release();
            rejectAsQueueFull(id);
        }
    }

    /**
     * Takes over the reservation of the frame just decoded, or makes a new one for a request that a fault has delayed.
     * Returns null if no memory is free.
     */
    private @Nullable MemoryReservation tryHoldMemory(int bytes) {
        MemoryReservation taken = decoder.tryTakeReservation(bytes);
        return taken != null ? taken : server.requestPools().poolFor(bytes).tryReserve(bytes);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
        if (event instanceof FrameDecoder.SkippedRequest request) {
            rejectAsBusy(request.correlationId, server.nodeName() + " had no memory for this request in time.");
        } else {
            ctx.fireUserEventTriggered(event);
        }
    }

    private void rejectAsQueueFull(long correlationId) {
        respondFromEventLoop(correlationId, RefusalFact.QUEUE_FULL.refuse(server.nodeName() + RefusalText.QUEUE_FULL));
    }

    /** Rejects a request with BUSY directly from the event loop. The request never reaches the main loop. */
    private void rejectAsBusy(long correlationId, String message) {
        respondFromEventLoop(correlationId, new Response.Refused(Response.Code.BUSY, message, 0));
    }

    private void respondFromEventLoop(long correlationId, Response response) {
        Frame frame = new Frame.Answer(correlationId, response);
        if (faultFilter == null) {
            channel.writeAndFlush(frame);
        } else {
            faultFilter.sendResponse(encodeFrame(frame));
        }
    }

    private static byte[] encodeFrame(Frame frame) {
        BytesWriter bytes = new BytesWriter();
        FrameCodec.write(bytes, frame);
        return bytes.toBytes();
    }

    @Override
    public boolean isFull() {
        long pendingBytes = out.pendingBytes()
                + (responseBuffer == null ? 0 : responseBuffer.size())
                + (faultFilter == null ? 0 : faultFilter.pendingResponseBytes());
        return pendingBytes > server.memoryBudget().connectionResponseBytes()
                || server.isResponseBudgetExceededWithUnflushed();
    }

    @Override
    public boolean isExhausted() {
        return server.isResponseBudgetExhausted();
    }

    @Override
    public boolean reportsDuplicates() {
        return true;
    }

    @Override
    public boolean isClosed() {
        return !channel.isOpen();
    }

    @Override
    public void respond(PendingRequest pending, Response response) {
        inFlight.decrementAndGet();
        pending.reservation().release();
        server.metrics().recordResponse(pending.request(), response, pending.receivedNs());
        if (server.faults().dropsResponse(pending.request(), response)) {
            return;
        }
        if (channel.isActive() && faultFilter != null) {
            faultFilter.sendResponse(encodeFrame(new Frame.Answer(pending.correlationId(), response)));
        } else if (channel.isActive()) {
            if (responseBuffer == null) {
                responseBuffer = server.responseBuffers().take();
                server.scheduleFlush(this::flush);
            }
            int before = responseBuffer.size();
            FrameCodec.write(responseBuffer, new Frame.Answer(pending.correlationId(), response));
            if (responseBuffer.size() - before > MemoryBudget.MAX_SMALL_BYTES) {
                // The client can decode a large response while the node produces the next, and the buffer stays small.
                out.writeDirectlyIfPossible(channel, responseBuffer);
                responseBuffer = OutboundQueue.resetBuffer(responseBuffer);
            } else {
                server.addBufferedResponseBytes(responseBuffer.size() - before);
            }
        }
    }

    /** Writes the responses that were buffered during this iteration of the main loop. */
    private void flush() {
        if (responseBuffer.size() > 0) {
            out.writeDirectlyIfPossible(channel, responseBuffer);
        }
        server.responseBuffers().release(responseBuffer);
        responseBuffer = null;
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext ctx) {
        decoder.updateAutoRead();
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        lastReadMs = MonotonicClock.nowMs();
        if (heartbeats != null) {
            heartbeats.onBytesReceived();
        }
    }

    /**
     * Closes the connection if it has stalled in the middle of a frame or the client does not read its responses. It is
     * called periodically, from any thread.
     */
    void closeIfStalled(long nowMs, long frameTimeoutMs, long writeStallTimeoutMs) {
        if (!channel.eventLoop().inEventLoop()) {
            channel.eventLoop().execute(() -> closeIfStalled(nowMs, frameTimeoutMs, writeStallTimeoutMs));
        } else if (out.writeStallMs(nowMs) > writeStallTimeoutMs) {
            TlsEnforcer.closeImmediately(channel);
        } else if (decoder.hasPartialFrame() && channel.config().isAutoRead() && nowMs - lastReadMs > frameTimeoutMs) {
            closeWithIncompleteFrame(frameTimeoutMs);
        } else if (decoder.reservedSinceMs() < nowMs - server.idleTimeoutMs()) {
            closeWithIncompleteFrame(server.idleTimeoutMs());
        }
    }

    private void closeWithIncompleteFrame(long timeoutMs) {
        // The client may never read the message, and must not keep the frame's memory until then.
        decoder.fail("a frame remained incomplete for " + timeoutMs + " ms");
    }

    /** Returns for how long responses have been pending without the client reading any of them. */
    long writeStallMs(long nowMs) {
        return out.writeStallMs(nowMs);
    }

    Channel channel() {
        return channel;
    }

    void close() {
        channel.close();
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        if (faultFilter != null) {
            faultFilter.close();
        }
        server.onConnectionClosed(this, hello);
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        server.onConnectionError(hello, cause);
        ctx.close();
    }
}
