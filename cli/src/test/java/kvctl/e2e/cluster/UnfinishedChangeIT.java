package kvctl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that a command fails if it leaves a local cluster in another state than the requested one. */
final class UnfinishedChangeIT {
    @TempDir
    Path home;

    private KvctlRunner kvctl;

    @BeforeEach
    void startCluster() throws Exception {
        kvctl = new KvctlRunner(home);
        kvctl.startCluster("-f", writeTopology("", ""));
    }

    @AfterEach
    void stopCluster() throws Exception {
        kvctl.cleanUp();
    }

    private String writeTopology(String otherNodes, String settings) throws IOException {
        String yaml = "nodes: { n1: { port: %d }, %s }\ngroups: { g1: [n1] }\ncontroller: [n1]\n%s";
        return Files.writeString(home.resolve("demo.yaml"), yaml.formatted(kvctl.basePort(), otherNodes, settings))
                .toString();
    }

    @Test
    @Tag("soak")
    void applyFailsIfAnAddedNodeKeepsAnotherAddress() throws Exception {
        kvctl.run("node", "add", "n2", "--empty", "--port=" + (kvctl.basePort() + 1), "--wait=120s")
                .assertSuccess();
        String file = writeTopology("n2: { port: " + (kvctl.basePort() + 2) + " }", "");

        assertThat(kvctl.run("cluster", "up", "-f", file, "--apply")
                        .assertExitCode(8)
                        .err())
                .contains("port: " + (kvctl.basePort() + 1), "does not match");
    }

    @Test
    void clusterUpFailsIfTheNodesRunWithOtherJvmArguments() throws Exception {
        kvctl.startCluster("-f", writeTopology("", ""));

        assertThat(kvctl.run("cluster", "up", "-d", "--jvm-arg=-Dname=value")
                        .assertExitCode(8)
                        .err())
                .contains("other JVM arguments");
    }

    @Test
    @Tag("soak")
    void checkpointRestoreFailsIfAFaultCannotBeInjected() throws Exception {
        kvctl.run("-e", "put city Delhi", "-e", "disk n1 slow 1ms", "-e", "checkpoint save slow", "-e", "delete city")
                .assertSuccess();
        kvctl.run("cluster", "down").assertSuccess();
        kvctl.startCluster("-f", writeTopology("", "node: { faults: false }"));

        assertThat(kvctl.run("checkpoint", "restore", "slow", "--yes", "--wait=120s")
                        .assertExitCode(10)
                        .err())
                .contains("n1 could not restore one of its faults");
        assertThat(kvctl.run("get", "city").assertSuccess().out()).isEqualTo("Delhi");
    }
}
