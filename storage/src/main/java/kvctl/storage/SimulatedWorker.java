package kvctl.storage;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Executor;
import kvctl.storage.common.BackgroundTask;
import org.jspecify.annotations.Nullable;

/**
 * The background thread of a storage on a {@link MemoryDisk}. It runs its tasks on the caller's thread, in the steps and
 * at the moments that a {@link MemoryDisk.Scheduler} chooses. Without a scheduler, each task runs when the next one is
 * submitted.
 */
final class SimulatedWorker implements Executor {
    private final Deque<Runnable> tasks = new ArrayDeque<>();
    private MemoryDisk.@Nullable Scheduler scheduler;

    void setScheduler(MemoryDisk.Scheduler newScheduler) {
        scheduler = newScheduler;
    }

    boolean hasScheduler() {
        return scheduler != null;
    }

    @Override
    public void execute(Runnable task) {
        if (scheduler == null) {
            runTasks(Integer.MAX_VALUE);
        }
        tasks.addLast(task);
        if (scheduler != null) {
            scheduler.onTaskSubmitted();
        }
    }

    int taskCount() {
        return tasks.size();
    }

    /** Runs up to {@code maxCount} tasks to completion. */
    void runTasks(int maxCount) {
        for (int i = 0; i < maxCount && !tasks.isEmpty(); i++) {
            tasks.removeFirst().run();
        }
    }

    /** Runs the next step of the oldest task, if there is one. */
    void runNextStep() {
        if (tasks.peekFirst() instanceof BackgroundTask<?> task) {
            task.runNextStep();
            if (task.isDone()) {
                tasks.removeFirst();
            }
        } else {
            runTasks(1);
        }
    }

    /** Runs a step if the scheduler lets it overtake a lookup that the event loop is about to make. */
    void maybePreemptLookup() {
        if (scheduler != null && !tasks.isEmpty() && scheduler.preemptsLookup()) {
            runNextStep();
        }
    }

    void discardTasks() {
        tasks.clear();
    }
}
