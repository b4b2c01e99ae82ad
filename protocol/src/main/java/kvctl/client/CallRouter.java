package kvctl.client;

import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the shard, the Raft group and the node for a call's attempt. During a migration, either the source or the
 * target group serves the shard, and the shard map does not say which. A call that one of them rejects or does not
 * answer therefore alternates between the two (HAZARDS G13).
 *
 * <p>A read that any replica may serve avoids the replicas whose {@link ReadLatency} is much higher than another's.
 */
final class CallRouter {
    private final ClientConfig config;
    private final ConnectionManager connections;

    /**
     * Whether the latest read without a consistency level was served as a stale read. This affects only routing: the
     * node still chooses the level of each such read.
     */
    private boolean areDefaultReadsStale;

    CallRouter(ClientConfig config, ConnectionManager connections) {
        this.config = config;
        this.connections = connections;
    }

    /** Returns an error message if a call names a node, shard or group that does not exist, and otherwise null. */
    @Nullable
    String findRoutingError(Call call) {
        int shards = connections.shardMap().shardGroups().length;
        if (call.pinnedNodeId != 0 && connections.linkById(call.pinnedNodeId) == null) {
            return "There is no node " + call.pinnedNodeId + ".";
        }
        if (call.key == null && call.pinnedShardId >= shards) {
            return "There is no shard " + call.pinnedShardId + "; shards are 0 to " + (shards - 1) + ".";
        }
        boolean isRoutedByGroup = call.key == null && call.pinnedShardId < 0 && call.pinnedNodeId == 0;
        if (!isRoutedByGroup || call.pinnedGroupId == Call.NO_GROUP || connections.group(call.pinnedGroupId) != null) {
            return null;
        }
        return call.pinnedGroupId == ShardMap.CONTROLLER
                ? "This cluster has no controller, so its shards can't move."
                : "There is no group " + call.pinnedGroupId + ".";
    }

    int chooseShard(Call call) {
        return call.key == null
                ? call.pinnedShardId
                : Shards.forKey(call.key, connections.shardMap().shardGroups().length);
    }

    /** Returns the group for a call whose shard has been chosen, or {@link Call#NO_OWNER} if no group owns the shard. */
    int chooseGroup(Call call) {
        if (call.pinnedNodeId != 0 || call.shardId < 0) {
            return call.pinnedNodeId != 0 ? Call.NO_GROUP : call.pinnedGroupId;
        }
        return chooseGroupForShard(call);
    }

    private int chooseGroupForShard(Call call) {
        ShardMap map = connections.shardMap();
        int owner = groupIdOrNoOwner(map.shardGroups()[call.shardId]);
        int target = groupIdOrNoOwner(map.movingTo()[call.shardId]);
        if (target != Call.NO_OWNER && (call.useMigrationTarget || owner == Call.NO_OWNER)) {
            return target;
        }
        return owner;
    }

    private int groupIdOrNoOwner(int groupId) {
        return groupId == ShardMap.NO_GROUP || connections.group(groupId) == null ? Call.NO_OWNER : groupId;
    }

    boolean isShardMigrating(Call call) {
        return call.shardId >= 0 && groupIdOrNoOwner(connections.shardMap().movingTo()[call.shardId]) != Call.NO_OWNER;
    }

    /**
     * Returns the node to which a call is pinned, or the leader if it is known and healthy. Returns null if the call
     * goes to the next replica instead, as a read that any replica may serve does until all of them were too stale.
     */
    @Nullable
    NodeLink findPreferredNode(Call call, long nowMs) {
        if (call.pinnedNodeId != 0) {
            return connections.linkById(call.pinnedNodeId);
        }
        if (call.preferredNodeId != 0 && call.attempts == 0) {
            NodeLink preferred = connections.linkById(call.preferredNodeId);
            if (isNodeHealthy(preferred, nowMs) && connections.isNodeInGroup(call.groupId, call.preferredNodeId)) {
                return preferred;
            }
        }
        NodeLink leader = connections.linkById(connections.cachedLeaderId(call.groupId));
        boolean useAnyNode = call.groupId == Call.NO_GROUP
                || call.allowsAnyReplica() && !areAllReplicasTooStale(call)
                || call.targetsExternalProgram && call.rotatesNodes && call.attempts == 0;
        return !useAnyNode && leader != null && canSendTo(call, leader, nowMs) ? leader : null;
    }

    List<NodeLink> candidatesFor(Call call) {
        return nodesOf(call.groupId);
    }

    private List<NodeLink> nodesOf(int groupId) {
        List<NodeLink> candidates = new ArrayList<>();
        if (groupId == Call.NO_GROUP) {
            candidates.addAll(connections.allLinks());
        } else {
            for (int nodeId : connections.group(groupId).nodeIds()) {
                candidates.add(connections.linkById(nodeId));
            }
        }
        return candidates;
    }

    /**
     * Returns how many candidates to skip in round-robin order, preferring responsive ones. Returns -1 if every
     * candidate has a pending attempt for this call or has failed recently.
     */
    static int countCandidatesToSkip(Call call, List<NodeLink> candidates, long nowMs) {
        int fallback = -1;
        for (int i = 0; i < candidates.size(); i++) {
            NodeLink candidate = candidates.get((call.roundRobinIndex + i) % candidates.size());
            if (candidate == null || call.hasPendingAttemptOnNode(candidate) || candidate.hasFailedRecently(nowMs)) {
                continue;
            }
            if (!candidate.wasRecentlyUnresponsive(nowMs)) {
                return i;
            }
            fallback = fallback < 0 ? i : fallback;
        }
        return fallback;
    }

    /** Returns whether a read has been rejected as too stale as many times as its group has replicas. */
    boolean areAllReplicasTooStale(Call call) {
        ShardMap.Group group = connections.group(call.groupId);
        return group == null || call.staleReplicaCount >= group.nodeIds().size();
    }

    // --- Slow replicas ---

    /** Returns whether a call is a read that a follower may serve. External programs get every read unchanged. */
    boolean isReplicaRead(Call call) {
        boolean allowsFollowers = call.reads == null ? areDefaultReadsStale : call.reads.allowsFollowerReads();
        return call.isRead && allowsFollowers && !call.targetsExternalProgram;
    }

    /** Records the latency of a read, which a node has either served with this result, or rejected if it is null. */
    void recordResponse(Call.Attempt attempt, @Nullable Result result, long nowMs) {
        Call call = attempt.call;
        if (call.isRead && call.reads == null && result != null) {
            areDefaultReadsStale = result.isStale();
        }
        if (!isReplicaRead(call)) {
            return;
        }
        // A pinned read is retried at the same node, so all its attempts have waited for that node.
        long latencyMs = nowMs - (call.isPinnedToNode() ? call.firstSentMs : attempt.sentMs);
        if (result == null) {
            attempt.node.readLatency().recordWait(latencyMs, nowMs);
        } else {
            attempt.node.readLatency().recordServed(latencyMs, nowMs);
        }
    }

    /** Records how long a read has been waiting for the nodes that have not responded. */
    void recordSilence(Call call, long nowMs) {
        if (!isReplicaRead(call)) {
            return;
        }
        if (call.state == Call.State.AWAITING_CONNECTION) {
            NodeLink node = call.awaitedQueue.node;
            node.readLatency().recordWait(nowMs - node.connectStartedMs, nowMs);
        }
        for (Call.Attempt attempt : call.pendingAttempts) {
            attempt.node.readLatency().recordWait(nowMs - attempt.sentMs, nowMs);
        }
    }

    /**
     * Returns the node that normally serves a read although any replica could, or null if there is none. It is the local
     * node for a client inside a node, and the last known leader if the topology makes reads stale.
     */
    @Nullable
    NodeLink findDefaultReplica(Call call) {
        if (call.pinnedNodeId != 0) {
            boolean isLocal = config.bypassesSlowLocalReplica() && call.pinnedNodeId == config.colocatedNodeId();
            return isLocal ? connections.linkById(call.pinnedNodeId) : null;
        }
        return call.reads == null ? connections.linkById(connections.cachedLeaderId(chooseGroup(call))) : null;
    }

    /** Returns the replicas of the group that would serve a read if it were not pinned to a node. */
    List<NodeLink> replicasFor(Call call) {
        int groupId = chooseGroupForShard(call);
        return groupId == Call.NO_OWNER ? List.of() : nodesOf(groupId);
    }

    /**
     * Returns the candidates without the slow ones. Once the others have had their turn, slow ones are included, because
     * they may be the only replicas that can serve the read.
     */
    List<NodeLink> excludeSlowReplicas(Call call, List<NodeLink> candidates, long nowMs) {
        if (!isReplicaRead(call) || call.backoffs > 0 || call.attempts >= candidates.size()) {
            return candidates;
        }
        List<NodeLink> fast = new ArrayList<>(candidates.size());
        for (NodeLink candidate : candidates) {
            if (!isSlowReplica(candidate, candidates, nowMs)) {
                fast.add(candidate);
            }
        }
        return fast;
    }

    /** Returns whether a node is much slower than one of the replicas that the client can use now. */
    static boolean isSlowReplica(@Nullable NodeLink node, List<NodeLink> replicas, long nowMs) {
        if (node == null || !node.hasHighReadLatency()) {
            return false;
        }
        for (NodeLink other : replicas) {
            boolean isUsable = isNodeHealthy(other, nowMs) && other.state == NodeLink.State.OPEN;
            if (isUsable && node.readLatency().isMuchSlowerThan(other.readLatency())) {
                return true;
            }
        }
        return false;
    }

    private static boolean canSendTo(Call call, NodeLink node, long nowMs) {
        // A silent node may only be overloaded, and a large write is too expensive to try at the other nodes.
        boolean ignoresSilence = call.largeBytes > 0 && node != null && node.state == NodeLink.State.OPEN;
        return !call.hasPendingAttemptOnNode(node) && (ignoresSilence || isNodeHealthy(node, nowMs));
    }

    static boolean isNodeHealthy(@Nullable NodeLink node, long nowMs) {
        return node != null && !node.wasRecentlyUnresponsive(nowMs) && !node.hasFailedRecently(nowMs);
    }
}
