package kvctl.node.placement;

import java.util.ArrayDeque;

/**
 * A node's measurements of itself, which explain why it responds slowly: its disk, its own work, or CPU starvation.
 * Only the node's event loop thread uses this class.
 */
public final class NodeLoad {
    /** The reported time per sync is the median of this many syncs, so that a single stall does not count. */
    private static final int SYNC_SAMPLES = 5;

    private static final int PERIOD_MS = 2_000;

    /** A node stays busy for this long, which covers the latencies that were measured under its load. */
    private static final int BUSY_HOLD_MS = 10_000;

    private static final int MIN_BUSY_PERCENT = 50;

    private static final int MIN_STARVED_PERCENT = 20;

    private final ArrayDeque<Integer> syncTimesMs = new ArrayDeque<>();
    private long lastSyncMs = Long.MIN_VALUE / 2;
    private boolean isSyncRequested;
    private long periodMs;
    private long workMs;
    private long lateMs;

    private long remainingBusyMs;
    private boolean isStarved;

    /** Records how long a sync has taken. */
    public void recordSync(long durationMs, long nowMs) {
        if (syncTimesMs.size() == SYNC_SAMPLES) {
            syncTimesMs.removeFirst();
        }
        syncTimesMs.addLast((int) Math.min(Integer.MAX_VALUE, Math.max(0, durationMs)));
        lastSyncMs = nowMs;
        isSyncRequested = false;
    }

    public int syncMs() {
        return syncTimesMs.stream()
                .sorted()
                .skip(syncTimesMs.size() / 2)
                .findFirst()
                .orElse(0);
    }

    /** Requests a sync if the last one is older than {@code maxAgeMs}, so that an idle disk is measured too. */
    public void requestSync(long maxAgeMs, long nowMs) {
        isSyncRequested |= nowMs - lastSyncMs >= maxAgeMs;
    }

    /** Returns whether this iteration must sync even if it has nothing to save. */
    public boolean isSyncRequested() {
        return isSyncRequested;
    }

    /**
     * Records one iteration of the event loop, in real time.
     *
     * @param elapsedMs the time since the previous iteration ended
     * @param iterationWorkMs the time that the iteration took, without its sync
     * @param iterationLateMs how much later than planned the iteration began
     */
    public void recordIteration(long elapsedMs, long iterationWorkMs, long iterationLateMs) {
        periodMs += elapsedMs;
        workMs += iterationWorkMs;
        lateMs += iterationLateMs;

        if (periodMs >= PERIOD_MS) {
            boolean wasBusy = 100 * workMs >= MIN_BUSY_PERCENT * periodMs;
            remainingBusyMs = wasBusy ? BUSY_HOLD_MS : Math.max(0, remainingBusyMs - periodMs);
            isStarved = 100 * lateMs >= MIN_STARVED_PERCENT * periodMs;
            periodMs = 0;
            workMs = 0;
            lateMs = 0;
        }
    }

    /** Records that the node's own copies fill a link for the given time, so that the delay of its messages is no fault. */
    public void markBusy(int nodeId, long ms) {
        remainingBusyMs = Math.max(remainingBusyMs, 2 * (PERIOD_MS + ms));
    }

    public boolean isBusy() {
        return remainingBusyMs > 0;
    }

    boolean isStarved() {
        return isStarved;
    }
}
