package kvctl.node;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import kvctl.node.gateway.ConnectionRegistry;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.memory.MemoryShare;
import kvctl.node.memory.OpenFileBudget;
import kvctl.protocol.Frame;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests how a node treats its clients at its limits on connections, which a low limit on open files makes small. */
@Timeout(120)
@Tag("ci")
class ConnectionLimitTest {
    private static final OpenFileBudget FILES = new OpenFileBudget(200);
    private static final String OPEN_FILES_MESSAGE = "n1 has reached its limit of 67 connections, because it may open"
            + " only 200 files: raise 'ulimit -n', or LimitNOFILE for systemd.";

    @TempDir
    static Path directory;

    private static TestCluster cluster;

    private final List<RawClient> clients = new ArrayList<>();

    @BeforeAll
    static void start() throws IOException {
        cluster = new TestCluster(directory, 1, "{ g1: [n1] }", "{}")
                .withOpenFileLimit(FILES.openFileLimit())
                .startAll();
        cluster.awaitLeader(1);
        awaitNoConnections();
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    @AfterEach
    void closeClients() throws IOException {
        for (RawClient each : clients) {
            each.close();
        }
        awaitNoConnections();
    }

    private static void awaitNoConnections() {
        await().until(() ->
                share(Share.CONNECTIONS).usedBytes() + share(Share.READ_BUFFERS).usedBytes() == 0);
    }

    private static MemoryShare share(Share share) {
        return cluster.memoryBudget(1).share(share);
    }

    private RawClient send(String text) throws IOException {
        RawClient client = new RawClient(cluster.node(1));
        clients.add(client);
        client.sendBytes(text.getBytes(US_ASCII));
        return client;
    }

    private RawClient get(String path, String headers) throws IOException {
        return send("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n" + headers + "\r\n");
    }

    /** Sends a hello on a new connection, which becomes the last of {@link #clients}, and returns the reply. */
    private Frame sendHello(Hello hello) throws IOException, ProtocolException {
        RawClient client = send("");
        client.sendFrame(hello);
        return client.receiveFrame();
    }

    private void fillNode() throws IOException, ProtocolException {
        for (int i = 0; i < FILES.maxConnections(); i++) {
            switch (i % 3) {
                case 0 -> assertThat(sendHello(Hello.ofClient("", "app"))).isInstanceOf(HelloReply.Accepted.class);
                case 1 -> assertThat(send("ping\r\n").readLine()).isEqualTo("+PONG");
                default -> assertThat(get("/v1/config", "").readLine()).isEqualTo("HTTP/1.1 200 OK");
            }
        }
    }

    @Test
    void A1_protocolsShareOneLimitThatEachRefusalNames() throws Exception {
        fillNode();

        assertThat(sendHello(Hello.ofClient("", "app")))
                .isEqualTo(new HelloReply.Refused(HelloReply.Code.BUSY, OPEN_FILES_MESSAGE));
        assertThat(send("ping\r\n").readToEnd())
                .isEqualTo("-ERR max number of clients reached: " + OPEN_FILES_MESSAGE + "\r\n");
        assertThat(get("/v1/kv/k", "").readToEnd()).startsWith("HTTP/1.1 503").contains(OPEN_FILES_MESSAGE);

        clients.get(0).close();
        await().until(() -> send("ping\r\n").readLine().equals("+PONG"));
    }

    /** A client must not be able to use this exemption for any other request. */
    @Test
    void A1_fullNodeAnswersOneMonitoringRequestPerConnection() throws Exception {
        fillNode();

        for (String path : List.of("/healthz", "/readyz?verbose", "/v1/status", "/v1/config", "/metrics")) {
            String pipelined = "\r\nGET /v1/kv/k HTTP/1.1\r\nHost: localhost\r\n";
            assertThat(get(path, pipelined).readToEnd())
                    .startsWith("HTTP/1.1 200 OK")
                    .containsOnlyOnce("HTTP/1.1");
        }
        assertThat(get("/metrics", "").readToEnd()).contains("\nkvctl_connections_limit 67\n");
    }

    @Test
    void A1_fullNodeServesTheCliAndOtherGatewaysFromABoundedReserve() throws Exception {
        fillNode();
        assertThat(sendHello(Hello.ofClient("", "n1").placedAt(1))).isInstanceOf(HelloReply.Accepted.class);
        RawClient oldest = clients.get(clients.size() - 1);

        for (int i = 0; i < FILES.maxReserved(); i++) {
            assertThat(sendHello(Hello.ofClient("", i % 2 == 0 ? "kvctl" : "kvctl cluster")))
                    .isInstanceOf(HelloReply.Accepted.class);
            assertThat(clients.get(clients.size() - 1).call(new Request.GetStatus()))
                    .isInstanceOf(Response.StatusReply.class);
        }
        assertThat(oldest.readToEnd()).isEmpty();
    }

    @Test
    void A3_fullNodeAcceptsItsPeers(@TempDir Path otherDirectory) throws Exception {
        try (TestCluster pair = new TestCluster(otherDirectory, 2, "{ g1: [n1, n2] }", "{}")) {
            pair.start(1);
            MemoryShare connections = pair.memoryBudget(1).share(Share.CONNECTIONS);
            connections.add(connections.limitBytes());
            try (RawClient peer = new RawClient(pair.node(1))) {
                peer.sendFrame(Hello.ofPeer("test", 2, "n2", 1));
                assertThat(peer.receiveFrame()).isInstanceOf(HelloReply.Accepted.class);
            }
        }
    }

    @Test
    void A1_httpWatchesAreLimitedByTheMemoryForConnections() throws Exception {
        for (int i = 0; i < 40; i++) {
            assertThat(get("/v1/watch?key=k", "").readLine()).isEqualTo("HTTP/1.1 200 OK");
        }
        MemoryShare connections = share(Share.CONNECTIONS);
        long bytesPerWatch = connections.usedBytes() / 40;
        long otherBytes = connections.limitBytes() - connections.usedBytes() - bytesPerWatch + 1;
        connections.add(otherBytes);
        try {
            assertThat(get("/v1/watch?key=k", "").readToEnd())
                    .startsWith("HTTP/1.1 503")
                    .contains("n1 has reached its memory limit for connections, which allows at most 67: raise 'heap'");
            assertThat(get("/v1/watch?key=k", "Accept: text/event-stream\r\n").readToEnd())
                    .startsWith("HTTP/1.1 200")
                    .contains("content-type: text/event-stream", "\r\n\r\nretry: 1000\n: n1 has reached its memory");
            assertThat(get("/v1/kv/" + "k".repeat(1000), "X: " + "x".repeat(4000) + "\r\n")
                            .readToEnd())
                    .as("a long head")
                    .startsWith("HTTP/1.1 503");
            assertThat(get("/v1/kv/k", "").readLine()).isEqualTo("HTTP/1.1 404 Not Found");
        } finally {
            connections.add(-otherBytes);
        }
    }

    @Test
    void statusStreamsHaveAFixedLimit() throws Exception {
        for (int i = 0; i < ConnectionRegistry.MAX_STATUS_STREAMS; i++) {
            assertThat(get("/v1/events", "").readLine()).isEqualTo("HTTP/1.1 200 OK");
        }

        assertThat(get("/v1/events", "").readLine()).startsWith("HTTP/1.1 503");
        assertThat(get("/v1/events", "Accept: text/event-stream\r\n").readToEnd())
                .startsWith("HTTP/1.1 200")
                .endsWith("retry: 1000\n: n1 has reached its fixed limit of 32 clients of /v1/events.\n");
    }

    @Test
    void A1_connectionIsClosedIfItsIncompleteRequestExceedsTheReadBuffers() throws Exception {
        MemoryShare readBuffers = share(Share.READ_BUFFERS);
        readBuffers.add(readBuffers.limitBytes());
        try {
            for (String partial : List.of("\0\0\1\0", "*1\r\n$4", "GET /" + "k".repeat(100))) {
                assertThat(send(partial).readToEnd()).isEmpty();
            }
            assertThat(send("ping\r\n").readLine()).isEqualTo("+PONG");
        } finally {
            readBuffers.add(-readBuffers.limitBytes());
        }
    }
}
