package kvctl.node.topology;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import kvctl.protocol.ShardMap;

/**
 * Chooses the nodes of the groups for which a topology file lists none. Every node derives the initial groups from its
 * file at each start, so the result for a file must never change. For the same reason, added nodes are left out. If a
 * node has a zone, each group is spread over the failure domains; otherwise the groups are placed round robin.
 */
final class InitialPlacement {
    private final int entryCount;
    private final List<ShardMap.Node> nodes;
    private final Map<Integer, Integer> replicaCounts = new TreeMap<>();

    InitialPlacement(List<Topology.Node> entries) {
        entryCount = entries.size();
        nodes = entries.stream()
                .filter(node -> !node.added())
                .map(Topology.Node::toShardMapNode)
                .toList();
        nodes.forEach(node -> replicaCounts.put(node.nodeId(), 0));
    }

    List<Integer> nodeIds() {
        return List.copyOf(replicaCounts.keySet());
    }

    List<Integer> placeController() {
        // The controller does not count as a replica, so that listing its nodes does not change the other groups.
        return hasZones()
                ? spread(Math.min(nodes.size(), 3), new TreeMap<>(replicaCounts))
                : Topology.firstNodes(entryCount);
    }

    List<Integer> placeGroup(int groupIndex, int size) {
        return hasZones() ? spread(size, replicaCounts) : Topology.placeReplicas(groupIndex, size, nodeIds());
    }

    private boolean hasZones() {
        return nodes.stream().anyMatch(node -> !node.zone().isEmpty());
    }

    private List<Integer> spread(int size, Map<Integer, Integer> counts) {
        FailureDomains domains = FailureDomains.forInitialPlacement(nodes);
        List<Integer> members = new ArrayList<>();
        while (members.size() < size) {
            int next = domains.chooseNode(members, counts);
            members.add(next);
            counts.merge(next, 1, Integer::sum);
        }
        return members.stream().sorted().toList();
    }
}
