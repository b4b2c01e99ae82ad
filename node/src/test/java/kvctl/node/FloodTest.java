package kvctl.node;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.netty.buffer.PooledByteBufAllocator;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLEngine;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.node.net.InboundConnection;
import kvctl.node.net.Server;
import kvctl.node.net.UnauthenticatedConnections;
import kvctl.protocol.Certificates;
import kvctl.protocol.Tls;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that a node's memory use stays bounded under a flood of connections, and that other clients are still served.
 */
@Timeout(600)
class FloodTest {
    private static final int CONNECTIONS = 4 * UnauthenticatedConnections.MAX;

    @TempDir
    static Path directory;

    private static Path certs;
    private static TestCluster cluster;

    /** A second cluster that does not use TLS. */
    private static TestCluster plain;

    @BeforeAll
    static void start() throws IOException {
        certs = directory.resolve("certs");
        new Certificates(certs, LocalDateTime.now().minusMinutes(5), 5)
                .createMissing(Map.of("n1", List.of("127.0.0.1")));
        cluster = new TestCluster(directory, 1, "{ g1: [n1] }", "{ heap: 128m }\ntls: " + certs)
                .with(new Credentials("", certs))
                .startAll();
        cluster.awaitLeader(1);
        plain = new TestCluster(directory.resolve("plain"), 1, "{ g1: [n1] }", "{}").startAll();
        plain.awaitLeader(1);
    }

    @AfterAll
    static void stop() {
        cluster.close();
        plain.close();
    }

    private static byte[] beginningOfTls() throws IOException {
        SSLEngine engine = Tls.ofClient(certs).dialling("127.0.0.1", 1);
        ByteBuffer out = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
        engine.wrap(ByteBuffer.allocate(0), out);
        byte[] hello = new byte[out.flip().remaining()];
        out.get(hello);
        return hello;
    }

    private static long usedBytes() {
        System.gc();
        return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void A1_aFloodOfStrangersCostsABoundedAmountAndOthersGetIn(boolean beginTls) throws Exception {
        byte[] said = beginTls ? beginningOfTls() : new byte[0];
        long before = usedBytes();
        List<Socket> flood = new ArrayList<>();
        try {
            for (int i = 0; i < CONNECTIONS; i++) {
                Socket socket = new Socket("127.0.0.1", cluster.node(1).port());
                flood.add(socket);
                socket.getOutputStream().write(said);
            }
            await().atMost(Duration.ofSeconds(20)).until(() -> cluster.strangers(1) == UnauthenticatedConnections.MAX);
            // TLS handshakes are still in progress, and their garbage counts as used memory until the next GC.
            await().atMost(Duration.ofSeconds(20)).until(() -> usedBytes() - before < 32 << 20);
            try (KvClient client = cluster.client(20_000)) {
                client.put("k", "v");
                assertThat(client.get("k")).isEqualTo("v");
            }
        } finally {
            for (Socket socket : flood) {
                socket.close();
            }
        }
        await().atMost(Duration.ofSeconds(20)).until(() -> cluster.strangers(1) == 0);
    }

    /**
     * A corrupt handshake can also result from the node aborting the handshake to free a slot for other connections.
     */
    @Test
    void A1_aClientWhoseHandshakeWasDamagedTriesAgain() throws Exception {
        int port = cluster.node(1).port();
        try (ServerSocket wire = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            AtomicInteger connections = new AtomicInteger();
            Thread thread = new Thread(() -> {
                while (!wire.isClosed()) {
                    try {
                        Socket client = wire.accept();
                        Socket node = new Socket("127.0.0.1", port);
                        boolean isFirst = connections.incrementAndGet() == 1;
                        CompletableFuture.runAsync(() -> pass(client, node, false));
                        CompletableFuture.runAsync(() -> pass(node, client, isFirst));
                    } catch (IOException e) {
                        return; // The test has finished and closed the server socket.
                    }
                }
            });
            thread.start();
            try (KvClient client = KvClient.builder()
                    .endpoints(List.of("127.0.0.1:" + wire.getLocalPort()))
                    .credentials(new Credentials("", certs))
                    .requestTimeoutMs(20_000)
                    .build()) {
                client.put("damaged", "no");
            }
            assertThat(connections.get()).isGreaterThan(1);
        }
    }

    /**
     * Copies bytes from one socket to the other until either is closed.
     *
     * @param corrupt whether to flip a bit in the last byte of each chunk, which TLS has already integrity-protected
     */
    private static void pass(Socket from, Socket to, boolean damaged) {
        byte[] bytes = new byte[16 << 10];
        try (from;
                to) {
            for (int read = from.getInputStream().read(bytes);
                    read > 0;
                    read = from.getInputStream().read(bytes)) {
                bytes[read - 1] ^= (byte) (damaged ? 1 : 0);
                to.getOutputStream().write(bytes, 0, read);
            }
        } catch (IOException e) {
            return; // One of the two sockets was closed.
        }
    }

    /** An HTTP or RESP connection counts as unauthenticated until it has sent a complete request. */
    @Test
    void A1_aFloodOfBegunRequestsLeavesRoomForWholeOnes() throws Exception {
        List<RawClient> flood = new ArrayList<>();
        try {
            for (int i = 0; i < CONNECTIONS + 10; i++) {
                flood.add(new RawClient(plain.node(1)));
                flood.get(i).sendBytes((i % 2 == 0 ? "*" : "GET / HTTP/1.1\r\nX:").getBytes(US_ASCII));
            }
            await().atMost(Duration.ofSeconds(20)).until(() -> plain.strangers(1) == UnauthenticatedConnections.MAX);
            for (String whole : List.of("GET /healthz HTTP/1.0\r\n\r\n", "ping\r\nquit\r\n")) {
                try (RawClient other = new RawClient(plain.node(1))) {
                    other.sendBytes(whole.getBytes(US_ASCII));
                    assertThat(other.readToEnd()).containsAnyOf(" 200 OK", "+PONG");
                }
            }
        } finally {
            for (RawClient each : flood) {
                each.close();
            }
        }
    }

    /**
     * Health checks must succeed on a busy node, or a supervisor would restart it. A client must not be able to use
     * this exemption for any other request.
     */
    @Test
    void A1_healthIsToldWhenAllConnectionsAreTaken() throws Exception {
        List<Socket> taken = new ArrayList<>();
        try {
            for (int i = 0; i < 1025; i++) {
                Socket socket = new Socket("127.0.0.1", plain.node(1).port());
                taken.add(socket);
                socket.getOutputStream().write("ping\r\n".getBytes(US_ASCII));
                assertThat(socket.getInputStream().readNBytes(5)).asString().isIn("+PONG", "-ERR ");
            }
            String[][] asked = {{"/healthz", " 200 OK"}, {"/readyz?verbose", " 200 OK"}, {"/v1/status", " 503 "}};
            for (String[] each : asked) {
                try (RawClient other = new RawClient(plain.node(1))) {
                    other.sendBytes("GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n"
                            .formatted(each[0])
                            .repeat(2)
                            .getBytes(US_ASCII));
                    assertThat(other.readToEnd().split("HTTP/1.1"))
                            .as("one answer, and then the end")
                            .hasSize(2)
                            .satisfies(answers -> assertThat(answers[1]).startsWith(each[1]));
                }
            }
        } finally {
            for (Socket each : taken) {
                each.close();
            }
        }
    }

    @Test
    void A1_largeFramesThatDoNotEndCostABoundedAmount() throws Exception {
        byte[] begun = new byte[6 << 20];
        begun[1] = (byte) 0xF0; // The frame header announces a 15 MiB body.
        List<RawClient> flood = new ArrayList<>();
        try {
            for (int i = 0; i < 12; i++) {
                RawClient client = RawClient.to(plain.node(1));
                flood.add(client);
                try {
                    client.sendBytes(begun);
                } catch (IOException closed) {
                    assertThat(i).as("there is room for some").isGreaterThan(1);
                }
            }
            // The node may still be rejecting the last of the frames.
            await().until(() ->
                    ((PooledByteBufAllocator) Server.ALLOCATOR).metric().usedDirectMemory()
                            < 2 * InboundConnection.UNFINISHED_BYTES);
            try (KvClient client = plain.client(20_000)) {
                client.put("k", "v");
            }
        } finally {
            for (RawClient client : flood) {
                client.close();
            }
        }
    }
}
