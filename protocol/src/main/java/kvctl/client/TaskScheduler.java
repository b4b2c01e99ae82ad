package kvctl.client;

import java.util.Comparator;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs delayed tasks on a transport's event loop, so that a {@link KvLock} needs no thread of its own. Only that loop
 * uses this class, except that any thread may read the clock.
 */
final class TaskScheduler {
    /** A scheduled task. The sequence number orders tasks that are due at the same time. */
    record Task(long dueMs, long sequence, Runnable action, Runnable onStop) {}

    private final LongSupplier clockMs;
    private final Runnable onScheduled;
    private final TreeSet<Task> tasks =
            new TreeSet<>(Comparator.comparingLong(Task::dueMs).thenComparingLong(Task::sequence));

    private long nextSequence;
    private boolean isStopped;

    /**
     * Creates a scheduler.
     *
     * @param clockMs a monotonic clock that omits no elapsed time
     * @param onScheduled runs after a task was added, so that the event loop can wake up earlier
     */
    TaskScheduler(LongSupplier clockMs, Runnable onScheduled) {
        this.clockMs = clockMs;
        this.onScheduled = onScheduled;
    }

    long nowMs() {
        return clockMs.getAsLong();
    }

    /**
     * Schedules an action to run at or shortly after {@code dueMs}.
     *
     * @param onStop runs instead of the action if the transport stops first, or has already stopped
     */
    Task schedule(long dueMs, Runnable action, Runnable onStop) {
        Task task = new Task(dueMs, nextSequence++, action, onStop);
        if (isStopped) {
            onStop.run();
        } else {
            tasks.add(task);
            onScheduled.run();
        }
        return task;
    }

    void cancel(@Nullable Task task) {
        if (task != null) {
            tasks.remove(task);
        }
    }

    /** Returns the time at which the first task is due, or {@link Long#MAX_VALUE} if there is none. */
    long nextDueMs() {
        return tasks.isEmpty() ? Long.MAX_VALUE : tasks.first().dueMs();
    }

    void runDueTasks() {
        while (nextDueMs() <= nowMs()) {
            tasks.pollFirst().action().run();
        }
    }

    void stop() {
        isStopped = true;
        while (!tasks.isEmpty()) {
            tasks.pollFirst().onStop().run();
        }
    }
}
