package kvctl.e2e.shell;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.KvctlRunner.CommandResult;
import kvctl.e2e.KvctlRunner.RunningCommand;
import kvctl.e2e.PseudoTerminal;
import kvctl.ops.syntax.InterruptPolicy;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Interrupts commands with real signals. Each command is first held at a known point: by a server that never responds,
 * a pipe, a question, or a node whose JVM pauses at startup. The tests of the workloads, such as {@code BenchIT}, cover
 * the commands that stop by themselves.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class InterruptIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private final List<Process> processes = new ArrayList<>();
    private KvctlRunner kvctl;

    /** A starting node creates this file, and then waits until it is deleted. */
    private Path pauseFile;

    /** The working directory and temporary directory of the current test's commands. */
    private Path workDir;

    private PseudoTerminal terminal;

    @BeforeAll
    void startCluster(@TempDir Path home) throws Exception {
        kvctl = new KvctlRunner(home);
        pauseFile = home.resolve("paused");
        RunningCommand up = kvctl.startCommand(
                "cluster",
                "up",
                "--detach",
                "--wait=120s",
                "--nodes=1",
                "--groups=1",
                "--base-port=" + kvctl.basePort(),
                KvctlRunner.FAST_STARTUP_ARG,
                "--jvm-arg=-XX:+UnlockDiagnosticVMOptions",
                "--jvm-arg=-XX:+PauseAtStartup",
                "--jvm-arg=-XX:PauseAtStartupFile=" + pauseFile);
        awaitCondition(() -> Files.deleteIfExists(pauseFile));
        up.awaitExit().assertSuccess();
        kvctl.run("put", "old:1", "x".repeat(100_000)).assertSuccess();
    }

    @AfterAll
    void stopCluster() throws Exception {
        kvctl.cleanUp();
    }

    @BeforeEach
    void openTerminal(@TempDir Path dir) throws IOException {
        workDir = dir;
        terminal = new PseudoTerminal();
    }

    @AfterEach
    void killCommands() throws IOException {
        processes.forEach(Process::destroyForcibly);
        terminal.close();
    }

    @ParameterizedTest
    @CsvSource({
        "INT, READ, scan",
        "TERM, SAVE, export --out keys.csv",
        "INT, SAVE, export --out keys.csv",
        "TERM, RECONFIGURATION, move 0 g2"
    })
    void waitingCommandPrintsHintOfItsPolicy(String signal, InterruptPolicy policy, String line) throws Exception {
        try (ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            server.setSoTimeout((int) TIMEOUT.toMillis());
            RunningCommand command = start("", "-c 127.0.0.1:" + server.getLocalPort() + " -o json " + line);
            try (Socket connection = server.accept()) {
                assertThat(connection.getInputStream().read()).isNotNegative();

                assertThat(interrupt(command, signal).err()).contains("Cancelled.", policy.hint());
            }
        }
        assertThat(workDir).isEmptyDirectory();
    }

    @ParameterizedTest
    @ValueSource(strings = {"bench", "check run", "verify"})
    void workloadStopsWhileItConnects(String line) throws Exception {
        try (ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            server.setSoTimeout((int) TIMEOUT.toMillis());
            RunningCommand command = start("", "-c 127.0.0.1:" + server.getLocalPort() + " " + line);
            try (Socket connection = server.accept()) {
                assertThat(connection.getInputStream().read()).isNotNegative();
                assertThat(interrupt(command, "TERM").err()).contains("Cancelled.");
            }
        }
    }

    @Test
    void faultOfBackgroundNemesisIsHealed() throws Exception {
        Files.writeString(workDir.resolve("script"), "nemesis start --faults disk --every 1s --for 1h\nsleep 1h\n");
        RunningCommand script = start("", "-f script");
        awaitCondition(() -> !kvctl.run("faults", "--no-header").out().isEmpty());

        interrupt(script, "TERM");

        assertThat(kvctl.run("faults", "--no-header").assertSuccess().out()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"TERM", "INT"})
    void pipedProgramIsTerminated(String signal) throws Exception {
        Files.writeString(workDir.resolve("script"), "echo x \\| touch started; sleep 600\n");
        RunningCommand script = start("", "-f script");
        awaitCondition(() -> Files.exists(workDir.resolve("started")));
        List<ProcessHandle> programs = script.process().descendants().toList();

        interrupt(script, signal);

        assertThat(programs).isNotEmpty();
        // A zombie counts as alive, but has no command.
        awaitCondition(
                () -> programs.stream().allMatch(each -> each.info().command().isEmpty()));
    }

    @Test
    void signalEndsPipedProcessesBeforeKvctlAndSparesDaemons() throws Exception {
        Files.writeString(workDir.resolve("program"), """
                (sleep 600 & echo $! >orphan)
                setsid sh -c 'echo $$ >daemon; exec sleep 600' >/dev/null 2>&1 &
                until [ -s daemon ]; do sleep 0.1; done
                sh -c 'trap "sleep 1; touch cleaned; exit" TERM; touch started; sleep 600 & wait'
                """);
        Files.writeString(workDir.resolve("script"), "echo x \\| . ./program\n");
        RunningCommand script = start(">/dev/null 2>&1", "-f script");
        awaitCondition(() -> Files.exists(workDir.resolve("started")));

        interrupt(script, "TERM");

        boolean hasCleanedUp = Files.exists(workDir.resolve("cleaned"));
        List<String> survivors = new ArrayList<>();
        for (String name : List.of("orphan", "daemon")) {
            ProcessHandle.of(Long.parseLong(
                            Files.readString(workDir.resolve(name)).strip()))
                    .filter(process -> process.info().command().isPresent() && process.destroy())
                    .ifPresent(process -> survivors.add(name));
        }
        assertThat(survivors).containsExactly("daemon");
        assertThat(hasCleanedUp).isTrue();
    }

    @Test
    void pipedProgramIsTerminatedBySignalDuringItsStart() throws Exception {
        Files.writeString(workDir.resolve("program"), "echo $$ >pid; kill -TERM $PPID; exec sleep 600\n");
        Files.writeString(workDir.resolve("script"), "echo x \\| . ./program\n");

        start("", "-f script").awaitExit().assertExitCode(143);

        long pid = Long.parseLong(Files.readString(workDir.resolve("pid")).strip());
        awaitCondition(() ->
                ProcessHandle.of(pid).flatMap(each -> each.info().command()).isEmpty());
    }

    @Test
    void restoreFromPipeDeletesItsCopy() throws Exception {
        Path pipe = createNamedPipe();
        RunningCommand restore = start("", "restore " + pipe);
        awaitCondition(() -> workDir.toFile().list().length == 2);

        assertThat(interrupt(restore, "TERM").err()).contains("Cancelled", "run the command again");
        assertThat(workDir.toFile().list()).containsExactly("pipe");
    }

    @Test
    void importFromIdlePipeStops() throws Exception {
        Path pipe = createNamedPipe();
        RunningCommand command = start("<" + pipe, "import - --format lines");
        try (OutputStream writer = Files.newOutputStream(pipe)) {
            // The pipe holds far less than this, so the write returns only after the command has begun to read.
            writer.write(("new " + "x".repeat(1_000) + "\n").repeat(300).getBytes(UTF_8));

            assertThat(interrupt(command, "INT").err()).contains("import of stdin was interrupted", "it is safe to");
        }
    }

    @Test
    void commandBlockedOnFullPipeStops() throws Exception {
        Path pipe = createNamedPipe();
        RunningCommand export = start(">" + pipe, "-e export -e export -e export");
        try (InputStream reader = Files.newInputStream(pipe)) {
            assertThat(reader.read()).isNotNegative();

            assertThat(interrupt(export, "TERM").err()).contains("Cancelled.");
        }
    }

    @Test
    void nodeAddRollsBack() throws Exception {
        RunningCommand add = start("", "node add n2 --wait 1h");
        awaitCondition(() -> Files.exists(pauseFile));

        assertThat(interrupt(add, "INT").err()).contains("Cancelled. No node was added.");
        assertThat(kvctl.run("cluster", "status").assertSuccess().out()).doesNotContain("n2");
        assertThat(ProcessHandle.allProcesses()
                        .map(each -> each.info().commandLine().orElse("")))
                .filteredOn(commandLine -> commandLine.contains(pauseFile.toString()))
                .as("the processes of the cluster's nodes")
                .hasSize(1);
    }

    @Test
    void followingFaultIsHealed() throws Exception {
        RunningCommand fault = start("", "disk leader:g1 slow 1ms --follow");
        awaitCondition(() -> !kvctl.run("faults", "--no-header").out().isEmpty());

        interrupt(fault, "TERM");
        assertThat(kvctl.run("faults", "--no-header").assertSuccess().out()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"delete --prefix old:", "cluster down --purge"})
    void interruptedQuestionChangesNothing(String line) throws Exception {
        RunningCommand command = startOnTerminal(line);
        terminal.awaitOutput("Type yes to continue:");

        interrupt(command, "INT");
        assertThat(terminal.awaitOutput("Cancelled")).doesNotContain("may still be applied");
        kvctl.run("get", "old:1").assertSuccess();
    }

    @Test
    void replRunsNextCommandAfterInterruptedQuestion() throws Exception {
        RunningCommand repl = startOnTerminal("");
        terminal.awaitOutput("demo.*> ");
        enterAndAwait("delete --prefix old:", "Type yes to continue:");
        sendSignal(repl, "INT");
        terminal.awaitOutput("Cancelled: nothing was changed.*demo.*> ");
        enterAndAwait("incr after 4711", "4711.*demo.*> ");
        enterAndAwait("delete --prefix after", "Type yes to continue:");
        enterAndAwait("yes", "1 key deleted.*demo.*> ");
        enterAndAwait("delete --prefix old:", "Type yes to continue:");

        interrupt(repl, "TERM");
        terminal.awaitOutput("Cancelled");
        kvctl.run("get", "old:1").assertSuccess();
    }

    private Path createNamedPipe() throws Exception {
        Path pipe = workDir.resolve("pipe");
        assertThat(new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor())
                .isZero();
        return pipe;
    }

    private RunningCommand startOnTerminal(String line) throws IOException {
        return start(terminal.redirections(), line);
    }

    /** Starts a command in the working directory. SIGINT is reset, because a build in the background ignores it. */
    private RunningCommand start(String redirections, String line) throws IOException {
        String script = "cd \"$0\" && exec env --default-signal=INT \"$@\" " + redirections;
        Map<String, String> env = Map.of("TERM", "xterm", "JAVA_TOOL_OPTIONS", "-Djava.io.tmpdir=" + workDir);
        RunningCommand command = kvctl.withHomeAndEnvironment("", List.of("sh", "-c", script, workDir.toString()), env)
                .startCommand(line.isEmpty() ? new String[0] : line.split(" "));
        processes.add(command.process());
        return command;
    }

    private static CommandResult interrupt(RunningCommand command, String signal) throws Exception {
        sendSignal(command, signal);
        awaitCondition(() -> !command.process().isAlive());
        return command.awaitExit().assertExitCode(signal.equals("INT") ? 130 : 143);
    }

    private static void sendSignal(RunningCommand command, String signal) throws Exception {
        String pid = Long.toString(command.process().pid());
        assertThat(new ProcessBuilder("kill", "-" + signal, pid).start().waitFor())
                .isZero();
    }

    private void enterAndAwait(String line, String pattern) throws IOException {
        terminal.enter(line);
        terminal.awaitOutput(pattern);
    }

    private static void awaitCondition(Callable<Boolean> condition) {
        await().atMost(TIMEOUT).until(condition);
    }
}
