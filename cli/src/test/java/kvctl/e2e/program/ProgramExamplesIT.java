package kvctl.e2e.program;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.view.StatusProbe;
import kvctl.e2e.BackgroundCheck;
import kvctl.e2e.Debugger;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that the example Raft implementation in {@code examples/programs} is linearizable, and that each of its
 * deliberate bugs is detected.
 */
final class ProgramExamplesIT {
    private static final Path EXAMPLES =
            Path.of("../examples/programs").toAbsolutePath().normalize();

    @TempDir
    Path temp;

    private KvctlRunner kvctl;

    @BeforeEach
    void setUp() throws Exception {
        // The space in the directory name tests that the {data} placeholder in a program's command line is quoted.
        kvctl = new KvctlRunner(temp.resolve("a home"));
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    private void startCluster(String program, String arguments, int nodes) throws Exception {
        kvctl.startCluster(
                "--program", "'" + EXAMPLES.resolve(program) + "' " + arguments + " {data}", "--nodes", "" + nodes);
        kvctl.run("wait", "healthy").assertSuccess();
    }

    @Test
    @Tag("soak")
    void correctRaftExampleIsLinearizableAndKeepsItsData() throws Exception {
        startCluster("raft.py", "", 5);
        kvctl.run("put", "city", "Delhi").assertSuccess();
        assertThat(kvctl.run("send", "leader:g1", "{\"type\": \"read\"}")
                        .assertSuccess()
                        .out())
                .contains("a field is missing");
        assertThat(kvctl.run("-c", "127.0.0.1:" + kvctl.basePort(), "check", "run")
                        .assertExitCode(2)
                        .err())
                .contains("not an address");
        KvctlRunner.CommandResult result =
                BackgroundCheck.runUntilAllInjected(kvctl, "kill,pause,partition,drop", "--every 2s --timeout 2s");
        assertThat(result.out()).contains("\nok\t");
        assertThat(result.err()).containsPattern("[1-9]\\d* new leader");
        kvctl.run("wait", "healthy").assertSuccess();

        kvctl.run("checkpoint", "save", "before").assertSuccess();
        assertThat(kvctl.run("-e", "wait healthy", "-e", "cas city Pune Agra")
                        .assertExitCode(7)
                        .err())
                .contains("does not hold 'Pune'");
        kvctl.run("checkpoint", "restore", "before", "--yes").assertSuccess();
        assertThat(kvctl.run("get", "city").assertSuccess().out()).isEqualTo("Delhi");
        assertThat(kvctl.run("status").assertSuccess().err())
                .as("no Raft rule is violated")
                .isEmpty();
    }

    @Test
    @Tag("soak")
    void commitOfEntryFromEarlierTermIsDetected() throws Exception {
        startCluster("mistakes.py", "1", 3);
        kvctl.run("put", "city", "Delhi").assertSuccess();

        // The commit index is volatile, so the next leader has an uncommitted entry and none of its own term.
        assertThat(checkWhileRestarting("all", "before any entry of its own term")
                        .err())
                .contains("append");
    }

    @Test
    @Tag("soak")
    void forgottenVoteIsDetected() throws Exception {
        startCluster("mistakes.py", "2", 3);
        // The leader has voted for itself, and stays in that term while it is isolated.
        ClusterDir dir = kvctl.clusterDir("program");
        String leader = await().until(
                        () -> StatusProbe.poll(dir, dir.endpoints().nodes(), 60_000)
                                .leaderName("g1"),
                        Objects::nonNull);
        kvctl.run("isolate", leader).assertSuccess();

        checkWhileRestarting(leader, "and has forgotten that vote");

        kvctl.run("heal").assertSuccess();
        kvctl.run("restart", "all").assertSuccess();
        assertThat(kvctl.run("status").err())
                .as("violations from before the restart are cleared")
                .doesNotContain("and has forgotten that vote");
    }

    /** Restarts nodes after a check has begun but before its first request, and asserts that the check fails. */
    private KvctlRunner.CommandResult checkWhileRestarting(String nodes, String violation) throws Exception {
        try (Debugger check = Debugger.launch(kvctl, "check", "run", "--for=1h", "--seed=1", "--timeout=2s")) {
            check.runTo("LinearizabilityWorkload", "start");
            kvctl.run("kill", nodes).assertSuccess();
            kvctl.run("start", nodes, "--wait", "0").assertSuccess();
            await().atMost(Duration.ofMinutes(1))
                    .untilAsserted(() -> assertThat(kvctl.run("status").err()).contains(violation));

            KvctlRunner.CommandResult result = check.resumeAndAwaitExit().assertExitCode(11);
            assertThat(result.out()).contains("\nviolated\t", violation);
            assertThat(result.err()).contains("The last messages of", "timeline --messages --until");
            return result;
        }
    }

    @Test
    void readWithoutQuorumIsDetected() throws Exception {
        startCluster("mistakes.py", "3", 3);
        try (BackgroundCheck check = new BackgroundCheck(kvctl, "program")) {
            check.start("--timeout 2s");
            check.replaceLeader("isolate NODE");
            check.awaitOperations(100);
            check.run("heal");

            KvctlRunner.CommandResult result = check.stop().assertExitCode(11);
            assertThat(result.out()).contains("\nviolated\t", "this response is impossible");
            assertThat(result.err()).contains("in_reply_to", "timeline --messages --until");
        }
    }

    @Test
    @Tag("soak")
    void lessonRevealsBugInExternalProgram() throws Exception {
        startCluster("mistakes.py", "3", 3);
        assertThat(kvctl.run("lesson", "commit", "--auto").assertSuccess().err())
                .contains("temporary cluster");
        assertThat(kvctl.run("lesson", "mistake", "--auto").assertSuccess().out())
                .contains("The answer is 3: the read without asking", "read_ok");
        assertThat(kvctl.run("faults", "--no-header").assertSuccess().out()).isEmpty();
    }
}
