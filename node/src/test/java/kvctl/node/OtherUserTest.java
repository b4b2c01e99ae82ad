package kvctl.node;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.node.auth.LocalUserGuard;
import kvctl.node.http.RouteSamples;
import kvctl.node.memory.OpenFileBudget;
import kvctl.node.topology.NodeFiles;
import kvctl.platform.SocketOwners;
import kvctl.platform.SocketOwners.Owner;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.RefusalText;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;

/** Sends requests in every protocol as a user of the machine who does not own the node. */
@Timeout(300)
@Tag("ci")
final class OtherUserTest {
    private static final List<String> OPEN_PATHS =
            List.of("/healthz", "/readyz", "/metrics", "/v1/status", "/v1/config");
    private static final String TOKEN = "sesame";
    private static final String SECRET = "hunter2";

    @TempDir
    Path directory;

    private TestCluster cluster;
    private KvClient owner;

    @BeforeAll
    static void requireRoot() {
        assumeTrue(System.getProperty("user.name").equals("root"), "only root can act as another user");
    }

    @AfterEach
    void stop() {
        owner.close();
        cluster.close();
    }

    private void start(boolean hasAdminToken, String settings) throws IOException {
        Files.writeString(directory.resolve(NodeFiles.ADMIN_TOKEN_FILE), TOKEN);
        String tokens = hasAdminToken ? "\ntokens: " + directory : "";
        cluster = new TestCluster(directory, 1, "{ g1: [n1] }", "{ faults: true }" + tokens + settings).startAll();
        owner = cluster.createClient(30_000);
        owner.put("k", SECRET);
        owner.put(SECRET, "1");
    }

    /** Sends bytes as the user nobody, and returns what the node sends until it closes the connection. */
    private String exchange(byte[] request) throws IOException {
        return runAsNobody("exec 3<>" + device() + "; cat >&3; timeout 30 cat <&3", request);
    }

    private String device() {
        return "/dev/tcp/127.0.0.1/" + cluster.node(1).port();
    }

    private static String runAsNobody(String script, byte[] request) throws IOException {
        Process process = new ProcessBuilder(
                        "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "bash", "-c", script)
                .directory(Path.of("/").toFile())
                .redirectErrorStream(true)
                .start();
        try (OutputStream in = process.getOutputStream()) {
            in.write(request);
        }
        return new String(process.getInputStream().readAllBytes(), ISO_8859_1);
    }

    private String http(String methodAndUri, String headers) throws IOException {
        return exchange((methodAndUri + " HTTP/1.0\r\n" + headers + "\r\n").getBytes(ISO_8859_1));
    }

    private String redis(String... commands) throws IOException {
        return exchange((String.join("\r\n", commands) + "\r\nQUIT\r\n").getBytes(ISO_8859_1));
    }

    @Test
    void handshakeIsRefusedWithACodeOfItsOwn() throws Exception {
        start(false, "");
        BytesWriter hello = new BytesWriter();
        FrameCodec.write(hello, Hello.ofClient("", "c"));
        byte[] bytes = exchange(hello.toBytes()).getBytes(ISO_8859_1);
        HelloReply.Refused refusal = (HelloReply.Refused)
                FrameCodec.read(bytes, FrameCodec.HEADER_BYTES, bytes.length - FrameCodec.HEADER_BYTES);
        assertThat(refusal.code()).isEqualTo(HelloReply.Code.OTHER_USER);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void otherUserReachesOnlyHealthChecksAndMetrics(boolean hasAdminToken) throws Exception {
        start(hasAdminToken, "");
        for (String request : Stream.concat(RouteSamples.READS.stream(), RouteSamples.WRITES.stream())
                .toList()) {
            boolean isOpen = OPEN_PATHS.stream().anyMatch(request::endsWith);
            for (String headers : isOpen ? List.of("") : List.of("", "Authorization: Bearer guess\r\n")) {
                assertThat(http(request, headers))
                        .as(request)
                        .startsWith(isOpen ? "HTTP/1.1 200" : "HTTP/1.1 401")
                        .doesNotContain(SECRET);
            }
        }
        assertThat(http("GET /v1/kv/k", "")).contains(RefusalText.OTHER_USER, "allow_other_users");
        assertThat(redis("GET k", "AUTH guess", "AUTH default guess", "HELLO 3", "RESET", "SET k 2", "GET k"))
                .contains(RefusalText.OTHER_USER)
                .doesNotContain(SECRET);
        for (Hello hello : List.of(Hello.ofClient("", "kvctl"), Hello.ofPeer("test", 2, "n2", 1))) {
            for (String token : List.of("", "guess")) {
                BytesWriter frame = new BytesWriter();
                FrameCodec.write(frame, hello.withToken(token));
                assertThat(exchange(frame.toBytes())).contains(RefusalText.OTHER_USER);
            }
        }
        assertThat(owner.get("k")).isEqualTo(SECRET);
    }

    @Test
    void otherUserWhoClosesAtOnceWritesNothing() throws Exception {
        start(false, "");
        String writes = "for i in {1..50}; do printf 'SET k %s\\r\\n' $i >" + device() + "; done";
        assertThat(runAsNobody(writes, new byte[0])).isEmpty();
        // The node has read the earlier connections when it answers this one.
        assertThat(redis("GET k")).contains(RefusalText.OTHER_USER);
        owner.put("barrier", "1");
        assertThat(owner.get("k")).isEqualTo(SECRET);
    }

    @Test
    void socketThatIsBoundToTheLoopbackDeviceHasAnOwner() throws Exception {
        start(false, "");
        String get = "curl -sS --noproxy '*' --interface lo http://"
                + cluster.node(1).address() + "/v1/kv/k";
        assertThat(runAsNobody(get, new byte[0])).contains(RefusalText.OTHER_USER);
        Process asOwner = new ProcessBuilder("bash", "-c", get).start();
        assertThat(asOwner.getInputStream()).hasContent(SECRET);
    }

    /** The first client is accepted at once. The others wait in the backlog until the kernel has forgotten them. */
    @ParameterizedTest
    @ValueSource(strings = {"SET late 1\r\n", "PUT /v1/kv/late HTTP/1.0\r\nContent-Length: 1\r\n\r\n1"})
    void ownerWhoClosesAtOnceIsServedByABusyNodeOrElseLogged(String lateWrite) throws Exception {
        start(false, "");
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.list = new CopyOnWriteArrayList<>();
        Logger log = (Logger) LoggerFactory.getLogger(LocalUserGuard.class);
        lines.start();
        log.addAppender(lines);
        CompletableFuture<Void> released = new CompletableFuture<>();
        try (SocketOwners owners = SocketOwners.open()) {
            cluster.networkThreads(1).clients().execute(released::join);
            Socket early = connectAndAwaitAccept(owners);
            connectAndAwaitAccept(owners).close(); // The node has now looked up the first connection.
            writeAndAwaitUnknownOwner(owners, early, "SET early 1\r\n");
            for (int i = 0; i < OpenFileBudget.MAX_UNAUTHENTICATED + 32; i++) {
                connect().close();
            }
            writeAndAwaitUnknownOwner(owners, connect(), lateWrite);
            released.complete(null);

            await().until(() -> "1".equals(owner.get("early")) && !lines.list.isEmpty());
            assertThat(lines.list.getFirst().getFormattedMessage())
                    .startsWith("request refused: the node cannot tell which user opened this connection");
            assertThat(owner.get("late")).isNull();
        } finally {
            released.complete(null);
            log.detachAppender(lines);
        }
    }

    private Socket connect() throws IOException {
        return new Socket(InetAddress.getLoopbackAddress(), cluster.node(1).port());
    }

    private Socket connectAndAwaitAccept(SocketOwners owners) throws IOException {
        Socket socket = connect();
        InetSocketAddress client = (InetSocketAddress) socket.getLocalSocketAddress();
        InetSocketAddress server = (InetSocketAddress) socket.getRemoteSocketAddress();
        // The node's end has no owner while it is in the backlog.
        await().until(() -> owners.findOwner(server, client) != Owner.UNKNOWN);
        return socket;
    }

    private static void writeAndAwaitUnknownOwner(SocketOwners owners, Socket socket, String request)
            throws IOException {
        InetSocketAddress client = (InetSocketAddress) socket.getLocalSocketAddress();
        InetSocketAddress server = (InetSocketAddress) socket.getRemoteSocketAddress();
        try (socket) {
            socket.getOutputStream().write(request.getBytes(ISO_8859_1));
        }
        await().until(() -> owners.findOwner(client, server) == Owner.UNKNOWN);
    }

    @Test
    void tokenAdmitsOtherUser() throws Exception {
        start(true, "");
        assertThat(http("GET /v1/kv/k", "Authorization: Bearer " + TOKEN + "\r\n"))
                .endsWith(SECRET);
        assertThat(redis("AUTH " + TOKEN, "GET k")).contains(SECRET);
    }

    @Test
    void topologyAdmitsOtherUser() throws Exception {
        start(true, "\nallow_other_users: true");
        assertThat(http("GET /v1/kv/k", "")).endsWith(SECRET);
        assertThat(redis("GET k")).contains(SECRET);
    }
}
