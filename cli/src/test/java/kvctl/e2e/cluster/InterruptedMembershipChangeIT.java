package kvctl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.StoredTopology;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import kvctl.node.topology.Topology;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests {@code node add} and {@code node remove} when they run concurrently, or are interrupted after the cluster has
 * accepted the change but before the local files and processes are updated. The interruption is simulated by running
 * the command from another home directory, where it performs only the first step.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class InterruptedMembershipChangeIT {
    @TempDir
    private Path home;

    private KvctlRunner kvctl;

    @AfterEach
    void releaseCluster() throws Exception {
        SharedCluster.release();
    }

    private String address(int node) {
        return "127.0.0.1:" + (kvctl.basePort() + node - 1);
    }

    private ClusterDir clusterDir() {
        return kvctl.clusterDir("demo");
    }

    private List<String> nodeNamesInStoredTopology() {
        return StoredTopology.read(clusterDir()).present().stream()
                .map(Topology.Node::name)
                .toList();
    }

    /**
     * Runs a command with a different kvctl home directory, so that it changes the cluster's membership but none of the
     * cluster's local files or processes.
     */
    private KvctlRunner.CommandResult runFromOtherKvctlHome(String... args) throws Exception {
        Map<String, String> environment = Map.of(
                "KVCTL_HOME",
                home + "/elsewhere",
                "KVCTL_TOKENS",
                clusterDir().tokensDir().toString(),
                "KVCTL_CLUSTER",
                address(1));
        return kvctl.withHomeAndEnvironment("elsewhere", List.of(), environment).run(args);
    }

    @Test
    @Tag("soak")
    void removalKeepsConcurrentlyAddedNodeAndNamesNodeItWaitsFor() throws Exception {
        kvctl = new KvctlRunner(home);
        kvctl.startCluster("--nodes", "4");
        kvctl.run("kill", "n4").assertSuccess();
        KvctlRunner.RunningCommand removal = kvctl.startCommand("node", "remove", "n1");
        await().atMost(5, TimeUnit.MINUTES).until(() -> removal.readStderr().contains("kvctl start n4"));
        kvctl.run("node", "add", "n5", "--empty").assertSuccess();
        kvctl.run("start", "n4").assertSuccess();
        assertThat(removal.awaitExit().assertSuccess().err()).containsOnlyOnce("kvctl start n4");
        assertThat(nodeNamesInStoredTopology()).containsExactly("n2", "n3", "n4", "n5");
        kvctl.cleanUp();
    }

    @Test
    @Tag("soak")
    void repeatingRemoveCompletesInterruptedRemoval() throws Exception {
        kvctl = SharedCluster.acquire();
        kvctl.run("node", "add", "n4", "--empty").assertSuccess();
        runFromOtherKvctlHome("node", "remove", "n4").assertSuccess();
        assertThat(kvctl.run("node", "remove", "n4").assertSuccess().out()).isEqualTo("node\nn4\n");
        assertThat(nodeNamesInStoredTopology()).containsExactly("n1", "n2", "n3");
        assertThat(clusterDir().state("n4").alive()).isFalse();
        assertThat(clusterDir().dataDir("n4")).doesNotExist();
        assertThat(kvctl.run("node", "remove", "n4").assertSuccess().err()).contains("'n4' was already removed");

        kvctl.run("node", "add", "n4", "--empty").assertSuccess();
        kvctl.run("kill", "n4").assertSuccess();
        kvctl.run("-c", address(4) + "," + address(1), "node", "remove", "n4").assertSuccess();
        assertThat(nodeNamesInStoredTopology()).containsExactly("n1", "n2", "n3");
    }

    @Test
    @Tag("soak")
    void leftoversOfRemovedNodeDoNotBlockReuseOfItsName() throws Exception {
        kvctl = SharedCluster.acquire();
        kvctl.run("node", "add", "n4", "--empty").assertSuccess();
        runFromOtherKvctlHome("node", "remove", "n4").assertSuccess();
        Topology next = StoredTopology.read(clusterDir());
        next = next.removing(next.node("n4").id());
        StoredTopology.write(clusterDir(), next);
        clusterDir()
                .write(StoredTopology.toEndpoints(next, clusterDir().endpoints().startedMs()));

        kvctl.run("node", "add", "n4", "--empty").assertSuccess();
        assertThat(nodeNamesInStoredTopology()).containsExactly("n1", "n2", "n3", "n4");
        kvctl.run("wait", "healthy").assertSuccess();
        kvctl.run("node", "remove", "n4").assertSuccess();
    }

    /**
     * Repeats a command while it exits with "outcome unknown". That includes a rejected request that was also sent to
     * another node, which may have accepted it.
     */
    private KvctlRunner.CommandResult runUntilOutcomeKnown(String... args) throws Exception {
        KvctlRunner.CommandResult result = runFromOtherKvctlHome(args);
        while (result.code() == 6) {
            result = runFromOtherKvctlHome(args);
        }
        return result;
    }

    @Test
    void nodeAddChecksPortFirstAndCompletesInterruptedAttempt() throws Exception {
        kvctl = SharedCluster.acquire();
        int port = kvctl.basePort() + 3;
        try (ServerSocket occupied = new ServerSocket(port, 1, InetAddress.getByName("127.0.0.1"))) {
            assertThat(kvctl.run("node", "add", "n4").assertExitCode(8).err())
                    .contains("Port " + occupied.getLocalPort() + " for n4 is in use");
        }
        kvctl.run("node", "add", "n4", "--empty", "--port", "" + (port + 1)).assertSuccess();

        String[] addArgs = {"node", "add", "n5", "--host", "127.0.0.1", "--port", "" + (port + 2)};
        runUntilOutcomeKnown(addArgs).assertSuccess();
        assertThat(runUntilOutcomeKnown(addArgs).assertSuccess().err()).contains("added: true");
        addArgs[addArgs.length - 1] = "" + port;
        assertThat(runUntilOutcomeKnown(addArgs).assertExitCode(7).err()).contains("Node 'n5' already exists");
        assertThat(kvctl.run("node", "add", "n5", "--port", "" + port)
                        .assertExitCode(7)
                        .err())
                .contains("kvctl node remove n5");
        kvctl.run("node", "add", "n5", "--empty").assertSuccess();
        assertThat(nodeNamesInStoredTopology()).containsExactly("n1", "n2", "n3", "n4", "n5");
        kvctl.run("wait", "healthy").assertSuccess();
        kvctl.run("node", "remove", "n5").assertSuccess();
        kvctl.run("node", "remove", "n4").assertSuccess();
    }
}
