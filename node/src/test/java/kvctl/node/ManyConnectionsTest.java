package kvctl.node;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.node.certs.CertificateGenerator;
import kvctl.node.memory.OpenFileBudget;
import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Tls;
import kvctl.storage.common.OpenFileLimit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests that a node process with the default heap holds 10,000 connections, and that a connection holds no more heap
 * after a full garbage collection than it is charged for.
 */
@Timeout(600)
@Tag("soak")
class ManyConnectionsTest {
    private static final int CONNECTIONS = 10_000;
    private static final String HEADERS = " HTTP/1.1\r\nHost: localhost\r\nUser-Agent: test\r\nAccept: */*\r\n\r\n";

    private enum ClientKind {
        NATIVE,
        RESP,
        HTTP,
        HTTP_WATCH
    }

    @TempDir
    Path directory;

    private final IdleHttpConnections idleHttp = new IdleHttpConnections();
    private final List<RawClient> connections = new ArrayList<>();
    private Topology.Node address;
    private NodeProcess node;
    private KvClient client;

    /** Supplies the TLS context of a connection. A context that was used before resumes its session. */
    private Callable<Tls> tls = () -> null;

    private void startNode(String settings, Credentials credentials) throws IOException {
        int port = TestCluster.findFreePorts(1).get(0);
        String yaml = "cluster: test\nanswer_within: 20s\nnodes:\n  n1: { port: %d }\ngroups: { g1: [n1] }\n%s"
                .formatted(port, settings);
        address = Topology.parse("test.yaml", yaml).node(1);
        Path topology = Files.writeString(directory.resolve("t.yaml"), yaml);
        // By default a full collection leaves some dead objects in place, which a histogram would count.
        node = NodeProcess.start(List.of("-XX:MarkSweepDeadRatio=0"), topology, "n1", directory.resolve("data"));
        client = KvClient.builder()
                .endpoints(List.of(address.address()))
                .credentials(credentials)
                .requestTimeout(Duration.ofSeconds(60))
                .build();
        client.put("k", "v");
    }

    @AfterEach
    void stopNode() throws Exception {
        if (node != null) {
            client.close();
            node.kill();
        }
        for (RawClient each : connections) {
            each.close();
        }
    }

    @Test
    void A1_defaultHeapHoldsTenThousandConnectionsOfWhichHalfAreWatches() throws Exception {
        assumeTrue(new OpenFileBudget(OpenFileLimit.ofProcess()).maxConnections() > CONNECTIONS + 100);
        startNode("", Credentials.NONE);

        for (ClientKind kind : List.of(ClientKind.NATIVE, ClientKind.RESP, ClientKind.HTTP)) {
            assertChargeCoversHeap(kind, CONNECTIONS / 6 + 1);
        }
        assertChargeCoversHeap(ClientKind.HTTP_WATCH, CONNECTIONS / 2);

        assertThat(connections).hasSizeGreaterThan(CONNECTIONS);
        RawClient watch = connections.get(connections.size() - 1);
        client.put("k" + (connections.size() - 1), "changed");
        readUntil(watch, "event: put");
        assertThat(connections.get(0).call(new Request.GetStatus())).isInstanceOf(Response.StatusReply.class);
    }

    @ParameterizedTest
    @CsvSource({"false, false, HTTP", "false, true, RESP", "true, true, NATIVE"})
    void A1_tlsConnectionsHoldNoMoreThanTheyAreChargedFor(boolean hasCertificate, boolean resumes, ClientKind kind)
            throws Exception {
        Path certs = directory.resolve("certs");
        new CertificateGenerator(certs, LocalDateTime.now().minusMinutes(5), 5)
                .createMissingCertificates(Map.of("n1", List.of("127.0.0.1"), Tls.CLIENT, List.of()));
        if (!hasCertificate) {
            Files.delete(certs.resolve(Tls.CLIENT + ".pem"));
        }
        startNode("tls: " + certs, new Credentials("", certs));
        Tls sharedContext = Tls.ofClient(certs);
        tls = () -> resumes ? sharedContext : Tls.ofClient(certs);

        assertChargeCoversHeap(kind, 400);
    }

    private void assertChargeCoversHeap(ClientKind kind, int count) throws Exception {
        int warmUpCount = 20; // The first connections also load classes and fill buffer pools.
        open(kind, warmUpCount);
        long heapBefore = node.liveHeapBytes();
        long chargedBefore = chargedBytes();
        open(kind, count - warmUpCount);
        long heap = (node.liveHeapBytes() - heapBefore) / (count - warmUpCount);
        long charged = (chargedBytes() - chargedBefore) / (count - warmUpCount);
        System.out.printf("%s: %d bytes held, %d charged%n", kind, heap, charged);
        assertThat(heap).as("heap of one %s connection", kind).isBetween(charged / 3, charged);
    }

    private void open(ClientKind kind, int count) throws Exception {
        for (int i = 0; i < count; i++) {
            RawClient connection = new RawClient(address, tls.call());
            String key = "k" + connections.size();
            connections.add(connection);
            switch (kind) {
                case NATIVE -> {
                    connection.sendFrame(Hello.ofClient("", "test"));
                    assertThat(connection.receiveFrame()).isInstanceOf(HelloReply.Accepted.class);
                    assertThat(connection.call(new Request.GetStatus())).isInstanceOf(Response.StatusReply.class);
                }
                case RESP -> sendAndReadUntil(connection, "get k\r\n", "v");
                case HTTP -> {
                    sendAndReadUntil(connection, "GET /v1/kv/k" + HEADERS, "HTTP/1.1 200");
                    idleHttp.add(connection);
                }
                case HTTP_WATCH -> sendAndReadUntil(connection, "GET /v1/watch?key=" + key + HEADERS, "event: begun");
            }
        }
    }

    private static void sendAndReadUntil(RawClient connection, String request, String linePrefix) throws IOException {
        connection.sendBytes(request.getBytes(US_ASCII));
        readUntil(connection, linePrefix);
    }

    private static void readUntil(RawClient connection, String linePrefix) throws IOException {
        for (String line = connection.readLine(); !line.startsWith(linePrefix); line = connection.readLine()) {
            assertThat(line.startsWith("-ERR") || line.startsWith("HTTP/1.1 5"))
                    .as(line)
                    .isFalse();
        }
    }

    /** Returns the use of the shares that connections and their watches are charged to. */
    private long chargedBytes() {
        return client.admin().memoryUsageAsync(1, Duration.ofSeconds(60)).join().stream()
                .filter(each ->
                        each.share().equals("connections") || each.share().equals("watches"))
                .mapToLong(each -> each.usedBytes())
                .sum();
    }
}
