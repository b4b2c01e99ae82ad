package kvctl.node.health;

import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a replica must copy data before it can acknowledge new writes. Such a replica cannot replace a
 * node that stops. Diagnoses, readiness checks, metrics, restarts and waits all use this rule.
 */
public final class ReplicaLag {
    private ReplicaLag() {}

    /**
     * Returns whether a node's replica is recovering, needs a snapshot or has fallen behind in the log. A follower learns
     * the group's commit index from heartbeats, and reports one beyond its log once it has fallen behind. Older
     * releases also report a momentary lag, which errs on the safe side.
     *
     * @param leader the status of the group's leader, or null if only the node itself was asked
     */
    public static boolean isCopying(NodeStatus node, int groupId, @Nullable NodeStatus leader) {
        NodeStatus.Replica replica = findReplica(node, groupId);
        if (replica == null) {
            return false;
        }
        // A full node copies nothing, and is reported as full instead.
        boolean isBehind =
                replica.commitIndex() > replica.lastLogIndex() && !node.store().isFull();
        // A new leader's match indexes start at 0, so the follower's own state must confirm that it needs a snapshot.
        NodeStatus.Replica source = leader == null ? null : findReplica(leader, groupId);
        boolean needsSnapshot = source != null
                && source.owesSnapshot(node.nodeId())
                && replica.lastApplied() + 1 < source.firstLogIndex();
        return replica.is(Role.FORGETFUL) || isBehind || needsSnapshot;
    }

    private static NodeStatus.@Nullable Replica findReplica(NodeStatus node, int groupId) {
        return node.replicas().stream()
                .filter(replica -> replica.groupId() == groupId)
                .findFirst()
                .orElse(null);
    }
}
