package kvctl.cli.core.monitor;

import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kvctl.cli.core.monitor.LiveCluster.Happened;
import kvctl.cluster.view.Partitions;
import kvctl.protocol.EntryText;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeSight;
import kvctl.protocol.QuorumHealth;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.protocol.Voice;

/**
 * All that is known of a cluster at one moment.
 *
 * @param nodes by id
 * @param past what has happened, as it was heard
 * @param traffic null unless it is a cluster of programs on this machine, and a page is open
 */
public record ClusterSnapshot(
        String cluster, ShardMap map, Map<Integer, Seen> nodes, List<Happened> past, Traffic traffic) {
    private static final Seen UNSEEN = new Seen("up", null, List.of());

    /**
     * One node.
     *
     * @param state {@code up}, {@code older} (its release), or why it does not answer
     * @param sight the last that it said, however long ago; null: nothing yet
     * @param shards as it told them while some were moving
     * @param entries the last ones of its logs, if somebody looks at them
     */
    public record Seen(
            String state,
            NodeSight sight,
            List<FaultStatus> faults,
            List<ShardStatus> shards,
            List<EntryText> entries) {
        public Seen(String state, NodeSight sight, List<FaultStatus> faults) {
            this(state, sight, faults, List.of(), List.of());
        }

        public boolean answers() {
            return state.equals("up") || state.equals("older");
        }

        /** Null: it has none, or does not answer. */
        public NodeSight.Replica replica(int groupId) {
            return sight == null || !answers() ? null : sight.replica(groupId);
        }
    }

    public ClusterSnapshot(String cluster, ShardMap map, Map<Integer, Seen> nodes, List<Happened> past) {
        this(cluster, map, nodes, past, null);
    }

    public Seen node(int nodeId) {
        return nodes.getOrDefault(nodeId, UNSEEN);
    }

    public int up() {
        return (int) map.nodes().stream()
                .filter(place -> node(place.nodeId()).answers())
                .count();
    }

    /** The node that leads the group; 0: none does. */
    public int leader(int groupId) {
        Integer leaderId = Voice.leader(replicas(groupId));
        return leaderId == null ? 0 : leaderId;
    }

    /** What the group can still decide. */
    public QuorumHealth quorum(ShardMap.Group group) {
        return QuorumHealth.of(group, replicas(group.groupId()), Partitions.rules(inForce(), false));
    }

    /** Of the nodes that answer, by id. */
    public Map<Integer, NodeSight.Replica> replicas(int groupId) {
        Map<Integer, NodeSight.Replica> replicas = new LinkedHashMap<>();
        for (ShardMap.Node place : map.nodes()) {
            NodeSight.Replica replica = node(place.nodeId()).replica(groupId);
            if (replica != null) {
                replicas.put(place.nodeId(), replica);
            }
        }
        return replicas;
    }

    List<FaultStatus> inForce() {
        return nodes.values().stream().flatMap(node -> node.faults().stream()).toList();
    }

    /** The rules of all faults, each once. */
    public Set<Fault> faults() {
        return new LinkedHashSet<>(Partitions.rules(inForce(), true));
    }

    /** The nodes to which its link is cut, one way or both. */
    public Set<Integer> cutFrom(int nodeId) {
        Set<Integer> peers = new HashSet<>();
        for (Fault fault : faults()) {
            if (fault instanceof Fault.Cut cut && cut.concerns(nodeId)) {
                peers.add(cut.from() == nodeId ? cut.to() : cut.from());
            }
        }
        return peers;
    }

    /** No other node that answers reaches it, because links are cut. */
    public boolean isCutOff(int nodeId) {
        Set<Integer> cut = cutFrom(nodeId);
        return !cut.isEmpty()
                && map.nodes().stream()
                        .map(ShardMap.Node::nodeId)
                        .allMatch(id -> id == nodeId || cut.contains(id) || !node(id).answers());
    }
}
