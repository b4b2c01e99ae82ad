package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.LongStream;
import kvctl.raft.RaftConfig;
import kvctl.raft.TestLimits;

/** Tests Raft under partial connectivity, process pauses and disk failures: HAZARDS R10, R12, A8, C9, D8, D13. */
class ConnectivityTest {
    private static final int ELECTION_TIMEOUT_MS = 600;

    private static SimCluster startFiveNodeCluster(long seed) {
        SimCluster cluster = SimCluster.createAndStart(seed, 5);
        cluster.awaitLeader(5 * ELECTION_TIMEOUT_MS);
        cluster.commitCommand(8, 5, 5_000);
        return cluster;
    }

    private static long highestTerm(SimCluster cluster) {
        return cluster.nodes().stream()
                .mapToLong(node -> node.status(SimCluster.GROUP).currentTerm())
                .max()
                .orElse(0);
    }

    /**
     * The quorum-loss scenario from the Omni-Paxos paper: every node can reach only S3, so S3 is the only node that can
     * reach a majority.
     */
    @ForEachSeed
    void R12_onlyNodeThatReachesMajorityBecomesLeader(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        cluster.network().partition(List.of(List.of(1, 3), List.of(2, 3), List.of(4, 3), List.of(5, 3)));
        assertThat(cluster.runUntil(() -> cluster.leader() == 3, 20 * ELECTION_TIMEOUT_MS))
                .as("%s", cluster)
                .isTrue();
        cluster.commitCommand(8, 5, 10_000);
    }

    /**
     * The constrained-election scenario: the leader is isolated, and the only node that reaches a majority has a stale
     * log and cannot win. Raft makes no progress until a link heals. This is a documented limitation of Raft, which
     * this test confirms.
     */
    @ForEachSeed
    void R12_noLeaderWhileOnlyStaleNodeReachesMajority(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        int leader = cluster.leader();
        int middle = leader % 5 + 1;
        List<Integer> others = cluster.nodeIds().stream()
                .filter(id -> id != leader && id != middle)
                .toList();
        cluster.isolate(middle);
        long committed = cluster.commitCommand(8, 4, 5_000);
        cluster.network()
                .partition(others.stream().map(id -> List.of(id, middle)).toList());
        cluster.runFor(10 * ELECTION_TIMEOUT_MS);
        assertThat(cluster.invariantChecker().highestCommittedIndex())
                .as("no new entries are committed")
                .isEqualTo(committed);
        assertThat(cluster.leader()).isZero();
        int one = others.get(0);
        int two = others.get(1);
        cluster.network().healLink(one, two);
        cluster.network().healLink(two, one);
        assertThat(cluster.runUntil(() -> cluster.leader() == one || cluster.leader() == two, 20 * ELECTION_TIMEOUT_MS))
                .as("a node that reaches a majority becomes leader: %s", cluster)
                .isTrue();
        cluster.commitCommand(8, 3, 10_000);
    }

    /** The nodes are connected in a chain, S1-S2-S3-S4-S5, so only the three inner nodes can reach a majority. */
    @ForEachSeed
    void R12_chainTopologyElectsInnerNodeAsStableLeader(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        cluster.network().partition(List.of(List.of(1, 2), List.of(2, 3), List.of(3, 4), List.of(4, 5)));
        assertThat(cluster.runUntil(() -> List.of(2, 3, 4).contains(cluster.leader()), 20 * ELECTION_TIMEOUT_MS))
                .as("%s", cluster)
                .isTrue();
        cluster.commitCommand(8, 3, 10_000);
        cluster.runFor(10 * ELECTION_TIMEOUT_MS);
        long term = highestTerm(cluster);
        cluster.runFor(60_000);
        assertThat(highestTerm(cluster) - term).as("new terms in one minute").isLessThanOrEqualTo(2);
    }

    /** A leader that can send but not receive, or receive but not send, is replaced within four election timeouts. */
    @ForEachSeed
    void R10_leaderThatCannotSendOrCannotReceiveIsReplaced(long seed) {
        for (boolean cutInbound : new boolean[] {true, false}) {
            SimCluster cluster = startFiveNodeCluster(seed);
            int leader = cluster.leader();
            for (int other : cluster.nodeIds()) {
                cluster.network().cutLink(cutInbound ? other : leader, cutInbound ? leader : other);
            }
            assertThat(cluster.runUntil(
                            () -> cluster.leader() != leader && cluster.leader() != 0, 4 * ELECTION_TIMEOUT_MS))
                    .as("inbound links cut %s: %s", cutInbound, cluster)
                    .isTrue();
            cluster.commitCommand(8, 4, 5_000);
            long term = highestTerm(cluster);
            cluster.runFor(60_000);
            assertThat(highestTerm(cluster) - term)
                    .as("new terms in one minute")
                    .isLessThanOrEqualTo(2);
        }
    }

    /**
     * A follower that receives no messages keeps trying to start elections, but PreVote prevents it from deposing the
     * leader.
     */
    @ForEachSeed
    void R10_followerThatCannotReceiveDoesNotDeposeLeader(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        int leader = cluster.leader();
        int follower = leader % 5 + 1;
        for (int other : cluster.nodeIds()) {
            cluster.network().cutLink(other, follower);
        }
        long term = highestTerm(cluster);
        cluster.runFor(60_000);
        assertThat(cluster.leader()).isEqualTo(leader);
        assertThat(highestTerm(cluster)).isEqualTo(term);
        cluster.commitCommand(8, 4, 5_000);
    }

    /**
     * One link is cut and healed 60 times, with each cut lasting between a fifth of an election timeout and two
     * election timeouts.
     */
    @ForEachSeed
    void R10_flappingLinkCausesFewElections(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        int leader = cluster.leader();
        int other = leader % 5 + 1;
        long lastIndex = 0;
        for (int i = 0; i < 60; i++) {
            cluster.network().cutLink(i % 2 == 0 ? leader : other, i % 2 == 0 ? other : leader);
            cluster.runFor(ELECTION_TIMEOUT_MS / 5 + i % 10 * ELECTION_TIMEOUT_MS / 5);
            cluster.network().healAll();
            lastIndex = cluster.commitCommand(8, 3, 4 * ELECTION_TIMEOUT_MS);
        }
        assertThat(lastIndex).isGreaterThanOrEqualTo(60);
        assertThat(highestTerm(cluster)).as("terms").isLessThanOrEqualTo(5);
    }

    @ForEachSeed
    void A8_pausedLeaderServesNoStaleReadsAfterResuming(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        for (int round = 0; round < 5; round++) {
            int oldLeader = cluster.awaitLeader(10 * ELECTION_TIMEOUT_MS);
            cluster.node(oldLeader).pause();
            cluster.read(oldLeader, SimCluster.ReadMode.READ_INDEX, () -> {});
            assertThat(cluster.runUntil(() -> cluster.leader() != 0, 10 * ELECTION_TIMEOUT_MS))
                    .isTrue();
            cluster.commitCommand(8, 4, 5_000);
            cluster.read(oldLeader, SimCluster.ReadMode.READ_INDEX, () -> {});
            cluster.node(oldLeader).resume();
            cluster.runFor(2 * ELECTION_TIMEOUT_MS);
        }
        cluster.awaitConvergence(5_000);
    }

    /**
     * All nodes pause for 30 seconds and resume together. Queued messages are processed before timers fire, so no
     * election storm follows.
     */
    @ForEachSeed
    void C9_pausingAndResumingAllNodesCausesNoElectionStorm(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        long term = highestTerm(cluster);
        cluster.nodeIds().forEach(nodeId -> cluster.node(nodeId).pause());
        cluster.runFor(30_000);
        cluster.nodeIds().forEach(nodeId -> cluster.node(nodeId).resume());
        cluster.awaitLeader(4 * ELECTION_TIMEOUT_MS);
        cluster.commitCommand(8, 5, 5_000);
        assertThat(highestTerm(cluster) - term).isLessThanOrEqualTo(2);
    }

    @ForEachSeed
    void D8_nodeStopsOnDiskErrorAndRestartsWithoutDataLoss(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        for (int n = 1; n <= 6; n++) {
            int leader = cluster.awaitLeader(10 * ELECTION_TIMEOUT_MS);
            cluster.node(leader).disk().failNthWrite(n);
            for (int i = 0; i < 10 && cluster.node(leader).isUp(); i++) {
                cluster.propose(leader, 8);
                cluster.runFor(50);
            }
            assertThat(cluster.node(leader).isUp()).isFalse();
            cluster.commitCommand(8, 4, 5_000);
            cluster.start(leader);
            cluster.commitCommand(8, 5, 5_000);
        }
    }

    @ForEachSeed
    void D13_leaderWithHungDiskIsReplaced(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        int leader = cluster.leader();
        cluster.node(leader).disk().setLatency(60_000_000, 0);
        cluster.propose(leader, 8);
        assertThat(cluster.runUntil(() -> cluster.leader() != leader && cluster.leader() != 0, 5 * ELECTION_TIMEOUT_MS))
                .isTrue();
        cluster.commitCommand(8, 4, 5_000);
    }

    /**
     * HAZARDS S5: a follower is killed at a different point of a snapshot transfer in each round, and then rejoins the
     * group.
     */
    @ForEachSeed
    void S5_crashDuringSnapshotTransferLeavesOldOrNewState(long seed) {
        SimCluster.ClusterOptions options = new SimCluster.ClusterOptions(
                3,
                1,
                50,
                300,
                ELECTION_TIMEOUT_MS,
                TestLimits.withChunkBytes(RaftConfig.Limits.DEFAULT.withSnapshotThresholds(5, 1 << 20, 0), 50),
                400);
        SimCluster cluster = new SimCluster(new Simulation(seed), options).startAll();
        int leader = cluster.awaitLeader(5 * ELECTION_TIMEOUT_MS);
        int victim = leader % 3 + 1;
        for (long killedAtMs : LongStream.rangeClosed(0, 12).toArray()) {
            cluster.isolate(victim);
            for (int i = 0; i < 12; i++) {
                cluster.commitCommand(8, 2, 5_000);
            }
            cluster.network().healAll();
            cluster.runFor(50 + killedAtMs);
            cluster.crash(victim);
            cluster.start(victim);
            cluster.commitCommand(8, 3, 10_000);
        }
        cluster.awaitConvergence(5_000);
    }
}
