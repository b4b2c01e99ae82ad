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
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.protocol.Limits;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the HTTP API against real nodes. Group g1 is replicated on n1 to n3, and group g2 is only on n4. */
final class HttpTest {
    @TempDir
    static Path directory;

    private static TestCluster cluster;
    private static final HttpClient CLIENT = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .followRedirects(HttpClient.Redirect.NEVER)
            .build();
    private static final HttpClient REDIRECT_CLIENT = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .followRedirects(HttpClient.Redirect.ALWAYS)
            .build();

    @BeforeAll
    static void start() throws IOException {
        cluster = new TestCluster(directory, 4, "{ g1: [n1, n2, n3], g2: [n4] }", TestCluster.STABLE_LEADER_SETTINGS)
                .startAll();
        awaitRedirectsToLeaders();
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    /** Returns a key that belongs to one of the given group's shards. */
    private static String keyInGroup(int groupId) {
        ShardMap map = cluster.topology.shardMap();
        return IntStream.iterate(0, i -> i + 1)
                .mapToObj(i -> "key" + i)
                .filter(key ->
                        map.shardGroups()[Shards.forKey(key.getBytes(UTF_8), map.shardGroups().length)] == groupId)
                .findFirst()
                .orElseThrow();
    }

    private static URI uri(int nodeId, String path) {
        return URI.create("http://" + cluster.node(nodeId).address() + path);
    }

    private static HttpResponse<byte[]> send(HttpClient client, String method, URI uri, byte[] body, String... headers)
            throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(uri)
                .method(method, body == null ? BodyPublishers.noBody() : BodyPublishers.ofByteArray(body));
        HttpRequest built = (headers.length == 0 ? request : request.headers(headers)).build();
        return client == REDIRECT_CLIENT
                ? HttpRetries.sendWithRetry(client, built, BodyHandlers.ofByteArray())
                : client.send(built, BodyHandlers.ofByteArray());
    }

    private static String httpGetBody(int nodeId, String path) throws Exception {
        return new String(send(REDIRECT_CLIENT, "GET", uri(nodeId, path), null).body(), UTF_8);
    }

    /** Sends a raw request to n1 and returns everything received until the node closes the connection. */
    private static String sendRaw(String request) throws IOException {
        try (RawClient client = new RawClient(cluster.node(1))) {
            client.sendBytes(request.getBytes(ISO_8859_1));
            return client.readToEnd();
        }
    }

    /**
     * Waits until every node redirects requests to the current leaders. A node that does not know a new leader yet
     * searches for it and handles the request itself.
     */
    private static void awaitRedirectsToLeaders() {
        await().atMost(Duration.ofSeconds(40))
                // A pooled connection to a node that has been stopped can fail.
                .ignoreExceptionsInstanceOf(IOException.class)
                .untilAsserted(HttpTest::assertRedirectsToLeaders);
    }

    private static void assertRedirectsToLeaders() throws Exception {
        for (int groupId = 1; groupId <= 2; groupId++) {
            int leader = cluster.awaitLeader(groupId);
            String path = "/v1/kv/" + keyInGroup(groupId) + "?route=redirect";
            for (int nodeId : cluster.runningNodeIds()) {
                HttpResponse<byte[]> response = send(CLIENT, "PUT", uri(nodeId, path), new byte[] {'1'});
                assertThat(response.statusCode())
                        .as("n%d, g%d", nodeId, groupId)
                        .isEqualTo(nodeId == leader ? 200 : 307);
                assertThat(response.headers()
                                .firstValue("location")
                                .orElse(uri(leader, path).toString()))
                        .isEqualTo(uri(leader, path).toString());
            }
        }
    }

    @Test
    void everyNodeRedirectsToLeaderEvenAfterLeaderChange() throws Exception {
        awaitRedirectsToLeaders();
        int killed = cluster.awaitLeader(1);
        cluster.stop(killed);
        try {
            awaitRedirectsToLeaders();
        } finally {
            cluster.start(killed);
            awaitRedirectsToLeaders();
        }
    }

    @Test
    void allOperationsWorkOnAnyNodeIfRedirectsAreFollowed() throws Exception {
        for (int nodeId = 1; nodeId <= 4; nodeId++) {
            String key = "any" + nodeId;
            assertThat(httpGetBody(nodeId, "/get?key=" + key)).isEqualTo("There is no key '" + key + "'.\n");
            assertThat(httpGetBody(nodeId, "/set?key=" + key + "&value=a+b%20c"))
                    .isEqualTo("ok\n");
            assertThat(httpGetBody(nodeId, "/append?key=" + key + "&value=%26d"))
                    .isEqualTo("ok\n");
            assertThat(httpGetBody(nodeId, "/get?key=" + key)).isEqualTo("a b c&d");
            assertThat(send(REDIRECT_CLIENT, "POST", uri(nodeId, "/v1/kv/" + key), new byte[] {'!'})
                            .statusCode())
                    .isEqualTo(200);
            assertThat(httpGetBody(nodeId, "/get?route=proxy&key=" + key)).isEqualTo("a b c&d!");
            assertThat(send(CLIENT, "GET", uri(nodeId, "/get?route=proxy&key=" + key), null)
                            .statusCode())
                    .isEqualTo(200);
            assertThat(httpGetBody(nodeId, "/delete?key=" + key)).isEqualTo("ok\n");
            assertThat(send(REDIRECT_CLIENT, "DELETE", uri(nodeId, "/v1/kv/" + key), null)
                            .statusCode())
                    .isEqualTo(404);
        }
    }

    @Test
    void keysAndValuesAreBinarySafe() throws Exception {
        byte[] all = new byte[256];
        IntStream.range(0, 256).forEach(i -> all[i] = (byte) i);
        String encoded = HexFormat.of().withPrefix("%").formatHex(all);
        assertThat(httpGetBody(1, "/set?key=" + encoded + "&value=" + encoded)).isEqualTo("ok\n");
        HttpResponse<byte[]> found = send(REDIRECT_CLIENT, "GET", uri(2, "/v1/kv/" + encoded), null);
        assertThat(found.body()).isEqualTo(all);
        assertThat(found.headers().firstValue("content-type")).contains("application/octet-stream");
        assertThat(new String(
                        send(REDIRECT_CLIENT, "GET", uri(2, "/v1/kv/" + encoded), null, "Accept", "application/json")
                                .body(),
                        UTF_8))
                .startsWith("{\"key_base64\":\"AAECAwQF")
                .contains("\"value_base64\":\"AAECAwQF");
    }

    @Test
    void halfClosedConnectionStillGetsResponse() throws Exception {
        String[] requests = {
            "PUT /v1/kv/half?route=proxy HTTP/1.1\r\nHost: localhost\r\nContent-Length: 6\r\n\r\nclosed",
            "GET /v1/kv/half?route=proxy HTTP/1.1\r\nHost: localhost\r\n\r\n"
        };
        for (String request : requests) {
            try (RawClient client = new RawClient(cluster.node(1))) {
                assertThat(client.sendAndReadToEnd(request)).startsWith("HTTP/1.1 200 OK\r\n");
            }
        }
        assertThat(httpGetBody(1, "/get?key=half")).isEqualTo("closed");
    }

    @Test
    void formsAndPlainBodiesSetValues() throws Exception {
        String form = "application/x-www-form-urlencoded";
        Map<String, String> bodies =
                Map.of("key=form&value=1%202", "1 2", "value=3&key=form", "3", "key=form&value=issue #4", "issue #4");
        for (Map.Entry<String, String> body : bodies.entrySet()) {
            send(REDIRECT_CLIENT, "POST", uri(3, "/set"), body.getKey().getBytes(UTF_8), "Content-Type", form);
            assertThat(httpGetBody(1, "/get?key=form")).isEqualTo(body.getValue());
        }
        for (String text : List.of("just text", "https://localhost/?id=7&value=3#top")) {
            // `curl -d` sends plain text with the content type of a form.
            send(REDIRECT_CLIENT, "POST", uri(3, "/set?key=form"), text.getBytes(UTF_8), "Content-Type", form);
            assertThat(httpGetBody(1, "/get?key=form")).isEqualTo(text);
        }
        send(REDIRECT_CLIENT, "PUT", uri(3, "/v1/kv/form"), "value=raw".getBytes(UTF_8), "Content-Type", form);
        assertThat(httpGetBody(1, "/get?key=form")).isEqualTo("value=raw");
        String[][] badRequests = {
            {"/set", "key=form"},
            {"/append", "key=form&vlaue=1"},
            {"/set", "key=form&value=100%"},
            {"/set?key=form", "value=100%"},
            {"/set?key=form&value=1", "2"}
        };
        for (String[] badRequest : badRequests) {
            assertThat(send(
                                    REDIRECT_CLIENT,
                                    "POST",
                                    uri(3, badRequest[0]),
                                    badRequest[1].getBytes(UTF_8),
                                    "Content-Type",
                                    form)
                            .statusCode())
                    .as(String.join(" ", badRequest))
                    .isEqualTo(400);
        }
        String[] parts = {"Content-Type", "multipart/form-data; boundary=x"};
        assertThat(send(REDIRECT_CLIENT, "POST", uri(3, "/set?key=form"), "--x--".getBytes(UTF_8), parts)
                        .statusCode())
                .isEqualTo(415);
        assertThat(httpGetBody(1, "/get?key=form")).isEqualTo("value=raw");
    }

    /**
     * A client that got no response resends the same request. The request id must deduplicate it, whichever route
     * carries the id.
     */
    @Test
    void E1_retriedAppendIsAppliedOnceOnEveryRoute() throws Exception {
        String[] form = {"Content-Type", "application/x-www-form-urlencoded"};
        String[] text = {"Content-Type", "text/plain"};
        int number = 0;
        for (int nodeId : List.of(1, 4)) {
            String key = "again" + nodeId;
            String expected = "";
            for (int variant = 0; variant < 8; variant++) {
                String id = "request-id=5-%x-1".formatted(++number);
                String[] header = {"Kvctl-Request-Id", "5-%x-1".formatted(number)};
                for (int attempt = 0; attempt < 2; attempt++) {
                    HttpResponse<byte[]> response = switch (variant) {
                        case 0 -> sendWithTextBody(nodeId, "GET", "/append?key=" + key + "&value=x&" + id, null, text);
                        case 1 -> sendWithTextBody(nodeId, "POST", "/append", "key=" + key + "&value=x&" + id, form);
                        case 2 -> sendWithTextBody(nodeId, "POST", "/append?key=" + key, id + "&value=x", form);
                        case 3 -> sendWithTextBody(nodeId, "POST", "/append?" + id, "value=x&key=" + key, form);
                        case 4 -> sendWithTextBody(nodeId, "POST", "/append?key=" + key + "&" + id, "x", text);
                        case 5 -> sendWithTextBody(nodeId, "POST", "/v1/kv/" + key + "?" + id, "x", form);
                        case 6 -> sendWithTextBody(nodeId, "POST", "/append?value=x&key=" + key, id, form);
                        default -> sendWithTextBody(nodeId, "POST", "/v1/kv/" + key, "x", header);
                    };
                    assertThat(response.statusCode()).as("way %d", variant).isEqualTo(200);
                }
                expected += "x";
                assertThat(httpGetBody(2, "/get?key=" + key))
                        .as("way %d", variant)
                        .isEqualTo(expected);
            }
        }
    }

    private static HttpResponse<byte[]> sendWithTextBody(
            int nodeId, String method, String path, String body, String... headers) throws Exception {
        return send(REDIRECT_CLIENT, method, uri(nodeId, path), body == null ? null : body.getBytes(UTF_8), headers);
    }

    @Test
    void allRoutesValidateParametersConsistently() throws Exception {
        String[] form = {"Content-Type", "application/x-www-form-urlencoded"};
        String[][] rejected = {
            {
                "GET",
                "/set?key=strict&value=1&tll=5",
                null,
                "There is no parameter 'tll'; use key, value, route, read, ack"
            },
            {"POST", "/set", "key=strict&value=1&tll=5", "There is no parameter 'tll'; use key, value, route, read, ack"
            },
            {"POST", "/set?key=strict", "value=1&tll=5", "There is no parameter 'tll'"},
            {"POST", "/delete?key=form", "expect=5", "There is no parameter 'expect'"},
            {"PUT", "/v1/kv/strict?tll=5", "1", "There is no parameter 'tll'"},
            {"PUT", "/v1/kv/strict?key=other", "1", "There is more than one key."},
            {"POST", "/set?key=strict", "key=other&value=1", "There is more than one key."},
            {"POST", "/set", "key=strict&value=1&value=2", "There is more than one value."},
            {"POST", "/set", "key=strict&value=1&ack=maybe", "ack must be quorum or leader, not maybe"},
            {
                "GET",
                "/delete?key=strict&value=1",
                null,
                "A get, delete, incr, expire or persist request can't have a value"
            },
            {"GET", "/get?key=strict&route=prxy", null, "route must be proxy or redirect, not prxy"}
        };
        for (String[] each : rejected) {
            HttpResponse<byte[]> response = sendWithTextBody(1, each[0], each[1], each[2], form);
            assertThat(new String(response.body(), UTF_8))
                    .as("%s %s", each[1], each[2])
                    .startsWith(each[3]);
            assertThat(response.statusCode()).isEqualTo(400);
        }
        assertThat(httpGetBody(1, "/get?key=strict")).startsWith("There is no key");
        HttpResponse<byte[]> leaderAck =
                sendWithTextBody(1, "POST", "/set", "key=less&value=1&ack=leader&route=proxy", form);
        assertThat(leaderAck.statusCode()).isEqualTo(202);
    }

    /** Sends the requests that a browser would send for the forms on the node's home page. */
    @Test
    void homePageFormsWorkOnEveryNode() throws Exception {
        Pattern form = Pattern.compile("<form action=\"(/\\w+)\"( method=\"post\")?>"
                + "(?:<input type=\"hidden\" name=\"(\\w+)\" value=\"(\\w+)\">)?");
        for (int nodeId = 1; nodeId <= 4; nodeId++) {
            List<MatchResult> forms =
                    form.matcher(httpGetBody(nodeId, "/")).results().toList();
            assertThat(forms).hasSize(2);
            for (int groupId = 1; groupId <= 2; groupId++) {
                String key = keyInGroup(groupId);
                MatchResult get = forms.get(0);
                MatchResult set = forms.get(1);
                String[] type = {"Content-Type", "application/x-www-form-urlencoded", "Sec-Fetch-Site", "same-origin"};
                byte[] body = ("key=" + key + "&value=" + nodeId).getBytes(UTF_8);
                assertThat(send(CLIENT, "POST", uri(nodeId, set.group(1)), body, type)
                                .statusCode())
                        .isEqualTo(200);
                String hidden = get.group(3) + "=" + get.group(4);
                HttpResponse<byte[]> found =
                        send(CLIENT, "GET", uri(nodeId, get.group(1) + "?" + hidden + "&key=" + key), null);
                assertThat(new String(found.body(), UTF_8)).isEqualTo(Integer.toString(nodeId));
            }
        }
    }

    @Test
    void conditionalRequestsUseVersionsAsEtags() throws Exception {
        URI uri = uri(1, "/v1/kv/if");
        byte[] body = {'1'};
        assertThat(send(REDIRECT_CLIENT, "PUT", uri, body, "If-Match", "\"7\"").statusCode())
                .isEqualTo(412);
        HttpResponse<byte[]> created = send(REDIRECT_CLIENT, "PUT", uri, body, "If-None-Match", "*");
        assertThat(created.statusCode()).isEqualTo(200);
        String etag = created.headers().firstValue("etag").orElseThrow();
        HttpResponse<byte[]> second = send(REDIRECT_CLIENT, "PUT", uri, body, "If-None-Match", "*");
        assertThat(second.statusCode()).isEqualTo(412);
        assertThat(second.headers().firstValue("etag")).contains(etag);
        assertThat(send(REDIRECT_CLIENT, "GET", uri, null, "If-None-Match", etag)
                        .statusCode())
                .isEqualTo(304);
        assertThat(send(REDIRECT_CLIENT, "DELETE", uri, null, "If-Match", "\"999999\"")
                        .statusCode())
                .isEqualTo(412);
        assertThat(send(REDIRECT_CLIENT, "POST", uri, body, "If-Match", etag).statusCode())
                .isEqualTo(400);
        assertThat(send(REDIRECT_CLIENT, "DELETE", uri, null, "If-Match", etag).statusCode())
                .isEqualTo(200);
        assertThat(send(REDIRECT_CLIENT, "GET", uri, null).statusCode()).isEqualTo(404);
    }

    @Test
    void readsAndWritesCanRequestWeakerConsistency() throws Exception {
        int leader = cluster.awaitLeader(1);
        int follower = leader % 3 + 1;
        String path = "/v1/kv/" + keyInGroup(1);
        HttpResponse<byte[]> accepted = send(CLIENT, "PUT", uri(leader, path + "?ack=leader"), new byte[] {'7'});
        assertThat(accepted.statusCode()).isEqualTo(202);
        HttpResponse<byte[]> stale = await().atMost(Duration.ofSeconds(20))
                .until(
                        () -> send(CLIENT, "GET", uri(follower, path + "?read=stale:5s"), null),
                        response -> Arrays.equals(response.body(), new byte[] {'7'}));
        assertThat(stale.statusCode()).isEqualTo(200);
        assertThat(stale.headers().firstValue("kvctl-read").orElseThrow()).startsWith("stale; term=");
        assertThat(send(CLIENT, "GET", uri(follower, path + "?read=lease&route=redirect"), null)
                        .statusCode())
                .isEqualTo(307);
        assertThat(httpGetBody(1, "/get?key=a&read=never")).startsWith("read must be linearizable, lease, stale or");
    }

    @Test
    void A1_maxSizeValueIsAcceptedAndLargerRequestsAreRejected() throws Exception {
        byte[] large = new byte[Limits.MAX_VALUE_BYTES];
        new Random(1).nextBytes(large);
        assertThat(send(REDIRECT_CLIENT, "PUT", uri(2, "/v1/kv/large"), large).statusCode())
                .isEqualTo(200);
        assertThat(send(REDIRECT_CLIENT, "GET", uri(3, "/v1/kv/large"), null).body())
                .isEqualTo(large);
        String head = "PUT /v1/kv/a?route=proxy HTTP/1.1\r\nHost: localhost\r\nContent-Length: ";
        assertThat(sendRaw(head + "5000000\r\nExpect: 100-continue\r\n\r\n")).startsWith("HTTP/1.1 413 ");
        assertThat(sendRaw(head + "1\r\nConnection: close\r\nExpect: 100-continue\r\n\r\nx"))
                .startsWith("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK");
        assertThat(sendRaw("GET /" + "x".repeat(70_000) + " HTTP/1.1\r\n\r\n")).startsWith("HTTP/1.1 414 ");
        assertThat(sendRaw("GET / HTTP/1.1\r\nX: " + "x".repeat(20_000) + "\r\n\r\n"))
                .startsWith("HTTP/1.1 431 ");
    }

    @Test
    void pipelinedResponsesArriveInOrder() throws Exception {
        StringBuilder requests = new StringBuilder();
        for (int i = 0; i < 50; i++) {
            String chunked = "Transfer-Encoding: chunked\r\n\r\n1\r\nv\r\n%x\r\n%d\r\n0\r\n\r\n";
            requests.append("PUT /v1/kv/pipe?route=proxy HTTP/1.1\r\nHost: 127.0.0.1\r\n")
                    .append(chunked.formatted(Integer.toString(i).length(), i))
                    .append("GET /v1/kv/pipe?route=proxy HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
        }
        requests.append("HEAD /v1/kv/pipe?route=proxy HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n");
        String responses = sendRaw(requests.toString());
        List<String> bodies = Arrays.stream(responses.split("HTTP/1.1 200 OK\r\n"))
                .skip(1)
                .map(response -> response.substring(response.indexOf("\r\n\r\n") + 4))
                .toList();
        assertThat(bodies).hasSize(101);
        for (int i = 0; i < 50; i++) {
            assertThat(bodies.get(2 * i)).isEqualTo("ok\n");
            assertThat(bodies.get(2 * i + 1)).isEqualTo("v" + i);
        }
        assertThat(bodies.get(100)).isEmpty();
        assertThat(responses.substring(responses.lastIndexOf("HTTP/1.1"))).contains("Content-Length: 3\r\n");
    }

    @Test
    void http10RequestsWithAbsoluteUriAreServed() throws Exception {
        String old = "GET http://127.0.0.1/healthz HTTP/1.0\r\n";
        String[] responses =
                sendRaw(old + "Connection: keep-alive\r\n\r\n" + old + "\r\n").split("HTTP/1.1 200 OK");
        assertThat(responses).hasSize(3);
        assertThat(responses[1]).contains("connection: keep-alive\r\n");
        assertThat(responses[2]).contains("connection: close\r\n");
    }

    @Test
    void A1_manyPipelinedErrorsDoNotOverflowStack() throws Exception {
        String all = "GET /x HTTP/1.1\r\nHost: localhost\r\n\r\n".repeat(5_000) + "GET /x HTTP/1.0\r\n\r\n";
        assertThat(sendRaw(all).split("HTTP/1.1 404 Not Found")).hasSize(5_002);
    }

    @Test
    void nodesServeHealthStatusAndConfigEndpoints() throws Exception {
        assertThat(httpGetBody(1, "/healthz")).isEqualTo("ok\n");
        await().until(() -> httpGetBody(4, "/readyz").equals("ready\n"));
        assertThat(httpGetBody(1, "/v1/status"))
                .contains("\"hasSlowDisk\":false", "\"zone\":\"\"")
                .startsWith("{\"nodeId\":1,\"name\":\"n1\"")
                .contains("\"group\":\"g1\"");
        assertThat(httpGetBody(1, "/v1/config")).contains("\"shardGroups\":[1,1,1,1,2,2,2,2]");
        assertThat(httpGetBody(1, "/")).contains("<h1>n1 <small>of cluster test</small></h1>", "<td>g1<td>");
        assertThat(send(CLIENT, "DELETE", uri(1, "/v1/status"), null).statusCode())
                .isEqualTo(405);
    }

    /** Reads the event stream in the same way as {@code curl -N} and the node's home page. */
    @Test
    void eventStreamReportsNodeStatusChanges() throws Exception {
        HttpRequest events = HttpRequest.newBuilder(uri(1, "/v1/events")).build();
        HttpResponse<Stream<String>> response = CLIENT.send(events, BodyHandlers.ofLines());
        assertThat(response.headers().firstValue("content-type")).contains("text/event-stream; charset=utf-8");
        try (Stream<String> lines = response.body()) {
            Iterator<String> iterator = lines.iterator();
            assertThat(nextLineStartingWith(iterator, "data: {\"nodeId\":1,")).contains("\"kind\":\"", "\"role\":\"");
            String update;
            do { // Read until an update has no new events. Events that were already sent are not repeated.
                update = nextLineStartingWith(iterator, "data: {\"nodeId\":1,");
            } while (!update.endsWith(",\"events\":[]}"));
            long writes = sumWriteCounters(update);
            String key = keyInGroup(1);
            assertThat(httpGetBody(1, "/set?key=" + key + "&value=1&route=proxy"))
                    .isEqualTo("ok\n");
            while (sumWriteCounters(update) == writes) {
                update = nextLineStartingWith(iterator, "data: {\"nodeId\":1,");
            }
        }
        assertThat(httpGetBody(1, "/")).contains(" src=\"/picture/home.js\"");
        assertThat(httpGetBody(1, "/picture/home.js")).contains("'/v1/events'");
        assertThat(send(CLIENT, "GET", uri(1, "/picture/%2e%2e/Home.class"), null)
                        .statusCode())
                .isEqualTo(404);
        assertThat(send(CLIENT, "POST", uri(1, "/v1/events"), null).statusCode())
                .isEqualTo(405);
    }

    @Test
    void A1_numberOfEventStreamClientsIsLimited() throws Exception {
        HttpRequest events = HttpRequest.newBuilder(uri(2, "/v1/events")).build();
        List<HttpResponse<Stream<String>>> all = new ArrayList<>();
        for (int i = 0; i < 33; i++) {
            all.add(CLIENT.send(events, BodyHandlers.ofLines()));
        }
        assertThat(all.subList(0, 32)).allMatch(response -> response.statusCode() == 200);
        assertThat(all.get(32).statusCode()).isEqualTo(503);
        all.forEach(response -> response.body().close());
        await().atMost(Duration.ofSeconds(20)).until(() -> {
            HttpResponse<Stream<String>> again = CLIENT.send(events, BodyHandlers.ofLines());
            again.body().close();
            return again.statusCode() == 200;
        });
    }

    private static String nextLineStartingWith(Iterator<String> lines, String prefix) {
        String line;
        do {
            line = lines.next();
        } while (!line.startsWith(prefix));
        return line;
    }

    private static long sumWriteCounters(String statusJson) {
        return Pattern.compile("\"writes\":(\\d+)")
                .matcher(statusJson)
                .results()
                .mapToLong(found -> Long.parseLong(found.group(1)))
                .sum();
    }
}
