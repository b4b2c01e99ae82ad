package kvctl.storage.common;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/**
 * A task for the storage's background thread. If that thread has not started the task by the time its result is needed,
 * the waiting thread runs the task itself.
 */
public final class BackgroundTask<T> extends FutureTask<T> {
    private final Queue<Runnable> steps;

    public BackgroundTask(Callable<T> work) {
        this(new ArrayDeque<>(), work);
    }

    /** Creates a task that runs the steps in order and then returns the result of {@code lastStep}. */
    public BackgroundTask(Queue<Runnable> steps, Callable<T> lastStep) {
        super(() -> {
            while (!steps.isEmpty()) {
                steps.remove().run();
            }
            return lastStep.call();
        });
        this.steps = steps;
    }

    /** Runs only the next step. This is for a simulated background thread, so no other thread may run the task. */
    public void runNextStep() {
        if (isDone() || steps.isEmpty()) {
            run();
            return;
        }
        try {
            steps.remove().run();
        } catch (RuntimeException e) {
            setException(e);
        }
    }

    /**
     * Returns the result, running the task on the calling thread if it has not started yet. Waits uninterruptibly and
     * preserves the caller's interrupt status (HAZARDS D3).
     */
    public T runOrAwait() {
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
