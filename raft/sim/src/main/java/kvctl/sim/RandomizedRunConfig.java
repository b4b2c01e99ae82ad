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
public record RandomizedRunConfig(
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

    /** Generates the random configuration of one simulation run. */
    public static RandomizedRunConfig generateRandom(int nodes, RandomGenerator random) {
        RandomConfigPicker choices = new RandomConfigPicker(random, MIN_ELECTION_TIMEOUT_MS);
        return new RandomizedRunConfig(
                nodes,
                choices.pickOneOf(3_000, 6_000, 15_000),
                LinkFaults.generateRandom(choices),
                generateLimits(choices),
                choices.pickOneOf(0, 100, 2_000),
                FaultRates.generateRandom(choices),
                choices.pickOneOf(2, 10, 30, 100),
                choices.pickZeroOrOneOf(10, 50),
                choices.pickOneOf(8, 30, 300));
    }

    /** Only the smallest snapshot chunks grow. Larger ones keep their size. */
    private static final int MAX_CHUNK_BYTES = 128;

    private static RaftConfig.Limits generateLimits(RandomConfigPicker choices) {
        int snapshotEntries = choices.pickOneOf(1, 3, 10, 50, 1_000_000);
        return new RaftConfig.Limits(
                choices.pickOneOf(1, 200, 4_000, 1 << 20),
                choices.pickOneOf(1, 2, 8, 64),
                choices.pickOneOf(1, 2_000, 1 << 20),
                choices.pickOneOf(500, 20_000, 1 << 20),
                choices.pickOneOf(1, 10, 1_000),
                choices.pickOneOf(1, 500, 1 << 20),
                snapshotEntries,
                choices.pickOneOf(300, 10_000, 16 << 20),
                Math.min(choices.pickOneOf(0, 1, 5, 20), snapshotEntries - 1),
                choices.pickOneOf(16, 200, 100_000),
                MAX_CHUNK_BYTES);
    }
}
