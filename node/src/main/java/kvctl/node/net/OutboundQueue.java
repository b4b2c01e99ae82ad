package kvctl.node.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.node.loop.MonotonicClock;
import kvctl.protocol.BytesWriter;

/**
 * Writes to a connection and tracks the bytes that the operating system has not accepted yet. Bytes are counted before
 * they are handed to the event loop, because Netty's own count lags behind writes from other threads (HAZARDS A2). Only
 * one thread may write, but any thread may read the counters.
 */
final class OutboundQueue {
    private static final int MAX_RETAINED_BUFFER_BYTES = 256 << 10;

    /**
     * The size of the buffers into which a write is split: small enough to be pooled, and to detect that a slow reader
     * is making progress.
     */
    private static final int CHUNK_BYTES = 256 << 10;

    private final AtomicLong pendingBytes = new AtomicLong();
    private final AtomicLong totalBytes;
    private volatile long lastProgressMs;

    /**
     * Creates an empty queue.
     *
     * @param totalBytes a counter of pending bytes that is shared by several queues
     */
    OutboundQueue(AtomicLong totalBytes) {
        this.totalBytes = totalBytes;
    }

    /** Writes and flushes a copy of {@code frames}. The caller may reuse the writer immediately. */
    void write(Channel channel, BytesWriter frames) {
        int size = frames.size();
        totalBytes.addAndGet(size);
        if (pendingBytes.getAndAdd(size) == 0) {
            lastProgressMs = MonotonicClock.nowMs();
        }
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
        channel.write(chunk).addListener(done -> {
            pendingBytes.addAndGet(-length);
            totalBytes.addAndGet(-length);
            lastProgressMs = MonotonicClock.nowMs();
        });
    }

    /**
     * Closes the connection when buffers cannot be allocated or the event loop has shut down. Only the connection
     * fails, not the node (HAZARDS A1), and the remote side retries.
     */
    private void abortWrite(Channel channel, List<ByteBuf> chunks, int size) {
        chunks.forEach(ByteBuf::release);
        pendingBytes.addAndGet(-size);
        totalBytes.addAndGet(-size);
        channel.close();
    }

    long pendingBytes() {
        return pendingBytes.get();
    }

    /** Returns for how long bytes have been pending without any progress, or 0 if none are pending. */
    long writeStallMs(long nowMs) {
        return pendingBytes.get() == 0 ? 0 : Math.max(0, nowMs - lastProgressMs);
    }

    /** Empties a writer for reuse, or returns a smaller one if a burst has made its buffer large. */
    static BytesWriter resetBuffer(BytesWriter writer) {
        writer.truncate(0);
        return writer.array().length > MAX_RETAINED_BUFFER_BYTES
                ? new BytesWriter(MAX_RETAINED_BUFFER_BYTES / 4)
                : writer;
    }
}
