package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.node.flow.PendingRequest;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.raft.RaftStatus;
import kvctl.sim.LinkFaults;
import kvctl.sim.Simulation;
import kvctl.storage.MemoryDisk;
import org.junit.jupiter.api.Tag;

/**
 * Tests fault scenarios on simulated nodes with real clients: disk corruption, wiped data, bit flips in the network,
 * shard migrations and concurrent admin requests. Most tests end by checking the clients' history.
 */
class ClusterFaultsTest {
    private static final int GROUP = 1;
    /** The maximum election timeout of simulated clusters. */
    private static final int ELECTION_TIMEOUT_MS = 400;

    private static final long SHORT_TIMEOUT_MS = 3_000;
    private static final long LONG_TIMEOUT_MS = 60_000;
    private static final SimWorkload.Options BUSY_WORKLOAD = new SimWorkload.Options(3, 8, 5, 0.3, 0.2);

    private static SimKvCluster startCluster(long seed, int shards, int nodes, List<List<Integer>> groups) {
        List<Topology.Group> topologyGroups = IntStream.range(0, groups.size())
                .mapToObj(i -> new Topology.Group(i + 1, "g" + (i + 1), groups.get(i)))
                .toList();
        return new SimKvCluster(
                        new Simulation(seed),
                        ClusterRunParameters.topology(shards, nodes, 5_000, 16 << 20, topologyGroups),
                        false)
                .startAllNodes();
    }

    private static SimKvCluster startSingleGroupCluster(long seed) {
        return startCluster(seed, 2, 3, List.of(List.of(1, 2, 3)));
    }

    private static void stopAndVerify(SimKvCluster cluster, SimWorkload load) {
        load.stop();
        cluster.awaitQuiescenceAndVerify(LONG_TIMEOUT_MS);
        load.runFinalChecks();
    }

    // --- disk faults ---

    private static RaftStatus raftStatus(SimServer server) {
        return server.core().raftStatus(GROUP);
    }

    /**
     * Corrupts an acknowledged log record or truncates the log on each node in turn, including the leader. The node
     * must recover the data from its peers and must not start an election until it has.
     */
    @ForEachClusterSeed
    void D4_D5_corruptOrTruncatedLogIsRepairedBeforeNodeCampaigns(long seed) {
        SimKvCluster cluster = startSingleGroupCluster(seed);
        SimWorkload load = new SimWorkload(cluster, BUSY_WORKLOAD).start();
        int recoveries = 0;
        for (int round = 0; round < 9; round++) {
            cluster.runFor(400);
            SimServer server = cluster.server(1 + round % 3);
            if (round % 2 == 0) {
                server.crash();
                assertThat(server.disk().corruptRecentWalWrite(round / 4)).isTrue();
            } else {
                assertThat(server.crashAndRollBackDisk(3)).isPositive();
            }
            server.start();
            recoveries += raftStatus(server).recovering() ? 1 : 0;
            boolean[] campaigned = {false};
            cluster.await(
                    "repair",
                    () -> {
                        RaftStatus now = raftStatus(server);
                        campaigned[0] |= now.recovering() && now.role() != RaftStatus.Role.FOLLOWER;
                        return server.core().localGroupIds().stream()
                                .noneMatch(id -> server.core().raftStatus(id).recovering());
                    },
                    SHORT_TIMEOUT_MS);
            assertThat(campaigned[0]).isFalse();
        }
        assertThat(recoveries).as("rounds in which the node lost data").isGreaterThanOrEqualTo(4);
        stopAndVerify(cluster, load);
    }

    /**
     * An entry is stored only on the leader and one follower. After that follower is wiped and the leader crashes, the
     * third node must not be able to win an election.
     */
    @ForEachClusterSeed
    void D11_wipedNodeCatchesUpBeforeItVotesAgain(long seed) {
        SimKvCluster cluster = startSingleGroupCluster(seed);
        SimWorkload load = new SimWorkload(cluster, new SimWorkload.Options(1, 4, 10, 0.3, 0));
        cluster.await(load.put("k", "1"), SHORT_TIMEOUT_MS);
        cluster.runFor(500); // Waits until only one node considers itself the leader.
        int leader = cluster.leaderId(GROUP);
        int wiped = leader % 3 + 1;
        int behind = wiped % 3 + 1;
        cluster.network().isolate(behind);
        cluster.await(load.put("k", "2"), SHORT_TIMEOUT_MS);
        cluster.server(wiped).crashAndWipeDisk();
        cluster.crashNode(leader);
        cluster.network().healAll();
        cluster.startNode(wiped);
        assertThat(cluster.runUntil(() -> cluster.leaderId(GROUP) != 0, 5_000))
                .as("a leader was elected without the acknowledged entry; %s", cluster)
                .isFalse();

        cluster.startNode(leader);
        load.start();
        cluster.runFor(1_000);
        load.stop();
        assertThat(cluster.await(load.get("k"), SHORT_TIMEOUT_MS).value()).isEqualTo(SimWorkload.toLatin1Bytes("2"));
        cluster.awaitQuiescenceAndVerify(LONG_TIMEOUT_MS);
        assertThat(raftStatus(cluster.server(wiped)).members().voters())
                .as("a new replica has replaced the wiped one")
                .hasSize(3)
                .anyMatch(member -> member.nodeId() == wiped && member.replicaId() != 0);
        cluster.crashNode(behind);
        cluster.await(load.put("k", "3"), SHORT_TIMEOUT_MS);
        load.runFinalChecks();
    }

    /**
     * A wiped node must rejoin as a new replica instead of bootstrapping its groups. Each peer readmits it at its own
     * time, possibly before sending it the current cluster state.
     */
    @ForEachClusterSeed
    void D19_readmittedWipedNodeDoesNotBootstrapItsGroups(long seed) {
        SimKvCluster cluster = startSingleGroupCluster(seed);
        SimWorkload load = new SimWorkload(cluster, BUSY_WORKLOAD).start();
        cluster.runFor(500);
        int wiped = 1 + (int) (seed % 3);
        cluster.server(wiped).crashAndWipeDisk();
        cluster.startNode(wiped);
        cluster.await(
                "another replica",
                () -> cluster.server(wiped).storage().groupIds().stream().anyMatch(groupId -> groupId == GROUP),
                LONG_TIMEOUT_MS);
        assertThat(cluster.server(wiped).storage().replicaId(GROUP))
                .as("replica id")
                .isNotZero();
        stopAndVerify(cluster, load);
    }

    /**
     * Two of three disks are wiped. The empty nodes must not bootstrap the group again while the third node still has
     * all the data.
     */
    @ForEachClusterSeed
    void D19_wipedNodesDoNotBootstrapASecondCluster(long seed) {
        SimKvCluster cluster = startSingleGroupCluster(seed);
        SimWorkload load = new SimWorkload(cluster, new SimWorkload.Options(1, 4, 10, 0.3, 0));
        cluster.await(load.put("k", "1"), SHORT_TIMEOUT_MS);
        int survivor = 1 + (int) (seed % 3);
        List<Integer> wiped =
                cluster.nodeIds().stream().filter(id -> id != survivor).toList();
        cluster.crashNode(survivor);
        wiped.forEach(id -> cluster.server(id).crashAndWipeDisk());
        wiped.forEach(cluster::startNode);
        assertThat(cluster.runUntil(() -> cluster.leaderId(GROUP) != 0, 5_000))
                .as("a leader was elected while the only node with data is down; %s", cluster)
                .isFalse();
        cluster.startNode(survivor);
        assertThat(cluster.runUntil(() -> cluster.leaderId(GROUP) != 0, 5_000))
                .as("a leader was elected although only one node has data; %s", cluster)
                .isFalse();
        assertThat(cluster.server(survivor).storage().groupIds()).contains(GROUP);
    }

    /**
     * One disk is restored from an earlier copy, including its hard state. The node then behaves like a lagging
     * follower and catches up.
     */
    @ForEachClusterSeed
    void D20_nodeRestoredFromOldBackupCatchesUp(long seed) {
        SimKvCluster cluster = startSingleGroupCluster(seed);
        SimWorkload load = new SimWorkload(cluster, BUSY_WORKLOAD).start();
        cluster.runFor(500);
        int restored = 1 + (int) (seed % 3);
        MemoryDisk backup = cluster.server(restored).disk().copy();
        cluster.runFor(500);
        cluster.server(restored).crashAndRestoreDisk(backup);
        cluster.startNode(restored);
        cluster.runFor(500);
        stopAndVerify(cluster, load);
    }

    /**
     * Two of three disks are restored from earlier copies while the third node, which has the later entries, is down.
     * Writes that the restored majority then acknowledges must survive the third node's return.
     */
    @ForEachClusterSeed
    void D20_writesAcknowledgedByRestoredMajorityAreNotLost(long seed) {
        SimKvCluster cluster = startSingleGroupCluster(seed);
        SimWorkload load = new SimWorkload(cluster, new SimWorkload.Options(1, 4, 10, 0.3, 0));
        cluster.await(load.put("k", "1"), SHORT_TIMEOUT_MS);
        int third = 1 + (int) (seed % 3);
        List<Integer> restored =
                cluster.nodeIds().stream().filter(id -> id != third).toList();
        List<MemoryDisk> backups =
                restored.stream().map(id -> cluster.server(id).disk().copy()).toList();
        for (int i = 0; i < 10; i++) {
            cluster.await(load.put("k", "lost with the disks"), SHORT_TIMEOUT_MS);
        }
        cluster.runFor(500);
        cluster.crashNode(third);
        for (int i = 0; i < restored.size(); i++) {
            cluster.server(restored.get(i)).crashAndRestoreDisk(backups.get(i));
            cluster.startNode(restored.get(i));
        }
        cluster.await(load.put("k", "2"), LONG_TIMEOUT_MS);
        cluster.runFor(500);
        cluster.startNode(third);
        cluster.runFor(2_000);
        assertThat(raftStatus(cluster.server(third)).leaderId())
                .as("%s", cluster)
                .isZero();
        cluster.server(cluster.leaderId(GROUP))
                .enqueueTask(
                        nowMs -> cluster.server(cluster.leaderId(GROUP)).core().transferLeaderships(nowMs));
        cluster.runFor(2_000);
        assertThat(cluster.leaderId(GROUP)).as("%s", cluster).isNotEqualTo(third);
        assertThat(cluster.await(load.get("k"), LONG_TIMEOUT_MS).value()).isEqualTo(SimWorkload.toLatin1Bytes("2"));
        cluster.await(load.put("k", "3"), LONG_TIMEOUT_MS);
    }

    /**
     * After a restore from backup, the log of the node that was not restored and the new log have had the same number
     * of elections, so their terms are equal and only their lengths differ. They must still not be merged.
     */
    @ForEachClusterSeed
    void D20_divergedLogsWithEqualTermsAreNotMerged(long seed) {
        SimKvCluster cluster = startSingleGroupCluster(seed);
        SimWorkload load = new SimWorkload(cluster, new SimWorkload.Options(1, 4, 10, 0.3, 0));
        int third = 1 + (int) (seed % 3);
        createDivergingLogs(cluster, load, third);
        for (int i = 0; i < seed % 5 * 5; i++) {
            cluster.await(load.put("k", "after"), LONG_TIMEOUT_MS);
        }
        cluster.await(load.put("k", "2"), LONG_TIMEOUT_MS);
        cluster.runFor(500);
        cluster.startNode(third);
        cluster.runFor(2_000);
        assertThat(raftStatus(cluster.server(third)).leaderId())
                .as("%s", cluster)
                .isZero();
        SimServer leader = cluster.server(cluster.leaderId(GROUP));
        leader.enqueueTask(nowMs -> leader.core().transferLeaderships(nowMs));
        cluster.runFor(2_000);
        assertThat(cluster.leaderId(GROUP)).isNotEqualTo(third);
        assertThat(cluster.await(load.get("k"), LONG_TIMEOUT_MS).value()).isEqualTo(SimWorkload.toLatin1Bytes("2"));
    }

    /**
     * Two of three nodes are restored from old backups, and their leader then crashes. The third node's diverged log
     * may be longer than that of the remaining restored node, which then votes for the third node but must not follow
     * it.
     */
    @ForEachClusterSeed
    void D20_divergedLogsAreNotMergedAfterLeaderCrash(long seed) {
        SimKvCluster cluster = startSingleGroupCluster(seed);
        SimWorkload load = new SimWorkload(cluster, new SimWorkload.Options(1, 4, 10, 0.3, 0));
        int third = 1 + (int) (seed % 3);
        createDivergingLogs(cluster, load, third);
        cluster.await(load.put("k", "2"), LONG_TIMEOUT_MS);
        cluster.runFor(500);
        int leader = cluster.leaderId(GROUP);
        cluster.crashNode(leader);
        cluster.startNode(third);
        cluster.runFor(3_000);
        cluster.startNode(leader);
        assertThat(cluster.await(load.get("k"), LONG_TIMEOUT_MS).value()).isEqualTo(SimWorkload.toLatin1Bytes("2"));
        cluster.await(load.put("k", "3"), LONG_TIMEOUT_MS);
        cluster.runFor(2_000);
        assertThat(cluster.leaderId(GROUP)).as("%s", cluster).isNotEqualTo(third);
    }

    /**
     * Creates two diverging Raft logs: backs up the disks, restarts the cluster, and later restores all nodes except
     * {@code third} from the backups. Both logs then contain one election since the point of divergence.
     */
    private void createDivergingLogs(SimKvCluster cluster, SimWorkload load, int third) {
        cluster.await(load.put("k", "1"), SHORT_TIMEOUT_MS);
        cluster.runFor(500);
        cluster.nodeIds().forEach(cluster::crashNode);
        List<MemoryDisk> backups = cluster.nodeIds().stream()
                .map(id -> cluster.server(id).disk().copy())
                .toList();
        cluster.startAllNodes();
        for (int i = 0; i < 10; i++) {
            cluster.await(load.put("k", "lost with the disks"), LONG_TIMEOUT_MS);
        }
        cluster.runFor(500);
        cluster.nodeIds().forEach(cluster::crashNode);
        for (int id : cluster.nodeIds()) {
            if (id != third) {
                cluster.server(id).crashAndRestoreDisk(backups.get(id - 1));
                cluster.startNode(id);
            }
        }
    }

    // --- network faults ---

    /** One message in twenty arrives with a flipped bit. */
    @ForEachClusterSeed
    void A6_messageWithFlippedBitClosesConnectionAndIsNeverApplied(long seed) {
        SimKvCluster cluster = startSingleGroupCluster(seed);
        SimWorkload load = new SimWorkload(cluster, BUSY_WORKLOAD).start();
        cluster.runFor(500);
        cluster.network().setBitFlipRate(0.05);
        for (int second = 0; second < 4; second++) {
            long before = load.completedCount();
            cluster.runFor(1_000);
            assertThat(load.completedCount()).as("%s", cluster).isGreaterThan(before);
        }
        assertThat(cluster.network().bitFlipCount()).isGreaterThan(100);
        cluster.network().setBitFlipRate(0);
        stopAndVerify(cluster, load);
    }

    /**
     * Between nodes, 30% of the messages are lost, half are duplicated, and some arrive late or are replayed. Clients
     * also lose their connections.
     */
    @ForEachClusterSeed
    void A5_E2_appendsApplyExactlyOnceOnUnreliableNetwork(long seed) {
        SimKvCluster cluster = startSingleGroupCluster(seed);
        SimWorkload load = new SimWorkload(cluster, BUSY_WORKLOAD).start();
        cluster.network().setFaults(new LinkFaults(200, 3_000, 0.3, 0.5, 1, 0.1, 0.3));
        LinkFaults clientFaults = new LinkFaults(100, 3_000, 0.05, 0, 0, 0, 0);
        cluster.clients().forEach(client -> client.transport().setLinkFaults(clientFaults));
        for (int second = 0; second < 12; second += 4) {
            long before = load.completedCount();
            cluster.runFor(4_000);
            assertThat(load.completedCount()).as("%s", cluster).isGreaterThan(before);
        }
        cluster.healLinks();
        stopAndVerify(cluster, load);
    }

    // --- process faults ---

    /** Runs a workload on two groups that share a node, while the nodes are killed and restarted one at a time. */
    @ForEachClusterSeed
    @Tag("ci")
    void rollingRestartStallsClientsForAtMostOneElection(long seed) {
        SimKvCluster cluster = startCluster(seed, 4, 5, List.of(List.of(1, 2, 3), List.of(3, 4, 5)));
        SimWorkload load = new SimWorkload(cluster, new SimWorkload.Options(4, 8, 2, 0.3, 0.2)).start();
        cluster.runFor(1_000);
        for (int nodeId : cluster.nodeIds()) {
            cluster.crashNode(nodeId);
            assertThat(measureLongestStallMs(cluster, load, 300)).isLessThan(2 * ELECTION_TIMEOUT_MS);
            cluster.startNode(nodeId);
            assertThat(measureLongestStallMs(cluster, load, 1_000)).isLessThan(2 * ELECTION_TIMEOUT_MS);
        }
        stopAndVerify(cluster, load);
        assertThat(load.failedCount() + load.unknownOutcomeCount())
                .as("requests that failed")
                .isZero();
    }

    /** Restarts the nodes as the CLI does: each node transfers its leaderships before it stops. */
    @ForEachClusterSeed
    @Tag("ci")
    void rollingRestartWithLeadershipTransferKeepsWriteLatencyLow(long seed) {
        SimKvCluster cluster = startCluster(seed, 4, 3, List.of(List.of(1, 2, 3), List.of(1, 2, 3)));
        cluster.runFor(1_000);
        List<ContinuousWriter> writers = Stream.of("a", "b", "c", "d", "e", "f")
                .map(key -> new ContinuousWriter(cluster, key))
                .toList();
        for (int nodeId : cluster.nodeIds()) {
            for (ShardMap.Group group : cluster.shardMap().groups()) {
                if (cluster.leaderId(group.groupId()) == nodeId) {
                    int next = nodeId % 3 + 1;
                    cluster.newClient().kv().admin().transferLeadershipAsync(group.groupId(), next);
                    cluster.await("next leader", () -> cluster.leaderId(group.groupId()) == next, SHORT_TIMEOUT_MS);
                }
            }
            cluster.crashNode(nodeId);
            cluster.runFor(300);
            cluster.startNode(nodeId);
            cluster.runFor(1_000);
        }
        writers.forEach(writer -> writer.stopped = true);
        cluster.awaitQuiescenceAndVerify(SHORT_TIMEOUT_MS);
        assertThat(writers).allSatisfy(writer -> {
            assertThat(writer.failed).isZero();
            assertThat(writer.maxLatencyUs).isLessThan(100_000);
        });
    }

    /**
     * Repeats the request to transfer leadership to a stopped node, because CLI commands also repeat it until the
     * target node has become the leader.
     */
    @ForEachClusterSeed
    void leadershipTransferToStoppedNodeDoesNotBlockWrites(long seed) {
        SimKvCluster cluster = startCluster(seed, 4, 3, List.of(List.of(1, 2, 3)));
        cluster.runFor(1_000);
        int leaderId = cluster.leaderId(1);
        int downId = leaderId % 3 + 1;
        cluster.crashNode(downId);
        cluster.runFor(2 * ELECTION_TIMEOUT_MS);
        ContinuousWriter writer = new ContinuousWriter(cluster, "a");
        for (int i = 0; i < 10; i++) {
            cluster.newClient().kv().admin().transferLeadershipAsync(1, downId);
            cluster.runFor(100);
        }
        cluster.startNode(downId);
        writer.stopped = true;
        cluster.awaitQuiescenceAndVerify(SHORT_TIMEOUT_MS);
        assertThat(writer.failed).isZero();
        assertThat(writer.maxLatencyUs).isLessThan(100_000);
    }

    /** A client that sends puts back to back and records the number of failures and the highest latency. */
    private static final class ContinuousWriter {
        private final SimKvCluster cluster;
        private final KvClient client;
        private final byte[] key;
        private boolean stopped;
        private long maxLatencyUs;
        private int failed;

        ContinuousWriter(SimKvCluster cluster, String key) {
            this.cluster = cluster;
            this.client = cluster.newClient().kv();
            this.key = key.getBytes(UTF_8);
            putUntilStopped();
        }

        private void putUntilStopped() {
            long fromUs = cluster.simulation().nowUs();
            client.putAsync(key, key).whenComplete((result, thrown) -> {
                maxLatencyUs = Math.max(maxLatencyUs, cluster.simulation().nowUs() - fromUs);
                failed += thrown == null ? 0 : 1;
                if (!stopped) {
                    putUntilStopped();
                }
            });
        }
    }

    private static long measureLongestStallMs(SimKvCluster cluster, SimWorkload load, int durationMs) {
        long longest = 0;
        long gap = 0;
        long done = load.completedCount();
        for (int ms = 0; ms < durationMs || gap > 0; ms += 5) {
            cluster.runFor(5);
            gap = load.completedCount() == done ? gap + 5 : 0;
            longest = Math.max(longest, gap);
            done = load.completedCount();
            assertThat(gap).as("%s", cluster).isLessThan(LONG_TIMEOUT_MS);
        }
        return longest;
    }

    // --- shard migrations ---

    /**
     * A read is waiting for its leadership confirmation round when the leader is paused. The shard then migrates and is
     * overwritten in its new group, and a second read reaches the paused leader. The first read started before the
     * write and may return the old value, but the second one must not.
     */
    @ForEachClusterSeed
    void C5_pausedLeaderDoesNotServeReadOfMigratedShard(long seed) {
        for (int waitUs : new int[] {0, 100, 300, 600, 1_000}) {
            SimKvCluster cluster = startCluster(seed, 1, 6, List.of(List.of(4, 5, 6), List.of(1, 2, 3)));
            SimWorkload load = new SimWorkload(cluster, new SimWorkload.Options(1, 2, 10, 0.3, 0));
            cluster.await(load.put("k", "old"), SHORT_TIMEOUT_MS);
            cluster.runFor(500);
            SimServer leader = cluster.server(cluster.leaderId(GROUP));
            CapturedResponse first = submitRead(leader);
            cluster.simulation().runFor(waitUs);
            leader.pause();
            SimAdmin.reconfigure(cluster, new Change.Move(0, "g2"), LONG_TIMEOUT_MS);
            SimAdmin.awaitMigrations(cluster, LONG_TIMEOUT_MS);
            cluster.await(load.put("k", "new"), SHORT_TIMEOUT_MS);
            CapturedResponse second = submitRead(leader);
            leader.resume();
            cluster.await("answers", () -> first.response != null && second.response != null, SHORT_TIMEOUT_MS);
            if (first.response instanceof Response.Value value) {
                assertThat(value.value()).isEqualTo(SimWorkload.toLatin1Bytes("old"));
            }
            assertThat(second.response)
                    .as("the first read was sent %d us before the pause", waitUs)
                    .isInstanceOf(Response.Refused.class);
            stopAndVerify(cluster, load);
        }
    }

    private static CapturedResponse submitRead(SimServer server) {
        CapturedResponse captured = new CapturedResponse();
        server.submitRequest(
                new PendingRequest(captured, 1, new Request.Get(SimWorkload.toLatin1Bytes("k")), Long.MAX_VALUE, 100));
        return captured;
    }

    private static final class CapturedResponse implements PendingRequest.ResponseSink {
        private Response response;

        @Override
        public void respond(PendingRequest pending, Response received) {
            response = received;
        }

        @Override
        public boolean isFull() {
            return false;
        }
    }

    /** Two groups repeatedly migrate shards to each other, and must never deadlock. */
    @ForEachClusterSeed
    void G7_groupsThatRepeatedlySwapShardsDoNotDeadlock(long seed) {
        SimKvCluster cluster = startCluster(seed, 2, 6, List.of(List.of(1, 2, 3), List.of(4, 5, 6)));
        SimWorkload load =
                new SimWorkload(cluster, BUSY_WORKLOAD).preloadKeys(12, 5_000).start();
        for (int round = 0; round < 10; round++) {
            for (int shard = 0; shard < 2; shard++) {
                String to = (round + shard) % 2 == 0 ? "g2" : "g1";
                SimAdmin.reconfigure(cluster, new Change.Move(shard, to), SHORT_TIMEOUT_MS);
                SimAdmin.awaitMigrations(cluster, SHORT_TIMEOUT_MS);
            }
        }
        assertThat(cluster.shardMap().number()).isEqualTo(21);
        stopAndVerify(cluster, load);
    }

    /**
     * Two admin clients both try to create configuration 2, and the controller's leader is killed at about the same
     * time.
     */
    @ForEachClusterSeed
    void G3_oneOfTwoConcurrentJoinsWinsAndCompletesDespiteLeaderCrash(long seed) {
        for (int afterUs : new int[] {300, 900, 2_000, 4_000}) {
            SimKvCluster cluster = startCluster(seed, 4, 6, List.of(List.of(1, 2, 3)));
            SimWorkload load = new SimWorkload(cluster, BUSY_WORKLOAD).start();
            cluster.runFor(500);
            List<CompletableFuture<Response.Reconfigured>> requests = List.of(
                    cluster.newClient()
                            .kv()
                            .admin()
                            .reconfigureAsync(SimAdmin.newJoinGroupChange("g2", 4, 5, 6), 1, false),
                    cluster.newClient()
                            .kv()
                            .admin()
                            .reconfigureAsync(SimAdmin.newJoinGroupChange("g3", 4, 5, 6), 1, false));
            cluster.simulation().runFor(afterUs);
            int leader = cluster.leaderId(ShardMap.CONTROLLER);
            cluster.crashNode(leader);
            cluster.await("both answers", () -> requests.stream().allMatch(CompletableFuture::isDone), LONG_TIMEOUT_MS);
            SimAdmin.awaitMigrations(cluster, LONG_TIMEOUT_MS);
            cluster.startNode(leader);

            Configuration second = cluster.await(
                            cluster.newClient().kv().admin().configurationAsync(2), SHORT_TIMEOUT_MS)
                    .configuration();
            assertThat(cluster.shardMap().number()).isEqualTo(2);
            List<String> names =
                    second.groups().stream().map(Configuration.Group::name).toList();
            assertThat(names).as("after %d us", afterUs).isIn(List.of("g1", "g2"), List.of("g1", "g3"));
            assertConfigChangeResponseIsTruthful(requests.get(0), names.contains("g2"));
            assertConfigChangeResponseIsTruthful(requests.get(1), names.contains("g3"));
            stopAndVerify(cluster, load);
        }
    }

    /**
     * Asserts that the response to a configuration change is truthful. The winner may get an unknown outcome if the
     * leader crashed, but the loser must never be told that it succeeded.
     */
    private static void assertConfigChangeResponseIsTruthful(
            CompletableFuture<Response.Reconfigured> responseFuture, boolean won) {
        KvException failure = responseFuture
                .handle((response, thrown) -> thrown == null ? null : KvClient.failure(thrown))
                .join();
        if (failure == null) {
            assertThat(won).isTrue();
        } else {
            assertThat(failure.outcome() == KvException.Outcome.UNKNOWN
                            || !won && failure.code() == KvException.Code.CONFLICT)
                    .as("%s, won: %s", failure, won)
                    .isTrue();
        }
    }
}
