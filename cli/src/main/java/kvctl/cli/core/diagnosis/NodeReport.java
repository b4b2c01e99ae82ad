package kvctl.cli.core.diagnosis;

import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import kvctl.client.KvException;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Voice;
import org.jspecify.annotations.Nullable;

/**
 * The state of one node by itself, as the input of a {@link Diagnosis}.
 *
 * @param condition any condition other than {@link NodeCondition#CUT_OFF}, which depends on the other nodes
 * @param process the state of the node's process, or null if the commands on this machine do not control it
 * @param replicas the node's replicas by group id; empty if it does not respond
 * @param disconnectedPeers the ids of the nodes to which it reports no connection
 * @param hasJustStarted whether it may still be opening its connections, so that missing ones prove nothing
 * @param isInMemory whether a restart loses its data
 * @param hasSlowDisk whether its disk has stayed much slower than those of its peers
 */
public record NodeReport(
        NodeCondition condition,
        NodeRun.@Nullable State process,
        Map<Integer, Replica> replicas,
        Set<Integer> disconnectedPeers,
        boolean hasJustStarted,
        boolean isInMemory,
        boolean hasSlowDisk) {
    /** The time within which a node that has started is connected to all peers that it can reach. */
    public static final long CONNECT_TIME_MS = 3_000;

    /**
     * The state of a replica.
     *
     * @param lastLogIndex the index of its last entry, or {@link #UNKNOWN_INDEX}
     * @param followers the other members of the group, if the replica is a leader
     */
    public record Replica(String role, long term, int leaderId, long lastLogIndex, List<NodeStatus.Peer> followers)
            implements Voice {
        static final long UNKNOWN_INDEX = -1;
    }

    /** Returns the ids of the named nodes. A node that is cut off may still name a peer that has been removed. */
    public static Set<Integer> idsOf(ShardMap map, Collection<String> names) {
        return map.nodes().stream()
                .filter(node -> names.contains(node.name()))
                .map(ShardMap.Node::nodeId)
                .collect(Collectors.toSet());
    }

    /** Returns the report of a node that does not respond. */
    public static NodeReport ofUnresponsive(NodeCondition condition, NodeRun.@Nullable State process) {
        return new NodeReport(condition, process, Map.of(), Set.of(), false, false, false);
    }

    /** Returns the report for the result of a status request. */
    public static NodeReport of(
            ClusterView.Node node, NodeRun.@Nullable State process, Set<Integer> disconnectedPeers) {
        NodeStatus status = node.status();
        if (status == null) {
            return ofUnresponsive(conditionOfFailure(node.problem(), process), process);
        }
        Map<Integer, Replica> replicas = new LinkedHashMap<>();
        for (NodeStatus.Replica each : status.replicas()) {
            replicas.put(
                    each.groupId(),
                    new Replica(each.role(), each.term(), each.leaderId(), each.lastLogIndex(), each.peers()));
        }
        return new NodeReport(
                conditionOf(replicas.values(), status.store().isFull()),
                process,
                replicas,
                disconnectedPeers,
                status.uptimeMs() > 0 && status.uptimeMs() < CONNECT_TIME_MS,
                !status.store().lasts(),
                status.hasSlowDisk());
    }

    /** Returns the condition of a node that responds. */
    public static NodeCondition conditionOf(Collection<Replica> replicas, boolean isFull) {
        if (replicas.stream().anyMatch(replica -> replica.is(Role.WIPED))) {
            return NodeCondition.WIPED;
        }
        if (replicas.stream().anyMatch(replica -> replica.is(Role.NEW))) {
            return NodeCondition.NEW;
        }
        return isFull ? NodeCondition.FULL : NodeCondition.UP;
    }

    private static NodeCondition conditionOfFailure(KvException failure, NodeRun.@Nullable State process) {
        if (process == NodeRun.State.PAUSED) {
            return NodeCondition.PAUSED;
        }
        if (failure.code() == KvException.Code.UNREACHABLE) {
            return process == NodeRun.State.RUNNING ? NodeCondition.STARTING : NodeCondition.DOWN;
        }
        return process == null || process.alive() ? NodeCondition.NOT_RESPONDING : NodeCondition.DOWN;
    }

    NodeReport withCondition(NodeCondition newCondition, Map<Integer, Replica> newReplicas) {
        return new NodeReport(
                newCondition, process, newReplicas, disconnectedPeers, hasJustStarted, isInMemory, hasSlowDisk);
    }
}
