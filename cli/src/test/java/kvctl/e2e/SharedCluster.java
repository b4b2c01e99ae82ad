package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.cli.BuildArtifacts;
import kvctl.client.KvClient;
import kvctl.client.Result;
import kvctl.cluster.local.ClusterDir;

/**
 * A cluster of three nodes and one group that is shared by all tests in this JVM that need no special topology. A test
 * acquires the cluster, may inject any faults, and releases it. On release, all nodes are started again, faults and
 * keys are removed, and the groups must match their initial state. The nodes are paused between tests, because their
 * heartbeats would use a tenth of a CPU.
 */
public final class SharedCluster {
    /**
     * The kvctl command runner of the shared cluster, or null if no cluster has been started yet or the last one could
     * not be reset.
     */
    private static KvctlRunner kvctl;

    private static String initialState;
    private static boolean isAcquired;

    private SharedCluster() {}

    public static KvctlRunner acquire() throws IOException, InterruptedException {
        if (isAcquired) {
            kvctl.cleanUp(); // The previous test failed without releasing the cluster.
            kvctl = null;
        }
        isAcquired = false;
        if (kvctl == null) {
            Path home = BuildArtifacts.COMMAND.resolveSibling("shared-cluster-" + KvctlRunner.FORK_NUMBER);
            ClusterDir.deleteTree(home);
            KvctlRunner next = new KvctlRunner(home);
            next.startCluster("--nodes", "3", "--groups", "1");
            initialState = captureClusterState(next);
            kvctl = next;
        } else {
            // Set before resuming the nodes, so that the next test gets a new cluster if resuming fails.
            isAcquired = true;
            kvctl.run("-e", "resume all", "-e", "wait healthy --timeout 90s").assertSuccess();
        }
        isAcquired = true;
        return kvctl;
    }

    /**
     * Resets the cluster to its initial state and pauses it.
     *
     * @throws AssertionError if the cluster cannot be reset, in which case the next test gets a new one
     */
    public static void release() throws IOException, InterruptedException {
        if (!isAcquired) {
            return; // The cluster was never acquired.
        }
        KvctlRunner used = kvctl;
        kvctl = null;
        isAcquired = false;
        try {
            used.run("-e", "resume all", "-e", "heal", "-e", "start all").assertSuccess();
            deleteAllKeys(used);
            assertThat(captureClusterState(used)).isEqualTo(initialState);
            used.run("pause", "all").assertSuccess();
            kvctl = used;
        } finally {
            if (kvctl == null) {
                used.cleanUp();
            }
        }
    }

    private static String captureClusterState(KvctlRunner runner) throws IOException, InterruptedException {
        return runner.run("-e", "wait healthy --timeout 90s", "-e", "scan", "-e", "faults", "-e", "query")
                .assertSuccess()
                .out();
    }

    private static void deleteAllKeys(KvctlRunner runner) {
        try (KvClient client = KvctlRunner.newClient(runner.basePort())) {
            List<CompletableFuture<Result>> deletes =
                    client.scan(new byte[0], new byte[0], Long.MAX_VALUE).rest().join().stream()
                            .map(row -> client.deleteAsync(row.key()))
                            .toList();
            deletes.forEach(client::await);
        }
    }
}
