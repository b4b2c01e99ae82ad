package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import kvctl.protocol.Change;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the health of a node that keeps a replica whose group cannot confirm its removal (HAZARDS M16). */
@Tag("ci")
final class RetainedReplicaTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(40);

    @Test
    void nodeKeepsTheReplicaButIsReadyAndRaisesNoAlert(@TempDir Path directory) throws Exception {
        String groups = "{ g1: [n1], g2: [n2, n3, n4] }\ncontroller: [n1]";
        try (TestCluster cluster = new TestCluster(directory, 4, groups, "{ heartbeat: 50ms, election: 300ms }")) {
            cluster.startAll().awaitLeader(ShardMap.CONTROLLER);
            cluster.awaitLeader(2);
            await().atMost(TIMEOUT).until(() -> cluster.replicaStatus(2, 2).lastApplied() > 0);
            cluster.stop(2);
            try (RawClient client = RawClient.connect(cluster.node(1))) {
                Change leave = new Change.Leave(List.of("g2"));
                client.call(new Request.Reconfigure(System.currentTimeMillis(), 1, 0, false, leave));
                await().atMost(TIMEOUT)
                        .until(() -> ((Response.MapReply) client.call(new Request.GetMap()))
                                        .map()
                                        .group(2)
                                == null);
            }
            cluster.stop(3);
            cluster.stop(4);
            cluster.start(2);

            await().atMost(TIMEOUT)
                    .untilAsserted(() -> assertThat(get(cluster, "/readyz")).startsWith("HTTP/1.1 200"));
            assertThat(get(cluster, "/metrics")).startsWith("HTTP/1.1 200").doesNotContain("kvctl_raft_knows_leader{");
            assertThat(cluster.replicaStatus(2, 2).lastLogIndex()).isPositive();
        }
    }

    private static String get(TestCluster cluster, String path) throws IOException {
        try (RawClient client = new RawClient(cluster.node(2))) {
            return client.sendAndReadToEnd("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n");
        }
    }
}
