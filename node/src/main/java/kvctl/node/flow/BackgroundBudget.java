package kvctl.node.flow;

import java.util.function.LongSupplier;

/**
 * Limits the share of the event loop that background work takes from clients (HAZARDS A15). Migration, deletion,
 * snapshots, backups, verification and expiry run in short slices, and ask this class before each one.
 *
 * <ul>
 * <li>Without clients, every slice starts at once.
 * <li>With clients, the jobs take turns, and a slice starts only after the loop has been idle in proportion to its work.
 *     The clients' own work counts too, so the share shrinks as their load grows.
 * <li>If no slice has started for {@link #MAX_WAIT_MS}, all slices start at once for {@link #OPEN_MS}. Under overload, the
 *     jobs therefore still run for a fifth of the time.
 * <li>A job that falls behind the clients does not wait at all. See {@link JobProgressMonitor}.
 * </ul>
 *
 * <p>Only the node's event loop thread uses this class.
 */
public final class BackgroundBudget {
    /** The bytes that take about a millisecond to apply. With its headers, a slice fits a reused network buffer. */
    public static final int SLICE_BYTES = 240 << 10;

    /** The rows that take about as long, however small they are. */
    public static final int SLICE_ROWS = 256;

    static final long MAX_WAIT_MS = 100;
    static final long OPEN_MS = 25;

    /** The time after the last read or write at which a node counts as having no clients. */
    static final long CLIENT_IDLE_MS = 1_000;

    private static final long NS_PER_MS = 1_000_000;

    /** The idle time that the loop owes for its work, as a percentage of that work. */
    private static final long IDLE_PERCENT = 75;

    private final LongSupplier clientOperations;
    private final TurnQueue turns = new TurnQueue();
    private final JobProgressMonitor progress = new JobProgressMonitor();

    private long seenOperations;
    private long lastCheckMs = Long.MIN_VALUE / 2;
    private long lastClientMs = Long.MIN_VALUE / 2;

    /** The idle time that must pass before the next slice. */
    private long debtNs;

    private long waitStartMs;
    private boolean isTurnFree;
    private long openUntilMs = Long.MIN_VALUE;
    private long nowMs;

    /** Creates a budget, given a counter of the reads and writes that the node's replicas have served or applied. */
    public BackgroundBudget(LongSupplier clientOperations) {
        this.clientOperations = clientOperations;
    }

    /** Begins an iteration of the event loop, before its input is handled. */
    public void beginIteration(long idleNs, long newNowMs) {
        nowMs = newNowMs;
        progress.beginIteration(nowMs);
        // A little credit compensates for the resolution of the loop's timer.
        debtNs = Math.max(-NS_PER_MS, debtNs - idleNs);
        if (nowMs - lastCheckMs >= CLIENT_IDLE_MS / 10) {
            lastCheckMs = nowMs;
            long operations = clientOperations.getAsLong();
            lastClientMs = operations == seenOperations ? lastClientMs : nowMs;
            seenOperations = operations;
        }
        if (!turns.isEmpty() && nowMs - waitStartMs >= MAX_WAIT_MS) {
            openUntilMs = nowMs + OPEN_MS;
        }
        if (isOpen()) {
            turns.clear();
        }
        isTurnFree = debtNs <= 0;
        turns.beginIteration(isTurnFree);
    }

    /** Records the duration of an iteration, including its sync. */
    public void endIteration(long busyNs) {
        debtNs = Math.min(OPEN_MS * NS_PER_MS, debtNs + busyNs * IDLE_PERCENT / 100);
    }

    private boolean isOpen() {
        return nowMs < openUntilMs || !hasClients();
    }

    public boolean hasClients() {
        return nowMs - lastClientMs < CLIENT_IDLE_MS;
    }

    /**
     * Returns whether a job may run a slice now. Otherwise the job must ask again in each iteration.
     *
     * @param job a value that identifies the job
     */
    public boolean tryStartSlice(Object job) {
        if (isOpen() || progress.isLagging(job)) {
            return true;
        }
        waitStartMs = turns.isEmpty() ? nowMs : waitStartMs;
        if (!turns.tryTakeTurn(job, isTurnFree)) {
            return false;
        }
        isTurnFree = false;
        waitStartMs = nowMs;
        return true;
    }

    public JobProgressMonitor progress() {
        return progress;
    }

    public boolean hasWaitingJobs() {
        return !turns.isEmpty();
    }

    /** Returns the time at which the waiting jobs should ask again. */
    public long nextDeadlineMs() {
        return turns.isEmpty()
                ? Long.MAX_VALUE
                : Math.min(waitStartMs + MAX_WAIT_MS, nowMs + (debtNs + NS_PER_MS - 1) / NS_PER_MS);
    }
}
