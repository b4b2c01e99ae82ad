package kvctl.cluster.view;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** The time of a cluster. Code that neither sleeps nor reads another clock also works where this time is virtual. */
public interface Time {
    /** For a wait that ends with what is waited for. */
    long FOREVER_MS = Long.MAX_VALUE;

    /** The time of this machine. */
    Time REAL = new Real();

    /** A clock that only grows. */
    long nowNs();

    /** Waits until it has come to an end, whichever. @return false if it has not after {@code ms} */
    boolean await(CompletableFuture<?> end, long ms) throws InterruptedException;

    /** Runs the task after that time, on any thread. */
    void later(long ms, Runnable task);

    /** Waits for something that is sure to end. An interrupt neither ends the wait nor is lost. */
    default void join(CompletableFuture<?> end) {
        boolean isInterrupted = false;
        while (!end.isDone()) {
            try {
                await(end, FOREVER_MS);
            } catch (InterruptedException e) {
                isInterrupted = true;
            }
        }
        if (isInterrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** The clock and the timers of the system. */
    class Real implements Time {
        @Override
        public long nowNs() {
            return System.nanoTime();
        }

        @Override
        public boolean await(CompletableFuture<?> end, long ms) throws InterruptedException {
            try {
                end.get(ms, TimeUnit.MILLISECONDS);
                return true;
            } catch (ExecutionException e) {
                return true;
            } catch (TimeoutException e) {
                return end.isDone();
            }
        }

        @Override
        public void later(long ms, Runnable task) {
            CompletableFuture.delayedExecutor(ms, TimeUnit.MILLISECONDS).execute(task);
        }
    }
}
