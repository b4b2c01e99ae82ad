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
 * The groups of nodes that were started, by what all nodes say at one moment: which of them are still waited for, and
 * where waiting does not help.
 *
 * @param map the newest
 * @param started names of the nodes that were started, which all answer
 * @param running names of all nodes whose processes run
 */
public record ReadinessTracker(Survey survey, ShardMap map, Set<String> started, Set<String> running) {
    /** @param what misses a leader; names of groups follow, and then why, with what parts it from them */
    private record Obstacle(String what, String why) {}

    /** Those without a leader, or with one that a started node does not follow yet. */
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

    /** What the open groups lack, for who has waited long enough. */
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
     * What keeps the leaders of the open groups away, in some words each; empty if one of them may still come.
     *
     * @param faults that are in force
     * @param isLate a fault that only slows things down has had its time, too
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

    /** A node has a replica that the group is not to keep: those before may still decide. */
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
        // Those who have to reach each other: a majority, or each that waits and its leader.
        List<List<Integer>> bonds = leader == null
                ? List.of(able.stream().map(this::id).toList())
                : waiting.stream().map(node -> List.of(id(node), id(leader))).toList();
        int needed = leader == null ? group.majority() : 2;
        List<Fault> rules = Partitions.rules(faults, isLate);
        if (bonds.stream().anyMatch(bond -> QuorumHealth.mostTogether(rules, bond) >= needed)) {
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

    /** It can vote. Who runs and does not answer is busy. */
    private boolean isAble(ShardMap.Group group, String node) {
        NodeStatus.Replica replica = survey.replica(node, group.name());
        boolean answers = survey.answers().containsKey(node);
        return running.contains(node)
                && (!answers || replica != null && Role.of(replica.role()).votes());
    }

    /**
     * It gets back what it had. Of a node that keeps its data on disk somebody waits to hear that it has everything: who
     * repairs it.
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
