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
public record Swarm(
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
    static final int ELECTION_MS = 300;

    /** Generates the random configuration of a seed. */
    public static Swarm draw(int nodes, RandomGenerator random) {
        SwarmRandom dice = new SwarmRandom(random, ELECTION_MS);
        return new Swarm(
                nodes,
                dice.oneOf(3_000, 6_000, 15_000),
                LinkFaults.draw(dice),
                limits(dice),
                dice.oneOf(0, 100, 2_000),
                FaultRates.draw(dice),
                dice.oneOf(2, 10, 30, 100),
                dice.maybeOneOf(10, 50),
                dice.oneOf(8, 30, 300));
    }

    private static RaftConfig.Limits limits(SwarmRandom dice) {
        int snapshotEntries = dice.oneOf(1, 3, 10, 50, 1_000_000);
        return new RaftConfig.Limits(
                dice.oneOf(1, 200, 4_000, 1 << 20),
                dice.oneOf(1, 2, 8, 64),
                dice.oneOf(1, 2_000, 1 << 20),
                dice.oneOf(500, 20_000, 1 << 20),
                dice.oneOf(1, 10, 1_000),
                dice.oneOf(1, 500, 1 << 20),
                snapshotEntries,
                dice.oneOf(300, 10_000, 16 << 20),
                Math.min(dice.oneOf(0, 1, 5, 20), snapshotEntries - 1),
                dice.oneOf(16, 200, 100_000));
    }
}
