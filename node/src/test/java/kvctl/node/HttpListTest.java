package kvctl.node;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import kvctl.client.KvClient;
import kvctl.client.Scan;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.memory.MemoryShare;
import kvctl.protocol.Freshness;
import kvctl.protocol.Limits;
import kvctl.protocol.Response;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** Tests {@code /v1/keys} on n1. Group g1 is on n1, and group g2 is on n2. */
@Tag("ci")
final class HttpListTest {
    private static final String GROUPS = "{ g1: [n1], g2: [n2] }";
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final HttpClient HTTP =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    @TempDir
    static Path directory;

    private static TestCluster cluster;
    private static KvClient client;

    @BeforeAll
    static void start() throws IOException {
        cluster = new TestCluster(directory, 2, GROUPS, TestCluster.STABLE_LEADER_SETTINGS).startAll();
        client = cluster.createClient(60_000);
    }

    @AfterAll
    static void stop() {
        client.close();
        cluster.close();
    }

    private static HttpRequest.Builder listRequest(TestCluster target, String query) {
        return HttpRequest.newBuilder(URI.create("http://" + target.node(1).address() + "/v1/keys?" + query));
    }

    private static List<JsonNode> listPages(TestCluster target, String query) throws IOException, InterruptedException {
        List<JsonNode> pages = new ArrayList<>();
        String cursor = "";
        do {
            HttpResponse<byte[]> response = HttpRetries.sendWithRetry(
                    HTTP, listRequest(target, query + "&cursor=" + cursor).build(), BodyHandlers.ofByteArray());
            assertThat(response.statusCode()).isEqualTo(200);
            JsonNode page = JSON.readTree(response.body());
            assertThat(page.has("position"))
                    .as("only the first page has a position")
                    .isEqualTo(pages.isEmpty());
            pages.add(page);
            cursor = page.path("next_cursor").asString();
        } while (!cursor.isEmpty());
        return pages;
    }

    private static List<JsonNode> itemsOf(List<JsonNode> pages) {
        return pages.stream().flatMap(page -> page.get("items").valueStream()).toList();
    }

    private static byte[] bytesOf(JsonNode item, String field) throws IOException {
        return item.has(field)
                ? item.get(field).asString().getBytes(UTF_8)
                : item.get(field + "_base64").binaryValue();
    }

    private static void assertItemsEqual(Map<byte[], byte[]> expected, List<JsonNode> items) throws IOException {
        assertThat(items).hasSize(expected.size());
        int index = 0;
        for (Map.Entry<byte[], byte[]> entry : expected.entrySet()) {
            assertThat(bytesOf(items.get(index), "key")).isEqualTo(entry.getKey());
            assertThat(Arrays.mismatch(bytesOf(items.get(index++), "value"), entry.getValue()))
                    .isEqualTo(-1);
        }
    }

    /** Generates bytes that often need escaping, and are sometimes not UTF-8. */
    private static byte[] randomBytes(SplittableRandom random, String prefix) {
        List<String> pieces = List.of("a", "b", "\0", "\n", "\"", "\\", "%", "+", "\u00c3\u00a9", "\u00ff");
        StringBuilder text = new StringBuilder(prefix);
        random.ints(random.nextInt(5), 0, pieces.size()).forEach(each -> text.append(pieces.get(each)));
        return text.toString().getBytes(ISO_8859_1);
    }

    @ParameterizedTest
    @ValueSource(strings = {"text/", "\u00ff\0+ &", "{tag}"})
    void pagesOfAnySizeContainAllKeysOfThePrefixInOrder(String prefix) throws Exception {
        SplittableRandom random = new SplittableRandom(prefix.hashCode());
        Map<byte[], byte[]> expected = new TreeMap<>(Arrays::compareUnsigned);
        expected.put(
                (prefix + "\u00ff".repeat(Limits.MAX_KEY_BYTES - prefix.length())).getBytes(ISO_8859_1), new byte[1]);
        while (expected.size() < 40) {
            expected.put(randomBytes(random, prefix), randomBytes(random, ""));
        }
        expected.forEach(client::put);
        client.put(prefix.substring(0, prefix.length() - 1).getBytes(ISO_8859_1), new byte[1]);
        String query = "prefix=" + HexFormat.of().withPrefix("%").formatHex(prefix.getBytes(ISO_8859_1));

        for (int limit : List.of(1, 7, 40, 1000)) {
            List<JsonNode> pages = listPages(cluster, query + "&limit=" + limit);
            assertItemsEqual(expected, itemsOf(pages));
            assertThat(pages).hasSize((expected.size() + limit - 1) / limit);
        }
    }

    @ParameterizedTest
    @EnumSource(Freshness.Level.class)
    void scansAndListsAreCompleteAndListsMergeShardsWithEveryDefaultLevel(
            Freshness.Level level, @TempDir Path otherDirectory) throws Exception {
        String settings = TestCluster.STABLE_LEADER_SETTINGS + "\nanswer_within: 60s\nread: "
                + level.name().toLowerCase(Locale.ROOT);
        try (TestCluster single = new TestCluster(otherDirectory, 1, "{ g1: [n1] }", settings).startAll();
                KvClient writer = single.createClient(60_000)) {
            SplittableRandom random = new SplittableRandom(1);
            Map<byte[], byte[]> expected = new TreeMap<>(Arrays::compareUnsigned);
            while (expected.size() < 40) {
                expected.put(randomBytes(random, "k"), randomBytes(random, ""));
            }
            expected.forEach(writer::put);
            assertItemsEqual(expected, itemsOf(listPages(single, "limit=10")));
            String metrics = HttpRetries.sendForStatusAndBody(
                    HTTP,
                    HttpRequest.newBuilder(URI.create("http://" + single.node(1).address() + "/metrics")));
            assertThat(metrics.lines()
                            .filter(line -> line.startsWith("kvctl_requests_total{kind=\"scan\""))
                            .mapToLong(line -> Long.parseLong(line.substring(line.lastIndexOf(' ') + 1)))
                            .sum())
                    .as("scans for four pages")
                    .isBetween(4L, 16L);
            List<byte[]> scanned = new ArrayList<>();
            Scan scan = writer.scan(new byte[0], new byte[0], Long.MAX_VALUE);
            for (List<Response.Row> rows = scan.next().join();
                    !rows.isEmpty();
                    rows = scan.next().join()) {
                rows.forEach(row -> scanned.add(row.key()));
            }
            assertThat(scanned).containsExactlyElementsOf(expected.keySet());
        }
    }

    @Test
    void itemsHaveVersionsAndTtlsUnlessOnlyKeysAreRequested() throws Exception {
        long version = client.put("meta/lasting", "1").version();
        client.put("meta/short", "2", Duration.ofHours(1));

        List<JsonNode> items = itemsOf(listPages(cluster, "prefix=meta/"));

        assertThat(items.get(0)).hasToString("{\"key\":\"meta/lasting\",\"value\":\"1\",\"version\":" + version + "}");
        assertThat(items.get(1).get("ttl_ms").asLong()).isBetween(3_000_000L, 3_600_000L);
        for (String option : List.of("keys-only", "keys-only=true", "keys-only=True")) {
            assertThat(itemsOf(listPages(cluster, "prefix=meta/&" + option)))
                    .hasToString("[{\"key\":\"meta/lasting\"}, {\"key\":\"meta/short\"}]");
        }
        assertThat(itemsOf(listPages(cluster, "prefix=nothing"))).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            limit=0              | limit must be a number from 1 to 1000, not '0'.
            limit=1001           | limit must be a number from 1 to 1000, not '1001'.
            limit=99999999999    | limit must be a number from 1 to 1000
            keys-only=maybe      | keys-only must be true or false
            cursor=*             | The cursor is not valid for this prefix.
            prefix=b&cursor=YTI  | The cursor is not valid for this prefix.
            key=a                | There is no parameter 'key'; use prefix, cursor, limit, keys-only.
            """)
    void invalidParameterIsRejectedWithReason(String query, String reason) throws Exception {
        assertThat(HttpRetries.sendForStatusAndBody(HTTP, listRequest(cluster, query)))
                .startsWith("400 " + reason);
    }

    @Test
    @Tag("soak")
    void A1_largeValuesStayWithinTheBudgetWhileClientsStall(@TempDir Path otherDirectory) throws Exception {
        Map<byte[], byte[]> expected = new TreeMap<>(Arrays::compareUnsigned);
        for (int i = 0; i < 12; i++) {
            // Each zero byte takes six bytes in JSON.
            expected.put(TestCluster.utf8Bytes("large/" + i), new byte[i % 2 == 0 ? Limits.MAX_VALUE_BYTES : 700_000]);
        }
        String settings = TestCluster.STABLE_LEADER_SETTINGS + "\nanswer_within: 60s";
        try (TestCluster loaded = new TestCluster(otherDirectory, 2, GROUPS, settings).startAll();
                KvClient writer = loaded.createClient(60_000)) {
            expected.forEach(writer::put);
            List<RawClient> stalled = new ArrayList<>();
            for (int i = 0; i < 20; i++) {
                stalled.add(new RawClient(loaded.node(1)));
                stalled.get(i).sendBytes(TestCluster.utf8Bytes("GET /v1/keys HTTP/1.0\r\n\r\n"));
            }
            MemoryBudget budget = loaded.memoryBudget(1);
            await().atMost(Duration.ofMinutes(1))
                    .until(() -> budget.share(Share.RESPONSES).peakBytes() > 16 << 20);
            // Some of these clients are still waiting for memory.
            for (RawClient each : stalled) {
                each.close();
            }
            List<JsonNode> pages = listPages(loaded, "prefix=large/");

            assertItemsEqual(expected, itemsOf(pages));
            for (JsonNode page : pages) {
                assertThat(String.join("", page.findValuesAsString("value")).length())
                        .isLessThan(MemoryBudget.MAX_MESSAGE_BYTES);
            }
            for (MemoryShare share : List.of(budget.share(Share.GATEWAY_REQUESTS), budget.share(Share.RESPONSES))) {
                await().atMost(Duration.ofMinutes(1)).until(() -> share.usedBytes() == 0);
                assertThat(share.peakBytes()).isBetween(8L << 20, share.limitBytes());
            }
        }
    }

    @Test
    void A1_listsThatWaitForAnUnavailableGroupLeaveMemoryForLargeWrites(@TempDir Path otherDirectory) throws Exception {
        String settings = TestCluster.STABLE_LEADER_SETTINGS + "\nanswer_within: 60s";
        List<RawClient> waiting = new ArrayList<>();
        try (TestCluster broken = new TestCluster(otherDirectory, 2, GROUPS, settings).startAll()) {
            broken.awaitLeader(1);
            broken.stop(2);
            for (int i = 0; i < 8; i++) {
                waiting.add(new RawClient(broken.node(1)));
                waiting.get(i).sendBytes(TestCluster.utf8Bytes("GET /v1/keys HTTP/1.0\r\n\r\n"));
            }
            // This hash tag belongs to g1.
            for (int i = 0; i < 5; i++) {
                assertThat(HttpRetries.sendForStatusAndBody(
                                HTTP, listRequest(broken, "prefix=%7Bb%7D").timeout(Duration.ofSeconds(12))))
                        .startsWith("200 ");
            }

            // The key belongs to g1.
            URI uri = URI.create("http://" + broken.node(1).address() + "/v1/kv/b");
            HttpRequest.Builder put = HttpRequest.newBuilder(uri)
                    .timeout(Duration.ofSeconds(12))
                    .PUT(BodyPublishers.ofByteArray(new byte[2 << 20]));
            assertThat(HttpRetries.sendForStatusAndBody(HTTP, put)).isEqualTo("200 ok");
            for (RawClient each : waiting) {
                each.close();
            }
        }
    }

    @Test
    void unavailableGroupFailsTheListAndReleasesItsMemory(@TempDir Path otherDirectory) throws Exception {
        String settings = TestCluster.STABLE_LEADER_SETTINGS + "\nanswer_within: 300ms";
        try (TestCluster broken = new TestCluster(otherDirectory, 2, GROUPS, settings).startAll()) {
            broken.awaitLeader(1);
            broken.stop(2);
            for (String query : List.of("", "cursor=YTI")) {
                // A watch alone would wait for 15 seconds.
                HttpResponse<String> response = HTTP.send(
                        listRequest(broken, query)
                                .timeout(Duration.ofSeconds(12))
                                .build(),
                        BodyHandlers.ofString());

                assertThat(response.statusCode()).isEqualTo(503);
                assertThat(response.body()).startsWith("{\"error\":");
            }
            MemoryShare requests = broken.memoryBudget(1).share(Share.GATEWAY_REQUESTS);
            await().until(() -> requests.usedBytes() == 0);
        }
    }
}
