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
 * Three nodes with one group, for all tests of this process that need no other cluster. Whoever takes it may break it, and gives it
 * back: then all nodes run again, without a fault or a key, and the groups are those of the beginning. Between tests the nodes
 * are paused, since their heartbeats would take a tenth of a processor.
 */
final class SharedCluster {
    /** Null: there is none yet, or the last one could not be put right. */
    private static Kvctl kvctl;

    private static String fresh;
    private static boolean isTaken;

    private SharedCluster() {}

    static Kvctl take() throws IOException, InterruptedException {
        if (isTaken) {
            kvctl.cleanUp(); // By a test that failed.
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
            isTaken = true; // If it does not come back, the next test gets another one.
            kvctl.run("-e", "resume all", "-e", "wait healthy --timeout 90s").succeeds();
        }
        isTaken = true;
        return kvctl;
    }

    /** @throws AssertionError if it can't be made as it was; the next test gets another one */
    static void giveBack() throws IOException, InterruptedException {
        if (!isTaken) {
            return; // There was none to take.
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
