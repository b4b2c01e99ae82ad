package kvctl.node.flow;

import java.util.ArrayDeque;

/**
 * A FIFO queue of the jobs that wait for a shared resource. A job keeps its place by asking again in each iteration of the
 * event loop, so one that has ended needs no removal.
 */
final class TurnQueue {
    private final ArrayDeque<Object> waiting = new ArrayDeque<>();
    private boolean isTurnOffered;

    /** Begins an iteration. A job that has not used its turn in the previous one loses it. */
    void beginIteration(boolean isResourceFree) {
        if (isTurnOffered) {
            waiting.poll();
        }
        isTurnOffered = isResourceFree && !waiting.isEmpty();
    }

    /** Returns whether it is the turn of the job that the given value identifies, and otherwise queues the job. */
    boolean tryTakeTurn(Object job, boolean isResourceFree) {
        if (!waiting.contains(job)) {
            waiting.add(job);
        }
        if (!isResourceFree || !job.equals(waiting.peek())) {
            return false;
        }
        waiting.remove();
        isTurnOffered = false;
        return true;
    }

    boolean isEmpty() {
        return waiting.isEmpty();
    }

    void clear() {
        waiting.clear();
        isTurnOffered = false;
    }
}
