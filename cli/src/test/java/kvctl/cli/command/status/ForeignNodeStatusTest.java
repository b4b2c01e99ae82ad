package kvctl.cli.command.status;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.cli.TestConsole;
import kvctl.cluster.local.ClusterDir;
import kvctl.node.TestCluster;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the commands on a cluster whose first node has the data of an earlier cluster with the same name. */
@Tag("ci")
class ForeignNodeStatusTest {
    private final TestConsole kv = new TestConsole();

    @Test
    void commandsUseTheMajorityAndNameTheForeignNode(@TempDir Path directory) throws IOException {
        Path nodes = directory.resolve("nodes");
        try (TestCluster cluster =
                new TestCluster(nodes, 3, "{ g1: [n1, n2, n3] }", "{ heartbeat: 50ms, election: 1s }")) {
            kv.env.put("KVCTL_HOME", directory.toString());
            kv.env.put(
                    "KVCTL_CLUSTER",
                    Stream.of(1, 2, 3).map(id -> cluster.node(id).address()).collect(Collectors.joining(",")));
            writeAndStop(cluster, "old");
            Path leftover = Files.move(cluster.dataDirectory(1), directory.resolve("leftover"));
            ClusterDir.deleteTree(nodes);
            writeAndStop(cluster, "new");
            ClusterDir.deleteTree(cluster.dataDirectory(1));
            Files.move(leftover, cluster.dataDirectory(1));
            cluster.startAll();

            assertThat(kv.run("-e", "append city er", "-e", "expect get city newer"))
                    .as(kv.err())
                    .isZero();
            kv.simulateTerminal();
            assertThat(kv.run("status")).isZero();
            assertThat(kv.out()).containsPattern("n1 +foreign").doesNotContainPattern("n[23] +foreign");
            assertThat(kv.run("doctor")).isEqualTo(ExitCode.EXPECTATION.code());
            assertThat(kv.out()).contains("n1 has the data of another cluster").doesNotContain("can't connect");

            // From the leftover node the healthy ones look foreign, so nothing may advise discarding their data.
            kv.run("-c", cluster.node(1).address(), "-o", "tsv", "doctor");
            assertThat(kv.out()).contains("either side").doesNotContain("empty", "for good");
        }
    }

    private void writeAndStop(TestCluster cluster, String value) {
        cluster.startAll();
        assertThat(kv.run("-e", "wait healthy", "-e", "put city " + value))
                .as(kv.err())
                .isZero();
        cluster.close();
    }
}
