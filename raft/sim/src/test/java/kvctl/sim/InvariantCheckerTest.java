package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import kvctl.raft.Entry;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.RequestVoteReply;
import org.junit.jupiter.api.Test;

/**
 * Verifies that the simulator's invariant checks can actually fail. Each test injects a fault that no correct Raft
 * implementation survives, such as a disk that silently loses acknowledged writes or a network that forges messages,
 * and expects a violation of the matching property.
 */
class InvariantCheckerTest {

    /**
     * Runs a cluster with the given seed and applies {@code sabotage} every half second. Returns the first violated
     * property, or null if there is none.
     */
    private static RaftProperty firstViolatedProperty(long seed, Consumer<SimCluster> sabotage) {
        SimCluster cluster = SimCluster.createAndStart(seed, 3);
        try {
            for (int i = 0; i < 60; i++) {
                int leader = cluster.leader();
                for (int k = 0; k < 5; k++) {
                    cluster.propose(leader == 0 ? 1 : leader, 8);
                }
                cluster.runFor(500);
                sabotage.accept(cluster);
            }
            return null;
        } catch (PropertyViolationException violation) {
            return violation.property();
        } catch (IllegalStateException invariant) {
            return RaftProperty.NODE_INVARIANT;
        }
    }

    private static TreeSet<RaftProperty> violatedProperties(Consumer<SimCluster> sabotage) {
        TreeSet<RaftProperty> properties = new TreeSet<>();
        for (long seed = 1; seed <= 8; seed++) {
            RaftProperty property = firstViolatedProperty(seed, sabotage);
            if (property != null) {
                properties.add(property);
            }
        }
        return properties;
    }

    @Test
    void faultFreeRunViolatesNoProperty() {
        assertThat(violatedProperties(cluster -> {})).isEmpty();
    }

    @Test
    void silentLossOfDurableWritesIsReported() {
        assertThat(violatedProperties(cluster -> {
                    for (int nodeId : cluster.nodeIds()) {
                        cluster.crash(nodeId, SimDisk.CrashOutcome.ROLLED_BACK_UNDETECTED);
                        cluster.start(nodeId);
                    }
                }))
                .isNotEmpty()
                .isSubsetOf(
                        RaftProperty.STATE_MACHINE_SAFETY,
                        RaftProperty.LEADER_COMPLETENESS,
                        RaftProperty.LOG_MATCHING,
                        RaftProperty.ELECTION_SAFETY,
                        RaftProperty.ANSWER_IS_TRUE,
                        RaftProperty.COMMITTED_IS_DURABLE,
                        RaftProperty.NODE_INVARIANT);
    }

    /**
     * When the replicas detect that their disks were rolled back, the group becomes unavailable rather than return
     * wrong results (HAZARDS D4).
     */
    @Test
    void D4_detectedDiskRollbackViolatesNoProperty() {
        assertThat(violatedProperties(cluster -> {
                    for (int nodeId : cluster.nodeIds()) {
                        cluster.crash(nodeId, SimDisk.CrashOutcome.ROLLED_BACK);
                        cluster.start(nodeId);
                    }
                }))
                .isEmpty();
    }

    @Test
    void forgedVotesViolateElectionSafety() {
        assertThat(violatedProperties(cluster -> {
                    for (SimNode node : cluster.nodes()) {
                        long term = node.status(SimCluster.GROUP).currentTerm();
                        for (int from : cluster.nodeIds()) {
                            node.receive(SimCluster.GROUP, from, new RequestVoteReply(term, true));
                        }
                    }
                    cluster.nodes().forEach(node -> cluster.isolate(node.nodeId()));
                    cluster.runFor(200);
                    forgeElection(cluster);
                    cluster.network().healAll();
                }))
                .contains(RaftProperty.ELECTION_SAFETY);
    }

    /** Sends forged votes to every isolated node, so that each one considers itself elected. */
    private static void forgeElection(SimCluster cluster) {
        for (int i = 0; i < 400; i++) {
            cluster.runFor(5);
            for (SimNode node : cluster.nodes()) {
                long term = node.status(SimCluster.GROUP).currentTerm();
                for (int from : cluster.nodeIds()) {
                    node.receive(SimCluster.GROUP, from, new kvctl.raft.Message.PreVoteReply(term + 1, true));
                    node.receive(SimCluster.GROUP, from, new RequestVoteReply(term, true));
                }
            }
        }
    }

    @Test
    void forgedAcknowledgementsViolateCommitDurability() {
        assertThat(violatedProperties(cluster -> {
                    int leader = cluster.leader();
                    if (leader == 0) {
                        return;
                    }
                    cluster.isolate(leader);
                    cluster.propose(leader, 8);
                    cluster.runFor(5);
                    SimNode node = cluster.node(leader);
                    long last = node.status(SimCluster.GROUP).lastLogIndex();
                    long term = node.status(SimCluster.GROUP).currentTerm();
                    for (int from : cluster.nodeIds()) {
                        node.receive(
                                SimCluster.GROUP,
                                from,
                                new AppendEntriesReply(term, true, last, 0, 0, 1_000, true, 300));
                    }
                    cluster.runFor(5);
                    cluster.network().healAll();
                }))
                .contains(RaftProperty.COMMITTED_IS_DURABLE);
    }

    @Test
    void forgedEntriesViolateLogMatching() {
        assertThat(violatedProperties(cluster -> {
                    int leader = cluster.leader();
                    if (leader == 0) {
                        return;
                    }
                    SimNode follower = cluster.node(leader % 3 + 1);
                    long last = follower.status(SimCluster.GROUP).lastLogIndex();
                    long term = follower.status(SimCluster.GROUP).currentTerm();
                    long lastTerm =
                            follower.disk().currentState(SimCluster.GROUP).lastTerm();
                    Entry forged = Entry.ofCommand(last + 1, term, new byte[] {1, 2, 3});
                    follower.receive(
                            SimCluster.GROUP,
                            leader,
                            new AppendEntries(term, leader, last, lastTerm, List.of(forged), last, last + 1, 1));
                }))
                .contains(RaftProperty.LOG_MATCHING);
    }

    @Test
    void readsConfirmedByForgedHeartbeatRepliesAreReportedAsStale() {
        assertThat(violatedProperties(cluster -> {
                    int oldLeader = cluster.leader();
                    if (oldLeader == 0) {
                        return;
                    }
                    cluster.isolate(oldLeader);
                    cluster.runUntil(() -> cluster.leader() != oldLeader && cluster.leader() != 0, 3_000);
                    cluster.propose(cluster.leader(), 8);
                    cluster.runFor(100);
                    cluster.network().healAll();
                    cluster.runFor(100);
                }))
                .as("without forged replies, a deposed leader grants no reads")
                .isEmpty();
        assertThat(violatedProperties(InvariantCheckerTest::forgeHeartbeatReplies))
                .contains(RaftProperty.LINEARIZABLE_READ);
    }

    private static void forgeHeartbeatReplies(SimCluster cluster) {
        int oldLeader = cluster.leader();
        if (oldLeader == 0) {
            return;
        }
        SimNode node = cluster.node(oldLeader);
        long term = node.status(SimCluster.GROUP).currentTerm();
        cluster.isolate(oldLeader);
        for (int i = 0; i < 300; i++) {
            cluster.runFor(10);
            for (int from : cluster.nodeIds()) {
                node.receive(SimCluster.GROUP, from, new AppendEntriesReply(term, true, 1, 0, 0, 1_000_000, true, 300));
            }
            int leader = cluster.leader();
            if (leader != oldLeader) {
                cluster.propose(leader, 8);
                cluster.read(oldLeader, SimCluster.ReadMode.READ_INDEX, () -> {});
            }
        }
        cluster.network().healAll();
    }

    /**
     * Returns true if an isolated leader whose clock runs at {@code rate} serves a stale lease read while the other
     * nodes elect a new leader and commit writes.
     */
    private static boolean servesStaleLeaseRead(long seed, double rate, double othersRate) {
        SimCluster cluster = new SimCluster(new Simulation(seed), SimCluster.ClusterOptions.defaultsForNodeCount(3));
        cluster.nodeIds().forEach(id -> cluster.node(id).setClock(id == 1 ? rate : othersRate, 0));
        cluster.startAll();
        try {
            for (int i = 0; i < 10; i++) {
                cluster.awaitLeader(3_000);
                if (!cluster.runUntil(() -> transferLeadershipToNode1(cluster), 3_000)) {
                    continue;
                }
                cluster.runFor(200);
                cluster.isolate(1);
                for (int ms = 0; ms < 700; ms += 5) {
                    cluster.runFor(5);
                    if (cluster.leader() != 1) {
                        cluster.propose(cluster.leader(), 8);
                    }
                    cluster.read(1, SimCluster.ReadMode.LEASE, () -> {});
                }
                cluster.network().healAll();
            }
            return false;
        } catch (PropertyViolationException violation) {
            assertThat(violation.property()).isEqualTo(RaftProperty.LINEARIZABLE_READ);
            return true;
        }
    }

    private static boolean transferLeadershipToNode1(SimCluster cluster) {
        int leader = cluster.leader();
        if (leader > 1) {
            cluster.transferLeadership(leader, 1);
        }
        return leader == 1;
    }

    /**
     * HAZARDS C6: leases are safe if clock rates differ by the documented 10%, but not if they differ by a factor of
     * two.
     */
    @Test
    void C6_leaseReadsAreSafeOnlyWithinClockDriftBound() {
        assertThat(LongStream.rangeClosed(1, 10).filter(seed -> servesStaleLeaseRead(seed, 0.95, 1.05)))
                .isEmpty();
        assertThat(LongStream.rangeClosed(1, 10).filter(seed -> servesStaleLeaseRead(seed, 0.5, 1)))
                .hasSizeGreaterThan(5);
    }
}
