package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.ReleasedNames;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks the backward compatibility of the HTTP API: released routes must keep their JSON fields, server-sent events
 * and kvctl-specific headers.
 */
final class ReleasedHttpTest {
    private static final String GOLDEN_FILE = "released-http.txt";

    /** The heading under which the golden file of the released HTTP API lists all routes. */
    private static final String ROUTES_HEADING = "routes";

    /** The routes that have no JSON fields to check, each mapped to the reason. */
    private static final Map<String, String> ROUTES_WITHOUT_JSON = Map.of(
            "/", "an HTML page",
            "/healthz", "one line of text",
            "/readyz", "one line of text",
            "/v1/openapi.yaml", "a description, which OpenApiTest checks",
            "/metrics", "the Prometheus format, which ReleasedMetricsTest pins");

    private static final Pattern PATH_PATTERN = Pattern.compile("(?<= )/[a-z0-9/]+(\\.yaml)?");

    /**
     * Matches the end of a replica's non-empty list of peers in the status JSON. Only a leader has such a list. The
     * pattern does not depend on field names.
     */
    private static final Pattern LEADER_PEERS_PATTERN = Pattern.compile("(true|false)}]");

    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    /**
     * A key in a shard of group g2, whose only replica is on n2. The key "b" belongs to g1, which has replicas on both
     * nodes.
     */
    private static final String KEY_ON_N2 = "a";

    private final HttpClient client = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .followRedirects(HttpClient.Redirect.ALWAYS)
            .build();

    private TestCluster cluster;
    private ReleasedNames names;
    private int requestCount;

    @Test
    void everyReleasedRouteHasRecordedFieldsOrIsExempt() throws IOException {
        Map<String, Set<String>> released = new ReleasedNames(GOLDEN_FILE).releasedNamesBySection();

        Set<String> unpinned = new HashSet<>(released.get(ROUTES_HEADING));
        unpinned.removeAll(ROUTES_WITHOUT_JSON.keySet());
        released.forEach((heading, fields) -> {
            if (!fields.isEmpty() && heading.matches(".* -> (200|event .*)")) {
                unpinned.removeIf(route -> heading.contains(" " + route));
            }
        });
        assertThat(unpinned).isEmpty();
    }

    @Test
    void releasedRoutesKeepTheirFields(@TempDir Path directory) throws Exception {
        names = new ReleasedNames(GOLDEN_FILE);
        String settings = "{ heap: 32MiB, heartbeat: 50ms, election: 500ms, faults: true }";
        try (TestCluster started = new TestCluster(directory, 2, "{ g1: [n1, n2], g2: [n2] }", settings)) {
            cluster = started.startAll();
            recordKeyRoutes();
            recordTransactions();
            recordErrorResponses();
            recordNonDataRoutes();
            recordWatchEvents();
            recordTerminatedWatch();
        }
        try (TestCluster ring =
                new TestCluster(directory.resolve("ring"), 1, "{ g1: [n1] }", settings + "\nplacement: ring")) {
            cluster = ring.startAll();
            recordRingRoutes();
        }
        names.assertNoneRemoved();
    }

    private void recordKeyRoutes() {
        recordResponseFields("GET /set?key=b&value=1&ttl=1h", "", 200);
        recordResponseFields("GET /get?key=b", "", 200);
        recordResponseFields("GET /append?key=b&value=1", "", 200);
        recordResponseFields("GET /incr?key=b&by=2", "", 200);
        recordResponseFields("GET /expire?key=b&ttl=2h", "", 200);
        recordResponseFields("GET /persist?key=b", "", 200);
        recordResponseFields("GET /delete?key=b", "", 200);
        recordResponseFields("GET /set?key=b&value=1&ack=leader", "", 202);
        // The key's group has only one replica, so the stale read below cannot miss this write.
        sendWriteRequest("/set?value=1&key=" + KEY_ON_N2);
        recordResponseFields("GET /get?read=stale&key=" + KEY_ON_N2, "", 200);
        recordResponseFields("GET /set?key=%FF&value=%FF", "", 200);
        recordResponseFields("GET /v1/kv/%FF", "", 200);
        recordResponseFields("PUT /v1/kv/b?ttl=1h", "1", 200);
        recordResponseFields("POST /v1/kv/b", "1", 200);
        recordResponseFields("GET /v1/kv/b", "", 200);
        recordResponseFields("GET /v1/keys?limit=2", "", 200);
        recordResponseFields("GET /v1/keys?prefix=%FF", "", 200);
        recordResponseFields("DELETE /v1/kv/b", "", 200);
    }

    /**
     * Records the responses to transactions. The request bodies use every field and operation, which verifies that they
     * still exist, because unknown ones are rejected.
     */
    private void recordTransactions() {
        recordResponseFields("POST /v1/txn", """
                {"if": [{"key": "{t}1", "exists": false}, {"key_base64": "e3R9Mg==", "version": 0}],
                 "then": [{"op": "put", "key": "{t}1", "value": "x", "ttl": "1h"},
                          {"op": "append", "key": "{t}1", "value_base64": "/w=="},
                          {"op": "expire", "key": "{t}1", "ttl": "2h"},
                          {"op": "persist", "key": "{t}1"},
                          {"op": "delete", "key": "{t}2"},
                          {"op": "incr", "key": "{t}3", "by": 2}]}""", 200);
        recordResponseFields("POST /v1/txn", "{\"if\": [{\"key\": \"{t}1\", \"value\": \"other\"}]}", 412);
    }

    private void recordErrorResponses() {
        recordResponseFields("GET /get", "", 400);
        recordResponseFields("GET /get?key=missing", "", 404);
        recordResponseFields("POST /v1/txn", "{}", 400);
        recordResponseFields("GET /v1/watch", "", 400);
        recordResponseFields("PUT /v1/status", "", 405);
        // The error response for an unknown path lists all routes.
        String routeList = recordResponseFields("GET /missing", "", 404);
        names.recordNamesInCurrentBuild(
                ROUTES_HEADING,
                PATH_PATTERN
                        .matcher(routeList)
                        .results()
                        .map(MatchResult::group)
                        .filter(path -> !path.equals("/missing"))
                        .toList());
    }

    private void recordNonDataRoutes() throws Exception {
        for (String route : ROUTES_WITHOUT_JSON.keySet()) {
            send("GET " + route, "", 200, BodyHandlers.discarding());
            names.recordNamesInCurrentBuild(ROUTES_HEADING, List.of(route));
        }
        recordResponseFields("GET /v1/config", "", 200);
        await().atMost(TIMEOUT).pollInSameThread().until(() -> {
            String status = httpGetBody(cluster.awaitLeader(1), "/v1/status", BodyHandlers.ofString());
            names.addJsonFields("GET /v1/status -> 200", status);
            return LEADER_PEERS_PATTERN.matcher(status).find();
        });
        try (TestFaultInjector injector = new TestFaultInjector(cluster)) {
            injector.inject("f1", "delay n1>n2 1ms", "delay n2>n1 1ms");
            await().atMost(TIMEOUT).pollInSameThread().until(() -> {
                try (Stream<String> lines = httpGetBody(cluster.awaitLeader(1), "/v1/events", BodyHandlers.ofLines())) {
                    String data = recordEvents("GET /v1/events", lines.iterator(), "map", "faults", "entries", "sight");
                    return LEADER_PEERS_PATTERN.matcher(data).find();
                }
            });
            injector.heal("f1");
        }
    }

    /** Records the fields and events that only a cluster with {@code placement: ring} has. */
    private void recordRingRoutes() {
        recordResponseFields("GET /v1/config", "", 200);
        try (Stream<String> lines =
                send("GET /v1/events", "", 200, BodyHandlers.ofLines()).body()) {
            recordEvents("GET /v1/events", lines.iterator(), "vnodes", "map");
        }
    }

    private void recordWatchEvents() {
        try (Stream<String> lines =
                send("GET /v1/watch?prefix=w", "", 200, BodyHandlers.ofLines()).body()) {
            Iterator<String> events = lines.iterator();
            sendWriteRequest("/set?key=w%FF&value=%FF");
            recordEvents("GET /v1/watch", events, "begun", "put");
            sendWriteRequest("/delete?key=w%FF");
            recordEvents("GET /v1/watch", events, "delete");
            sendWriteRequest("/set?key=w&value=1&ttl=1ms");
            recordEvents("GET /v1/watch", events, "put", "expire");
        }
    }

    /**
     * Records the event that terminates a watch that has missed a change. To cause this, one transaction produces two
     * events that together exceed the 5 MiB event buffer of a node with a 32 MiB heap.
     */
    private void recordTerminatedWatch() {
        String value = "x".repeat(2_700_000);
        send("PUT /v1/kv/%7Bbig%7D1", value, 200, BodyHandlers.discarding());
        send("PUT /v1/kv/%7Bbig%7D2", value, 200, BodyHandlers.discarding());
        String txn = """
                {"then": [{"op": "append", "key": "{big}1", "value": "x"}, {"op": "append", "key": "{big}2", "value": "x"}]}""";
        try (Stream<String> lines = send("GET /v1/watch?key=%7Bbig%7D1", "", 200, BodyHandlers.ofLines())
                .body()) {
            send("POST /v1/txn", txn, 200, BodyHandlers.discarding());
            recordEvents("GET /v1/watch", lines.iterator(), "ended");
        }
    }

    /**
     * Records server-sent events until one of each of the given kinds has arrived, and returns their concatenated data.
     */
    private String recordEvents(String request, Iterator<String> lines, String... kinds) {
        Set<String> awaited = new HashSet<>(List.of(kinds));
        StringBuilder allData = new StringBuilder();
        long deadlineNs = System.nanoTime() + TIMEOUT.toNanos();
        String kind = "";
        while (!awaited.isEmpty()) {
            assertThat(System.nanoTime() - deadlineNs < 0 && lines.hasNext())
                    .as("%s sends the events %s", request, awaited)
                    .isTrue();
            String line = lines.next();
            if (line.startsWith("event: ")) {
                kind = line.substring("event: ".length());
            } else if (line.startsWith("data: ")) {
                String data = line.substring("data: ".length());
                names.addJsonFields(request + " -> event " + kind, data);
                allData.append(data);
                awaited.remove(kind);
            }
        }
        return allData.toString();
    }

    private void sendWriteRequest(String path) {
        send("GET " + path, "", 200, BodyHandlers.discarding());
    }

    /** Records the fields and headers of a response, and returns its body. */
    private String recordResponseFields(String request, String body, int status) {
        HttpResponse<String> response = send(request, body, status, BodyHandlers.ofString());
        String heading = request + " -> " + status;
        names.addJsonFields(heading, response.body());
        names.recordNamesInCurrentBuild(
                heading,
                response.headers().map().keySet().stream()
                        .filter(header -> header.matches("etag|kvctl-.*"))
                        .map(header -> "header " + header)
                        .toList());
        return response.body();
    }

    /**
     * Sends a request to n1, retrying until the response has the expected status, because an election can make it fail.
     * A request id makes the retries safe.
     */
    private <T> HttpResponse<T> send(String request, String body, int status, BodyHandler<T> handler) {
        String[] methodAndPath = request.split(" ", 2);
        HttpRequest.Builder builder = jsonRequestBuilder(1, methodAndPath[1])
                .method(methodAndPath[0], body.isEmpty() ? BodyPublishers.noBody() : BodyPublishers.ofString(body));
        if (status != 202) {
            // Status 202 requires a write without a request id, because a write with an id waits for a quorum.
            builder.header("Idempotency-Key", "request-" + ++requestCount);
        }
        return await(request + " -> " + status)
                .atMost(TIMEOUT)
                .pollDelay(Duration.ZERO)
                .until(() -> client.send(builder.build(), handler), response -> response.statusCode() == status);
    }

    private <T> T httpGetBody(int nodeId, String path, BodyHandler<T> handler)
            throws IOException, InterruptedException {
        return HttpRetries.sendWithRetry(
                        client, jsonRequestBuilder(nodeId, path).build(), handler)
                .body();
    }

    private HttpRequest.Builder jsonRequestBuilder(int nodeId, String path) {
        return HttpRequest.newBuilder(
                        URI.create("http://" + cluster.node(nodeId).address() + path))
                .header("Accept", "application/json");
    }
}
