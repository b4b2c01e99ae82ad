package kvctl.node;

import static kvctl.node.TestCluster.utf8Bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.node.topology.Topology;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Response;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a three-node cluster on real sockets and disks through the real client. The tests share one cluster, which is
 * restored to full health before each test.
 */
@Timeout(600)
@Tag("ci")
class ClusterTest {
    private static final long REQUEST_TIMEOUT_MS = 20_000;

    @TempDir
    static Path directory;

    private static TestCluster cluster;
    private static KvClient client;

    @BeforeAll
    static void start() throws IOException {
        cluster = TestCluster.ofThreeNodes(directory).startAll();
        client = cluster.createClient(REQUEST_TIMEOUT_MS);
    }

    @AfterAll
    static void stop() {
        client.close();
        cluster.close();
    }

    @BeforeEach
    void restoreHealthyCluster() {
        for (Topology.Node node : cluster.topology.nodes()) {
            if (!cluster.runningNodeIds().contains(node.id())) {
                cluster.start(node.id());
            }
            awaitReplicaRoles(cluster, node.id(), "leader|follower");
        }
        awaitReplicasCaughtUp(cluster);
    }

    @AfterEach
    void assertNoFatalErrors() {
        assertThat(cluster.fatalErrors).isEmpty();
    }

    @Test
    void putGetAppendCasAndDeleteWork() {
        long first = client.put("a", "1").version();
        assertThat(client.get("a")).isEqualTo("1");
        client.append(utf8Bytes("a"), utf8Bytes("2"));
        assertThat(client.get("a")).isEqualTo("12");
        assertThat(client.cas(utf8Bytes("a"), first, utf8Bytes("no")).done()).isFalse();
        long second = client.get(utf8Bytes("a")).version();
        assertThat(client.cas(utf8Bytes("a"), second, utf8Bytes("yes")).done()).isTrue();
        assertThat(client.get("a")).isEqualTo("yes");
        assertThat(client.delete(utf8Bytes("a")).done()).isTrue();
        assertThat(client.delete(utf8Bytes("a")).done()).isFalse();
        assertThat(client.get("a")).isNull();
    }

    /**
     * Writes several large values, because they first go to the write-ahead log, whose existing space can hold a few of
     * them, and reach the table only later.
     */
    @Test
    void reportedDataSizeGrowsWithWrites() throws Exception {
        int leader = cluster.awaitLeader(1);
        long before = cluster.status(leader).dataBytes();
        byte[] value = new byte[1 << 20];
        new SplittableRandom(1).nextBytes(value);
        for (int i = 0; i < 8; i++) {
            client.put(utf8Bytes("k" + i), value);
        }
        await().atMost(Duration.ofSeconds(30))
                .until(() -> cluster.status(leader).dataBytes() > before + (8 << 20));
    }

    @Test
    void scanReturnsKeysFromAllShards() {
        for (int i = 0; i < 50; i++) {
            client.put("scanned" + i, "v" + i);
        }
        client.put("other", "x");
        List<Response.Row> rows = client.await(
                client.scan(utf8Bytes("scanned"), new byte[0], 1000).rest());
        assertThat(rows).hasSize(50);
    }

    @Test
    void appendsAreAppliedOnceAndInOrderAcrossLeaderRestarts() throws Exception {
        AtomicBoolean stopWriting = new AtomicBoolean();
        CompletableFuture<Integer> writer = CompletableFuture.supplyAsync(() -> {
            int i = 0;
            while (!stopWriting.get()) {
                client.append(utf8Bytes("log"), utf8Bytes(i + ","));
                i++;
            }
            return i;
        });
        for (int round = 0; round < 2; round++) {
            int leader = cluster.awaitLeader(1);
            cluster.stop(leader);
            assertThat(cluster.awaitLeader(1)).isNotEqualTo(leader);
            cluster.start(leader);
        }
        stopWriting.set(true);
        int count = writer.get(60, TimeUnit.SECONDS);
        StringBuilder expected = new StringBuilder();
        for (int i = 0; i < count; i++) {
            expected.append(i).append(',');
        }
        assertThat(client.get("log")).isEqualTo(expected.toString());
    }

    @Test
    void valuesSurviveRestartOfAllNodes() {
        for (int i = 0; i < 20; i++) {
            client.put("k" + i, "v" + i);
        }
        List.of(1, 2, 3).forEach(cluster::stop);
        cluster.startAll();
        for (int i = 0; i < 20; i++) {
            assertThat(client.get("k" + i)).isEqualTo("v" + i);
        }
    }

    @Test
    void noRequestSucceedsWithoutQuorum() {
        client.put("a", "1");
        int leader = cluster.awaitLeader(1);
        for (int nodeId : cluster.runningNodeIds()) {
            if (nodeId != leader) {
                cluster.stop(nodeId);
            }
        }
        try (KvClient shortTimeoutClient = cluster.createClient(1500)) {
            KvException write = catchThrowableOfType(KvException.class, () -> shortTimeoutClient.put("a", "2"));
            assertThat(write.code())
                    .isIn(
                            KvException.Code.UNKNOWN,
                            KvException.Code.NO_QUORUM,
                            KvException.Code.NO_LEADER,
                            KvException.Code.TIMED_OUT, // On a busy machine, the request may not have reached any node.
                            KvException.Code.UNREACHABLE);
            KvException read = catchThrowableOfType(KvException.class, () -> shortTimeoutClient.get("a"));
            assertThat(read.outcome()).isEqualTo(KvException.Outcome.NOT_APPLIED);
        }
        cluster.start(leader % 3 + 1);
        assertThat(client.get("a")).isIn("1", "2");
        client.put("a", "3");
        assertThat(client.get("a")).isEqualTo("3");
    }

    @Test
    void A9_pendingRequestsCompleteWhenLeaderStops() throws Exception {
        client.put("a", "1");
        int leader = cluster.awaitLeader(1);
        List<CompletableFuture<Result>> pending = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            pending.add(client.putAsync(utf8Bytes("k" + i), utf8Bytes("v")));
        }
        assertThat(cluster.stop(leader)).as("stopped in time").isTrue();
        int done = 0;
        for (CompletableFuture<Result> future : pending) {
            try {
                done += future.get(2 * REQUEST_TIMEOUT_MS, TimeUnit.MILLISECONDS)
                                .done()
                        ? 1
                        : 0;
            } catch (ExecutionException e) {
                assertThat(KvClient.failure(e)).isNotNull();
            }
        }
        assertThat(done).as("writes completed after failover").isGreaterThan(400);
    }

    /** The transfer is retried because a leader aborts it if the target does not respond within an election timeout. */
    @Test
    void leadershipIsTransferredToRequestedNode() {
        client.put("a", "1");
        int target = cluster.awaitLeader(1) % 3 + 1;
        await().atMost(Duration.ofSeconds(30)).until(() -> {
            client.await(client.admin().transferLeadershipAsync(1, target));
            return cluster.awaitLeader(1) == target;
        });
    }

    @Test
    void R19_nodeOfAnotherClusterOnPeerPortGetsNoLogEntries() throws Exception {
        client.put("a", "1");
        cluster.stop(3);
        Topology other = cluster.topology.withCluster("other");
        Node foreignNode = Node.start(other, "n3", directory.resolve("stranger"), cluster.fatalErrors::add);
        try {
            await().atMost(Duration.ofSeconds(30))
                    .untilAsserted(() -> assertThat(cluster.replicaStatus(cluster.awaitLeader(1), 1)
                                    .peers())
                            .anySatisfy(peer -> {
                                assertThat(peer.nodeId()).isEqualTo(3);
                                assertThat(peer.alive()).isFalse();
                            }));
            client.put("a", "2");
            assertThat(cluster.status(3).replicas())
                    .allSatisfy(replica -> assertThat(replica.lastLogIndex()).isZero());
        } finally {
            foreignNode.stop(TestCluster.STOP_TIMEOUT_MS);
        }
        cluster.start(3);
        await().atMost(Duration.ofSeconds(30))
                .untilAsserted(() -> assertThat(cluster.replicaStatus(3, 1).lastApplied())
                        .isEqualTo(cluster.replicaStatus(1, 1).commitIndex()));
    }

    @Test
    void D11_wipedNodeCatchesUpAndVotesAgain(@TempDir Path tempDir) throws Exception {
        try (TestCluster ownCluster = TestCluster.ofThreeNodes(tempDir).startAll();
                KvClient ownClient = ownCluster.createClient(REQUEST_TIMEOUT_MS)) {
            ownClient.put("a", "1");
            awaitPeersRecorded(ownCluster, 1);
            awaitPeersRecorded(ownCluster, 2);
            ownCluster.stop(3);
            deleteRecursively(ownCluster.dataDirectory(3));
            ownCluster.start(3);
            ownClient.put("while", "copying");
            await().atMost(Duration.ofSeconds(30))
                    .untilAsserted(() -> assertThat(ownCluster.status(3).replicas())
                            .isNotEmpty()
                            .allMatch(replica -> replica.role().matches("leader|follower") && replica.leaderId() != 0));
            // Wait before stopping node 1: nodes 1 and 2 are both needed for a quorum until the wiped node 3 has been
            // fully readmitted.
            awaitReplicasCaughtUp(ownCluster);
            ownCluster.stop(1);
            assertThat(ownClient.get("a")).isEqualTo("1");
            assertThat(ownClient.get("while")).isEqualTo("copying");
            assertThat(ownCluster.fatalErrors).isEmpty();
        }
    }

    /** Waits until every replica has applied all entries that are in the log of any replica in its group. */
    private static void awaitReplicasCaughtUp(TestCluster cluster) {
        await().atMost(Duration.ofSeconds(30)).until(() -> {
            Set<List<Long>> logs = new HashSet<>();
            for (int nodeId : cluster.runningNodeIds()) {
                for (NodeStatus.Replica replica : cluster.status(nodeId).replicas()) {
                    long unapplied = replica.lastLogIndex() - replica.lastApplied();
                    logs.add(List.of((long) replica.groupId(), replica.lastLogIndex(), unapplied));
                }
            }
            return logs.size() == 3 && logs.stream().allMatch(log -> log.get(2) == 0);
        });
    }

    /**
     * Two wiped nodes must not bootstrap a second cluster, whether or not the node that still has the data is running.
     */
    @Test
    void D19_twoWipedNodesDoNotBootstrapNewCluster(@TempDir Path tempDir) throws Exception {
        try (TestCluster ownCluster = TestCluster.ofThreeNodes(tempDir).startAll();
                KvClient shortTimeoutClient = ownCluster.createClient(1_000)) {
            await().atMost(Duration.ofSeconds(30)).ignoreExceptions().until(() -> {
                shortTimeoutClient.put("a", "1");
                return true;
            });
            awaitReplicasCaughtUp(ownCluster); // A follower learns only after a delay that its last entry is committed.
            ownCluster.runningNodeIds().forEach(ownCluster::stop);
            deleteRecursively(ownCluster.dataDirectory(2));
            deleteRecursively(ownCluster.dataDirectory(3));
            ownCluster.start(2);
            ownCluster.start(3);
            awaitReplicaRoles(ownCluster, 2, "new");
            awaitReplicaRoles(ownCluster, 3, "new");
            await().atMost(Duration.ofSeconds(30))
                    .untilAsserted(() -> assertThatThrownBy(() -> shortTimeoutClient.put("a", "2"))
                            .hasMessageContaining("is waiting for n1"));
            ownCluster.start(1);
            awaitReplicaRoles(ownCluster, 2, "wiped");
            awaitReplicaRoles(ownCluster, 3, "wiped");
            assertThat(ownCluster.status(1).replicas().stream()
                            .mapToLong(NodeStatus.Replica::keys)
                            .sum())
                    .as("keys on the node that was not wiped")
                    .isOne();
            assertThat(ownCluster.fatalErrors).isEmpty();
        }
    }

    /**
     * Two nodes of a new cluster discover each other before the third one starts, and then one of the two loses its
     * disk.
     */
    @Test
    void D19_interruptedBootstrapCanBeRetried(@TempDir Path tempDir) throws Exception {
        try (TestCluster fresh = TestCluster.ofThreeNodes(tempDir)) {
            fresh.start(1);
            fresh.start(2);
            await().atMost(Duration.ofSeconds(30))
                    .until(() -> Files.exists(fresh.dataDirectory(1).resolve("peers")));
            fresh.stop(1);
            fresh.stop(2);
            deleteRecursively(fresh.dataDirectory(1));
            fresh.startAll();
            fresh.awaitLeader(1);
        }
    }

    private static void awaitReplicaRoles(TestCluster cluster, int nodeId, String roles) {
        await().atMost(Duration.ofSeconds(30))
                .untilAsserted(() -> assertThat(cluster.status(nodeId).replicas())
                        .hasSize(3)
                        .allMatch(replica -> replica.role().matches(roles)));
    }

    /** Waits until the node has connected to both of its peers and recorded the identities of their disks. */
    private static void awaitPeersRecorded(TestCluster cluster, int nodeId) {
        await().atMost(Duration.ofSeconds(30))
                .untilAsserted(() -> assertThat(cluster.dataDirectory(nodeId).resolve("peers"))
                        .content()
                        .containsPattern("(?m)^[1-3] .*\n[1-3] "));
    }

    private static void deleteRecursively(Path data) throws IOException {
        try (var files = Files.walk(data)) {
            files.sorted(Comparator.reverseOrder())
                    .forEach(file -> file.toFile().delete());
        }
    }

    /**
     * Restarts the same data directories with a topology that has different ports. Nodes are identified by their data,
     * not by their addresses.
     */
    @Test
    void M11_clusterKeepsItsDataAndConfigurationWhenPortsChange(@TempDir Path data) throws Exception {
        long configuration;
        TestCluster onOtherPorts;
        try (TestCluster before = TestCluster.ofThreeNodes(data).startAll();
                KvClient ownClient = before.createClient(REQUEST_TIMEOUT_MS)) {
            ownClient.put("a", "1");
            // This configuration change makes each node store its own copy of the shard map.
            ownClient.await(ownClient.admin().updateMigrationSettingsAsync(null, 1 << 20));
            configuration = ownClient
                    .await(ownClient.admin().configurationAsync(0))
                    .configuration()
                    .number();
            // Create the second cluster while the old ports are still in use, so that it gets different ports.
            onOtherPorts = TestCluster.ofThreeNodes(data);
            assertThat(onOtherPorts.node(1).port()).isNotEqualTo(before.node(1).port());
        }
        try (TestCluster moved = onOtherPorts.startAll();
                KvClient ownClient = moved.createClient(REQUEST_TIMEOUT_MS)) {
            assertThat(ownClient.get("a")).isEqualTo("1");
            await().atMost(Duration.ofSeconds(30))
                    .until(
                            () -> ownClient
                                    .await(ownClient.admin().shardMapAsync())
                                    .nodes(),
                            moved.topology.shardMap().nodes()::equals);
            assertThat(ownClient
                            .await(ownClient.admin().configurationAsync(0))
                            .configuration()
                            .number())
                    .isEqualTo(configuration);
            ownClient.put("a", "2");
            assertThat(moved.fatalErrors).isEmpty();
        }
    }

    @Test
    void secondNodeOnSamePortFailsToStart() {
        assertThatThrownBy(() -> Node.start(cluster.topology, "n1", directory.resolve("elsewhere"), e -> {}))
                .isInstanceOf(NodeException.class)
                .hasMessageContaining("Port " + cluster.node(1).port() + " for n1 is in use");
    }

    @Test
    void D15_secondNodeOnSameDataDirectoryFailsWithOneLineError() {
        assertThatThrownBy(() -> Node.start(cluster.topology, "n1", cluster.dataDirectory(1), e -> {}))
                .hasMessageContaining("is in use by process")
                .message()
                .doesNotContain("\n");
    }
}
