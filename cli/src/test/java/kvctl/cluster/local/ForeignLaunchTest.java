package kvctl.cluster.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.stream.Stream;
import kvctl.cli.TestConsole;
import kvctl.node.topology.Topology;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how commands treat a cluster that another machine with the same state directory has launched. */
final class ForeignLaunchTest {
    private static final Machine HERE = Machine.current();
    private static final Machine OTHER = new Machine("lab01", "other-id", "other-boot", "pid:[1]");

    private final TestConsole kv = new TestConsole();
    private ClusterDir dir;

    @BeforeEach
    void storeCluster(@TempDir Path home) throws IOException {
        dir = ClusterDir.of(home, "demo");
        Topology topology = Topology.defaults("demo", 3, 1, 1);
        StoredTopology.write(dir, topology);
        dir.write(StoredTopology.toEndpoints(topology, 1));
        dir.makeToken();
        for (Topology.Node node : topology.nodes()) {
            dir.write(node.name(), new NodeRun(new ProcessRef(999_999_999, 0, "old-boot/1"), NodeRun.State.RUNNING, 0));
        }
        Files.createDirectories(dir.dataDir("n1"));
        Files.createFile(dir.dataDir("n1").resolve("lock"));
        Files.createFile(dir.root().resolve("lock"));
        recordLaunch(OTHER);
        kv.env.putAll(Map.of("KVCTL_HOME", home.toString(), "XDG_CACHE_HOME", "/dev/null/none"));
    }

    @ParameterizedTest
    @CsvSource({
        // The situation, what differs from this machine, whether a node holds its lock, and the expected result.
        "nodes died, '', false, false",
        "renamed, name, false, false",
        "renamed with an orphaned node, name, true, false",
        "rebooted, boot, false, false",
        "renamed and rebooted, name boot, false, false",
        "rebooted with a volatile id, id boot, false, false",
        "recreated container, name id pids, false, false",
        "second container, name pids, true, true",
        "second container with the same name, pids, true, true",
        "cloned machine, name boot, true, true",
        "other machine without shared locks, name id boot, false, true"
    })
    void recognizesOtherMachines(String situation, String changed, boolean isLocked, boolean isForeign)
            throws IOException {
        assumeThat(HERE.bootId()).as("the system has a boot id").isNotEmpty();
        recordLaunch(new Machine(
                (changed.contains("name") ? OTHER : HERE).hostName(),
                (List.of(changed.split(" ")).contains("id") ? OTHER : HERE).id(),
                (changed.contains("boot") ? OTHER : HERE).bootId(),
                (changed.contains("pids") ? OTHER : HERE).pidNamespace()));
        assertThat(isForeign(isLocked)).as(situation).isEqualTo(isForeign);

        Path hostLock =
                Files.createDirectories(ProgramHostDir.forCluster(dir).root()).resolve("lock");
        assertThat(isForeign(Files.createFile(hostLock), isLocked))
                .as("%s, with a program", situation)
                .isEqualTo(isForeign);
    }

    @Test
    void recordOfOlderReleaseIsForeignOnlyWhileNodeHoldsItsLock() throws IOException {
        PropertyFiles.storeWithDirectoryPath(dir.launchOptionsFile(), Launch.PLAIN.toProperties(), dir.root());
        assertThat(isForeign(false)).isFalse();
        assertThat(isForeign(true)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "cluster up -d",
                "cluster up -d --base-port auto",
                "cluster up --dry-run",
                "cluster down",
                "cluster down --all",
                "cluster down --purge --yes",
                "cluster restart",
                "cluster restart --at-once",
                "cluster repair n1",
                "start all",
                "stop n1",
                "kill n1",
                "pause n1",
                "resume n1",
                "restart n1",
                "heal",
                "checkpoint save a",
                "node add n4",
                "node remove n1",
                "node replace n1 --yes",
                "get a"
            })
    void commandNamesOtherMachineAndChangesNothing(String command) throws IOException {
        Map<Path, String> before = readFiles();
        assertThat(kv.run(command.split(" "))).as(kv.err()).isNotZero();
        assertThat(kv.err()).contains("runs on lab01", "kvctl cluster down demo --force");
        assertThat(readFiles()).isEqualTo(before);
    }

    @ParameterizedTest
    @ValueSource(strings = {"cluster status", "cluster list", "cluster clean --yes"})
    void reportNamesOtherMachine(String command) throws IOException {
        Map<Path, String> before = readFiles();
        assertThat(kv.run(command.split(" "))).as(kv.err()).isZero();
        assertThat(kv.err()).contains("runs on lab01");
        assertThat(kv.out()).doesNotContain("died", "down");
        assertThat(readFiles()).isEqualTo(before);
    }

    @Test
    void forcedDownReleasesClusterAndKeepsData() {
        // The exit code is not checked, because the command's last step needs the packaged jar.
        kv.run("cluster", "down", "demo", "--force");
        assertThat(kv.out()).contains("demo\t0\t0\tfalse");
        assertThat(dir.dataDir("n1")).isNotEmptyDirectory();
        assertThat(ForeignLaunch.find(dir)).isEmpty();
    }

    private boolean isForeign(boolean isLocked) throws IOException {
        return isForeign(dir.dataDir("n1").resolve("lock"), isLocked);
    }

    private boolean isForeign(Path lockFile, boolean isLocked) throws IOException {
        try (FileChannel channel = FileChannel.open(lockFile, StandardOpenOption.WRITE)) {
            if (isLocked) {
                channel.lock();
            }
            return ForeignLaunch.find(dir).isPresent();
        }
    }

    private void recordLaunch(Machine machine) throws IOException {
        Properties properties = Launch.PLAIN.toProperties();
        machine.addTo(properties);
        PropertyFiles.storeWithDirectoryPath(dir.launchOptionsFile(), properties, dir.root());
    }

    private Map<Path, String> readFiles() throws IOException {
        Map<Path, String> files = new TreeMap<>();
        try (Stream<Path> paths = Files.walk(dir.root())) {
            for (Path path : paths.toList()) {
                files.put(path, Files.isRegularFile(path) ? Arrays.toString(Files.readAllBytes(path)) : "");
            }
        }
        return files;
    }
}
