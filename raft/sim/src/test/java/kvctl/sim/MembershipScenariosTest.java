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
class MembershipScenariosTest {
    private static final int ELECTION_TIMEOUT_MS = 600;
    private static final int COMMAND_BYTES = 8;

    private static final CompletionCallback NO_OP_CALLBACK = new CompletionCallback() {
        @Override
        public void onSuccess(long index, Object reply) {}

        @Override
        public void onFailure(Failure reason) {}
    };

    /**
     * Starts a cluster in which only the first {@code initialMembers} nodes are members of the group, and transfers
     * leadership to node {@code leader}.
     */
    private static SimCluster startCluster(long seed, int nodes, int initialMembers, int leader) {
        SimCluster cluster = new SimCluster(new Simulation(seed), SimCluster.ClusterOptions.defaultsForNodeCount(nodes))
                .withInitialMembers(initialMembers)
                .startAll();
        cluster.awaitLeader(5 * ELECTION_TIMEOUT_MS);
        assertThat(cluster.runUntil(
                        () -> {
                            int currentLeader = cluster.leader();
                            if (currentLeader != leader && currentLeader != 0) {
                                cluster.transferLeadership(currentLeader, leader);
                            }
                            return currentLeader == leader;
                        },
                        10 * ELECTION_TIMEOUT_MS))
                .isTrue();
        cluster.commitCommand(COMMAND_BYTES, initialMembers, 2 * ELECTION_TIMEOUT_MS);
        return cluster;
    }

    private static void requestChange(SimCluster cluster, int nodeId, UnaryOperator<Members> change) {
        SimNode node = cluster.node(nodeId);
        node.submitClientRequest(
                multiRaft -> multiRaft.changeMembers(SimCluster.GROUP, change, NO_OP_CALLBACK, node.nowMs()));
    }

    private static RaftStatus status(SimCluster cluster, int nodeId) {
        return cluster.node(nodeId).status(SimCluster.GROUP);
    }

    private static String committedMembers(SimCluster cluster) {
        int leader = cluster.leader();
        RaftStatus status = leader == 0 ? null : status(cluster, leader);
        return status == null || status.membersIndex() > status.commitIndex()
                ? ""
                : status.members().toString();
    }

    private static void awaitMembers(SimCluster cluster, String members) {
        boolean inTime = cluster.runUntil(() -> committedMembers(cluster).equals(members), 10 * ELECTION_TIMEOUT_MS);
        assertThat(inTime)
                .as("expected members %s, but found %s in %s", members, committedMembers(cluster), cluster)
                .isTrue();
    }

    /** Adds a node as a learner, using the replica id currently on its disk. */
    private static void addLearner(SimCluster cluster, int nodeId) {
        int replica = cluster.node(nodeId).disk().replicaId();
        requestChange(cluster, cluster.leader(), current -> current.withLearner(nodeId, replica));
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
    void M1_onlyOneOfTwoCompetingMembershipChangesCommits(
            String name, int lostChange, int committedChange, String expectedMembers) {
        SimCluster cluster = startCluster(1, 6, 4, 1);
        addLearner(cluster, 5);
        awaitMembers(cluster, "1,2,3,4+5");
        addLearner(cluster, 6);
        awaitMembers(cluster, "1,2,3,4+5,6");
        cluster.commitCommand(COMMAND_BYTES, 6, 5 * ELECTION_TIMEOUT_MS);
        cluster.runFor(ELECTION_TIMEOUT_MS); // Waits until every node has confirmed its membership to the leader.
        cluster.network().partition(List.of(List.of(1, 5), List.of(2, 3, 4, 6)));
        requestChange(cluster, 1, current -> promoteOrRemove(current, lostChange));
        cluster.runFor(50);
        assertThat(status(cluster, 1).members().isJoint()).as(name).isTrue();

        assertThat(cluster.runUntil(() -> cluster.leader() > 1, 10 * ELECTION_TIMEOUT_MS))
                .isTrue();
        cluster.commitCommand(COMMAND_BYTES, 3, 2 * ELECTION_TIMEOUT_MS);
        requestChange(cluster, cluster.leader(), current -> promoteOrRemove(current, committedChange));
        awaitMembers(cluster, expectedMembers);
        cluster.network().partition(List.of(List.of(1, 5, 4), List.of(2, 3, 6)));
        cluster.runFor(10 * ELECTION_TIMEOUT_MS);
        cluster.network().healAll();
        cluster.commitCommand(COMMAND_BYTES, 3, 10 * ELECTION_TIMEOUT_MS);
        awaitMembers(cluster, expectedMembers);
    }

    private static Members promoteOrRemove(Members members, int nodeId) {
        return nodeId > 0 ? members.withLearnerPromoted(nodeId) : members.withoutMember(-nodeId);
    }

    /**
     * The leader crashes after appending the final configuration of a joint consensus change, but before sending it.
     */
    @ForEachSeed
    void M1_nextLeaderCompletesInterruptedMembershipChange(long seed) {
        SimCluster cluster = startCluster(seed, 5, 5, 1);
        requestChange(cluster, 1, current -> current.withoutMember(5).withoutMember(4));
        assertThat(cluster.runUntil(
                        () -> status(cluster, 1).members().toString().equals("1,2,3"), ELECTION_TIMEOUT_MS))
                .isTrue();
        cluster.crash(1);
        awaitMembers(cluster, "1,2,3");
        cluster.start(1);
        cluster.commitCommand(COMMAND_BYTES, 3, 5 * ELECTION_TIMEOUT_MS);
    }

    @ForEachSeed
    void M5_newNodeCatchesUpAndBecomesVoterWithoutBlockingWrites(long seed) {
        SimCluster cluster = startCluster(seed, 4, 3, 1);
        for (int i = 0; i < 500; i++) {
            cluster.propose(1, 1_000);
        }
        cluster.commitCommand(COMMAND_BYTES, 3, 5 * ELECTION_TIMEOUT_MS);
        long startUs = cluster.simulation().nowUs();
        cluster.commitCommand(COMMAND_BYTES, 2, ELECTION_TIMEOUT_MS);
        long baselineUs = cluster.simulation().nowUs() - startUs;
        addLearner(cluster, 4);
        long slowestUs = 0;
        for (int i = 0; i < 50; i++) {
            startUs = cluster.simulation().nowUs();
            cluster.commitCommand(COMMAND_BYTES, 2, ELECTION_TIMEOUT_MS);
            slowestUs = Math.max(slowestUs, cluster.simulation().nowUs() - startUs);
        }
        assertThat(slowestUs).isLessThan(10 * baselineUs + 10_000);
        requestChange(cluster, 1, current -> current.withLearnerPromoted(4));
        awaitMembers(cluster, "1,2,3,4");
        cluster.awaitConvergence(5 * ELECTION_TIMEOUT_MS);
    }

    /**
     * After the leader removes itself, the remaining nodes have a new leader within one election timeout, and the
     * removed node does not disrupt them.
     */
    @ForEachSeed
    void M5_removedLeaderTransfersLeadership(long seed) {
        SimCluster cluster = startCluster(seed, 4, 4, 1);
        requestChange(cluster, 1, current -> current.withoutMember(1));
        assertThat(cluster.runUntil(() -> cluster.leader() > 1, ELECTION_TIMEOUT_MS))
                .isTrue();
        cluster.commitCommand(COMMAND_BYTES, 3, ELECTION_TIMEOUT_MS);
        long term = status(cluster, cluster.leader()).currentTerm();
        cluster.runFor(20 * ELECTION_TIMEOUT_MS);
        assertThat(status(cluster, cluster.leader()).currentTerm()).isEqualTo(term);
        awaitMembers(cluster, "2,3,4");
    }

    /**
     * Three of five nodes are removed without learning of it, and two of them restart with empty disks. The removed
     * nodes must not elect a leader.
     */
    @ForEachSeed
    void M6_removedReplicasCannotElectLeader(long seed) {
        SimCluster cluster = startCluster(seed, 5, 5, 1);
        cluster.isolate(5);
        requestChange(
                cluster, 1, current -> current.withoutMember(3).withoutMember(4).withoutMember(5));
        awaitMembers(cluster, "1,2");
        cluster.network().partition(List.of(List.of(1, 2), List.of(3, 4, 5)));
        cluster.crash(3, SimDisk.CrashOutcome.WIPED);
        cluster.crash(4, SimDisk.CrashOutcome.WIPED);
        cluster.startAll();
        cluster.runFor(20 * ELECTION_TIMEOUT_MS);
        assertThat(List.of(3, 4, 5))
                .allMatch(nodeId -> status(cluster, nodeId).role() != RaftStatus.Role.LEADER)
                .allMatch(nodeId -> status(cluster, nodeId).leaderId() == 0);
        cluster.network().healAll();
        cluster.commitCommand(COMMAND_BYTES, 2, ELECTION_TIMEOUT_MS);
    }

    @ForEachSeed
    void M9_isolatedLeaderCannotChangeMembership(long seed) {
        SimCluster cluster = startCluster(seed, 5, 5, 1);
        cluster.isolate(1);
        requestChange(
                cluster,
                1,
                current -> current.withoutMember(2)
                        .withoutMember(3)
                        .withoutMember(4)
                        .withoutMember(5));
        cluster.propose(1, COMMAND_BYTES);
        cluster.runUntil(() -> cluster.leader() > 1, 10 * ELECTION_TIMEOUT_MS);
        cluster.commitCommand(COMMAND_BYTES, 4, 5 * ELECTION_TIMEOUT_MS);
        cluster.runFor(5 * ELECTION_TIMEOUT_MS);
        cluster.network().healAll();
        cluster.commitCommand(COMMAND_BYTES, 5, 5 * ELECTION_TIMEOUT_MS);
        awaitMembers(cluster, "1,2,3,4,5");
        cluster.awaitConvergence(5 * ELECTION_TIMEOUT_MS);
    }

    /**
     * An entry is stored on a bare majority: the leader and one follower, whose disk is then wiped. When that follower
     * restarts with its old node id, it must not help to elect the third node, which is missing the entry. After being
     * removed and added again, it is a normal member.
     */
    @ForEachSeed
    void D11_wipedNodeCannotVoteUntilAddedAgain(long seed) {
        SimCluster cluster = startCluster(seed, 3, 3, 1);
        cluster.isolate(3);
        cluster.commitCommand(COMMAND_BYTES, 2, 2 * ELECTION_TIMEOUT_MS);
        cluster.crash(1);
        cluster.crash(2, SimDisk.CrashOutcome.WIPED);
        cluster.start(2);
        cluster.network().healAll();
        cluster.runFor(20 * ELECTION_TIMEOUT_MS);
        assertThat(cluster.leader())
                .as("S3 is the only running node with an intact disk")
                .isZero();
        cluster.start(1);
        cluster.awaitLeader(10 * ELECTION_TIMEOUT_MS);
        cluster.commitCommand(COMMAND_BYTES, 3, 5 * ELECTION_TIMEOUT_MS);
        cluster.crash(1);
        cluster.runFor(10 * ELECTION_TIMEOUT_MS);
        assertThat(cluster.leader())
                .as("S2 has a copy of the log but cannot vote yet")
                .isZero();
        cluster.start(1);
        cluster.commitCommand(COMMAND_BYTES, 3, 10 * ELECTION_TIMEOUT_MS);
        requestChange(cluster, cluster.leader(), current -> current.withoutMember(2));
        awaitMembers(cluster, "1,3");
        addLearner(cluster, 2);
        awaitMembers(cluster, "1,3+2");
        cluster.runFor(ELECTION_TIMEOUT_MS);
        requestChange(cluster, cluster.leader(), current -> current.withLearnerPromoted(2));
        awaitMembers(cluster, "1,2,3");
        cluster.crash(cluster.leader());
        cluster.commitCommand(COMMAND_BYTES, 2, 10 * ELECTION_TIMEOUT_MS);
    }
}
