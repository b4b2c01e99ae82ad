package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.node.topology.Topology;
import kvctl.protocol.Shards;
import kvctl.raft.Message;
import kvctl.raft.RaftStatus;
import kvctl.sim.Simulation;

/**
 * Tests recovery from a disk that loses its most recent commits. The node can lose an entire group in which it has
 * voted or acknowledged entries. It detects this from the shard map and the hard state, which are stored separately
 * (HAZARDS D4).
 */
class DiskRollbackTest {
    private static final int GROUP = 2;
    private static final long SHORT_TIMEOUT_MS = 3_000;
    private static final int COMMITS_TO_ROLL_BACK = 16;

    private static String findKeyOfJoinedGroup(SimKvCluster cluster) {
        return IntStream.range(0, 100)
                .mapToObj(i -> "key" + i)
                .filter(each ->
                        cluster.shardMap().shardGroups()[Shards.forKey(SimWorkload.toLatin1Bytes(each), 2)] == GROUP)
                .findFirst()
                .orElseThrow();
    }

    /**
     * A replica that has finished recovering must still count as recovered after another crash. Seed 11579 showed that
     * otherwise, with a second recovering replica, the group cannot elect a leader.
     */
    @ForEachClusterSeed
    void D4_recoveredReplicaStaysRecoveredAfterAnotherCrash(long seed) {
        Topology topology = ClusterRunParameters.topology(
                2, 3, 1_000, 1 << 20, List.of(new Topology.Group(1, "g1", List.of(1, 2, 3))));
        SimKvCluster cluster = new SimKvCluster(new Simulation(seed), topology, true).startAllNodes();
        SimWorkload load = new SimWorkload(cluster, new SimWorkload.Options(1, 4, 20, 0.3, 0.2)).preloadKeys(4, 20);
        cluster.runFor(1_000);
        int victim = cluster.leaderId(1) % 3 + 1;
        SimServer server = cluster.server(victim);
        server.crashAndRollBackDisk(1 + (int) seed % 5);
        cluster.startNode(victim);
        cluster.await("counts", () -> !server.core().raftStatus(1).recovering(), SHORT_TIMEOUT_MS);
        server.crashAndRollBackDisk(0);
        cluster.startNode(victim);
        assertThat(server.core().raftStatus(1).recovering()).isFalse();
        cluster.awaitQuiescenceAndVerify(10 * SHORT_TIMEOUT_MS);
        load.runFinalChecks();
    }

    @ForEachClusterSeed
    void D4_hardStateOfNewlyJoinedGroupSurvivesDiskRollback(long seed) {
        Topology topology = ClusterRunParameters.topology(
                2, 6, 1_000, 1 << 20, List.of(new Topology.Group(1, "g1", List.of(1, 2, 3))));
        SimKvCluster cluster = new SimKvCluster(new Simulation(seed), topology, true).startAllNodes();
        SimWorkload load = new SimWorkload(cluster, new SimWorkload.Options(1, 4, 20, 0.3, 0.2));
        cluster.runFor(1_000);
        int partitioned = 4 + (int) seed % 3;
        List<Integer> others =
                Stream.of(4, 5, 6).filter(node -> node != partitioned).toList();
        others.forEach(node -> {
            cluster.network().cutLink(node, partitioned);
            cluster.network().cutLink(partitioned, node);
        });
        SimAdmin.reconfigure(cluster, SimAdmin.newJoinGroupChange("g2", 4, 5, 6), SHORT_TIMEOUT_MS);
        SimAdmin.awaitMigrations(cluster, SHORT_TIMEOUT_MS);
        cluster.await(load.append(findKeyOfJoinedGroup(cluster), "1"), SHORT_TIMEOUT_MS);
        cluster.runFor(100);

        int leader = cluster.leaderId(GROUP);
        int victim = others.get(0) == leader ? others.get(1) : others.get(0);
        SimServer server = cluster.server(victim);
        RaftStatus before = server.core().raftStatus(GROUP);
        assertThat(before.votedFor()).isEqualTo(leader);
        assertThat(server.core().stateMachine(GROUP).keyCount())
                .as("acknowledged keys")
                .isPositive();
        cluster.crashNode(leader);
        assertThat(server.crashAndRollBackDisk(COMMITS_TO_ROLL_BACK)).isPositive();
        cluster.startNode(victim);
        assertThat(server.core().shardMap().number())
                .as("the shard map is stored separately from the rolled-back commits")
                .isEqualTo(2);
        cluster.network().healAll();
        cluster.await("replica", () -> server.core().localGroupIds().contains(GROUP), SHORT_TIMEOUT_MS);

        Message vote = new Message.RequestVote(before.currentTerm(), partitioned, 1_000, before.currentTerm(), true);
        server.enqueueTask(nowMs -> server.core().receive(GROUP, partitioned, vote, nowMs));
        cluster.runFor(50);
        RaftStatus after = server.core().raftStatus(GROUP);
        assertThat(after.recovering()).isTrue();
        assertThat(after.currentTerm()).isGreaterThanOrEqualTo(before.currentTerm());
        if (after.currentTerm() == before.currentTerm()) {
            assertThat(after.votedFor()).isEqualTo(leader);
        }
        assertThat(cluster.runUntil(() -> cluster.leaderId(GROUP) != 0, SHORT_TIMEOUT_MS))
                .as("a leader was elected without the acknowledged entry; %s", cluster)
                .isFalse();

        cluster.startAllNodes();
        cluster.await("rejoin", () -> !server.core().raftStatus(GROUP).recovering(), SHORT_TIMEOUT_MS);
        load.start();
        cluster.runFor(500);
        load.stop();
        cluster.awaitQuiescenceAndVerify(10 * SHORT_TIMEOUT_MS);
        load.runFinalChecks();
    }
}
