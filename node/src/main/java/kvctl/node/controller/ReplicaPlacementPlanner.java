package kvctl.node.controller;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.node.topology.FailureDomains;
import kvctl.protocol.Change;
import kvctl.protocol.ShardMap;

/**
 * Validates a change to nodes or replica placement and computes the resulting desired membership. The result depends
 * only on the arguments.
 */
final class ReplicaPlacementPlanner {
    /** Matches a host name or IP address. */
    private static final Pattern HOST_PATTERN = Pattern.compile("[A-Za-z0-9:._-]{1,253}");

    private final ShardMap map;
    private final List<ShardMap.Node> initialNodes;
    private final DesiredMembership membership;

    /**
     * Creates a planner for the current membership.
     *
     * @param map the latest shard map
     * @param initialNodes the nodes with which the cluster was created
     */
    ReplicaPlacementPlanner(ShardMap map, List<ShardMap.Node> initialNodes, DesiredMembership membership) {
        this.map = map;
        this.initialNodes = initialNodes;
        this.membership = membership;
    }

    static boolean isMembershipChange(Change change) {
        return change instanceof Change.Place
                || change instanceof Change.Spread
                || change instanceof Change.AddNode
                || change instanceof Change.RemoveNode;
    }

    /**
     * Computes the desired membership after a change.
     *
     * @param index the log index of the entry that requests the change
     * @return the new membership, or the current instance if the change has no effect
     * @throws InvalidChangeException if the change is invalid
     */
    DesiredMembership planChange(Change change, long index) throws InvalidChangeException {
        if (change instanceof Change.Place place) {
            return placeReplicas(place.groups(), index);
        } else if (change instanceof Change.Spread spread) {
            // Replicas of any release must apply the entry alike, and their topologies may have different zones.
            return placeReplicas(
                    spreadReplicas(map.groups(), spread.without(), FailureDomains.ofSeparateNodes(map.nodes())), index);
        } else if (change instanceof Change.AddNode add) {
            return addNode(add);
        }
        return removeEmptyNode(requireNode(((Change.RemoveNode) change).nodeId()));
    }

    // --- Replica changes ---

    private DesiredMembership placeReplicas(List<Change.Placed> groups, long index) throws InvalidChangeException {
        DesiredMembership next = membership;
        for (Change.Placed placed : groups) {
            ShardMap.Group group = map.group(placed.group());
            String name = InvalidChangeException.quoteName(placed.group());
            InvalidChangeException.throwUnless(group != null, "There is no group " + name + ".");
            int size = placed.nodeIds().size();
            InvalidChangeException.throwUnless(
                    size >= 1 && size <= ShardingPlanner.MAX_NODES_PER_GROUP,
                    "Group " + name + " must have 1 to " + ShardingPlanner.MAX_NODES_PER_GROUP + " nodes, not " + size
                            + ".");
            InvalidChangeException.throwUnless(
                    new HashSet<>(placed.nodeIds()).size() == size, "A node is listed twice for group " + name + ".");
            for (int nodeId : placed.nodeIds()) {
                requireNode(nodeId);
            }
            next = assignReplicasIfChanged(next, group, placed.nodeIds(), index);
        }
        return next;
    }

    private static DesiredMembership assignReplicasIfChanged(
            DesiredMembership membership, ShardMap.Group group, List<Integer> nodeIds, long index) {
        List<Integer> sorted = nodeIds.stream().sorted().toList();
        List<Integer> current =
                membership.assignmentOf(group).nodeIds().stream().sorted().toList();
        return sorted.equals(current) ? membership : membership.withAssignment(group, sorted, index);
    }

    /**
     * Returns the nodes that each group has after a {@link Change.Spread} over the given domains. The controller has
     * almost no load, so it does not count: a node with fewer data groups instead of it might find none to lead.
     */
    List<Change.Placed> spreadOverDomains(List<Integer> excluded, FailureDomains domains)
            throws InvalidChangeException {
        List<Change.Placed> placed = new ArrayList<>(spreadReplicas(map.dataGroups(), excluded, domains));
        placed.addAll(spreadReplicas(List.of(map.group(ShardMap.CONTROLLER)), excluded, domains));
        return placed;
    }

    private List<Change.Placed> spreadReplicas(
            List<ShardMap.Group> groups, List<Integer> excluded, FailureDomains domains) throws InvalidChangeException {
        for (int nodeId : excluded) {
            requireNode(nodeId);
        }
        List<Integer> nodeIds = map.nodes().stream()
                .map(ShardMap.Node::nodeId)
                .filter(nodeId -> !excluded.contains(nodeId))
                .toList();
        InvalidChangeException.throwUnless(!nodeIds.isEmpty(), "At least one node must remain.");
        SortedMap<Integer, List<Integer>> current = new TreeMap<>();
        groups.forEach(group ->
                current.put(group.groupId(), membership.assignmentOf(group).nodeIds()));
        SortedMap<Integer, List<Integer>> balanced = ReplicaBalancer.balance(current, nodeIds, domains);
        return groups.stream()
                .map(group -> new Change.Placed(group.name(), balanced.get(group.groupId())))
                .toList();
    }

    // --- Node changes ---

    private ShardMap.Node requireNode(int nodeId) throws InvalidChangeException {
        ShardMap.Node node = map.nodes().stream()
                .filter(each -> each.nodeId() == nodeId)
                .findFirst()
                .orElse(null);
        InvalidChangeException.throwUnless(node != null, "There is no node " + nodeId + ".");
        return node;
    }

    private DesiredMembership addNode(Change.AddNode add) throws InvalidChangeException {
        String name = InvalidChangeException.quoteName(add.name());
        InvalidChangeException.throwUnless(
                ShardingPlanner.NAME_PATTERN.matcher(add.name()).matches(),
                name + " is not a valid node name: " + ShardingPlanner.NAME_RULE + ".");
        InvalidChangeException.throwUnless(
                HOST_PATTERN.matcher(add.host()).matches(),
                InvalidChangeException.quoteName(add.host()) + " is not a valid host name or address.");
        InvalidChangeException.throwUnless(
                add.port() >= 1 && add.port() <= 65535, "The port must be 1 to 65535, not " + add.port() + ".");
        InvalidChangeException.throwUnless(
                add.zone().isEmpty()
                        || ShardingPlanner.NAME_PATTERN.matcher(add.zone()).matches(),
                InvalidChangeException.quoteName(add.zone()) + " is not a valid zone name: " + ShardingPlanner.NAME_RULE
                        + ".");
        for (ShardMap.Node node : map.nodes()) {
            InvalidChangeException.throwUnless(
                    !node.name().equals(add.name()), "Node " + name + " already exists; choose another name.");
            InvalidChangeException.throwUnless(
                    !node.host().equals(add.host()) || node.port() != add.port(),
                    "Node '" + node.name() + "' already uses " + add.host() + ":" + add.port() + ".");
        }
        return membership.withNodeAdded(
                new ShardMap.Node(nextNodeId(), add.name(), add.host(), add.port(), add.zone()));
    }

    int nextNodeId() {
        return 1
                + Stream.concat(initialNodes.stream(), membership.addedNodes().values().stream())
                        .mapToInt(ShardMap.Node::nodeId)
                        .max()
                        .orElse(0);
    }

    private DesiredMembership removeEmptyNode(ShardMap.Node node) throws InvalidChangeException {
        List<String> hostedGroups = map.groups().stream()
                .filter(group -> membership.assignmentOf(group).memberOn(node.nodeId()) != null)
                .map(ShardMap.Group::name)
                .toList();
        InvalidChangeException.throwUnless(
                hostedGroups.isEmpty(),
                "Node '" + node.name() + "' has replicas of " + String.join(" ", hostedGroups)
                        + ", which must move to other nodes first.");
        return membership.withNodeRemoved(node.nodeId());
    }

    // --- User-facing descriptions of membership changes ---

    /**
     * Returns a one-line, user-facing description of how {@code next} differs from the current membership. The
     * controller stores this text in its replicated state, so it must be identical in all releases.
     */
    String describeChange(DesiredMembership next) {
        List<String> changes = new ArrayList<>();
        for (ShardMap.Group group : map.groups()) {
            List<Integer> before = membership.assignmentOf(group).nodeIds();
            List<Integer> after = next.assignmentOf(group).nodeIds();
            String removed = formatNodeNames(before.stream().filter(id -> !after.contains(id)));
            String added = formatNodeNames(after.stream().filter(id -> !before.contains(id)));
            if (!removed.isEmpty() || !added.isEmpty()) {
                changes.add(group.name()
                        + (removed.isEmpty()
                                ? " gets a replica on " + added
                                : added.isEmpty()
                                        ? " loses its replica on " + removed
                                        : " moves to " + added + " from " + removed));
            }
        }
        next.addedNodes().values().stream()
                .filter(node -> !membership.addedNodes().containsKey(node.nodeId()))
                .forEach(node -> changes.add("'" + node.name() + "' is added as node " + node.nodeId()));
        next.removedNodeIds().stream()
                .filter(nodeId -> !membership.removedNodeIds().contains(nodeId))
                .forEach(nodeId -> changes.add(map.nodeName(nodeId) + " is removed"));
        return changes.isEmpty() ? "Already done; nothing changed." : String.join(", ", changes) + ".";
    }

    private String formatNodeNames(Stream<Integer> nodeIds) {
        return nodeIds.sorted(Comparator.naturalOrder()).map(map::nodeName).collect(Collectors.joining(" "));
    }
}
