package kvctl.node.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.memory.MemoryShare;
import kvctl.protocol.BytesWriter;

/**
 * Writes to a connection and tracks the bytes that the operating system has not accepted yet. Bytes are counted before
 * they are handed to the event loop, because Netty's own count lags behind writes from other threads (HAZARDS A2). Only
 * one thread may write, but any thread may read the counters.
 */
public final class OutboundQueue {
    private static final int MAX_RETAINED_BUFFER_BYTES = 256 << 10;

    /**
     * The size of the buffers into which a write is split: small enough to be pooled, and to detect that a slow reader
     * is making progress.
     */
    private static final int CHUNK_BYTES = 256 << 10;

    private final AtomicLong pendingBytes = new AtomicLong();
    private final MemoryShare share;
    private volatile long lastProgressMs;

    /**
     * Creates an empty queue.
     *
     * @param share the share of the memory budget that counts the pending bytes of several queues
     */
    public OutboundQueue(MemoryShare share) {
        this.share = share;
    }

    /**
     * Writes like {@link #write}, but on the calling thread if the channel supports that and no earlier write is
     * pending. The handlers in the pipeline then do not see the bytes.
     */
    public void writeDirectlyIfPossible(Channel channel, BytesWriter frames) {
        int size = frames.size();
        DirectWriteChannel.Outcome outcome = channel instanceof DirectWriteChannel direct && pendingBytes.get() == 0
                ? direct.tryWrite(frames.array(), size)
                : DirectWriteChannel.Outcome.REJECTED;
        if (outcome == DirectWriteChannel.Outcome.REJECTED) {
            write(channel, frames);
        } else if (outcome == DirectWriteChannel.Outcome.PARTLY_WRITTEN) {
            addPendingBytes(size);
            // An empty write completes once the channel has sent the rest of the direct write.
            channel.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(done -> removePendingBytes(size));
        }
    }

    /** Writes and flushes a copy of {@code frames} through the pipeline. The caller may reuse the writer immediately. */
    public void write(Channel channel, BytesWriter frames) {
        int size = frames.size();
        addPendingBytes(size);
        List<ByteBuf> chunks = new ArrayList<>();
        try {
            for (int offset = 0; offset < size; offset += CHUNK_BYTES) {
                int length = Math.min(CHUNK_BYTES, size - offset);
                chunks.add(channel.alloc().directBuffer(length).writeBytes(frames.array(), offset, length));
            }
            // Write all chunks in one task, so that a response sent by the event loop itself cannot land between two
            // chunks.
            channel.eventLoop().execute(() -> {
                chunks.forEach(chunk -> write(channel, chunk));
                channel.flush();
            });
        } catch (OutOfMemoryError | RejectedExecutionException e) {
            abortWrite(channel, chunks, size);
        }
    }

    private void write(Channel channel, ByteBuf chunk) {
        int length = chunk.readableBytes();
        channel.write(chunk).addListener(done -> removePendingBytes(length));
    }

    private void addPendingBytes(int bytes) {
        share.add(bytes);
        if (pendingBytes.get() == 0) {
            // Set the time first, or another thread could take the time since the last queued write for a stall.
            lastProgressMs = MonotonicClock.nowMs();
        }
        pendingBytes.addAndGet(bytes);
    }

    private void removePendingBytes(int bytes) {
        lastProgressMs = MonotonicClock.nowMs();
        pendingBytes.addAndGet(-bytes);
        share.add(-bytes);
    }

    /**
     * Closes the connection when buffers cannot be allocated or the event loop has shut down. Only the connection
     * fails, not the node (HAZARDS A1), and the remote side retries.
     */
    private void abortWrite(Channel channel, List<ByteBuf> chunks, int size) {
        chunks.forEach(ByteBuf::release);
        removePendingBytes(size);
        channel.close();
    }

    public long pendingBytes() {
        return pendingBytes.get();
    }

    /** Returns for how long bytes have been pending without any progress, or 0 if none are pending. */
    public long writeStallMs(long nowMs) {
        return pendingBytes.get() == 0 ? 0 : Math.max(0, nowMs - lastProgressMs);
    }

    /** Empties a writer for reuse, or returns a smaller one if a burst has made its buffer large. */
    public static BytesWriter resetBuffer(BytesWriter writer) {
        writer.truncate(0);
        return writer.array().length > MAX_RETAINED_BUFFER_BYTES
                ? new BytesWriter(MAX_RETAINED_BUFFER_BYTES / 4)
                : writer;
    }
}
