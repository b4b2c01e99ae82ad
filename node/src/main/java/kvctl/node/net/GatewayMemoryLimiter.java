package kvctl.node.net;

import io.netty.channel.EventLoop;
import java.util.ArrayDeque;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Limits the memory that HTTP and RESP connections use, by applying backpressure (HAZARDS A1).
 *
 * <p>A large request reserves memory before its value is read. While the reservation waits in a FIFO queue, the caller
 * stops reading from the connection, so TCP slows the client down. Responses count towards a separate budget, which is
 * shared with the native protocol. They never wait: callers reject reads while that budget is exceeded.
 *
 * <p>All state is confined to the gateway's event loop, except for the shared counter of queued response bytes.
 */
public final class GatewayMemoryLimiter {
    /**
     * The memory budget for large requests. A request holds its reservation from when its value starts to arrive until
     * it is answered.
     */
    static final long MAX_RESERVED_BYTES = 16 << 20;

    private static final int SMALL_RESPONSE_BYTES = 16 << 10;

    /**
     * A memory reservation that is waiting for the budget to free up.
     *
     * @param timeout the scheduled task that rejects the reservation if it waits too long
     */
    private record PendingReservation(long bytes, Runnable onGranted, Future<?> timeout) {}

    private final EventLoop eventLoop;
    private final AtomicLong queuedResponseBytes;
    private final long reservationTimeoutMs;
    private final long readTimeoutMs;
    private final ArrayDeque<PendingReservation> pendingReservations = new ArrayDeque<>();
    private final WatchEventMemoryBudget eventBudget = new WatchEventMemoryBudget(this::adjustQueuedResponseBytes);
    private long reservedBytes;
    private long heldResponseBytes;

    /**
     * Creates a limiter with no reserved memory.
     *
     * @param queuedResponseBytes the node-wide size of the responses that clients have not read yet
     * @param reservationTimeoutMs how long a reservation may wait for memory
     * @param readTimeoutMs how long a request that has reserved memory may take to arrive
     */
    GatewayMemoryLimiter(
            EventLoop eventLoop, AtomicLong queuedResponseBytes, long reservationTimeoutMs, long readTimeoutMs) {
        this.eventLoop = eventLoop;
        this.queuedResponseBytes = queuedResponseBytes;
        this.reservationTimeoutMs = reservationTimeoutMs;
        this.readTimeoutMs = readTimeoutMs;
    }

    /**
     * Reserves memory for a large request and runs {@code onGranted}, either immediately or as soon as enough of the
     * budget is free. The caller must return the memory with {@link #release}.
     *
     * @param onRejected runs instead if the memory does not become available before the request's deadline
     */
    public void reserve(long bytes, Runnable onGranted, Runnable onRejected) {
        if (pendingReservations.isEmpty() && reservedBytes + bytes <= MAX_RESERVED_BYTES) {
            reservedBytes += bytes;
            onGranted.run();
            return;
        }
        Runnable onTimeout = () -> {
            pendingReservations.removeIf(each -> each.onGranted() == onGranted);
            onRejected.run();
            release(0); // Smaller reservations further back in the queue may fit now.
        };
        pendingReservations.add(new PendingReservation(
                bytes, onGranted, eventLoop.schedule(onTimeout, reservationTimeoutMs, TimeUnit.MILLISECONDS)));
    }

    /** Reserves memory for a large request if it is available immediately, and returns whether it was. */
    public boolean tryReserve(long bytes) {
        boolean fits = reservedBytes + bytes <= MAX_RESERVED_BYTES;
        reservedBytes += fits ? bytes : 0;
        return fits;
    }

    public void release(long bytes) {
        reservedBytes -= bytes;
        while (!pendingReservations.isEmpty()
                && reservedBytes + pendingReservations.peek().bytes() <= MAX_RESERVED_BYTES) {
            PendingReservation next = pendingReservations.poll();
            next.timeout().cancel(false);
            reservedBytes += next.bytes();
            next.onGranted().run();
        }
    }

    /**
     * Schedules the read timeout of a request that has reserved memory. The caller cancels the timeout if the complete
     * request arrives in time (HAZARDS A1).
     */
    public Future<?> scheduleReadTimeout(Runnable onTimeout) {
        return eventLoop.schedule(onTimeout, readTimeoutMs, TimeUnit.MILLISECONDS);
    }

    /**
     * Returns whether unread responses have used up the response memory budget, so that no large responses may be
     * requested.
     */
    public boolean isResponseBudgetExceeded() {
        return queuedResponseBytes.get() > Server.MAX_TOTAL_RESPONSE_BYTES;
    }

    /**
     * Returns whether a multi-key command may buffer a partial result of the given size while it waits for its other
     * keys. Large partial results may use only half of the response memory budget, so that the awaited responses still
     * fit.
     */
    public boolean canBufferPartialResult(int bytes) {
        return bytes <= SMALL_RESPONSE_BYTES || heldResponseBytes <= Server.MAX_TOTAL_RESPONSE_BYTES / 2;
    }

    /**
     * Adjusts the number of bytes buffered for partial results: values that a multi-key command has read while it waits
     * for its other keys. These bytes also count towards the node's budget for unread responses.
     */
    public void adjustPartialResultBytes(int deltaBytes) {
        heldResponseBytes += deltaBytes;
        adjustQueuedResponseBytes(deltaBytes);
    }

    /**
     * Adjusts the number of bytes that are queued for HTTP and RESP clients, which count towards the response memory
     * budget.
     */
    public void adjustQueuedResponseBytes(int deltaBytes) {
        queuedResponseBytes.addAndGet(deltaBytes);
    }

    public WatchEventMemoryBudget watchEventBudget() {
        return eventBudget;
    }
}
