package kvctl.raft;

/**
 * Describes how stale a replica's state may be, for reads with bounded staleness. Times are measured on the replica's
 * own clock, which may run up to {@value #MAX_CLOCK_DRIFT_PERCENT}% slower than other clocks. That bound is the only
 * assumption that leases and data ages make about clocks (HAZARDS C6, C10).
 *
 * @param sinceLeaderContactMs the time since the replica last heard from its leader or, on the leader, since the start
 *     of the last lease round that a quorum acknowledged; -1 if this has not happened since startup
 * @param ageMs the staleness bound: the state contains every write acknowledged at least this long ago;
 *     {@link Long#MAX_VALUE} if unknown
 * @param isFullyRestored false if the state may be missing data that was readable on this replica before the node
 *     restarted (HAZARDS C4)
 */
public record ReadFreshness(long sinceLeaderContactMs, long ageMs, boolean isFullyRestored) {
    /** The maximum assumed difference between the clock rates of any two nodes. */
    public static final int MAX_CLOCK_DRIFT_PERCENT = 10;

    /** The sentinel timestamp for something that has never happened, such as contact with a leader. */
    static final long NEVER = Long.MIN_VALUE;

    /**
     * The margin added to an elapsed time for rounding errors, because both ends of the interval are measured in whole
     * milliseconds.
     */
    private static final int ROUNDING_MARGIN_MS = 2;

    /**
     * Returns an upper bound on the time that any node's clock may have measured while the local clock advanced from
     * {@code thenMs} to {@code nowMs}.
     */
    static long maxElapsedOnAnyClockMs(long thenMs, long nowMs) {
        return thenMs == NEVER
                ? Long.MAX_VALUE
                : (nowMs - thenMs) * 100 / (100 - MAX_CLOCK_DRIFT_PERCENT) + ROUNDING_MARGIN_MS;
    }
}
