package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.node.topology.Topology;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/**
 * Tests the graceful shutdown of a node while HTTP and RESP clients keep pipelining requests without waiting for
 * responses.
 */
final class GracefulShutdownTest {
    private static final int KEY_COUNT = 8;

    @TempDir
    Path directory;

    @Test
    void A9_inFlightRequestsGetResponsesBeforeNodeStops() throws Exception {
        try (TestCluster cluster = TestCluster.ofThreeNodes(directory, "{ heartbeat: 50ms, election: 1500ms }")
                .startAll()) {
            Topology.Node leader = cluster.node(cluster.awaitLeader(1));
            List<CompletableFuture<String>> resp = new ArrayList<>();
            List<CompletableFuture<String>> http = new ArrayList<>();
            resp.add(sendUntilClosed(
                    leader,
                    testKeysWithPrefix("resp").map("append %s .\r\n"::formatted).collect(Collectors.joining())));
            testKeysWithPrefix("http")
                    .forEach(key -> http.add(sendUntilClosed(
                            leader,
                            "POST /v1/kv/%s?route=proxy HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n."
                                    .formatted(key))));
            try (Jedis jedis = connectJedis(leader)) {
                await().atMost(Duration.ofSeconds(60))
                        .until(() -> totalValueLength(jedis, "resp") > 100 && totalValueLength(jedis, "http") > 100);
            }
            cluster.stop(leader.id());
            try (Jedis jedis = connectJedis(cluster.node(leader.id() % 3 + 1))) {
                assertThat(totalValueLength(jedis, "resp")).isEqualTo(countSuccessfulResponses(resp, ":.*"));
                assertThat(totalValueLength(jedis, "http"))
                        .isEqualTo(countSuccessfulResponses(http, "HTTP/1.1 200 OK"));
            }
        }
    }

    private static Stream<String> testKeysWithPrefix(String prefix) {
        return IntStream.range(0, KEY_COUNT).mapToObj(i -> prefix + i);
    }

    /** Returns the total length of the values of all test keys with the given prefix. */
    private static long totalValueLength(Jedis jedis, String prefix) {
        return testKeysWithPrefix(prefix).mapToLong(jedis::strlen).sum();
    }

    private static long countSuccessfulResponses(List<CompletableFuture<String>> connections, String successPattern) {
        return connections.stream()
                .flatMap(each -> each.join().lines())
                .filter(line -> line.matches(successPattern))
                .count();
    }

    private static Jedis connectJedis(Topology.Node node) {
        return new Jedis(node.host(), node.port(), 20_000);
    }

    /**
     * Sends the same request repeatedly until the node closes the connection.
     *
     * @return a future that completes with all responses received
     */
    private static CompletableFuture<String> sendUntilClosed(Topology.Node node, String request) {
        RawClient client;
        try {
            client = new RawClient(node);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        byte[] bytes = request.getBytes(StandardCharsets.ISO_8859_1);
        new Thread(() -> writeUntilClosed(client, bytes), "writing").start();
        return CompletableFuture.supplyAsync(
                () -> readAllResponses(client), task -> new Thread(task, "reading").start());
    }

    private static String readAllResponses(RawClient client) {
        try {
            return client.readToEnd();
        } catch (IOException e) {
            return "the responses were lost: " + e;
        }
    }

    private static void writeUntilClosed(RawClient client, byte[] bytes) {
        try {
            while (true) {
                client.sendBytes(bytes);
            }
        } catch (IOException closed) {
            assertThat(closed).isNotNull(); // Expected: the node has closed the connection.
        }
    }
}
