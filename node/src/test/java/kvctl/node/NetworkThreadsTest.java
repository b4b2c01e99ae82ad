package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that replication does not depend on the thread that serves a node's clients. */
@Timeout(120)
class NetworkThreadsTest {
    @Test
    @Tag("ci")
    void A3_followersReplicateWhileTheirClientThreadsAreBusy(@TempDir Path directory) throws Exception {
        CompletableFuture<Void> released = new CompletableFuture<>();
        try (TestCluster cluster = new TestCluster(
                                directory, 3, "{ g1: [n1, n2, n3] }", TestCluster.STABLE_LEADER_SETTINGS)
                        .startAll();
                KvClient client = cluster.createClient(20_000)) {
            int leaderId = cluster.awaitLeader(1);
            client.put("key", "before");
            try {
                cluster.runningNodeIds().stream()
                        .filter(nodeId -> nodeId != leaderId)
                        .forEach(nodeId ->
                                cluster.networkThreads(nodeId).clients().execute(released::join));
                client.put("key", "after");
                assertThat(client.get("key")).isEqualTo("after");
            } finally {
                released.complete(null);
            }
        }
    }
}
