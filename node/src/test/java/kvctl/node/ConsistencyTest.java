package kvctl.node;

import static kvctl.node.TestCluster.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.Stream;
import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.protocol.Freshness.Level;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import kvctl.protocol.Response.Refused;
import kvctl.protocol.Response.Relaxed;
import kvctl.protocol.Response.Value;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests read consistency levels and write acknowledgement modes against real nodes, using the native protocol. */
@Timeout(600)
class ConsistencyTest {
    private static final String GROUPS = "{ g1: [n1, n2, n3] }";
    private static final Freshness HERE = new Freshness(Level.LINEARIZABLE, true, 0, 0);

    @TempDir
    Path directory;

    private TestCluster cluster;
    private int leader;
    private int follower;
    private long seq;

    private void start(String settings) throws IOException {
        cluster = new TestCluster(directory, 3, GROUPS, settings).startAll();
        await().atMost(Duration.ofSeconds(30)).until(() -> {
            leader = cluster.awaitLeader(1);
            follower = leader % 3 + 1;
            return cluster.replica(follower, 1).leaderId() == leader;
        });
    }

    private Response ask(int nodeId, Request request) throws IOException, ProtocolException {
        try (RawClient client = RawClient.to(cluster.node(nodeId))) {
            return client.call(request);
        }
    }

    private Response get(int nodeId, Freshness freshness) throws IOException, ProtocolException {
        return ask(nodeId, new Request.ReadAs(new Request.Get(bytes("a")), freshness));
    }

    private Request.Put put(String value) {
        return new Request.Put(new Request.Tag(1, 1, ++seq, 1), bytes("a"), bytes(value));
    }

    private static Freshness stale(long maxAgeMs, long minVersion) {
        return new Freshness(Level.STALE, true, maxAgeMs, minVersion);
    }

    private static Code code(Response response) {
        return ((Refused) response).code();
    }

    private static String value(Response response) {
        Response answer = response instanceof Relaxed relaxed ? relaxed.answer() : response;
        assertThat(answer).isInstanceOf(Value.class);
        return new String(((Value) answer).value(), java.nio.charset.StandardCharsets.UTF_8);
    }

    @Test
    void everyNodeAnswersAsItIsAsked() throws Exception {
        start(TestCluster.CALM);
        try {
            long version = ((Response.Written) ask(leader, put("1"))).version();
            assertThat(code(ask(follower, new Request.Get(bytes("a"))))).isEqualTo(Code.NOT_LEADER);
            assertThat(value(get(follower, HERE))).isEqualTo("1");
            assertThat(get(follower, HERE)).isInstanceOf(Value.class);
            assertThat(get(leader, HERE)).isInstanceOf(Value.class);
            assertThat(code(get(follower, Freshness.LEASE))).isEqualTo(Code.NOT_LEADER);

            // The follower receives a heartbeat every 50 ms.
            Relaxed old = await().until(
                            () -> (Relaxed) get(follower, Freshness.STALE),
                            answer -> answer.heardMs() >= 0 && answer.heardMs() < 500);
            assertThat(value(old)).isEqualTo("1");
            assertThat(old.shardVersion()).isEqualTo(version);
            assertThat(code(get(follower, stale(0, version + 1)))).isEqualTo(Code.TOO_OLD);
            Response page = ask(follower, new Request.ReadAs(new Request.Scan(0, bytes(""), bytes(""), 10), HERE));
            assertThat(page).isInstanceOf(Response.Page.class);
            Request.Scan count = new Request.Scan(0, bytes(""), bytes(""), Request.Scan.COUNT);
            assertThat(ask(follower, new Request.ReadAs(count, HERE))).isInstanceOf(Response.Counted.class);
            Relaxed oldCount = (Relaxed) ask(follower, new Request.ReadAs(count, Freshness.STALE));
            assertThat(oldCount.answer()).isInstanceOf(Response.Counted.class);

            Response.Accepted accepted = (Response.Accepted) ask(leader, new Request.AckBy(put("2"), Ack.LEADER));
            assertThat(accepted.index()).isPositive();
            Request.Write other = new Request.Delete(new Request.Tag(1, 1, ++seq, 1), bytes("a"), 99);
            assertThat(ask(leader, new Request.AckBy(other, Ack.LEADER))).isInstanceOf(Response.Unchanged.class);
            assertThat(value(get(follower, stale(1, 0)))).as("it has to ask").isEqualTo("2");
            assertThat(code(ask(follower, new Request.AckBy(put("3"), Ack.LEADER))))
                    .isEqualTo(Code.NOT_LEADER);

            await().until(() -> get(leader, Freshness.LEASE) instanceof Relaxed);
        } finally {
            cluster.close();
        }
    }

    @Test
    void C10_C11_withoutAQuorumOnlyWhatPromisesNothingIsAnswered() throws Exception {
        start(TestCluster.CALM);
        try {
            ask(leader, put("1"));
            assertThat(value(get(follower, HERE))).isEqualTo("1");
            cluster.stop(leader % 3 + 1);
            cluster.stop((leader + 1) % 3 + 1);
            assertThat(ask(leader, new Request.AckBy(put("2"), Ack.LEADER)))
                    .as("until it notices that nobody answers")
                    .isInstanceOf(Response.Accepted.class);
            assertThat(code(get(leader, HERE))).isEqualTo(Code.TOO_OLD);
            assertThat(code(ask(leader, new Request.AckBy(put("3"), Ack.LEADER))))
                    .isEqualTo(Code.NOT_LEADER);
            assertThat(value(get(leader, Freshness.STALE))).isEqualTo("1");
            Refused refused = (Refused) get(leader, stale(100, 0));
            assertThat(refused.code()).isEqualTo(Code.TOO_OLD);
            assertThat(refused.message())
                    .matches("n\\d got no answer .* may be \\d+ ms old, but at most 100 ms are allowed\\.");
        } finally {
            cluster.close();
        }
    }

    private boolean isServedUnderLease(int nodeId) throws IOException, ProtocolException {
        return get(nodeId, Freshness.LEASE) instanceof Relaxed;
    }

    /**
     * Demonstrates that lease reads can be stale if clock drift exceeds the assumed bound. The fault is injected only
     * into the old leader, so that its clock almost stops at the very moment it is partitioned. A lease that had
     * already expired would not become valid again.
     */
    @Test
    void C6_aClockBeyondTheBoundBreaksALease() throws Exception {
        start("{ heartbeat: 50ms, election: 2s, faults: true }");
        try (Breaker breaker = new Breaker(cluster)) {
            ask(leader, put("1"));
            await().until(() -> isServedUnderLease(leader));
            String old = "n" + leader;
            String one = "n" + follower;
            String two = "n" + (follower % 3 + 1);
            breaker.injectAt(
                    leader,
                    0,
                    "f1",
                    "clock " + old + " rate 0.01",
                    "cut " + old + ">" + one,
                    "cut " + one + ">" + old,
                    "cut " + old + ">" + two,
                    "cut " + two + ">" + old);
            await().atMost(Duration.ofSeconds(30))
                    .until(() -> ask(follower, put("2")) instanceof Response.Written
                            || ask(follower % 3 + 1, put("2")) instanceof Response.Written);
            Response answer = get(leader, Freshness.LEASE);
            assertThat(value(answer)).isEqualTo("1");
            assertThat(((Relaxed) answer).level()).isEqualTo(Level.LEASE);
        } finally {
            cluster.close();
        }
    }

    /**
     * The leader's process is paused, and a lease read is sent to it before the other nodes elect a new leader. After
     * the process resumes, it must not serve the read from the state it had before the pause.
     */
    @Test
    void C7_aLeaderThatStoodStillReadsNothingOldUnderItsLease() throws Exception {
        cluster = new TestCluster(directory, 3, GROUPS, "{ heartbeat: 50ms, election: 500ms }");
        cluster.start(1);
        cluster.start(2);
        Path file = Files.writeString(directory.resolve("test.yaml"), cluster.topology.toYaml());
        NodeProcess third = NodeProcess.start(file, "n3", cluster.dataDirectory(3));
        try {
            await().atMost(Duration.ofSeconds(60)).ignoreExceptions().until(() -> {
                ask(1, new Request.TransferLeadership(1, 3));
                ask(2, new Request.TransferLeadership(1, 3));
                return isServedUnderLease(3);
            });
            ask(3, put("1"));
            try (RawClient client = RawClient.to(cluster.node(3))) {
                signal("-STOP", third);
                await().until(() -> isStopped(third.pid()));
                long id = client.ask(new Request.ReadAs(new Request.Get(bytes("a")), Freshness.LEASE), 20_000);
                await().atMost(Duration.ofSeconds(30))
                        .until(() -> ask(cluster.awaitLeader(1), put("2")) instanceof Response.Written);
                signal("-CONT", third);
                assertThat(code(client.answer(id))).isEqualTo(Code.NOT_LEADER);
            }
        } finally {
            third.kill();
            cluster.close();
        }
    }

    /**
     * Returns true if all threads of the process are stopped. On a busy machine, they keep running for a while after
     * SIGSTOP.
     */
    private static boolean isStopped(long pid) throws IOException {
        try (Stream<Path> threads = Files.list(Path.of("/proc", Long.toString(pid), "task"))) {
            for (Path thread : threads.toList()) {
                if (!Files.readString(thread.resolve("status")).contains("State:\tT")) {
                    return false;
                }
            }
        }
        return true;
    }

    private static void signal(String name, NodeProcess process) throws Exception {
        int exit = new ProcessBuilder("kill", name, Long.toString(process.pid()))
                .start()
                .waitFor();
        assertThat(exit).isZero();
    }

    @Test
    void whoDoesNotSayGetsWhatTheTopologySays() throws Exception {
        start(TestCluster.CALM + "\nread: stale\nack: leader");
        try {
            assertThat(ask(leader, put("1"))).isInstanceOf(Response.Accepted.class);
            assertThat(ask(leader, new Request.AckBy(put("2"), Ack.QUORUM))).isInstanceOf(Response.Written.class);
            Request.Cas cas = new Request.Cas(new Request.Tag(1, 1, ++seq, 1), bytes("b"), 0, bytes("1"));
            assertThat(ask(leader, cas)).isInstanceOf(Response.Written.class);
            assertThat(get(follower, Freshness.LINEARIZABLE)).isInstanceOf(Refused.class);
            assertThat(value(get(leader, Freshness.LINEARIZABLE))).isEqualTo("2");
            Response usual = ask(follower, new Request.Get(bytes("a")));
            assertThat(((Relaxed) usual).level()).isEqualTo(Level.STALE);
        } finally {
            cluster.close();
        }
    }
}
