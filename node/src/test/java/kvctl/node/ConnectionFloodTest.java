package kvctl.node;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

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
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLEngine;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.node.certs.CertificateGenerator;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.memory.MemoryShare;
import kvctl.node.memory.OpenFileBudget;
import kvctl.protocol.Tls;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that a node's memory use stays bounded under a flood of connections, and that other clients are still served.
 */
@Timeout(600)
@Tag("ci")
class ConnectionFloodTest {
    private static final int CONNECTIONS = 4 * OpenFileBudget.MAX_UNAUTHENTICATED;

    /** The limits of the cluster with TLS, which allow fewer connections than a flood has. */
    private static final OpenFileBudget FILES = new OpenFileBudget(1024);

    @TempDir
    static Path directory;

    private static Path certs;
    private static TestCluster cluster;

    /** A second cluster that does not use TLS. */
    private static TestCluster plainCluster;

    @BeforeAll
    static void start() throws IOException {
        certs = directory.resolve("certs");
        new CertificateGenerator(certs, LocalDateTime.now().minusMinutes(5), 5)
                .createMissingCertificates(Map.of("n1", List.of("127.0.0.1")));
        cluster = new TestCluster(directory, 1, "{ g1: [n1] }", "{ heap: 128m }\nanswer_within: 60s\ntls: " + certs)
                .withOpenFileLimit(FILES.openFileLimit())
                .withClientCredentials(new Credentials("", certs))
                .startAll();
        cluster.awaitLeader(1);
        plainCluster = new TestCluster(directory.resolve("plain"), 1, "{ g1: [n1] }", "{}").startAll();
        plainCluster.awaitLeader(1);
    }

    @AfterAll
    static void stop() {
        cluster.close();
        plainCluster.close();
    }

    private static byte[] createTlsClientHello() throws IOException {
        SSLEngine engine = Tls.ofClient(certs).dialling("127.0.0.1", 1);
        ByteBuffer out = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
        engine.wrap(ByteBuffer.allocate(0), out);
        byte[] hello = new byte[out.flip().remaining()];
        out.get(hello);
        return hello;
    }

    private static long usedHeapBytes() {
        System.gc();
        return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void A1_unauthenticatedFloodUsesBoundedMemoryAndBlocksNoClient(boolean startTls) throws Exception {
        byte[] initialBytes = startTls ? createTlsClientHello() : new byte[0];
        long before = usedHeapBytes();
        List<Socket> flood = new ArrayList<>();
        try {
            for (int i = 0; i < CONNECTIONS; i++) {
                Socket socket = new Socket("127.0.0.1", cluster.node(1).port());
                flood.add(socket);
                socket.getOutputStream().write(initialBytes);
            }
            // Only connections that have sent nothing may use the places of clients.
            int expectedCount = startTls ? FILES.maxUnauthenticated() : FILES.maxConnections();
            await().atMost(Duration.ofSeconds(20))
                    .until(() -> cluster.unauthenticatedConnectionCount(1) == expectedCount);
            // TLS handshakes are still in progress, and their garbage counts as used memory until the next GC.
            await().atMost(Duration.ofSeconds(20)).until(() -> usedHeapBytes() - before < 32 << 20);
            try (KvClient client = cluster.createClient(20_000)) {
                client.put("k", "v");
                assertThat(client.get("k")).isEqualTo("v");
            }
        } finally {
            for (Socket socket : flood) {
                socket.close();
            }
        }
        await().atMost(Duration.ofSeconds(20)).until(() -> cluster.unauthenticatedConnectionCount(1) == 0);
    }

    /**
     * The client must retry after a corrupt TLS handshake, because the same error occurs when the node aborts a
     * handshake to free a slot for other connections.
     */
    @Test
    void A1_clientRetriesAfterCorruptTlsHandshake() throws Exception {
        int port = cluster.node(1).port();
        try (ServerSocket proxy = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            AtomicInteger connections = new AtomicInteger();
            Thread thread = new Thread(() -> {
                while (!proxy.isClosed()) {
                    try {
                        Socket client = proxy.accept();
                        Socket node = new Socket("127.0.0.1", port);
                        boolean isFirst = connections.incrementAndGet() == 1;
                        new Thread(() -> forwardBytes(client, node, false)).start();
                        new Thread(() -> forwardBytes(node, client, isFirst)).start();
                    } catch (IOException e) {
                        return; // The test has finished and closed the server socket.
                    }
                }
            });
            thread.start();
            try (KvClient client = KvClient.builder()
                    .endpoints(List.of("127.0.0.1:" + proxy.getLocalPort()))
                    .credentials(new Credentials("", certs))
                    .requestTimeout(Duration.ofSeconds(20))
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
    private static void forwardBytes(Socket from, Socket to, boolean corrupt) {
        byte[] bytes = new byte[16 << 10];
        try (from;
                to) {
            for (int read = from.getInputStream().read(bytes);
                    read > 0;
                    read = from.getInputStream().read(bytes)) {
                bytes[read - 1] ^= (byte) (corrupt ? 1 : 0);
                to.getOutputStream().write(bytes, 0, read);
            }
        } catch (IOException e) {
            return; // One of the two sockets was closed.
        }
    }

    /** An HTTP or RESP connection counts as unauthenticated until it has sent the head of a request. */
    @Test
    void A1_floodOfPartialRequestsDoesNotBlockCompleteRequests() throws Exception {
        List<RawClient> flood = new ArrayList<>();
        try {
            for (int i = 0; i < CONNECTIONS + 10; i++) {
                flood.add(new RawClient(plainCluster.node(1)));
                flood.get(i).sendBytes((i % 2 == 0 ? "*" : "GET / HTTP/1.1\r\nX:").getBytes(US_ASCII));
            }
            await().atMost(Duration.ofSeconds(20))
                    .until(() -> plainCluster.unauthenticatedConnectionCount(1) == OpenFileBudget.MAX_UNAUTHENTICATED);
            for (String request : List.of("GET /healthz HTTP/1.0\r\n\r\n", "ping\r\nquit\r\n")) {
                try (RawClient other = new RawClient(plainCluster.node(1))) {
                    other.sendBytes(request.getBytes(US_ASCII));
                    assertThat(other.readToEnd()).containsAnyOf(" 200 OK", "+PONG");
                }
            }
        } finally {
            for (RawClient each : flood) {
                each.close();
            }
        }
    }

    @Test
    void A1_largeFirstRedisCommandIsNotEvictedByNewConnections() throws Exception {
        List<RawClient> clients = new ArrayList<>();
        try {
            for (int i = 0; i < OpenFileBudget.MAX_UNAUTHENTICATED + 10; i++) {
                clients.add(new RawClient(plainCluster.node(1)));
                clients.get(i).sendBytes("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$50000\r\nv".getBytes(US_ASCII));
            }
            try (RawClient last = new RawClient(plainCluster.node(1))) {
                last.sendBytes("ping\r\n".getBytes(US_ASCII));
                assertThat(last.readLine()).startsWith("+PONG");
            }
            clients.get(0).sendBytes(("v".repeat(49_999) + "\r\n").getBytes(US_ASCII));
            assertThat(clients.get(0).readLine()).startsWith("+OK");
        } finally {
            for (RawClient each : clients) {
                each.close();
            }
        }
    }

    @Test
    void burstOfClientsMayConnectFirstAndAuthenticateLater() throws Exception {
        List<RawClient> clients = new ArrayList<>();
        try {
            for (int i = 0; i < CONNECTIONS; i++) {
                clients.add(new RawClient(plainCluster.node(1)));
            }
            await().until(() -> plainCluster.unauthenticatedConnectionCount(1) == CONNECTIONS);
            for (RawClient each : clients) {
                each.sendBytes("ping\r\n".getBytes(US_ASCII));
                assertThat(each.readLine()).isEqualTo("+PONG");
            }
        } finally {
            for (RawClient each : clients) {
                each.close();
            }
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$15000\r\nv",
                "PUT /v1/kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 15000\r\n\r\nv"
            })
    void A1_smallRequestsReserveMemoryWhenThereAreManyConnections(String partialRequest) throws Exception {
        MemoryShare requests = plainCluster.memoryBudget(1).share(Share.GATEWAY_REQUESTS);
        await().until(() -> requests.usedBytes() == 0);
        List<RawClient> clients = new ArrayList<>();
        try {
            for (int i = 0; i < 1300; i++) {
                clients.add(new RawClient(plainCluster.node(1)));
                clients.get(i).sendBytes("ping\r\n".getBytes(US_ASCII));
                assertThat(clients.get(i).readLine()).isEqualTo("+PONG");
            }
            clients.add(new RawClient(plainCluster.node(1)));
            clients.get(1300).sendBytes(partialRequest.getBytes(US_ASCII));
            await().until(() -> requests.usedBytes() > 0);
        } finally {
            for (RawClient each : clients) {
                each.close();
            }
        }
    }

    @Test
    void A1_tlsConnectionThatWaitsForMemoryIsChargedForOneRecord() throws Exception {
        MemoryShare readBuffers = cluster.memoryBudget(1).share(Share.READ_BUFFERS);
        byte[] upload = ("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$4000000\r\n" + "v".repeat(40_000)).getBytes(US_ASCII);
        Tls tls = Tls.ofClient(certs);
        int waitingCount = 10;
        List<RawClient> clients = new ArrayList<>();
        try {
            // The memory for large requests holds two of these uploads.
            for (int i = 0; i < 2 + waitingCount; i++) {
                clients.add(new RawClient(cluster.node(1), tls));
                clients.get(i).sendBytes("ping\r\n".getBytes(US_ASCII));
                assertThat(clients.get(i).readLine()).isEqualTo("+PONG");
                clients.get(i).sendBytes(upload);
            }
            await().untilAsserted(() ->
                    assertThat(readBuffers.usedBytes() / waitingCount).isBetween(16L << 10, 21L << 10));
        } finally {
            for (RawClient each : clients) {
                each.close();
            }
        }
        await().atMost(Duration.ofSeconds(20)).until(() -> readBuffers.usedBytes() == 0);
    }

    @Test
    void A1_incompleteLargeFramesUseBoundedMemory() throws Exception {
        byte[] partialFrame = new byte[32 << 10];
        partialFrame[1] = (byte) 0x40; // The frame header announces a 4 MiB body.
        MemoryShare requests = plainCluster.memoryBudget(1).share(Share.REQUESTS);
        List<RawClient> flood = new ArrayList<>();
        try {
            for (int i = 0; i < 12; i++) {
                flood.add(RawClient.connect(plainCluster.node(1)));
                flood.get(i).sendBytes(partialFrame);
            }
            await().until(() -> requests.usedBytes() > 4 << 20);
            try (KvClient client = plainCluster.createClient(20_000)) {
                client.put("k", "v");
            }
            assertThat(requests.peakBytes()).isLessThanOrEqualTo(requests.limitBytes());
        } finally {
            for (RawClient client : flood) {
                client.close();
            }
        }
        await().until(() -> requests.usedBytes() == 0);
    }
}
