package kvctl.client;

import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;

/**
 * Routes a call to a shard, a Raft group and one of that group's nodes. During a migration, either the source or the
 * target group serves the shard, and the shard map does not say which. A call that one of them rejects therefore
 * alternates between the two (HAZARDS G13).
 */
final class Routes {
    private final ConnectionManager nodes;

    Routes(ConnectionManager nodes) {
        this.nodes = nodes;
    }

    /**
     * Sets a call's shard and group from the shard map. The group is {@link Call#NO_OWNER} if no group owns the shard.
     *
     * @return null on success, or an error message if the call names a node, shard or group that does not exist
     */
    String locate(Call call) {
        ShardMap map = nodes.map();
        int shards = map.shardGroups().length;
        call.toProgram = map.isOfPrograms();
        if (call.fixedNode != 0 && nodes.byId(call.fixedNode) == null) {
            return "There is no node " + call.fixedNode + ".";
        }
        if (call.key != null) {
            call.shardId = Shards.of(call.key, shards);
        } else if (call.fixedShard >= shards) {
            return "There is no shard " + call.fixedShard + "; shards are 0 to " + (shards - 1) + ".";
        } else {
            call.shardId = call.fixedShard;
        }
        if (call.fixedNode != 0) {
            return null;
        }
        if (call.shardId >= 0) {
            call.groupId = groupOf(call, map);
            return null;
        }
        call.groupId = call.fixedGroup;
        if (call.groupId == Call.NO_GROUP || nodes.group(call.groupId) != null) {
            return null;
        }
        return call.groupId == ShardMap.CONTROLLER
                ? "This cluster has no controller, so its shards can't move."
                : "There is no group " + call.groupId + ".";
    }

    private int groupOf(Call call, ShardMap map) {
        int owner = existing(map.shardGroups()[call.shardId]);
        int target = existing(map.movingTo()[call.shardId]);
        if (target != Call.NOBODY && (call.atTarget || owner == Call.NOBODY)) {
            return target;
        }
        return owner;
    }

    private int existing(int groupId) {
        return groupId == ShardMap.NO_GROUP || nodes.group(groupId) == null ? Call.NOBODY : groupId;
    }

    /**
     * Switches a call between the source and target groups of its shard's migration. Returns false if the shard is not
     * migrating.
     */
    boolean alternate(Call call) {
        if (call.shardId < 0 || existing(nodes.map().movingTo()[call.shardId]) == Call.NOBODY) {
            return false;
        }
        call.atTarget = !call.atTarget;
        return true;
    }

    /**
     * Chooses the node for a call's next attempt: the leader if it is known and healthy, otherwise the next replica in
     * round-robin order. A read that any replica may serve goes to the next replica, and to the leader only after all
     * replicas were too stale. Returns null if every candidate has a pending attempt for this call or has failed
     * recently.
     */
    NodeLink choose(Call call, long nowMs) {
        if (call.fixedNode != 0) {
            return nodes.byId(call.fixedNode);
        }
        NodeLink leader = nodes.byId(nodes.leader(call.groupId));
        boolean anyone = call.groupId == Call.NO_GROUP || call.anyReplica() && !allTooOld(call);
        if (!anyone && leader != null && usable(call, leader, nowMs)) {
            return leader;
        }
        List<NodeLink> candidates = new ArrayList<>();
        if (call.groupId == Call.NO_GROUP) {
            candidates.addAll(nodes.all());
        } else {
            for (int nodeId : nodes.group(call.groupId).nodeIds()) {
                candidates.add(nodes.byId(nodeId));
            }
        }
        NodeLink second = null;
        for (int i = 0; i < candidates.size(); i++) {
            NodeLink candidate = candidates.get((call.rotation + i) % candidates.size());
            if (candidate == null || call.hasOpenAttemptAt(candidate) || candidate.refusedLately(nowMs)) {
                continue;
            }
            if (!candidate.suspect(nowMs)) {
                call.rotation += i + 1;
                return candidate;
            }
            second = second == null ? candidate : second;
        }
        return second;
    }

    /** Returns whether a read has been rejected as too stale as many times as its group has replicas. */
    boolean allTooOld(Call call) {
        ShardMap.Group group = nodes.group(call.groupId);
        return group == null || call.tooOld >= group.nodeIds().size();
    }

    /**
     * Returns whether a rejection is temporary, so that a read pinned to the rejecting node should be retried there
     * after a delay.
     */
    static boolean passes(Response.Code refusal) {
        return refusal == Response.Code.TOO_OLD || refusal == Response.Code.NOT_LEADER || refusal == Response.Code.BUSY;
    }

    static boolean usable(Call call, NodeLink node, long nowMs) {
        return !call.hasOpenAttemptAt(node) && isGood(node, nowMs);
    }

    static boolean isGood(NodeLink node, long nowMs) {
        return node != null && !node.suspect(nowMs) && !node.refusedLately(nowMs);
    }
}
