package kvctl.node.fault;

/**
 * The cumulative effect of clock faults, as an immutable mapping from real time to skewed time:
 * {@code base + (real - since) * rate + jump}. Changing the rate does not make the clock jump.
 */
record Skew(long sinceMs, long baseMs, int permille, long jumpMs) {
    /** The mapping for a clock without skew. */
    static final Skew NONE = new Skew(0, 0, 1000, 0);

    long at(long realMs) {
        return baseMs + (realMs - sinceMs) * permille / 1000 + jumpMs;
    }

    /** Returns a skew that runs at the given rate from {@code realMs} onward and has the given total jump offset. */
    Skew change(long realMs, int newPermille, long newJumpMs) {
        return new Skew(realMs, at(realMs) - jumpMs, newPermille, newJumpMs);
    }
}
