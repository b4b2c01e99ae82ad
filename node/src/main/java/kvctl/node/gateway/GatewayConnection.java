package kvctl.node.gateway;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.SocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.timeout.IdleStateEvent;
import io.netty.util.ReferenceCountUtil;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.net.TlsEnforcer;
import kvctl.node.server.GatewayService;

/**
 * The Netty handler that does the accounting for one HTTP or RESP connection. It counts the connection's unsent
 * bytes towards the response memory budget, and disconnects a client that does not read its responses (HAZARDS A1, A2).
 *
 * <p>When no input has arrived for a long time, it fires an {@link IdleStateEvent} and leaves the decision to the
 * protocol handler. An idle connection has no timer: the server calls {@link #checkTimeouts} for all of them.
 */
final class GatewayConnection extends ChannelDuplexHandler implements GatewayService.Connection {
    /**
     * The delay between a client's last request and its end of input that still counts as a half-close, after which
     * the client still expects responses. A client that closes later, without having received a response, is assumed to
     * have given up and closed both directions.
     */
    private static final long MAX_HALF_CLOSE_DELAY_MS = 250;

    /**
     * The number of consecutive timers that measure {@link #MAX_HALF_CLOSE_DELAY_MS}. The event loop polls the socket
     * between them, so a stall of the node itself, such as a garbage collection, cannot make a half-close seem late.
     */
    private static final int SILENCE_TICKS = 2;

    private final ConnectionRegistry registry;
    private final GatewayMemoryLimiter memory;

    private final CompletableFuture<Void> drained = new CompletableFuture<>();
    private ChannelHandlerContext ctx;

    /** The number of timers that have yet to fire, without any input, before an end of input counts as late. */
    private int remainingSilenceTicks;

    /**
     * True if the next {@link #read} is the one that Netty issues automatically after a completed read, rather than a
     * resumption after a pause. The completed read may have reached the end of input.
     */
    private boolean isFollowUpRead;

    /** True once the client has disconnected or given up, so that it no longer waits for responses. */
    private boolean abandoned;

    /** True once the node is shutting down and accepts no more requests from this connection. */
    private boolean draining;

    private long lastReadMs;
    private int pendingWrites;

    /** When a write last made progress, or when the first of the pending writes began. */
    private long lastProgressMs;

    /** The bytes that the socket had not accepted at the last call of {@link #writeStallMs}. */
    private long unsentBytes;

    GatewayConnection(ConnectionRegistry registry, GatewayMemoryLimiter memory) {
        this.registry = registry;
        this.memory = memory;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        this.ctx = ctx;
        lastReadMs = MonotonicClock.nowMs();
        ctx.channel().config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
        registry.connections().add(this);
        if (registry.isDraining()) {
            draining = true;
            ctx.close(); // During shutdown, the port stays open only for clients of kvctl's native protocol.
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        registry.connections().remove(this);
    }

    @Override
    public Channel channel() {
        return ctx.channel();
    }

    boolean isAbandonedByClient() {
        return abandoned;
    }

    /**
     * Stops accepting requests from this connection.
     *
     * @return a future that completes when the connection's in-flight requests have been answered
     */
    CompletableFuture<Void> drain() {
        if (!draining) {
            draining = true;
            ctx.fireUserEventTriggered(ConnectionRegistry.DRAIN_EVENT);
        }
        return drained;
    }

    /**
     * Closes the connection, or only its output if it is being drained. Responses in transit can be lost if a socket is
     * closed while the client is still sending, so a drained client is sent the end of the stream and closes the
     * connection itself.
     */
    @Override
    public void close(ChannelHandlerContext ctx, ChannelPromise promise) throws Exception {
        boolean isFirstClose = drained.complete(null);
        if (draining && isFirstClose && !abandoned && ctx.channel() instanceof SocketChannel socket) {
            socket.config().setAutoRead(true);
            SslHandler tls = ctx.pipeline().get(SslHandler.class);
            if (tls == null) {
                socket.shutdownOutput(promise);
            } else {
                // With TLS, send the close_notify alert before shutting down the socket's output.
                tls.closeOutbound().addListener(done -> socket.shutdownOutput(promise));
            }
        } else {
            super.close(ctx, promise);
        }
    }

    @Override
    public void read(ChannelHandlerContext ctx) throws Exception {
        if (!isFollowUpRead) {
            // Reading resumes after a pause, so restart the idle timer: the client's EOF may have been waiting behind
            // unread data.
            restartSilenceTimer();
        }
        isFollowUpRead = false;
        super.read(ctx);
    }

    private void restartSilenceTimer() {
        if (remainingSilenceTicks == 0) {
            scheduleSilenceTick();
            remainingSilenceTicks = SILENCE_TICKS;
        } else {
            remainingSilenceTicks = SILENCE_TICKS + 1; // The timer that is already running may be about to fire.
        }
    }

    private void scheduleSilenceTick() {
        Runnable tick = () -> {
            if (--remainingSilenceTicks > 0) {
                scheduleSilenceTick();
            }
        };
        ctx.executor().schedule(tick, MAX_HALF_CLOSE_DELAY_MS / SILENCE_TICKS, TimeUnit.MILLISECONDS);
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) throws Exception {
        lastReadMs = MonotonicClock.nowMs();
        super.channelReadComplete(ctx);
        isFollowUpRead = ctx.channel().config().isAutoRead();
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) throws Exception {
        restartSilenceTimer();
        if (draining) {
            ReferenceCountUtil.release(message);
        } else {
            super.channelRead(ctx, message);
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
        abandoned |= event instanceof ChannelInputShutdownEvent && remainingSilenceTicks == 0;
        if (draining && drained.isDone() && event instanceof ChannelInputShutdownEvent) {
            ctx.close();
        } else {
            super.userEventTriggered(ctx, event);
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) throws Exception {
        abandoned = true;
        drained.complete(null);
        super.channelInactive(ctx);
    }

    @Override
    public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) throws Exception {
        if (message instanceof ByteBuf bytes) {
            int size = bytes.readableBytes();
            memory.adjustQueuedResponseBytes(size);
            if (pendingWrites++ == 0) {
                lastProgressMs = MonotonicClock.nowMs();
                unsentBytes = Long.MAX_VALUE;
            }
            super.write(ctx, message, promise.unvoid().addListener(done -> {
                memory.adjustQueuedResponseBytes(-size);
                pendingWrites--;
                lastProgressMs = MonotonicClock.nowMs();
            }));
        } else {
            super.write(ctx, message, promise);
        }
    }

    @Override
    public long writeStallMs(long nowMs) {
        ChannelOutboundBuffer buffer =
                pendingWrites == 0 ? null : ctx.channel().unsafe().outboundBuffer();
        if (buffer == null) {
            return 0;
        }
        long unsent = buffer.totalPendingWriteBytes() - buffer.currentProgress();
        if (unsent < unsentBytes) {
            lastProgressMs = nowMs;
        }
        unsentBytes = unsent;
        return nowMs - lastProgressMs;
    }

    @Override
    public void checkTimeouts(long nowMs, long idleTimeoutMs, long writeStallTimeoutMs) {
        if (writeStallMs(nowMs) > writeStallTimeoutMs) {
            TlsEnforcer.closeImmediately(ctx.channel());
        } else if (nowMs - lastReadMs >= idleTimeoutMs) {
            lastReadMs = nowMs;
            if (pendingWrites == 0 && ctx.channel().isWritable()) {
                ctx.fireUserEventTriggered(IdleStateEvent.READER_IDLE_STATE_EVENT);
            }
        }
    }
}
