package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import kvctl.client.KvClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests on real nodes that the HTTP and RESP gateways send stale reads elsewhere while the local replica is slow. */
@Tag("ci")
final class GatewaySlowReplicaTest {
    private static final Duration PROMISED = Duration.ofSeconds(20);
    private static final String HTTP_READ =
            "GET /v1/kv/city?read=stale HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    private static final String RESP_READ = "readonly\r\nget city\r\n";

    @TempDir
    Path directory;

    @Test
    void staleReadsBypassLocalReplicaWhoseDiskHangs() throws Exception {
        String settings = "{ heartbeat: 50ms, election: 1s, faults: true }\nanswer_within: 300ms";
        try (TestCluster cluster = new TestCluster(directory, 3, "{ g1: [n1, n2, n3] }", settings).startAll();
                TestFaultInjector injector = new TestFaultInjector(cluster);
                KvClient client = cluster.createClient(PROMISED.toMillis())) {
            int follower = cluster.awaitLeader(1) % 3 + 1;
            client.put("city", "Delhi");
            awaitValue(cluster, follower, "Delhi");

            injector.injectOnNode(follower, 0, "f1", "disk n" + follower + " slow 1m");
            try {
                client.put("city", "Agra");
                awaitValue(cluster, follower, "Agra");
            } finally {
                injector.heal("f1"); // The node cannot stop while its disk hangs.
            }
        }
    }

    private static void awaitValue(TestCluster cluster, int nodeId, String value) {
        await().atMost(PROMISED).untilAsserted(() -> {
            assertThat(send(cluster, nodeId, HTTP_READ))
                    .startsWith("HTTP/1.1 200 ")
                    .endsWith(value);
            assertThat(send(cluster, nodeId, RESP_READ)).endsWith(value + "\r\n");
        });
    }

    private static String send(TestCluster cluster, int nodeId, String request) throws IOException {
        try (RawClient client = new RawClient(cluster.node(nodeId))) {
            return client.sendAndReadToEnd(request);
        }
    }
}
