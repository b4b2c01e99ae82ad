package kvctl.node.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import io.netty.util.concurrent.ScheduledFuture;
import java.nio.ByteOrder;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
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
 * <p>Requires a {@link FrameEncoder} in the same pipeline. Each channel needs its own instance, which is confined to
 * the channel's event loop.
 */
public final class FrameDecoder extends LengthFieldBasedFrameDecoder {
    private final long helloTimeoutMs;
    private int maxFrameBytes = Limits.MAX_HELLO_FRAME_BYTES;
    private boolean failed;
    private @Nullable ScheduledFuture<?> helloTimer;

    /**
     * Creates a decoder for one connection.
     *
     * @param helloTimeoutMs the time allowed from connecting until the hello is complete
     */
    public FrameDecoder(long helloTimeoutMs) {
        // The frame size limit of LengthFieldBasedFrameDecoder cannot change, so pass the maximum here. The lower limit
        // before the handshake is checked in getUnadjustedFrameLength.
        super(Limits.MAX_FRAME_BYTES + FrameCodec.HEADER_BYTES, 0, 4, 4, 0);
        this.helloTimeoutMs = helloTimeoutMs;
    }

    /** Marks the hello as accepted, which raises the frame limit to 16 MiB and cancels the handshake timeout. */
    public void completeHandshake() {
        maxFrameBytes = Limits.MAX_FRAME_BYTES;
        cancelHelloTimer();
    }

    /**
     * Returns whether a frame has been received only partially, so that the caller can apply a read timeout to the
     * rest.
     */
    public boolean hasPartialFrame() {
        return bufferedBytes() > 0;
    }

    /** Returns the number of bytes that are buffered until the rest of their frame arrives. */
    public int bufferedBytes() {
        return actualReadableBytes();
    }

    /**
     * Sends a failure frame with the reason and closes the connection. Handlers later in the pipeline also use this
     * when they detect invalid input.
     */
    public static void sendFailureAndClose(Channel channel, String reason) {
        channel.writeAndFlush(new Frame.Failure(reason)).addListener(ChannelFutureListener.CLOSE);
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) throws Exception {
        super.handlerAdded(ctx);
        if (ctx.channel().isActive()) {
            startHelloTimer(ctx);
        }
    }

    @Override
    public void channelActive(ChannelHandlerContext ctx) throws Exception {
        startHelloTimer(ctx);
        super.channelActive(ctx);
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) throws Exception {
        cancelHelloTimer();
        super.channelInactive(ctx);
    }

    @Override
    protected void handlerRemoved0(ChannelHandlerContext ctx) throws Exception {
        cancelHelloTimer();
        super.handlerRemoved0(ctx);
    }

    @Override
    protected long getUnadjustedFrameLength(ByteBuf in, int offset, int length, ByteOrder order) {
        try {
            return FrameCodec.decodeLengthField(in.getInt(offset), maxFrameBytes);
        } catch (ProtocolException e) {
            throw new DecoderException(e.getMessage(), e);
        }
    }

    @Override
    protected @Nullable Object decode(ChannelHandlerContext ctx, ByteBuf in) throws Exception {
        if (failed) {
            in.skipBytes(in.readableBytes());
            return null;
        }
        ByteBuf frame = (ByteBuf) super.decode(ctx, in);
        if (frame == null) {
            return null;
        }
        try {
            byte[] bytes = new byte[frame.readableBytes()];
            frame.readBytes(bytes);
            return FrameCodec.read(bytes, FrameCodec.HEADER_BYTES, bytes.length - FrameCodec.HEADER_BYTES);
        } finally {
            frame.release();
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) throws Exception {
        if (!(cause instanceof DecoderException) || cause.getCause() instanceof SSLException) {
            super.exceptionCaught(ctx, cause);
            return;
        }
        if (!failed) {
            failed = true;
            cancelHelloTimer();
            boolean isProtocolError = cause.getCause() instanceof ProtocolException;
            sendFailureAndClose(
                    ctx.channel(), isProtocolError ? cause.getCause().getMessage() : "unreadable frame");
        }
    }

    private void startHelloTimer(ChannelHandlerContext ctx) {
        if (helloTimer == null && maxFrameBytes == Limits.MAX_HELLO_FRAME_BYTES) {
            helloTimer = ctx.executor().schedule(() -> onHelloTimeout(ctx), helloTimeoutMs, TimeUnit.MILLISECONDS);
        }
    }

    private void onHelloTimeout(ChannelHandlerContext ctx) {
        failed = true;
        sendFailureAndClose(ctx.channel(), "no hello within " + helloTimeoutMs + " ms");
    }

    private void cancelHelloTimer() {
        if (helloTimer != null) {
            helloTimer.cancel(false);
        }
    }
}
