package kvctl.raft;

import java.util.random.RandomGenerator;

/**
 * Chooses the randomized election timeout, which is how long a replica waits for a leader before it starts an election
 * (paper §5.2).
 */
public interface ElectionTimeoutSource {
    /** Returns an election timeout from {@code minMs} (inclusive) to {@code maxMs} (exclusive). */
    int nextTimeoutMs(int minMs, int maxMs);

    /**
     * Discards any cached random value so that the next timeout is independent of the previous ones. Called when the
     * election timeout expires or the replica sees a new leader.
     */
    default void rerandomize() {}

    /**
     * Returns an election timeout source that gives all replicas of a node the same timeout until it is re-randomized.
     * Groups that lose their leader together therefore elect the same node again. This saves CPU when all nodes share a
     * machine: a single node that leads all groups needs half the CPU time of several leaders, because each event-loop
     * iteration handles a larger batch.
     */
    static ElectionTimeoutSource createSharedByReplicas(RandomGenerator random) {
        return new ElectionTimeoutSource() {
            private double fraction = random.nextDouble();

            @Override
            public int nextTimeoutMs(int minMs, int maxMs) {
                return minMs + (int) (fraction * (maxMs - minMs));
            }

            @Override
            public void rerandomize() {
                fraction = random.nextDouble();
            }
        };
    }

    /**
     * Returns a source with which one replica of a new group campaigns almost at once. Its timeout doubles until it
     * reaches the usual one, because the peers may not have created their replicas yet.
     *
     * @param electionMs the minimum timeout of a group that has had an election; only shorter ones are changed
     */
    static ElectionTimeoutSource createEager(ElectionTimeoutSource usual, int electionMs) {
        return new ElectionTimeoutSource() {
            private int eagerMs = 10;

            @Override
            public int nextTimeoutMs(int minMs, int maxMs) {
                return minMs < electionMs && eagerMs < minMs ? eagerMs : usual.nextTimeoutMs(minMs, maxMs);
            }

            @Override
            public void rerandomize() {
                eagerMs = Math.min(2 * eagerMs, electionMs);
                usual.rerandomize();
            }
        };
    }
}
