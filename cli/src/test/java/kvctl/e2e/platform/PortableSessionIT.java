package kvctl.e2e.platform;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import kvctl.cli.BuildArtifacts;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.platform.Platform;
import kvctl.cluster.platform.ProcessId;
import kvctl.cluster.process.CdsArchive;
import kvctl.cluster.process.DiscoveredNodeProcess;
import kvctl.cluster.view.Poll;
import kvctl.e2e.KvctlRunner;
import kvctl.platform.OperatingSystem;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the README's session and the commands that manage processes. It needs only a JDK, so that it runs on every system.
 * {@link PlatformsIT} runs it under Wine and in the POSIX mode.
 */
@Tag("soak")
final class PortableSessionIT {
    private static final String JAVA =
            Path.of(System.getProperty("java.home"), "bin", "java").toString();
    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    private static final String SESSION = """
        put city Delhi
        kill leader-of:city
        append city ", India"
        mend --wait 120s
        pause n1 n2
        expect-error NO_QUORUM,UNREACHABLE get city --timeout 1s
        resume n1 --wait 0
        expect get city "Delhi, India"
        mend --wait 120s
        checkpoint save first
        put city Agra
        checkpoint restore first --yes --wait 120s
        isolate n3
        mend --wait 120s
        join g3
        wait migrated --timeout 120s
        move 11 g3
        wait migrated --timeout 120s
        leave g2
        wait migrated --timeout 120s
        expect get city "Delhi, India"
        check start --min-ops 100 --seed 1
            nemesis run --faults kill --every 4s --for 4s --seed 1
            mend --wait 120s
            nemesis run --faults pause --every 4s --for 4s --seed 1
            check stop
        mend --wait 120s
        """;

    @TempDir
    static Path temp;

    private static Map<String, String> environment;

    @BeforeAll
    static void createArchives() throws Exception {
        environment = Map.of(
                "KVCTL_HOME",
                temp.resolve("my state").toString(),
                "KVCTL_TIMEOUT",
                "90s",
                "LOCALAPPDATA",
                temp.toString(),
                "LC_ALL",
                "C.UTF-8",
                "XDG_CACHE_HOME",
                OperatingSystem.IS_WINDOWS ? "" : BuildArtifacts.cdsCacheDir().toString());
        if (OperatingSystem.IS_WINDOWS) {
            run("setup");
        }
    }

    @AfterAll
    static void killNodes() {
        findNodes().forEach(ProcessRef::kill);
    }

    @Test
    void sessionWorksWhileAnotherProcessOpensTheFiles() throws Exception {
        ClusterDir dir = ClusterDir.of(temp.resolve("my state"), "demo");
        ScheduledExecutorService scanner = Executors.newSingleThreadScheduledExecutor();
        Future<?> scans =
                scanner.scheduleWithFixedDelay(() -> scan(dir.root().toFile()), 0, 200, TimeUnit.MILLISECONDS);
        try {
            run(
                    "cluster",
                    "up",
                    "--detach",
                    "--wait",
                    "180s",
                    "--base-port",
                    "" + KvctlRunner.findFreePortRange(3),
                    "--jvm-arg=-XX:TieredStopAtLevel=1");
            assertThat(run(
                            "-f",
                            Files.writeString(temp.resolve("session.kv"), SESSION)
                                    .toString()))
                    .containsPattern("(?s)1 faults injected.*1 faults injected");
            assertThat(findNodes()).hasSize(3);
            checkArgumentsArePreserved();
            checkCommandOfLockDiesWithKvctl();
            checkNodesResumeWhenSuspenderLosesItsOwner();
            assertThat(run("cluster", "down", "-o", "json")).containsPattern("\"stopped\": ?3");
            // A network thread may still log a closed connection after the node has stopped.
            String log = Files.readString(dir.logDir("n1").resolve("node.log"));
            assertThat(log.substring(log.lastIndexOf("ready: ")).lines())
                    .anyMatch(line -> line.endsWith("INFO  stopped"));
            run("cluster", "down", "--purge", "--yes");
            assertThat(dir.root()).doesNotExist();
            assertThat(scans).isNotDone();
        } finally {
            scanner.shutdownNow();
        }
    }

    @Test
    void graderRunsTheStarterProgram() throws Exception {
        ToolProvider.getSystemJavaCompiler()
                .run(null, null, null, "-d", temp.toString(), "../examples/programs/Starter.java");
        String program = Platform.CURRENT.quote(JAVA)
                + " -Xlog:disable -XX:+DisplayVMOutputToStderr -XX:TieredStopAtLevel=1 Starter {data}";
        assertThat(run("verify", "--program", program, "Operations"))
                .containsPattern("(?i)Operations.*pass|pass.*Operations");
    }

    /** The inner kvctl receives its arguments from {@code lock}. */
    private static void checkArgumentsArePreserved() throws Exception {
        String value = "Łódź दिल्ली \"a b\" c\\";
        List<String> args = new ArrayList<>(List.of("lock", "first", "--ttl", "60s", "--"));
        args.addAll(kvctl("put", "*", value));
        run(args.toArray(String[]::new));
        assertThat(run("get", "*")).isEqualTo(value);
    }

    private static void checkCommandOfLockDiesWithKvctl() throws Exception {
        List<String> command = kvctl("lock", "second", "--ttl", "60s", "--");
        command.addAll(kvctl("-e", "echo started", "-e", "sleep 10m"));
        Process lock = newProcess(command).start();
        assertThat(lock.inputReader().readLine()).isEqualTo("started");
        List<ProcessId> descendants = lock.descendants().map(ProcessId::of).toList();
        lock.destroyForcibly();
        assertThat(descendants).isNotEmpty();
        await().atMost(TIMEOUT)
                .until(() -> descendants.stream().allMatch(each -> each.state() == ProcessId.State.GONE));
    }

    private static void checkNodesResumeWhenSuspenderLosesItsOwner() throws Exception {
        ProcessRef node = findNodes().get(0);
        String classPath = BuildArtifacts.COMMAND
                + File.pathSeparator
                + Path.of("target", "test-classes").toAbsolutePath();
        Process owner = newProcess(List.of(
                        JAVA,
                        platformOption(),
                        "-cp",
                        classPath,
                        "kvctl.cluster.process.ProcessFreezerTest$FreezerOwnerProgram",
                        "" + node.pid()))
                .start();
        await().atMost(TIMEOUT).until(() -> node.life() == ProcessRef.Life.PAUSED);
        owner.destroyForcibly();
        await().atMost(TIMEOUT).until(() -> node.life() == ProcessRef.Life.RUNNING);
    }

    /** Holds each file open for a moment, as a virus scanner does. On Windows, this stream forbids renaming and deleting it. */
    private static void scan(File file) {
        File[] children = file.listFiles();
        if (children != null) {
            Stream.of(children).forEach(PortableSessionIT::scan);
            return;
        }
        try (InputStream in = new FileInputStream(file)) {
            in.readNBytes(1);
            Poll.sleep(20);
        } catch (IOException e) {
            // The file has just been deleted.
        }
    }

    private static List<ProcessRef> findNodes() {
        return DiscoveredNodeProcess.findAll().stream()
                .filter(node -> node.dataDir().startsWith(temp))
                .flatMap(node -> ProcessRef.of(node.pid()).stream())
                .toList();
    }

    private static String platformOption() {
        return "-D" + OperatingSystem.PROPERTY + "=" + System.getProperty(OperatingSystem.PROPERTY, "");
    }

    private static List<String> kvctl(String... args) {
        List<String> command = new ArrayList<>(
                List.of(JAVA, platformOption(), "-Xlog:disable", "-XX:-PrintWarnings", "-XX:TieredStopAtLevel=1"));
        // The encoding of files must not affect arguments.
        command.add("-Dfile.encoding=ISO-8859-1");
        command.add("-XX:SharedArchiveFile=" + new CdsArchive(environment, BuildArtifacts.COMMAND).cliArchivePath());
        command.addAll(List.of("-jar", BuildArtifacts.COMMAND.toString()));
        command.addAll(List.of(args));
        return command;
    }

    private static ProcessBuilder newProcess(List<String> command) {
        ProcessBuilder builder = new ProcessBuilder(Platform.CURRENT.prepareCommand(command)).directory(temp.toFile());
        builder.environment().putAll(environment);
        return builder.redirectErrorStream(true);
    }

    private static String run(String... args) throws Exception {
        Path output = Files.createTempFile(temp, "output", ".txt");
        Process process =
                newProcess(kvctl(args)).redirectOutput(output.toFile()).start();
        try {
            boolean succeeded = process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS) && process.exitValue() == 0;
            assertThat(succeeded)
                    .as("%s%n%s", List.of(args), Files.readString(output))
                    .isTrue();
            return Files.readString(output);
        } finally {
            process.destroyForcibly();
        }
    }
}
