package kvctl.cli.verify.program;

import java.util.function.BooleanSupplier;
import kvctl.cluster.view.Poll;

/**
 * Limits how often the search starts a cluster. Clusters start one at a time, and each start is followed by a gap in
 * proportion to its duration. Fewer clusters therefore run at once if the program is expensive to start or the machine
 * is busy. Thread-safe.
 */
final class StartThrottle {
    /** The length of the gap as a multiple of the start's duration. */
    private static final int GAP_FACTOR = 2;

    private static final long POLL_INTERVAL_MS = 100;

    private boolean isStarting;
    private long startNs;
    private long nextStartNs = System.nanoTime();

    /**
     * Waits until the caller may start a cluster, after which it must call {@link #finishStart}.
     *
     * @return false if the wait was cancelled
     */
    boolean awaitTurn(BooleanSupplier isCancelled) {
        while (!isCancelled.getAsBoolean() && !Thread.currentThread().isInterrupted()) {
            if (Poll.until(POLL_INTERVAL_MS, POLL_INTERVAL_MS, this::tryBeginStart)) {
                return true;
            }
        }
        return false;
    }

    private synchronized boolean tryBeginStart() {
        if (isStarting || System.nanoTime() - nextStartNs < 0) {
            return false;
        }
        isStarting = true;
        startNs = System.nanoTime();
        return true;
    }

    synchronized void finishStart() {
        isStarting = false;
        nextStartNs = System.nanoTime() + GAP_FACTOR * (System.nanoTime() - startNs);
    }
}
