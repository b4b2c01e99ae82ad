package kvctl.node.net;

import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Future;
import java.util.ArrayDeque;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.memory.MemoryReservation;
import kvctl.node.memory.MemoryShare;
import kvctl.protocol.LatencyEstimate;
import org.jspecify.annotations.Nullable;

/**
 * Memory that connections reserve before they read a request or a peer's frame (HAZARDS A1). A reservation that does
 * not fit waits in a FIFO queue. Meanwhile its connection does not read, so TCP slows the sender down. Thread-safe.
 */
public final class MemoryPool {
    static final long NO_TIMEOUT = Long.MAX_VALUE;

    private final long capacityBytes;
    private final MemoryShare share;
    private final ArrayDeque<Waiter> waiters = new ArrayDeque<>();
    private final LongConsumer onReleased = this::release;
    private long reservedBytes;

    /**
     * The time that the waiters last took to be granted the whole capacity, which is how long a reservation is held.
     */
    private long turnoverMs;

    private long turnoverStartMs;
    private long turnoverBytes;

    private static final class Waiter {
        final long bytes;
        final EventExecutor executor;
        final Consumer<MemoryReservation> onGranted;

        @Nullable
        Future<?> timeout;

        Waiter(long bytes, EventExecutor executor, Consumer<MemoryReservation> onGranted) {
            this.bytes = bytes;
            this.executor = executor;
            this.onGranted = onGranted;
        }
    }

    /**
     * Creates a pool without reservations.
     *
     * @param share the share of the budget that the capacity is part of
     */
    public MemoryPool(long capacityBytes, MemoryShare share) {
        this.capacityBytes = capacityBytes;
        this.share = share;
    }

    /** Reserves memory if it is free and no other reservation is waiting. Returns null otherwise. */
    public synchronized @Nullable MemoryReservation tryReserveFairly(long bytes) {
        return waiters.isEmpty() && fits(bytes) ? grant(bytes) : null;
    }

    /**
     * Reserves memory if it is free, even ahead of waiting reservations, and returns null otherwise. This is for a
     * caller that cannot wait.
     */
    public synchronized @Nullable MemoryReservation tryReserve(long bytes) {
        return reservedBytes + bytes <= capacityBytes ? grant(bytes) : null;
    }

    private MemoryReservation grant(long bytes) {
        adjust(bytes);
        return bytes == 0 ? MemoryReservation.EMPTY : new MemoryReservation(onReleased, bytes);
    }

    /** A frame that exceeds the whole pool fits when it is alone, so that it can be read and rejected with a reason. */
    private boolean fits(long bytes) {
        return reservedBytes + bytes <= capacityBytes || reservedBytes == 0;
    }

    /**
     * Queues a reservation. Exactly one of the callbacks runs later on the executor, from which this must be called.
     *
     * @param timeLeftMs the time until the request's deadline, or {@link #NO_TIMEOUT}
     * @param onRejected runs once the request could no longer complete in time
     */
    public synchronized void enqueue(
            long bytes,
            long timeLeftMs,
            EventExecutor executor,
            Consumer<MemoryReservation> onGranted,
            Runnable onRejected) {
        if (waiters.isEmpty()) {
            startTurnover();
        }
        Waiter waiter = new Waiter(bytes, executor, onGranted);
        waiters.add(waiter);
        if (timeLeftMs != NO_TIMEOUT) {
            Runnable onTimeout = () -> {
                if (remove(waiter)) {
                    onRejected.run();
                }
            };
            waiter.timeout = executor.schedule(
                    onTimeout, LatencyEstimate.maxWaitMs(timeLeftMs, turnoverMs), TimeUnit.MILLISECONDS);
        }
        grantWaiters();
    }

    private synchronized boolean remove(Waiter waiter) {
        boolean wasWaiting = waiters.remove(waiter);
        grantWaiters(); // Smaller reservations further back in the queue may fit now.
        return wasWaiting;
    }

    private synchronized void release(long bytes) {
        adjust(-bytes);
        grantWaiters();
    }

    private void grantWaiters() {
        while (!waiters.isEmpty() && fits(waiters.element().bytes)) {
            Waiter next = waiters.remove();
            MemoryReservation reservation = grant(next.bytes);
            measureTurnover(next.bytes);
            try {
                next.executor.execute(() -> {
                    if (next.timeout != null) {
                        next.timeout.cancel(false);
                    }
                    next.onGranted.accept(reservation);
                });
            } catch (RejectedExecutionException nodeIsStopping) {
                adjust(-next.bytes);
            }
        }
    }

    private void measureTurnover(long grantedBytes) {
        turnoverBytes += grantedBytes;
        if (turnoverBytes >= capacityBytes) {
            turnoverMs = (MonotonicClock.nowMs() - turnoverStartMs) * capacityBytes / turnoverBytes;
            startTurnover();
        } else if (waiters.isEmpty()) {
            turnoverMs /= 2; // The overload has ended, so the measurement is becoming outdated.
        }
    }

    private void startTurnover() {
        turnoverStartMs = MonotonicClock.nowMs();
        turnoverBytes = 0;
    }

    private void adjust(long deltaBytes) {
        reservedBytes += deltaBytes;
        share.add(deltaBytes);
    }
}
