package kvctl.cluster.process;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.Partitions;
import kvctl.cluster.view.Survey;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.QuorumHealth;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;

/**
 * Evaluates one status poll during startup to determine which groups of the started nodes are not ready yet, and
 * whether waiting longer can help.
 *
 * @param map the newest shard map
 * @param started the names of the nodes that were started, all of which responded
 * @param running the names of all nodes whose processes are running
 */
public record ReadinessTracker(Survey survey, ShardMap map, Set<String> started, Set<String> running) {
    /**
     * The reason why groups have no reachable leader, as the two parts of a message that surround the group names.
     *
     * @param prefix the text before the group names, which states the problem
     * @param suffix the text after the group names, which gives the cause and starts with a separator
     */
    private record Obstacle(String what, String why) {}

    /**
     * Returns the groups of the started nodes that have no leader, or whose leader a started node does not follow yet.
     */
    public List<ShardMap.Group> open() {
        return map.groups().stream()
                .filter(group -> own(group).stream().anyMatch(node -> isOpen(group, node)))
                .toList();
    }

    private boolean isOpen(ShardMap.Group group, String node) {
        NodeStatus.Replica replica = survey.replica(node, group.name());
        boolean isUntold = replica != null && replica.is(Role.UNTOLD);
        return !isUntold && (survey.leader(group.name()) == null || isOutside(group, node));
    }

    private boolean isOutside(ShardMap.Group group, String node) {
        NodeStatus.Replica replica = survey.replica(node, group.name());
        return replica != null && (replica.leaderId() == 0 || isForgetful(replica));
    }

    private static boolean isForgetful(NodeStatus.Replica replica) {
        return replica.is(Role.FORGETFUL);
    }

    private List<String> members(ShardMap.Group group) {
        return group.nodeIds().stream().map(map::nodeName).toList();
    }

    private List<String> own(ShardMap.Group group) {
        return members(group).stream().filter(started::contains).toList();
    }

    /** Describes what the pending groups are still missing, for the timeout error. */
    public String missing() {
        List<String> leaderless = open().stream()
                .map(ShardMap.Group::name)
                .filter(group -> survey.leader(group) == null)
                .toList();
        return leaderless.isEmpty()
                ? started.stream()
                        .map(node -> ClusterView.unready(survey.answers().get(node)))
                        .filter(lack -> lack != null)
                        .findFirst()
                        .orElse("not every node knows the leaders of its groups")
                : "no leader in " + String.join(", ", leaderless);
    }

    /**
     * Returns short descriptions of what prevents the pending groups from getting a reachable leader, or an empty list
     * if any of them may still get one.
     *
     * @param faults the active faults
     * @param timedOut true if the wait has timed out, in which case faults that only slow things down also count as
     *     causes
     */
    public List<String> obstacles(List<FaultStatus> faults, boolean isLate) {
        Map<Obstacle, List<String>> found = new LinkedHashMap<>();
        for (ShardMap.Group group : open()) {
            Obstacle obstacle = obstacle(group, faults, isLate);
            if (obstacle == null) {
                return List.of();
            }
            found.computeIfAbsent(obstacle, each -> new ArrayList<>()).add(group.name());
        }
        return found.entrySet().stream()
                .map(each -> each.getKey().what()
                        + String.join(", ", each.getValue())
                        + each.getKey().why())
                .toList();
    }

    /**
     * Returns true if the group's membership is changing: a node that is not a member in the shard map still has a
     * replica, so the previous members may still elect a leader.
     */
    private boolean isOnItsWay(ShardMap.Group group) {
        return survey.answers().keySet().stream()
                .anyMatch(node -> !members(group).contains(node) && survey.replica(node, group.name()) != null);
    }

    private Obstacle obstacle(ShardMap.Group group, List<FaultStatus> faults, boolean isLate) {
        List<String> able =
                members(group).stream().filter(node -> isAble(group, node)).toList();
        String leader = survey.leader(group.name());
        if (leader == null && isOnItsWay(group)) {
            return null;
        }
        if (leader == null && able.size() < group.majority()) {
            return new Obstacle("no leader in ", ": " + absent(group));
        }
        List<String> waiting =
                own(group).stream().filter(node -> isOpen(group, node)).toList();
        if (waiting.stream().anyMatch(node -> isCopying(group, node))) {
            return null;
        }
        // The sets of nodes that need connectivity: a majority of the voters if there is no leader, otherwise each
        // waiting node and its leader.
        List<List<Integer>> bonds = leader == null
                ? List.of(able.stream().map(this::id).toList())
                : waiting.stream().map(node -> List.of(id(node), id(leader))).toList();
        int needed = leader == null ? group.majority() : 2;
        List<Fault> rules = Partitions.rules(faults, isLate);
        if (bonds.stream().anyMatch(bond -> QuorumHealth.maxConnectedNodes(rules, bond) >= needed)) {
            return null;
        }
        List<FaultStatus> guilty = faults.stream()
                .filter(fault -> bonds.stream()
                        .anyMatch(bond -> !Partitions.between(List.of(fault), isLate, bond)
                                .isEmpty()))
                .toList();
        return new Obstacle(
                "no leader can be reached by " + String.join(", ", waiting) + " in ",
                "; " + Partitions.inForce(guilty));
    }

    /**
     * Returns true if the node can vote in the group. A node that is running but does not respond is assumed to be busy
     * and counts as a voter.
     */
    private boolean isAble(ShardMap.Group group, String node) {
        NodeStatus.Replica replica = survey.replica(node, group.name());
        boolean answers = survey.answers().containsKey(node);
        return running.contains(node)
                && (!answers || replica != null && Role.of(replica.role()).votes());
    }

    /**
     * Returns true if the node is recovering lost data and is worth waiting for. A node that stores its data on disk is
     * awaited even if it knows no leader, because the user who is repairing it expects confirmation that the recovery
     * is complete.
     */
    private boolean isCopying(ShardMap.Group group, String node) {
        NodeStatus.Replica replica = survey.replica(node, group.name());
        return replica != null
                && isForgetful(replica)
                && (replica.leaderId() != 0
                        || survey.answers().get(node).store().lasts());
    }

    private String absent(ShardMap.Group group) {
        String down =
                members(group).stream().filter(node -> !running.contains(node)).collect(Collectors.joining(", "));
        String empty = members(group).stream()
                .filter(node -> running.contains(node) && !isAble(group, node))
                .collect(Collectors.joining(", "));
        return (down.isEmpty() ? "" : down + " down")
                + (down.isEmpty() || empty.isEmpty() ? "" : ", ")
                + (empty.isEmpty() ? "" : empty + " without its data");
    }

    private int id(String node) {
        return map.nodes().stream()
                .filter(each -> each.name().equals(node))
                .mapToInt(ShardMap.Node::nodeId)
                .findFirst()
                .orElse(0);
    }
}
