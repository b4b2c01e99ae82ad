package kvctl.cluster.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import kvctl.cli.FakeNode;
import kvctl.cluster.view.Survey;
import kvctl.node.topology.Topology;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ShardMap;
import org.junit.jupiter.api.Test;

/** Tests which groups are awaited during startup, and the reasons given when a group cannot get a leader. */
class ReadinessTrackerTest {
    private static final ShardMap MAP = Topology.parse("t", """
            cluster: t
            nodes: { n1: , n2: , n3: , n4: , n5: }
            controller: [n3, n4, n5]
            groups: { g1: [n1, n2, n3], g2: [n3, n4, n5] }
            """).shardMap();

    private final Map<String, List<NodeStatus.Replica>> said = new TreeMap<>();

    /**
     * Adds a replica to the status that a node reports.
     *
     * @param leaderId the leader known to the node, or 0 if it knows none
     */
    private ReadinessTrackerTest says(String node, String group, String role, int leaderId) {
        int groupId = MAP.group(group).groupId();
        said.computeIfAbsent(node, each -> new ArrayList<>())
                .add(new NodeStatus.Replica(groupId, group, role, 1, leaderId, 1, 1, 1, 1, 0, 0, List.of()));
        return this;
    }

    private ReadinessTracker started(String... nodes) {
        Map<String, NodeStatus> answers = new TreeMap<>();
        said.forEach((node, replicas) ->
                answers.put(node, new NodeStatus(id(node), node, 1, 1, 1, 1, 1, FakeNode.STORE, replicas, List.of())));
        return new ReadinessTracker(new Survey(answers, MAP), MAP, Set.of(nodes), answers.keySet());
    }

    private static int id(String node) {
        return Integer.parseInt(node.substring(1));
    }

    private static FaultStatus fault(String text, Fault... rules) {
        return new FaultStatus(
                "f1",
                text,
                0,
                0,
                0,
                List.of(rules).stream()
                        .map(rule -> new FaultStatus.Rule(rule, 0, 0))
                        .toList());
    }

    @Test
    void onlyGroupsOfStartedNodesAreWaitedFor() {
        says("n1", "g1", "follower", 2).says("n2", "g1", "leader", 2);
        says("n4", "g2", "candidate", 0).says("n5", "g2", "candidate", 0);
        assertThat(started("n1").open()).isEmpty();
        assertThat(started("n4").open()).extracting(ShardMap.Group::name).contains("g2");
    }

    @Test
    void aGroupThatCanElectIsWaitedFor() {
        says("n1", "g1", "follower", 0).says("n2", "g1", "pre_candidate", 0);
        assertThat(started("n1", "n2").obstacles(List.of(), true)).isEmpty();
        assertThat(started("n1", "n2").missing()).isEqualTo("no leader in g1");
    }

    @Test
    void aGroupWithoutAMajorityThatIsThereAndHasDataIsNamed() {
        says("n1", "g1", "wiped", 0).says("n3", "g1", "candidate", 0);
        says("n3", "g2", "leader", 3).says("n3", "controller", "leader", 3);
        assertThat(started("n1", "n3").obstacles(List.of(), false))
                .containsExactly("no leader in g1: n2 down, n1 without its data");
    }

    @Test
    void aCutThatKeepsANodeFromItsLeaderIsNamed() {
        says("n1", "g1", "candidate", 0).says("n2", "g1", "leader", 2).says("n3", "g1", "follower", 2);
        FaultStatus elsewhere = fault("cut n1-n3", new Fault.Cut(1, 3));
        assertThat(started("n1").obstacles(List.of(elsewhere), false)).isEmpty();
        FaultStatus between = fault("isolate n1", new Fault.Cut(2, 1), new Fault.Cut(1, 2));
        assertThat(started("n1").obstacles(List.of(elsewhere, between), false))
                .containsExactly("no leader can be reached by n1 in g1; active fault: f1 (isolate n1). 'kvctl faults' "
                        + "lists it, 'kvctl heal' ends it");
    }

    @Test
    void aCutThatLeavesNoMajorityTogetherIsNamed() {
        says("n1", "g1", "candidate", 0).says("n2", "g1", "candidate", 0);
        FaultStatus cut = fault("", new Fault.Cut(1, 2));
        assertThat(started("n1").obstacles(List.of(cut), false)).hasSize(1);
        says("n3", "g1", "candidate", 0);
        assertThat(started("n1").obstacles(List.of(cut), false)).isEmpty(); // n3 can win.
    }

    @Test
    void whatOnlySlowsDownHasItsTime() {
        says("n1", "g1", "candidate", 0).says("n2", "g1", "leader", 2);
        FaultStatus late = fault("delay n1-n2 5s", new Fault.Delay(2, 1, 5_000, 0));
        assertThat(started("n1").obstacles(List.of(late), false)).isEmpty();
        assertThat(started("n1").obstacles(List.of(late), true)).hasSize(1);
    }

    /** The wait is needed because 'cluster repair' reports afterwards that the node has all of its data. */
    @Test
    void aNodeThatCopiesWhatItLostIsWaitedFor() {
        says("n1", "g1", "forgetful", 0).says("n2", "g1", "leader", 2).says("n3", "g1", "follower", 2);
        FaultStatus cut = fault("isolate n1", new Fault.Cut(2, 1));
        assertThat(started("n1").open()).hasSize(1);
        assertThat(started("n1").obstacles(List.of(cut), true)).isEmpty();
    }
}
