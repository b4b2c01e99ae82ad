package kvctl.sim;

/**
 * The rates at which {@link ChaosInjector} injects process, disk and partition faults for one seed. Per-message faults
 * are configured in {@link LinkFaults}. Each rate is the mean time between faults in virtual milliseconds, and 0
 * disables the fault.
 *
 * @param longMs the mean duration of long pauses and partitions, which is several election timeouts
 * @param crashMs rate of killing a process and restarting it later; its in-flight write is kept, lost or torn
 * @param powerCutMs rate of killing all processes at once
 * @param rollbackMs rate of crashes in which a disk loses durable writes; affects only a minority of nodes at a time
 * @param pauseMs rate of pausing a process, for up to several election timeouts
 * @param partitionMs rate of network partitions of various shapes
 * @param diskErrorMs rate of making one of the next writes to a disk fail
 * @param slowDiskMs rate of making a disk temporarily slow
 * @param clockDrift the maximum fraction by which a clock runs fast or slow
 * @param transferMs rate of requesting a leadership transfer to a random node
 */
public record FaultRates(
        int longMs,
        int crashMs,
        int powerCutMs,
        int rollbackMs,
        int pauseMs,
        int partitionMs,
        int diskErrorMs,
        int slowDiskMs,
        double clockDrift,
        int transferMs) {
    private static final double MAX_LEASE_SAFE_DRIFT = 0.05;

    /** Generates random fault rates for one simulation run. */
    public static FaultRates generateRandom(RandomConfigPicker random) {
        return new FaultRates(
                5 * random.electionTimeoutMs(),
                random.pickZeroOrOneOf(random.scaleToElectionTimeout(500, 1_000, 3_000)),
                random.pickZeroOrOneOf(random.scaleToElectionTimeout(4_000, 8_000)),
                random.random().nextInt(4) == 0 ? random.pickOneOf(random.scaleToElectionTimeout(1_000, 3_000)) : 0,
                random.pickZeroOrOneOf(random.scaleToElectionTimeout(1_000, 3_000)),
                random.pickZeroOrOneOf(random.scaleToElectionTimeout(400, 1_000, 3_000)),
                random.pickZeroOrOneOf(random.scaleToElectionTimeout(1_000, 4_000)),
                random.pickZeroOrOneOf(random.scaleToElectionTimeout(1_000, 4_000)),
                random.pickZeroOrRandomUpTo(0.1),
                random.pickZeroOrOneOf(random.scaleToElectionTimeout(300, 1_000, 3_000)));
    }

    /**
     * Returns true if leader leases are safe with this clock drift. Leases require that no clock runs more than 10%
     * faster than another (HAZARDS C6).
     */
    public boolean areLeasesSafe() {
        return clockDrift <= MAX_LEASE_SAFE_DRIFT;
    }
}
