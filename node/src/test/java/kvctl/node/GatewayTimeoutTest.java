package kvctl.node;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.node.certs.CertificateGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisConnectionException;

/**
 * Tests timeouts of HTTP and RESP requests, mostly while a group has no quorum. Clients connect to n1 unless a test
 * chooses another node.
 */
@Tag("ci")
final class GatewayTimeoutTest {
    private static final int CLIENT_TIMEOUT_MS = 700;

    /** Keys with the hash tag {0} belong to group g2, which has a replica on n2. */
    private static final String COUNTER_KEY = "{0}counter";

    private static final String LOG_KEY = "{0}log";

    @TempDir
    Path directory;

    private final HttpClient http = HttpClient.newHttpClient();
    private TestCluster cluster;

    private void start(String groups, String responseTimeout) throws IOException {
        start(groups, responseTimeout, Credentials.NONE);
    }

    private void start(String groups, String responseTimeout, Credentials credentials) throws IOException {
        String settings = "{ heartbeat: 50ms, election: 300ms, faults: true }\nanswer_within: " + responseTimeout;
        cluster = new TestCluster(directory, 2, groups, settings)
                .withClientCredentials(credentials)
                .startAll();
        cluster.awaitLeader(1);
        cluster.awaitLeader(2);
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    @Test
    void A4_writeIsNotStartedAfterClientDisconnects() throws Exception {
        start("{ g1: [n1], g2: [n2] }", "60s");
        appendOverHttp(20_000);
        cluster.stop(2);
        for (int i = 0; i < 2; i++) {
            try (Jedis jedis = connectJedis(CLIENT_TIMEOUT_MS)) {
                assertThatThrownBy(() -> jedis.incr(COUNTER_KEY)).isInstanceOf(JedisConnectionException.class);
            }
            assertThatThrownBy(() -> appendOverHttp(CLIENT_TIMEOUT_MS)).isInstanceOf(HttpTimeoutException.class);
        }
        cluster.start(2);
        cluster.awaitLeader(2);
        try (Jedis jedis = connectJedis(20_000)) {
            assertThat(jedis.incr(COUNTER_KEY)).isEqualTo(1);
            appendOverHttp(20_000);
            assertThat(jedis.get(LOG_KEY)).isEqualTo("..");
        }
    }

    @Test
    void A4_unknownOutcomeIsReportedBeforeClientTimesOut() throws Exception {
        start("{ g1: [n1], g2: [n1, n2] }", "400ms");
        cluster.stop(2);
        try (Jedis jedis = connectJedis(4000)) {
            assertThatThrownBy(() -> {
                        while (true) {
                            // If n2 was the group's leader, the error may be CLUSTERDOWN instead of UNKNOWN.
                            jedis.append(LOG_KEY, ".");
                        }
                    })
                    .hasMessageMatching("(?s)(UNKNOWN|CLUSTERDOWN) .*");
        }
        assertThat(http.send(newAppendRequest(4000), HttpResponse.BodyHandlers.ofString())
                        .statusCode())
                .isIn(424, 503);
    }

    /** An exact count after many puts takes one round of heartbeats per 128 of them, and so several time limits. */
    @Test
    void dbSizeIsExactAfterManyPutsAndFailsWithoutQuorum() throws Exception {
        start("{ g1: [n1], g2: [n1, n2] }", "500ms");
        Set<String> keys = putRandomKeys(1);
        // A restart flushes the puts, so that a count must look up which of them the next puts replace.
        cluster.stop(1);
        cluster.stop(2);
        cluster.startAll();
        try (TestFaultInjector faults = new TestFaultInjector(cluster);
                Jedis jedis = connectJedis(60_000)) {
            faults.inject("f1", "delay n1>n2 30ms", "delay n2>n1 30ms");
            keys.addAll(putRandomKeys(2));
            assertThat(await().ignoreExceptions().atMost(Duration.ofSeconds(60)).until(jedis::dbSize, size -> true))
                    .isEqualTo(keys.size());
            cluster.stop(2);
            assertThatThrownBy(jedis::dbSize).hasMessageStartingWith("CLUSTERDOWN ");
        }
    }

    private Set<String> putRandomKeys(long seed) {
        Set<String> keys = new HashSet<>();
        new Random(seed).ints(8_000, 0, 16_000).forEach(number -> keys.add("{0}" + number));
        try (KvClient client = cluster.createClient(30_000)) {
            keys.stream()
                    .map(key -> client.putAsync(key.getBytes(US_ASCII), new byte[1]))
                    .toList()
                    .forEach(client::await);
        }
        return keys;
    }

    @Test
    void A4_writeQueuedPastItsDeadlineIsNotStarted() throws Exception {
        start("{ g1: [n1], g2: [n2] }", "400ms");
        cluster.stop(2);
        try (RawClient client = new RawClient(cluster.node(1))) {
            assertThat(client.sendAndReadToEnd("incr {0}counter\r\n".repeat(3)).lines())
                    .satisfiesExactly(
                            first -> assertThat(first).startsWith("-CLUSTERDOWN "),
                            next -> assertThat(next).startsWith("-TRYAGAIN "),
                            last -> assertThat(last).startsWith("-TRYAGAIN "));
        }
    }

    /**
     * Depending on the direction of the cut, either the write is lost before it reaches n2, or its response is lost.
     */
    @ParameterizedTest
    @ValueSource(strings = {"cut n1>n2", "cut n2>n1"})
    void E13_laterWritesCannotOvertakeWriteWithUnknownOutcome(String cut) throws Exception {
        start("{ g1: [n1], g2: [n2] }", "500ms");
        try (TestFaultInjector injector = new TestFaultInjector(cluster);
                Jedis jedis = connectJedis(20_000);
                RawClient raw = new RawClient(cluster.node(1))) {
            retryUntilExpectedReply(() -> jedis.get(LOG_KEY) == null); // n1 is now connected to n2.
            injector.inject("f1", cut);
            assertThatThrownBy(() -> jedis.set(LOG_KEY, "data")).hasMessageStartingWith("UNKNOWN ");
            assertThatThrownBy(() -> jedis.set("{3}flag", "1")).hasMessageContaining("an earlier write");
            assertThat(jedis.ping()).isEqualTo("PONG");
            injector.heal("");
            retryUntilExpectedReply(() -> jedis.get("{3}flag") == null);
            retryUntilExpectedReply(() -> Objects.equals(jedis.get(LOG_KEY), cut.equals("cut n2>n1") ? "data" : null));

            injector.inject("f2", cut);
            String put = "PUT /v1/kv/%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n1";
            assertThat(raw.sendAndReadToEnd(put.formatted("%7B0%7Dlog") + put.formatted("%7B3%7Dflag")))
                    .startsWith("HTTP/1.1 424 ")
                    .containsOnlyOnce("HTTP/1.1 ");
            retryUntilExpectedReply(() -> jedis.get("{3}flag") == null);
        }
    }

    private static void retryUntilExpectedReply(Callable<Boolean> isExpected) {
        await().atMost(Duration.ofSeconds(60)).ignoreExceptions().until(isExpected);
    }

    @Test
    void E10_partiallyAppliedMultiKeyCommandReportsUnknownOutcome() throws Exception {
        start("{ g1: [n1], g2: [n2] }", "1s\nredis_split_mset: true");
        String remoteKey = "{0}far";
        String localKey = "{3}near"; // This key belongs to the group on n1.
        try (Jedis jedis = connectJedis(20_000)) {
            cluster.stop(2);
            assertThatThrownBy(() -> jedis.set(remoteKey, "2")).hasMessageStartingWith("CLUSTERDOWN ");
            assertThat(jedis.clusterInfo())
                    .startsWith("cluster_state:fail\r\n")
                    .contains("cluster_slots_fail:8192\r\n");
            assertThatThrownBy(() -> jedis.mset(remoteKey, "2", localKey, "2"))
                    .hasMessageStartingWith("UNKNOWN at least 1 of 2 keys ");
            assertThatThrownBy(() -> jedis.del(localKey, remoteKey))
                    .hasMessageStartingWith("UNKNOWN at least 1 of 2 keys ");
            assertThat(jedis.exists(localKey)).isFalse();
        }
    }

    /**
     * A leader does not notice immediately that it has lost its quorum. Until then it accepts writes, whose outcome is
     * unknown. Afterwards it rejects reads and reports the missing quorum.
     */
    @Test
    void withoutQuorumReadsFailAndWritesFailOrHaveUnknownOutcome() throws Exception {
        cluster = new TestCluster(
                        directory,
                        3,
                        "{ g1: [n1, n2, n3] }",
                        TestCluster.STABLE_LEADER_SETTINGS + "\nanswer_within: 1s")
                .startAll();
        int leader = cluster.awaitLeader(1);
        cluster.stop(leader % 3 + 1);
        cluster.stop((leader + 1) % 3 + 1);
        URI uri = URI.create("http://" + cluster.node(leader).address() + "/v1/kv/a");
        HttpRequest idempotent = HttpRequest.newBuilder(uri)
                .header("Idempotency-Key", "mine")
                .POST(HttpRequest.BodyPublishers.ofString("n"))
                .build();
        HttpRequest put = HttpRequest.newBuilder(uri)
                .PUT(HttpRequest.BodyPublishers.ofString("x"))
                .build();
        CompletableFuture<HttpResponse<String>> retryable =
                http.sendAsync(idempotent, HttpResponse.BodyHandlers.ofString());
        HttpResponse<String> write = http.send(put, HttpResponse.BodyHandlers.ofString());
        assertThat(write.statusCode()).isIn(424, 503); // The leader may already have noticed that it has no quorum.
        if (write.statusCode() == 424) {
            // An unknown outcome is reported as 424, because tools automatically retry on other status codes.
            assertThat(write.body())
                    .startsWith("Unknown outcome: ")
                    .contains("request-id="
                            + write.headers().firstValue("kvctl-request-id").orElseThrow());
        }
        assertThat(retryable.get().statusCode()).as("may be repeated").isEqualTo(504);
        assertThat(retryable.get().body()).endsWith(" The same request with the same id takes effect only once.\n");
        await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> {
            HttpResponse<String> read =
                    http.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
            assertThat(read.statusCode()).isEqualTo(503);
            assertThat(read.headers().firstValue("retry-after")).contains("1");
            assertThat(read.body()).contains("has no quorum: 1 of 3 replicas respond");
        });
    }

    /**
     * All writes arrive at once and each waits for the previous one, so the pipeline as a whole takes longer than the
     * timeout for one request.
     */
    @Test
    void longPipelineDoesNotTimeOutWhileItMakesProgress() throws Exception {
        start("{ g1: [n1], g2: [n2] }", "1s");
        try (TestFaultInjector injector = new TestFaultInjector(cluster)) {
            injector.injectOnNode(1, 0, "f1", "disk n1 slow 10ms");
        }
        await().atMost(Duration.ofSeconds(60))
                .untilAsserted(
                        () -> { // Retried because a busy machine can pause the node for longer than the timeout.
                            try (RawClient client = new RawClient(cluster.node(1))) {
                                assertThat(client.sendAndReadToEnd("incr {3}counter\r\n".repeat(120))
                                                .lines())
                                        .hasSize(120)
                                        .allMatch(reply -> reply.startsWith(":"));
                            }
                        });
    }

    @Test
    void A1_requestIsRejectedIfNoMemoryIsAvailableInTime() throws Exception {
        start("{ g1: [n1], g2: [n2] }", "400ms");
        String put = "PUT /v1/kv/large HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n%s\r\n";
        List<RawClient> slow = new ArrayList<>();
        try (RawClient resp = new RawClient(cluster.node(1));
                RawClient plain = new RawClient(cluster.node(1))) {
            for (int i = 0; i < 4; i++) {
                slow.add(new RawClient(cluster.node(1)));
                slow.get(i)
                        .sendBytes(put.formatted(4 << 20, "Expect: 100-continue\r\n")
                                .getBytes(US_ASCII));
                assertThat(slow.get(i).readLine()).isEqualTo("HTTP/1.1 100 Continue");
            }
            String value = ".".repeat(100_000);
            assertThat(resp.sendAndReadToEnd("*3\r\n$3\r\nSET\r\n$5\r\nlarge\r\n$100000\r\n" + value + "\r\nping\r\n"))
                    .matches("(?s)-TRYAGAIN .*\\+PONG\r\n");
            assertThat(plain.sendAndReadToEnd(put.formatted(value.length(), "") + value))
                    .startsWith("HTTP/1.1 503 ");
        } finally {
            for (RawClient each : slow) {
                each.close();
            }
        }
        try (Jedis jedis = connectJedis(20_000)) {
            assertThat(jedis.exists("large")).isFalse();
        }
    }

    /**
     * A stopping leader must keep serving until it has transferred leadership, and a request's timeout may be longer
     * than the node's shutdown timeout.
     */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void A4_stoppingNodeKeepsServingAndRespondsToPendingRequests(boolean encrypted) throws Exception {
        Path certs = directory.resolve("certs");
        Credentials credentials = encrypted ? new Credentials("", certs) : Credentials.NONE;
        if (encrypted) {
            List<String> localHosts = List.of("127.0.0.1", "localhost");
            new CertificateGenerator(certs, LocalDateTime.now().minusMinutes(5), 5)
                    .createMissingCertificates(Map.of("n1", localHosts));
            // Both nodes run on localhost, so they can share a certificate.
            Files.copy(certs.resolve("n1.pem"), certs.resolve("n2.pem"));
            Files.copy(certs.resolve("n1-key.pem"), certs.resolve("n2-key.pem"));
        }
        start("{ g1: [n1], g2: [n2] }", "60s" + (encrypted ? "\ntls: " + certs : ""), credentials);
        cluster.stop(2);
        try (RawClient idle = new RawClient(cluster.node(1), credentials.open());
                RawClient busy = new RawClient(cluster.node(1), credentials.open());
                RawClient slow = new RawClient(cluster.node(1), credentials.open())) {
            for (RawClient each : List.of(idle, busy, slow)) {
                each.sendBytes("ping\r\n".getBytes(US_ASCII));
                assertThat(each.readLine()).isEqualTo("+PONG");
            }
            busy.sendBytes("set {3}k v\r\n".getBytes(US_ASCII));
            slow.sendBytes("ping\r\nappend {0}log .\r\n".getBytes(US_ASCII));
            assertThat(slow.readLine()).isEqualTo("+PONG");
            try (KvClient client = cluster.createClient(20_000)) {
                await().until(() -> client.get("{3}k") != null);
            }
            CompletableFuture<Boolean> stopped = CompletableFuture.supplyAsync(() -> cluster.stop(1, 15_000));
            assertThat(idle.readToEnd()).isEmpty();
            for (int i = 0; i < 10; i++) {
                busy.sendBytes("ping\r\n".getBytes(US_ASCII));
            }
            assertThat(busy.readToEnd()).isEqualTo("+OK\r\n");
            try (KvClient client = cluster.createClient(20_000)) {
                client.put("{3}k", "w");
            }
            assertThat(stopped).isNotDone();
            assertThat(slow.readToEnd()).matches("-(CLUSTERDOWN|UNKNOWN) .*\r\n");
            assertThat(stopped.join()).isTrue();
        }
    }

    private Jedis connectJedis(int timeoutMs) {
        return new Jedis(cluster.node(1).host(), cluster.node(1).port(), timeoutMs);
    }

    /** Appends one character to the test key over HTTP and expects the write to succeed. */
    private void appendOverHttp(int timeoutMs) throws IOException, InterruptedException {
        assertThat(http.send(newAppendRequest(timeoutMs), HttpResponse.BodyHandlers.ofString())
                        .statusCode())
                .isEqualTo(200);
    }

    private HttpRequest newAppendRequest(int timeoutMs) {
        return HttpRequest.newBuilder(
                        URI.create("http://" + cluster.node(1).address() + "/v1/kv/%7B0%7Dlog?route=proxy"))
                .timeout(Duration.ofMillis(timeoutMs))
                .POST(HttpRequest.BodyPublishers.ofString("."))
                .build();
    }
}
