package kvctl.cli.command.status;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import kvctl.cli.FakeNode;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ShardMap;
import org.junit.jupiter.api.Test;

/** Tests how injected partitions affect the reported fault tolerance of a group. */
final class GroupFaultToleranceTest {
    private static final ShardMap.Group GROUP = new ShardMap.Group(1, "g1", List.of(1, 2, 3), 0);

    private static GroupFaultTolerance toleranceWithFaults(Fault... rules) {
        List<FaultStatus.Rule> activeRules = List.of(rules).stream()
                .map(rule -> new FaultStatus.Rule(rule, 0, 0))
                .toList();
        List<FaultStatus> faults = List.of(new FaultStatus("f1", "partition n1 n2 n3", 0, 0, 0, activeRules));
        List<ShardMap.Node> mapNodes = new ArrayList<>();
        List<ClusterView.Node> nodes = new ArrayList<>();
        for (int id = 1; id <= 3; id++) {
            var replica = new NodeStatus.Replica(1, "g1", "pre-candidate", 3, 0, 9, 9, 9, 1, 5, 2, List.of());
            var status = new NodeStatus(
                    id, "n" + id, 40, 1, 1, 1, 1, FakeNode.STORE_STATUS, List.of(replica), List.of("f1"));
            mapNodes.add(new ShardMap.Node(id, "n" + id, "127.0.0.1", 7100 + id));
            nodes.add(new ClusterView.Node(mapNodes.get(id - 1), status, null));
        }
        ShardMap map =
                new ShardMap(1, 1, "id", new int[] {1}, new int[1], List.of(GROUP), mapNodes, ShardMap.Steering.FREE);
        return GroupFaultTolerance.forGroup(new ClusterView(map, nodes, faults), GROUP);
    }

    @Test
    void partitionedNodesDoNotFormQuorum() {
        GroupFaultTolerance cut = toleranceWithFaults(new Fault.Cut(1, 2), new Fault.Cut(1, 3), new Fault.Cut(3, 2));
        assertThat(cut.quorum().tolerableFailures()).isEqualTo(-1);
        assertThat(GroupFaultTolerance.describe(List.of(cut)))
                .containsExactly("g1 has no majority, so writes wait; active fault: f1 (partition n1 n2 n3). "
                        + "'kvctl faults' lists it, 'kvctl heal' removes it.");
        assertThat(GroupFaultTolerance.describe(List.of(toleranceWithFaults(new Fault.Cut(1, 2), new Fault.Cut(1, 3)))))
                .as("n2 and n3 can elect one of them")
                .containsExactly("g1 has no leader: writes wait until one is elected.");
    }
}
