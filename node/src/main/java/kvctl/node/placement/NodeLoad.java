package kvctl.node.placement;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import kvctl.node.control.ControlMessage.FullLink;
import kvctl.storage.Storage;

/**
 * A node's measurements of itself, which explain why it responds slowly: its disk, its own work, or CPU starvation.
 * Only the node's event loop thread uses this class.
 */
public final class NodeLoad {
    /** The reported times of the disk are medians of this many samples, so that a single stall does not count. */
    private static final int DISK_SAMPLES = 5;

    private static final int PERIOD_MS = 2_000;

    /** A node stays busy for this long, which covers the latencies that were measured under its load. */
    private static final int BUSY_HOLD_MS = 10_000;

    private static final int MIN_BUSY_PERCENT = 50;

    private static final int MIN_STARVED_PERCENT = 20;

    private static final class BusyLink {
        long remainingMs;

        /** The longest recent transmission time. It decays slowly, because the latencies that it explains are older. */
        long transmissionMs;
    }

    /** The most recent times of one kind of disk operation. The loop adds one per sync, so this allocates nothing. */
    private static final class DiskTimes {
        private final int[] samplesMs = new int[DISK_SAMPLES];
        private long count;

        void add(long ms) {
            samplesMs[(int) (count++ % DISK_SAMPLES)] = (int) Math.min(Integer.MAX_VALUE, Math.max(0, ms));
        }

        int medianMs() {
            int[] sorted = Arrays.copyOf(samplesMs, (int) Math.min(count, DISK_SAMPLES));
            Arrays.sort(sorted);
            return count == 0 ? 0 : sorted[sorted.length / 2];
        }
    }

    private final Storage storage;
    private final Map<Integer, BusyLink> busyLinks = new TreeMap<>();
    private final DiskTimes syncTimes = new DiskTimes();
    private final DiskTimes readTimes = new DiskTimes();
    private long lastSyncMs = Long.MIN_VALUE / 2;
    private boolean isSyncRequested;
    private long periodMs;
    private long workMs;
    private long lateMs;

    private long remainingBusyMs;
    private boolean isStarved;

    public NodeLoad(Storage storage) {
        this.storage = storage;
    }

    /** Records how long a sync has taken. */
    public void recordSync(long durationMs, long nowMs) {
        syncTimes.add(durationMs);
        lastSyncMs = nowMs;
        isSyncRequested = false;
    }

    /** Records how long the reads of the tables have taken since the previous call, on any thread. */
    void sampleReads() {
        storage.readTimer().takeSampleMs().ifPresent(readTimes::add);
    }

    public int syncMs() {
        return syncTimes.medianMs();
    }

    /** Returns the time that the disk adds to a request, which is that of a sync or a read, whichever is longer. */
    int diskMs() {
        return Math.max(syncMs(), readTimes.medianMs());
    }

    /** Measures a read, and a sync if the last one is older than {@code maxAgeMs}. A follower may have neither to do. */
    void probeDisk(long maxAgeMs, long nowMs) {
        requestSync(maxAgeMs, nowMs);
        storage.startProbeRead();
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
            ageBusyLinks();
            periodMs = 0;
            workMs = 0;
            lateMs = 0;
        }
    }

    private void ageBusyLinks() {
        for (BusyLink link : busyLinks.values()) {
            link.remainingMs -= periodMs;
            link.transmissionMs -= link.transmissionMs / 4;
        }
        busyLinks.values().removeIf(link -> link.remainingMs <= 0);
    }

    /** Records that the node's own traffic fills the link to a peer for the given time, so that this delay is no fault. */
    public void markBusy(int nodeId, long ms) {
        BusyLink link = busyLinks.computeIfAbsent(nodeId, id -> new BusyLink());
        link.remainingMs = Math.max(link.remainingMs, 2 * (PERIOD_MS + ms));
        link.transmissionMs = Math.max(link.transmissionMs, ms);
    }

    /** Returns whether the event loop or any link is busy. */
    public boolean isBusy() {
        return isLoopBusy() || !busyLinks.isEmpty();
    }

    /** Returns whether the event loop or the link to a peer is busy. */
    public boolean isBusy(int nodeId) {
        return isLoopBusy() || busyLinks.containsKey(nodeId);
    }

    public boolean isLoopBusy() {
        return remainingBusyMs > 0;
    }

    List<FullLink> fullLinks() {
        return busyLinks.entrySet().stream()
                .map(link ->
                        new FullLink(link.getKey(), (int) Math.min(Integer.MAX_VALUE, link.getValue().transmissionMs)))
                .toList();
    }

    boolean isStarved() {
        return isStarved;
    }
}
