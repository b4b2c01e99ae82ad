package kvctl.ops.topology;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.cli.TestConsole;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.StoredTopology;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyFile;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how commands compare a cluster with its edited topology file. An idle process stands in for the node. */
final class UnappliedChangesTest {
    private final TestConsole kv = new TestConsole();

    @TempDir
    Path home;

    private ClusterDir dir;
    private Path file;
    private String original;
    private Process node;

    @BeforeEach
    void simulateRunningCluster() throws IOException {
        kv.env.put("KVCTL_HOME", home.toString());
        dir = ClusterDir.of(home, "lab");
        file = home.resolve("t.yaml");
        try (ServerSocket unused = listen()) {
            original = "cluster: lab\nnodes: 1\nbase_port: " + unused.getLocalPort() + "\n";
        }
        store(original);
        node = new ProcessBuilder("cat").start();
        dir.write("n1", new NodeRun(ProcessRef.of(node.pid()).orElseThrow(), NodeRun.State.RUNNING, 1));
    }

    @AfterEach
    void stopProcess() {
        node.destroy();
    }

    private static ServerSocket listen() throws IOException {
        return new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
    }

    private void store(String yaml) throws IOException {
        Topology topology = Topology.read(Files.writeString(file, yaml));
        StoredTopology.write(dir, topology);
        StoredTopology.writeSource(dir, TopologyFile.read(file));
        dir.write(StoredTopology.toEndpoints(topology, 1));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            tls: certs                       | tls           | by restarting all nodes at once
            tokens: certs                    | tokens        | by restarting all nodes at once
            read: stale                      | read          | with a rolling restart
            ack: leader                      | ack           | with a rolling restart
            redis: moved                     | redis         | with a rolling restart
            answer_within: 1s                | answer_within | with a rolling restart
            replace_after: 1m                | replace_after | with a rolling restart
            move_leaders: false              | move_leaders  | with a rolling restart
            names: [kv.example.org]          | names         | with a rolling restart
            node: {heap: 512m}               | heap          | with a rolling restart
            node: {snapshot: {entries: 500}} | snapshot      | with a rolling restart
            node: {heartbeat: 50ms}          | heartbeat     | with a rolling restart
            node: {election: 2s}             | election      | with a rolling restart
            node: {faults: false}            | faults        | with a rolling restart
            """)
    void clusterUpNamesChangedSettingAndTheCommandThatAppliesIt(String line, String name, String restart)
            throws IOException {
        Files.writeString(file, original + line + "\n");
        assertThat(kv.run("cluster", "up", "-d", "-f", file.toString())).isEqualTo(8);
        assertThat(kv.err())
                .contains(
                        "are not in effect: " + name + ".",
                        "kvctl cluster up -f " + file + " --apply applies them " + restart);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''                      | tls: certs               | tls
            ''                      | tokens: certs            | tokens
            tokens: leaked          | tokens: certs            | tokens
            allow_other_users: true | allow_other_users: false | allow_other_users
            """)
    void noNodeStartsWithLessProtectionThanTheFileAsksFor(String before, String after, String name) throws Exception {
        store(original + before + "\n");
        Files.writeString(file, original + after + "\nread: stale\n");
        List<String> commands = List.of("start all", "restart n1", "cluster restart --at-once", "cluster up -d");
        for (String command : commands) {
            assertThat(kv.run(command.split(" "))).as(command).isEqualTo(8);
            assertThat(kv.err()).contains("not in effect: " + name + ". No node", file + " --apply");
        }
        assertThat(node.isAlive()).isTrue();
        node.destroyForcibly().waitFor();
        for (String command : commands) {
            assertThat(kv.run(command.split(" "))).as(command).isEqualTo(8);
            assertThat(kv.err()).contains("not in effect: " + name + ".", file + " starts the cluster with them\n");
        }
        Files.writeString(file, original + after + "\ngroups: 3\n");
        assertThat(kv.run("start", "n1")).isEqualTo(8);
        assertThat(kv.err()).contains("once the file has the cluster's nodes, groups and shards again");
    }

    @Test
    void nodesMayStartIfTheFileAsksForNoMoreProtectionThanTheyGet() throws IOException {
        String secured = original + "tls: certs\ntokens: certs\n";
        // The rolling restart that applies a file finds the settings stored, although a node still has the old ones.
        store(secured + "allow_other_users: true\n");
        StoredTopology.writeRunning(dir, "n1", StoredTopology.read(dir));
        store(secured);
        for (String yaml : List.of(
                secured + "read: stale\n",
                original + "allow_other_users: true\n",
                original + "tsl: new\n",
                original.replace("lab", "other") + "tls: new\n")) {
            Files.writeString(file, yaml);
            assertThatCode(() -> UnappliedChanges.requireProtection(dir))
                    .as(yaml)
                    .doesNotThrowAnyException();
        }
    }

    @Test
    void fileIsComparedOnlyWhileItDescribesTheCluster() throws IOException {
        assertThat(UnappliedChanges.find(dir)).isNull();
        Files.writeString(file, original + "shards: 4\nread: stale\n");
        assertThat(UnappliedChanges.find(dir).message()).endsWith(": shards, read.");
        assertThat(UnappliedChanges.find(dir).hint()).doesNotContain("--apply");
        Files.writeString(file, original + "groups: 3\n");
        assertThat(UnappliedChanges.find(dir).message()).endsWith(": nodes or groups.");
        Files.writeString(file, original + "tsl: certs\n");
        assertThat(UnappliedChanges.find(dir).message()).contains("has errors");
        Files.writeString(file, original.replace("lab", "other") + "read: stale\n");
        assertThat(UnappliedChanges.find(dir)).isNull();
        Files.delete(file);
        assertThat(UnappliedChanges.find(dir)).isNull();
    }

    @Test
    void settingIsNotInEffectUntilInterruptedRollingRestartHasReachedEveryNode() throws IOException {
        StoredTopology.writeRunning(dir, "n1", StoredTopology.read(dir));
        store(original + "read: stale\n");
        assertThat(UnappliedChanges.find(dir).message()).endsWith(": read.");
        StoredTopology.forgetRunning(dir, "n1");
        assertThat(UnappliedChanges.find(dir)).isNull();
    }

    @Test
    void applyChangesNothingIfTheNodeCouldNotStartOrWouldLoseItsData() throws IOException {
        assertApplyIsRefused(original + "tls: certs\n", 8, "ca.pem is missing");
        assertApplyIsRefused(original + "tokens: certs\n", 8, "admin.token is missing");
        try (ServerSocket occupied = listen()) {
            assertApplyIsRefused("cluster: lab\nnodes: 1\nbase_port: " + occupied.getLocalPort(), 8, "is in use");
        }
        store(original + "storage: memory\n");
        assertApplyIsRefused(original + "storage: memory\nread: stale\n", 9, "kvctl backup FILE");
    }

    private void assertApplyIsRefused(String yaml, int exitCode, String reason) throws IOException {
        Topology before = StoredTopology.read(dir);
        Files.writeString(file, yaml);
        assertThat(kv.run("cluster", "up", "-f", file.toString(), "--apply"))
                .as(kv.err())
                .isEqualTo(exitCode);
        assertThat(kv.err()).contains(reason);
        assertThat(StoredTopology.read(dir)).isEqualTo(before);
        assertThat(dir.state("n1")).isEqualTo(NodeRun.State.RUNNING);
    }
}
