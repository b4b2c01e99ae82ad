package kvctl.node.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.codec.DecoderException;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import javax.net.ssl.SSLException;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.memory.MemoryReservation;
import kvctl.protocol.BytesReader;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import org.jspecify.annotations.Nullable;

/**
 * Decodes inbound bytes into {@link Frame}s, as the first handler in a node's Netty pipeline. Until
 * {@link #completeHandshake} is called, frames are limited to 64 KiB, and the connection is closed if a complete hello
 * does not arrive in time. Afterwards the limit is 16 MiB. On malformed input, the decoder sends one
 * {@link Frame.Failure} with the reason, closes the connection and ignores all further bytes (HAZARDS A6).
 *
 * <p>On a connection with {@link FramePools}, each frame needs a reservation, and the channel does not read while it
 * waits for one (HAZARDS A1). A large frame reserves its memory before its body is read. A small one does so once it is
 * complete, so that a client that stalls holds none. The reservation ends when the next handler returns, unless that
 * handler has {@linkplain #takeReservation taken} it.
 *
 * <p>Requires a {@link FrameEncoder} in the same pipeline. Each channel needs its own instance, which is confined to
 * the channel's event loop.
 */
public final class FrameDecoder extends ChannelInboundHandlerAdapter {
    /** The start of a request's body: the frame type, the correlation id and the time limit. */
    private static final int MAX_REQUEST_PREFIX_BYTES = 1 + 10 + 10;

    private static final long MAX_REQUEST_TIMEOUT_MS = 3_600_000;

    private final long helloTimeoutMs;
    private ChannelHandlerContext ctx;
    private ConnectionAccount account;
    private int chargedInputBytes;
    private int maxFrameBytes = Limits.MAX_HELLO_FRAME_BYTES;
    private boolean failed;
    private @Nullable ScheduledFuture<?> helloTimer;
    private @Nullable FramePools pools;

    /** The received bytes that have not been consumed yet. */
    private @Nullable ByteBuf in;

    /** The frame that is being received, including its header, or null between frames. */
    private byte @Nullable [] frame;

    private int receivedBytes;
    private MemoryReservation reservation = MemoryReservation.EMPTY;
    private boolean isPaused;
    private long waitedMs;
    private long grantedAtMs;
    private @Nullable SkippedRequest skipped;

    /** The user event for a request that was discarded unread, because it got no memory in time. */
    public static final class SkippedRequest {
        public final long correlationId;
        private final CRC32C checksum = new CRC32C();
        private final int expectedChecksum;
        private int remainingBytes;

        private SkippedRequest(long correlationId, int length, int expectedChecksum) {
            this.correlationId = correlationId;
            this.remainingBytes = length;
            this.expectedChecksum = expectedChecksum;
        }
    }

    /**
     * Creates a decoder for one connection.
     *
     * @param helloTimeoutMs the time allowed from connecting until the hello is complete
     */
    public FrameDecoder(long helloTimeoutMs) {
        this.helloTimeoutMs = helloTimeoutMs;
    }

    /** Marks the hello as accepted, which raises the frame limit to 16 MiB and cancels the handshake timeout. */
    public void completeHandshake() {
        maxFrameBytes = Limits.MAX_FRAME_BYTES;
        cancelHelloTimer();
    }

    /** Makes all further frames reserve memory. */
    public void reserveFramesIn(FramePools newPools) {
        pools = newPools;
    }

    /** Returns the size of the current frame's reservation. */
    public int reservedBytes() {
        return (int) reservation.bytes();
    }

    /** Returns the current frame's reservation, which the caller must then release. */
    public MemoryReservation takeReservation() {
        MemoryReservation taken = reservation;
        reservation = MemoryReservation.EMPTY;
        return taken;
    }

    /** Takes the reservation of a frame that has just been decoded if it has this size. Returns null otherwise. */
    public @Nullable MemoryReservation tryTakeReservation(int bytes) {
        return frame == null && reservation.bytes() == bytes ? takeReservation() : null;
    }

    /** Returns how long the current frame has waited for memory. */
    public long waitedMs() {
        return waitedMs;
    }

    /** Returns whether the rest of a frame is due from the sender, so that the caller can apply a read timeout. */
    public boolean hasPartialFrame() {
        return !isPaused && (in != null || frame != null || skipped != null);
    }

    /** Returns the time since which the incomplete frame has held its reservation, or else {@link Long#MAX_VALUE}. */
    public long reservedSinceMs() {
        return reservation.isEmpty() ? Long.MAX_VALUE : grantedAtMs;
    }

    /**
     * Stops reading while the decoder is paused, or while the client does not read its responses. A frame that holds
     * memory is always read completely.
     */
    public void updateAutoRead() {
        ctx.channel()
                .config()
                .setAutoRead(
                        !isPaused && (!reservation.isEmpty() || ctx.channel().isWritable()));
    }

    /**
     * Sends a failure frame with the reason and closes the connection. Handlers later in the pipeline also use this
     * when they detect invalid input.
     */
    public static void sendFailureAndClose(Channel channel, String reason) {
        channel.writeAndFlush(new Frame.Failure(reason)).addListener(ChannelFutureListener.CLOSE);
    }

    @Override
    public void handlerAdded(ChannelHandlerContext added) {
        ctx = added;
        account = ConnectionAccount.of(ctx.channel());
        if (ctx.channel().isActive()) {
            startHelloTimer();
        }
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
        startHelloTimer();
        ctx.fireChannelActive();
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        discardInput();
        ctx.fireChannelInactive();
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
        discardInput();
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        ByteBuf bytes = (ByteBuf) message;
        if (failed) {
            bytes.release();
            return;
        }
        in = in == null ? bytes : ByteToMessageDecoder.MERGE_CUMULATOR.cumulate(ctx.alloc(), in, bytes);
        decodeFrames();
    }

    private void decodeFrames() {
        try {
            boolean hasAdvanced = true;
            while (hasAdvanced && in != null && in.isReadable() && !isPaused) {
                hasAdvanced = skipped != null ? skipBody() : frame != null ? readFrame() : startFrame();
            }
        } catch (ProtocolException e) {
            fail(e.getMessage());
        } catch (RuntimeException e) {
            fail("unreadable frame");
        }
        if (in != null && !in.isReadable()) {
            in.release();
            in = null;
        } else if (in != null && in.refCnt() == 1 && !in.isReadOnly()) {
            in.discardSomeReadBytes();
        }
        chargedInputBytes = account.updateReadBuffer(chargedInputBytes, ConnectionAccount.allocatedBytes(in));
        if (pools != null) {
            updateAutoRead();
        }
    }

    /** Allocates the next frame. Returns false if more input or memory is needed first. */
    private boolean startFrame() throws ProtocolException {
        if (in.readableBytes() < Integer.BYTES) {
            return false;
        }
        int length = FrameCodec.decodeLengthField(in.getInt(in.readerIndex()), maxFrameBytes);
        boolean isLarge = length > MemoryBudget.MAX_SMALL_BYTES && maxFrameBytes == Limits.MAX_FRAME_BYTES;
        if (in.readableBytes() < FrameCodec.HEADER_BYTES + (isLarge ? MAX_REQUEST_PREFIX_BYTES : length)) {
            return false;
        }
        int bytes = FramePools.FRAME_OVERHEAD_BYTES + length;
        if (pools != null && reservation.isEmpty()) {
            MemoryReservation granted = pools.poolFor(bytes).tryReserveFairly(bytes);
            if (granted == null) {
                awaitMemory(length, isLarge);
                return false;
            }
            reservation = granted;
            waitedMs = 0;
        }
        grantedAtMs = isLarge ? MonotonicClock.nowMs() : Long.MAX_VALUE;
        frame = new byte[FrameCodec.HEADER_BYTES + length];
        receivedBytes = 0;
        return true;
    }

    /** Queues the reservation of the next frame. A large request is skipped if the wait leaves it too little time. */
    private void awaitMemory(int length, boolean isLarge) throws ProtocolException {
        boolean isLargeRequest =
                isLarge && in.getByte(in.readerIndex() + FrameCodec.HEADER_BYTES) == FrameCodec.KIND_REQUEST;
        BytesReader prefix = isLargeRequest ? peekRequestPrefix() : null;
        long correlationId = prefix == null ? 0 : prefix.varint();
        long timeLeftMs = prefix == null ? MemoryPool.NO_TIMEOUT : limitTimeoutMs(prefix.varint());
        int bytes = FramePools.FRAME_OVERHEAD_BYTES + length;
        long startMs = MonotonicClock.nowMs();
        Consumer<MemoryReservation> onGranted = granted -> {
            reservation = granted;
            waitedMs = MonotonicClock.nowMs() - startMs;
            resume();
        };
        Runnable onRejected = () -> {
            if (!failed) {
                skipped = new SkippedRequest(
                        correlationId, length, in.skipBytes(Integer.BYTES).readInt());
            }
            resume();
        };
        pause();
        pools.poolFor(bytes).enqueue(bytes, timeLeftMs, ctx.executor(), onGranted, onRejected);
    }

    /** Returns the time limit that the node applies to a request that states {@code timeLeftMs}. */
    public static long limitTimeoutMs(long timeLeftMs) {
        return Math.max(0, Math.min(timeLeftMs, MAX_REQUEST_TIMEOUT_MS));
    }

    private BytesReader peekRequestPrefix() {
        byte[] prefix = new byte[MAX_REQUEST_PREFIX_BYTES - 1];
        in.getBytes(in.readerIndex() + FrameCodec.HEADER_BYTES + 1, prefix);
        return new BytesReader(prefix);
    }

    /** Stops decoding after the current frame, and stops reading, until {@link #resume} is called. */
    public void pause() {
        isPaused = true;
    }

    public void resume() {
        isPaused = false;
        if (failed) {
            discardInput();
        } else {
            decodeFrames();
            ctx.fireChannelReadComplete();
        }
    }

    private boolean readFrame() throws ProtocolException {
        int count = Math.min(in.readableBytes(), frame.length - receivedBytes);
        in.readBytes(frame, receivedBytes, count);
        receivedBytes += count;
        if (receivedBytes == frame.length) {
            Frame decoded = FrameCodec.read(frame, FrameCodec.HEADER_BYTES, frame.length - FrameCodec.HEADER_BYTES);
            frame = null;
            ctx.fireChannelRead(decoded);
            takeReservation().release();
        }
        return true;
    }

    /** Discards a request's body. The checksum is still verified, or a corrupt id could reject another request. */
    private boolean skipBody() throws ProtocolException {
        int count = Math.min(in.readableBytes(), skipped.remainingBytes);
        skipped.checksum.update(in.nioBuffer(in.readerIndex(), count));
        in.skipBytes(count);
        skipped.remainingBytes -= count;
        if (skipped.remainingBytes == 0) {
            if ((int) skipped.checksum.getValue() != skipped.expectedChecksum) {
                throw new ProtocolException("a frame has a wrong checksum");
            }
            SkippedRequest request = skipped;
            skipped = null;
            ctx.fireUserEventTriggered(request);
        }
        return true;
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        if (cause instanceof DecoderException && !(cause.getCause() instanceof SSLException)) {
            fail("unreadable frame");
        } else {
            ctx.fireExceptionCaught(cause);
        }
    }

    /** Frees the unfinished input, sends a failure frame with the reason and closes the connection. */
    public void fail(String reason) {
        if (!failed) {
            discardInput();
            sendFailureAndClose(ctx.channel(), reason);
        }
    }

    /** Frees the memory of the unfinished input, and makes the decoder ignore all further input. */
    private void discardInput() {
        failed = true;
        cancelHelloTimer();
        takeReservation().release();
        frame = null;
        skipped = null;
        if (in != null) {
            in.release();
            in = null;
        }
    }

    private void startHelloTimer() {
        if (helloTimer == null && !failed && maxFrameBytes == Limits.MAX_HELLO_FRAME_BYTES) {
            helloTimer = ctx.executor()
                    .schedule(
                            () -> fail("no hello within " + helloTimeoutMs + " ms"),
                            helloTimeoutMs,
                            TimeUnit.MILLISECONDS);
        }
    }

    private void cancelHelloTimer() {
        if (helloTimer != null) {
            helloTimer.cancel(false);
            helloTimer = null;
        }
    }
}
