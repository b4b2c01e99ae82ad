package kvctl.cluster.process;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import kvctl.cluster.view.Survey;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;

/** Computes the {@code without_quorum} column of the commands that stop nodes. It ignores the state of the links. */
public final class OutageImpact {
    private OutageImpact() {}

    /**
     * Returns the groups that no longer have a majority without the given nodes.
     *
     * @param before the status of the nodes before the outage
     * @param lost the nodes that become unavailable
     * @param working all nodes that were available before the outage, including those in {@code lost}
     */
    public static List<String> groupsLosingQuorum(
            Topology topology, Survey before, Set<String> lost, Set<String> working) {
        List<String> groups = new ArrayList<>();
        boolean needsMajority =
                topology.program() == null || !topology.program().hasPort();
        for (ShardMap.Group group : before.mapOr(topology).groups()) {
            List<String> voters =
                    group.nodeIds().stream().map(id -> topology.node(id).name()).toList();
            long remaining = voters.stream()
                    .filter(name -> working.contains(name) && !lost.contains(name))
                    .count();
            if (needsMajority && voters.stream().anyMatch(lost::contains) && remaining < group.majority()) {
                groups.add(group.name());
            }
        }
        return groups;
    }
}
