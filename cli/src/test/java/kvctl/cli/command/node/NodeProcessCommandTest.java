package kvctl.cli.command.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import kvctl.cli.TestConsole;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.StoredTopology;
import kvctl.node.topology.Topology;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the messages that commands such as {@code kill} and {@code pause} print for nodes that have no running process.
 */
class NodeProcessCommandTest {
    private final TestConsole kv = new TestConsole();
    private ClusterDir dir;

    @BeforeEach
    void storeClusterMetadata(@TempDir Path home) throws IOException {
        dir = ClusterDir.of(home, "two");
        StoredTopology.write(dir, Topology.parse("t", """
                cluster: two
                nodes: { n1: { port: 7801 }, n2: { port: 7802 } }
                groups: { g1: [n1, n2] }
                """));
        dir.write(StoredTopology.toEndpoints(StoredTopology.read(dir), 1));
        kv.env.put("KVCTL_HOME", home.toString());
    }

    @Test
    void reportsThatNodeHasDied() throws IOException {
        simulateDeadNodeProcess("n1");
        assertThat(runAndGetStderr("kill", "n1")).isEqualTo("Nothing to kill: n1 has died.\n");
        assertThat(runAndGetStderr("pause", "n1")).startsWith("n1 has died: nothing to pause.");
        assertThat(runAndGetStderr("kill", "all")).isEqualTo("Nothing to kill: n1 died, n2 never started.\n");
        simulateDeadNodeProcess("n2");
        assertThat(runAndGetStderr("kill", "all")).isEqualTo("Nothing to kill: all nodes have died.\n");
    }

    @Test
    void reportsThatNodeWasNeverStarted() {
        assertThat(runAndGetStderr("stop", "n1")).isEqualTo("Nothing to stop: n1 was never started.\n");
        assertThat(runAndGetStderr("pause", "n1")).startsWith("n1 was never started: nothing to pause.");
        assertThat(runAndGetStderr("stop", "all")).isEqualTo("Nothing to stop: all nodes were never started.\n");
    }

    private void simulateDeadNodeProcess(String node) throws IOException {
        ProcessRef deadProcess =
                new ProcessRef(999_999_999, 0, ProcessRef.self().born());
        dir.write(node, new NodeRun(deadProcess, NodeRun.State.RUNNING, 0));
    }

    private String runAndGetStderr(String... args) {
        kv.run(args);
        return kv.err();
    }
}
