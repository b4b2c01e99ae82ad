package kvctl.node;

import static kvctl.node.TestCluster.utf8Bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.protocol.FaultStatus;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests injected network faults between three real nodes while heartbeats and client requests continue. All tests share
 * one cluster.
 */
@Timeout(600)
@Tag("ci")
class LinkFaultsTest {
    private static final long REQUEST_TIMEOUT_MS = 20_000;

    @TempDir
    static Path directory;

    private static TestCluster cluster;
    private static PeerTrafficProxy proxy;
    private static KvClient client;

    private TestFaultInjector injector;
    private int leader;
    private int follower;
    private int third;

    private final AtomicBoolean stopLoad = new AtomicBoolean();
    private final AtomicLong writeCount = new AtomicLong();
    private CompletableFuture<Void> load = CompletableFuture.completedFuture(null);

    @BeforeAll
    static void start() throws IOException {
        proxy = new PeerTrafficProxy(3);
        cluster = TestCluster.withFaultsEnabled(directory, 3);
        cluster.withProxy(proxy.start(cluster.topology)).startAll();
        client = cluster.createClient(REQUEST_TIMEOUT_MS);
    }

    @AfterAll
    static void stop() throws IOException {
        client.close();
        cluster.close();
        proxy.close();
        assertThat(cluster.fatalErrors).isEmpty();
    }

    @BeforeEach
    void setUpInjectorAndRoles() {
        injector = new TestFaultInjector(cluster);
        client.put("a", "0");
        leader = cluster.awaitLeader(1);
        follower = leader % 3 + 1;
        third = follower % 3 + 1;
        for (int from = 1; from <= 3; from++) {
            injector.awaitLinkUp(from, from % 3 + 1);
            injector.awaitLinkUp(from % 3 + 1, from);
        }
    }

    @AfterEach
    void healAndStopLoad() throws Exception {
        stopLoad.set(true);
        injector.heal("");
        load.get(60, TimeUnit.SECONDS);
        injector.close();
        assertThat(cluster.fatalErrors).isEmpty();
    }

    private static ConditionFactory eventually() {
        return await().atMost(Duration.ofMinutes(3)).pollInterval(Duration.ofMillis(10));
    }

    /** Starts a background writer that runs until the test ends. */
    private void startLoad() {
        load = CompletableFuture.runAsync(() -> {
            while (!stopLoad.get()) {
                try {
                    client.put("load", Long.toString(writeCount.get()));
                } catch (KvException e) {
                    continue; // There is no leader at the moment.
                }
                writeCount.incrementAndGet();
            }
        });
    }

    private void awaitWrites(int count) {
        long before = writeCount.get();
        eventually().until(() -> writeCount.get() >= before + count);
    }

    private String linkName(int from, int to) {
        return "n" + from + ">n" + to;
    }

    /**
     * Waits for a period without elections that is longer than the election timeout of a replica that receives no
     * messages. A busy machine causes occasional elections, but if such a replica could depose the leader, it would do
     * so continually.
     */
    private void awaitStableTerm() {
        long[] last = {0};
        eventually()
                .pollInterval(Duration.ofMillis(100))
                .during(Duration.ofSeconds(2))
                .until(() -> {
                    long before = last[0];
                    last[0] = cluster.replicaStatus(third, 1).term();
                    return last[0] == before;
                });
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void A10_R10_oneWayCutBlocksAllBytesWhicheverNodeConnects(boolean fromLeader) throws Exception {
        int from = fromLeader ? leader : follower;
        int to = fromLeader ? follower : leader;
        startLoad();
        awaitWrites(20);
        assertThat(proxy.openConnectionCount(from, to)).isPositive();

        injector.inject("f1", "cut " + linkName(from, to));
        long sent = proxy.awaitIdleAndGetBytesSent(from, to);
        long other = proxy.bytesSent(to, from);

        for (int i = 0; i < 20; i++) {
            injector.sendProbe(from, to);
        }
        awaitWrites(40);
        injector.awaitLinkUp(to, from);
        // Force the connection in the opposite direction to be reopened. The response to its handshake cannot cross the
        // cut link.
        proxy.closeConnections(to, from);
        eventually().until(() -> proxy.openConnectionCount(to, from) > 0);
        injector.awaitLinkUp(to, from);
        awaitWrites(40);
        awaitStableTerm();
        assertThat(proxy.bytesSent(to, from)).as("the other direction works").isGreaterThan(other);

        assertThat(proxy.bytesSent(from, to)).as("bytes across the cut").isEqualTo(sent);
        assertThat(proxy.openConnectionCount(from, to)).isZero();
        assertThat(injector.faultHitCount(from, "f1")).isGreaterThanOrEqualTo(20);

        injector.heal("f1");
        injector.awaitLinkUp(from, to);
        eventually()
                .until(() -> cluster.replicaStatus(follower, 1).lastApplied()
                        >= cluster.replicaStatus(leader, 1).commitIndex() - 50);
    }

    @Test
    void A10_R10_majorityContinuesAndNoBytesReachIsolatedLeader() throws Exception {
        startLoad();
        injector.inject(
                "f1",
                "cut " + linkName(leader, follower),
                "cut " + linkName(follower, leader),
                "cut " + linkName(leader, third),
                "cut " + linkName(third, leader));
        long sent = 0;
        for (int other : List.of(follower, third)) {
            sent += proxy.awaitIdleAndGetBytesSent(leader, other) + proxy.awaitIdleAndGetBytesSent(other, leader);
        }
        eventually()
                .until(() -> List.of("leader")
                                .contains(cluster.replicaStatus(follower, 1).role())
                        || List.of("leader")
                                .contains(cluster.replicaStatus(third, 1).role()));
        awaitWrites(40);
        eventually()
                .untilAsserted(() -> assertThat(cluster.replicaStatus(leader, 1).role())
                        .as("C2 R10")
                        .isNotEqualTo("leader"));
        assertThat(proxy.bytesSent(leader, follower)
                        + proxy.bytesSent(leader, third)
                        + proxy.bytesSent(follower, leader)
                        + proxy.bytesSent(third, leader))
                .isEqualTo(sent);
        assertThat(cluster.status(leader).faults()).containsExactly("f1");
        assertThat(injector.listFaults(leader)).singleElement().satisfies(fault -> {
            assertThat(fault.rules()).hasSize(4);
            assertThat(fault.leftMs()).isZero();
            assertThat(fault.description()).isEqualTo("of a test");
        });
        injector.heal("");
        assertThat(cluster.status(leader).faults()).isEmpty();
        injector.awaitLinkUp(leader, follower);
        injector.awaitLinkUp(follower, leader);
    }

    @Test
    void A10_cutInjectedOnlyOnReceiverBlocksMessages() throws Exception {
        // Also cut the link from the third node, which may have become the leader by now.
        injector.injectOnNode(
                follower, 0, "f1", "cut " + linkName(leader, follower), "cut " + linkName(third, follower));
        long before = injector.sendProbe(leader, follower);
        startLoad();
        awaitWrites(20);
        // The hit count grows because the sender keeps reconnecting over the cut link.
        eventually().until(() -> injector.faultHitCount(follower, "f1") > 3);
        injector.awaitLinkUp(follower, leader);
        for (int i = 0; i < 10; i++) {
            injector.sendProbe(leader, follower);
        }
        awaitWrites(20);
        assertThat(injector.receivedProbes(leader, follower)).allMatch(number -> number < before);
        long applied = cluster.replicaStatus(follower, 1).lastApplied();
        awaitWrites(20);
        assertThat(cluster.replicaStatus(follower, 1).lastApplied()).isEqualTo(applied);
        injector.heal("f1");
        injector.awaitLinkUp(leader, follower);
    }

    @Test
    void A10_cutInjectedOnlyOnSenderBlocksMessages() throws Exception {
        injector.injectOnNode(leader, 0, "f1", "cut " + linkName(leader, follower));
        long sent = proxy.awaitIdleAndGetBytesSent(leader, follower);
        proxy.closeConnections(follower, leader);
        startLoad();
        long reverseBytes = proxy.bytesSent(follower, leader);
        awaitWrites(20);
        // The follower reconnects and sends its hello, but gets no response.
        eventually().until(() -> proxy.bytesSent(follower, leader) > reverseBytes);
        awaitWrites(20);
        assertThat(proxy.bytesSent(leader, follower)).isEqualTo(sent);
    }

    /**
     * Links must recover without waiting for a timeout or backoff to elapse. The test retries, because a busy machine
     * can delay the recovery.
     */
    @Test
    void healingRestoresLinkImmediately() {
        eventually().until(() -> {
            injector.inject("f1", "cut " + linkName(leader, follower), "cut " + linkName(follower, leader));
            eventually()
                    .pollInterval(Duration.ofMillis(50))
                    .until(
                            () -> { // Keep the link cut long enough for the reconnect backoff to reach its maximum.
                                injector.sendProbe(leader, follower);
                                return injector.faultHitCount(leader, "f1") > 20;
                            });
            long startNanos = System.nanoTime();
            injector.heal("f1");
            injector.awaitLinkUp(leader, follower);
            injector.awaitLinkUp(follower, leader);
            return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos) < 2000;
        });
    }

    @Test
    void timedFaultExpiresAfterItsFullDuration() throws Exception {
        long startNanos = System.nanoTime();
        List<FaultStatus> faults = injector.injectOnNode(leader, 700, "f1", "cut " + linkName(leader, follower));
        assertThat(faults)
                .singleElement()
                .satisfies(fault -> assertThat(fault.leftMs()).isBetween(1L, 700L));
        injector.inject("f2", "delay " + linkName(follower, leader) + " 1ms");
        injector.awaitLinkUp(leader, follower);
        assertThat(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos))
                .isGreaterThanOrEqualTo(700);
        assertThat(injector.listFaults(leader)).extracting(FaultStatus::id).containsExactly("f2");
        assertThat(cluster.status(leader).faults()).containsExactly("f2");
    }

    @Test
    void replacementFaultIgnoresExpiryOfReplacedFault() throws Exception {
        injector.injectWithDuration(300, "f1", "cut " + linkName(leader, follower));
        injector.inject("f1", "cut " + linkName(leader, follower));
        injector.injectWithDuration(600, "f2", "delay " + linkName(leader, third) + " 1ms");
        eventually().until(() -> injector.listFaults(leader).size() == 1);
        assertThat(injector.listFaults(leader)).extracting(FaultStatus::id).containsExactly("f1");
    }

    @Test
    void delayFaultDelaysMessagesAndPreservesOrder() throws Exception {
        injector.inject("f1", "delay " + linkName(leader, follower) + " 300ms");
        List<Long> sent = new ArrayList<>();
        long startNanos = System.nanoTime();
        for (int i = 0; i < 20; i++) {
            sent.add(injector.sendProbe(leader, follower));
        }
        eventually().until(() -> injector.receivedProbes(leader, follower).contains(sent.get(0)));
        assertThat(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos))
                .isGreaterThanOrEqualTo(300);
        eventually().until(() -> injector.receivedProbes(leader, follower).containsAll(sent));
        assertThat(injector.receivedProbes(leader, follower)).endsWith(sent.toArray(Long[]::new));
        injector.awaitLinkUp(follower, leader);
    }

    @Test
    void cloggedLinkBuffersMessagesUntilHealed() throws Exception {
        injector.inject("f1", "clog " + linkName(leader, follower));
        List<Long> sent = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            sent.add(injector.sendProbe(leader, follower));
        }
        startLoad();
        awaitWrites(20);
        eventually().until(() -> injector.faultHitCount(leader, "f1") >= sent.size());
        assertThat(injector.receivedProbes(leader, follower)).doesNotContainAnyElementsOf(sent);
        injector.heal("f1");
        eventually().until(() -> injector.receivedProbes(leader, follower).containsAll(sent));
        assertThat(injector.receivedProbes(leader, follower)).endsWith(sent.toArray(Long[]::new));
        awaitWrites(20);
    }

    @Test
    void A1_cloggedLinkUsesBoundedMemoryAndDoesNotBlockNode() throws Exception {
        injector.inject("f1", "clog " + linkName(leader, follower), "clog " + linkName(leader, third));
        byte[] value = new byte[1 << 20];
        try (KvClient shortTimeoutClient = cluster.createClient(2000)) {
            for (int i = 0; i < 30; i++) {
                shortTimeoutClient.putAsync(utf8Bytes("big" + i), value);
            }
            eventually().until(() -> injector.faultHitCount(leader, "f1") > 20);
            injector.awaitLinkUp(follower, third);
        }
        injector.heal("f1");
        client.put("a", "1");
        assertThat(client.get("a")).isEqualTo("1");
    }

    @Test
    void A5_dropRateIsCloseToConfiguredPercentage() throws Exception {
        injector.inject("f1", "drop " + linkName(follower, third) + " 50%");
        int arrived = 0;
        for (int round = 0; round < 5; round++) {
            List<Long> sent = new ArrayList<>();
            for (int i = 0; i < 40; i++) {
                sent.add(injector.sendProbe(follower, third));
            }
            // Once a later probe has arrived, each earlier probe has either arrived or been dropped.
            injector.awaitLinkUp(follower, third);
            List<Long> received = injector.receivedProbes(follower, third);
            arrived += (int) sent.stream().filter(received::contains).count();
        }
        assertThat(arrived).as("of 200").isBetween(65, 135);
    }

    @Test
    void A5_R4_C2_appendsAreAppliedOnceAndInOrderOverFaultyLinks() throws Exception {
        List<String> rules = new ArrayList<>();
        for (int from = 1; from <= 3; from++) {
            for (int to = 1; to <= 3; to++) {
                if (from != to) {
                    rules.add("drop " + linkName(from, to) + " 5%");
                    rules.add("duplicate " + linkName(from, to) + " 50%");
                    rules.add("reorder " + linkName(from, to) + " 30% 60ms");
                    rules.add("delay " + linkName(from, to) + " 5ms jitter 5ms");
                }
            }
        }
        injector.inject("f1", rules.toArray(String[]::new));
        StringBuilder expected = new StringBuilder();
        for (int i = 0; i < 60; i++) {
            client.append(utf8Bytes("log"), utf8Bytes(i + ","));
            expected.append(i).append(',');
            assertThat(client.get("log")).isEqualTo(expected.toString());
        }
        assertThat(injector.listFaults(leader).get(0).rules())
                .allSatisfy(rule -> assertThat(rule.lost()).isZero());
        injector.heal("f1");
        eventually().untilAsserted(() -> {
            long applied = cluster.replicaStatus(leader, 1).commitIndex();
            assertThat(cluster.replicaStatus(follower, 1).lastApplied()).isEqualTo(applied);
            assertThat(cluster.replicaStatus(third, 1).lastApplied()).isEqualTo(applied);
        });
        assertThat(client.get("log")).isEqualTo(expected.toString());
    }

    /**
     * In either direction, the receiver rejects the corrupt frame and closes the connection, and a new connection is
     * opened.
     */
    @Test
    void A6_corruptPeerFrameClosesConnectionAndIsNeverApplied() throws Exception {
        startLoad();
        awaitWrites(20);
        for (int round = 0; round < 2; round++) {
            int from = round == 0 ? leader : follower;
            int to = round == 0 ? follower : leader;
            long connectCount = proxy.totalConnectionsOpened(from, to);
            proxy.flipBitInNextChunk(from, to);
            eventually()
                    .until(() ->
                            !proxy.isBitFlipPending(from, to) && proxy.totalConnectionsOpened(from, to) > connectCount);
            awaitWrites(20);
            injector.awaitLinkUp(from, to);
        }
        stopLoad.set(true);
        load.get(60, TimeUnit.SECONDS);
        assertThat(client.get("load")).isEqualTo(Long.toString(writeCount.get() - 1));
        eventually()
                .untilAsserted(
                        () -> assertThat(cluster.replicaStatus(follower, 1).lastApplied())
                                .isEqualTo(cluster.replicaStatus(leader, 1).commitIndex()));
    }

    @Test
    void probesTestEachLinkDirectionSeparately() throws Exception {
        injector.inject("f1", "cut " + linkName(leader, follower));
        long lost = injector.sendProbe(leader, follower);
        injector.awaitLinkUp(follower, leader);
        injector.awaitLinkUp(leader, third);
        assertThat(injector.receivedProbes(leader, follower)).doesNotContain(lost);
    }

    @Test
    void A10_restartClearsFaultsOfNode() throws Exception {
        injector.inject("f1", "cut " + linkName(leader, follower), "cut " + linkName(follower, leader));
        injector.close();
        cluster.stop(follower);
        cluster.start(follower);
        assertThat(cluster.status(follower).faults()).isEmpty();
        assertThat(cluster.status(leader).faults()).containsExactly("f1");
    }
}
