package kvctl.node.controller;

import static kvctl.node.controller.ControllerBox.join;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.protocol.Change;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.raft.Members.Member;
import org.junit.jupiter.api.Test;

/** Tests how the controller tracks nodes and replica placement. */
class ReplicaPlacementTest {
    private static final int G1 = 1;

    private final ControllerBox box = new ControllerBox(8, 2);

    private static Change place(String group, Integer... nodeIds) {
        return new Change.Place(List.of(new Change.Placed(group, List.of(nodeIds))));
    }

    private Replicas replicas(int groupId) {
        return box.controller().roster().of(box.controller().map().group(groupId));
    }

    private String refusal(Change change) {
        return ((Response.Refused) box.change(change)).message();
    }

    @Test
    void M6_eachReplicaHasANumberThatItsNodeNeverHadBefore() {
        Response.Reconfigured made = (Response.Reconfigured) box.change(place("g1", 1, 2, 4));
        assertThat(made.why()).isEqualTo("g1 moves to n4 from n3.");
        assertThat(made.after().group("g1").nodeIds()).containsExactly(1, 2, 4);
        long first = replicas(G1).since();
        assertThat(replicas(G1).members()).containsExactly(new Member(1, 0), new Member(2, 0), new Member(4, first));
        assertThat(replicas(G1).before()).containsExactly(new Member(3, 0));

        box.restart();
        box.change(place("g1", 1, 2, 3));
        assertThat(replicas(G1).on(3)).as("it may still be a member").isEqualTo(new Member(3, 0));
        box.apply(Controller.placed(G1, first)); // A stale report for the previous change.
        assertThat(replicas(G1).isDone()).isFalse();
        box.apply(Controller.placed(G1, replicas(G1).since()));
        assertThat(replicas(G1).before()).isEmpty();

        box.change(place("g1", 1, 2, 4));
        assertThat(replicas(G1).on(4).replicaId()).isGreaterThan(first);
    }

    /**
     * If the node kept its old replica id, it would restart as an initial member and vote without the state that it has
     * lost.
     */
    @Test
    void D11_whoLosesItsDiskWhileItIsToGoNeverComesBackAsItWas() {
        box.change(place("g1", 1, 2, 4));
        box.apply(Controller.readmit(3, 77));
        assertThat(replicas(G1).on(3)).isNull();
        assertThat(replicas(G1).nodeIds()).containsExactly(1, 2, 4);
    }

    @Test
    void theControllerGoesToOtherNodesLikeAnyGroup() {
        Response.Reconfigured made = (Response.Reconfigured) box.change(place("controller", 4, 5, 6));
        assertThat(made.why()).isEqualTo("controller moves to n4 n5 n6 from n1 n2 n3.");
        box.restart();
        assertThat(box.controller().map().group(ShardMap.CONTROLLER).nodeIds()).containsExactly(4, 5, 6);
        assertThat(replicas(ShardMap.CONTROLLER).founders()).containsExactly(1, 2, 3);
    }

    @Test
    void D11_aLostDiskIsReplacedInEveryGroupOfTheNodeAndOnce() {
        box.apply(Controller.readmit(3, 77));
        long since = replicas(G1).since();
        assertThat(replicas(G1).members()).contains(new Member(3, since));
        assertThat(replicas(2).members()).contains(new Member(3, since));
        assertThat(replicas(ShardMap.CONTROLLER).members()).contains(new Member(3, since));
        long revision = box.controller().map().revision();
        box.apply(Controller.readmit(3, 77));
        assertThat(box.controller().map().revision()).isEqualTo(revision);
        box.apply(Controller.readmit(3, 78));
        assertThat(replicas(G1).on(3).replicaId()).isGreaterThan(since);
    }

    @Test
    void nodesComeAndGoAndTheirIdsStay() {
        box.change(new Change.AddNode("new", "db11", 7101));
        box.change(new Change.RemoveNode(10));
        box.restart();
        assertThat(box.controller().map().nodes())
                .hasSize(ControllerBox.NODES)
                .contains(new ShardMap.Node(11, "new", "db11", 7101))
                .noneMatch(node -> node.nodeId() == 10);
        box.change(new Change.RemoveNode(11));
        box.change(new Change.AddNode("newer", "db11", 7101));
        assertThat(box.controller().map().nodeName(12)).isEqualTo("newer");
        assertThat(box.complete(join("g3", 1, 12)).group("g3").nodeIds()).containsExactly(12);
    }

    @Test
    void whatCanNotBeIsRefusedInOneLine() {
        assertThat(refusal(new Change.RemoveNode(2)))
                .isEqualTo("Node 'n2' has replicas of controller g1 g2, which must move to other nodes first.");
        assertThat(refusal(new Change.RemoveNode(99))).isEqualTo("There is no node 99.");
        assertThat(refusal(new Change.AddNode("n4", "db", 1))).startsWith("Node 'n4' already exists");
        assertThat(refusal(new Change.AddNode("x", "127.0.0.1", 7104)))
                .isEqualTo("Node 'n4' already uses 127.0.0.1:7104.");
        assertThat(refusal(new Change.AddNode("a b", "db", 1))).contains("is not a valid node name");
        assertThat(refusal(new Change.AddNode("x", "a b", 1))).contains("is not a valid host name or address");
        assertThat(refusal(new Change.AddNode("x", "db", 0))).contains("The port must be 1 to 65535");
        assertThat(refusal(place("g9", 1))).isEqualTo("There is no group 'g9'.");
        assertThat(refusal(place("g1"))).contains("1 to 9 nodes, not 0");
        assertThat(refusal(place("g1", 1, 1))).contains("twice");
        assertThat(refusal(new Change.Spread(List.of(1, 2, 3, 4, 5, 6, 7, 8, 9, 10))))
                .isEqualTo("At least one node must remain.");
    }

    @Test
    void nothingIsCountedThatChangesNothing() {
        Response.Reconfigured made = (Response.Reconfigured) box.change(place("g1", 3, 2, 1));
        assertThat(made.after().number()).isEqualTo(1);
        assertThat(made.why()).isEqualTo("Already done; nothing changed.");
    }

    /** A leaving group is removed from the desired membership once its last shard has migrated. */
    @Test
    void aGroupThatIsGoneLeavesNothingInTheRoster() {
        box.complete(join("g3"));
        box.change(place("g3", 7, 8, 9));
        assertThat(box.controller().roster().replicas()).containsKey(3);
        box.complete(ControllerBox.leave("g3"));
        assertThat(box.controller().roster().replicas()).isEmpty();
    }
}
