package kvctl.node.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.SocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.timeout.IdleState;
import io.netty.handler.timeout.IdleStateEvent;
import io.netty.handler.timeout.IdleStateHandler;
import io.netty.util.ReferenceCountUtil;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import kvctl.node.loop.RealClock;

/**
 * The Netty handler that does the accounting for one HTTP or RESP connection. It counts the connection towards the
 * connection limit and its unsent bytes towards the response memory budget, and disconnects a client that does not read
 * its responses (HAZARDS A1, A2).
 *
 * <p>When no input has arrived for a long time, it fires an {@link IdleStateEvent} and leaves the decision to the
 * protocol handler.
 */
final class GatewayConnection extends IdleStateHandler {
    /**
     * The longest delay between a client's last request and its end of input that counts as a half-close, after which
     * the client still expects responses. A client that closes later, without having received a response, is assumed to
     * have given up and closed both directions.
     */
    private static final long HALF_MS = 250;

    private final Gateway doorway;

    private final CompletableFuture<Void> answered = new CompletableFuture<>();
    private ChannelHandlerContext ctx;

    /** The time since which the channel has been reading continuously without receiving any input. */
    private long listeningMs;

    /**
     * True if the next {@link #read} is the automatic follow-up to the read that just completed, which may have reached
     * the end of input.
     */
    private boolean goesOn;

    /** True once the client has disconnected or given up, so that it no longer waits for responses. */
    private boolean gone;

    /** True once the node is shutting down and accepts no more requests from this connection. */
    private boolean dismissed;

    private int pendingWrites;

    /** When a write last made progress, or when the first of the pending writes began. */
    private long progressMs;

    /** The bytes that the socket had not accepted at the last call of {@link #stalledMs}. */
    private long unsentBytes;

    /**
     * Creates the handler for one connection.
     *
     * @param idleTimeoutMs how long the client may send nothing before the protocol handler is notified
     * @param writeStallTimeoutMs the longest time that writes may make no progress before the connection is closed
     */
    GatewayConnection(Gateway doorway, long silenceMs, long readingPatienceMs) {
        super(true, silenceMs, readingPatienceMs / 2, 0, TimeUnit.MILLISECONDS);
        this.doorway = doorway;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) throws Exception {
        super.handlerAdded(ctx);
        this.ctx = ctx;
        ctx.channel().config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
        doorway.guests().add(ctx.channel());
        if (doorway.isClosing()) {
            dismissed = true;
            ctx.close(); // The port is still open, but only for clients of the native protocol.
        }
    }

    boolean isGone() {
        return gone;
    }

    /**
     * Stops accepting requests from this connection.
     *
     * @return a future that completes when the connection's in-flight requests have been answered
     */
    CompletableFuture<Void> dismiss() {
        if (!dismissed) {
            dismissed = true;
            ctx.fireUserEventTriggered(Gateway.CLOSING);
        }
        return answered;
    }

    /**
     * Closes the connection, or only its output if it is being drained. Responses in transit can be lost if a socket is
     * closed while the client is still sending, so a drained client is sent the end of the stream and closes the
     * connection itself.
     */
    @Override
    public void close(ChannelHandlerContext ctx, ChannelPromise promise) throws Exception {
        boolean isFirst = answered.complete(null);
        if (dismissed && isFirst && !gone && ctx.channel() instanceof SocketChannel socket) {
            socket.config().setAutoRead(true);
            SslHandler tls = ctx.pipeline().get(SslHandler.class);
            if (tls == null) {
                socket.shutdownOutput(promise);
            } else {
                // TLS sends its close_notify alert first.
                tls.closeOutbound().addListener(said -> socket.shutdownOutput(promise));
            }
        } else {
            super.close(ctx, promise);
        }
    }

    @Override
    public void read(ChannelHandlerContext ctx) throws Exception {
        if (!goesOn) {
            // While reading was paused, the end of input may have been queued behind unread data.
            listeningMs = RealClock.nowMs();
        }
        goesOn = false;
        super.read(ctx);
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) throws Exception {
        super.channelReadComplete(ctx);
        goesOn = ctx.channel().config().isAutoRead();
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) throws Exception {
        listeningMs = RealClock.nowMs();
        if (dismissed) {
            ReferenceCountUtil.release(message);
        } else {
            super.channelRead(ctx, message);
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
        gone |= event instanceof ChannelInputShutdownEvent && RealClock.nowMs() - listeningMs > HALF_MS;
        if (dismissed && answered.isDone() && event instanceof ChannelInputShutdownEvent) {
            ctx.close();
        } else {
            super.userEventTriggered(ctx, event);
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) throws Exception {
        gone = true;
        answered.complete(null);
        super.channelInactive(ctx);
    }

    @Override
    public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) throws Exception {
        if (message instanceof ByteBuf bytes) {
            int size = bytes.readableBytes();
            doorway.queued(size);
            if (pendingWrites++ == 0) {
                progressMs = RealClock.nowMs();
                unsentBytes = Long.MAX_VALUE;
            }
            super.write(ctx, message, promise.unvoid().addListener(done -> {
                doorway.queued(-size);
                pendingWrites--;
                progressMs = RealClock.nowMs();
            }));
        } else {
            super.write(ctx, message, promise);
        }
    }

    /** Returns for how long writes have been pending without progress. Call it periodically to detect partial writes. */
    long stalledMs(long nowMs) {
        ChannelOutboundBuffer buffer = ctx.channel().unsafe().outboundBuffer();
        if (pendingWrites == 0 || buffer == null) {
            return 0;
        }
        long unsent = buffer.totalPendingWriteBytes() - buffer.currentProgress();
        if (unsent < unsentBytes) {
            progressMs = nowMs;
        }
        unsentBytes = unsent;
        return nowMs - progressMs;
    }

    @Override
    protected void channelIdle(ChannelHandlerContext ctx, IdleStateEvent event) throws Exception {
        ChannelOutboundBuffer waiting = ctx.channel().unsafe().outboundBuffer();
        boolean reads = waiting == null || waiting.totalPendingWriteBytes() == 0 && waiting.isWritable();
        if (event.state() == IdleState.READER_IDLE && reads) {
            super.channelIdle(ctx, event);
        } else if (event.state() == IdleState.WRITER_IDLE && !reads && !event.isFirst()) {
            // The first idle event always fires and records the write position; later ones fire only if that position
            // has not changed.
            ctx.close();
        }
    }
}
