package kvctl.e2e.shell;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.ProcessRef;
import kvctl.e2e.KvctlRunner;
import kvctl.node.health.NodeCondition;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks statements and hints in the conditions of a node that {@code DiagnosisTruthTest} cannot simulate. n3 has the
 * condition while n2 is down, so there is no majority, and starting n3 would not help.
 */
@Tag("soak")
final class NodeConditionsIT {
    private static final Pattern REMEDY = Pattern.compile("'kvctl ([^']+)'(?=[^.]* restores the)");

    @TempDir
    Path temp;

    private KvctlRunner kvctl;
    private ClusterDir dir;

    @AfterEach
    void stopCluster() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    void hintsAreTrueForNodesWithoutUsableData() throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
        dir = kvctl.clusterDir("demo");
        startClusterAndMoveDataOfN3("foreign");
        run("cluster down --purge --yes");
        startClusterAndMoveDataOfN3("own");

        checkStatements("n3 has lost its data directory");
        for (NodeCondition condition :
                List.of(NodeCondition.STARTING, NodeCondition.FOREIGN, NodeCondition.WIPED, NodeCondition.NEW)) {
            run(condition == NodeCondition.NEW ? "kill n1 n2" : "kill n2");
            Path data = temp.resolve(condition.word()).resolve("data");
            Process process = condition == NodeCondition.STARTING
                    ? new ProcessBuilder("sleep", "600").start()
                    : kvctl.startCommand(
                                    "node",
                                    "run",
                                    "--node=n3",
                                    "--topology=" + dir.topologyFile(),
                                    "--data=" + data,
                                    "--tokens=" + dir.tokensDir())
                            .process();
            try {
                dir.write(
                        "n3",
                        new NodeRun(
                                ProcessRef.of(process.pid()).orElseThrow(),
                                NodeRun.State.RUNNING,
                                System.currentTimeMillis()));
                checkStatements("n3 is " + condition.word());
            } finally {
                process.destroyForcibly().waitFor();
            }
        }
    }

    private void startClusterAndMoveDataOfN3(String directory) throws Exception {
        kvctl.startCluster();
        run("put a 1");
        run("wait healthy");
        run("kill n2 n3");
        Files.move(
                dir.dataDir("n3"),
                Files.createDirectory(temp.resolve(directory)).resolve("data"));
    }

    private void checkStatements(String fact) throws Exception {
        await().atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> assertThat(read("status -o table")).contains(fact, "Reads and writes fail"));
        assertThat(read("status -o table") + read("faults -o table")).doesNotContain("kvctl start n3", "are available");
        String error = read("put a 2 --timeout 1s");
        List<String> remedies =
                REMEDY.matcher(error).results().map(match -> match.group(1)).toList();
        assertThat(remedies).as(error).hasSize(1);
        run(remedies.get(0));
        run("put a 3");
    }

    private String read(String line) throws Exception {
        KvctlRunner.CommandResult result = kvctl.run(line.split(" "));
        return (result.out() + result.err()).replaceAll("\\s+", " ");
    }

    private void run(String line) throws Exception {
        kvctl.run(line.split(" ")).assertSuccess();
    }
}
