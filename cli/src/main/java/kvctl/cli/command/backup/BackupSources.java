package kvctl.cli.command.backup;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BinaryOperator;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import kvctl.client.KvException;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.QuorumLoss;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the replica from which {@code backup --from} and {@code backup --partial} read each shard. The choice follows
 * what the replicas report, because the shard map does not say how far an interrupted migration has progressed.
 */
final class BackupSources {
    /** Within one migration, a target that serves the shard is more recent than the source. */
    private static final Comparator<ShardStatus> BY_RECENCY = Comparator.comparingLong(ShardStatus::number)
            .thenComparing(copy -> copy.state().equals("serving"));

    private static final List<String> COMPLETE_STATES = List.of("serving", "copying", "frozen");

    private final ClusterView view;
    private final Map<Integer, Integer> requestedNodeByGroup;
    private final Map<Integer, ShardStatus> latestCopyByShard = new HashMap<>();

    /**
     * The replica from which a shard is read.
     *
     * @param nodeId the id of the replica's node, or 0 for the leader of the group that serves the shard
     * @param isStale whether the replica is read without confirmation from a majority
     * @param lostTarget the name of an unavailable group that may have taken over the shard since, or null
     */
    record Source(int nodeId, boolean isStale, @Nullable String lostTarget) {
        static final Source LEADER = new Source(0, false, null);
    }

    /**
     * Finds the latest complete copy of each shard.
     *
     * @param nodeIds the nodes given with {@code --from}
     * @param fetchShards fetches the status of the shards on the node with the given id
     */
    BackupSources(ClusterView view, List<Integer> nodeIds, IntFunction<List<ShardStatus>> fetchShards) {
        this.view = view;
        this.requestedNodeByGroup = selectSourceNodes(view, nodeIds);
        Map<Integer, List<ShardStatus>> shardsByNode = new HashMap<>();
        for (ShardMap.Group group : view.map().dataGroups()) {
            int nodeId = findReadableNodeId(group.groupId());
            if (nodeId == 0) {
                // This replica is not read, but its shards must neither be omitted nor be read from an older copy.
                nodeId = QuorumLoss.findMostUpToDateNode(view.nodes(), group.groupId())
                        .map(node -> node.info().nodeId())
                        .orElse(0);
            }
            if (nodeId != 0) {
                shardsByNode.computeIfAbsent(nodeId, fetchShards::apply).stream()
                        .filter(copy -> copy.groupId() == group.groupId() && COMPLETE_STATES.contains(copy.state()))
                        .forEach(copy ->
                                latestCopyByShard.merge(copy.shardId(), copy, BinaryOperator.maxBy(BY_RECENCY)));
            }
        }
    }

    /**
     * Chooses the groups to read from one of the nodes given with {@code --from}, and returns the source node id by
     * group id. A given node is used only if it may have data that no leader has: either the group has no leader, or
     * the node's replica has diverged by committing different entries. All other groups are read from their leader,
     * which has all committed data.
     *
     * @throws KvException if one of the given nodes does not respond, because it may be the only one that has the data
     */
    static Map<Integer, Integer> selectSourceNodes(ClusterView view, List<Integer> nodeIds) {
        List<ClusterView.Node> requestedNodes = nodeIds.stream().map(view::node).toList();
        for (ClusterView.Node node : requestedNodes) {
            if (!node.isUp()) {
                throw node.problem();
            }
        }
        Map<Integer, Integer> sourceNodeByGroup = new HashMap<>();
        for (ShardMap.Group group : view.groups()) {
            int groupId = group.groupId();
            List<ClusterView.Node> candidates = requestedNodes.stream()
                    .filter(node -> node.replica(groupId) != null)
                    .filter(node -> view.leader(groupId) == null
                            || node.replica(groupId).is(Role.DIVERGED))
                    .toList();
            QuorumLoss.findMostUpToDateNode(candidates, groupId)
                    .ifPresent(
                            node -> sourceNodeByGroup.put(groupId, node.info().nodeId()));
        }
        return sourceNodeByGroup;
    }

    private int findReadableNodeId(int groupId) {
        return requestedNodeByGroup.getOrDefault(groupId, view.leaderId(groupId));
    }

    /** Returns whether the shard's group is unavailable, and no responding node has a complete copy of the shard. */
    boolean isLost(int shard) {
        return !latestCopyByShard.containsKey(shard)
                && Stream.of(view.map().owner(shard), view.map().taker(shard))
                        .anyMatch(group -> group != null && view.leader(group.groupId()) == null);
    }

    Source select(int shard) {
        ShardStatus copy = latestCopyByShard.get(shard);
        int nodeId = copy == null ? 0 : findReadableNodeId(copy.groupId());
        if (nodeId == 0) {
            return Source.LEADER;
        }
        boolean isFrozen = copy.state().equals("frozen");
        if (!isFrozen && !requestedNodeByGroup.containsKey(copy.groupId())) {
            // A client finds the target of a migration only through the owner in the shard map, which may be lost.
            boolean isOwner = view.map().shardGroups()[shard] == copy.groupId();
            return isOwner ? Source.LEADER : new Source(nodeId, false, null);
        }
        ShardMap.Group target = isFrozen ? view.map().group(copy.peerGroupId()) : null;
        boolean isTargetLost = target != null && view.leader(target.groupId()) == null;
        return new Source(nodeId, true, isTargetLost ? target.name() : null);
    }

    /** Returns the number of log entries that the replicas chosen with {@code --from} have not applied. */
    long countUnappliedEntries() {
        return requestedNodeByGroup.entrySet().stream()
                .map(source -> view.node(source.getValue()).replica(source.getKey()))
                .mapToLong(replica -> replica.lastLogIndex() - replica.lastApplied())
                .sum();
    }
}
