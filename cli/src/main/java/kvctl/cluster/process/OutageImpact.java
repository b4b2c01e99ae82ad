package kvctl.cluster.process;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import kvctl.cluster.view.Survey;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;

/**
 * The effect that an outage of some nodes has on the cluster's groups.
 *
 * @param groupsLosingLeader the groups that one of the affected nodes was leading
 * @param groupsLosingQuorum the groups that no longer have a majority without the affected nodes
 */
public record OutageImpact(List<String> groupsLosingLeader, List<String> groupsLosingQuorum) {
    public static final OutageImpact NONE = new OutageImpact(List.of(), List.of());

    /**
     * Computes the effect of an outage of the given nodes.
     *
     * @param before the status of the nodes before the outage
     * @param lost the nodes that become unavailable
     * @param working all nodes that were available before the outage, including those in {@code lost}
     * @param staysDown true if the nodes do not come back automatically
     */
    public static OutageImpact compute(
            Topology topology, Survey before, Set<String> lost, Set<String> working, boolean staysDown) {
        List<String> groupsLosingLeader = new ArrayList<>();
        List<String> groupsLosingQuorum = new ArrayList<>();
        for (ShardMap.Group group : before.mapOr(topology).groups()) {
            String leader = before.leader(group.name());
            if (leader != null && lost.contains(leader)) {
                groupsLosingLeader.add(group.name());
            }
            List<String> voters =
                    group.nodeIds().stream().map(id -> topology.node(id).name()).toList();
            long remaining = voters.stream()
                    .filter(name -> working.contains(name) && !lost.contains(name))
                    .count();
            boolean isAffected = staysDown && voters.stream().anyMatch(lost::contains);
            boolean needsMajority =
                    topology.program() == null || !topology.program().hasPort();
            if (needsMajority && isAffected && remaining < group.majority()) {
                groupsLosingQuorum.add(group.name());
            }
        }
        return new OutageImpact(groupsLosingLeader, groupsLosingQuorum);
    }
}
