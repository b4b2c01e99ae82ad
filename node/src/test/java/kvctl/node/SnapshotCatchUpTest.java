package kvctl.node;

import static kvctl.node.TestCluster.utf8Bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvClient;
import kvctl.client.Result;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a follower catches up from a snapshot if the leader has already compacted the log entries that it needs.
 */
@Timeout(600)
class SnapshotCatchUpTest {
    @TempDir
    Path directory;

    @Test
    void S6_laggingNodeCatchesUpFromSnapshotAndCountsTowardQuorum() throws Exception {
        String settings = "{ heartbeat: 50ms, election: 300ms, snapshot: { entries: 1000, bytes: 1MiB } }";
        try (TestCluster cluster = new TestCluster(directory, 3, "{ g1: [n1, n2, n3] }", settings)) {
            cluster.startAll();
            try (KvClient client = cluster.createClient(60_000)) {
                client.put("early", "1");
                cluster.stop(3);
                long firstMissedIndex =
                        cluster.replicaStatus(cluster.awaitLeader(1), 1).lastLogIndex() + 1;
                List<CompletableFuture<Result>> puts = new ArrayList<>();
                for (int i = 0; i < 5000; i++) {
                    puts.add(client.putAsync(utf8Bytes("k" + i % 700), utf8Bytes("v" + i)));
                }
                puts.forEach(client::await);
                // Write the key once more to get a known final value, because the earlier puts were concurrent and may
                // be applied in any order.
                client.put("k699", "last");
                int leader = cluster.awaitLeader(1);
                await("log dropped")
                        .atMost(Duration.ofSeconds(30))
                        .until(() -> cluster.replicaStatus(leader, 1).firstLogIndex() > firstMissedIndex);

                cluster.start(3);
                await().atMost(Duration.ofSeconds(60))
                        .untilAsserted(() -> assertThat(
                                        cluster.replicaStatus(3, 1).lastApplied())
                                .isEqualTo(cluster.replicaStatus(leader, 1).commitIndex()));
                assertThat(cluster.replicaStatus(3, 1).keys()).isEqualTo(701);

                cluster.stop(leader);
                assertThat(client.get("early")).isEqualTo("1");
                assertThat(client.get("k699")).isEqualTo("last");
                client.put("late", "2");
            }
            assertThat(cluster.fatalErrors).isEmpty();
        }
    }
}
