package kvctl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.StoredTopology;
import kvctl.e2e.KvctlRunner;
import kvctl.node.topology.Topology;
import kvctl.ops.launch.ClusterLock;
import kvctl.platform.HardStateSlots;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests startup when nodes cannot find a leader, and restarts of clusters whose membership has changed. */
final class StartupIT {
    @TempDir
    private Path home;

    private KvctlRunner kvctl;

    @BeforeEach
    void setUp() throws IOException {
        kvctl = new KvctlRunner(home);
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    private Path writeTopology(String settings) throws IOException {
        return Files.writeString(
                home.resolve("t.yaml"), "cluster: demo\nbase_port: " + kvctl.basePort() + "\n" + settings + "\n");
    }

    @Test
    @Tag("soak")
    void isolatedNodeStartsAndLostGroupDoesNotBlockOtherGroups() throws Exception {
        Path file = writeTopology("nodes: { a: , b: , c: , d: }\ncontroller: [c]\ngroups: { g1: [a, b], g2: [c, d] }");
        // This initial heap size exceeds a node's maximum heap. Some organizations set such an option for all JVMs.
        kvctl.withHomeAndEnvironment("", List.of(), Map.of("_JAVA_OPTIONS", "-Xms200m"))
                .startCluster("-f", file.toString());
        kvctl.run("isolate", "a").assertSuccess();
        kvctl.run("kill", "a").assertSuccess();
        assertThat(kvctl.run("start", "a", "--wait", "2m").assertSuccess().err())
                .contains(
                        "The nodes have started, but no leader can be reached by a in g1; active fault: f1 (isolate "
                                + "a",
                        "kvctl heal");

        kvctl.run("cluster", "down").assertSuccess();
        ClusterDir.deleteTree(kvctl.clusterDir("demo").dataDir("a").getParent());
        assertThat(kvctl.run("cluster", "up", "-d", "--wait", "2m", KvctlRunner.FAST_STARTUP_ARG)
                        .assertExitCode(5)
                        .err())
                .contains("is not ready after ", ": no leader in g1: a without its data. Its nodes keep running.");
        kvctl.run("wait", "leader:g2").assertSuccess();
        kvctl.run("kill", "d").assertSuccess();
        assertThat(kvctl.run("start", "d", "--wait", "2m").assertSuccess().err())
                .doesNotContain("have started, but");
    }

    /**
     * The controller group would work without the failed node, but it stores no keys, so starting only the remaining
     * nodes would be useless.
     */
    @Test
    @Tag("soak")
    void partialStartIsNotSuggestedIfNoDataGroupWouldHaveQuorum() throws Exception {
        Path file = writeTopology("nodes: { a: , b: }\ncontroller: [b]\ngroups: { g1: [a] }");
        kvctl.startCluster("-f", file.toString());
        kvctl.run("cluster", "down").assertSuccess();
        Files.writeString(kvctl.clusterDir("demo").dataDir("a").resolve(HardStateSlots.FILE_NAME), "damaged");
        assertThat(kvctl.run("cluster", "up", "-d", KvctlRunner.FAST_STARTUP_ARG)
                        .assertExitCode(8)
                        .err())
                .contains("a did not start: ")
                .doesNotContain("starts the others without it");
    }

    @Test
    @Tag("soak")
    void inMemoryClusterRestartsEmptyWithCurrentMembers() throws Exception {
        Path file = writeTopology("nodes: { n1: , n2: , n3: }\ngroups: { g1: [n1, n2, n3] }\nstorage: memory");
        kvctl.startCluster("-f", file.toString());
        for (int i = 1; i <= 2; i++) {
            kvctl.run("node", "add", "n" + (i + 3)).assertSuccess();
            kvctl.run("node", "remove", "n" + i).assertSuccess();
        }
        kvctl.run("cluster", "down").assertSuccess();
        assertThat(kvctl.run("cluster", "up", "-d", "--wait", "2m", KvctlRunner.FAST_STARTUP_ARG)
                        .assertSuccess()
                        .err())
                .contains("starts again empty");
        kvctl.run("put", "a", "1").assertSuccess();
        kvctl.run("node", "add", "n6").assertSuccess();
        assertThat(kvctl.run("status", "--no-header")
                        .assertSuccess()
                        .out()
                        .lines()
                        .map(line -> line.split("\t")[0]))
                .containsExactly("n3", "n4", "n5", "n6");
        // The original topology file is still accepted.
        kvctl.run("cluster", "up", "-f", file.toString(), "--dry-run").assertSuccess();
    }

    @Test
    void lockedClusterDoesNotPreventStoppingOtherClusters() throws Exception {
        for (String name : List.of("a", "b")) {
            Topology topology = Topology.defaults(name, 1, 1, kvctl.basePort());
            StoredTopology.write(kvctl.clusterDir(name), topology);
            kvctl.clusterDir(name).write(StoredTopology.toEndpoints(topology, 1));
        }
        try (ClusterLock lock = ClusterLock.tryAcquire(kvctl.clusterDir("a")).orElseThrow()) {
            assertThat(lock).isNotNull();
            KvctlRunner.CommandResult down =
                    kvctl.runInSubprocess("cluster", "down", "--all").assertExitCode(7);
            assertThat(down.err()).contains("Another command is changing cluster 'a'.");
            assertThat(down.out()).contains("b\t0\t0\tfalse");
        }
    }
}
