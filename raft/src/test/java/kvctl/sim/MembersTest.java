package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.function.UnaryOperator;
import kvctl.raft.CompletionCallback;
import kvctl.raft.Members;
import kvctl.raft.RaftStatus;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests membership changes while nodes are partitioned, wiped or lagging. {@link InvariantChecker} checks every event.
 */
class MembersTest {
    private static final int ET = 600;
    private static final int COMMAND = 8;

    private static final CompletionCallback NOBODY = new CompletionCallback() {
        @Override
        public void done(long index, Object reply) {}

        @Override
        public void failed(Failure why) {}
    };

    /**
     * Starts a cluster in which only the first {@code initialMembers} nodes are members of the group, and transfers
     * leadership to node {@code leader}.
     */
    private static SimCluster begun(long seed, int nodes, int first, int leader) {
        SimCluster cluster = new SimCluster(new Simulation(seed), SimCluster.Options.of(nodes))
                .begunBy(first)
                .startAll();
        cluster.awaitLeader(5 * ET);
        assertThat(cluster.until(
                        () -> {
                            int leads = cluster.leader();
                            if (leads != leader && leads != 0) {
                                cluster.transfer(leads, leader);
                            }
                            return leads == leader;
                        },
                        10 * ET))
                .isTrue();
        cluster.agree(COMMAND, first, 2 * ET);
        return cluster;
    }

    private static void ask(SimCluster cluster, int nodeId, UnaryOperator<Members> change) {
        SimNode node = cluster.node(nodeId);
        node.execute(turn -> turn.change(SimCluster.GROUP, change, NOBODY, node.nowMs()));
    }

    private static RaftStatus status(SimCluster cluster, int nodeId) {
        return cluster.node(nodeId).status(SimCluster.GROUP);
    }

    private static String decided(SimCluster cluster) {
        int leader = cluster.leader();
        RaftStatus status = leader == 0 ? null : status(cluster, leader);
        return status == null || status.membersIndex() > status.commitIndex()
                ? ""
                : status.members().toString();
    }

    private static void awaitMembers(SimCluster cluster, String members) {
        boolean inTime = cluster.until(() -> decided(cluster).equals(members), 10 * ET);
        assertThat(inTime)
                .as("%s, not %s in %s", members, decided(cluster), cluster)
                .isTrue();
    }

    /** Adds a node as a learner, using the replica id currently on its disk. */
    private static void add(SimCluster cluster, int nodeId) {
        int replica = cluster.node(nodeId).disk().replica();
        ask(cluster, cluster.leader(), now -> now.adding(nodeId, replica));
    }

    /**
     * Runs the three schedules that broke single-server membership changes (raft-dev, July 2015). A leader starts a
     * change that reaches only the new server, a second leader commits a different change, and then the first leader
     * returns with a conflicting view of what a majority is.
     */
    @ParameterizedTest
    @CsvSource({
        "one is added and one removed, +5, -1, '2,3,4+5,6'",
        "two are added,                +5, +6, '1,2,3,4,6+5'",
        "two are removed,              -2, -1, '2,3,4+5,6'"
    })
    void M1_twoLeadersThatChangeMembersAgreeOnOneOfTheChanges(String name, int lost, int made, String after) {
        SimCluster cluster = begun(1, 6, 4, 1);
        add(cluster, 5);
        awaitMembers(cluster, "1,2,3,4+5");
        add(cluster, 6);
        awaitMembers(cluster, "1,2,3,4+5,6");
        cluster.agree(COMMAND, 6, 5 * ET);
        cluster.runFor(ET); // Waits until every node has confirmed its membership to the leader.
        cluster.network().partition(List.of(List.of(1, 5), List.of(2, 3, 4, 6)));
        ask(cluster, 1, now -> turned(now, lost));
        cluster.runFor(50);
        assertThat(status(cluster, 1).members().isJoint()).as(name).isTrue();

        assertThat(cluster.until(() -> cluster.leader() > 1, 10 * ET)).isTrue();
        cluster.agree(COMMAND, 3, 2 * ET);
        ask(cluster, cluster.leader(), now -> turned(now, made));
        awaitMembers(cluster, after);
        cluster.network().partition(List.of(List.of(1, 5, 4), List.of(2, 3, 6)));
        cluster.runFor(10 * ET);
        cluster.heal();
        cluster.agree(COMMAND, 3, 10 * ET);
        awaitMembers(cluster, after);
    }

    private static Members turned(Members members, int nodeId) {
        return nodeId > 0 ? members.promoting(nodeId) : members.removing(-nodeId);
    }

    /**
     * The leader crashes after appending the final configuration of a joint consensus change, but before sending it.
     */
    @Seeds
    void M1_aChangeIsFinishedByWhoeverLeadsNext(long seed) {
        SimCluster cluster = begun(seed, 5, 5, 1);
        ask(cluster, 1, now -> now.removing(5).removing(4));
        assertThat(cluster.until(() -> status(cluster, 1).members().toString().equals("1,2,3"), ET))
                .isTrue();
        cluster.crash(1);
        awaitMembers(cluster, "1,2,3");
        cluster.start(1);
        cluster.agree(COMMAND, 3, 5 * ET);
    }

    @Seeds
    void M5_anEmptyNodeCatchesUpAndThenVotesWhileWritesGoOn(long seed) {
        SimCluster cluster = begun(seed, 4, 3, 1);
        for (int i = 0; i < 500; i++) {
            cluster.propose(1, 1_000);
        }
        cluster.agree(COMMAND, 3, 5 * ET);
        long startUs = cluster.simulation().nowUs();
        cluster.agree(COMMAND, 2, ET);
        long usualUs = cluster.simulation().nowUs() - startUs;
        add(cluster, 4);
        long slowestUs = 0;
        for (int i = 0; i < 50; i++) {
            startUs = cluster.simulation().nowUs();
            cluster.agree(COMMAND, 2, ET);
            slowestUs = Math.max(slowestUs, cluster.simulation().nowUs() - startUs);
        }
        assertThat(slowestUs).isLessThan(10 * usualUs + 10_000);
        ask(cluster, 1, now -> now.promoting(4));
        awaitMembers(cluster, "1,2,3,4");
        cluster.awaitEqual(5 * ET);
    }

    /**
     * The remaining nodes have a new leader within one election timeout, and the removed node does not disrupt them.
     */
    @Seeds
    void M5_aRemovedLeaderHandsOver(long seed) {
        SimCluster cluster = begun(seed, 4, 4, 1);
        ask(cluster, 1, now -> now.removing(1));
        assertThat(cluster.until(() -> cluster.leader() > 1, ET)).isTrue();
        cluster.agree(COMMAND, 3, ET);
        long term = status(cluster, cluster.leader()).currentTerm();
        cluster.runFor(20 * ET);
        assertThat(status(cluster, cluster.leader()).currentTerm()).isEqualTo(term);
        awaitMembers(cluster, "2,3,4");
    }

    /** Three of five nodes are removed without learning of it, and two of them restart with empty disks. */
    @Seeds
    void M6_removedReplicasElectNobody(long seed) {
        SimCluster cluster = begun(seed, 5, 5, 1);
        cluster.isolate(5);
        ask(cluster, 1, now -> now.removing(3).removing(4).removing(5));
        awaitMembers(cluster, "1,2");
        cluster.network().partition(List.of(List.of(1, 2), List.of(3, 4, 5)));
        cluster.crash(3, SimDisk.Comeback.WIPED);
        cluster.crash(4, SimDisk.Comeback.WIPED);
        cluster.startAll();
        cluster.runFor(20 * ET);
        assertThat(List.of(3, 4, 5))
                .allMatch(nodeId -> status(cluster, nodeId).role() != RaftStatus.Role.LEADER)
                .allMatch(nodeId -> status(cluster, nodeId).leaderId() == 0);
        cluster.heal();
        cluster.agree(COMMAND, 2, ET);
    }

    @Seeds
    void M9_aLeaderThatIsCutOffChangesNothing(long seed) {
        SimCluster cluster = begun(seed, 5, 5, 1);
        cluster.isolate(1);
        ask(cluster, 1, now -> now.removing(2).removing(3).removing(4).removing(5));
        cluster.propose(1, COMMAND);
        cluster.until(() -> cluster.leader() > 1, 10 * ET);
        cluster.agree(COMMAND, 4, 5 * ET);
        cluster.runFor(5 * ET);
        cluster.heal();
        cluster.agree(COMMAND, 5, 5 * ET);
        awaitMembers(cluster, "1,2,3,4,5");
        cluster.awaitEqual(5 * ET);
    }

    /**
     * An entry is stored on a bare majority: the leader and one follower, whose disk is then wiped. When that follower
     * restarts with its old node id, it must not help to elect the third node, which is missing the entry. After being
     * removed and added again, it is a normal member.
     */
    @Seeds
    void D11_aWipedNodeIsNoVoterUntilItIsAddedAgain(long seed) {
        SimCluster cluster = begun(seed, 3, 3, 1);
        cluster.isolate(3);
        cluster.agree(COMMAND, 2, 2 * ET);
        cluster.crash(1);
        cluster.crash(2, SimDisk.Comeback.WIPED);
        cluster.start(2);
        cluster.heal();
        cluster.runFor(20 * ET);
        assertThat(cluster.leader()).as("3 alone remembers").isZero();
        cluster.start(1);
        cluster.awaitLeader(10 * ET);
        cluster.agree(COMMAND, 3, 5 * ET);
        cluster.crash(1);
        cluster.runFor(10 * ET);
        assertThat(cluster.leader()).as("2 has a copy, and no vote yet").isZero();
        cluster.start(1);
        cluster.agree(COMMAND, 3, 10 * ET);
        ask(cluster, cluster.leader(), now -> now.removing(2));
        awaitMembers(cluster, "1,3");
        add(cluster, 2);
        awaitMembers(cluster, "1,3+2");
        cluster.runFor(ET);
        ask(cluster, cluster.leader(), now -> now.promoting(2));
        awaitMembers(cluster, "1,2,3");
        cluster.crash(cluster.leader());
        cluster.agree(COMMAND, 2, 10 * ET);
    }
}
