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
 * One connection that speaks HTTP or RESP, as the node counts it: one of so many, with bytes that wait until its other end
 * reads them. A client that does not read is closed (HAZARDS A1, A2). Protocols hear when nothing has come for long, by an
 * {@link IdleStateEvent}, and decide for themselves.
 */
final class GatewayConnection extends IdleStateHandler {
    /**
     * Longest time between the last request and the end of a client that waits for answers still: it sends all it has and closes
     * its half. One that closes later, without an answer, has given up and closed both.
     */
    private static final long HALF_MS = 250;

    private final Gateway doorway;

    private final CompletableFuture<Void> answered = new CompletableFuture<>();
    private ChannelHandlerContext ctx;

    /** The time since which all input is read at once, and none has come. */
    private long listeningMs;

    /** The next {@link #read} belongs to what was read just now, which may be the end of the connection. */
    private boolean goesOn;

    /** Nobody waits for answers any more. */
    private boolean gone;

    /** The node takes no more from there. */
    private boolean dismissed;

    private int pendingWrites;

    /** When a write last made progress, or when the first of the pending writes began. */
    private long progressMs;

    /** The bytes that the socket had not accepted at the last call of {@link #stalledMs}. */
    private long unsentBytes;

    /**
     * @param silenceMs without a byte from it until the protocol hears of that
     * @param readingPatienceMs without progress until it is closed because it does not read, at most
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
            ctx.close(); // The port is open still, for clients that speak kvctl's own protocol.
        }
    }

    boolean isGone() {
        return gone;
    }

    /** Takes no more from the connection. @return done when what is under way there is answered */
    CompletableFuture<Void> dismiss() {
        if (!dismissed) {
            dismissed = true;
            ctx.fireUserEventTriggered(Gateway.CLOSING);
        }
        return answered;
    }

    /**
     * Answers on their way may get lost when a connection is closed while its client sends. So a client that is dismissed is told
     * that no more answers come, and closes the connection itself.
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
                tls.closeOutbound().addListener(said -> socket.shutdownOutput(promise)); // TLS has its own good-bye.
            }
        } else {
            super.close(ctx, promise);
        }
    }

    @Override
    public void read(ChannelHandlerContext ctx) throws Exception {
        if (!goesOn) {
            listeningMs = RealClock.nowMs(); // Until now the end may have waited behind what was not read.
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
            // The first event comes in any case, and notes how far it is; the next ones only if that is still so.
            ctx.close();
        }
    }
}
