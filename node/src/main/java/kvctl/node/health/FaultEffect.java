package kvctl.node.health;

import kvctl.protocol.Fault;

/** How far an injected fault keeps a link or a node from taking part in a majority, in increasing order. */
public enum FaultEffect {
    /** The fault does not affect timing, or the nodes report its effect themselves, as they do for a full disk. */
    NONE,
    /** Requests take longer, by far less than the default timeouts. */
    SLOWS,
    /** Whether requests and elections succeed depends on timeouts and on chance, so it cannot be predicted. */
    DISRUPTS,
    /** No message crosses the link. */
    BLOCKS;

    /** The id of the fault that slows down all clocks and links alike, so that it changes no outcome. */
    public static final String SLOW_MOTION_ID = "slow";

    private static final int MAX_HARMLESS_DELAY_MS = 50;
    private static final int MAX_HARMLESS_LOSS = Fault.CERTAIN / 20;
    private static final int MIN_HARMLESS_BYTES_PER_S = 1 << 20;
    private static final int MIN_HARMLESS_CLOCK_PERMILLE = 500;
    private static final int MAX_HARMLESS_CLOCK_PERMILLE = 2_000;

    /** Returns the effect of a rule. A kind that is not listed here disrupts, so that nothing is promised about it. */
    public static FaultEffect of(Fault rule) {
        if (rule instanceof Fault.Cut
                || rule instanceof Fault.Clog
                || rule instanceof Fault.Drop drop && drop.chance() == Fault.CERTAIN) {
            return BLOCKS;
        }
        if (rule instanceof Fault.FullDisk || rule instanceof Fault.Duplicate) {
            return NONE;
        }
        boolean isHarmless =
                rule instanceof Fault.Delay delay && delay.delayMs() + delay.jitterMs() <= MAX_HARMLESS_DELAY_MS
                        || rule instanceof Fault.Reorder reorder && reorder.withinMs() <= MAX_HARMLESS_DELAY_MS
                        || rule instanceof Fault.SlowDisk disk && disk.syncMs() <= MAX_HARMLESS_DELAY_MS
                        || rule instanceof Fault.Drop drop && drop.chance() <= MAX_HARMLESS_LOSS
                        || rule instanceof Fault.Throttle throttle && throttle.bytesPerS() >= MIN_HARMLESS_BYTES_PER_S
                        || rule instanceof Fault.ClockJump jump && jump.offsetMs() >= 0
                        || rule instanceof Fault.ClockRate rate
                                && rate.permille() >= MIN_HARMLESS_CLOCK_PERMILLE
                                && rate.permille() <= MAX_HARMLESS_CLOCK_PERMILLE;
        return isHarmless ? SLOWS : DISRUPTS;
    }

    public boolean isAtLeast(FaultEffect other) {
        return compareTo(other) >= 0;
    }

    FaultEffect max(FaultEffect other) {
        return isAtLeast(other) ? this : other;
    }
}
