package kvctl.protocol;

import java.util.Collection;
import java.util.List;
import java.util.Map;

/**
 * The quorum health of a replica group: whether it can commit writes and how many more failures it tolerates, based on
 * what its nodes report at one point in time. Removing a node permanently needs a stricter test: the other nodes
 * must have all of its data. Instances are immutable.
 *
 * @param leaderId the id of the leader, or 0 if the group has none
 * @param connectedVoters the number of voters that follow the leader and can reach it, including the leader; without a
 *     leader, the largest number of voters that can reach each other
 * @param memberCount the number of members of the group
 * @param quorumSize the number of connected voters that the group needs to make progress
 * @param rolesUnknown whether the nodes run an external program that does not report roles, so that the quorum cannot
 *     be assessed
 */
public record QuorumHealth(int leaderId, int connectedVoters, int memberCount, int quorumSize, boolean rolesUnknown) {
    /** The size of the smallest replica group that tolerates the failure of one node. */
    public static final int MIN_FAULT_TOLERANT_SIZE = 3;

    /**
     * Computes the quorum health of a group.
     *
     * @param replicas the reported state of each replica that responded, by node id
     * @param faults the active fault rules that separate nodes
     */
    public static QuorumHealth of(
            ShardMap.Group group, Map<Integer, ? extends Voice> replicas, Collection<Fault> faults) {
        Integer leader = Voice.leader(replicas);
        List<Integer> voters = group.nodeIds().stream()
                .filter(id -> replicas.containsKey(id)
                        && Role.of(replicas.get(id).role()).votes())
                .toList();
        int connectedVoters = leader == null
                ? maxReachableNodeCount(faults, voters)
                : (int) voters.stream()
                        .filter(id -> replicas.get(id).leaderId() == leader && !arePartitioned(faults, leader, id))
                        .count();
        return new QuorumHealth(
                leader == null ? 0 : leader,
                connectedVoters,
                group.nodeIds().size(),
                leader != null && replicas.get(leader).term() == 0
                        ? 1
                        // A leader in term 0 was not elected (for example, a Redis master run as an external program),
                        // so its quorum size is 1.
                        : group.majority(),
                allRolesUnknown(replicas.values()));
    }

    /**
     * Returns the largest number of the given nodes that any one of them can reach despite the fault rules, including
     * itself.
     */
    public static int maxReachableNodeCount(Collection<Fault> rules, Collection<Integer> nodeIds) {
        return nodeIds.stream()
                .mapToInt(a -> (int) nodeIds.stream()
                        .filter(b -> !arePartitioned(rules, a, b))
                        .count())
                .max()
                .orElse(0);
    }

    /** Returns whether a fault rule prevents the two nodes from communicating, even if they have not noticed yet. */
    private static boolean arePartitioned(Collection<Fault> rules, int a, int b) {
        return rules.stream().anyMatch(rule -> rule.parts(a, b));
    }

    /**
     * Returns whether at least one replica responded and all responding replicas run a user's external program that
     * does not report Raft roles.
     */
    public static boolean allRolesUnknown(Collection<? extends Voice> replicas) {
        return !replicas.isEmpty() && replicas.stream().allMatch(replica -> replica.is(Role.UNTOLD));
    }

    /**
     * Returns how many more nodes the group can lose before writes block. A negative result is the number of nodes that
     * must recover before writes can proceed.
     */
    public int tolerableFailures() {
        return connectedVoters - quorumSize;
    }
}
