package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.node.topology.Topology;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import kvctl.storage.StorageException;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests injected disk and clock faults on three real nodes, and the validation of fault injection requests. The tests
 * share one cluster.
 */
@Timeout(600)
class NodeFaultsTest {
    private static final long PATIENT_MS = 20_000;

    @TempDir
    static Path directory;

    private static TestCluster cluster;
    private static KvClient client;

    private Breaker breaker;
    private int leader;
    private int other;

    @BeforeAll
    static void start() throws IOException {
        cluster = TestCluster.obeyingFaults(directory, 3).startAll();
        client = cluster.client(PATIENT_MS);
    }

    @AfterAll
    static void stop() {
        client.close();
        cluster.close();
    }

    @BeforeEach
    void findLeader() {
        breaker = new Breaker(cluster);
        client.put("a", "0");
        leader = cluster.awaitLeader(1);
        other = leader % 3 + 1;
    }

    @AfterEach
    void heal() throws Exception {
        breaker.heal("");
        breaker.close();
        assertThat(cluster.fatal).isEmpty();
    }

    private static ConditionFactory soon() {
        return await().atMost(Duration.ofSeconds(40)).pollInterval(Duration.ofMillis(10));
    }

    private static long msSince(long startNanos) {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
    }

    private static Request.InjectFault inject(String id, List<Fault> rules) {
        return new Request.InjectFault(id, "", rules, 0, 1);
    }

    private void assertRefused(Request request, Code code, String part) throws Exception {
        Response.Refused refused = (Response.Refused) breaker.ask(leader, request);
        assertThat(refused.code()).isEqualTo(code);
        assertThat(refused.message()).contains(part).doesNotContain("\n");
        assertThat(breaker.list(leader)).isEmpty();
    }

    // ---- permissions and validation

    @Test
    void A10_aNodeThatIsToldNotToObeysNoFault() throws Exception {
        try (TestCluster sound =
                new TestCluster(directory.resolve("sound"), 3, "{ g1: [n1, n2, n3] }", "{ faults: false }")) {
            sound.start(1);
            try (RawClient raw = RawClient.to(sound.node(1))) {
                for (Request request : List.of(
                        inject("f1", List.of(new Fault.Cut(1, 2))),
                        new Request.HealFaults(""),
                        new Request.ListFaults(),
                        new Request.SendProbe(2, 1),
                        new Request.GetProbes())) {
                    Response.Refused refused = (Response.Refused) raw.call(request);
                    assertThat(refused.code()).isEqualTo(Code.BAD_REQUEST);
                    assertThat(refused.code().definite()).isTrue();
                    assertThat(refused.message())
                            .isEqualTo(
                                    "n1 does not allow faults. Put 'faults: true' under 'node:' in the topology, and restart"
                                            + " the node.");
                }
            }
            assertThat(sound.status(1).faults()).isEmpty();
        }
    }

    @Test
    void whatMakesNoSenseIsRefusedAndChangesNothing() throws Exception {
        List<Fault> good = List.of(new Fault.Cut(leader, other));
        int third = other % 3 + 1;
        assertRefused(inject("", good), Code.BAD_REQUEST, "must have 1 to 64 letters");
        assertRefused(inject("f 1", good), Code.BAD_REQUEST, "not 'f 1'");
        assertRefused(inject("f1", List.of()), Code.BAD_REQUEST, "at least one rule");
        assertRefused(
                inject("f1", List.of(new Fault.Cut(other, third))), Code.BAD_REQUEST, "does not concern n" + leader);
        assertRefused(inject("f1", List.of(new Fault.Cut(leader, 4))), Code.BAD_REQUEST, "does not concern");
        assertRefused(inject("f1", List.of(new Fault.FullDisk(other))), Code.BAD_REQUEST, "does not concern");
        String longText = "x".repeat(Limits.MAX_FAULT_DESCRIPTION_LENGTH + 1);
        assertRefused(new Request.InjectFault("f1", longText, good, 0, 1), Code.BAD_REQUEST, "at most 256");
        assertRefused(
                new Request.InjectFault("f1", "", good, 1L << 40, 1),
                Code.BAD_REQUEST,
                "The duration of a fault must be");
        assertRefused(new Request.SendProbe(leader, 1), Code.BAD_REQUEST, "no link to node");
        assertRefused(new Request.SendProbe(4, 1), Code.BAD_REQUEST, "no link to node 4");
    }

    @Test
    void A1_aNodeHasRoomForSoManyFaultsAndRules() throws Exception {
        List<Fault> mild = List.of(new Fault.Duplicate(leader, other, 1));
        for (int i = 1; i <= Limits.MAX_ACTIVE_FAULTS; i++) {
            assertThat(breaker.ask(leader, inject("f" + i, mild))).isInstanceOf(Response.FaultsReply.class);
        }
        assertThat(breaker.ask(leader, inject("more", mild))).isInstanceOf(Response.Refused.class);
        assertThat(breaker.ask(leader, inject("f7", mild))).as("replaced").isInstanceOf(Response.FaultsReply.class);
        assertThat(breaker.list(leader)).hasSize(Limits.MAX_ACTIVE_FAULTS);
        breaker.heal("");
        List<Fault> half = Collections.nCopies(Limits.MAX_FAULT_RULES / 2 + 1, new Fault.Clog(leader, other));
        assertThat(breaker.ask(leader, inject("f1", half))).isInstanceOf(Response.FaultsReply.class);
        assertThat(breaker.ask(leader, inject("f2", half))).isInstanceOf(Response.Refused.class);
        assertThat(breaker.ask(leader, inject("f1", half))).isInstanceOf(Response.FaultsReply.class);
        breaker.heal("f1");
        assertThat(breaker.list(leader)).isEmpty();
    }

    // ---- clients co-located with a node

    @Test
    void aClientThatIsCutOffFromTheLeaderFindsNoWayAndOneBesideTheLeaderDoes() throws Exception {
        int third = other % 3 + 1;
        List<String> endpoints =
                cluster.topology.nodes().stream().map(Topology.Node::address).toList();
        KvClient.Builder builder = KvClient.builder().endpoints(endpoints).requestTimeoutMs(PATIENT_MS);
        try (KvClient minority = builder.at(other).build();
                KvClient majority = builder.at(third).build()) {
            minority.put("a", "1");
            minority.setRequestTimeoutMs(1500);
            breaker.inject(
                    "f1",
                    "cut n" + other + ">n" + leader,
                    "cut n" + leader + ">n" + other,
                    "cut n" + other + ">n" + third,
                    "cut n" + third + ">n" + other);
            assertThat(org.assertj.core.api.Assertions.catchThrowable(() -> minority.get("a")))
                    .as("C2 R10: nothing linearizable")
                    .isInstanceOf(kvctl.client.KvException.class);
            majority.put("a", "2");
            assertThat(majority.get("a")).isEqualTo("2");
            breaker.heal("f1");
            soon().ignoreExceptions().until(() -> minority.get("a").equals("2"));
        }
    }

    // ---- disk faults

    @Test
    void A11_D13_aSlowDiskSlowsEachSyncAndIsHealedAtOnce() throws Exception {
        breaker.inject("f1", "disk n" + leader + " slow 100ms");
        client.put("a", "1");
        soon().until(() -> breaker.hits(leader, "f1") >= 1);
        breaker.inject("f1", "disk n" + leader + " slow 1m");
        client.put("a", "2"); // After this write, any node may be the leader.
        soon().until(() -> breaker.hits(leader, "f1") >= 1);
        long startNanos = System.nanoTime();
        assertThat(breaker.list(leader)).as("it answers though its loop waits").hasSize(1);
        breaker.heal("f1");
        assertThat(cluster.status(leader).faults()).isEmpty();
        assertThat(msSince(startNanos)).isLessThan(20_000);
        client.put("a", "3");
        assertThat(client.get("a")).isEqualTo("3");
    }

    @Test
    void aSlowSyncTakesAtLeastThatLong() throws Exception {
        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            breaker.injectAt(nodeId, 0, "f1", "disk n" + nodeId + " slow 150ms");
        }
        long startNanos = System.nanoTime();
        client.put("a", "1");
        assertThat(msSince(startNanos)).isGreaterThanOrEqualTo(150);
    }

    @Test
    void D8_anErrorOfASyncStopsTheNodeAndTheOthersGoOn(@TempDir Path another) throws Exception {
        try (TestCluster torn = TestCluster.obeyingFaults(another, 3).startAll();
                Breaker breaking = new Breaker(torn);
                KvClient asking = torn.client(PATIENT_MS)) {
            int failing = torn.awaitLeader(1);
            breaking.inject("f1", "disk n" + failing + " error");
            asking.put("a", "1");
            soon().until(() -> !torn.fatal.isEmpty());
            assertThat(torn.fatal)
                    .singleElement()
                    .matches(e -> e instanceof StorageException
                            && e.getMessage().contains("Input/output error (injected fault)"));
            torn.stop(failing);
            assertThat(asking.get("a")).isEqualTo("1");
            asking.put("a", "2");
        }
    }

    @Test
    void D12_aFullDiskMakesTheLeaderHandOverAndAllFullOnesRefuseWritesOnly() throws Exception {
        breaker.inject("f1", "disk n" + leader + " full");
        // The leader with the full disk still handles this write if it arrives before the next disk space check.
        client.put("a", "1");
        soon().until(() -> cluster.awaitLeader(1) != leader);
        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            if (nodeId != leader) {
                breaker.injectAt(nodeId, 0, "f2", "disk n" + nodeId + " full");
            }
        }
        try (KvClient hasty = cluster.client(1_000)) {
            soon().untilAsserted(() -> assertThatThrownBy(() -> hasty.put("b", "2"))
                    .isInstanceOf(KvException.class)
                    .hasMessageContaining("is nearly full")
                    .hasFieldOrPropertyWithValue("outcome", KvException.Outcome.NOT_APPLIED));
        }
        assertThat(client.get("a")).isEqualTo("1");
        assertThat(cluster.status(leader).store().freeBytes()).isZero();
        breaker.heal("");
        client.put("a", "3");
        assertThat(client.get("a")).isEqualTo("3");
    }

    // ---- clock faults

    @Test
    void C8_noClockThatJumpsOrRunsWrongLosesAWriteOrServesAnOldValue() throws Exception {
        int i = 0;
        for (String bend : List.of("+1h", "-1h", "rate 0.5", "rate 2", "+5s", "-5s")) {
            breaker.inject("f1", "clock n" + leader + ' ' + bend);
            breaker.inject("f2", "clock n" + other + (i % 2 == 0 ? " rate 1.5" : " -300ms"));
            for (int round = 0; round < 5; round++) {
                i++;
                client.put("a", Integer.toString(i));
                assertThat(client.get("a")).isEqualTo(Integer.toString(i));
            }
            breaker.heal("f1");
        }
        breaker.heal("");
        client.put("a", "last");
        assertThat(client.get("a")).isEqualTo("last");
    }

    @Test
    void aLeaderWhoseClockHardlyGoesIsReplacedAndOneThatIsHealedCanLeadAgain() throws Exception {
        breaker.inject("f1", "clock n" + leader + " rate 0.01");
        soon().until(() -> cluster.replica(other, 1).leaderId() != leader
                && cluster.replica(other, 1).leaderId() != 0);
        client.put("a", "1");
        breaker.heal("f1");
        soon().ignoreExceptions().until(() -> {
            client.await(client.transferAsync(1, leader));
            return cluster.awaitLeader(1) == leader;
        });
        client.put("a", "2");
    }

    @Test
    void aListSaysHowOldAFaultIsAndWhatWasAskedFor() throws Exception {
        breaker.injectFor(60_000, "f1", "delay n" + leader + ">n" + other + " 1ms");
        breaker.inject("f2", "clock n" + leader + " rate 1.5", "disk n" + leader + " slow 1ms");
        List<FaultStatus> list = breaker.list(leader);
        assertThat(list).extracting(FaultStatus::id).containsExactly("f1", "f2");
        assertThat(list.get(0).leftMs()).isBetween(1L, 60_000L);
        assertThat(list.get(0).seed()).isEqualTo(42);
        assertThat(list.get(1).rules())
                .extracting(FaultStatus.Rule::fault)
                .containsExactly(new Fault.ClockRate(leader, 1500), new Fault.SlowDisk(leader, 1));
        soon().until(() -> breaker.list(leader).get(0).ageMs() > list.get(0).ageMs());
        client.put("a", "1");
        // Send probes over the link, because the node may have no other messages to send if it is no longer the leader.
        breaker.awaitLink(leader, other);
        soon().until(() -> breaker.hits(leader, "f1") > 0 && breaker.hits(leader, "f2") > 0);
    }
}
