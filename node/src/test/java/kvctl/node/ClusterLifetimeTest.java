package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.KvLock;
import kvctl.client.Reads;
import kvctl.client.Scan;
import kvctl.client.Watch;
import kvctl.node.topology.Topology;
import kvctl.protocol.KeyEvent.Scope;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that nothing that a client keeps from one cluster is applied to another with the same name and addresses. */
@Tag("ci")
final class ClusterLifetimeTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @TempDir
    Path directory;

    private TestCluster cluster;
    private KvClient client;

    @BeforeEach
    void startCluster() throws IOException {
        cluster = TestCluster.ofThreeNodes(directory).startAll();
        client = cluster.createClient(TIMEOUT.toMillis());
        client.put("{a}city", "Delhi");
    }

    @AfterEach
    void stopCluster() {
        client.close();
        cluster.close();
    }

    @Test
    void T7_positionsOfPurgedClusterAreRejected() throws IOException {
        String ofKey = position(Scope.KEY, "{a}city");
        String ofOneShard = position(Scope.PREFIX, "{a}");
        String ofAllShards = position(Scope.PREFIX, "");
        purge();
        cluster.start(1);
        // This request connects the node's embedded clients before the node can know its cluster.
        assertThatThrownBy(() -> httpStatus(1, "/v1/watch?prefix=", 500)).isInstanceOf(SocketTimeoutException.class);
        cluster.start(2);
        cluster.start(3);
        client.put("{a}city", "Agra"); // This write has the version that the positions end at.

        assertRejected(() -> resume(Scope.KEY, "{a}city", ofKey));
        assertRejected(() -> resume(Scope.PREFIX, "{a}", ofOneShard));
        assertRejected(() -> resume(Scope.PREFIX, "", ofAllShards));
        String current = position(Scope.PREFIX, "");
        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            awaitHttpStatus(nodeId, "/v1/watch?prefix=&after=" + ofAllShards, 410);
            awaitHttpStatus(nodeId, "/v1/watch?prefix=&after=" + current, 200);
        }
    }

    @Test
    void positionsSurviveRestartsAndLostDisks() throws IOException {
        String before = position(Scope.PREFIX, "");
        cluster.close();
        cluster.startAll();
        client.get("{a}city");
        cluster.stop(1);
        delete(cluster.dataDirectory(1));
        cluster.start(1);

        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            awaitHttpStatus(nodeId, "/v1/watch?prefix=&after=" + before, 200);
        }
        resume(Scope.PREFIX, "", before);
        resume(Scope.PREFIX, "", before.substring(0, before.lastIndexOf('.'))); // An older release issues this form.
        try (Watch watch = client.watch("{a}city")) {
            assertThat(watch.position())
                    .as("the position of a key is a version")
                    .isEqualTo("1");
        }
    }

    @Test
    void clientMovesToNewClusterAndEndsItsWorkInOldOne() throws IOException {
        client.await(CompletableFuture.allOf(IntStream.range(0, 5000)
                .mapToObj(i -> client.putAsync("{a}row" + i, "old"))
                .toArray(CompletableFuture<?>[]::new)));
        Scan scan = client.scan("{a}row");
        assertThat(client.await(scan.next())).isNotEmpty();
        try (Watch watch = client.watchPrefix("");
                KvLock lock = client.lock("job", Duration.ofSeconds(10), TIMEOUT)) {
            client.await(watch.nextAsync());
            purge();
            cluster.startAll();
            try (KvClient other = cluster.createClient(TIMEOUT.toMillis())) {
                other.put("{a}city", "Agra");
            }

            // The client has seen a much higher version of this shard, which a stale read must not wait for.
            await().atMost(TIMEOUT)
                    .until(() -> "Agra".equals(client.with(Reads.STALE).get("{a}city")));
            assertRejected(() -> client.await(scan.rest()));
            assertRejected(
                    () -> watch.forEach(event -> assertThat(event.keyAsString()).isEqualTo("job")));
            assertThat(lock.lost()).succeedsWithin(TIMEOUT);
        }
        try (Watch watch = client.watchPrefix("")) {
            client.put("city", "Pune");
            assertThat(watch.next().get(0).keyAsString()).isEqualTo("city");
        }
    }

    @Test
    void clientKeepsItsClusterWhenAnotherTakesPortOfStoppedNode() {
        cluster.stop(1);
        Topology namesake = Topology.parse(
                "other.yaml",
                "cluster: test\nnodes: { n1: { port: " + cluster.node(1).port() + " } }\n");
        Node other = Node.start(namesake, "n1", directory.resolve("other"), error -> {});
        try (KvClient otherClient = KvClient.builder()
                .endpoints(cluster.node(1).address())
                .requestTimeout(TIMEOUT)
                .build()) {
            otherClient.put("{a}city", "Lima");
            // Stale reads go to all replicas in turn.
            for (int i = 0; i < 30; i++) {
                assertThat(client.with(Reads.STALE).get("{a}city")).isEqualTo("Delhi");
            }
            client.put("{a}city", "Agra");
            assertThat(otherClient.get("{a}city")).isEqualTo("Lima");
        } finally {
            other.stop();
        }
    }

    private String position(Scope scope, String watched) {
        try (Watch watch = client.watch(scope, watched, null)) {
            client.await(watch.begun());
            return scope == Scope.KEY ? watch.qualifiedPosition() : watch.position();
        }
    }

    private void resume(Scope scope, String watched, String position) {
        try (Watch watch = client.watch(scope, watched, position)) {
            client.await(watch.begun());
        }
    }

    private static void assertRejected(ThrowingCallable action) {
        assertThatThrownBy(action)
                .hasMessageContaining("belongs to another cluster")
                .isInstanceOfSatisfying(
                        KvException.class, e -> assertThat(e.code()).isEqualTo(KvException.Code.CONFLICT));
    }

    private void awaitHttpStatus(int nodeId, String path, int expected) {
        await().atMost(TIMEOUT)
                .pollDelay(Duration.ZERO)
                .until(() -> httpStatus(nodeId, path, 0), code -> code == expected);
    }

    private int httpStatus(int nodeId, String path, int timeoutMs) throws IOException {
        HttpURLConnection connection =
                (HttpURLConnection) URI.create("http://" + cluster.node(nodeId).address() + path)
                        .toURL()
                        .openConnection();
        connection.setReadTimeout(timeoutMs);
        try {
            return connection.getResponseCode();
        } finally {
            connection.disconnect();
        }
    }

    private void purge() throws IOException {
        cluster.close();
        for (int nodeId : List.of(1, 2, 3)) {
            delete(cluster.dataDirectory(nodeId));
        }
    }

    private static void delete(Path top) throws IOException {
        try (Stream<Path> paths = Files.walk(top)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        }
    }
}
