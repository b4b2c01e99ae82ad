package kvctl.cli.command.status;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.NetworkPartitions;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.QuorumHealth;
import kvctl.protocol.ShardMap;

/**
 * Describes in sentences how many more node failures a replica group can tolerate.
 *
 * @param partitionDescription a description of the injected faults that separate the group's nodes, or an empty string if
 *     there are none
 */
public record GroupFaultTolerance(String group, QuorumHealth quorum, String partitionDescription) {
    private static final int MAX_LISTED_GROUPS = 6;

    public static GroupFaultTolerance forGroup(ClusterView view, ShardMap.Group group) {
        List<FaultStatus> partitionFaults = view.partitioningFaults(group, false);
        return new GroupFaultTolerance(
                group.name(),
                view.quorumHealth(group),
                partitionFaults.isEmpty() ? "" : NetworkPartitions.describeActiveFaults(partitionFaults));
    }

    /**
     * Returns one sentence for each set of available groups that tolerate the same number of failures, most tolerant
     * first, followed by one sentence for each unavailable group.
     */
    public static List<String> describe(List<GroupFaultTolerance> groups) {
        return describe(groups, groups.size());
    }

    /**
     * Describes the fault tolerance of a subset of a cluster's groups.
     *
     * @param totalGroups the number of groups in the cluster
     */
    static List<String> describe(List<GroupFaultTolerance> groups, int totalGroups) {
        Map<Integer, List<GroupFaultTolerance>> serving = groups.stream()
                .filter(group -> group.quorum.isServing())
                .collect(Collectors.groupingBy(
                        group -> -group.quorum.tolerableFailures(), TreeMap::new, Collectors.toList()));
        List<String> sentences = new ArrayList<>();
        serving.forEach((negatedTolerance, sameTolerance) -> {
            boolean coversAllGroups = sameTolerance.size() == totalGroups && totalGroups > 1;
            int nodes = -negatedTolerance;
            sentences.add(
                    nodes == 0
                            ? (coversAllGroups ? "No group can" : formatGroupNames(sameTolerance) + " can't")
                                    + " lose another node: writes would wait."
                            : (coversAllGroups ? "Each group" : formatGroupNames(sameTolerance)) + " can lose " + nodes
                                    + " more node" + (nodes == 1 ? "." : "s."));
        });
        groups.stream()
                .filter(group -> !group.quorum.isServing())
                .map(GroupFaultTolerance::describeUnavailability)
                .forEach(sentences::add);
        return sentences;
    }

    /**
     * Describes a group whose nodes run a user's external program that does not report Raft roles, so that only their
     * connectivity is known.
     */
    public static String describeConnectivityOnly(QuorumHealth quorum) {
        return quorum.connectedVoters() + " of " + quorum.memberCount()
                + " nodes are running and connected; the program does not report roles";
    }

    private String describeUnavailability() {
        if (quorum.rolesUnknown()) {
            return describeConnectivityOnly(quorum) + ".";
        } else if (quorum.tolerableFailures() >= 0) {
            return group + " has no leader: writes wait until one is elected.";
        }
        if (!partitionDescription.isEmpty()) {
            return group + " has no majority, so writes wait; " + partitionDescription + ".";
        }
        String available = quorum.connectedVoters() == 0 ? "none" : "only " + quorum.connectedVoters();
        return group + " has lost its majority: " + available + " of " + quorum.memberCount()
                + (quorum.memberCount() == 1 ? " node" : " nodes") + (quorum.connectedVoters() > 1 ? " are" : " is")
                + " available. Writes wait for "
                + -quorum.tolerableFailures() + " more.";
    }

    private static String formatGroupNames(List<GroupFaultTolerance> groups) {
        Function<List<GroupFaultTolerance>, String> joined =
                subset -> subset.stream().map(GroupFaultTolerance::group).collect(Collectors.joining(", "));
        return groups.size() <= MAX_LISTED_GROUPS
                ? joined.apply(groups)
                : joined.apply(groups.subList(0, MAX_LISTED_GROUPS)) + " and " + (groups.size() - MAX_LISTED_GROUPS)
                        + " others";
    }
}
