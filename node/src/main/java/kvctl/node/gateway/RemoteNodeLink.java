package kvctl.node.gateway;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.EventLoop;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.ssl.SslHandler;
import java.net.ConnectException;
import java.net.UnknownHostException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import kvctl.client.Transport;
import kvctl.net.HostResolver;
import kvctl.node.flow.PendingRequest;
import kvctl.node.net.FrameDecoder;
import kvctl.node.net.FrameEncoder;
import kvctl.node.net.NodeConnector;
import kvctl.node.net.TlsEnforcer;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Tls;
import org.jspecify.annotations.Nullable;

/**
 * A connection from a node's embedded client to another node. It is confined to the event loop.
 *
 * <p>The connection closes itself if nothing arrives for too long after a request. The client cannot detect that,
 * because it sees the two connections of a {@link RemoteNodeLinkPair} as one (HAZARDS A12).
 */
final class RemoteNodeLink extends SimpleChannelInboundHandler<Frame> implements Transport.Link {
    private static final WriteBufferWaterMark WRITE_WATER_MARKS = new WriteBufferWaterMark(4 << 20, 8 << 20);
    private static final int HELLO_TIMEOUT_MS = 2000;
    private static final int MAX_SMALL_PAYLOAD_BYTES = 1 << 10;

    /** The correlation id that reports a partly received response; see {@link Transport.Listener#answered}. */
    private static final long PROGRESS_CORRELATION_ID = 0;

    private static final long NOT_WAITING = Long.MAX_VALUE;

    private final EmbeddedClientTransport transport;
    private final Supplier<Hello> hello;
    private final Transport.Listener listener;
    private @Nullable Channel channel;
    private BytesWriter out = new BytesWriter();
    private boolean handshakeComplete;
    private boolean closed;

    /** The time of the first request since bytes last arrived, or {@link #NOT_WAITING} if there is none. */
    private long waitingSinceMs = NOT_WAITING;

    /** The time until which the node may hold the polls of watch streams, and so need not send anything. */
    private long heldUntilMs = Long.MIN_VALUE;

    private boolean isSilenceCheckScheduled;
    private String closeReason = "closed the connection";
    private Transport.Closed closeKind = Transport.Closed.LOST;

    RemoteNodeLink(EmbeddedClientTransport transport, Supplier<Hello> hello, Transport.Listener listener) {
        this.transport = transport;
        this.hello = hello;
        this.listener = listener;
    }

    /**
     * Starts connecting to a node and returns this link.
     *
     * @param address the node's {@code host:port}
     * @param tls the TLS configuration, or null for an unencrypted connection
     */
    RemoteNodeLink startConnecting(String address, @Nullable Tls tls, EventLoop eventLoop) {
        int colon = address.lastIndexOf(':');
        String host = address.substring(0, colon);
        int port = Integer.parseInt(address.substring(colon + 1));
        Bootstrap bootstrap = new Bootstrap()
                .channel(NioSocketChannel.class)
                .option(ChannelOption.WRITE_BUFFER_WATER_MARK, WRITE_WATER_MARKS);
        Consumer<ChannelPipeline> addHandlers = pipeline -> {
            if (tls != null) {
                pipeline.addLast(new SslHandler(tls.dialling(host, port)));
            }
            pipeline.addLast(new FrameDecoder(HELLO_TIMEOUT_MS), new FrameEncoder(), this);
        };
        new NodeConnector(bootstrap, eventLoop, addHandlers, this::onConnectFailed)
                .start(HostResolver.SYSTEM, host, port);
        return this;
    }

    private void onConnectFailed(Throwable cause) {
        if (cause instanceof UnknownHostException) {
            closeKind = Transport.Closed.REFUSED;
            closeReason = "has an unknown host name";
        } else if (cause instanceof ConnectException) {
            closeKind = Transport.Closed.REFUSED;
            closeReason = "refused the connection";
        } else {
            closeReason = "is unreachable (" + cause.getMessage() + ")";
        }
        transport.execute(this::notifyClosed);
    }

    @Override
    public void channelActive(ChannelHandlerContext ctx) {
        channel = ctx.channel();
        if (closed) {
            ctx.close();
        } else {
            ctx.writeAndFlush(hello.get());
        }
    }

    @Override
    public boolean send(Frame.Ask frame) {
        if (closed || !channel.isWritable() || out.size() > WRITE_WATER_MARKS.high()) {
            return false;
        }
        int before = out.size();
        try {
            FrameCodec.write(out, frame);
        } catch (IllegalArgumentException tooLong) {
            out.truncate(before);
            return false;
        }
        if (frame.request() instanceof Request.PollStream poll) {
            heldUntilMs = Math.max(heldUntilMs, transport.nowMs() + poll.waitMs());
        }
        if (before == 0) {
            // The flush runs after the current task, so that all requests sent until then share one write.
            channel.eventLoop().execute(this::flush);
        }
        return true;
    }

    private void flush() {
        channel.writeAndFlush(out);
        out = new BytesWriter();
        waitingSinceMs = Math.min(waitingSinceMs, transport.nowMs());
        if (!isSilenceCheckScheduled) {
            closeIfSilent();
        }
    }

    /** Closes the connection if a response is overdue, or schedules the next check if one is still expected. */
    private void closeIfSilent() {
        isSilenceCheckScheduled = false;
        if (closed || waitingSinceMs == NOT_WAITING) {
            return;
        }
        long remainingMs = Math.max(waitingSinceMs, heldUntilMs) + transport.requestTimeoutMs() - transport.nowMs();
        if (remainingMs > 0) {
            isSilenceCheckScheduled = true;
            channel.eventLoop().schedule(this::closeIfSilent, remainingMs, TimeUnit.MILLISECONDS);
        } else {
            closeKind = Transport.Closed.SILENT;
            closeReason = "did not respond";
            TlsEnforcer.closeImmediately(channel);
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        waitingSinceMs = NOT_WAITING;
        if (!closed
                && handshakeComplete
                && ctx.pipeline().get(FrameDecoder.class).hasPartialFrame()) {
            transport.runCallback(() -> listener.answered(PROGRESS_CORRELATION_ID, new Response.Ok()));
        }
    }

    @Override
    public void close() {
        closed = true;
        if (channel != null) {
            channel.close();
        }
    }

    @Override
    protected void channelRead0(ChannelHandlerContext ctx, Frame frame) {
        if (closed) {
            return;
        }
        if (frame instanceof Frame.Answer responseFrame && handshakeComplete) {
            transport.runCallback(() -> listener.answered(
                    responseFrame.correlationId(), rejectIfOverMemoryBudget(responseFrame.response())));
        } else if (frame instanceof HelloReply.Accepted accepted && !handshakeComplete) {
            handshakeComplete = true;
            ctx.pipeline().get(FrameDecoder.class).completeHandshake();
            transport.runCallback(() -> listener.opened(accepted));
        } else {
            closeReason = frame instanceof HelloReply.Refused refused
                    ? "rejected the handshake: " + refused.message()
                    : frame instanceof Frame.Failure failure
                            ? "closed the connection: " + failure.message()
                            : "sent an unexpected frame";
            ctx.close();
        }
    }

    /** Returns the response, or a BUSY rejection instead if it is large and there is no memory for it (HAZARDS A1). */
    private Response rejectIfOverMemoryBudget(Response response) {
        int bytes = LoopbackLink.payloadBytes(response);
        return bytes <= MAX_SMALL_PAYLOAD_BYTES || transport.canBufferResponse(bytes)
                ? response
                : PendingRequest.SLOW_CLIENT_REJECTION;
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        notifyClosed();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        closeReason = "lost the connection (" + cause.getMessage() + ")";
        ctx.close();
    }

    private void notifyClosed() {
        if (!closed) {
            closed = true;
            transport.runCallback(() -> listener.closed(closeKind, closeReason));
        }
    }
}
