package kvctl.e2e.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Corrupts or deletes files of a cluster and checks that recovery is either automatic or needs only the command that
 * the error message suggests. {@code DamagedFilesTest} covers every file of a node.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class CorruptionRecoveryIT {
    private static final Pattern SUGGESTED_COMMAND = Pattern.compile("'kvctl ([^']*)'");

    @TempDir
    Path home;

    private KvctlRunner kvctl;

    @Tag("short")
    @Test
    void D5_D11_suggestedCommandRepairsCorruptNode() throws Exception {
        kvctl = SharedCluster.acquire();
        kvctl.run("put", "city", "Delhi").assertSuccess();
        // Write a large value, because a node whose Raft log is still short would rebuild its corrupt store by itself
        // from the write-ahead log.
        Path large = Files.write(home.resolve("large"), new byte[1 << 20]);
        kvctl.run("put", "large", "--from-file", large.toString()).assertSuccess();
        Path data = kvctl.clusterDir("demo").dataDir("n3");
        kvctl.awaitCommittedEntriesApplied("demo", "n3");
        kvctl.run("stop", "n3").assertSuccess();
        flipBit(newestXodusFile(data.resolve("env")), 0);
        assertThat(runSuggestedRepair("is corrupt near byte 0")).isEqualTo("cluster repair n3");

        kvctl.run("stop", "n3").assertSuccess();
        Files.delete(data.resolve("promises"));
        assertThat(runSuggestedRepair("the record of the votes of n3 is missing"))
                .isEqualTo("node replace n3");
        kvctl.run("cluster", "verify").assertSuccess();
        kvctl.run("stop", "n1").assertSuccess();
        assertThat(kvctl.run("get", "city").assertSuccess().out()).isEqualTo("Delhi");
        SharedCluster.release();
    }

    private String runSuggestedRepair(String expectedError) throws Exception {
        String stderr = kvctl.run("start", "n3").assertExitCode(8).err();
        String message = stderr.lines()
                .filter(line -> line.startsWith("n3 did not start: "))
                .findFirst()
                .orElse(stderr);
        assertThat(message).contains(expectedError);
        Matcher command = SUGGESTED_COMMAND.matcher(message);
        assertThat(command.find()).as(message).isTrue();
        kvctl.run(command.group(1).split(" ")).assertSuccess();
        return command.group(1);
    }

    @Test
    @Tag("soak")
    void D19_recoversFromCorruptClusterFilesAndLossOfMostDisks() throws Exception {
        kvctl = new KvctlRunner(home);
        kvctl.startCluster();
        kvctl.run("put", "city", "Delhi").assertSuccess();
        try {
            assertClusterFilesSelfHeal();
            recoverFromLossOfMostDisks();
        } finally {
            kvctl.cleanUp();
        }
    }

    /**
     * Deletes the data of a majority of the nodes, then recovers by running the command that {@code status} suggests.
     */
    private void recoverFromLossOfMostDisks() throws Exception {
        kvctl.run("kill", "n2", "n3").assertSuccess();
        deleteRecursively(kvctl.clusterDir("demo").root().resolve("nodes/n2"));
        deleteRecursively(kvctl.clusterDir("demo").root().resolve("nodes/n3"));
        assertThat(kvctl.run("start", "all").err()).contains("without their data");
        assertThat(kvctl.run("get", "city", "--timeout", "2s").code()).isEqualTo(5);
        assertThat(kvctl.run("node", "replace", "n1", "--timeout", "2s")
                        .assertExitCode(9)
                        .err())
                .contains("n1 is still needed");

        List<String> suggested = kvctl.run("status")
                .assertSuccess()
                .err()
                .lines()
                .filter(line -> line.startsWith("  kvctl "))
                .toList();
        assertThat(suggested).containsExactly("  kvctl cluster recover");
        kvctl.run("cluster", "recover", "--yes").assertSuccess();
        assertThat(kvctl.run("get", "city").assertSuccess().out()).isEqualTo("Delhi");
    }

    private static void deleteRecursively(Path directory) throws IOException {
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }

    private void assertClusterFilesSelfHeal() throws Exception {
        Path root = kvctl.clusterDir("demo").root();
        List<Path> files = Stream.of(
                        "topology.yaml",
                        "cluster.properties",
                        "launch.properties",
                        "run/n1.properties",
                        "run/n3.properties",
                        "tokens/admin.token")
                .map(root::resolve)
                .toList();
        for (Path file : files) {
            flipBit(file, 3);
        }
        kvctl.run("restart", "n3").assertSuccess();
        for (Path file : files) {
            Files.delete(file);
        }
        kvctl.run("restart", "n3").assertSuccess();
        await().atMost(1, TimeUnit.MINUTES) // Retry, because a busy node may be briefly unresponsive.
                .untilAsserted(() -> assertThat(kvctl.run("cluster", "status")
                                .assertSuccess()
                                .out()
                                .lines())
                        .filteredOn(line -> line.contains("running"))
                        .hasSize(3));
        assertThat(kvctl.run("get", "city").assertSuccess().out()).isEqualTo("Delhi");
        assertThat(files).allSatisfy(file -> assertThat(file).isNotEmptyFile());
    }

    private static Path newestXodusFile(Path env) throws IOException {
        try (Stream<Path> files = Files.list(env)) {
            return files.filter(file -> file.toString().endsWith(".xd"))
                    .max(Comparator.naturalOrder())
                    .orElseThrow();
        }
    }

    private static void flipBit(Path file, int offset) throws IOException {
        byte[] content = Files.readAllBytes(file);
        content[offset] ^= 1;
        Files.write(file, content);
    }
}
