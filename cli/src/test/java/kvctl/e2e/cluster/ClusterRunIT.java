package kvctl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.platform.Platform;
import kvctl.cluster.process.DiscoveredNodeProcess;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.KvctlRunner.CommandResult;
import kvctl.e2e.KvctlRunner.RunningCommand;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code cluster run} with real processes. Every test also checks that no node or directory remains. */
final class ClusterRunIT {
    private static final String ONE_NODE = "nodes: 1\ngroups: 1\n";

    /** Starts a background process, and writes its pid to the file {@code pid}. */
    private static final String START_DESCENDANT = "sleep 600 & echo $! > pid\n";

    @TempDir
    Path temp;

    private Path runs;
    private KvctlRunner kvctl;
    private final List<Process> started = new ArrayList<>();

    @BeforeEach
    void createRunner() throws IOException {
        runs = Files.createDirectory(temp.resolve("temporary files")).toRealPath();
        Map<String, String> env = Map.of("TMPDIR", runs.toString(), "KVCTL_CLUSTER", "production");
        kvctl = new KvctlRunner(temp).withHomeAndEnvironment("home", List.of(), env);
    }

    @AfterEach
    void checkNothingRemains() {
        started.forEach(Process::destroyForcibly);
        assertThat(findNodes()).isEmpty();
        assertThat(runs).isEmptyDirectory();
        assertThat(temp.resolve("home/clusters")).doesNotExist();
        assertThat(temp.resolve("home/current")).doesNotExist();
    }

    @Test
    void failedCommandHasUsedPrivateClusterAndLeavesArtifacts() throws Exception {
        Path artifacts = temp.resolve("artifacts");
        Path existing = Files.createDirectories(artifacts.resolve("run-1"));
        String topology = "cluster: shop\nnodes: { a: db1.invalid:7101 }\ngroups: 1\ntokens: secrets\n";
        String script = START_DESCENDANT + """
                echo "$KVCTL_TOKEN" > token
                echo "$KVCTL_URL $REDIS_URL"
                kvctl -c shop disk a slow 1ms > /dev/null
                exit 42
                """;

        CommandResult result = start(topology, script, "--artifacts", artifacts.toString())
                .awaitExit()
                .assertExitCode(42);

        String token = Files.readString(temp.resolve("token")).strip();
        assertThat(result.out()).matches("http://(127.0.0.1:\\d{5}) redis://default:" + token + "@\\1\n");
        assertThat(readDescendant()).isNull();
        assertThat(temp.resolve("secrets")).doesNotExist();
        assertThat(existing).isEmptyDirectory();
        assertThat(artifacts.resolve("run-2/faults.txt")).content().contains("disk a slow 1ms");
        assertThat(artifacts.resolve("run-2/timeline.txt")).content().contains("is leader");
        assertThat(artifacts.resolve("run-2/logs/a/node.log")).isNotEmptyFile();
        try (Stream<Path> files = Files.walk(artifacts)) {
            assertThat(files.filter(Files::isRegularFile))
                    .allSatisfy(file -> assertThat(file).content().doesNotContainPattern("[0-9a-f]{64}"));
        }
    }

    @Test
    void sigkillRemovesPausedNodeThatCommandHasRestarted() throws Exception {
        RunningCommand run = start(ONE_NODE, """
                kvctl -e 'kill n1' -e 'start n1 --wait 0' -e 'pause n1'
                """ + START_DESCENDANT + "wait");
        awaitDescendant();
        assertThat(findNodes()).hasSize(1);

        run.process().destroyForcibly();

        awaitCondition(() -> runs.toFile().list().length == 0 && findNodes().isEmpty() && readDescendant() == null);
    }

    @Test
    void successWithoutAnyFaultHasNoVerdict() throws Exception {
        RunningCommand run = start(ONE_NODE, "true", "--nemesis", "kill", "--every", "10h", "--seed", "1");

        assertThat(run.awaitExit().assertExitCode(12).err()).contains("no fault was injected", "never ran: kill");
    }

    @Test
    void successWithoutOneOfTheFaultsHasNoVerdict() throws Exception {
        String script = "until [ \"$(wc -l < \"$KVCTL_HOME/nemesis.log\")\" -ge 2 ]; do sleep 0.1; done";
        Path artifacts = temp.resolve("artifacts");
        String[] options = {"--nemesis=clock,disk", "--no-keep-quorum", "--every=40s", "--artifacts=" + artifacts};

        CommandResult result = start(ONE_NODE, script, options).awaitExit();

        assertThat(result.assertExitCode(12).err()).containsPattern("never ran: (clock|disk);");
        assertThat(artifacts.resolve("run-1/nemesis.log")).isNotEmptyFile();
    }

    @Test
    void descendantCanCleanUpOnRestartedNodeAfterSignal() throws Exception {
        RunningCommand run = start(ONE_NODE, """
                kvctl -e 'kill n1' -e 'start n1 --wait 2m'
                sh -c 'trap "kvctl incr cleanups > result; exit" TERM; sleep 600 & echo $! > pid; wait'
                echo not reached
                """);
        awaitDescendant();

        Platform.CURRENT.signal(run.process().pid(), "TERM", false);

        run.awaitExit().assertExitCode(143);
        assertThat(temp.resolve("result")).hasContent("1");
    }

    @Test
    @Tag("soak")
    void badInputIsRejectedBeforeAnyNodeStarts() throws Exception {
        String file = Files.createFile(temp.resolve("file")).toString();

        assertRejected(2, "needs --", "cluster", "run", "true");
        assertRejected(2, "not in the PATH", "cluster", "run", "--", "no-such-program");
        assertRejected(2, "no fault 'fire'", "cluster", "run", "--nemesis", "fire", "--", "true");
        assertRejected(2, "need --nemesis", "cluster", "run", "--every", "1s", "--", "true");
        assertRejected(8, "not a writable directory", "cluster", "run", "--artifacts", file + "/a", "--", "true");
        assertThat(kvctl.run("-e", "cluster run -- true").assertExitCode(2).err())
                .contains("only as a command of its own");
    }

    @Test
    @Tag("soak")
    void concurrentRunsWithTlsDoNotShareKeys() throws Exception {
        String topology = ONE_NODE + "base_port: 7101\ntls: certs\ntokens: certs\n";
        String script = """
                kvctl -c "$KVCTL_ENDPOINTS" incr count
                touch "ready-$$"
                until [ "$(ls ready-* | wc -l)" -eq 2 ]; do sleep 0.1; done
                """;

        for (RunningCommand run : List.of(start(topology, script), start(topology, script))) {
            assertThat(run.awaitExit().assertSuccess().out()).isEqualTo("1\n");
        }
        assertThat(temp.resolve("certs")).doesNotExist();
    }

    @Test
    @Tag("soak")
    void nemesisInjectsFaultsWhileCommandRuns() throws Exception {
        Path artifacts = temp.resolve("artifacts");
        String script = "until [ \"$(grep -c kill \"$KVCTL_HOME/nemesis.log\")\" -ge 2 ]; do sleep 0.1; done";

        start("nodes: 3", script, "--nemesis", "kill", "--artifacts", artifacts.toString())
                .awaitExit()
                .assertSuccess();

        assertThat(artifacts).doesNotExist();
    }

    @Test
    @Tag("soak")
    void signalReachesCommandWhoseExitCodeIsReturned() throws Exception {
        RunningCommand run = start(ONE_NODE, "trap 'exit 5' TERM\n" + START_DESCENDANT + "wait");
        awaitDescendant();

        Platform.CURRENT.signal(run.process().pid(), "TERM", false);

        run.awaitExit().assertExitCode(5);
        assertThat(readDescendant()).isNull();
    }

    private RunningCommand start(String topology, String script, String... options) throws IOException {
        Path file = Files.writeString(temp.resolve("topology-" + started.size() + ".yaml"), topology);
        List<String> args = new ArrayList<>(List.of("cluster", "run", "-f", file.toString()));
        args.addAll(List.of(options));
        args.addAll(List.of("--", "sh", "-ec", "cd \"$0\"\n" + script, temp.toString()));
        RunningCommand run = kvctl.startCommand(args.toArray(String[]::new));
        started.add(run.process());
        return run;
    }

    private void assertRejected(int code, String message, String... args) throws Exception {
        String err = kvctl.runInSubprocess(args).assertExitCode(code).err();
        assertThat(err.lines().filter(line -> !line.startsWith("hint: ")))
                .singleElement()
                .asString()
                .contains(message);
    }

    private List<DiscoveredNodeProcess> findNodes() {
        return DiscoveredNodeProcess.findAll().stream()
                .filter(node -> node.dataDir().startsWith(runs))
                .toList();
    }

    private void awaitDescendant() {
        awaitCondition(() -> temp.resolve("pid").toFile().length() > 0);
    }

    /** Returns the background process of the command, or null if it has exited. */
    private @Nullable ProcessRef readDescendant() throws IOException {
        return ProcessRef.of(
                        Long.parseLong(Files.readString(temp.resolve("pid")).strip()))
                .filter(process -> process.life() != ProcessRef.Life.GONE)
                .orElse(null);
    }

    private static void awaitCondition(Callable<Boolean> condition) {
        await().atMost(Duration.ofMinutes(3)).until(condition);
    }
}
