package kvctl.storage;

import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * A task for the storage's background thread. If that thread has not started the task by the time its result is needed,
 * the waiting thread runs the task itself.
 */
public final class BackgroundTask<T> extends FutureTask<T> {
    BackgroundTask(Callable<T> work) {
        super(work);
    }

    /** Waits until the task is done, but at most for the given time. Preserves the caller's interrupt status. */
    void awaitAtMost(long timeoutNs) {
        try {
            get(timeoutNs, TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException | TimeoutException e) {
            // The caller checks whether the task is done, and then gets its failure from runOrAwait.
        }
    }

    /**
     * Returns the result, running the task on the calling thread if it has not started yet. Waits uninterruptibly and
     * preserves the caller's interrupt status (HAZARDS D3).
     */
    T runOrAwait() {
        run();
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return get();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException unchecked
                    ? unchecked
                    : new IllegalStateException(e.getCause());
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
