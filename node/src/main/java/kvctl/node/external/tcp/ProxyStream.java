package kvctl.node.external.tcp;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.SocketChannel;
import java.util.ArrayDeque;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/**
 * One direction of a proxied TCP connection. It reads bytes from one socket and writes them to the other when the
 * faults of its {@link LinkShaper} allow. It stops reading while its buffer is full, so the sender experiences
 * backpressure as on a slow network.
 */
final class ProxyStream extends SimpleChannelInboundHandler<ByteBuf> {
    static final int WINDOW_BYTES = 128 << 10;

    private static final int OVERHEAD_BYTES = 64;

    /**
     * Buffered data that is waiting to be forwarded.
     *
     * @param bytes the bytes that have not been written yet, or null to mark the end of the stream, which is delayed
     *     like data
     */
    private record Chunk(ByteBuf bytes, long dueNs) {}

    private final LinkShaper direction;
    private final ArrayDeque<Chunk> held = new ArrayDeque<>();
    private SocketChannel source;
    private ProxyStream opposite;
    private int heldBytes;
    private Future<?> timer;

    /**
     * Number of bytes for which bandwidth on a throttled link is reserved, or 0 if there is no reservation. They may be
     * written at {@link #turnNs}.
     */
    private int turnBytes;

    private long turnNs;
    private boolean hasLost;
    private boolean hasReadEnd;
    private boolean hasWrittenEnd;

    ProxyStream(LinkShaper direction) {
        this.direction = direction;
    }

    /** Attaches this stream to its source socket and pairs it with the stream for the opposite direction. */
    void join(SocketChannel newSource, ProxyStream newOpposite) {
        source = newSource;
        opposite = newOpposite;
        source.config().setAllowHalfClosure(true);
        source.pipeline().addLast(this);
    }

    /**
     * Applies changed faults to this stream. A stream that has lost bytes is unusable, but it is reset only after the
     * link heals, because a reset could not cross a partition.
     */
    void obey() {
        if (direction.isCut()) {
            hasLost |= heldBytes > 0;
            held.removeIf(chunk -> chunk.bytes != null);
            heldBytes = 0;
        } else if (hasLost) {
            reset();
            return;
        }
        turnBytes = 0;
        pump();
    }

    /** Closes both sockets with a TCP reset, so that neither program sees a graceful close. */
    void reset() {
        held.clear();
        LinkProxy.reset(source);
        LinkProxy.reset(opposite.source);
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, ByteBuf bytes) {
        if (direction.isCut()) {
            direction.hitCut();
            hasLost = true;
        } else if (!hasLost && opposite.source.isOpen()) {
            heldBytes += bytes.readableBytes() + OVERHEAD_BYTES;
            // Copy the bytes, because the read buffer may be much larger than its content.
            hold(Unpooled.wrappedBuffer(ByteBufUtil.getBytes(bytes)));
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof ChannelInputShutdownEvent) {
            readEnd();
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        readEnd();
        closeIfOver();
        opposite.pump();
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
        opposite.pump();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        context.close();
    }

    private void readEnd() {
        if (!hasReadEnd) {
            hasReadEnd = true;
            hold(null);
        }
    }

    private void hold(ByteBuf bytes) {
        held.add(new Chunk(bytes, System.nanoTime() + direction.enter()));
        pump();
    }

    /** Writes the buffered chunks that are due, and schedules another call for when the next chunk is due. */
    void pump() {
        SocketChannel sink = opposite.source;
        if (timer != null) {
            timer.cancel(false);
            timer = null;
        }
        if (!sink.isOpen()) {
            held.clear();
            heldBytes = 0;
        }
        boolean isOpen = sink.isActive() && !hasLost && !direction.isCut() && !direction.isClogged();
        while (isOpen && !held.isEmpty() && sink.isWritable()) {
            long waitNs = waitNs(held.peek());
            if (waitNs > 0) {
                timer = source.eventLoop().schedule(this::pump, waitNs, TimeUnit.NANOSECONDS);
                break;
            }
            writeNext(sink);
        }
        source.config().setAutoRead(heldBytes < WINDOW_BYTES);
    }

    private long waitNs(Chunk next) {
        long nowNs = System.nanoTime();
        if (next.dueNs - nowNs > 0 || next.bytes == null || !direction.isThrottled()) {
            return next.dueNs - nowNs;
        }
        if (turnBytes == 0) {
            turnBytes = Math.min(next.bytes.readableBytes(), direction.pieceBytes());
            turnNs = direction.reserve(turnBytes, nowNs);
        }
        return turnNs - nowNs;
    }

    /**
     * Writes the next chunk, or the part of it for which bandwidth is reserved. The write comes after all state
     * updates, because it may re-enter {@link #pump}.
     */
    private void writeNext(SocketChannel sink) {
        ByteBuf bytes = held.peek().bytes;
        if (bytes == null) {
            held.remove();
            sink.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(written -> {
                hasWrittenEnd = true;
                sink.shutdownOutput();
                closeIfOver();
            });
            return;
        }
        ByteBuf piece = bytes.readRetainedSlice(turnBytes == 0 ? bytes.readableBytes() : turnBytes);
        turnBytes = 0;
        heldBytes -= piece.readableBytes();
        if (!bytes.isReadable()) {
            held.remove();
            heldBytes -= OVERHEAD_BYTES;
        }
        sink.writeAndFlush(piece);
    }

    /**
     * Closes both sockets once the connection is finished. A half-closed connection stays open, because a program that
     * has finished writing may still read.
     */
    private void closeIfOver() {
        if (hasWrittenEnd && (opposite.hasWrittenEnd || !source.isOpen())) {
            source.close();
            opposite.source.close();
        }
    }
}
