package kvctl.node.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.node.loop.RealClock;
import kvctl.protocol.BytesWriter;

/**
 * Writes to a connection and tracks the bytes that the operating system has not accepted yet. Bytes are counted before
 * they are handed to the event loop, because Netty's own count lags behind writes from other threads (HAZARDS A2). Only
 * one thread may write, but any thread may read the counters.
 */
final class OutQueue {
    private static final int KEPT_BUFFER_BYTES = 256 << 10;

    /**
     * The size of the buffers into which a write is split: small enough to be pooled, and to detect that a slow reader
     * is making progress.
     */
    private static final int PIECE_BYTES = 256 << 10;

    private final AtomicLong bytes = new AtomicLong();
    private final AtomicLong all;
    private volatile long movedMs;

    /**
     * Creates an empty queue.
     *
     * @param totalBytes a counter of pending bytes that is shared by several queues
     */
    OutQueue(AtomicLong all) {
        this.all = all;
    }

    /** Writes and flushes a copy of {@code frames}. The caller may reuse the writer immediately. */
    void write(Channel to, BytesWriter frames) {
        int size = frames.size();
        all.addAndGet(size);
        if (bytes.getAndAdd(size) == 0) {
            movedMs = RealClock.nowMs();
        }
        List<ByteBuf> pieces = new ArrayList<>();
        try {
            for (int at = 0; at < size; at += PIECE_BYTES) {
                int length = Math.min(PIECE_BYTES, size - at);
                pieces.add(to.alloc().directBuffer(length).writeBytes(frames.array(), at, length));
            }
            // Write all chunks in one task, so that a response sent by the event loop itself cannot land between two
            // chunks.
            to.eventLoop().execute(() -> {
                pieces.forEach(piece -> write(to, piece));
                to.flush();
            });
        } catch (OutOfMemoryError | RejectedExecutionException e) {
            giveUp(to, pieces, size);
        }
    }

    private void write(Channel to, ByteBuf piece) {
        int length = piece.readableBytes();
        to.write(piece).addListener(done -> {
            bytes.addAndGet(-length);
            all.addAndGet(-length);
            movedMs = RealClock.nowMs();
        });
    }

    /**
     * Closes the connection when buffers cannot be allocated or the event loop has shut down. Only the connection
     * fails, not the node (HAZARDS A1), and the remote side retries.
     */
    private void giveUp(Channel to, List<ByteBuf> pieces, int size) {
        pieces.forEach(ByteBuf::release);
        bytes.addAndGet(-size);
        all.addAndGet(-size);
        to.close();
    }

    long bytes() {
        return bytes.get();
    }

    /** Returns for how long bytes have been pending without any progress, or 0 if none are pending. */
    long stuckMs(long nowMs) {
        return bytes.get() == 0 ? 0 : Math.max(0, nowMs - movedMs);
    }

    /** Empties a writer for reuse, or returns a smaller one if a burst has made its buffer large. */
    static BytesWriter emptied(BytesWriter writer) {
        writer.truncate(0);
        return writer.array().length > KEPT_BUFFER_BYTES ? new BytesWriter(KEPT_BUFFER_BYTES / 4) : writer;
    }
}
