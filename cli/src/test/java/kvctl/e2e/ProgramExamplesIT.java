package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.view.Survey;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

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

    /**
     * Runs a linearizability check with a short request timeout, because a write that the external program never
     * responds to only counts as having an unknown outcome once it has timed out.
     */
    private KvctlRunner.CommandResult runLinearizabilityCheck(String nemesis, String every, int seed) throws Exception {
        String report = temp.resolve("check.html").toString();
        return kvctl.run(
                "check",
                "run",
                "--for",
                "60s",
                "--nemesis",
                nemesis,
                "--every",
                every,
                "--seed",
                "" + seed,
                "--timeout",
                "2s",
                "--report",
                report);
    }

    @Test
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
        assertThat(runLinearizabilityCheck("kill,pause,partition,drop", "5s", 1)
                        .assertSuccess()
                        .out())
                .contains("\nok\t");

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

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "1 | isolate | before any entry of its own term | append",
                "2 | kill    | and has forgotten that vote | The last messages of",
                "3 | isolate | this response is impossible | in_reply_to"
            })
    void eachDeliberateBugIsDetectedWithinOneMinute(
            String mistake, String nemesis, String expectedReason, String expectedDetail) throws Exception {
        startCluster("mistakes.py", mistake, 3);
        KvctlRunner.CommandResult result = mistake.equals("2")
                ? runLinearizabilityCheck(nemesis, "2s", seedThatKillsAFollowerFirst())
                : runLinearizabilityCheck(nemesis, "4s", 1);
        result.assertExitCode(11);
        assertThat(result.out()).contains("\nviolated\t", expectedReason);
        assertThat(result.err()).contains(expectedDetail, "timeline --messages --until");
        if (mistake.equals("2")) {
            assertThat(kvctl.run("status").err()).contains(expectedReason);
            kvctl.run("restart", "all").assertSuccess();
            assertThat(kvctl.run("status").err())
                    .as("violations from before the restart are cleared")
                    .doesNotContain(expectedReason);
        }
    }

    /**
     * Returns a seed for which the fault injector kills a follower first. The deliberate bug of not persisting a vote
     * only becomes visible if a voter restarts in the term in which it voted, so killing the leader reveals nothing,
     * and a full minute of kills may miss the bug. Seed 1 kills n1 first, and seed 10 kills n2 first.
     */
    private int seedThatKillsAFollowerFirst() {
        ClusterDir dir = kvctl.clusterDir("program");
        return "n1".equals(Survey.of(dir, dir.endpoints().nodes(), 60_000).leader("g1")) ? 10 : 1;
    }

    @Test
    void lessonRevealsBugInExternalProgram() throws Exception {
        startCluster("mistakes.py", "3", 3);
        assertThat(kvctl.run("lesson", "crash").assertExitCode(7).err()).contains("needs kvctl's own nodes");
        assertThat(kvctl.run("lesson", "mistake", "--auto").assertSuccess().out())
                .contains("The answer is 3: the read without asking", "read_ok");
        assertThat(kvctl.run("faults", "--no-header").assertSuccess().out()).isEmpty();
    }
}
