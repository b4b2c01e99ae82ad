package kvctl.raft;

/**
 * How current a replica's state is, as far as it can know. Times are of its own clock, which may run {@value
 * #CLOCK_DRIFT_PERCENT} % slower than others: that is the only thing that leases and ages ask of clocks (HAZARDS C6, C10).
 *
 * @param heardMs since it heard its leader, or as the leader since it asked what a majority has answered; -1: not since it
 *     was started
 * @param ageMs everything that was acknowledged so long ago is in the state; {@link Long#MAX_VALUE}: unknown
 * @param isWhole false: the state lacks what may have been read here before the node was started (HAZARDS C4)
 */
public record ReadFreshness(long heardMs, long ageMs, boolean isWhole) {
    /** By how much the rates of two nodes' clocks may differ. */
    public static final int CLOCK_DRIFT_PERCENT = 10;

    /** In place of a time. */
    static final long NEVER = Long.MIN_VALUE;

    /** The clocks count whole ms, at both ends. */
    private static final int ROUNDED_MS = 2;

    /** How long it may have been by the clock of any node, when this one has counted from {@code thenMs} to now. */
    static long longest(long thenMs, long nowMs) {
        return thenMs == NEVER ? Long.MAX_VALUE : (nowMs - thenMs) * 100 / (100 - CLOCK_DRIFT_PERCENT) + ROUNDED_MS;
    }
}
