package kvctl.cluster.process;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import kvctl.cluster.view.Survey;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;

/**
 * What it costs that some nodes do not work any more.
 *
 * @param leaderOf groups that one of them led
 * @param noQuorum groups in which they leave no majority
 */
public record OutageImpact(List<String> leaderOf, List<String> noQuorum) {
    public static final OutageImpact NOTHING = new OutageImpact(List.of(), List.of());

    /**
     * @param before what the nodes said when they still worked
     * @param lost the nodes that stop working
     * @param working all that work before, the lost ones among them
     * @param forGood they don't come back by themselves
     */
    public static OutageImpact of(
            Topology topology, Survey before, Set<String> lost, Set<String> working, boolean forGood) {
        List<String> leaderOf = new ArrayList<>();
        List<String> noQuorum = new ArrayList<>();
        for (ShardMap.Group group : before.mapOr(topology).groups()) {
            String leader = before.leader(group.name());
            if (leader != null && lost.contains(leader)) {
                leaderOf.add(group.name());
            }
            List<String> voters =
                    group.nodeIds().stream().map(id -> topology.node(id).name()).toList();
            long left = voters.stream()
                    .filter(name -> working.contains(name) && !lost.contains(name))
                    .count();
            boolean touched = forGood && voters.stream().anyMatch(lost::contains);
            boolean needsMajority =
                    topology.program() == null || !topology.program().hasPort();
            if (needsMajority && touched && left < group.majority()) {
                noQuorum.add(group.name());
            }
        }
        return new OutageImpact(leaderOf, noQuorum);
    }
}
