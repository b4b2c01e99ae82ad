package kvctl.cli.command.status;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import kvctl.cli.core.monitor.NodeState;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.HelpPrinter;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.WipedNodeDetector;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Prints the table of groups for {@code status}, followed by their fault tolerance and the problems of their replicas.
 */
final class GroupStatusPrinter {
    private final Shell shell;

    GroupStatusPrinter(Shell shell) {
        this.shell = shell;
    }

    void print(ClusterView view) {
        shell.console().println("");
        try (RowWriter rows = shell.openRowWriter(
                "groups",
                Column.ofText("group"),
                Column.ofText("leader"),
                Column.ofInteger("term"),
                Column.ofInteger("commit").withHeading("COMMIT INDEX").asOptional(),
                Column.ofInteger("shards"),
                Column.ofInteger("keys"),
                Column.ofText("replicas"))) {
            for (ShardMap.Group group : view.groups()) {
                ClusterView.Node leader = view.leader(group.groupId());
                NodeStatus.Replica leaderReplica = leader == null ? null : leader.replica(group.groupId());
                rows.writeRow(
                        List.of(Color.PLAIN, leader == null ? Color.RED : Color.GREEN),
                        group.name(),
                        leader == null ? "none" : leader.info().name(),
                        leaderReplica == null ? null : (Object) leaderReplica.term(),
                        leaderReplica == null ? null : (Object) leaderReplica.commitIndex(),
                        countShards(view, group),
                        leaderReplica == null || group.groupId() == ShardMap.CONTROLLER
                                ? null
                                : (Object) leaderReplica.keys(),
                        describeReplicas(view, group));
            }
        }
        List<ShardMap.Group> waiting = view.groups().stream()
                .filter(group -> !findNodesBlockingReplicaMove(view, group).isEmpty())
                .toList();
        GroupFaultTolerance.describe(view.groups().stream()
                        .filter(group -> !waiting.contains(group))
                        .map(group -> GroupFaultTolerance.forGroup(view, group))
                        .toList())
                .forEach(this::printSentence);
        for (ShardMap.Group group : waiting) {
            List<String> names = findNodesBlockingReplicaMove(view, group);
            printSentence(group.name() + " can't move its replicas yet: " + String.join(", ", names)
                    + (names.size() == 1
                            ? ", which should get a replica, does not respond. Start it"
                            : ", which should get replicas, do not respond. Start them")
                    + ", or leave out such nodes: kvctl rebalance --without " + String.join(",", names));
        }
        for (ShardMap.Group group : view.groups()) {
            group.nodeIds().stream()
                    .map(id -> describeReplicaNotFollowingLeader(view, group, view.node(id)))
                    .filter(Objects::nonNull)
                    .forEach(this::printSentence);
        }
    }

    /**
     * Returns the unresponsive nodes that block a move of the group's replicas, or an empty list if there are none.
     * These nodes are due to receive replicas that other nodes hold in the meantime.
     *
     * <p>No node reports which members are new, so this is a heuristic. It assumes one new member for each departing
     * one, subtracts those that are already copying, and picks the unresponsive members with the lowest match index at
     * the leader.
     */
    private static List<String> findNodesBlockingReplicaMove(ClusterView view, ShardMap.Group group) {
        ClusterView.Node leader = view.leader(group.groupId());
        if (leader == null) {
            return List.of();
        }
        Map<Integer, Long> matchIndexes = leader.replica(group.groupId()).peers().stream()
                .collect(Collectors.toMap(NodeStatus.Peer::nodeId, NodeStatus.Peer::matchIndex));
        long leaving = view.nodes().stream()
                .filter(node -> !group.nodeIds().contains(node.info().nodeId()))
                .filter(node -> node.replica(group.groupId()) != null
                        || matchIndexes.containsKey(node.info().nodeId()))
                .count();
        long copying = view.nodes().stream()
                .filter(node ->
                        node.isUp() && group.nodeIds().contains(node.info().nodeId()))
                .map(node -> node.replica(group.groupId()))
                .filter(replica -> replica == null || replica.is(Role.LEARNER))
                .count();
        List<ClusterView.Node> down = view.nodes().stream()
                .filter(node ->
                        !node.isUp() && group.nodeIds().contains(node.info().nodeId()))
                .sorted(Comparator.comparing(
                        node -> matchIndexes.getOrDefault(node.info().nodeId(), -1L)))
                .toList();
        long unknown = down.stream()
                .filter(node -> !matchIndexes.containsKey(node.info().nodeId()))
                .count();
        return down.stream()
                .limit(leaving == 0 ? 0 : Math.max(unknown, leaving - copying))
                .map(node -> node.info().name())
                .toList();
    }

    /**
     * Returns a sentence that describes a replica that does not follow its group's leader, or null if the replica
     * follows the leader or cannot do so because its disk is empty.
     */
    private static @Nullable String describeReplicaNotFollowingLeader(
            ClusterView view, ShardMap.Group group, ClusterView.@Nullable Node node) {
        ClusterView.Node leader = view.leader(group.groupId());
        if (leader == null
                || node == null
                || node.describeReplicaNotFollowingLeader(group.groupId(), view.leaderId(group.groupId())) == null) {
            return null;
        }
        NodeStatus.Replica replica = node.replica(group.groupId());
        if (WipedNodeDetector.isWiped(node.status()) || WipedNodeDetector.isAwaitingBootstrap(node.status())) {
            return null;
        }
        String name = node.info().name();
        boolean aheadOfLeader = replica.leaderId() == 0
                && replica.lastApplied() > leader.replica(group.groupId()).commitIndex();
        if (aheadOfLeader || replica.is(Role.DIVERGED)) {
            return name + " and its leader " + leader.info().name() + " have committed different entries in "
                    + group.name() + ": one of them was restored from an older disk. 'kvctl backup FILE --from "
                    + name + "' saves the data of " + name + "; 'kvctl node replace " + name
                    + "' then makes it copy the data of the others.";
        }
        ClusterView.Node other = view.node(replica.leaderId());
        String relation = other == null
                ? " knows no leader of "
                : other.equals(node)
                        ? " still leads "
                        : " still follows " + other.info().name() + " in ";
        return node.info().name() + relation + group.name() + " in term " + replica.term() + ", but "
                + leader.info().name() + " leads it in term "
                + leader.replica(group.groupId()).term();
    }

    /** Returns the number of shards that the group owns, or null for the controller group, which owns none. */
    static @Nullable Long countShards(ClusterView view, ShardMap.Group group) {
        if (group.groupId() == ShardMap.CONTROLLER) {
            return null;
        }
        long shards = 0;
        for (int groupId : view.map().shardGroups()) {
            shards += groupId == group.groupId() ? 1 : 0;
        }
        return shards;
    }

    /** Lists the group's nodes, followed by those that have a problem, as in {@code n1 n2 n3 (n1 down)}. */
    private static String describeReplicas(ClusterView view, ShardMap.Group group) {
        List<String> names = new ArrayList<>();
        Map<String, String> namesByProblem = new LinkedHashMap<>();
        for (int nodeId : group.nodeIds()) {
            ClusterView.Node node = view.node(nodeId);
            if (node == null) {
                continue;
            }
            String name = node.info().name();
            names.add(name);
            if (!node.isUp()) {
                namesByProblem.merge(NodeState.ofFailure(node.problem()).text(), name + " ", String::concat);
            } else if (node.describeReplicaNotFollowingLeader(group.groupId(), view.leaderId(group.groupId()))
                    != null) {
                namesByProblem.merge("not following", name + " ", String::concat);
            }
        }
        String problems = namesByProblem.entrySet().stream()
                .map(entry -> entry.getValue() + entry.getKey())
                .collect(Collectors.joining(", "));
        return String.join(" ", names) + (problems.isEmpty() ? "" : " (" + problems + ")");
    }

    private void printSentence(String text) {
        shell.console().println(HelpPrinter.wrapForTerminal(shell, text, 2));
    }
}
