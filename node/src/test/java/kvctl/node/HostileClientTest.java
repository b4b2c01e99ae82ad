package kvctl.node;

import static kvctl.node.TestCluster.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import kvctl.client.KvClient;
import kvctl.node.net.InboundConnection;
import kvctl.node.net.Server;
import kvctl.protocol.BytesReader;
import kvctl.protocol.Frame;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/**
 * Tests that a node survives arbitrary input on its port: it responds with a one-line error, closes the connection and
 * keeps serving other clients (HAZARDS A6).
 */
@Timeout(600)
class HostileClientTest {
    /**
     * The node's timeout for stalled clients. It is short enough for a test, but long enough for a client that a busy
     * machine delays before it sends its hello.
     */
    private static final long PATIENCE_MS = 5_000;

    @TempDir
    static Path directory;

    private static TestCluster cluster;
    private static long seq;

    @BeforeAll
    static void start() throws IOException {
        cluster = new TestCluster(directory, 1, "{ g1: [n1] }", "{ heap: 128m }")
                .patient(PATIENCE_MS)
                .startAll();
        cluster.awaitLeader(1);
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    @AfterEach
    void theNodeGoesOn() {
        try (KvClient client = cluster.client(20_000)) {
            client.put("alive", "1");
        }
        assertThat(cluster.fatal).isEmpty();
    }

    private static Request.Tag tag() {
        seq++;
        return new Request.Tag(1_000, 42, seq, seq);
    }

    private static RawClient stranger() throws IOException {
        return new RawClient(cluster.node(1));
    }

    private static RawClient client() throws Exception {
        return RawClient.to(cluster.node(1));
    }

    private static void assertRefused(Response answer, Code code, String message) {
        assertThat(answer).isInstanceOfSatisfying(Response.Refused.class, refused -> {
            assertThat(refused.code()).isEqualTo(code);
            assertThat(refused.message()).contains(message);
        });
    }

    private static void assertClosedWith(RawClient client, String message) throws Exception {
        Frame last = client.receive();
        assertThat(last).isEqualTo(new Frame.Failure(message));
        assertThat(client.readToEnd()).isEmpty();
    }

    @Test
    void A6_garbageIsClosed() throws Exception {
        Random random = new Random(7);
        for (int i = 0; i < 20; i++) {
            byte[] garbage = new byte[100];
            random.nextBytes(garbage);
            garbage[0] = (byte) (i % 2);
            try (RawClient stranger = stranger()) {
                stranger.sendBytes(garbage);
                stranger.readToEnd();
            }
        }
    }

    @Test
    void A6_aWrongChecksumIsNamed() throws Exception {
        try (RawClient stranger = stranger()) {
            stranger.sendBytes(new byte[] {0, 0, 0, 2, 1, 2, 3, 4, 1, 1});
            assertClosedWith(stranger, "frame of 2 bytes has a wrong checksum");
        }
    }

    @Test
    void whoSpeaksNoKnownProtocolIsClosed() throws Exception {
        try (RawClient stranger = stranger()) {
            stranger.sendBytes(new byte[] {0x7f, 'E', 'L', 'F'});
            assertThat(stranger.readToEnd()).isEmpty();
        }
    }

    /**
     * Covers three cases at once, because each has to wait for a timeout: sending nothing, half a hello, and half a
     * frame after the hello.
     */
    @Test
    void A6_whoStopsInTheMiddleIsClosedAndWhoIsIdleStays() throws Exception {
        try (RawClient idle = client();
                RawClient half = client();
                RawClient begun = stranger();
                RawClient silent = stranger()) {
            begun.sendBytes(new byte[] {0, 0, 0, 40, 1});
            half.sendBytes(new byte[] {0, 0, 1, 0, 1, 2, 3});
            assertThat(begun.receive()).isInstanceOf(Frame.Failure.class);
            assertThat(begun.readToEnd()).isEmpty();
            assertThat(half.receive())
                    .isInstanceOfSatisfying(
                            Frame.Failure.class,
                            failure -> assertThat(failure.message()).contains("begun and not ended"));
            assertThat(half.readToEnd()).isEmpty();
            // The connection that sent half a frame has timed out. The idle connection is older, but must still be
            // open.
            assertThat(idle.call(new Request.GetMap())).isInstanceOf(Response.MapReply.class);
            assertThat(silent.sendAllAndRead("PING\r\n"))
                    .as("who took time to type")
                    .isEqualTo("+PONG\r\n");
        }
    }

    @Test
    void A6_aFrameOverTheLimitIsNamed() throws Exception {
        try (RawClient client = client()) {
            client.sendBytes(new byte[] {1, 0, 0, 1, 0, 0, 0, 0});
            assertClosedWith(client, "frame of 16777217 bytes; allowed are 1 to 16777216");
        }
    }

    @Test
    void aRequestBeforeTheHelloIsRefused() throws Exception {
        try (RawClient stranger = stranger()) {
            stranger.ask(new Request.GetMap(), 1000);
            assertClosedWith(stranger, "the first frame must be a hello");
        }
    }

    @Test
    void R19_aClientCantSendRaftMessages() throws Exception {
        try (RawClient client = client()) {
            client.send(new Frame.Peer(new BytesReader(new byte[] {1, 2, 3})));
            assertThat(client.receive()).isInstanceOf(Frame.Failure.class);
        }
    }

    private static HelloReply.Refused helloRefused(Hello hello) throws Exception {
        try (RawClient stranger = stranger()) {
            stranger.send(hello);
            HelloReply.Refused refused = (HelloReply.Refused) stranger.receive();
            assertThat(stranger.readToEnd()).isEmpty();
            return refused;
        }
    }

    @Test
    void R19_anotherClusterIsRefused() throws Exception {
        assertThat(helloRefused(Hello.ofClient("prod", "c")))
                .isEqualTo(new HelloReply.Refused(
                        HelloReply.Code.WRONG_CLUSTER, "n1 belongs to cluster 'test', not 'prod'"));
        assertThat(helloRefused(Hello.ofPeer("prod", 1, "n1", 5)).code()).isEqualTo(HelloReply.Code.WRONG_CLUSTER);
        assertThat(helloRefused(Hello.ofPeer("", 1, "n1", 5)).code()).isEqualTo(HelloReply.Code.WRONG_CLUSTER);
    }

    @Test
    void A6_whatStrangersCallThemselvesDoesNotFillTheLog() throws Exception {
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        Logger log = (Logger) LoggerFactory.getLogger(Server.class);
        lines.start();
        log.addAppender(lines);
        try {
            assertThat(helloRefused(Hello.ofClient("x\n2026-01-01 ERROR all is lost", "c"))
                            .message())
                    .isEqualTo("n1 belongs to cluster 'test', not '?'");
            long beganNs = System.nanoTime();
            for (int i = 0; i < 50; i++) {
                helloRefused(Hello.ofClient("c" + i, "c"));
            }
            long seconds = Duration.ofNanos(System.nanoTime() - beganNs).toSeconds();
            assertThat(lines.list).hasSizeLessThan((int) seconds + 3);
        } finally {
            log.detachAppender(lines);
        }
    }

    @Test
    void R19_aPeerThatTheTopologyDoesNotNameIsRefused() throws Exception {
        for (Hello hello : List.of(
                Hello.ofPeer("test", 1, "n1", 5), Hello.ofPeer("test", 2, "n2", 5), Hello.ofPeer("test", 0, "n0", 5))) {
            assertThat(helloRefused(hello).code()).isEqualTo(HelloReply.Code.WRONG_CLUSTER);
        }
    }

    @Test
    void A6_anotherProtocolVersionIsRefused() throws Exception {
        Hello newer = new Hello(Hello.Role.CLIENT, "test", 0, "c", 0, 7, 8, 0, "");
        assertThat(helloRefused(newer))
                .isEqualTo(new HelloReply.Refused(
                        HelloReply.Code.WRONG_VERSION, "n1 speaks protocol versions 1 to 6, not 7 to 8"));
    }

    @Test
    void tooLargeAValueIsABadRequestAndNothingElse() throws Exception {
        try (RawClient client = client()) {
            byte[] value = new byte[(int) (9.2 * (1 << 20))];
            assertRefused(
                    client.call(new Request.Put(tag(), bytes("k"), value)),
                    Code.BAD_REQUEST,
                    "Value is 9.2 MiB; limit is 4 MiB.");
            assertRefused(
                    client.call(new Request.Put(tag(), bytes("k"), new byte[Limits.MAX_VALUE_BYTES + 1])),
                    Code.BAD_REQUEST,
                    "Value is 4.1 MiB; limit is 4 MiB");
            assertThat(client.call(new Request.Put(tag(), bytes("k"), new byte[Limits.MAX_VALUE_BYTES])))
                    .isInstanceOf(Response.Written.class);
            Response.Value back = (Response.Value) client.call(new Request.Get(bytes("k")));
            assertThat(back.value()).hasSize(Limits.MAX_VALUE_BYTES);
        }
    }

    @Test
    void keysHaveOneToThousandBytes() throws Exception {
        try (RawClient client = client()) {
            assertRefused(client.call(new Request.Get(new byte[0])), Code.BAD_REQUEST, "A key cannot be empty.");
            assertRefused(
                    client.call(new Request.Get(new byte[1025])),
                    Code.BAD_REQUEST,
                    "Key has 1025 bytes; limit is 1024.");
            assertThat(client.call(new Request.Get(new byte[1024]))).isInstanceOf(Response.NotFound.class);
        }
    }

    @Test
    void scansAskForOneShardAndABoundedPage() throws Exception {
        byte[] all = new byte[0];
        try (RawClient client = client()) {
            assertRefused(client.call(new Request.Scan(8, all, all, 10)), Code.BAD_REQUEST, "There is no shard 8");
            assertRefused(
                    client.call(new Request.Scan(0, all, all, 0)),
                    Code.BAD_REQUEST,
                    "A page must have 1 to " + "1000 rows");
            assertRefused(
                    client.call(new Request.Scan(0, all, all, 1001)),
                    Code.BAD_REQUEST,
                    "A page must have 1 to " + "1000");
            assertThat(client.call(new Request.Scan(0, all, all, 10))).isInstanceOf(Response.Page.class);
            assertThat(client.call(new Request.Scan(0, all, all, Request.Scan.COUNT)))
                    .isInstanceOf(Response.Counted.class);
        }
    }

    @Test
    void A4_aRequestWhoseTimeIsOverIsNotBegun() throws Exception {
        try (RawClient client = client()) {
            Request put = new Request.Put(tag(), bytes("late"), bytes("1"));
            assertRefused(client.answer(client.ask(put, 0)), Code.EXPIRED, "time limit of this request had passed");
        }
        try (KvClient client = cluster.client(20_000)) {
            assertThat(client.get("late")).isNull();
        }
    }

    @Test
    void A2_aClientThatNeverReadsCostsABoundedAmount(@TempDir Path own) throws Exception {
        try (TestCluster patient = new TestCluster(own, 1, "{ g1: [n1] }", "{ heap: 128m }").startAll();
                KvClient other = patient.client(20_000);
                RawClient slow = RawClient.to(patient.node(1))) {
            other.put(bytes("big"), new byte[1 << 20]);
            other.put("alive", "1");
            long[] asked = {0};
            // Keep sending requests, because the responses that fit in the kernel's socket buffers do not stay queued
            // in the node.
            await().atMost(Duration.ofSeconds(30)).until(() -> {
                for (int i = 0; i < 50; i++) {
                    asked[0] = slow.ask(new Request.Get(bytes("big")), 60_000);
                }
                return patient.queuedAnswerBytes(1) > Server.CLIENT_MARKS.low();
            });
            for (int i = 0; i < 10; i++) {
                assertThat(other.get("alive")).isEqualTo("1");
                assertThat(patient.queuedAnswerBytes(1)).isLessThan(InboundConnection.ANSWER_BYTES + (2 << 20));
            }
            int values = 0;
            for (long id = 1; id <= asked[0]; id++) {
                values += slow.answer(id) instanceof Response.Value ? 1 : 0;
            }
            assertThat(values).as("what is read is served").isPositive();
        }
    }

    @Test
    void A1_requestsOverTheLimitOfAConnectionAreRefused() throws Exception {
        int asked = 3 * InboundConnection.MAX_IN_FLIGHT;
        try (RawClient client = client()) {
            for (int i = 0; i < asked; i++) {
                client.ask(new Request.Put(tag(), bytes("k" + i % 10), bytes("v")), 30_000);
            }
            int done = 0;
            for (long id = 1; id <= asked; id++) {
                Response answer = client.answer(id);
                if (answer instanceof Response.Written) {
                    done++;
                } else {
                    assertRefused(answer, Code.BUSY, "");
                }
            }
            assertThat(done).isGreaterThanOrEqualTo(InboundConnection.MAX_IN_FLIGHT);
        } catch (EOFException e) {
            throw new AssertionError("the node closed the connection", e);
        }
    }
}
