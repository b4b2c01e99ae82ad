package kvctl.node.net;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.ssl.SslHandler;
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.node.auth.Access;
import kvctl.node.core.PendingRequest;
import kvctl.node.fault.PartitionFilter;
import kvctl.node.loop.RealClock;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameDecoder;
import kvctl.protocol.Frames;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Tls;

/**
 * Handles one inbound connection of the native protocol. After the hello, it carries either a client's requests or a
 * peer's messages, never both. Input is read on the event loop. Responses are buffered by the main loop during an
 * iteration and written in one batch at its end.
 *
 * <p>A client can make the node hold at most {@value #MAX_IN_FLIGHT} requests, and {@value #MAX_RESPONSE_BYTES} bytes
 * of responses plus one more response. As backpressure, the node stops reading from a client that does not read its
 * responses (HAZARDS A1, A2).
 */
public final class InboundConnection extends SimpleChannelInboundHandler<Frame> implements PendingRequest.ResponseSink {
    public static final int MAX_IN_FLIGHT = 1024;

    private static final String TOO_MANY = "More than " + MAX_IN_FLIGHT + " requests are waiting on this connection.";
    public static final long ANSWER_BYTES = 4 << 20;

    /** The memory that is charged for a request or response in addition to its keys and values. */
    static final int REQUEST_OVERHEAD_BYTES = 200;

    /**
     * The limit on the bytes of partially received frames, across all clients. Peer connections depend on the same
     * buffer memory.
     */
    public static final long UNFINISHED_BYTES = 24 << 20;

    private static final int KEPT_BUFFER_BYTES = 64 << 10;
    private static final long LONGEST_PATIENCE_MS = 3_600_000;

    private final Server server;
    private final AtomicInteger inFlight = new AtomicInteger();
    private final OutQueue out;

    // These fields are accessed only on the event loop.
    private Channel channel;
    private Hello hello;
    private boolean isAdmin;
    private long lastReadMs;
    private int unfinishedBytes;
    private boolean ignored;

    /**
     * Applies injected faults if the client is treated as co-located with another node; otherwise null. It is set
     * before the client's first request is processed.
     */
    private ClientFaultFilter placed;

    // Accessed only by the main loop.
    private BytesWriter answers = new BytesWriter(1 << 10);

    InboundConnection(Server server) {
        this.server = server;
        this.out = new OutQueue(server.queuedAnswers());
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        channel = ctx.channel();
        lastReadMs = RealClock.nowMs();
        server.opened(this);
    }

    @Override
    protected void channelRead0(ChannelHandlerContext ctx, Frame frame) throws ProtocolException {
        if (ignored) {
            return;
        }
        if (hello == null) {
            if (frame instanceof Hello said) {
                greet(ctx, said);
            } else {
                FrameDecoder.sendFailureAndClose(channel, "the first frame must be a hello");
            }
        } else if (frame instanceof Frame.Ask ask && hello.role() == Hello.Role.CLIENT) {
            ask(ask);
        } else if (frame instanceof Frame.Peer peer && hello.role() == Hello.Role.PEER) {
            server.peerSpoke(hello.nodeId());
            server.inbox().offer(PeerCodec.readAll(peer.body(), hello.nodeId()));
        } else {
            FrameDecoder.sendFailureAndClose(channel, "this frame is not for a connection of a " + hello.role());
        }
    }

    private void greet(ChannelHandlerContext ctx, Hello said) {
        PartitionFilter gate = ctx.pipeline().get(PartitionFilter.class);
        if (gate != null && place(said) != 0) {
            boolean peer = said.role() == Hello.Role.PEER;
            if (!peer) {
                placed = new ClientFaultFilter(server.faults(), said.at(), channel, out, this::take);
            }
            ignored = !gate.metWith(place(said), peer, peer ? () -> {} : placed::pump);
            if (ignored) {
                return;
            }
        }
        HelloReply.Refused refusal = server.refusal(said, isOfNode(ctx));
        if (refusal != null) {
            ctx.writeAndFlush(refusal).addListener(ChannelFutureListener.CLOSE);
            return;
        }
        server.strangers().met(channel);
        hello = said;
        isAdmin = server.access().roleOf(said.token()) == Access.Role.ADMIN;
        ctx.pipeline().get(FrameDecoder.class).completeHandshake();
        if (!server.faults().cutTo(place(said))) {
            // If a fault cuts this direction, the peer knows about it and does not wait for the reply.
            ctx.writeAndFlush(server.welcome(said));
        }
        if (said.role() == Hello.Role.PEER) {
            server.peerArrived(said.nodeId(), this);
        }
    }

    /**
     * Returns whether the remote side presented a node certificate. Without TLS this is always true, because the token
     * alone authenticates a node.
     */
    private static boolean isOfNode(ChannelHandlerContext ctx) {
        SslHandler ssl = ctx.pipeline().get(SslHandler.class);
        return ssl == null || Tls.isNode(ssl.engine().getSession());
    }

    /** Returns the id of the node whose link faults apply to this connection, or 0 if there is none. */
    private static int place(Hello said) {
        return said.role() == Hello.Role.PEER ? said.nodeId() : said.at();
    }

    private void ask(Frame.Ask ask) {
        if (!isAdmin && Access.needed(ask.request()) == Access.Role.ADMIN) {
            String message = "Only the administrator's token allows this on " + server.name() + ".";
            answer(ask.correlationId(), new Response.Refused(Response.Code.FORBIDDEN, message, 0));
            return;
        }
        if (ask.request() instanceof Request.OfFaults ofFaults) {
            server.faultDoor().answer(ofFaults, response -> answer(ask.correlationId(), response));
            return;
        }
        if (ask.request() instanceof Request.OfMachine ofMachine && server.machine() != null) {
            askMachine(ask.correlationId(), ofMachine);
            return;
        }
        long patienceMs = Math.max(0, Math.min(ask.timeLeftMs(), LONGEST_PATIENCE_MS));
        ClientFaultFilter.Asked asked = new ClientFaultFilter.Asked(ask, RealClock.nowMs() + patienceMs, bytesOf(ask));
        if (placed == null) {
            take(asked);
        } else {
            placed.ask(asked);
        }
    }

    private void askMachine(long id, Request.OfMachine request) {
        if (inFlight.incrementAndGet() > MAX_IN_FLIGHT) {
            inFlight.decrementAndGet();
            answer(id, new Response.Refused(Response.Code.BUSY, TOO_MANY, 0));
            return;
        }
        server.machine()
                .answer(request)
                .thenAcceptAsync(
                        response -> {
                            inFlight.decrementAndGet();
                            answer(id, response);
                        },
                        channel.eventLoop());
    }

    private void take(ClientFaultFilter.Asked asked) {
        Frame.Ask ask = asked.ask();
        long id = ask.correlationId();
        PendingRequest pending =
                new PendingRequest(this, id, ask.request(), asked.deadlineMs(), asked.bytes(), System.nanoTime());
        if (inFlight.incrementAndGet() > MAX_IN_FLIGHT) {
            refuse(pending, TOO_MANY);
        } else if (!server.inbox().offer(pending)) {
            refuse(pending, server.name() + " has too many waiting requests.");
        }
    }

    /** Rejects a request with BUSY directly from the event loop. The request never reaches the main loop. */
    private void refuse(PendingRequest pending, String message) {
        inFlight.decrementAndGet();
        answer(pending.correlationId(), new Response.Refused(Response.Code.BUSY, message, 0));
    }

    private void answer(long correlationId, Response response) {
        Frame answer = new Frame.Answer(correlationId, response);
        if (placed == null) {
            channel.writeAndFlush(answer);
        } else {
            placed.answer(bytesOf(answer));
        }
    }

    private static byte[] bytesOf(Frame frame) {
        BytesWriter bytes = new BytesWriter();
        Frames.write(bytes, frame);
        return bytes.toBytes();
    }

    private static int bytesOf(Frame.Ask ask) {
        return REQUEST_OVERHEAD_BYTES + ask.request().payloadBytes();
    }

    @Override
    public boolean isFull() {
        long waiting = out.bytes() + answers.size() + (placed == null ? 0 : placed.waitingBytes());
        return waiting > ANSWER_BYTES || server.answersFull();
    }

    @Override
    public void answer(PendingRequest pending, Response answer) {
        Response response = hello.maxVersion() < Hello.KEEPS_TIME ? forOlder(pending.request(), answer) : answer;
        inFlight.decrementAndGet();
        server.metrics().answered(pending.request(), response, pending.sinceNs());
        if (channel.isActive() && placed != null) {
            placed.answer(bytesOf(new Frame.Answer(pending.correlationId(), response)));
        } else if (channel.isActive()) {
            if (answers.size() == 0) {
                server.hasAnswers(this::flush);
            }
            int before = answers.size();
            Frames.write(answers, new Frame.Answer(pending.correlationId(), response));
            server.collected(answers.size() - before);
        }
    }

    /** Adapts a response for an older client that does not support TTLs. */
    private static Response forOlder(Request request, Response answer) {
        Response plain = answer instanceof Response.Relaxed relaxed ? relaxed.answer() : answer;
        if (plain instanceof Response.ViewPage view
                && Response.Row.anyEnds(view.page().rows())) {
            String message =
                    "Keys here have a time to live, which a backup by this older kvctl would lose: use the newer one.";
            return new Response.Refused(Response.Code.BAD_REQUEST, message, 0);
        } else if (plain instanceof Response.Counted && ((Request.Scan) request).limit() != Request.Scan.COUNT) {
            return new Response.Refused(Response.Code.BUSY, "Many keys have ended, and are being deleted.", 0);
        }
        return answer.withoutTtls();
    }

    /** Writes the responses that were buffered during this iteration of the main loop. */
    private void flush() {
        out.write(channel, answers);
        answers.truncate(0);
        if (answers.array().length > KEPT_BUFFER_BYTES) {
            answers = new BytesWriter(1 << 10);
        }
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext ctx) {
        channel.config().setAutoRead(channel.isWritable());
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        lastReadMs = RealClock.nowMs();
        FrameDecoder decoder = ctx.pipeline().get(FrameDecoder.class);
        if (hello != null && hello.role() == Hello.Role.CLIENT && decoder != null) {
            int now = decoder.bufferedBytes();
            long all = server.unfinished().addAndGet(now - unfinishedBytes);
            unfinishedBytes = now;
            if (now > 0 && all > UNFINISHED_BYTES) {
                FrameDecoder.sendFailureAndClose(channel, "clients have begun too many large frames at a time");
            }
        }
    }

    /**
     * Closes the connection if it has stalled in the middle of a frame or the client does not read its responses. It is
     * called periodically, from any thread.
     */
    void closeIfStuck(long nowMs, long framePatienceMs, long readingPatienceMs) {
        channel.eventLoop().execute(() -> {
            FrameDecoder decoder = channel.pipeline().get(FrameDecoder.class);
            if (out.stuckMs(nowMs) > readingPatienceMs) {
                TlsOnly.closeAtOnce(channel);
            } else if (channel.isWritable()
                    && decoder != null
                    && decoder.hasPartialFrame()
                    && nowMs - lastReadMs > framePatienceMs) {
                FrameDecoder.sendFailureAndClose(
                        channel, "a frame was begun and not ended for " + framePatienceMs + " ms");
            }
        });
    }

    /** Returns for how long responses have been pending without the client reading any of them. */
    long stalledMs(long nowMs) {
        return out.stuckMs(nowMs);
    }

    Channel channel() {
        return channel;
    }

    void close() {
        channel.close();
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        if (placed != null) {
            placed.close();
        }
        server.unfinished().addAndGet(-unfinishedBytes);
        unfinishedBytes = 0;
        server.closed(this, hello);
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        server.brokeOff(hello, cause);
        ctx.close();
    }
}
