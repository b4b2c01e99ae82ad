package kvctl.node;

import static kvctl.node.TestCluster.utf8Bytes;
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
import kvctl.node.server.InboundConnection;
import kvctl.node.server.Server;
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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/**
 * Tests that a node survives arbitrary input on its port: it responds with a one-line error, closes the connection and
 * keeps serving other clients (HAZARDS A6).
 */
@Timeout(600)
@Tag("ci")
class HostileClientTest {
    /**
     * The node's timeout for stalled clients. It is short enough for a test, but long enough for a client that a busy
     * machine delays before it sends its hello.
     */
    private static final long STALL_TIMEOUT_MS = 5_000;

    @TempDir
    static Path directory;

    private static TestCluster cluster;
    private static long seq;

    @BeforeAll
    static void start() throws IOException {
        cluster = new TestCluster(directory, 1, "{ g1: [n1] }", "{ heap: 128m }")
                .withClientStallTimeout(STALL_TIMEOUT_MS)
                .startAll();
        cluster.awaitLeader(1);
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    @AfterEach
    void assertNodeStillServes() {
        try (KvClient client = cluster.createClient(20_000)) {
            client.put("alive", "1");
        }
        assertThat(cluster.fatalErrors).isEmpty();
    }

    private static Request.WriteId nextRequestId() {
        seq++;
        return new Request.WriteId(1_000, 42, seq, seq);
    }

    private static RawClient connectWithoutHello() throws IOException {
        return new RawClient(cluster.node(1));
    }

    private static RawClient connect() throws Exception {
        return RawClient.connect(cluster.node(1));
    }

    private static void assertRejected(Response response, Code code, String message) {
        assertThat(response).isInstanceOfSatisfying(Response.Refused.class, refused -> {
            assertThat(refused.code()).isEqualTo(code);
            assertThat(refused.message()).contains(message);
        });
    }

    private static void assertClosedWith(RawClient client, String message) throws Exception {
        Frame last = client.receiveFrame();
        assertThat(last).isEqualTo(new Frame.Failure(message));
        assertThat(client.readToEnd()).isEmpty();
    }

    @Test
    void A6_randomBytesCloseConnection() throws Exception {
        Random random = new Random(7);
        for (int i = 0; i < 20; i++) {
            byte[] garbage = new byte[100];
            random.nextBytes(garbage);
            garbage[0] = (byte) (i % 2);
            try (RawClient client = connectWithoutHello()) {
                client.sendBytes(garbage);
                client.readToEnd();
            }
        }
    }

    @Test
    void A6_wrongChecksumIsReported() throws Exception {
        try (RawClient client = connectWithoutHello()) {
            client.sendBytes(new byte[] {0, 0, 0, 2, 1, 2, 3, 4, 1, 1});
            assertClosedWith(client, "frame of 2 bytes has a wrong checksum");
        }
    }

    @Test
    void unknownProtocolClosesConnection() throws Exception {
        try (RawClient client = connectWithoutHello()) {
            client.sendBytes(new byte[] {0x7f, 'E', 'L', 'F'});
            assertThat(client.readToEnd()).isEmpty();
        }
    }

    /**
     * Covers three cases at once, because each has to wait for a timeout: sending nothing, half a hello, and half a
     * frame after the hello.
     */
    @Test
    void A6_partialFrameTimesOutButIdleConnectionStaysOpen() throws Exception {
        try (RawClient idle = connect();
                RawClient partialFrame = connect();
                RawClient partialHello = connectWithoutHello();
                RawClient silent = connectWithoutHello()) {
            partialHello.sendBytes(new byte[] {0, 0, 0, 40, 1});
            partialFrame.sendBytes(new byte[] {0, 0, 1, 0, 1, 2, 3});
            assertThat(partialHello.receiveFrame()).isInstanceOf(Frame.Failure.class);
            assertThat(partialHello.readToEnd()).isEmpty();
            assertThat(partialFrame.receiveFrame())
                    .isInstanceOfSatisfying(
                            Frame.Failure.class,
                            failure -> assertThat(failure.message()).contains("a frame remained incomplete"));
            assertThat(partialFrame.readToEnd()).isEmpty();
            // The connection that sent half a frame has timed out. The idle connection is older, but must still be
            // open.
            assertThat(idle.call(new Request.GetMap())).isInstanceOf(Response.MapReply.class);
            assertThat(silent.sendAndReadToEnd("PING\r\n"))
                    .as("a client that is slow to send its first byte is still served")
                    .isEqualTo("+PONG\r\n");
        }
    }

    @Test
    void A6_oversizedFrameIsReported() throws Exception {
        try (RawClient client = connect()) {
            client.sendBytes(new byte[] {1, 0, 0, 1, 0, 0, 0, 0});
            assertClosedWith(client, "frame of 16777217 bytes; the allowed range is 1 to 16777216");
        }
    }

    @Test
    void requestBeforeHelloIsRejected() throws Exception {
        try (RawClient client = connectWithoutHello()) {
            client.sendRequest(new Request.GetMap(), 1000);
            assertClosedWith(client, "the first frame must be a hello");
        }
    }

    @Test
    void R19_clientCannotSendRaftMessages() throws Exception {
        try (RawClient client = connect()) {
            client.sendFrame(new Frame.Peer(new BytesReader(new byte[] {1, 2, 3})));
            assertThat(client.receiveFrame()).isInstanceOf(Frame.Failure.class);
        }
    }

    private static HelloReply.Refused sendRejectedHello(Hello hello) throws Exception {
        try (RawClient client = connectWithoutHello()) {
            client.sendFrame(hello);
            HelloReply.Refused refused = (HelloReply.Refused) client.receiveFrame();
            assertThat(client.readToEnd()).isEmpty();
            return refused;
        }
    }

    @Test
    void R19_helloForAnotherClusterIsRejected() throws Exception {
        assertThat(sendRejectedHello(Hello.ofClient("prod", "c")))
                .isEqualTo(new HelloReply.Refused(
                        HelloReply.Code.WRONG_CLUSTER, "n1 belongs to cluster 'test', not 'prod'"));
        assertThat(sendRejectedHello(Hello.ofPeer("prod", 1, "n1", 5)).code()).isEqualTo(HelloReply.Code.WRONG_CLUSTER);
        assertThat(sendRejectedHello(Hello.ofPeer("", 1, "n1", 5)).code()).isEqualTo(HelloReply.Code.WRONG_CLUSTER);
    }

    @Test
    void A6_rejectedHellosCannotFloodOrForgeLogLines() throws Exception {
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        Logger log = (Logger) LoggerFactory.getLogger(Server.class);
        lines.start();
        log.addAppender(lines);
        try {
            assertThat(sendRejectedHello(Hello.ofClient("x\n2026-01-01 ERROR all is lost", "c"))
                            .message())
                    .isEqualTo("n1 belongs to cluster 'test', not '?'");
            long startNs = System.nanoTime();
            for (int i = 0; i < 50; i++) {
                sendRejectedHello(Hello.ofClient("c" + i, "c"));
            }
            long seconds = Duration.ofNanos(System.nanoTime() - startNs).toSeconds();
            assertThat(lines.list).hasSizeLessThan((int) seconds + 3);
        } finally {
            log.detachAppender(lines);
        }
    }

    @Test
    void R19_peerMissingFromTopologyIsRejected() throws Exception {
        for (Hello hello : List.of(
                Hello.ofPeer("test", 1, "n1", 5), Hello.ofPeer("test", 2, "n2", 5), Hello.ofPeer("test", 0, "n0", 5))) {
            assertThat(sendRejectedHello(hello).code()).isEqualTo(HelloReply.Code.WRONG_CLUSTER);
        }
    }

    @Test
    void A6_unsupportedProtocolVersionIsRejected() throws Exception {
        Hello newer = new Hello(Hello.Role.CLIENT, "test", 0, "c", 0, 100, 101, 0, "", "", 0);
        assertThat(sendRejectedHello(newer))
                .isEqualTo(new HelloReply.Refused(
                        HelloReply.Code.WRONG_VERSION,
                        "n1 speaks protocol versions 16 to " + Hello.VERSION + ", not 100 to 101"));
    }

    @Test
    void oversizedValueIsRejectedWithoutClosingConnection() throws Exception {
        try (RawClient client = connect()) {
            byte[] value = new byte[(int) (9.2 * (1 << 20))];
            assertRejected(
                    client.call(new Request.Put(nextRequestId(), utf8Bytes("k"), value)),
                    Code.BAD_REQUEST,
                    "Value is 9.2 MiB; limit is 4 MiB.");
            assertRejected(
                    client.call(new Request.Put(nextRequestId(), utf8Bytes("k"), new byte[Limits.MAX_VALUE_BYTES + 1])),
                    Code.BAD_REQUEST,
                    "Value is 4.1 MiB; limit is 4 MiB");
            assertThat(client.call(new Request.Put(nextRequestId(), utf8Bytes("k"), new byte[Limits.MAX_VALUE_BYTES])))
                    .isInstanceOf(Response.Written.class);
            Response.Value readBack = (Response.Value) client.call(new Request.Get(utf8Bytes("k")));
            assertThat(readBack.value()).hasSize(Limits.MAX_VALUE_BYTES);
        }
    }

    @Test
    void keyLengthMustBeBetween1And1024Bytes() throws Exception {
        try (RawClient client = connect()) {
            assertRejected(client.call(new Request.Get(new byte[0])), Code.BAD_REQUEST, "A key cannot be empty.");
            assertRejected(
                    client.call(new Request.Get(new byte[1025])),
                    Code.BAD_REQUEST,
                    "Key has 1025 bytes; limit is 1024.");
            assertThat(client.call(new Request.Get(new byte[1024]))).isInstanceOf(Response.NotFound.class);
        }
    }

    @Test
    void scanRequiresValidShardAndPageSize() throws Exception {
        byte[] all = new byte[0];
        try (RawClient client = connect()) {
            assertRejected(client.call(new Request.Scan(8, all, all, 10)), Code.BAD_REQUEST, "There is no shard 8");
            assertRejected(
                    client.call(new Request.Scan(0, all, all, 0)), Code.BAD_REQUEST, "A page must have 1 to 8000 rows");
            assertRejected(
                    client.call(new Request.Scan(0, all, all, 8001)), Code.BAD_REQUEST, "A page must have 1 to 8000");
            assertThat(client.call(new Request.Scan(0, all, all, 10))).isInstanceOf(Response.Page.class);
            assertThat(client.call(new Request.Scan(0, all, all, Request.Scan.COUNT)))
                    .isInstanceOf(Response.Counted.class);
        }
    }

    @Test
    void mergedScanRequiresValidShardsAndPageSize() throws Exception {
        byte[] all = new byte[0];
        try (RawClient client = connect()) {
            for (List<Integer> shardIds : List.of(List.<Integer>of(), List.of(1, 1), List.of(2, 1))) {
                assertRejected(
                        client.call(new Request.MergedScan(shardIds, all, all, 10)),
                        Code.BAD_REQUEST,
                        "A merged scan needs shards");
            }
            assertRejected(
                    client.call(new Request.MergedScan(List.of(0, 8), all, all, 10)),
                    Code.BAD_REQUEST,
                    "There is no shard 8");
            for (int limit : new int[] {0, 8001, Request.Scan.COUNT}) {
                assertRejected(
                        client.call(new Request.MergedScan(List.of(0, 1), all, all, limit)),
                        Code.BAD_REQUEST,
                        "A page must have 1 to");
            }
            assertThat(client.call(new Request.MergedScan(List.of(0, 1), all, all, 10)))
                    .isInstanceOf(Response.MergedPage.class);
        }
    }

    @Test
    void A4_expiredRequestIsNotExecuted() throws Exception {
        try (RawClient client = connect()) {
            Request put = new Request.Put(nextRequestId(), utf8Bytes("late"), utf8Bytes("1"));
            assertRejected(
                    client.awaitResponse(client.sendRequest(put, 0)),
                    Code.EXPIRED,
                    "time limit of this request had passed");
        }
        try (KvClient client = cluster.createClient(20_000)) {
            assertThat(client.get("late")).isNull();
        }
    }

    @Test
    void A2_clientThatNeverReadsUsesBoundedMemory(@TempDir Path tempDir) throws Exception {
        try (TestCluster ownCluster = new TestCluster(tempDir, 1, "{ g1: [n1] }", "{ heap: 128m }").startAll();
                KvClient other = ownCluster.createClient(20_000);
                RawClient slow = RawClient.connect(ownCluster.node(1))) {
            other.put(utf8Bytes("big"), new byte[1 << 20]);
            other.put("alive", "1");
            long[] lastRequestId = {0};
            // Keep sending requests, because the responses that fit in the kernel's socket buffers do not stay queued
            // in the node.
            await().atMost(Duration.ofSeconds(30)).until(() -> {
                for (int i = 0; i < 50; i++) {
                    lastRequestId[0] = slow.sendRequest(new Request.Get(utf8Bytes("big")), 60_000);
                }
                return ownCluster.queuedResponseBytes(1) > Server.CLIENT_WATER_MARKS.low();
            });
            for (int i = 0; i < 10; i++) {
                assertThat(other.get("alive")).isEqualTo("1");
                assertThat(ownCluster.queuedResponseBytes(1))
                        .isLessThan(ownCluster.memoryBudget(1).connectionResponseBytes() + (2 << 20));
            }
            int values = 0;
            for (long id = 1; id <= lastRequestId[0]; id++) {
                values += slow.awaitResponse(id) instanceof Response.Value ? 1 : 0;
            }
            assertThat(values).as("values received once the client reads again").isPositive();
        }
    }

    @Test
    void A1_requestsOverConnectionInFlightLimitAreRejected() throws Exception {
        int requestCount = 3 * InboundConnection.MAX_IN_FLIGHT;
        try (RawClient client = connect()) {
            for (int i = 0; i < requestCount; i++) {
                client.sendRequest(new Request.Put(nextRequestId(), utf8Bytes("k" + i % 10), utf8Bytes("v")), 30_000);
            }
            int done = 0;
            for (long id = 1; id <= requestCount; id++) {
                Response response = client.awaitResponse(id);
                if (response instanceof Response.Written) {
                    done++;
                } else {
                    assertRejected(response, Code.BUSY, "");
                }
            }
            assertThat(done).isGreaterThanOrEqualTo(InboundConnection.MAX_IN_FLIGHT);
        } catch (EOFException e) {
            throw new AssertionError("the node closed the connection", e);
        }
    }
}
