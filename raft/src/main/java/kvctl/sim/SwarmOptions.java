package kvctl.sim;

import java.util.random.RandomGenerator;
import kvctl.raft.RaftConfig;

/**
 * The randomly generated configuration of one seed (swarm testing): the size and limits of the Raft group, the client
 * workload, and the faults that {@link ChaosInjector} injects.
 *
 * @param nodes the number of nodes
 * @param chaosMs the duration of fault injection, after which all faults are healed and the group must converge
 * @param links the per-message faults of every link
 * @param limits the limits of every replica
 * @param snapshotBytes the size of a snapshot
 * @param faults the rates of process, disk and partition faults
 * @param proposeMs the mean time between proposals, in virtual milliseconds
 * @param readMs the mean time between reads, or 0 for no reads
 * @param commandBytes the upper bound on the random payload of a command, which follows its 8-byte id
 */
public record SwarmOptions(
        int nodes,
        int chaosMs,
        LinkFaults links,
        RaftConfig.Limits limits,
        int snapshotBytes,
        FaultRates faults,
        int proposeMs,
        int readMs,
        int commandBytes) {
    /** The minimum election timeout. The maximum is twice as long. */
    static final int MIN_ELECTION_TIMEOUT_MS = 300;

    /** Generates the random configuration of a seed. */
    public static SwarmOptions generate(int nodes, RandomGenerator random) {
        SwarmRandom choices = new SwarmRandom(random, MIN_ELECTION_TIMEOUT_MS);
        return new SwarmOptions(
                nodes,
                choices.oneOf(3_000, 6_000, 15_000),
                LinkFaults.generate(choices),
                generateLimits(choices),
                choices.oneOf(0, 100, 2_000),
                FaultRates.generate(choices),
                choices.oneOf(2, 10, 30, 100),
                choices.zeroOrOneOf(10, 50),
                choices.oneOf(8, 30, 300));
    }

    private static RaftConfig.Limits generateLimits(SwarmRandom choices) {
        int snapshotEntries = choices.oneOf(1, 3, 10, 50, 1_000_000);
        return new RaftConfig.Limits(
                choices.oneOf(1, 200, 4_000, 1 << 20),
                choices.oneOf(1, 2, 8, 64),
                choices.oneOf(1, 2_000, 1 << 20),
                choices.oneOf(500, 20_000, 1 << 20),
                choices.oneOf(1, 10, 1_000),
                choices.oneOf(1, 500, 1 << 20),
                snapshotEntries,
                choices.oneOf(300, 10_000, 16 << 20),
                Math.min(choices.oneOf(0, 1, 5, 20), snapshotEntries - 1),
                choices.oneOf(16, 200, 100_000));
    }
}
