package kvctl.cli.core.monitor;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.cli.core.diagnosis.Diagnosis;
import kvctl.cli.core.diagnosis.GroupDiagnosis;
import kvctl.cli.core.diagnosis.NodeReport;
import kvctl.cli.core.monitor.ClusterPoller.NodeEvent;
import kvctl.cli.core.monitor.ShardLoadMeter.ShardLoad;
import kvctl.protocol.EntryText;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.MigrationStatus;
import kvctl.protocol.NodeSight;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Voice;
import org.jspecify.annotations.Nullable;

/**
 * The observed state of a cluster at one point in time.
 *
 * @param nodes the state of each node, by node id
 * @param recentEvents the recent events of all nodes, in the order in which they were received
 * @param traffic the message traffic; null unless the cluster runs a user's external program on this machine and a web
 *     UI is open
 */
public record ClusterSnapshot(
        String cluster,
        ShardMap map,
        Map<Integer, ObservedNode> nodes,
        List<NodeEvent> recentEvents,
        @Nullable MessageTrafficSummary traffic) {
    private static final ObservedNode NOT_YET_POLLED = new ObservedNode(NodeState.UP, null, List.of());

    /**
     * The last observed state of one node.
     *
     * @param state {@code UP}, {@code OLDER} if the node runs an older release, or the reason why it does not respond
     * @param diagnostics the node's most recent diagnostics, however old; null if it has never responded
     * @param shards the size and load of the node's shards, which are fetched only while a web UI is open
     * @param entries the last entries of the node's logs, which are fetched only while a web UI is open
     * @param migrations the node's view of shard migrations, which is at most about a second old
     * @param health the node's storage and links, which are at most about a second old
     */
    public record ObservedNode(
            NodeState state,
            @Nullable NodeSight diagnostics,
            List<FaultStatus> faults,
            List<ShardLoad> shards,
            List<EntryText> entries,
            List<MigrationStatus> migrations,
            Health health) {
        public ObservedNode(
                NodeState state,
                @Nullable NodeSight diagnostics,
                List<FaultStatus> faults,
                List<ShardLoad> shards,
                List<EntryText> entries) {
            this(state, diagnostics, faults, shards, entries, List.of(), Health.UNKNOWN);
        }

        public ObservedNode(NodeState state, @Nullable NodeSight diagnostics, List<FaultStatus> faults) {
            this(state, diagnostics, faults, List.of(), List.of());
        }

        public boolean isResponsive() {
            return state == NodeState.UP || state == NodeState.OLDER;
        }

        /** Returns the node's replica of the group, or null if the node has none or does not respond. */
        public NodeSight.@Nullable Replica replica(int groupId) {
            return diagnostics == null || !isResponsive() ? null : diagnostics.replica(groupId);
        }

        private NodeReport toReport(ShardMap map) {
            if (!isResponsive()) {
                return NodeReport.ofUnresponsive(state.condition(), state.process());
            }
            Map<Integer, NodeReport.Replica> replicas = new LinkedHashMap<>();
            for (NodeSight.Replica each : diagnostics == null ? List.<NodeSight.Replica>of() : diagnostics.replicas()) {
                List<NodeStatus.Peer> peers = each.peers().stream()
                        .map(peer -> new NodeStatus.Peer(peer.nodeId(), peer.matchIndex(), peer.alive()))
                        .toList();
                replicas.put(
                        each.groupId(),
                        new NodeReport.Replica(each.role(), each.term(), each.leaderId(), each.lastIndex(), peers));
            }
            return new NodeReport(
                    NodeReport.conditionOf(replicas.values(), health.isFull()),
                    null,
                    replicas,
                    NodeReport.idsOf(map, health.disconnectedPeers()),
                    health.hasJustStarted(),
                    false,
                    health.hasSlowDisk());
        }
    }

    /**
     * The facts about a node that a diagnosis needs in addition to its replicas and faults.
     *
     * @param disconnectedPeers the names of the nodes to which it reports no connection
     * @param hasJustStarted whether it may still be opening its connections, so that missing ones prove nothing
     */
    public record Health(boolean isFull, List<String> disconnectedPeers, boolean hasJustStarted, boolean hasSlowDisk) {
        /** The health of a node that has not been asked. Only injected faults count as blocking its links. */
        public static final Health UNKNOWN = new Health(false, List.of(), true, false);
    }

    public ClusterSnapshot(
            String cluster, ShardMap map, Map<Integer, ObservedNode> nodes, List<NodeEvent> recentEvents) {
        this(cluster, map, nodes, recentEvents, null);
    }

    public ObservedNode node(int nodeId) {
        return nodes.getOrDefault(nodeId, NOT_YET_POLLED);
    }

    public int countResponsiveNodes() {
        return (int) map.nodes().stream()
                .filter(member -> node(member.nodeId()).isResponsive())
                .count();
    }

    /** Returns the id of the node that acts as the group's leader, even without a majority, or 0 if none does. */
    public int leaderId(int groupId) {
        Integer leaderId = Voice.leader(replicas(groupId));
        return leaderId == null ? 0 : leaderId;
    }

    /** Diagnoses the cluster. Each call computes the diagnosis again. */
    public Diagnosis diagnose() {
        Map<Integer, NodeReport> reports = new LinkedHashMap<>();
        map.nodes()
                .forEach(member ->
                        reports.put(member.nodeId(), node(member.nodeId()).toReport(map)));
        return Diagnosis.of(map, reports, activeFaults());
    }

    /**
     * Returns the group's margin without the members that do not follow the acting leader yet. The diagnosis predicts
     * the result of an election, whereas the view of a group shows each of its steps.
     */
    public int confirmedMargin(GroupDiagnosis group) {
        int groupId = group.group().groupId();
        if (group.leaderId() == 0) {
            return leaderId(groupId) == 0 ? group.margin() : -1;
        }
        return group.margin()
                - (int) group.working().stream()
                        .filter(id -> node(id).replica(groupId).leaderId() != group.leaderId())
                        .count();
    }

    /** Returns the group's replicas on all responding nodes, by node id. */
    public Map<Integer, NodeSight.Replica> replicas(int groupId) {
        Map<Integer, NodeSight.Replica> replicas = new LinkedHashMap<>();
        for (ShardMap.Node member : map.nodes()) {
            NodeSight.Replica replica = node(member.nodeId()).replica(groupId);
            if (replica != null) {
                replicas.put(member.nodeId(), replica);
            }
        }
        return replicas;
    }

    /** Returns the latest migration of each shard according to the responding nodes, by shard id. */
    public Map<Integer, MigrationStatus> migrations() {
        List<MigrationStatus> reports = nodes.values().stream()
                .filter(ObservedNode::isResponsive)
                .flatMap(node -> node.migrations().stream())
                .toList();
        return MigrationStatus.merge(map, reports);
    }

    List<FaultStatus> activeFaults() {
        return nodes.values().stream().flatMap(node -> node.faults().stream()).toList();
    }
}
