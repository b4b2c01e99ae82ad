package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Corrupts or deletes files of a cluster and checks that recovery is either automatic or needs only the command that
 * the error message suggests. {@code DamagedFilesTest} covers every file of a node.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class DamageIT {
    private static final Pattern COMMAND = Pattern.compile("'kvctl ([^']*)'");

    @TempDir
    Path home;

    private Kvctl kvctl;

    @Test
    void D5_D11_theCommandThatADamagedNodeNamesMendsIt() throws Exception {
        kvctl = SharedCluster.take();
        kvctl.run("put", "city", "Delhi").succeeds();
        // Write a large value, because a node whose log is still short would recover by itself from the write-ahead
        // log.
        Path large = Files.write(home.resolve("large"), new byte[1 << 20]);
        kvctl.run("put", "large", "--from-file", large.toString()).succeeds();
        Path data = kvctl.cluster("demo").dataDir("n3");
        kvctl.awaitApplied("demo", "n3");
        kvctl.run("stop", "n3").succeeds();
        flip(newest(data.resolve("env")), 0);
        assertThat(mendAsTold("is damaged near byte 0")).isEqualTo("cluster repair n3");

        kvctl.run("stop", "n3").succeeds();
        Files.delete(data.resolve("promises"));
        assertThat(mendAsTold("the record of the votes of n3 is missing")).isEqualTo("node replace n3");
        kvctl.run("cluster", "verify").succeeds();
        kvctl.run("stop", "n1").succeeds();
        assertThat(kvctl.run("get", "city").succeeds().out()).isEqualTo("Delhi");
        SharedCluster.giveBack();
    }

    private String mendAsTold(String what) throws Exception {
        String all = kvctl.run("start", "n3").fails(8).err();
        String said = all.lines()
                .filter(line -> line.startsWith("n3 did not start: "))
                .findFirst()
                .orElse(all);
        assertThat(said).contains(what);
        Matcher command = COMMAND.matcher(said);
        assertThat(command.find()).as(said).isTrue();
        kvctl.run(command.group(1).split(" ")).succeeds();
        return command.group(1);
    }

    @Tag("long")
    @Test
    void D19_filesOfTheClusterComeBackByThemselvesAndMostDisksAsTold() throws Exception {
        kvctl = new Kvctl(home);
        kvctl.up();
        kvctl.run("put", "city", "Delhi").succeeds();
        try {
            damageFilesOfTheCluster();
            loseMostDisks();
        } finally {
            kvctl.cleanUp();
        }
    }

    /**
     * Deletes the data of a majority of the nodes, then recovers by running the commands that {@code status} suggests,
     * exactly as printed.
     */
    private void loseMostDisks() throws Exception {
        kvctl.run("kill", "n2", "n3").succeeds();
        deleteAll(kvctl.cluster("demo").root().resolve("nodes/n2"));
        deleteAll(kvctl.cluster("demo").root().resolve("nodes/n3"));
        assertThat(kvctl.run("start", "all").err()).contains("without its data");
        assertThat(kvctl.run("get", "city", "--timeout", "2s").code()).isEqualTo(5);
        assertThat(kvctl.run("node", "replace", "n1", "--timeout", "2s")
                        .fails(9)
                        .err())
                .contains("n1 can't be spared");

        List<String> told = kvctl.run("status")
                .succeeds()
                .err()
                .lines()
                .filter(line -> line.startsWith("  kvctl "))
                .flatMap(line -> Stream.of(line.split("&&")))
                .map(String::strip)
                .toList();
        assertThat(told).hasSize(4);
        for (String command : told) {
            List<String> words = new ArrayList<>(List.of(command.split(" ")));
            words.remove("kvctl");
            if (words.contains("up")) {
                words.addAll(List.of("--base-port", Integer.toString(kvctl.basePort()), Kvctl.QUICK_NODES));
            }
            kvctl.run(words.toArray(String[]::new)).succeeds();
        }
        assertThat(kvctl.run("get", "city").succeeds().out()).isEqualTo("Delhi");
        Files.delete(Path.of("demo.backup"));
    }

    private static void deleteAll(Path folder) throws IOException {
        try (Stream<Path> files = Files.walk(folder)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }

    private void damageFilesOfTheCluster() throws Exception {
        Path root = kvctl.cluster("demo").root();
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
            flip(file, 3);
        }
        kvctl.run("restart", "n3").succeeds();
        for (Path file : files) {
            Files.delete(file);
        }
        kvctl.run("restart", "n3").succeeds();
        await().atMost(1, TimeUnit.MINUTES) // Retry, because a busy node may be briefly unresponsive.
                .untilAsserted(() -> assertThat(
                                kvctl.run("cluster", "status").succeeds().out().lines())
                        .filteredOn(line -> line.contains("running"))
                        .hasSize(3));
        assertThat(kvctl.run("get", "city").succeeds().out()).isEqualTo("Delhi");
        assertThat(files).allSatisfy(file -> assertThat(file).isNotEmptyFile());
    }

    private static Path newest(Path env) throws IOException {
        try (Stream<Path> files = Files.list(env)) {
            return files.filter(file -> file.toString().endsWith(".xd"))
                    .max(Comparator.naturalOrder())
                    .orElseThrow();
        }
    }

    private static void flip(Path file, int at) throws IOException {
        byte[] content = Files.readAllBytes(file);
        content[at] ^= 1;
        Files.write(file, content);
    }
}
