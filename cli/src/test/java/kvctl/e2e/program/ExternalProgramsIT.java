package kvctl.e2e.program;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.e2e.KvctlRunner;
import kvctl.ops.monitor.MessageLogReader;
import kvctl.program.host.ExternalProgramDiagnostic;
import kvctl.program.host.MessageLogEntry;
import kvctl.program.host.MessageLogEntry.Outcome;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs external programs as a cluster, and tests the diagnostics for their mistakes, fault injection, and the cleanup
 * of their processes.
 */
final class ExternalProgramsIT {
    private static final Path PROGRAMS = Path.of("src/test/resources/kvctl/e2e").toAbsolutePath();
    private static final String FAULTY_PROGRAM = "python3 '" + PROGRAMS.resolve("clumsy.py") + "'";
    static final String RING_PROGRAM = "python3 '" + PROGRAMS.resolve("ring.py") + "'";

    /** A shell script with a child process that ignores the end of its standard input. */
    private static final String PROGRAM_WITH_CHILD = "sleep 600 & " + FAULTY_PROGRAM + "; wait";

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @TempDir
    Path temp;

    private KvctlRunner kvctl;

    @BeforeEach
    void setUp() throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    @Tag("soak")
    void startFailuresReportCauseAndDoNotBlockNextStart() throws Exception {
        assertThat(startExpectingFailure(FAULTY_PROGRAM + " buffered", "8s"))
                .contains("its output is buffered and appeared only when it exited");
        assertThat(startExpectingFailure(FAULTY_PROGRAM + " indented", "60s"))
                .contains(
                        "Line 1 of n1's output is not a valid message, because the JSON object does not end on the same line: '{'.");
        assertThat(startExpectingFailure(FAULTY_PROGRAM + " long", "60s"))
                .contains("is not a valid message, because it is not valid JSON:");
        assertThat(startExpectingFailure(FAULTY_PROGRAM + " endless", "60s"))
                .contains("is not a valid message, because it is longer than 16 MiB:");
        assertThat(startExpectingFailure("python3 -c 'import nothing'", "60s"))
                .contains("with code 1 before it was ready. Last error output: ModuleNotFoundError");
        assertThat(programHostDir().findRunningHostProcess()).isEmpty();

        assertThat(kvctl.startCluster("--program", FAULTY_PROGRAM, "--nodes", "2")
                        .err())
                .contains("It runs with your privileges");
        assertThat(kvctl.run("check", "echo").assertSuccess().out()).contains("\nok\t200");
    }

    private String startExpectingFailure(String program, String wait) throws Exception {
        String port = Integer.toString(kvctl.basePort());
        return kvctl.run(
                        "cluster",
                        "up",
                        "-d",
                        "--program",
                        program,
                        "--nodes",
                        "1",
                        "--base-port",
                        port,
                        "--wait",
                        wait)
                .assertExitCode(8)
                .err();
    }

    @Test
    @Tag("soak")
    void eachRuntimeErrorOfProgramIsReported() throws Exception {
        kvctl.startCluster("--program", FAULTY_PROGRAM, "--nodes", "1");
        assertThat(kvctl.run("put", "error", "1").assertExitCode(6).err())
                .contains("n1: error 13, out of cheese; it may still");
        assertThat(kvctl.run("put", "a", "1", "--request-id", "1-2-3")
                        .assertExitCode(2)
                        .err())
                .contains("--request-id doesn't apply");
        assertThat(programHostDir().allocateConsistencyCheckId(7) + 1)
                .isEqualTo(programHostDir().allocateConsistencyCheckId(7));
        assertProgramBugDiagnosed(
                "print",
                "Line 3 of n1's output is not a valid message, because it is not valid JSON: 'got a request'.");
        assertProgramBugDiagnosed("dest", "n1 sent 'gossip' to 'n9', but there is no such node");
        assertProgramBugDiagnosed("reply", "in reply to 4711, but c1 has sent no request");
        assertProgramBugDiagnosed("crash", "n1 exited with code 1. Last error output: KeyError: 'no handler'");
        assertThat(kvctl.run("cluster", "logs", "n1").assertSuccess().out())
                .contains("Traceback", "exited with code 1");
        assertThat(kvctl.run("get", "a").assertExitCode(4).err()).contains("Last error output: KeyError");

        kvctl.run("start", "n1").assertSuccess();
        assertProgramBugDiagnosed("flush", "If it has replied, its output is buffered");
        assertThat(kvctl.run("status").assertSuccess().err()).contains("'got a request'", "'n9'", "4711", "KeyError");

        kvctl.run("put", "unbuffered", "1").assertSuccess();
        assertThat(kvctl.run("status").assertSuccess().err()).doesNotContain("output is buffered");
    }

    @Test
    void programWrittenForMaelstromRunsUnchanged() throws Exception {
        String program = "python3 '" + PROGRAMS.resolve("forwarder.py") + "'";
        assertThat(kvctl.startCluster("--program", program, "--nodes", "2", "--first-node", "n0")
                        .err())
                .contains("next  kvctl put 1 2");
        assertThat(kvctl.run("-e", "put 1 2", "-e", "cas 1 2 3", "-e", "get 1")
                        .assertSuccess()
                        .out())
                .contains("3");
        kvctl.run("send", "n1", "{\"type\": \"read\", \"key\": 1, \"src\": \"n0\"}")
                .assertSuccess();
        await().atMost(TIMEOUT)
                .untilAsserted(
                        () -> assertThat(kvctl.run("cluster", "logs", "n0").out())
                                .contains("KVCTL_NODE=n0", "read_ok from lin-kv"));
    }

    @Test
    void checkerReportsCrashedOrModifiedProgram() throws Exception {
        Path copy = Files.copy(PROGRAMS.resolve("clumsy.py"), temp.resolve("copy.py"));
        kvctl.startCluster("--program", "python3 " + copy, "--nodes", "1");
        Files.setLastModifiedTime(copy, FileTime.from(Instant.now().plusSeconds(10)));
        KvctlRunner.CommandResult result = kvctl.run(
                "--keep-going",
                "--timeout",
                "3s",
                "-e",
                "check start --keys 1 --clients 1",
                "-e",
                "send n1 '{\"type\": \"x\", \"key\": \"crash\"}'",
                "-e",
                "start n1",
                "-e",
                "check stop");
        assertThat(result.out()).containsPattern("\nunknown\t.*n1 exited with code 1");
        assertThat(result.err()).contains("copy.py has changed since the nodes were started");
    }

    private void assertProgramBugDiagnosed(String mistake, String diagnostic) throws Exception {
        kvctl.run("put", mistake, "1", "--timeout", "3s");
        await().atMost(TIMEOUT)
                .until(() -> ExternalProgramDiagnostic.readOnePerKind(programHostDir(), 0).stream()
                        .anyMatch(each -> each.text().contains(diagnostic)));
    }

    @Test
    void linkFaultsApplyAndUnsupportedCommandsAreRejected() throws Exception {
        kvctl.startCluster("--program", RING_PROGRAM, "--nodes", "2");
        kvctl.run("wait", "healthy").assertSuccess();
        assertThat(sendMessageUnderFault("cut n1>n2", 1)).containsExactly(Outcome.CUT);
        assertThat(sendMessageUnderFault("drop n1>n2 100%", 1)).containsExactly(Outcome.DROPPED);
        assertThat(sendMessageUnderFault("duplicate n1>n2 100%", 2)).containsExactly(Outcome.ARRIVED, Outcome.ARRIVED);
        assertThat(sendMessageUnderFault("delay n1>n2 50ms", 2)).containsExactly(Outcome.HELD, Outcome.ARRIVED);
        assertThat(sendMessageUnderFault("clog n1>n2", 1)).containsExactly(Outcome.HELD);
        assertThat(sendMessageUnderFault("kill n2", 1)).containsExactly(Outcome.UNHEARD);

        assertThat(kvctl.run("delete", "a").assertExitCode(2).err()).contains("lin-kv does not support 'delete'");
        assertThat(kvctl.run("disk", "n1", "full").assertExitCode(2).err()).contains("'disk' needs kvctl's own nodes");
        assertThat(kvctl.run("--keep-going", "-e", "incr a", "-e", "watch a", "-e", "cas a 1 2 --ttl 1s")
                        .assertExitCode(2)
                        .err())
                .contains("'incr' needs kvctl's own", "'watch' needs kvctl's own", "'--ttl' needs kvctl's own");
        assertThat(kvctl.run("node", "add", "n3").assertExitCode(2).err())
                .contains("'node add' needs kvctl's own nodes");
        assertThat(kvctl.run("check", "run", "--nemesis", "clock")
                        .assertExitCode(2)
                        .err())
                .contains("'clock' needs");
        assertThat(kvctl.run("checkpoint", "save", "a").assertExitCode(7).err()).contains("has no {data}");
    }

    /**
     * Injects a fault, sends one message from n1 to n2, and returns its delivery outcomes once {@code lines} of them
     * have been logged.
     */
    private List<Outcome> sendMessageUnderFault(String fault, int lines) throws Exception {
        long before = readLoggedRingProgramMessages().stream()
                .mapToLong(MessageLogEntry::number)
                .max()
                .orElse(0);
        kvctl.run("-e", "heal", "-e", fault).assertSuccess();
        kvctl.run("send", "n1", "{\"type\": \"begin\", \"messages\": 1, \"seconds\": 0}")
                .assertSuccess();
        return await().atMost(TIMEOUT)
                .until(
                        () -> readLoggedRingProgramMessages().stream()
                                .filter(each -> each.number() > before)
                                .map(MessageLogEntry::outcome)
                                .toList(),
                        outcomes -> outcomes.size() >= lines);
    }

    private List<MessageLogEntry> readLoggedRingProgramMessages() throws Exception {
        List<MessageLogEntry> all = new ArrayList<>();
        new MessageLogReader(programHostDir().root()).readForward(0, all::add);
        all.removeIf(message -> !message.type().equals("pass"));
        return all;
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    @Tag("soak")
    void killAndStopWaitUntilProgramHostHasNoticedExit(boolean isKill) throws Exception {
        kvctl.startCluster("--program", RING_PROGRAM, "--nodes", "1");
        ClusterDir dir = kvctl.clusterDir("program");
        NodeProcessManager processes = new NodeProcessManager(dir);
        FutureTask<Boolean> command = new FutureTask<>(() -> {
            if (isKill) {
                processes.kill(List.of("n1"));
            } else {
                processes.stop(List.of("n1"), TIMEOUT.toMillis());
            }
            return Files.exists(programHostDir().exitCodeFile("n1"));
        });
        ProcessRef host = programHostDir().findRunningHostProcess().orElseThrow();
        host.pause();
        try {
            await().atMost(TIMEOUT).until(host::isStill);
            new Thread(command).start();
            awaitProcessState(List.of(dir.run("n1").orElseThrow().process()), ProcessRef.Life.GONE);
            await().during(Duration.ofMillis(300)).until(() -> !command.isDone());
        } finally {
            host.resume();
        }
        assertThat(command.get()).as("the host has recorded the exit").isTrue();
    }

    @Test
    void signalsReachChildProcessesAndNoneOutlivesProgramHost() throws Exception {
        kvctl.startCluster("--program", PROGRAM_WITH_CHILD, "--nodes", "2");
        List<ProcessRef> first = processTree("n1");
        List<ProcessRef> second = processTree("n2");
        kvctl.run("pause", "all").assertSuccess();
        awaitProcessState(first, ProcessRef.Life.PAUSED);
        assertThat(kvctl.run("status").assertSuccess().out()).contains("n1\tsilent", "n2\tsilent");
        kvctl.run("kill", "n1").assertSuccess();
        awaitProcessState(first, ProcessRef.Life.GONE);

        programHostDir().findRunningHostProcess().orElseThrow().kill();
        awaitProcessState(second, ProcessRef.Life.GONE);
        kvctl.run("mend").assertSuccess();
        List<ProcessRef> again = processTree("n1");
        again.add(programHostDir().findRunningHostProcess().orElseThrow());
        kvctl.run("cluster", "down").assertSuccess();
        awaitProcessState(again, ProcessRef.Life.GONE);
    }

    @Test
    void programsExitWithTheirForegroundLauncher() throws Exception {
        String port = Integer.toString(kvctl.basePort());
        KvctlRunner.RunningCommand up = kvctl.startCommand(
                "cluster", "up", "--program", PROGRAM_WITH_CHILD, "--nodes", "1", "--base-port", port, "--wait", "60s");
        await().atMost(TIMEOUT).until(() -> up.readStderr().contains("Ctrl-C stops the nodes."));
        List<ProcessRef> all = processTree("n1");
        all.add(programHostDir().findRunningHostProcess().orElseThrow());
        up.process().destroyForcibly();
        awaitProcessState(all, ProcessRef.Life.GONE);
    }

    /** Returns the node's shell process and its two child processes. */
    private List<ProcessRef> processTree(String node) {
        ProcessRef script = kvctl.clusterDir("program").run(node).orElseThrow().process();
        List<ProcessRef> all = new ArrayList<>(List.of(script));
        ProcessHandle.of(script.pid())
                .orElseThrow()
                .children()
                .forEach(child -> ProcessRef.of(child.pid()).ifPresent(all::add));
        assertThat(all).hasSize(3);
        return all;
    }

    private static void awaitProcessState(List<ProcessRef> processes, ProcessRef.Life state) {
        await().atMost(TIMEOUT).until(() -> processes.stream().allMatch(process -> process.life() == state));
    }

    private ProgramHostDir programHostDir() {
        return ProgramHostDir.forCluster(kvctl.clusterDir("program"));
    }
}
