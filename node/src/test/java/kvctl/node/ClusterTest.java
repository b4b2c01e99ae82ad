package kvctl.node;

import static kvctl.node.TestCluster.bytes;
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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a three-node cluster on real sockets and disks through the real client. The tests share one cluster, which is
 * restored to full health before each test.
 */
@Timeout(600)
class ClusterTest {
    private static final long PATIENT_MS = 20_000;

    @TempDir
    static Path directory;

    private static TestCluster cluster;
    private static KvClient client;

    @BeforeAll
    static void start() throws IOException {
        cluster = TestCluster.ofThree(directory).startAll();
        client = cluster.client(PATIENT_MS);
    }

    @AfterAll
    static void stop() {
        client.close();
        cluster.close();
    }

    @BeforeEach
    void awaitWhole() {
        for (Topology.Node node : cluster.topology.nodes()) {
            if (!cluster.running().contains(node.id())) {
                cluster.start(node.id());
            }
            awaitRoles(cluster, node.id(), "leader|follower");
        }
        awaitEqualLogs(cluster);
    }

    @AfterEach
    void nothingWasFatal() {
        assertThat(cluster.fatal).isEmpty();
    }

    @Test
    void everyVerbDoesWhatItSays() {
        long first = client.put("a", "1").version();
        assertThat(client.get("a")).isEqualTo("1");
        client.append(bytes("a"), bytes("2"));
        assertThat(client.get("a")).isEqualTo("12");
        assertThat(client.cas(bytes("a"), first, bytes("no")).done()).isFalse();
        long second = client.get(bytes("a")).version();
        assertThat(client.cas(bytes("a"), second, bytes("yes")).done()).isTrue();
        assertThat(client.get("a")).isEqualTo("yes");
        assertThat(client.delete(bytes("a")).done()).isTrue();
        assertThat(client.delete(bytes("a")).done()).isFalse();
        assertThat(client.get("a")).isNull();
    }

    /**
     * Writes several large values, because they first go to the write-ahead log, whose existing space can hold a few of
     * them, and reach the table only later.
     */
    @Test
    void whatANodeKeepsIsCountedWhileItIsAsked() throws Exception {
        int leader = cluster.awaitLeader(1);
        long before = cluster.status(leader).dataBytes();
        byte[] value = new byte[1 << 20];
        new SplittableRandom(1).nextBytes(value);
        for (int i = 0; i < 8; i++) {
            client.put(bytes("k" + i), value);
        }
        await().atMost(Duration.ofSeconds(30))
                .until(() -> cluster.status(leader).dataBytes() > before + (8 << 20));
    }

    @Test
    void aScanSeesTheKeysOfAllShards() {
        for (int i = 0; i < 50; i++) {
            client.put("scanned" + i, "v" + i);
        }
        client.put("other", "x");
        List<Response.Row> rows =
                client.await(client.scan(bytes("scanned"), new byte[0], 1000).rest());
        assertThat(rows).hasSize(50);
    }

    @Test
    void appendsUnderAStoppingLeaderAreAppliedOnceAndInOrder() throws Exception {
        AtomicBoolean enough = new AtomicBoolean();
        CompletableFuture<Integer> writer = CompletableFuture.supplyAsync(() -> {
            int i = 0;
            while (!enough.get()) {
                client.append(bytes("log"), bytes(i + ","));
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
        enough.set(true);
        int count = writer.get(60, TimeUnit.SECONDS);
        StringBuilder expected = new StringBuilder();
        for (int i = 0; i < count; i++) {
            expected.append(i).append(',');
        }
        assertThat(client.get("log")).isEqualTo(expected.toString());
    }

    @Test
    void valuesSurviveTheStopOfAllNodes() {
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
    void withoutAQuorumNothingIsAnsweredAsDone() {
        client.put("a", "1");
        int leader = cluster.awaitLeader(1);
        for (int nodeId : cluster.running()) {
            if (nodeId != leader) {
                cluster.stop(nodeId);
            }
        }
        try (KvClient hasty = cluster.client(1500)) {
            KvException write = catchThrowableOfType(KvException.class, () -> hasty.put("a", "2"));
            assertThat(write.code())
                    .isIn(
                            KvException.Code.UNKNOWN,
                            KvException.Code.NO_QUORUM,
                            KvException.Code.NO_LEADER,
                            KvException.Code.TIMED_OUT, // On a busy machine, the request may not have reached any node.
                            KvException.Code.UNREACHABLE);
            KvException read = catchThrowableOfType(KvException.class, () -> hasty.get("a"));
            assertThat(read.outcome()).isEqualTo(KvException.Outcome.NOT_APPLIED);
        }
        cluster.start(leader % 3 + 1);
        assertThat(client.get("a")).isIn("1", "2");
        client.put("a", "3");
        assertThat(client.get("a")).isEqualTo("3");
    }

    @Test
    void A9_whoWaitsWhenTheLeaderStopsGetsAnAnswer() throws Exception {
        client.put("a", "1");
        int leader = cluster.awaitLeader(1);
        List<CompletableFuture<Result>> waiting = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            waiting.add(client.putAsync(bytes("k" + i), bytes("v")));
        }
        assertThat(cluster.stop(leader)).as("stopped in time").isTrue();
        int done = 0;
        for (CompletableFuture<Result> future : waiting) {
            try {
                done += future.get(2 * PATIENT_MS, TimeUnit.MILLISECONDS).done() ? 1 : 0;
            } catch (ExecutionException e) {
                assertThat(KvClient.failure(e)).isNotNull();
            }
        }
        assertThat(done).as("the others took over").isGreaterThan(400);
    }

    /** The transfer is retried because a leader aborts it if the target does not respond within an election timeout. */
    @Test
    void leadershipGoesWhereItIsAsked() {
        client.put("a", "1");
        int target = cluster.awaitLeader(1) % 3 + 1;
        await().atMost(Duration.ofSeconds(30)).until(() -> {
            client.await(client.transferAsync(1, target));
            return cluster.awaitLeader(1) == target;
        });
    }

    @Test
    void R19_aNodeOfAnotherClusterOnAPeersPortIsNotTalkedTo() throws Exception {
        client.put("a", "1");
        cluster.stop(3);
        Topology other = cluster.topology.withCluster("other");
        Node stranger = Node.start(other, "n3", directory.resolve("stranger"), cluster.fatal::add);
        try {
            await().atMost(Duration.ofSeconds(30))
                    .untilAsserted(() -> assertThat(
                                    cluster.replica(cluster.awaitLeader(1), 1).peers())
                            .anySatisfy(peer -> {
                                assertThat(peer.nodeId()).isEqualTo(3);
                                assertThat(peer.alive()).isFalse();
                            }));
            client.put("a", "2");
            assertThat(cluster.status(3).replicas())
                    .allSatisfy(replica -> assertThat(replica.lastLogIndex()).isZero());
        } finally {
            stranger.stop(TestCluster.STOP_MS);
        }
        cluster.start(3);
        await().atMost(Duration.ofSeconds(30))
                .untilAsserted(() -> assertThat(cluster.replica(3, 1).lastApplied())
                        .isEqualTo(cluster.replica(1, 1).commitIndex()));
    }

    @Test
    void D11_aNodeWhoseDataWasWipedCopiesEverythingAndVotesAgain(@TempDir Path another) throws Exception {
        try (TestCluster torn = TestCluster.ofThree(another).startAll();
                KvClient asking = torn.client(PATIENT_MS)) {
            asking.put("a", "1");
            awaitMet(torn, 1);
            awaitMet(torn, 2);
            torn.stop(3);
            wipe(torn.dataDirectory(3));
            torn.start(3);
            asking.put("while", "copying");
            await().atMost(Duration.ofSeconds(30))
                    .untilAsserted(() -> assertThat(torn.status(3).replicas())
                            .isNotEmpty()
                            .allMatch(replica -> replica.role().matches("leader|follower") && replica.leaderId() != 0));
            // Nodes 1 and 2 are both needed until the last step of readmitting node 3 is committed.
            awaitEqualLogs(torn);
            torn.stop(1);
            assertThat(asking.get("a")).isEqualTo("1");
            assertThat(asking.get("while")).isEqualTo("copying");
            assertThat(torn.fatal).isEmpty();
        }
    }

    /** Waits until every replica has applied all entries that are in the log of any replica in its group. */
    private static void awaitEqualLogs(TestCluster cluster) {
        await().atMost(Duration.ofSeconds(30)).until(() -> {
            Set<List<Long>> logs = new HashSet<>();
            for (int nodeId : cluster.running()) {
                for (NodeStatus.Replica replica : cluster.status(nodeId).replicas()) {
                    long lacking = replica.lastLogIndex() - replica.lastApplied();
                    logs.add(List.of((long) replica.groupId(), replica.lastLogIndex(), lacking));
                }
            }
            return logs.size() == 3 && logs.stream().allMatch(log -> log.get(2) == 0);
        });
    }

    /**
     * Two wiped nodes must not bootstrap a second cluster, whether or not the node that still has the data is running.
     */
    @Test
    void D19_twoNodesWithoutTheirDisksBeginNothing(@TempDir Path another) throws Exception {
        try (TestCluster torn = TestCluster.ofThree(another).startAll();
                KvClient hasty = torn.client(1_000)) {
            await().atMost(Duration.ofSeconds(30)).ignoreExceptions().until(() -> {
                hasty.put("a", "1");
                return true;
            });
            awaitEqualLogs(torn); // A follower learns only after a delay that its last entry is committed.
            torn.running().forEach(torn::stop);
            wipe(torn.dataDirectory(2));
            wipe(torn.dataDirectory(3));
            torn.start(2);
            torn.start(3);
            awaitRoles(torn, 2, "new");
            awaitRoles(torn, 3, "new");
            await().atMost(Duration.ofSeconds(30))
                    .untilAsserted(
                            () -> assertThatThrownBy(() -> hasty.put("a", "2")).hasMessageContaining("waits for n1"));
            torn.start(1);
            awaitRoles(torn, 2, "wiped");
            awaitRoles(torn, 3, "wiped");
            assertThat(torn.status(1).replicas().stream()
                            .mapToLong(NodeStatus.Replica::keys)
                            .sum())
                    .as("keys that the node still has which kept its disk")
                    .isOne();
            assertThat(torn.fatal).isEmpty();
        }
    }

    /**
     * Two nodes of a new cluster discover each other before the third one starts, and then one of the two loses its
     * disk.
     */
    @Test
    void D19_aFirstStartThatWasCutShortIsBegunAgain(@TempDir Path another) throws Exception {
        try (TestCluster fresh = TestCluster.ofThree(another)) {
            fresh.start(1);
            fresh.start(2);
            await().atMost(Duration.ofSeconds(30))
                    .until(() -> Files.exists(fresh.dataDirectory(1).resolve("peers")));
            fresh.stop(1);
            fresh.stop(2);
            wipe(fresh.dataDirectory(1));
            fresh.startAll();
            fresh.awaitLeader(1);
        }
    }

    private static void awaitRoles(TestCluster cluster, int nodeId, String roles) {
        await().atMost(Duration.ofSeconds(30))
                .untilAsserted(() -> assertThat(cluster.status(nodeId).replicas())
                        .hasSize(3)
                        .allMatch(replica -> replica.role().matches(roles)));
    }

    /** Waits until the node has connected to both of its peers and recorded the identities of their disks. */
    private static void awaitMet(TestCluster cluster, int nodeId) {
        await().atMost(Duration.ofSeconds(30))
                .untilAsserted(() -> assertThat(cluster.dataDirectory(nodeId).resolve("peers"))
                        .content()
                        .hasLineCount(2));
    }

    private static void wipe(Path data) throws IOException {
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
    void M11_nodesThatMoveToOtherPortsAreTheSameCluster(@TempDir Path data) throws Exception {
        long configuration;
        TestCluster elsewhere;
        try (TestCluster before = TestCluster.ofThree(data).startAll();
                KvClient asking = before.client(PATIENT_MS)) {
            asking.put("a", "1");
            // From now on, each node stores its own copy of the shard map.
            asking.await(asking.steerMovesAsync(null, 1 << 20));
            configuration =
                    asking.await(asking.configurationAsync(0)).configuration().number();
            // Created while the old ports are still in use, so that it gets different ones.
            elsewhere = TestCluster.ofThree(data);
            assertThat(elsewhere.node(1).port()).isNotEqualTo(before.node(1).port());
        }
        try (TestCluster moved = elsewhere.startAll();
                KvClient asking = moved.client(PATIENT_MS)) {
            assertThat(asking.get("a")).isEqualTo("1");
            await().atMost(Duration.ofSeconds(30))
                    .until(
                            () -> asking.await(asking.mapAsync()).nodes(),
                            moved.topology.shardMap().nodes()::equals);
            assertThat(asking.await(asking.configurationAsync(0))
                            .configuration()
                            .number())
                    .isEqualTo(configuration);
            asking.put("a", "2");
            assertThat(moved.fatal).isEmpty();
        }
    }

    @Test
    void aSecondNodeOnTheSamePortIsRefusedInOneLine() {
        assertThatThrownBy(() -> Node.start(cluster.topology, "n1", directory.resolve("elsewhere"), e -> {}))
                .isInstanceOf(NodeException.class)
                .hasMessageContaining("Port " + cluster.node(1).port() + " for n1 is in use");
    }

    @Test
    void D15_aSecondNodeOnTheSameDataIsRefusedInOneLine() {
        assertThatThrownBy(() -> Node.start(cluster.topology, "n1", cluster.dataDirectory(1), e -> {}))
                .hasMessageContaining("is in use by process")
                .message()
                .doesNotContain("\n");
    }
}
