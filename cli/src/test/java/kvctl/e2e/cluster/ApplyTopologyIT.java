package kvctl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.client.KvClient;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SequenceAppender;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Applies an edited topology file to a running cluster. */
final class ApplyTopologyIT {
    @TempDir
    private static Path home;

    private static KvctlRunner kvctl;

    @BeforeAll
    static void startCluster() throws Exception {
        kvctl = new KvctlRunner(home);
        kvctl.startCluster("--nodes", "5", "--groups", "1");
    }

    @AfterAll
    static void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    void applyMovesControllerGroupAndRestartsOnlyNodesWithChangedSettings() throws Exception {
        int port = kvctl.basePort();
        Path file = Files.writeString(home.resolve("edited.yaml"), """
                cluster: demo
                base_port: %d
                nodes: { n1: , n2: , n3: , n4: , n5: }
                controller: [n3, n4, n5]
                groups: { g1: [n1, n2, n3, n4, n5] }
                """.formatted(port));
        String[] apply = {"cluster", "up", "-f", file.toString(), "--apply"};
        assertThat(kvctl.run(apply).assertSuccess().err())
                .containsPattern("replica move controller n\\d n\\d")
                .contains("now matches " + file);
        assertThat(kvctl.run("status", "-o", "json").assertSuccess().out())
                .containsPattern("\"group\":\"controller\"[^\\]]*\"n3\"[^\\]]*\"n4\"[^\\]]*\"n5\"");
        Files.writeString(file, Files.readString(file).replace("n2: ,", "n2: { heap: 200MiB },"));
        assertThat(kvctl.run("doctor").out()).contains("warning\tsettings\t", "not in effect: heap.", "--apply");
        NodeProcessManager processes = new NodeProcessManager(kvctl.clusterDir("demo"));
        long unchangedPid = processes.pid("n1");
        try (KvClient client = KvctlRunner.newClient(port)) {
            SequenceAppender writer = SequenceAppender.start(client, "load", 50);
            assertThat(kvctl.run(apply).assertSuccess().err())
                    .contains("Applying heap with a rolling restart", "now matches " + file);
            writer.stopAndVerify();
        }
        assertThat(ProcessHandle.of(processes.pid("n2"))
                        .orElseThrow()
                        .info()
                        .commandLine()
                        .orElseThrow())
                .contains("-Xmx" + (200 << 20));
        assertThat(processes.pid("n1")).isEqualTo(unchangedPid);
        assertThat(kvctl.run("doctor").out()).doesNotContain("not in effect");

        kvctl.run("replica", "remove", "g1", "n1", "--wait").assertSuccess();
        assertThat(kvctl.run("doctor").out())
                .as("a manual change is not an edit of the file")
                .doesNotContain("not in effect");
        Files.writeString(file, Files.readString(file).replace("controller: [n3, n4, n5]\n", ""));
        assertThat(kvctl.run("doctor").out())
                .as("the file is back at the initial members")
                .contains("not in effect: nodes or groups.");
    }
}
