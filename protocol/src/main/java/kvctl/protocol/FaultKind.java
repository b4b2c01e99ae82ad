package kvctl.protocol;

/** The kinds of {@link Fault}. Tests and the simulator enumerate them. */
public enum FaultKind {
    CUT(Fault.Cut.class, Hello.OLDEST_VERSION),
    DELAY(Fault.Delay.class, Hello.OLDEST_VERSION),
    DROP(Fault.Drop.class, Hello.OLDEST_VERSION),
    DUPLICATE(Fault.Duplicate.class, Hello.OLDEST_VERSION),
    REORDER(Fault.Reorder.class, Hello.OLDEST_VERSION),
    CLOG(Fault.Clog.class, Hello.OLDEST_VERSION),
    THROTTLE(Fault.Throttle.class, Hello.OLDEST_VERSION),
    SLOW_DISK(Fault.SlowDisk.class, Hello.OLDEST_VERSION),
    FULL_DISK(Fault.FullDisk.class, Hello.OLDEST_VERSION),
    FAILING_DISK(Fault.FailingDisk.class, Hello.OLDEST_VERSION),
    CLOCK_JUMP(Fault.ClockJump.class, Hello.OLDEST_VERSION),
    CLOCK_RATE(Fault.ClockRate.class, Hello.OLDEST_VERSION),
    SLOW_READS(Fault.SlowReads.class, Feature.SLOW_READ_FAULTS.version());

    private static final FaultKind[] VALUES = values();

    private final Class<? extends Fault> type;
    private final int leastVersion;

    FaultKind(Class<? extends Fault> type, int leastVersion) {
        this.type = type;
        this.leastVersion = leastVersion;
    }

    public static FaultKind of(Fault fault) {
        for (FaultKind kind : VALUES) {
            if (kind.type == fault.getClass()) {
                return kind;
            }
        }
        throw new IllegalArgumentException("FaultKind has no constant for " + fault.getClass());
    }

    /** Returns the protocol version that a node needs to decode a rule of this kind. */
    public int leastVersion() {
        return leastVersion;
    }
}
