package kvctl.cluster.view;

import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;

/**
 * The groups that cannot elect a leader because too few of their replicas still have their data. The loss is permanent
 * unless an unresponsive node turns out to have the data.
 *
 * @param groups the names of the affected groups
 * @param survivors for each affected data group, the node with the most recent remaining copy; empty if no copy remains
 * @param unresponsive the members of these groups that do not respond, so that it is unknown what data they have
 */
public record QuorumLoss(List<String> groups, List<String> survivors, List<String> unresponsive) {
    static QuorumLoss detect(ClusterView view) {
        List<ShardMap.Group> lost = view.groups().stream()
                .filter(group -> view.leader(group.groupId()) == null
                        && 2
                                        * groupReplicas(view, group)
                                                .filter(QuorumLoss::hasLostData)
                                                .count()
                                >= group.nodeIds().size())
                .toList();
        return new QuorumLoss(
                lost.stream().map(ShardMap.Group::name).toList(),
                lost.stream()
                        .filter(group -> group.groupId() != ShardMap.CONTROLLER)
                        .flatMap(group -> findMostUpToDateNode(view.nodes(), group.groupId()).stream())
                        .map(node -> node.info().name())
                        .distinct()
                        .toList(),
                lost.stream()
                        .flatMap(group -> group.nodeIds().stream())
                        .map(view::node)
                        .filter(Objects::nonNull)
                        .filter(node -> !node.isUp())
                        .map(node -> node.info().name())
                        .distinct()
                        .toList());
    }

    private static boolean hasLostData(NodeStatus.Replica replica) {
        return replica.is(Role.FORGETFUL) || replica.is(Role.WIPED);
    }

    private static Stream<NodeStatus.Replica> groupReplicas(ClusterView view, ShardMap.Group group) {
        return view.nodes().stream().map(node -> node.replica(group.groupId())).filter(replica -> replica != null);
    }

    /**
     * Returns the node among the given ones whose replica of the group has applied the most entries, ignoring replicas
     * that lost their data.
     */
    public static Optional<ClusterView.Node> findMostUpToDateNode(List<ClusterView.Node> nodes, int groupId) {
        return nodes.stream()
                .filter(node -> node.replica(groupId) != null && !hasLostData(node.replica(groupId)))
                .max(Comparator.comparingLong(node -> node.replica(groupId).lastApplied()));
    }

    public boolean hasNoAffectedGroups() {
        return groups.isEmpty();
    }

    /** Returns true if a group has lost its quorum and no unresponsive node remains that could restore it. */
    public boolean isPermanent() {
        return !hasNoAffectedGroups() && unresponsive.isEmpty();
    }

    public String describe() {
        String names = String.join(", ", groups);
        String summary =
                names + (groups.size() == 1 ? " has lost most of its disks. " : " have lost most of their disks. ");
        if (!unresponsive.isEmpty()) {
            return summary + "Start " + String.join(", ", unresponsive) + " first: "
                    + (unresponsive.size() == 1 ? "it" : "they") + " may still have the data.";
        }
        return survivors.isEmpty()
                ? "The data of " + names + " is permanently lost: too few nodes still have a copy."
                : summary + String.join(", ", survivors) + " still "
                        + (survivors.size() == 1 ? "has a copy" : "have copies")
                        + ", perhaps without the latest writes.";
    }

    /**
     * Returns a hint with the commands that recover from the loss, and a warning if they delete data.
     *
     * @param cluster the cluster's name, or its address if it does not run on this machine
     */
    public String recoveryHint(String cluster) {
        if (cluster.contains(":")) {
            return recoveryHintForRemoteCluster(cluster);
        }
        if (!unresponsive.isEmpty()) {
            return "kvctl start " + String.join(" ", unresponsive);
        }
        String file = cluster + ".backup";
        return survivors.isEmpty()
                ? "kvctl cluster down " + cluster
                        + " --purge, then kvctl cluster up starts again empty; first save the other groups, because "
                        + "this deletes their data, too"
                : "save it and load it into a new cluster (add -f FILE to cluster up if a topology describes this one):\n  kvctl backup "
                        + file + " --from "
                        + String.join(",", survivors) + "\n  kvctl cluster down " + cluster
                        + " && kvctl cluster up --name "
                        + cluster + "-2 --detach && kvctl restore " + file;
    }

    private String recoveryHintForRemoteCluster(String address) {
        if (!unresponsive.isEmpty()) {
            return "start " + String.join(", ", unresponsive) + " on "
                    + (unresponsive.size() == 1 ? "its machine" : "their machines");
        }
        String rebuildStep = "start all nodes with empty data directories and a new cluster name, and restore ";
        return survivors.isEmpty()
                ? rebuildStep + "the last backup"
                : "save it with 'kvctl -c " + address + " backup rest.backup --from " + String.join(",", survivors)
                        + "', then " + rebuildStep + "that file";
    }
}
