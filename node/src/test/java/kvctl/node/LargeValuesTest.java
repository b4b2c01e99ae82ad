package kvctl.node;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static kvctl.node.TestCluster.utf8Bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import kvctl.client.KvClient;
import kvctl.client.Scan;
import kvctl.protocol.Limits;
import kvctl.protocol.Shards;
import kvctl.protocol.Txn;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Tests that a node process with the default heap size can deliver maximum-size values through reads, watches,
 * subscriptions and scans.
 */
@Timeout(600)
@Tag("ci")
class LargeValuesTest {
    private static final int TIMEOUT_MS = 60_000;
    private static final String ACCEPT_JSON = "Accept: application/json\r\n";

    @TempDir
    static Path directory;

    private static int port;
    private static NodeProcess node;
    private static KvClient client;

    private final List<Socket> sockets = new ArrayList<>();

    @BeforeAll
    static void startNode() throws IOException {
        port = TestCluster.findFreePorts(1).get(0);
        String yaml =
                "cluster: test\nshards: 8\nanswer_within: 20s\nnodes:\n  n1: { port: %d }\ngroups: { g1: [n1] }\n";
        Path topology = Files.writeString(directory.resolve("topology.yaml"), yaml.formatted(port));
        node = NodeProcess.start(topology, "n1", directory.resolve("data"));
        client = KvClient.builder()
                .endpoints(List.of("127.0.0.1:" + port))
                .requestTimeout(Duration.ofMillis(TIMEOUT_MS))
                .build();
        client.put("small", "1");
    }

    @AfterAll
    static void stopNode() throws InterruptedException {
        client.close();
        node.kill();
    }

    @AfterEach
    void closeSockets() throws IOException {
        for (Socket socket : sockets) {
            socket.close();
        }
        assertThat(node.isAlive()).as("the node is alive").isTrue();
        await().atMost(Duration.ofMillis(TIMEOUT_MS)).until(() -> unreadResponseBytes() < 64 << 10);
    }

    @Test
    void valueOfNulBytesIsDeliveredAsJsonAndAsWatchEvent() throws IOException {
        assertDeliveredAsJsonAndAsEvent(maxSizeValue(0));
    }

    @ParameterizedTest
    @Tag("ci")
    @ValueSource(ints = {'"', 0xff})
    void quotesAndInvalidUtf8AreDeliveredAsJsonAndAsWatchEvent(int fill) throws IOException {
        assertDeliveredAsJsonAndAsEvent(maxSizeValue(fill));
    }

    private void assertDeliveredAsJsonAndAsEvent(byte[] value) throws IOException {
        BufferedReader events = asReader(openWatch("worst"));
        put("worst", value);

        assertThat(Arrays.equals(readNextEventValue(events), value)).isTrue();
        String[] response = httpGet("/v1/kv/worst", ACCEPT_JSON).split("\r\n\r\n", 2);
        assertThat(response[0]).startsWith("HTTP/1.1 200").contains("Content-Length: " + response[1].length());
        assertThat(Arrays.equals(parseValueFromJson(response[1]), value)).isTrue();
    }

    @Test
    void errorDoesNotEchoALargeRequest() throws IOException {
        String form = "\0".repeat(Limits.MAX_VALUE_BYTES) + "=1";
        InputStream in = sendOnNewConnection("POST /set HTTP/1.0\r\nContent-Type: application/x-www-form-urlencoded\r\n"
                + ACCEPT_JSON + "Content-Length: " + form.length() + "\r\n\r\n" + form);
        String response = new String(in.readAllBytes(), ISO_8859_1);
        assertThat(response.length()).isLessThan(20_000);
        assertThat(response).startsWith("HTTP/1.1 400").contains("There is no parameter");
    }

    @Test
    @Tag("soak")
    void A2_stalledWatchersAreDisconnectedWithoutBlockingOtherClients() throws IOException {
        for (int i = 0; i < 24; i++) {
            openWatch("shared");
        }
        BufferedReader healthy = asReader(openWatch("shared"));
        for (int i = 0; i < 6; i++) {
            byte[] value = maxSizeValue('a' + i);
            put("shared", value);
            assertThat(Arrays.equals(readNextEventValue(healthy), value)).isTrue();
            assertThat(httpGet("/v1/kv/small", "")).startsWith("HTTP/1.1 200");
        }
        // Each of these stalled watchers buffers a different value, so together they exceed the node's memory budget.
        for (int i = 0; i < 5; i++) {
            openWatch("own" + i);
            put("own" + i, maxSizeValue(0));
            assertThat(httpGet("/v1/kv/small", "")).startsWith("HTTP/1.1 200");
        }
        await().atMost(Duration.ofMillis(TIMEOUT_MS))
                .until(() -> Files.readString(node.stdoutFile()).contains("reads its events too slowly"));
        assertThat(unreadResponseBytes()).isLessThan(20 << 20);
        put("shared", utf8Bytes("last"));
        assertThat(readNextEventValue(healthy)).isEqualTo(utf8Bytes("last"));
    }

    @Test
    void A2_stalledClientsAreDisconnectedWhenTheyBlockOtherReads() throws IOException {
        put("unread", maxSizeValue(0));
        for (int i = 0; i < 6; i++) {
            InputStream in = sendOnNewConnection("GET /v1/kv/unread HTTP/1.0\r\n" + ACCEPT_JSON + "\r\n");
            assertThat(readHttpStatusPrefix(in)).isEqualTo(utf8Bytes("HTTP/1.1 200"));
        }
        await().atMost(Duration.ofMillis(TIMEOUT_MS))
                .until(() -> Files.readString(node.stdoutFile()).contains("does not read its responses"));
        assertThat(client.get("small")).isEqualTo("1");
    }

    @Test
    void largeMessageReachesManySubscribersInOrder() throws IOException {
        List<InputStream> subscribers = new ArrayList<>();
        for (int i = 0; i < 12; i++) {
            subscribers.add(sendOnNewConnection("subscribe c\r\n"));
            assertNextBytes(subscribers.get(i), "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n");
        }
        byte[] value = maxSizeValue(0xff);
        client.txn(Txn.of(Txn.Write.publish(utf8Bytes("c"), value)));
        client.txn(Txn.of(Txn.Write.publish(utf8Bytes("c"), utf8Bytes("next"))));

        String head = "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$";
        for (InputStream in : subscribers) {
            assertNextBytes(in, head + value.length + "\r\n");
            assertThat(Arrays.equals(in.readNBytes(value.length), value)).isTrue();
            assertNextBytes(in, "\r\n" + head + "4\r\nnext\r\n");
        }
    }

    @Test
    void burstOfLargeMessagesCountsOnceAgainstMemoryBudget() throws IOException {
        List<InputStream> subscribers = new ArrayList<>();
        for (int i = 0; i < 40; i++) {
            subscribers.add(sendOnNewConnection("subscribe b\r\n"));
            assertNextBytes(subscribers.get(i), "*3\r\n$9\r\nsubscribe\r\n$1\r\nb\r\n:1\r\n");
        }
        String message = "m".repeat(40_000);
        Txn.Write[] burst = new Txn.Write[20];
        Arrays.fill(burst, Txn.Write.publish(utf8Bytes("b"), utf8Bytes(message)));
        client.txn(Txn.of(burst));

        String expected = ("*3\r\n$7\r\nmessage\r\n$1\r\nb\r\n$40000\r\n" + message + "\r\n").repeat(burst.length);
        for (InputStream in : subscribers) {
            assertThat(in.readNBytes(expected.length()).length).isEqualTo(expected.length());
        }
    }

    @Test
    void pipelinedSetsOverwriteValuesThatAreTooLargeForOneTransaction() throws IOException {
        StringBuilder pipeline = new StringBuilder();
        for (int i = 0; i < 4; i++) {
            put("{old}" + i, maxSizeValue(0));
            pipeline.append("set {old}").append(i).append(" new\r\n");
        }
        assertNextBytes(sendOnNewConnection(pipeline.toString()), "+OK\r\n".repeat(4));
        assertThat(client.get("{old}3")).isEqualTo("new");
    }

    @Test
    void idleWatchSurvivesLargeEventsOfAnotherKeyInItsShard() throws IOException {
        BufferedReader idle = asReader(openWatch("%7Bw%7Didle"));
        BufferedReader busy = asReader(openWatch("%7Bw%7Dbusy"));
        for (int i = 0; i < 8; i++) {
            put("{w}busy", maxSizeValue('a'));
            assertThat(readNextEventValue(busy).length).isEqualTo(Limits.MAX_VALUE_BYTES);
        }
        put("{w}idle", utf8Bytes("first"));
        assertThat(readNextEventValue(idle)).isEqualTo(utf8Bytes("first"));
    }

    @Test
    void scanUsesBoundedMemoryAndReturnsEveryKeyInOrder() {
        int shards = client.admin().shardMapAsync().join().shardGroups().length;
        Set<Integer> usedShards = new HashSet<>();
        List<String> keys = new ArrayList<>();
        for (int i = 100; usedShards.size() < 7; i++) {
            if (usedShards.add(Shards.forKey(utf8Bytes("scan:big" + i), shards))) {
                put("scan:big" + i, maxSizeValue(0));
                keys.add("scan:big" + i);
            }
        }
        assertThat(scanKeys("scan:big")).isEqualTo(keys);

        for (int i = 100; i < 120; i++) {
            for (String key : List.of("scan:a" + i, "scan:big" + i + "+", "scan:z" + i)) {
                put(key, utf8Bytes("small"));
                keys.add(key);
            }
        }
        assertThat(scanKeys("scan:")).isEqualTo(keys.stream().sorted().toList());
    }

    private static List<String> scanKeys(String prefix) {
        List<String> keys = new ArrayList<>();
        Scan scan = client.scan(utf8Bytes(prefix), new byte[0], Long.MAX_VALUE);
        for (var rows = scan.next().join(); !rows.isEmpty(); rows = scan.next().join()) {
            assertThat(rows.stream().mapToInt(row -> row.value().length).sum()).isLessThanOrEqualTo(16 << 20);
            rows.forEach(row -> keys.add(new String(row.key(), UTF_8)));
        }
        return keys;
    }

    private static byte[] maxSizeValue(int fill) {
        byte[] value = new byte[Limits.MAX_VALUE_BYTES];
        Arrays.fill(value, (byte) fill);
        return value;
    }

    private static void put(String key, byte[] value) {
        client.txn(Txn.of(Txn.Write.put(utf8Bytes(key), value)));
    }

    /**
     * Sends a request on a new connection and returns the response stream. The connection's small receive buffer forces
     * the node to buffer whatever the test does not read.
     */
    private InputStream sendOnNewConnection(String request) throws IOException {
        Socket socket = new Socket();
        sockets.add(socket);
        socket.setReceiveBufferSize(64 << 10);
        socket.setSoTimeout(TIMEOUT_MS);
        socket.connect(new InetSocketAddress("127.0.0.1", port));
        socket.getOutputStream().write(request.getBytes(ISO_8859_1));
        return socket.getInputStream();
    }

    private String httpGet(String path, String headers) throws IOException {
        try (InputStream in = sendOnNewConnection("GET " + path + " HTTP/1.0\r\n" + headers + "\r\n")) {
            return new String(in.readAllBytes(), ISO_8859_1);
        }
    }

    private long unreadResponseBytes() throws IOException {
        return httpGet("/metrics", "")
                .lines()
                .filter(line -> line.startsWith("kvctl_unread_answer_bytes"))
                .mapToLong(line -> Long.parseLong(line.substring(line.lastIndexOf(' ') + 1)))
                .sum();
    }

    /** Opens a watch and reads up to the end of its first event, {@code begun}. */
    private InputStream openWatch(String key) throws IOException {
        InputStream in = sendOnNewConnection("GET /v1/watch?key=" + key + " HTTP/1.0\r\n\r\n");
        assertNextBytes(in, "HTTP/1.1 200");
        for (int next = in.read(); next != '}'; next = in.read()) {
            assertThat(next).isNotNegative();
        }
        return in;
    }

    private static byte[] readHttpStatusPrefix(InputStream response) {
        try {
            return response.readNBytes("HTTP/1.1 200".length());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void assertNextBytes(InputStream in, String text) throws IOException {
        assertThat(new String(in.readNBytes(text.length()), ISO_8859_1)).isEqualTo(text);
    }

    private static BufferedReader asReader(InputStream in) {
        return new BufferedReader(new InputStreamReader(in, UTF_8));
    }

    private static byte[] readNextEventValue(BufferedReader events) throws IOException {
        String data = events.lines()
                .filter(line -> line.startsWith("data: "))
                .findFirst()
                .orElseThrow(() -> new AssertionError("the stream has ended"));
        return parseValueFromJson(data.substring("data: ".length()));
    }

    private static byte[] parseValueFromJson(String json) throws IOException {
        JsonNode fields = new ObjectMapper().readTree(json);
        assertThat(fields.has("version")).isTrue();
        return fields.has("value")
                ? utf8Bytes(fields.get("value").stringValue())
                : fields.get("value_base64").binaryValue();
    }
}
