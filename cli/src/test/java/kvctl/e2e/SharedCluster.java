package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.cli.Shipped;
import kvctl.client.KvClient;
import kvctl.client.Result;
import kvctl.cluster.local.ClusterDir;

/**
 * A cluster of three nodes and one group that is shared by all tests in this JVM that need no special topology. A test
 * acquires the cluster, may inject any faults, and releases it. On release, all nodes are started again, faults and
 * keys are removed, and the groups must match their initial state. The nodes are paused between tests, because their
 * heartbeats would use a tenth of a CPU.
 */
final class SharedCluster {
    /**
     * The runner of the shared cluster, or null if no cluster has been started yet or the last one could not be reset.
     */
    private static Kvctl kvctl;

    private static String fresh;
    private static boolean isTaken;

    private SharedCluster() {}

    static Kvctl take() throws IOException, InterruptedException {
        if (isTaken) {
            kvctl.cleanUp(); // The previous test failed without releasing the cluster.
            kvctl = null;
        }
        isTaken = false;
        if (kvctl == null) {
            Path home = Shipped.COMMAND.resolveSibling("shared-cluster-" + Kvctl.FORK);
            ClusterDir.deleteTree(home);
            Kvctl next = new Kvctl(home);
            next.up("--nodes", "3", "--groups", "1");
            fresh = seen(next);
            kvctl = next;
        } else {
            isTaken = true; // If resuming fails, the next test gets a new cluster.
            kvctl.run("-e", "resume all", "-e", "wait healthy --timeout 90s").succeeds();
        }
        isTaken = true;
        return kvctl;
    }

    /**
     * Resets the cluster to its initial state and pauses it.
     *
     * @throws AssertionError if the cluster cannot be reset, in which case the next test gets a new one
     */
    static void giveBack() throws IOException, InterruptedException {
        if (!isTaken) {
            return; // The cluster was never acquired.
        }
        Kvctl used = kvctl;
        kvctl = null;
        isTaken = false;
        try {
            used.run("-e", "resume all", "-e", "heal", "-e", "start all").succeeds();
            deleteKeys(used);
            assertThat(seen(used)).isEqualTo(fresh);
            used.run("pause", "all").succeeds();
            kvctl = used;
        } finally {
            if (kvctl == null) {
                used.cleanUp();
            }
        }
    }

    private static String seen(Kvctl user) throws IOException, InterruptedException {
        return user.run("-e", "wait healthy --timeout 90s", "-e", "scan", "-e", "faults", "-e", "query")
                .succeeds()
                .out();
    }

    private static void deleteKeys(Kvctl user) {
        try (KvClient client = Kvctl.client(user.basePort())) {
            List<CompletableFuture<Result>> deletes =
                    client.scan(new byte[0], new byte[0], Long.MAX_VALUE).rest().join().stream()
                            .map(row -> client.deleteAsync(row.key()))
                            .toList();
            deletes.forEach(client::await);
        }
    }
}
