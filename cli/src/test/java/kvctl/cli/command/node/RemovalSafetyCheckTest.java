package kvctl.cli.command.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import kvctl.cli.FakeNode;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ShardMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests which nodes {@link RemovalSafetyCheck} considers safe to remove or restart, given the replica states that a
 * group's nodes report. Node 2 is always the leader.
 */
final class RemovalSafetyCheckTest {
    private static final int LEADER = 2;
    private static final long COMMITTED = 10;

    /** The state that a node reports for its replica. */
    private record Said(String role, int leaderId, long lastIndex) {}

    private static final Said FOLLOWS = new Said("follower", LEADER, COMMITTED);
    private static final Said LEADS = new Said("leader", LEADER, COMMITTED);
    private static final Said COPIES = new Said("learner", LEADER, 3);
    private static final Said SILENT = null;

    /**
     * Builds a cluster view with one group, whose current members are the nodes with the given replica states.
     *
     * @param plan the ids of the nodes that the shard map assigns to the group
     */
    private static ClusterView view(List<Integer> plan, Said... said) {
        List<ShardMap.Node> places = IntStream.rangeClosed(1, said.length)
                .mapToObj(id -> new ShardMap.Node(id, "n" + id, "127.0.0.1", 7100 + id))
                .toList();
        ShardMap.Group group = new ShardMap.Group(1, "g1", plan, 0);
        ShardMap map =
                new ShardMap(1, 1, "id", new int[] {1}, new int[1], List.of(group), places, ShardMap.Steering.FREE);
        List<NodeStatus.Peer> peers = new ArrayList<>();
        for (int id = 1; id <= said.length; id++) {
            Said each = said[id - 1];
            if (id != LEADER) {
                peers.add(new NodeStatus.Peer(id, each == null ? 0 : each.lastIndex, each != null));
            }
        }
        List<ClusterView.Node> nodes = new ArrayList<>();
        for (ShardMap.Node place : places) {
            Said each = said[place.nodeId() - 1];
            nodes.add(new ClusterView.Node(place, each == null ? null : status(place, each, peers), null));
        }
        return new ClusterView(map, nodes);
    }

    private static NodeStatus status(ShardMap.Node place, Said said, List<NodeStatus.Peer> peers) {
        NodeStatus.Replica replica = new NodeStatus.Replica(
                1,
                "g1",
                said.role,
                3,
                said.leaderId,
                COMMITTED,
                COMMITTED,
                said.lastIndex,
                1,
                5,
                2,
                said.role.equals("leader") ? peers : List.of());
        return new NodeStatus(
                place.nodeId(),
                place.name(),
                40,
                60_000,
                1,
                4096,
                1 << 20,
                FakeNode.STORE,
                List.of(replica),
                List.of());
    }

    private static RemovalSafetyCheck three(Said first, Said third) {
        return once(view(List.of(1, 2, 3), first, LEADS, third));
    }

    private static RemovalSafetyCheck once(ClusterView view) {
        return new RemovalSafetyCheck(view, view);
    }

    @Test
    void anyOneOfThreeWholeNodesCanBeSpared() {
        assertThat(IntStream.rangeClosed(1, 3).mapToObj(three(FOLLOWS, FOLLOWS)::needing))
                .containsOnlyNulls();
    }

    @ParameterizedTest
    @CsvSource({"learner,2,10", "forgetful,2,10", "wiped,0,0", "follower,0,10", "follower,2,9", "pre-candidate,0,0"})
    void whoDoesNotVoteWithEverythingIsNoHelp(String role, int leaderId, long lastIndex) {
        RemovalSafetyCheck safe = three(new Said(role, leaderId, lastIndex), FOLLOWS);
        assertThat(safe.needing(1)).isNull();
        assertThat(safe.needing(2).name()).isEqualTo("g1");
        assertThat(safe.needing(3).name()).isEqualTo("g1");
        assertThat(safe.isWhole(1)).isFalse();
        assertThat(safe.gap(3, Set.of(), false).nodeId()).isEqualTo(1);
    }

    @Test
    void theMajorityIsOneOfTheVotersThatThereAreAndNotOfThePlan() {
        RemovalSafetyCheck moving = once(view(List.of(3, 4, 5), FOLLOWS, LEADS, FOLLOWS, COPIES, COPIES));
        assertThat(moving.needing(3)).isNull();
        RemovalSafetyCheck oneIsDown = once(view(List.of(3, 4, 5), SILENT, LEADS, FOLLOWS, COPIES, COPIES));
        assertThat(oneIsDown.needing(3)).isNotNull();
        assertThat(oneIsDown.needing(2)).as("no part of the plan").isNotNull();
    }

    /**
     * Until the promotion to voter is committed, it may be rolled back or still need a majority of the previous voters
     * (M3, M8).
     */
    @Test
    void whoWasJustMadeAVoterCountsOnceThatIsCommitted() {
        List<Integer> plan = List.of(1, 2, 3);
        ClusterView learns = view(plan, new Said("learner", LEADER, COMMITTED), LEADS, FOLLOWS);
        ClusterView open = view(plan, new Said("follower", LEADER, COMMITTED + 1), LEADS, FOLLOWS);
        ClusterView votes = view(plan, FOLLOWS, LEADS, FOLLOWS);
        assertThat(new RemovalSafetyCheck(learns, open).needing(3)).isNotNull();
        assertThat(new RemovalSafetyCheck(open, open).needing(3)).isNotNull();
        assertThat(new RemovalSafetyCheck(votes, votes).needing(3)).isNull();
        assertThat(new RemovalSafetyCheck(votes, open).needing(3))
                .as("something is written all the time")
                .isNull();
    }

    @Test
    void aRestartWaitsForWhoeverIsCutOffOrCopies() {
        assertThat(three(FOLLOWS, FOLLOWS).gap(1, Set.of(), true)).isNull();
        assertThat(three(FOLLOWS, COPIES).gap(1, Set.of(), false))
                .isEqualTo(new RemovalSafetyCheck.Gap(3, "it is still copying g1"));
        assertThat(three(FOLLOWS, new Said("pre-candidate", 0, COMMITTED)).gap(1, Set.of(), false))
                .isEqualTo(new RemovalSafetyCheck.Gap(3, "it does not follow n2 in g1"));
        assertThat(three(COPIES, FOLLOWS).gap(1, Set.of(), false)).as("itself").isNull();
    }

    @Test
    void aRestartMissesADownNodeOnlyWhereDataWouldBeLost() {
        List<Integer> five = List.of(1, 2, 3, 4, 5);
        RemovalSafetyCheck fourOfFive = once(view(five, FOLLOWS, LEADS, FOLLOWS, FOLLOWS, SILENT));
        assertThat(fourOfFive.gap(1, Set.of(5), true)).isNull();
        assertThat(fourOfFive.gap(1, Set.of(), false)).isEqualTo(new RemovalSafetyCheck.Gap(5, "it does not respond"));
        RemovalSafetyCheck twoOfThree = three(FOLLOWS, SILENT);
        assertThat(twoOfThree.gap(1, Set.of(3), false)).isNull();
        assertThat(twoOfThree.gap(1, Set.of(3), true))
                .isEqualTo(
                        new RemovalSafetyCheck.Gap(3, "without n1 as well, no majority has what g1 keeps in memory"));
        assertThat(three(SILENT, SILENT).gap(2, Set.of(1, 3), true))
                .as("it is lost, with that node or without")
                .isNull();
    }
}
