package kvctl.cli.command.fault;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import kvctl.cluster.view.NetworkPartitions;
import kvctl.protocol.Fault;
import kvctl.protocol.ShardMap;

/**
 * Describes a network partition in sentences: its sides, and which side keeps the majority of each group. Two nodes are
 * connected if messages pass in both directions. A partial partition, such as a bridge or a ring, has no sides and is
 * described by its blocked links.
 */
final class PartitionSummary {
    private final ShardMap map;
    private final List<Integer> nodeIds;
    private final List<String> unresponsive;
    private final List<String> otherFaultIds = new ArrayList<>();
    private final Set<List<Integer>> blockedLinks;

    /**
     * Combines a new fault with the faults that are already active.
     *
     * @param id the id of the new fault, which replaces an active fault with the same id
     */
    PartitionSummary(ShardMap map, String id, List<Fault> rules, ActiveFaults active) {
        this.map = map;
        this.nodeIds = map.nodes().stream().map(ShardMap.Node::nodeId).toList();
        this.unresponsive = active.unresponsive();
        List<Fault> allRules = new ArrayList<>(rules);
        for (ActiveFaults.Entry other : active.entries()) {
            if (!other.id().equals(id) && other.rules().stream().anyMatch(NetworkPartitions::blocksAllMessages)) {
                otherFaultIds.add(other.id());
                allRules.addAll(other.rules());
            }
        }
        this.blockedLinks = allRules.stream()
                .filter(NetworkPartitions::blocksAllMessages)
                .map(Fault.OfLink.class::cast)
                .map(link -> List.of(link.from(), link.to()))
                .collect(Collectors.toSet());
    }

    List<String> describe() {
        List<List<Integer>> sides =
                nodeIds.stream().map(this::connectedNodes).distinct().toList();
        boolean hasSides = sides.stream().mapToInt(List::size).sum() == nodeIds.size();
        boolean isSymmetric = blockedLinks.stream().allMatch(link -> isBlocked(link.get(1), link.get(0)));
        String others = otherFaultIds.isEmpty() ? "" : " (with " + String.join(" ", otherFaultIds) + ")";
        List<String> lines = new ArrayList<>();
        lines.add(
                hasSides
                        ? "Sides" + others + ": "
                                + sides.stream().map(this::names).collect(Collectors.joining(" | "))
                        : "The partition" + others + " is partial:");
        if (!hasSides || !isSymmetric) {
            lines.addAll(describeBlockedLinks());
        }
        Map<List<Integer>, List<String>> groupsByMajority = new LinkedHashMap<>();
        for (ShardMap.Group group : map.groups()) {
            List<Integer> members = nodesThatReachMajority(group);
            List<Integer> majority = hasSides && !members.isEmpty() ? connectedNodes(members.get(0)) : members;
            groupsByMajority.computeIfAbsent(majority, key -> new ArrayList<>()).add(group.name());
        }
        groupsByMajority.forEach((majority, groups) -> lines.add(describeMajority(majority, groups, hasSides)));
        return lines;
    }

    private List<String> describeBlockedLinks() {
        Map<List<Integer>, List<Integer>> sendersByTargets = nodeIds.stream()
                .collect(Collectors.groupingBy(
                        from -> nodesMatching(to -> isBlocked(from, to)), LinkedHashMap::new, Collectors.toList()));
        return sendersByTargets.entrySet().stream()
                .filter(entry -> !entry.getKey().isEmpty())
                .map(entry -> names(entry.getValue()) + " cannot send to " + names(entry.getKey()) + ".")
                .toList();
    }

    private String describeMajority(List<Integer> majority, List<String> groups, boolean hasSides) {
        boolean isEveryGroup =
                groups.size() > 1 && groups.size() == map.groups().size();
        String groupNames =
                isEveryGroup ? (majority.isEmpty() ? "any group" : "every group") : String.join(", ", groups);
        if (!majority.isEmpty()) {
            return hasSides
                    ? "Side " + names(majority) + " keeps the majority of " + groupNames + "."
                    : names(majority) + " can still reach a majority of " + groupNames + ".";
        }
        String down = unresponsive.isEmpty()
                ? ""
                : " while " + String.join(" ", unresponsive) + (unresponsive.size() == 1 ? " is" : " are")
                        + " not responding";
        // A user's external program may accept writes without a majority.
        String effect = map.isOfPrograms() ? "." : isEveryGroup ? ", so writes wait." : ", so writes there wait.";
        return (hasSides ? "No side has" : "No node reaches") + " a majority of " + groupNames + down + effect;
    }

    /** Returns the group's responsive members that are connected to a majority of it, counting themselves. */
    private List<Integer> nodesThatReachMajority(ShardMap.Group group) {
        List<Integer> members = nodesMatching(id -> group.nodeIds().contains(id) && !unresponsive.contains(name(id)));
        return members.stream()
                .filter(id ->
                        connectedNodes(id).stream().filter(members::contains).count() >= group.majority())
                .toList();
    }

    /** Returns the node itself and the nodes that it is connected to. */
    private List<Integer> connectedNodes(int id) {
        return nodesMatching(other -> !isBlocked(id, other) && !isBlocked(other, id));
    }

    private boolean isBlocked(int from, int to) {
        return blockedLinks.contains(List.of(from, to));
    }

    private List<Integer> nodesMatching(Predicate<Integer> filter) {
        return nodeIds.stream().filter(filter).toList();
    }

    private String names(List<Integer> ids) {
        return ids.stream().map(this::name).collect(Collectors.joining(" "));
    }

    private String name(int id) {
        return map.nodes().get(nodeIds.indexOf(id)).name();
    }
}
