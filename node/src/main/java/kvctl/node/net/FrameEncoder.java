package kvctl.node.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.EncoderException;
import io.netty.util.concurrent.FastThreadLocal;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;

/**
 * Encodes outbound {@link Frame}s into bytes. A {@link BytesWriter} message is treated as a batch of already encoded
 * frames; its array is sent without copying, so the writer must not be used again. Other messages pass through
 * unchanged. Each channel needs its own instance.
 */
public final class FrameEncoder extends ChannelOutboundHandlerAdapter {
    private static final int MAX_RETAINED_SCRATCH_BYTES = 16 << 10;

    /** The connections of an event loop share one buffer, so that an idle connection holds none. */
    private static final FastThreadLocal<BytesWriter> SCRATCH = new FastThreadLocal<>() {
        @Override
        protected BytesWriter initialValue() {
            return new BytesWriter();
        }
    };

    @Override
    public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) throws Exception {
        if (message instanceof Frame frame) {
            ctx.write(encode(ctx, frame), promise);
        } else if (message instanceof BytesWriter frames) {
            ctx.write(Unpooled.wrappedBuffer(frames.array(), 0, frames.size()), promise);
        } else {
            super.write(ctx, message, promise);
        }
    }

    private static ByteBuf encode(ChannelHandlerContext ctx, Frame frame) {
        BytesWriter scratch = SCRATCH.get();
        scratch.truncate(0);
        try {
            FrameCodec.write(scratch, frame);
        } catch (IllegalArgumentException e) {
            throw new EncoderException(e.getMessage(), e);
        }
        ByteBuf bytes = ctx.alloc().buffer(scratch.size());
        bytes.writeBytes(scratch.array(), 0, scratch.size());
        if (scratch.array().length > MAX_RETAINED_SCRATCH_BYTES) {
            SCRATCH.remove();
        }
        return bytes;
    }
}
