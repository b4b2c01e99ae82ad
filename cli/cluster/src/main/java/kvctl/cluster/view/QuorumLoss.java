package kvctl.cluster.view;

import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.IntPredicate;
import kvctl.node.health.GroupDiagnosis;
import kvctl.node.topology.Topology;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * The groups that cannot elect a leader because too few of their replicas still have their data. The loss is permanent
 * unless an unresponsive node turns out to have the data.
 *
 * @param clusterId the name of the cluster
 * @param groups the names of the affected groups
 * @param survivors for each affected data group, the node with the most recent remaining copy; empty if no copy remains
 * @param unresponsive the members of these groups that do not respond, so that it is unknown what data they have
 * @param needsPartialBackup whether some data groups, but not all, have no copy on any responding node
 */
public record QuorumLoss(
        String clusterId,
        List<String> groups,
        List<String> survivors,
        List<String> unresponsive,
        boolean needsPartialBackup) {
    /**
     * Finds the groups that have lost their quorum.
     *
     * @param isAbsent selects the unresponsive nodes that are assumed never to return
     */
    static QuorumLoss detect(ClusterView view, IntPredicate isAbsent) {
        List<ShardMap.Group> lost = view.groups().stream()
                .filter(group -> view.leader(group.groupId()) == null)
                .filter(group -> !keepsMajority(view, group, isAbsent))
                .toList();
        boolean needsAbsentNodes = lost.stream().anyMatch(group -> keepsMajority(view, group, id -> false));
        long groupsWithoutCopy = view.map().dataGroups().stream()
                .filter(group -> lost.contains(group)
                        && findMostUpToDateNode(view.nodes(), group.groupId()).isEmpty())
                .count();
        return new QuorumLoss(
                view.map().clusterId(),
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
                        .filter(node ->
                                !node.isUp() && (isAbsent.test(node.info().nodeId()) || !needsAbsentNodes))
                        .map(node -> node.info().name())
                        .distinct()
                        .toList(),
                groupsWithoutCopy > 0
                        && groupsWithoutCopy < view.map().dataGroups().size());
    }

    private static boolean keepsMajority(ClusterView view, ShardMap.Group group, IntPredicate isAbsent) {
        return GroupDiagnosis.isMajority(group, id -> {
            ClusterView.Node node = view.node(id);
            NodeStatus.Replica replica = node == null ? null : node.replica(group.groupId());
            return replica == null ? node == null || node.isUp() || !isAbsent.test(id) : !hasLostData(replica);
        });
    }

    private static boolean hasLostData(NodeStatus.Replica replica) {
        return replica.is(Role.FORGETFUL) || replica.is(Role.WIPED);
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
        if (affectsOnlyController()) {
            return summary + "The keys are intact, but the cluster can no longer be reconfigured.";
        }
        return survivors.isEmpty()
                ? "The data of " + names + " is permanently lost: too few nodes still have a copy."
                : summary + String.join(", ", survivors) + " still "
                        + (survivors.size() == 1 ? "has a copy" : "have copies")
                        + ", perhaps without the latest writes.";
    }

    private boolean affectsOnlyController() {
        return groups.equals(List.of(Topology.CONTROLLER));
    }

    /**
     * Returns a short hint that refers to {@code doctor} for the recovery, for errors that usually have a passing cause.
     *
     * @param commandPrefix {@code kvctl} with the options needed to reach the cluster
     */
    public String referToDoctor(String commandPrefix) {
        return (unresponsive.isEmpty() ? describe() + " This" : "If " + describeLossOfUnresponsive() + ", this")
                + " shows how to recover:\n  " + commandPrefix + " doctor";
    }

    private String describeLossOfUnresponsive() {
        return String.join(", ", unresponsive) + (unresponsive.size() == 1 ? " is" : " are") + " lost for good";
    }

    /**
     * Returns a hint with the commands that recover from the loss, and a warning if they delete data.
     *
     * @param cluster the cluster's name, or its address if it does not run on this machine
     * @param commandPrefix {@code kvctl} with the options needed to reach the cluster
     */
    public String recoveryHint(String cluster, String commandPrefix) {
        boolean isRemote = cluster.contains(":");
        String rebuild = isRemote ? describeRemoteRebuild(commandPrefix) : describeLocalRebuild(cluster);
        if (unresponsive.isEmpty()) {
            return rebuild;
        }
        String start = isRemote
                ? "start " + String.join(", ", unresponsive)
                        + (unresponsive.size() == 1 ? " on its machine." : " on their machines.")
                : "kvctl start " + String.join(" ", unresponsive);
        return start + "\nOnly if " + describeLossOfUnresponsive() + ": " + rebuild;
    }

    /** Returns the arguments that save the remaining data, or null if none remains. */
    private @Nullable String backupArguments(String file) {
        if (affectsOnlyController()) {
            return "backup " + file;
        }
        String options = (survivors.isEmpty() ? "" : " --from " + String.join(",", survivors))
                + (needsPartialBackup ? " --partial" : "");
        return options.isEmpty() ? null : "backup " + file + options;
    }

    private String describeLocalRebuild(String cluster) {
        String file = cluster + ".backup";
        String backup = backupArguments(file);
        return backup == null
                ? "kvctl cluster down " + cluster + " --purge, then kvctl cluster up starts again empty"
                : "stop the writers, save the data and load it into a new cluster (add -f FILE to cluster up if a"
                        + " topology describes this one):\n  kvctl " + backup + "\n  kvctl cluster down " + cluster
                        + " && kvctl cluster up --name " + cluster + "-2 --detach && kvctl restore " + file;
    }

    private String describeRemoteRebuild(String commandPrefix) {
        String backup = backupArguments("rest.backup");
        String name = clusterId + "-2";
        String kvctl = "\n  " + commandPrefix + " ";
        return (backup == null ? "write" : "stop the writers, save the data, and write")
                + " the files of a new cluster (the format may also be k8s or compose):"
                + (backup == null ? "" : kvctl + backup)
                + kvctl + "topology export -f topology.yaml --format systemd --name " + name + " --out " + name
                + "\nStop all nodes, start them from the new files with empty data directories, and restore "
                + (backup == null ? "your latest backup." : "the data:" + kvctl + "restore rest.backup");
    }
}
