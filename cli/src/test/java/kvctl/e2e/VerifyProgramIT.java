package kvctl.e2e;

import static kvctl.cluster.process.ExternalProgramCommand.shellQuote;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import kvctl.cluster.view.Poll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Grades the example Raft implementation, with and without planted bugs, using {@code kvctl verify --program}. */
final class VerifyProgramIT {
    private static final Path EXAMPLES = Path.of("../examples/programs").toAbsolutePath();
    private static final Path PLANTED_BUGS =
            Path.of("src/test/resources/kvctl/programs/planted_bugs.py").toAbsolutePath();

    @TempDir
    Path temp;

    private KvctlRunner kvctl;

    @BeforeEach
    void setUp() throws Exception {
        kvctl = new KvctlRunner(temp)
                .withHomeAndEnvironment(
                        "home",
                        List.of("sh", "-c", "cd \"$0\" && exec \"$@\"", temp.toString()),
                        Map.of("PYTHONPATH", EXAMPLES.toString()));
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    private static String programWith(String bug) {
        return "python3 " + shellQuote(PLANTED_BUGS.toString()) + " " + bug + " {data}";
    }

    @Tag("long")
    @ParameterizedTest
    @CsvSource({
        "Operations Concurrent Restart Unreliable",
        "IsolatedLeader PausedLeader EvenSplit DelayedAppend DelayedAck DeposedLeader DivergentLog",
        "Figure8 LeaderCrash LostVoteRequests StaleCandidate TwoCandidates VoteAfterRestart DelayedVote"
    })
    void correctProgramPasses(String scenarios) throws Exception {
        String[] args = ("verify -o json " + scenarios + " --program PROGRAM").split(" ");
        args[args.length - 1] = programWith("none");

        assertThat(kvctl.run(args).assertSuccess().out().replaceAll("\\s", ""))
                .contains("\"failed\":0", "\"skipped\":0");
        assertThat(temp.resolve("verify-failures")).doesNotExist();
    }

    @Tag("long")
    @ParameterizedTest
    @CsvSource({
        "commits-earlier-terms, Figure8",
        "forgets-its-vote, VoteAfterRestart",
        "votes-twice, TwoCandidates",
        "votes-for-longest-log, DivergentLog",
        "counts-old-votes, DelayedVote",
        "accepts-old-terms, DeposedLeader",
        "ignores-previous-term, DivergentLog",
        "always-truncates, DelayedAppend",
        "follower-forgets-its-log, Restart"
    })
    void scenarioFindsTheBugThatItTargets(String bug, String scenario) throws Exception {
        assertThat(kvctl.run("verify", "--program", programWith(bug), scenario)
                        .assertExitCode(11)
                        .out())
                .contains("Startup\tprogram\tpass", scenario + "\tprogram\tfail");
    }

    @Tag("long")
    @Test
    void violationInStartupDoesNotSkipOtherScenarios() throws Exception {
        String program = shellQuote(EXAMPLES.resolve("mistakes.py").toString()) + " 1 {data}";

        assertThat(kvctl.run("verify", "--program", program, "Figure8")
                        .assertExitCode(11)
                        .out())
                .contains("Figure8\tprogram\tfail");
    }

    @Test
    void failureIsExplainedAndLeavesItsEvidence() throws Exception {
        KvctlRunner.CommandResult result = kvctl.run(
                        "verify", "--program", programWith("reads-without-quorum"), "isolatedleader", "--seed", "7")
                .assertExitCode(11);

        assertThat(result.out()).containsPattern("write \\d+=\\d+ at n\\d succeeded; read \\d+ at n\\d returned");
        Path evidence = temp.resolve("verify-failures/IsolatedLeader");
        assertThat(evidence.resolve("rerun.sh"))
                .isExecutable()
                .content()
                .contains("is the leader", "kvctl verify --program", "IsolatedLeader --seed 7");
        assertThat(evidence.resolve("messages.txt")).content().contains("partition", "dropped append", "read_ok");
        assertThat(evidence.resolve("n0.log")).exists();
        kvctl.run("check", evidence.resolve("history.json").toString()).assertExitCode(11);
    }

    @Test
    void programThatCannotStartFailsOnceWithTheCause() throws Exception {
        String out = kvctl.run("verify", "--program", "./missing {data}")
                .assertExitCode(10)
                .out();

        assertThat(out)
                .contains("there is no ./missing", "Startup did not pass")
                .containsOnlyOnce("\tfail\t");
    }

    @Test
    void programThatNeverRespondsFails() throws Exception {
        Files.writeString(temp.resolve("silent.py"), """
                import json, sys
                init = json.loads(input())
                body = {"type": "init_ok", "in_reply_to": init["body"]["msg_id"]}
                print(json.dumps({"dest": init["src"], "body": body}), flush=True)
                sys.stdin.read()
                """);

        assertThat(kvctl.run("verify", "--program", "python3 silent.py", "--patience", "0.05")
                        .assertExitCode(10)
                        .out())
                .contains("a successful write at n0 or n1 or n2", "n2: no reply");
    }

    @Test
    void programThatKeepsItsDataInAServiceFails() throws Exception {
        Files.writeString(temp.resolve("proxy.py"), """
                import json, sys
                init = json.loads(input())
                body = {"type": "init_ok", "in_reply_to": init["body"]["msg_id"]}
                print(json.dumps({"dest": init["src"], "body": body}), flush=True)
                for line in sys.stdin:
                    print(json.dumps({**json.loads(line), "dest": "lin-kv"}), flush=True)
                """);

        assertThat(kvctl.run("verify", "--program", "python3 proxy.py", "Startup")
                        .assertExitCode(10)
                        .out())
                .contains("lin-kv", "services are turned off while a program is graded");
    }

    @Test
    void interruptedRunStopsItsNodes() throws Exception {
        KvctlRunner.RunningCommand running = kvctl.startCommand("verify", "--program", programWith("none"));
        assertThat(Poll.until(60_000, 20, () -> running.readStderr().contains("succeeded")))
                .isTrue();
        List<ProcessHandle> nodes =
                Poll.until(60_000, 20, () -> running.process().descendants().toList(), found -> !found.isEmpty());

        running.process().destroy();

        assertThat(running.awaitExit().assertExitCode(143).out()).contains("interrupted");
        // A killed process that has not been reaped yet counts as alive, but has no command.
        await().untilAsserted(() -> assertThat(nodes)
                .isNotEmpty()
                .noneMatch(node -> node.info().command().isPresent()));
    }

    @Test
    void usageErrorsNameTheNextStep() throws Exception {
        assertThat(kvctl.run("verify", "--program", "x", "Figure9")
                        .assertExitCode(2)
                        .err())
                .contains("Did you mean 'Figure8'?");
        assertThat(kvctl.run("verify", "--program", "x {port}")
                        .assertExitCode(2)
                        .err())
                .contains("check run");
    }
}
