package kvctl.node.flow;

import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import kvctl.node.memory.CoreLimits;
import kvctl.protocol.Response;
import kvctl.storage.common.CodeProbe;
import kvctl.storage.common.DiskWaitTimer;
import kvctl.storage.common.Prefetch;

/**
 * Holds the confirmed reads that cannot be served yet, because their rows are being prefetched, there is no memory for
 * their responses, or the current iteration has read enough, in bytes or in time (HAZARDS A1). Serving a read later is
 * safe, since it then sees a newer committed state. The reads that are ready are served oldest first, so a client that
 * does not read delays only its own.
 */
public final class ReadScheduler {
    private static final Response SLOW_DISK =
            new Response.Refused(Response.Code.BUSY, "The node's disk has not returned the data in time.", 0);

    private final long maxIterationBytes;
    private final DiskWaitTimer iterationTimer;

    private final long maxWaitingBytes;
    private final ArrayDeque<WaitingRead> waiting = new ArrayDeque<>();
    private long waitingBytes;
    private long iterationBytes;

    private record WaitingRead(
            PendingRequest pending, long giveUpMs, Prefetch prefetch, BooleanSupplier isReady, LongSupplier serve) {}

    public ReadScheduler(CoreLimits limits, DiskWaitTimer iterationTimer) {
        this.iterationTimer = iterationTimer;
        this.maxIterationBytes = limits.iterationReadBytes();
        this.maxWaitingBytes = limits.maxWaitingReadBytes();
    }

    /** Returns whether a read with a large response may be served now. */
    public boolean canServe(PendingRequest pending) {
        return !isIterationFull() && !pending.isSinkFull();
    }

    /** Returns whether a read with a small response may wait for the disk now. */
    public boolean canReadDisk() {
        return !iterationTimer.isExpired();
    }

    private boolean isIterationFull() {
        return iterationBytes >= maxIterationBytes || !canReadDisk();
    }

    /** Records the work of a read that was served without waiting. */
    public void onServed(long bytesRead) {
        iterationBytes += bytesRead;
    }

    /**
     * Queues a read, or rejects it if too many are waiting.
     *
     * @param giveUpMs the time at which the read is rejected if it is still waiting
     * @param isReady returns true if the read is to be served now, once its prefetch is done
     * @param serve responds to the request and returns the number of bytes that it has read
     */
    public void add(
            PendingRequest pending, long giveUpMs, Prefetch prefetch, BooleanSupplier isReady, LongSupplier serve) {
        if (waitingBytes + pending.bytes() > maxWaitingBytes) {
            reject(pending);
        } else {
            CodeProbe.READ_DELAYED.hit();
            waitingBytes += pending.bytes();
            waiting.add(new WaitingRead(pending, giveUpMs, prefetch, isReady, serve));
        }
    }

    /**
     * Starts an iteration by serving the waiting reads that can be served, and rejecting those that are out of time.
     */
    public void serveWaitingReads(long nowMs) {
        iterationBytes = 0;
        iterationTimer.restart();
        if (waiting.isEmpty()) {
            return;
        }
        for (Iterator<WaitingRead> reads = waiting.iterator(); reads.hasNext(); ) {
            WaitingRead read = reads.next();
            boolean canServe = read.prefetch.isDone() && read.isReady.getAsBoolean();
            if (canServe || nowMs >= read.giveUpMs) {
                reads.remove();
                waitingBytes -= read.pending.bytes();
                if (canServe) {
                    iterationBytes += read.serve.getAsLong();
                } else if (!read.prefetch.isDone()) {
                    read.pending.respond(SLOW_DISK);
                } else {
                    reject(read.pending);
                }
            }
        }
    }

    private static void reject(PendingRequest pending) {
        pending.respond(pending.isSinkFull() ? PendingRequest.SLOW_CLIENT_REJECTION : AdmissionController.OVERLOADED);
    }

    /** Returns the time at which {@link #serveWaitingReads} should be called next. */
    public long nextDeadlineMs(long nowMs) {
        if (waiting.isEmpty()) {
            return Long.MAX_VALUE;
        }
        return isIterationFull() ? nowMs : nowMs + AdmissionController.POLL_INTERVAL_MS;
    }

    /** Passes all waiting reads to {@code reject}. */
    public void stop(Consumer<PendingRequest> reject) {
        waiting.forEach(read -> reject.accept(read.pending));
        waiting.clear();
    }
}
