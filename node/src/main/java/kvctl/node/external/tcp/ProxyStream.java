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
 * The bytes of one connection in one {@link LinkShaper}: it reads them from one socket, and writes them to the other when the faults
 * let them pass. It stops reading while it holds too much, so the sender waits as it would for a slow network.
 */
final class ProxyStream extends SimpleChannelInboundHandler<ByteBuf> {
    static final int WINDOW_BYTES = 128 << 10;

    private static final int OVERHEAD_BYTES = 64;

    /** @param bytes that have yet to be written; null: the end of the stream, which takes its time as they do */
    private record Chunk(ByteBuf bytes, long dueNs) {}

    private final LinkShaper direction;
    private final ArrayDeque<Chunk> held = new ArrayDeque<>();
    private SocketChannel source;
    private ProxyStream opposite;
    private int heldBytes;
    private Future<?> timer;

    /** So many bytes have had their turn on a throttled link at {@link #turnNs}; 0: none has been taken. */
    private int turnBytes;

    private long turnNs;
    private boolean hasLost;
    private boolean hasReadEnd;
    private boolean hasWrittenEnd;

    ProxyStream(LinkShaper direction) {
        this.direction = direction;
    }

    /** Makes it one half of a connection. */
    void join(SocketChannel newSource, ProxyStream newOpposite) {
        source = newSource;
        opposite = newOpposite;
        source.config().setAllowHalfClosure(true);
        source.pipeline().addLast(this);
    }

    /** The faults have changed. A stream with a gap is of no use to anybody, but only a healed link can tell its ends. */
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

    /** Closes both sockets so that neither program takes it for an orderly end. */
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
            hold(Unpooled.wrappedBuffer(ByteBufUtil.getBytes(bytes))); // A copy is no larger than its bytes.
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

    /** Writes what is due, and sees to it that it is called when more is. */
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

    /** A write may call {@link #pump} again, so it comes last. */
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

    /** A program that has only finished writing may still read. */
    private void closeIfOver() {
        if (hasWrittenEnd && (opposite.hasWrittenEnd || !source.isOpen())) {
            source.close();
            opposite.source.close();
        }
    }
}
