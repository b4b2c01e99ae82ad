package kvctl.raft;

import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import java.util.function.IntPredicate;
import java.util.function.IntToLongFunction;

/**
 * Computes majorities over an immutable set of voters. During joint consensus there are two sets, and every decision
 * requires a majority of each (paper §6).
 *
 * @param voters the node ids of the current voters; during joint consensus, the new voters
 * @param outgoing the node ids of the old voters during joint consensus, otherwise empty
 */
record Quorum(List<Integer> voters, List<Integer> outgoing) {
    static Quorum ofVoters(List<Integer> voters) {
        return new Quorum(List.copyOf(voters), List.of());
    }

    /** Returns the node ids of all new and outgoing voters in ascending order. */
    TreeSet<Integer> nodeIds() {
        TreeSet<Integer> nodeIds = new TreeSet<>(voters);
        nodeIds.addAll(outgoing);
        return nodeIds;
    }

    /** Returns true if the voters that match {@code agrees} form a quorum. */
    boolean isReached(IntPredicate agrees) {
        return hasMajority(voters, agrees) && (outgoing.isEmpty() || hasMajority(outgoing, agrees));
    }

    /**
     * Returns true if a quorum can no longer be reached, because too many voters match the predicate {@code rejects}.
     */
    boolean isUnattainable(IntPredicate rejects) {
        return !isReached(nodeId -> !rejects.test(nodeId));
    }

    /**
     * Returns the highest value that a quorum of voters has reached, such as the highest log index replicated on a
     * majority.
     */
    long highestValueReachedByQuorum(IntToLongFunction value) {
        long reached = highestValueReachedByMajority(voters, value);
        return outgoing.isEmpty() ? reached : Math.min(reached, highestValueReachedByMajority(outgoing, value));
    }

    private static boolean hasMajority(List<Integer> members, IntPredicate agrees) {
        int count = 0;
        for (int nodeId : members) {
            if (agrees.test(nodeId)) {
                count++;
            }
        }
        return count > members.size() / 2;
    }

    private static long highestValueReachedByMajority(List<Integer> members, IntToLongFunction value) {
        long[] values = new long[members.size()];
        for (int i = 0; i < values.length; i++) {
            values[i] = value.applyAsLong(members.get(i));
        }
        Arrays.sort(values);
        return values[(values.length - 1) / 2];
    }
}
