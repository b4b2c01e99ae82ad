package kvctl.e2e.program;

import static kvctl.cluster.process.ExternalProgramCommand.shellQuote;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.ProcessRef.Life;
import kvctl.cluster.view.Poll;
import kvctl.e2e.KvctlRunner;
import kvctl.program.process.ForkingNode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.ObjectMapper;

/** Tests that no process of an external program outlives its node, however the node or kvctl is terminated. */
@EnabledOnOs(OS.LINUX)
final class ProgramProcessesIT {
    private static final long TIMEOUT_MS = 60_000;
    private static final long SIGNAL_BURST_MS = 200;

    @TempDir
    Path temp;

    private KvctlRunner kvctl;
    private String program;
    private final List<ProcessRef> startedProcesses = new ArrayList<>();

    @BeforeEach
    void setUp() throws Exception {
        ForkingNode.copyTo(temp);
        String directory = shellQuote(temp.toString());
        program = "cd " + directory + "; timeout 120 python3 forking_node.py {name}.pids; exit";
        kvctl = new KvctlRunner(temp)
                .withHomeAndEnvironment(
                        "home",
                        List.of("sh", "-c", "cd \"$0\" && exec \"$@\"", temp.toString()),
                        Map.of("JAVA_TOOL_OPTIONS", "-Djava.io.tmpdir=" + temp));
    }

    @AfterEach
    void tearDown() throws Exception {
        startedProcesses.forEach(ProcessRef::kill);
        kvctl.cleanUp();
    }

    @Test
    void noProcessSurvivesWhenGraderIsKilled() throws Exception {
        Process grader = startGrader().process();

        grader.destroyForcibly();

        awaitState(startedProcesses, Life.GONE);
    }

    /** The {@code timeout} command sends SIGTERM twice: to its child and to its process group. */
    @Test
    void graderPrintsCompleteJsonAfterRepeatedSigterm() throws Exception {
        KvctlRunner.RunningCommand grader = startGrader();

        Poll.until(SIGNAL_BURST_MS, 2, () -> !grader.process().toHandle().destroy());

        String json = grader.awaitExit().assertExitCode(143).out();
        assertThat(new ObjectMapper().readTree(json).findValuesAsString("name")).contains("Startup", "Restart");
        assertThat(startedProcesses).allMatch(process -> process.life() == Life.GONE);
    }

    @Test
    @Tag("soak")
    void clusterCommandsReachAllProcessesOfOneNode() throws Exception {
        kvctl.startCluster("--program", program, "--nodes", "2");
        List<ProcessRef> first = awaitProcesses("n1");
        List<ProcessRef> second = awaitProcesses("n2");

        // The last process has no parent in the node, so a command in another process cannot find and pause it.
        kvctl.run("pause", "n1").assertSuccess();
        awaitState(first.subList(0, first.size() - 1), Life.PAUSED);
        kvctl.run("resume", "n1").assertSuccess();
        awaitState(first, Life.RUNNING);

        kvctl.run("kill", "n1").assertSuccess();
        assertThat(first).allMatch(process -> process.life() == Life.GONE);
        assertThat(second).allMatch(process -> process.life() == Life.RUNNING);

        kvctl.run("start", "n1").assertSuccess();
        awaitProcesses("n1");
        kvctl.run("cluster", "down", "program").assertSuccess();
        assertThat(startedProcesses).allMatch(process -> process.life() == Life.GONE);
    }

    private KvctlRunner.RunningCommand startGrader() throws Exception {
        KvctlRunner.RunningCommand grader = kvctl.startCommand("verify", "-o", "json", "--program", program);
        startedProcesses.add(ProcessRef.of(grader.process().pid()).orElseThrow());
        for (String node : List.of("n0", "n1", "n2")) {
            awaitProcesses(node);
        }
        return grader;
    }

    private List<ProcessRef> awaitProcesses(String node) throws Exception {
        Path file = temp.resolve(node + ".pids");
        Poll.until(TIMEOUT_MS, 10, () -> Files.exists(file));
        List<ProcessRef> processes = ForkingNode.readProcesses(file);
        startedProcesses.addAll(processes);
        return processes;
    }

    private static void awaitState(List<ProcessRef> processes, Life expected) {
        Poll.until(TIMEOUT_MS, 10, () -> processes.stream().allMatch(process -> process.life() == expected));
        assertThat(processes).extracting(ProcessRef::life).containsOnly(expected);
    }
}
