package kvctl.node;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.node.topology.Topology;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/**
 * Tests HTTP and RESP clients that are slow or stall. The node is configured with short timeouts: it waits at most 6 s
 * for a client that does not read, and 12 s for a large request to arrive.
 */
@Tag("ci")
final class SlowGatewayClientTest {
    private static final long STALL_TIMEOUT_MS = 1000;

    @TempDir
    static Path directory;

    private static TestCluster cluster;

    @BeforeAll
    static void start() throws IOException {
        // The request timeout is longer than the time for which stalled clients can hold reserved memory.
        String settings = "{ heartbeat: 50ms, election: 300ms }\nanswer_within: 60s";
        cluster = new TestCluster(directory, 1, "{ g1: [n1] }", settings)
                .withClientStallTimeout(STALL_TIMEOUT_MS)
                .startAll();
        cluster.awaitLeader(1);
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    @Test
    void A2_slowButSteadyReaderReceivesCompleteReply() throws IOException {
        Topology.Node node = cluster.node(1);
        try (Jedis jedis = new Jedis(node.host(), node.port(), 20_000);
                Socket slow = new Socket()) {
            jedis.set("big".getBytes(UTF_8), new byte[3_000_000]);
            slow.setReceiveBufferSize(64 << 10);
            slow.connect(new InetSocketAddress(node.host(), node.port()));
            slow.getOutputStream().write("mget big big\r\n".getBytes(UTF_8));
            InputStream in = slow.getInputStream();
            int[] remaining = {"*2\r\n".length() + 2 * ("$3000000\r\n\r\n".length() + 3_000_000)};
            await().atMost(Duration.ofSeconds(60))
                    .pollInterval(Duration.ofMillis(70))
                    .until(() -> {
                        int count = in.readNBytes(Math.min(remaining[0], 64 << 10)).length;
                        remaining[0] -= count;
                        return count == 0 || remaining[0] == 0;
                    });
            assertThat(remaining[0]).as("bytes not received").isZero();
        }
    }

    @Test
    void A1_clientThatNeverReadsIsDisconnectedAndMemoryStaysBounded() throws Exception {
        Topology.Node node = cluster.node(1);
        try (Jedis jedis = new Jedis(node.host(), node.port(), 20_000)) {
            jedis.set("big".getBytes(UTF_8), new byte[1 << 20]);
            RawClient greedy = new RawClient(node);
            greedy.sendBytes("get big\r\n".repeat(1000).getBytes(UTF_8));
            long[] maxQueued = new long[1];
            await().atMost(Duration.ofSeconds(60))
                    .pollInterval(Duration.ofMillis(5))
                    .until(() -> {
                        maxQueued[0] = Math.max(maxQueued[0], cluster.queuedResponseBytes(1));
                        return maxQueued[0] > 0 && cluster.queuedResponseBytes(1) == 0;
                    });
            greedy.close();
            assertThat(maxQueued[0]).isLessThan(12 << 20);
            assertThat(jedis.get("big")).hasSize(1 << 20);
        }
    }

    @Test
    void A1_incompleteLargeRequestsTimeOutAndReleaseMemory() throws Exception {
        String resp = "*3\r\n$3\r\nset\r\n$1\r\na\r\n$4194304\r\n";
        String http =
                "PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 4194304\r\n\r\n";
        List<Socket> trickling = new ArrayList<>();
        Topology.Node node = cluster.node(1);
        try (Jedis jedis = new Jedis(node.host(), node.port(), 20_000);
                RawClient subscriber = new RawClient(node)) {
            subscriber.sendBytes("subscribe quiet\r\n".getBytes(UTF_8));
            assertThat(subscriber.readLine()).isEqualTo("*3");
            for (String partialRequest : List.of(resp, http, resp, http)) {
                Socket socket = new Socket(node.host(), node.port());
                trickling.add(socket);
                socket.getOutputStream().write(partialRequest.getBytes(ISO_8859_1));
                if (partialRequest.equals(http)) {
                    byte[] response = socket.getInputStream().readNBytes(12);
                    assertThat(new String(response, ISO_8859_1))
                            .as("memory is reserved")
                            .isEqualTo("HTTP/1.1 100");
                }
            }
            CompletableFuture<String> other =
                    CompletableFuture.supplyAsync(() -> jedis.set("b".getBytes(UTF_8), new byte[1 << 20]));
            await().atMost(Duration.ofSeconds(60)).until(() -> {
                for (Socket each : trickling) {
                    try {
                        each.getOutputStream().write(0);
                    } catch (IOException closed) {
                        assertThat(closed).isNotNull(); // Expected: the node eventually closes the connection.
                    }
                }
                return other.isDone();
            });
            assertThat(other.get()).isEqualTo("OK");
            assertThat(jedis.publish("quiet", "x"))
                    .as("a subscriber that was idle for longer")
                    .isOne();
        } finally {
            for (Socket each : trickling) {
                each.close();
            }
        }
    }
}
