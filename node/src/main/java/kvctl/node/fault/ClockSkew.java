package kvctl.node.fault;

/**
 * The cumulative effect of clock faults, as an immutable mapping from real time to skewed time:
 * {@code base + (real - since) * rate + jump}. Changing the rate does not make the clock jump.
 */
record ClockSkew(long sinceMs, long baseMs, int ratePermille, long jumpMs) {
    /** The identity mapping from real time to skewed time, for a clock without skew. */
    static final ClockSkew NONE = new ClockSkew(0, 0, 1000, 0);

    long toSkewedMs(long realMs) {
        return baseMs + (realMs - sinceMs) * ratePermille / 1000 + jumpMs;
    }

    /** Returns a skew that runs at the given rate from {@code realMs} onward and has the given total jump offset. */
    ClockSkew withRateAndJump(long realMs, int newRatePermille, long newJumpMs) {
        return new ClockSkew(realMs, toSkewedMs(realMs) - jumpMs, newRatePermille, newJumpMs);
    }
}
