package kvctl.cluster.local;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.node.topology.FailureDomains;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;

/**
 * Derives the topology for a new cluster from an existing cluster's current nodes. All of these nodes become founding
 * members, and their ids are renumbered from 1. If no node was ever added or removed, the topology is unchanged.
 */
public final class InitialTopologyFactory {
    private final List<Topology.Node> nodes = new ArrayList<>();

    /** Maps the old node ids to the new ones. */
    private final Map<Integer, Integer> newIdsByOldId = new HashMap<>();

    private InitialTopologyFactory(List<Topology.Node> present) {
        for (Topology.Node node : present) {
            newIdsByOldId.put(node.id(), newIdsByOldId.size() + 1);
            nodes.add(new Topology.Node(newIdsByOldId.size(), node.name(), node.host(), node.port(), node.settings()));
        }
    }

    /**
     * Returns an initial topology with the groups of the given topology. Removed members are replaced by the nodes that
     * have the fewest replicas.
     */
    public static Topology fromTopology(Topology original) {
        return new InitialTopologyFactory(original.present())
                .buildTopology(original, original.controller(), original.groups());
    }

    /** Returns an initial topology with the nodes, groups and group members of the cluster's current shard map. */
    public static Topology fromShardMap(Topology original, ShardMap currentMap) {
        List<Topology.Node> present = currentMap.nodes().stream()
                .sorted(Comparator.comparingInt(ShardMap.Node::nodeId))
                .map(node -> new Topology.Node(
                        node.nodeId(), node.name(), node.host(), node.port(), nodeSettings(original, node)))
                .toList();
        List<Topology.Group> groups = new ArrayList<>();
        currentMap.dataGroups().stream()
                .sorted(Comparator.comparingInt(ShardMap.Group::groupId))
                .forEach(group -> groups.add(new Topology.Group(groups.size() + 1, group.name(), group.nodeIds())));
        List<Integer> controller = currentMap.group(ShardMap.CONTROLLER).nodeIds();
        return new InitialTopologyFactory(present)
                .buildTopology(original, controller, groups.isEmpty() ? original.groups() : groups);
    }

    /** Returns the settings of a node, whose zone is the one in the shard map unless the topology gives it one. */
    private static Topology.Settings nodeSettings(Topology topology, ShardMap.Node node) {
        Topology.Node listed = topology.present(node.name());
        String zone = listed == null || listed.settings().zone().isEmpty()
                ? node.zone()
                : listed.settings().zone();
        return topology.node(Math.min(node.nodeId(), topology.nodes().size()))
                .settings()
                .withZone(zone);
    }

    private Topology buildTopology(Topology original, List<Integer> controller, List<Topology.Group> groups) {
        int[] replicaCounts = new int[nodes.size() + 1];
        groups.forEach(group -> remainingMembers(group.nodeIds()).forEach(id -> replicaCounts[id]++));
        List<Topology.Group> placed = groups.stream()
                .map(group -> new Topology.Group(
                        group.id(), group.name(), replaceRemovedMembers(group.nodeIds(), replicaCounts)))
                .toList();
        return new Topology(
                original.cluster(),
                original.shards(),
                nodes,
                replaceRemovedMembers(controller, new int[nodes.size() + 1]),
                placed,
                original.service(),
                original.placement());
    }

    private List<Integer> remainingMembers(List<Integer> members) {
        return members.stream()
                .filter(newIdsByOldId::containsKey)
                .map(newIdsByOldId::get)
                .toList();
    }

    /**
     * Returns a group's members with their new ids, replacing removed members with the nodes that have the fewest
     * replicas, in other failure domains if possible.
     *
     * @param replicaCounts the number of replicas on each node, indexed by new node id; updated for each replacement
     */
    private List<Integer> replaceRemovedMembers(List<Integer> members, int[] replicaCounts) {
        List<Integer> result = new ArrayList<>(remainingMembers(members));
        if (result.size() == members.size()) {
            return result;
        }
        FailureDomains domains = FailureDomains.of(nodes.stream()
                .map(node -> new ShardMap.Node(
                        node.id(),
                        node.name(),
                        node.host(),
                        node.port(),
                        node.settings().zone()))
                .toList());
        Map<Integer, Integer> counts = new HashMap<>();
        nodes.forEach(node -> counts.put(node.id(), replicaCounts[node.id()]));
        while (result.size() < Math.min(members.size(), nodes.size())) {
            int next = domains.chooseNode(result, counts);
            result.add(next);
            replicaCounts[next]++;
        }
        result.sort(null);
        return result;
    }
}
