package kvctl.node;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests HTTP writes from clients that do not follow redirects, which is true of most programs. Group g1 is on n1 and
 * n2, and group g2 is only on n3.
 */
final class HttpWritesTest {
    @TempDir
    static Path directory;

    private static TestCluster cluster;
    private static final HttpClient CLIENT =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    @BeforeAll
    static void start() throws IOException {
        cluster = new TestCluster(directory, 3, "{ g1: [n1, n2], g2: [n3] }", TestCluster.STABLE_LEADER_SETTINGS)
                .startAll();
        cluster.awaitLeader(1);
        cluster.awaitLeader(2);
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    private static HttpRequest.Builder requestBuilder(int nodeId, String path) {
        return HttpRequest.newBuilder(
                URI.create("http://" + cluster.node(nodeId).address() + path));
    }

    private static String sendForStatusAndBody(HttpRequest.Builder request) throws Exception {
        return HttpRetries.sendForStatusAndBody(CLIENT, request);
    }

    private static String getKeyOverHttp(String key) throws Exception {
        return sendForStatusAndBody(requestBuilder(1, "/get?route=proxy&key=" + key));
    }

    /** Uses keys of both groups, so that every node receives a write for a group that it does not lead. */
    @Test
    void anyNodeAcceptsWriteWithNonRepeatableBody() throws Exception {
        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            for (int i = 0; i < 4; i++) {
                String key = "once" + nodeId + i;
                ByteArrayInputStream body = new ByteArrayInputStream("streamed".getBytes(UTF_8));
                assertThat(sendForStatusAndBody(
                                requestBuilder(nodeId, "/v1/kv/" + key).PUT(BodyPublishers.ofInputStream(() -> body))))
                        .as("n%d, %s", nodeId, key)
                        .isEqualTo("200 ok");
                assertThat(sendForStatusAndBody(requestBuilder(nodeId, "/append?value=!&key=" + key)))
                        .isEqualTo("200 ok");
                assertThat(getKeyOverHttp(key)).isEqualTo("200 streamed!");
            }
        }
    }

    @Test
    void crossSiteWriteIsRejectedByEveryNode() throws Exception {
        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            HttpRequest.Builder foreign =
                    requestBuilder(nodeId, "/v1/kv/foreign").header("Sec-Fetch-Site", "cross-site");
            assertThat(sendForStatusAndBody(foreign.PUT(BodyPublishers.ofString("x"))))
                    .startsWith("403 Pages of other sites");
        }
        assertThat(getKeyOverHttp("foreign")).startsWith("404 ");
    }

    /**
     * {@code curl -C 6 -T FILE} sends only the remainder of the file, and some clients compress the body. Neither body
     * may be stored as the value.
     */
    @Test
    void partialOrCompressedBodyIsRejected() throws Exception {
        assertThat(sendForStatusAndBody(requestBuilder(1, "/v1/kv/whole").PUT(BodyPublishers.ofString("Hello World"))))
                .isEqualTo("200 ok");
        String[][] rejected = {
            {"Content-Range", "bytes 6-10/11", "400 Send the whole value"},
            {"Content-Encoding", "gzip", "415 Send the value without"},
            {"Content-Encoding", "identity, br", "415 Send the value without"}
        };
        for (String[] each : rejected) {
            for (String method : new String[] {"PUT", "POST"}) {
                HttpRequest.Builder part =
                        requestBuilder(2, "/v1/kv/whole").method(method, BodyPublishers.ofString("World"));
                assertThat(sendForStatusAndBody(part.header(each[0], each[1]))).startsWith(each[2]);
            }
            HttpRequest.Builder set = requestBuilder(3, "/set?key=whole").POST(BodyPublishers.ofString("World"));
            assertThat(sendForStatusAndBody(set.header(each[0], each[1]))).startsWith(each[2]);
        }
        assertThat(getKeyOverHttp("whole")).isEqualTo("200 Hello World");
        HttpRequest.Builder same = requestBuilder(3, "/v1/kv/whole").POST(BodyPublishers.ofString("!"));
        assertThat(sendForStatusAndBody(same.header("Content-Encoding", "identity")))
                .isEqualTo("200 ok");
        try (RawClient client = new RawClient(cluster.node(1))) {
            String compressed =
                    "PUT /v1/kv/whole HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nTransfer-Encoding: gzip, chunked\r\n\r\n";
            client.sendBytes((compressed + "1\r\nx\r\n0\r\n\r\n").getBytes(UTF_8));
            assertThat(client.readToEnd()).startsWith("HTTP/1.1 501 ");
        }
        assertThat(getKeyOverHttp("whole")).isEqualTo("200 Hello World!");
    }

    @Test
    @Tag("ci")
    void curlExitCodeMatchesWriteOutcome() throws Exception {
        assumeThat(System.getenv("PATH").split(":")).anyMatch(dir -> Files.exists(Path.of(dir, "curl")));
        String file =
                Files.writeString(directory.resolve("upload"), "Hello World").toString();
        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            String url = "http://" + cluster.node(nodeId).address() + "/v1/kv/typed";
            assertThat(runCurl("-X", "PUT", "-d", "x", url)).isZero();
            assertThat(getKeyOverHttp("typed")).isEqualTo("200 x");
            assertThat(runCurl("-T", file, url)).isZero();
            assertThat(runCurl("-C", "6", "-T", file, url)).as("resumed upload").isEqualTo(22);
            assertThat(getKeyOverHttp("typed")).isEqualTo("200 Hello World");
        }
    }

    private static int runCurl(String... args) throws Exception {
        List<String> command = new ArrayList<>(List.of("curl", "-sf", "--retry", "9"));
        command.addAll(List.of(args));
        return new ProcessBuilder(command)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start()
                .waitFor();
    }

    /** Browsers prefetch links and partially typed URLs before the user has decided to open them. */
    @Test
    void browserPrefetchCannotModifyData() throws Exception {
        assertThat(sendForStatusAndBody(requestBuilder(1, "/set?key=ahead&value=1")))
                .isEqualTo("200 ok");
        for (String path : new String[] {"/set?value=2&key=", "/append?value=2&key=", "/delete?key="}) {
            for (int nodeId = 1; nodeId <= 3; nodeId++) {
                HttpRequest.Builder fetch =
                        requestBuilder(nodeId, path + "ahead").header("Sec-Purpose", "prefetch;prerender");
                assertThat(sendForStatusAndBody(fetch)).startsWith("403 ");
            }
        }
        assertThat(sendForStatusAndBody(
                        requestBuilder(1, "/get?route=proxy&key=ahead").header("Sec-Purpose", "prefetch")))
                .isEqualTo("200 1");
    }

    @Test
    void persistOnKeyWithoutTtlReturnsItsCurrentVersion() throws Exception {
        String version = sendAndGetEtag(requestBuilder(1, "/set?key=%7Bp%7Dkept&value=1"));
        assertThat(sendAndGetEtag(requestBuilder(1, "/set?key=%7Bp%7Dother&value=1")))
                .isNotEqualTo(version);
        assertThat(sendForStatusAndBody(
                        requestBuilder(1, "/persist?key=%7Bp%7Dkept").header("Accept", "application/json")))
                .contains("\"version\":" + version.replace("\"", "") + ",");
    }

    @Test
    void requestIdInServerFormatCannotBeReusedForAnotherWrite() throws Exception {
        String id = "&request-id=19a2b3c4d5e-7c1e9a0b12345678-1";
        assertThat(sendForStatusAndBody(requestBuilder(1, "/set?key=reused&value=1" + id)))
                .isEqualTo("200 ok");
        assertThat(sendForStatusAndBody(requestBuilder(2, "/set?key=reused&value=2" + id)))
                .startsWith("400 This request id");
        assertThat(sendForStatusAndBody(requestBuilder(2, "/incr?key=reused" + id)))
                .startsWith("400 This request id");
        assertThat(sendForStatusAndBody(requestBuilder(3, "/set?key=reused&value=1" + id)))
                .isEqualTo("200 ok");
    }

    /** The first attempt matches the second version listed in {@code If-Match}; the retry matches none. */
    @Test
    void retryWithSeveralVersionsInIfMatchGetsOriginalResult() throws Exception {
        String version = sendAndGetEtag(requestBuilder(1, "/set?key=listed&value=1"));
        HttpRequest.Builder put = requestBuilder(1, "/v1/kv/listed")
                .PUT(BodyPublishers.ofString("2"))
                .header("If-Match", "\"999999\", " + version)
                .header("Idempotency-Key", "listed");
        assertThat(sendAndGetEtag(put)).isNotEqualTo(version).isEqualTo(sendAndGetEtag(put));
    }

    private static String sendAndGetEtag(HttpRequest.Builder request) throws Exception {
        HttpResponse<String> response = CLIENT.send(request.build(), HttpResponse.BodyHandlers.ofString());
        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        return response.headers().firstValue("ETag").orElseThrow();
    }

    /** Simulates tools that retry a request automatically by sending the same bytes, possibly to another node. */
    @Test
    void E1_clientChosenRequestIdDeduplicatesRetries() throws Exception {
        for (String key : new String[] {"named1", "named2"}) {
            String expected = "";
            for (String requestId : new String[] {"order 66", "1-2-3", "2026-12-24", "\u00fc".repeat(300)}) {
                String encoded = URLEncoder.encode(requestId, ISO_8859_1);
                for (int nodeId = 1; nodeId <= 3; nodeId++) {
                    HttpRequest.Builder append =
                            requestBuilder(nodeId, "/append?key=" + key + "&value=x&request-id=" + encoded);
                    assertThat(sendForStatusAndBody(append)).as(requestId).isEqualTo("200 ok");
                }
                HttpRequest.Builder header = requestBuilder(2, "/v1/kv/" + key).POST(BodyPublishers.ofString("x"));
                if (requestId.length() < 100) {
                    assertThat(sendForStatusAndBody(header.header("Idempotency-Key", requestId)))
                            .isEqualTo("200 ok");
                }
                expected += "x";
                assertThat(getKeyOverHttp(key)).as(requestId).isEqualTo("200 " + expected);
            }
            HttpRequest.Builder other = requestBuilder(1, "/v1/kv/" + key).PUT(BodyPublishers.ofString("y"));
            assertThat(sendForStatusAndBody(other.header("Idempotency-Key", "order 66")))
                    .isEqualTo(
                            "400 This request id was already used for another write, so nothing was written. Use a new id, or none.");
        }
    }
}
