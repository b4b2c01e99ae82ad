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
import kvctl.protocol.Change;
import kvctl.protocol.ShardMap;

/**
 * Validates a change to nodes or replica placement and computes the resulting desired membership. The result depends
 * only on the arguments.
 */
final class ReplicaPlacement {
    /** Matches a host name or IP address. */
    private static final Pattern HOST = Pattern.compile("[A-Za-z0-9:._-]{1,253}");

    private final ShardMap map;
    private final List<ShardMap.Node> first;
    private final DesiredMembership roster;

    /**
     * Creates a planner for the current membership.
     *
     * @param map the latest shard map
     * @param initialNodes the nodes with which the cluster was created
     */
    ReplicaPlacement(ShardMap map, List<ShardMap.Node> first, DesiredMembership roster) {
        this.map = map;
        this.first = first;
        this.roster = roster;
    }

    static boolean isFor(Change change) {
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
    DesiredMembership next(Change change, long index) throws InvalidChangeException {
        if (change instanceof Change.Place place) {
            return place(place.groups(), index);
        } else if (change instanceof Change.Spread spread) {
            return spread(spread.without(), index);
        } else if (change instanceof Change.AddNode add) {
            return add(add);
        }
        return remove(node(((Change.RemoveNode) change).nodeId()));
    }

    // --- Replica changes ---

    private DesiredMembership place(List<Change.Placed> groups, long index) throws InvalidChangeException {
        DesiredMembership next = roster;
        for (Change.Placed placed : groups) {
            ShardMap.Group group = map.group(placed.group());
            String name = InvalidChangeException.quoted(placed.group());
            InvalidChangeException.unless(group != null, "There is no group " + name + ".");
            int size = placed.nodeIds().size();
            InvalidChangeException.unless(
                    size >= 1 && size <= Sharding.NODES_PER_GROUP_MAX,
                    "Group " + name + " must have 1 to " + Sharding.NODES_PER_GROUP_MAX + " nodes, not " + size + ".");
            InvalidChangeException.unless(
                    new HashSet<>(placed.nodeIds()).size() == size, "A node is listed twice for group " + name + ".");
            for (int nodeId : placed.nodeIds()) {
                node(nodeId);
            }
            next = placed(next, group, placed.nodeIds(), index);
        }
        return next;
    }

    private static DesiredMembership placed(
            DesiredMembership roster, ShardMap.Group group, List<Integer> nodeIds, long index) {
        List<Integer> sorted = nodeIds.stream().sorted().toList();
        List<Integer> now = roster.of(group).nodeIds().stream().sorted().toList();
        return sorted.equals(now) ? roster : roster.with(group, sorted, index);
    }

    private DesiredMembership spread(List<Integer> without, long index) throws InvalidChangeException {
        for (int nodeId : without) {
            node(nodeId);
        }
        List<Integer> nodeIds = map.nodes().stream()
                .map(ShardMap.Node::nodeId)
                .filter(nodeId -> !without.contains(nodeId))
                .toList();
        InvalidChangeException.unless(!nodeIds.isEmpty(), "At least one node must remain.");
        SortedMap<Integer, List<Integer>> now = new TreeMap<>();
        map.groups().forEach(group -> now.put(group.groupId(), roster.of(group).nodeIds()));
        SortedMap<Integer, List<Integer>> then = ReplicaBalancer.over(now, nodeIds);
        DesiredMembership next = roster;
        for (ShardMap.Group group : map.groups()) {
            next = placed(next, group, then.get(group.groupId()), index);
        }
        return next;
    }

    // --- Node changes ---

    private ShardMap.Node node(int nodeId) throws InvalidChangeException {
        ShardMap.Node node = map.nodes().stream()
                .filter(each -> each.nodeId() == nodeId)
                .findFirst()
                .orElse(null);
        InvalidChangeException.unless(node != null, "There is no node " + nodeId + ".");
        return node;
    }

    private DesiredMembership add(Change.AddNode add) throws InvalidChangeException {
        String name = InvalidChangeException.quoted(add.name());
        InvalidChangeException.unless(
                Sharding.NAME.matcher(add.name()).matches(),
                name + " is not a valid node name: " + Sharding.NAME_RULE + ".");
        InvalidChangeException.unless(
                HOST.matcher(add.host()).matches(),
                InvalidChangeException.quoted(add.host()) + " is not a valid host name or " + "address.");
        InvalidChangeException.unless(
                add.port() >= 1 && add.port() <= 65535, "The port must be 1 to 65535, not " + add.port() + ".");
        for (ShardMap.Node node : map.nodes()) {
            InvalidChangeException.unless(
                    !node.name().equals(add.name()), "Node " + name + " already exists; choose another name.");
            InvalidChangeException.unless(
                    !node.host().equals(add.host()) || node.port() != add.port(),
                    "Node '" + node.name() + "' already uses " + add.host() + ":" + add.port() + ".");
        }
        int nodeId = 1
                + Stream.concat(first.stream(), roster.added().values().stream())
                        .mapToInt(ShardMap.Node::nodeId)
                        .max()
                        .orElse(0);
        return roster.adding(new ShardMap.Node(nodeId, add.name(), add.host(), add.port()));
    }

    private DesiredMembership remove(ShardMap.Node node) throws InvalidChangeException {
        List<String> there = map.groups().stream()
                .filter(group -> roster.of(group).on(node.nodeId()) != null)
                .map(ShardMap.Group::name)
                .toList();
        InvalidChangeException.unless(
                there.isEmpty(),
                "Node '" + node.name() + "' has replicas of " + String.join(" ", there)
                        + ", which must move to other nodes first.");
        return roster.removing(node.nodeId());
    }

    // --- Descriptions ---

    /**
     * Returns a one-line, user-facing description of how {@code next} differs from the current membership. The
     * controller stores this text in its replicated state, so it must be identical in all releases.
     */
    String line(DesiredMembership next) {
        List<String> changes = new ArrayList<>();
        for (ShardMap.Group group : map.groups()) {
            List<Integer> before = roster.of(group).nodeIds();
            List<Integer> after = next.of(group).nodeIds();
            String gone = names(before.stream().filter(id -> !after.contains(id)));
            String come = names(after.stream().filter(id -> !before.contains(id)));
            if (!gone.isEmpty() || !come.isEmpty()) {
                changes.add(group.name()
                        + (gone.isEmpty()
                                ? " gets a replica on " + come
                                : come.isEmpty()
                                        ? " loses its replica on " + gone
                                        : " moves to " + come + " from " + gone));
            }
        }
        next.added().values().stream()
                .filter(node -> !roster.added().containsKey(node.nodeId()))
                .forEach(node -> changes.add("'" + node.name() + "' is added as node " + node.nodeId()));
        next.removed().stream()
                .filter(nodeId -> !roster.removed().contains(nodeId))
                .forEach(nodeId -> changes.add(map.nodeName(nodeId) + " is removed"));
        return changes.isEmpty() ? "Already done; nothing changed." : String.join(", ", changes) + ".";
    }

    private String names(Stream<Integer> nodeIds) {
        return nodeIds.sorted(Comparator.naturalOrder()).map(map::nodeName).collect(Collectors.joining(" "));
    }
}
