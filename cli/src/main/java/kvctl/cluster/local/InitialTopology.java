package kvctl.cluster.local;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;

/**
 * Derives the topology for a new cluster from an existing cluster's current nodes. All of these nodes become founding
 * members, and their ids are renumbered from 1. If no node was ever added or removed, the topology is unchanged.
 */
public final class InitialTopology {
    private final List<Topology.Node> nodes = new ArrayList<>();

    /** Maps the old node ids to the new ones. */
    private final Map<Integer, Integer> ids = new HashMap<>();

    private InitialTopology(List<Topology.Node> present) {
        for (Topology.Node node : present) {
            ids.put(node.id(), ids.size() + 1);
            nodes.add(new Topology.Node(ids.size(), node.name(), node.host(), node.port(), node.settings()));
        }
    }

    /**
     * Returns an initial topology with the groups of the given topology. Removed members are replaced by the nodes that
     * have the fewest replicas.
     */
    public static Topology of(Topology before) {
        return new InitialTopology(before.present()).topology(before, before.controller(), before.groups());
    }

    /** Returns an initial topology with the nodes, groups and group members of the cluster's current shard map. */
    public static Topology of(Topology before, ShardMap now) {
        List<Topology.Node> present = now.nodes().stream()
                .sorted(Comparator.comparingInt(ShardMap.Node::nodeId))
                .map(node -> new Topology.Node(
                        node.nodeId(), node.name(), node.host(), node.port(), settings(before, node.nodeId())))
                .toList();
        List<Topology.Group> groups = new ArrayList<>();
        now.dataGroups().stream()
                .sorted(Comparator.comparingInt(ShardMap.Group::groupId))
                .forEach(group -> groups.add(new Topology.Group(groups.size() + 1, group.name(), group.nodeIds())));
        List<Integer> controller = now.group(ShardMap.CONTROLLER).nodeIds();
        return new InitialTopology(present).topology(before, controller, groups.isEmpty() ? before.groups() : groups);
    }

    private static Topology.Settings settings(Topology topology, int nodeId) {
        return topology.node(Math.min(nodeId, topology.nodes().size())).settings();
    }

    private Topology topology(Topology before, List<Integer> controller, List<Topology.Group> groups) {
        int[] replicas = new int[nodes.size() + 1];
        groups.forEach(group -> staying(group.nodeIds()).forEach(id -> replicas[id]++));
        List<Topology.Group> placed = groups.stream()
                .map(group -> new Topology.Group(group.id(), group.name(), filled(group.nodeIds(), replicas)))
                .toList();
        return new Topology(
                before.cluster(),
                before.shards(),
                nodes,
                filled(controller, new int[nodes.size() + 1]),
                placed,
                before.service());
    }

    private List<Integer> staying(List<Integer> members) {
        return members.stream().filter(ids::containsKey).map(ids::get).toList();
    }

    /**
     * Returns a group's members with their new ids, replacing removed members with the nodes that have the fewest
     * replicas.
     *
     * @param replicaCounts the number of replicas on each node, indexed by new node id; updated for each replacement
     */
    private List<Integer> filled(List<Integer> members, int[] replicas) {
        List<Integer> at = new ArrayList<>(staying(members));
        if (at.size() == members.size()) {
            return at;
        }
        while (at.size() < Math.min(members.size(), nodes.size())) {
            int next = IntStream.rangeClosed(1, nodes.size())
                    .filter(id -> !at.contains(id))
                    .boxed()
                    .min(Comparator.comparingInt(id -> replicas[id]))
                    .orElseThrow();
            at.add(next);
            replicas[next]++;
        }
        at.sort(null);
        return at;
    }
}
