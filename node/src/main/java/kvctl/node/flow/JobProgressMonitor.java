package kvctl.node.flow;

import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Makes every background job finish although clients keep adding to its work (HAZARDS A15). Each job reports the
 * position that its receiver has confirmed, and the work that has arrived. A job is lagging if it works less than twice as fast as work arrives:
 *
 * <ol>
 * <li>After one such second, it no longer waits for the {@link BackgroundBudget}.
 * <li>After another, the writes that feed it are limited to a rate at which it works three times as fast.
 * <li>If even the lowest rate does not help, the writers are not the cause, and their limit is lifted.
 * </ol>
 *
 * <p>Only a report that advances the confirmed position counts, so repeated pieces are no progress. A job that stops
 * advancing is forgotten, which releases its writers (HAZARDS A18). Only the node's event loop thread uses this class.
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

    /** The time after which a job that stops advancing is forgotten. A piece may take seconds on a full link. */
    static final long MAX_SILENCE_MS = 5_000;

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
     * The state of a job.
     *
     * @param phase a number that increases whenever the job starts to count its work in another unit
     * @param confirmed the position in the phase's work up to which the receiver has confirmed it
     * @param total a counter that grows with the work that arrives
     */
    public record Progress(int phase, long confirmed, long total) {}

    private static final class Job {
        @Nullable
        Writers writers;

        long advancedMs;
        long advanceIntervalMs;
        Progress progress = new Progress(-1, 0, 0);
        long windowStartMs;
        long doneInWindow;
        long addedInWindow;
        long admittedBytesInWindow;
        boolean isLagging;

        /** The writers' limit, or 0 if they have none. */
        double bytesPerMs;

        double lowestBytesPerMs;
        final WriteAllowance allowance = new WriteAllowance();
        int windowsAtLowestRate;

        boolean isFedBy(Writers write) {
            return writers != null && writers.contains(write);
        }

        /** A job that limits writers is forgotten sooner, so that they regain their speed once it has ended. */
        boolean hasEnded(long nowMs) {
            return nowMs - advancedMs > (bytesPerMs > 0 ? WINDOW_MS + 2 * advanceIntervalMs : MAX_SILENCE_MS);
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
                allowance.clear();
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
            job.allowance.refill(job.bytesPerMs, elapsedMs);
        }
    }

    /**
     * Records the state of a job, unless its receiver has confirmed nothing new.
     *
     * @param id the value that identifies the job to the budget
     * @param writers the writes that may be slowed for the job, or null if there are none on this node
     */
    public void report(Object id, Progress progress, @Nullable Writers writers) {
        Job job = jobs.computeIfAbsent(id, newId -> new Job());
        Progress previous = job.progress;
        if (progress.phase > previous.phase) {
            job.startWindow(nowMs);
        } else if (progress.phase == previous.phase && progress.confirmed > previous.confirmed) {
            job.doneInWindow += progress.confirmed - previous.confirmed;
            job.addedInWindow += progress.total - previous.total;
            job.advanceIntervalMs = nowMs - job.advancedMs;
        } else {
            return;
        }
        if (job.writers == null && writers != null) {
            job.startWindow(nowMs); // A limit is based on the writers' rate, which this window has not measured.
        }
        job.writers = writers;
        job.advancedMs = nowMs;
        job.progress = progress;
        if (nowMs - job.windowStartMs >= WINDOW_MS) {
            job.endWindow(nowMs);
        }
    }

    /** Forgets a job that must neither take more than its share of the event loop nor slow its writers. */
    public void forget(Object id) {
        jobs.remove(id);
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
            if (job.bytesPerMs > 0 && job.isFedBy(write) && !job.allowance.permits(bytes)) {
                return false;
            }
        }
        for (Job job : jobs.values()) {
            if (job.isFedBy(write)) {
                job.admittedBytesInWindow += bytes;
                if (job.bytesPerMs > 0) {
                    job.allowance.charge(bytes);
                }
            }
        }
        return true;
    }
}
