package kvctl.node.gateway;

import io.netty.channel.EventLoop;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.memory.MemoryReservation;
import kvctl.node.memory.MemoryShare;
import kvctl.node.net.MemoryPool;
import kvctl.protocol.Limits;
import org.jspecify.annotations.Nullable;

/**
 * Limits the memory that HTTP and RESP connections use, by applying backpressure (HAZARDS A1).
 *
 * <p>A large request reserves memory in a {@link MemoryPool} before its value is read, and holds it until it is
 * answered. Responses count towards another share of the budget, together with those of the native protocol.
 *
 * <p>It must be used on the gateway's event loop.
 */
public final class GatewayMemoryLimiter {
    private final EventLoop eventLoop;
    private final MemoryBudget budget;
    private final MemoryShare unreadResponses;
    private final MemoryPool requests;

    /** The part of {@link #requests} that lists may hold or wait for. It is not counted in the budget a second time. */
    private final MemoryPool listQuota;

    private final long reservationTimeoutMs;
    private final long readTimeoutMs;
    private final WatchEventMemoryBudget eventBudget;
    private long heldResponseBytes;

    /**
     * Creates a limiter with no reserved memory.
     *
     * @param reservationTimeoutMs the time limit of a request, for most of which it may wait for memory
     * @param readTimeoutMs how long a request that has reserved memory may take to arrive
     */
    GatewayMemoryLimiter(EventLoop eventLoop, MemoryBudget budget, long reservationTimeoutMs, long readTimeoutMs) {
        this.eventLoop = eventLoop;
        this.budget = budget;
        this.unreadResponses = budget.share(Share.RESPONSES);
        this.requests = new MemoryPool(budget.limitBytes(Share.GATEWAY_REQUESTS), budget.share(Share.GATEWAY_REQUESTS));
        long listBytes = budget.limitBytes(Share.GATEWAY_REQUESTS) - Limits.MAX_VALUE_BYTES;
        this.listQuota = new MemoryPool(listBytes, new MemoryShare(listBytes));
        this.eventBudget = new WatchEventMemoryBudget(budget.unreadEventBytes(), this::adjustQueuedResponseBytes);
        this.reservationTimeoutMs = reservationTimeoutMs;
        this.readTimeoutMs = readTimeoutMs;
    }

    /**
     * Reserves memory for a large request and runs {@code onGranted}, either immediately or as soon as enough of the
     * budget is free. {@code onGranted} receives the reservation, which it must release eventually.
     *
     * @param onRejected runs instead if the memory does not become available before the request's deadline
     */
    public void reserve(long bytes, Consumer<MemoryReservation> onGranted, Runnable onRejected) {
        reserveIn(requests, bytes, reservationTimeoutMs, onGranted, onRejected);
    }

    /**
     * Reserves memory for a list of keys, as {@link #reserve} does. Lists first wait for each other, and leave memory
     * for a large write. Otherwise lists that wait for an unavailable group would delay the writes to all groups.
     *
     * @param remainingMs supplies the time until the deadline of the list, which all of its waits share
     */
    public void reserveForList(
            long bytes, LongSupplier remainingMs, Consumer<MemoryReservation> onGranted, Runnable onRejected) {
        Consumer<MemoryReservation> onAdmitted = quota -> reserveIn(
                requests,
                bytes,
                remainingMs.getAsLong(),
                memory -> onGranted.accept(new MemoryReservation(
                        released -> {
                            memory.release();
                            quota.release();
                        },
                        bytes)),
                () -> {
                    quota.release();
                    onRejected.run();
                });
        reserveIn(listQuota, bytes, remainingMs.getAsLong(), onAdmitted, onRejected);
    }

    private void reserveIn(
            MemoryPool pool, long bytes, long timeoutMs, Consumer<MemoryReservation> onGranted, Runnable onRejected) {
        MemoryReservation reservation = pool.tryReserveFairly(bytes);
        if (reservation != null) {
            onGranted.accept(reservation);
        } else {
            pool.enqueue(bytes, Math.max(1, timeoutMs), eventLoop, onGranted, onRejected);
        }
    }

    /** Reserves memory for a large request if it is available immediately, and returns null otherwise. */
    public @Nullable MemoryReservation tryReserve(long bytes) {
        return requests.tryReserve(bytes);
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
        return budget.areResponsesFull();
    }

    /**
     * Returns whether a multi-key command may buffer a partial result of the given size while it waits for its other
     * keys. Large partial results may use only half of the response memory budget, so that the awaited responses still
     * fit.
     */
    public boolean canBufferPartialResult(int bytes) {
        return bytes <= MemoryBudget.MAX_SMALL_BYTES || heldResponseBytes <= budget.fullResponseBytes() / 2;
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
        unreadResponses.add(deltaBytes);
    }

    public MemoryShare subscriptions() {
        return budget.share(Share.SUBSCRIPTIONS);
    }

    public WatchEventMemoryBudget watchEventBudget() {
        return eventBudget;
    }
}
