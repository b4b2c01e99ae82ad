package kvctl.client;

import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The client's only scheduler. It shares the transport's single timer between the check of all calls, which
 * allocates nothing, and the delayed tasks of locks. Only the transport's event loop uses this class, except that any
 * thread may read the clock.
 */
final class TaskScheduler {
    /** A scheduled task. The sequence number orders tasks that are due at the same time. */
    record Task(long dueMs, long sequence, Runnable action, Runnable onStop) implements Comparable<Task> {
        @Override
        public int compareTo(Task other) {
            return dueMs == other.dueMs ? Long.compare(sequence, other.sequence) : Long.compare(dueMs, other.dueMs);
        }
    }

    private final Transport transport;
    private final TreeSet<Task> tasks = new TreeSet<>();
    private long nextCheckMs = Long.MAX_VALUE;

    /** The time for which the transport's timer is set. */
    private long timerMs = Long.MAX_VALUE;

    private long nextSequence;
    private boolean isStopped;

    TaskScheduler(Transport transport) {
        this.transport = transport;
    }

    /** Starts the transport. {@code check} runs at the times that {@link #checkNoLaterThan} requests. */
    void start(Runnable check, Consumer<Throwable> onFailure) {
        transport.start(() -> onTimer(check), failure -> {
            onFailure.accept(failure);
            stopTasks();
        });
    }

    /** Requests a check at or before a time on the transport's clock. Each check must request the next one. */
    void checkNoLaterThan(long atMs) {
        if (atMs < nextCheckMs) {
            nextCheckMs = atMs;
            updateTimer();
        }
    }

    long nextCheckMs() {
        return nextCheckMs;
    }

    /** Returns the time on the tasks' clock, which keeps running during TLS handshakes, as a lock's TTL does. */
    long nowMs() {
        return transport instanceof SocketTransport socket ? socket.elapsedMs() : transport.nowMs();
    }

    /**
     * Schedules an action to run at or shortly after {@code dueMs}, on the clock of {@link #nowMs}.
     *
     * @param onStop runs instead of the action if the transport stops first, or has already stopped
     */
    Task schedule(long dueMs, Runnable action, Runnable onStop) {
        Task task = new Task(dueMs, nextSequence++, action, onStop);
        if (isStopped) {
            onStop.run();
        } else {
            tasks.add(task);
            updateTimer();
        }
        return task;
    }

    void cancel(@Nullable Task task) {
        if (task != null) {
            tasks.remove(task);
        }
    }

    private void onTimer(Runnable check) {
        timerMs = Long.MAX_VALUE;
        if (nextCheckMs <= transport.nowMs()) {
            nextCheckMs = Long.MAX_VALUE;
            check.run();
        }
        while (!tasks.isEmpty() && tasks.first().dueMs() <= nowMs()) {
            tasks.pollFirst().action().run();
        }
        updateTimer();
    }

    private void updateTimer() {
        long lagMs = transport instanceof SocketTransport socket ? socket.handshakeMs() : 0;
        long nextMs = tasks.isEmpty()
                ? nextCheckMs
                : Math.min(nextCheckMs, tasks.first().dueMs() - lagMs);
        if (nextMs < timerMs) {
            timerMs = nextMs;
            transport.wakeAt(nextMs);
        }
    }

    /** Stops the transport and the remaining tasks. */
    void stop() {
        transport.stop();
        stopTasks();
    }

    private void stopTasks() {
        isStopped = true;
        while (!tasks.isEmpty()) {
            tasks.pollFirst().onStop().run();
        }
    }
}
