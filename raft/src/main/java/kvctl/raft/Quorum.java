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
    static Quorum of(List<Integer> voters) {
        return new Quorum(List.copyOf(voters), List.of());
    }

    /** Returns the node ids of all new and outgoing voters in ascending order. */
    TreeSet<Integer> nodeIds() {
        TreeSet<Integer> nodeIds = new TreeSet<>(voters);
        nodeIds.addAll(outgoing);
        return nodeIds;
    }

    /** Returns true if the voters that match {@code agrees} form a quorum. */
    boolean reached(IntPredicate yes) {
        return majority(voters, yes) && (outgoing.isEmpty() || majority(outgoing, yes));
    }

    /** Returns true if the voters that do not match {@code rejects} are too few to form a quorum. */
    boolean lost(IntPredicate no) {
        return !reached(nodeId -> !no.test(nodeId));
    }

    /**
     * Returns the highest value that a quorum of voters has reached, such as the highest log index replicated on a
     * majority.
     */
    long reachedValue(IntToLongFunction value) {
        long reached = majorityValue(voters, value);
        return outgoing.isEmpty() ? reached : Math.min(reached, majorityValue(outgoing, value));
    }

    private static boolean majority(List<Integer> members, IntPredicate yes) {
        int count = 0;
        for (int nodeId : members) {
            if (yes.test(nodeId)) {
                count++;
            }
        }
        return count > members.size() / 2;
    }

    private static long majorityValue(List<Integer> members, IntToLongFunction value) {
        long[] values = new long[members.size()];
        for (int i = 0; i < values.length; i++) {
            values[i] = value.applyAsLong(members.get(i));
        }
        Arrays.sort(values);
        return values[(values.length - 1) / 2];
    }
}
