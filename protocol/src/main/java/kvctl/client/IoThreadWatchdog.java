package kvctl.client;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Detects that the application's code blocks the I/O thread, which suspends all timeouts. Other threads sample the
 * thread's progress. They count samples instead of reading a clock, so a pause of the whole process is not mistaken for
 * a blocked callback. This class is thread-safe.
 */
final class IoThreadWatchdog {
    static final long WARNING_DELAY_MS = 2_000;

    private static final long MIN_DEADLOCK_MS = 5_000;
    private static final long SAMPLE_INTERVAL_MS = 500;
    private static final long IDLE = 0;

    private final Thread ioThread;
    private long iterationCount;

    /** The number of the event loop's current iteration, or {@link #IDLE} while it waits for I/O. */
    private volatile long iteration = IDLE;

    /** The threads that the reporting thread wakes during a long iteration. */
    private final Set<Thread> waiters = ConcurrentHashMap.newKeySet();

    private volatile boolean isReporting;

    IoThreadWatchdog(Thread ioThread) {
        this.ioThread = ioThread;
    }

    void onIterationStarted() {
        iteration = ++iterationCount;
    }

    void onIdle() {
        iteration = IDLE;
    }

    /**
     * Waits until the future completes or the caller is interrupted. Returns earlier if the I/O thread has been waiting for
     * another thread for the request timeout, and at least five seconds, because that other thread may be the caller.
     */
    void awaitUnlessDeadlocked(ClientFuture<?> future, long requestTimeoutMs) {
        if (isReporting && !future.isDone()) {
            parkUntilDoneOrWoken(future);
        }
        long previous = iteration;
        long blockedMs = 0;
        while (blockedMs < Math.max(MIN_DEADLOCK_MS, requestTimeoutMs) && !future.awaitCompletion(SAMPLE_INTERVAL_MS)) {
            Thread.State state = ioThread.getState();
            boolean isWaiting = state == Thread.State.BLOCKED || state == Thread.State.WAITING;
            blockedMs = isWaiting && iteration == previous ? blockedMs + SAMPLE_INTERVAL_MS : 0;
            previous = iteration;
        }
    }

    /** Waits without a timeout, because a kernel timer for every request costs several percent of the throughput. */
    private void parkUntilDoneOrWoken(ClientFuture<?> future) {
        Thread caller = Thread.currentThread();
        waiters.add(caller);
        future.whenComplete((result, failure) -> LockSupport.unpark(caller));
        while (!future.isDone() && !caller.isInterrupted() && waiters.contains(caller)) {
            LockSupport.park(this);
        }
        waiters.remove(caller);
    }

    private void wakeWaiters() {
        for (Thread waiter : waiters) {
            waiters.remove(waiter);
            LockSupport.unpark(waiter);
        }
    }

    /** Starts a thread that reports the stack of each long iteration once, and ends with the I/O thread. */
    void startReporting(Consumer<StackTraceElement[]> listener) {
        Thread thread = new Thread(() -> reportLongIterations(listener), "kvctl-watchdog");
        thread.setDaemon(true);
        thread.start();
        isReporting = true;
    }

    private void reportLongIterations(Consumer<StackTraceElement[]> listener) {
        long blockedMs = 0;
        try {
            while (ioThread.isAlive()) {
                long previous = iteration;
                ioThread.join(SAMPLE_INTERVAL_MS);
                blockedMs = previous != IDLE && iteration == previous ? blockedMs + SAMPLE_INTERVAL_MS : 0;
                if (blockedMs > 0) {
                    wakeWaiters();
                }
                if (blockedMs == WARNING_DELAY_MS) {
                    listener.accept(ioThread.getStackTrace());
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
