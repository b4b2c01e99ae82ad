package kvctl.node.core;

import java.util.function.LongUnaryOperator;

/**
 * The monotonic clock for Raft timers, in milliseconds. A pause of the process (SIGSTOP, system suspend or a long
 * garbage collection) advances it by only {@value #MAX_STEP_MS} ms. As a result, messages that are waiting in the
 * sockets are received before a timer fires, and nodes that were paused together do not all start elections (HAZARDS
 * C9).
 *
 * <p>Injected faults may skew this clock (C8). Only leases and staleness bounds depend on real elapsed time, so the
 * uncounted time is reported to them separately (C7). Not thread-safe.
 */
public final class RaftTimerClock {
    public static final long MAX_STEP_MS = 200;

    /**
     * The drift between the wall clock and the monotonic clock that is ignored. Wall clocks are corrected in smaller
     * steps than this, and the wall clock is read slightly later than the monotonic one.
     */
    static final long DRIFT_TOLERANCE_MS = 10;

    private final LongUnaryOperator skew;
    private long lastRealMs;
    private long skippedMs;
    private long wallOffsetMs;
    private long unreportedMs;

    /**
     * Creates a replica clock that starts at the given monotonic time.
     *
     * @param wallMs the wall-clock time at {@code realMs}
     * @param skew maps real time to the time that an injected clock fault makes the node see
     */
    public RaftTimerClock(long realMs, long wallMs, LongUnaryOperator skew) {
        this.skew = skew;
        lastRealMs = skew.applyAsLong(realMs);
        wallOffsetMs = wallMs - realMs;
    }

    /**
     * Advances the replica clock and returns its current time in milliseconds.
     *
     * @param realMs the monotonic time of the process
     * @param sleptMs how much of the time since the last call was intentional sleep
     */
    public long advanceAndGetMs(long realMs, long sleptMs) {
        long skewedMs = skew.applyAsLong(realMs);
        long stepMs = skewedMs - lastRealMs;
        // The clock never goes backwards, because that would delay all pending timers by the same amount.
        long uncountedMs = stepMs < 0 ? stepMs : Math.max(0, stepMs - sleptMs - MAX_STEP_MS);
        skippedMs += uncountedMs;
        unreportedMs += Math.abs(uncountedMs);
        lastRealMs = skewedMs;
        return skewedMs - skippedMs;
    }

    /**
     * Detects uncounted time by comparing the monotonic clock with the wall clock. The monotonic clock stops while the
     * machine is suspended, whereas the wall clock is corrected afterwards.
     */
    public void checkWallClockDrift(long realMs, long wallMs) {
        long driftMs = wallMs - realMs - wallOffsetMs;
        if (Math.abs(driftMs) > DRIFT_TOLERANCE_MS) {
            wallOffsetMs += driftMs;
            unreportedMs += Math.abs(driftMs);
        }
    }

    /**
     * Returns the time that has passed, or may have passed, since the last call without being counted by {@link #advanceAndGetMs},
     * and resets that amount to zero.
     */
    public long getAndResetSkippedMs() {
        long result = unreportedMs;
        unreportedMs = 0;
        return result;
    }
}
