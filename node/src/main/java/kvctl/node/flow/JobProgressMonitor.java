package kvctl.node.flow;

import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Makes every background job finish although clients keep adding to its work (HAZARDS A15). Each job reports the work
 * that it has done and the work that has arrived. A job is lagging if it works less than twice as fast as work arrives:
 *
 * <ol>
 * <li>After one such second, it no longer waits for the {@link BackgroundBudget}.
 * <li>After another, the writes that feed it are limited to a rate at which it works three times as fast.
 * <li>If even the lowest rate does not help, the writers are not the cause, and their limit is lifted.
 * </ol>
 *
 * <p>A job that stops reporting is forgotten. Only the node's event loop thread uses this class.
 */
public final class JobProgressMonitor {
    static final long WINDOW_MS = 1_000;

    /** The limit never reduces the writers' rate by more than this factor. */
    static final int MAX_SLOWDOWN = 16;

    private static final double MIN_SPEED_RATIO = 2;
    private static final double TARGET_SPEED_RATIO = 3;
    private static final double MIN_BYTES_PER_MS = 16;

    /** The writes that were admitted before the limit may fill a narrow link for as long as a request's usual timeout. */
    static final int MAX_WINDOWS_AT_LOWEST_RATE = 15;

    /** The time after which a job that stops reporting is forgotten. A piece may take seconds on a full link. */
    static final long MAX_SILENCE_MS = 5_000;

    /** The time for which an unused allowance is kept. */
    private static final long MAX_BURST_MS = 20;

    /** The writes that add to a job's work. */
    public record Writers(int groupId, int shardId) {
        private static final int ALL_SHARDS = -1;

        public static Writers ofGroup(int groupId) {
            return new Writers(groupId, ALL_SHARDS);
        }

        boolean contains(Writers other) {
            return groupId == other.groupId && (shardId == ALL_SHARDS || shardId == other.shardId);
        }
    }

    /**
     * A slice of a job.
     *
     * @param phase a number that changes whenever the job starts to count its work in another unit
     * @param done the work in this slice
     * @param total a counter that grows with the work that arrives
     */
    public record Progress(int phase, long done, long total) {}

    private static final class Job {
        @Nullable
        Writers writers;

        long reportedMs;
        long reportIntervalMs;
        int phase = -1;
        long totalWork;
        long windowStartMs;
        long doneInWindow;
        long addedInWindow;
        long admittedBytesInWindow;
        boolean isLagging;

        /** The writers' limit, or 0 if they have none. */
        double bytesPerMs;

        double lowestBytesPerMs;
        double allowanceBytes;
        int windowsAtLowestRate;

        boolean isFedBy(Writers write) {
            return writers != null && writers.contains(write);
        }

        /** A job that limits writers is forgotten sooner, so that they regain their speed once it has ended. */
        boolean hasEnded(long nowMs) {
            return nowMs - reportedMs > (bytesPerMs > 0 ? WINDOW_MS + 2 * reportIntervalMs : MAX_SILENCE_MS);
        }

        void endWindow(long nowMs) {
            double speedRatio = addedInWindow > 0 ? (double) doneInWindow / addedInWindow : Double.MAX_VALUE;
            double admittedPerMs = (double) admittedBytesInWindow / (nowMs - windowStartMs);
            boolean isBehind = speedRatio < MIN_SPEED_RATIO;
            if (bytesPerMs == 0) {
                lowestBytesPerMs = Math.max(MIN_BYTES_PER_MS, admittedPerMs / MAX_SLOWDOWN);
            } else if (isBehind && bytesPerMs <= lowestBytesPerMs) {
                windowsAtLowestRate++;
            } else if (!isBehind) {
                windowsAtLowestRate = 0;
            }
            // Writers that use less than half of their allowance are not held back by it.
            boolean needsLimit = isLagging && isBehind || bytesPerMs > 0 && admittedPerMs > bytesPerMs / 2;
            if (needsLimit && writers != null && windowsAtLowestRate < MAX_WINDOWS_AT_LOWEST_RATE) {
                double factor = Math.max(0.25, Math.min(2, speedRatio / TARGET_SPEED_RATIO));
                bytesPerMs = Math.max(lowestBytesPerMs, admittedPerMs * factor);
            } else {
                bytesPerMs = 0;
                allowanceBytes = 0;
            }
            isLagging |= isBehind;
            startWindow(nowMs);
        }

        void startWindow(long nowMs) {
            windowStartMs = nowMs;
            doneInWindow = 0;
            addedInWindow = 0;
            admittedBytesInWindow = 0;
        }
    }

    private final Map<Object, Job> jobs = new LinkedHashMap<>();
    private long nowMs;

    void beginIteration(long newNowMs) {
        long elapsedMs = Math.max(0, newNowMs - nowMs);
        nowMs = newNowMs;
        if (jobs.isEmpty()) {
            return;
        }
        jobs.values().removeIf(job -> job.hasEnded(nowMs));
        for (Job job : jobs.values()) {
            long burstMs = Math.max(MAX_BURST_MS, elapsedMs);
            job.allowanceBytes = Math.min(job.bytesPerMs * burstMs, job.allowanceBytes + job.bytesPerMs * elapsedMs);
        }
    }

    /**
     * Records a slice of a job.
     *
     * @param id the value that identifies the job to the budget
     * @param writers the writes that may be slowed for the job, or null if there are none on this node
     */
    public void report(Object id, Progress progress, @Nullable Writers writers) {
        Job job = jobs.computeIfAbsent(id, newId -> new Job());
        if (job.phase != progress.phase) {
            job.phase = progress.phase;
            job.startWindow(nowMs);
        } else {
            job.doneInWindow += progress.done;
            job.addedInWindow += progress.total - job.totalWork;
            job.reportIntervalMs = nowMs - job.reportedMs;
        }
        job.writers = writers;
        job.reportedMs = nowMs;
        job.totalWork = progress.total;
        if (nowMs - job.windowStartMs >= WINDOW_MS) {
            job.endWindow(nowMs);
        }
    }

    /** Returns whether a job has fallen behind the work that arrives. It keeps this state until it ends. */
    public boolean isLagging(Object id) {
        Job job = jobs.get(id);
        return job != null && job.isLagging;
    }

    /** Returns whether a write may start, and if so counts it against the limits of the jobs that it feeds. */
    boolean tryAdmitWrite(Writers write, long bytes) {
        if (jobs.isEmpty()) {
            return true;
        }
        for (Job job : jobs.values()) {
            if (job.bytesPerMs > 0 && job.allowanceBytes <= 0 && job.isFedBy(write)) {
                return false;
            }
        }
        for (Job job : jobs.values()) {
            if (job.isFedBy(write)) {
                job.admittedBytesInWindow += bytes;
                job.allowanceBytes -= job.bytesPerMs > 0 ? bytes : 0;
            }
        }
        return true;
    }
}
