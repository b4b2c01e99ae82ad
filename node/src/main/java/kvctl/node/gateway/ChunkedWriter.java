package kvctl.node.gateway;

import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.util.ReferenceCountUtil;
import java.util.Deque;
import java.util.LinkedList;
import java.util.concurrent.TimeUnit;

/**
 * Writes {@link ChunkedContent} with backpressure: the next chunk is encoded when the socket has accepted the previous one. Meanwhile
 * later messages are queued and the channel is not writable. Event loop only.
 *
 * <p>Netty's {@code ChunkedWriteHandler} would fill each connection up to its high-water mark, and would occupy the event loop, which
 * also carries Raft's heartbeats, for as long as the client keeps up.
 */
final class ChunkedWriter extends ChannelOutboundHandlerAdapter {
    private static final int MAX_CHUNKS_PER_BATCH = 16;
    private static final int WRITABILITY_INDEX = 1;

    private record PendingWrite(Object message, ChannelPromise promise) {}

    private final Deque<PendingWrite> queue = new LinkedList<>();
    private boolean isWriting;

    @Override
    public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
        if (!isWriting && !(message instanceof ChunkedContent)) {
            ctx.write(message, promise);
            return;
        }
        queue.add(new PendingWrite(message, promise));
        if (!isWriting) {
            setWriteInProgress(ctx, true);
            scheduleWrites(ctx);
        }
    }

    /**
     * Schedules the next batch of writes. It uses {@code schedule}, because a task passed to {@code execute} would run
     * before the event loop polls its sockets again.
     */
    private void scheduleWrites(ChannelHandlerContext ctx) {
        ctx.executor().schedule(() -> writeQueued(ctx), 0, TimeUnit.MILLISECONDS);
    }

    private void writeQueued(ChannelHandlerContext ctx) {
        int chunks = 0;
        while (chunks < MAX_CHUNKS_PER_BATCH && !queue.isEmpty()) {
            chunks += queue.element().message instanceof ChunkedContent ? 1 : 0;
            ChannelFuture written = writeNext(ctx);
            if (!written.isSuccess()) {
                written.addListener(done -> {
                    if (done.isSuccess()) {
                        scheduleWrites(ctx);
                    } else {
                        closeAndFailWrites(ctx, done.cause());
                    }
                });
                return;
            }
        }
        if (queue.isEmpty()) {
            setWriteInProgress(ctx, false);
        } else {
            scheduleWrites(ctx);
        }
    }

    private ChannelFuture writeNext(ChannelHandlerContext ctx) {
        PendingWrite next = queue.remove();
        if (!(next.message instanceof ChunkedContent content)) {
            return ctx.writeAndFlush(next.message, next.promise);
        }
        try {
            Object chunk = content.nextChunk(ctx.alloc());
            if (!content.hasNextChunk()) {
                return ctx.writeAndFlush(chunk, next.promise);
            }
            queue.addFirst(next);
            return ctx.writeAndFlush(chunk);
        } catch (OutOfMemoryError noDirectMemory) {
            return next.promise.setFailure(noDirectMemory);
        }
    }

    /** Closes the connection, because part of a message is missing, and fails the queued writes. */
    private void closeAndFailWrites(ChannelHandlerContext ctx, Throwable cause) {
        ctx.close();
        for (PendingWrite write = queue.poll(); write != null; write = queue.poll()) {
            ReferenceCountUtil.release(write.message);
            write.promise.tryFailure(cause);
        }
        isWriting = false;
    }

    private void setWriteInProgress(ChannelHandlerContext ctx, boolean writing) {
        isWriting = writing;
        ChannelOutboundBuffer buffer = ctx.channel().unsafe().outboundBuffer();
        if (buffer != null) {
            buffer.setUserDefinedWritability(WRITABILITY_INDEX, !writing);
        }
    }
}
