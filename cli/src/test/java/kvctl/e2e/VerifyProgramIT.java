package kvctl.e2e;

import static kvctl.cluster.process.ExternalProgramCommand.shellQuote;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.cluster.view.Poll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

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

    private static String programWith(String variants) {
        return "python3 " + shellQuote(PLANTED_BUGS.toString()) + " " + variants + " {data}"
                + (variants.contains("snapshot") ? " {snapshot_entries}" : "");
    }

    /** Grades a program with the given space-separated arguments, and returns the result in JSON. */
    private KvctlRunner.CommandResult grade(String program, String arguments) throws Exception {
        return startGrading(program, arguments).awaitExit();
    }

    private KvctlRunner.RunningCommand startGrading(String program, String arguments) throws Exception {
        String[] args = ("verify -o json " + arguments + " --program PROGRAM").split(" ");
        args[args.length - 1] = program;
        return kvctl.startCommand(args);
    }

    private static JsonNode row(KvctlRunner.CommandResult result, String scenario) throws Exception {
        return new JsonMapper()
                .readTree(result.out()).findParents("verdict").stream()
                        .filter(row -> row.path("name").asText().equals(scenario))
                        .findFirst()
                        .orElseThrow();
    }

    /** Writes a store in which n0 has all data. It prints {@code debugText} before each message. */
    private String writeUnreplicatedStore(String debugText) throws Exception {
        Files.writeString(temp.resolve("primary.py"), """
                import json, sys
                keys = {}
                for line in sys.stdin:
                    message = json.loads(line)
                    body, reply = message["body"], {"type": message["body"]["type"] + "_ok"}
                    if body["type"] == "init":
                        name = body["node_id"]
                    elif name != "n0":
                        print(json.dumps({**message, "dest": "n0"}), flush=True)
                        continue
                    elif body["type"] == "write":
                        keys[body["key"]] = body["value"]
                    elif body["key"] in keys:
                        reply["value"] = keys[body["key"]]
                    else:
                        reply = {"type": "error", "code": 20}
                    reply["in_reply_to"] = body["msg_id"]
                    print("%s")
                    print(json.dumps({"dest": message["src"], "body": reply}), flush=True)
                """.formatted(debugText));
        return "python3 primary.py";
    }

    @ParameterizedTest
    @CsvSource({
        "none, Operations Concurrent Restart Unreliable Snapshot",
        "none, IsolatedLeader PausedLeader EvenSplit DelayedAppend DelayedAck DeposedLeader DivergentLog",
        "none, Figure8 LeaderCrash LostVoteRequests StaleCandidate TwoCandidates VoteAfterRestart DelayedVote",
        "envelope+forwards+pre-vote+snapshots, Figure8 TwoCandidates VoteAfterRestart DelayedVote Snapshot",
        "commits-on-progress, EarlierTermAck",
        "no-op+pre-vote, EarlierTermAck"
    })
    void correctProgramPasses(String style, String scenarios) throws Exception {
        assertThat(grade(programWith(style), scenarios).assertSuccess().out().replaceAll("\\s", ""))
                .contains("\"failed\":0", "\"skipped\":0");
        assertThat(temp.resolve("verify-failures")).doesNotExist();
    }

    @ParameterizedTest
    @CsvSource({
        "commits-earlier-terms, Figure8",
        "checks-term-of-last-entry, EarlierTermAck",
        "checks-term-of-last-entry+commits-on-progress+pre-vote, EarlierTermAck",
        "forgets-its-vote, VoteAfterRestart",
        "votes-twice, TwoCandidates",
        "votes-for-longest-log, DivergentLog",
        "counts-old-votes, DelayedVote",
        "accepts-old-terms, DeposedLeader",
        "ignores-previous-term, DivergentLog",
        "always-truncates, DelayedAppend",
        "follower-forgets-its-log, Restart",
        "votes-twice+pre-vote, TwoCandidates",
        "forgets-its-vote+pre-vote, VoteAfterRestart",
        "counts-old-votes+pre-vote, DelayedVote",
        "ignores-snapshot-keys, Snapshot",
        "snapshot-index-lags, Snapshot"
    })
    void scenarioFindsTheBugThatItTargets(String bug, String scenario) throws Exception {
        assertThat(kvctl.run("verify", "--program", programWith(bug), scenario)
                        .assertExitCode(11)
                        .out())
                .contains("Startup\tprogram\tpass", scenario + "\tprogram\tfail");
    }

    @Tag("alone")
    @Test
    void searchPassesACorrectProgram() throws Exception {
        KvctlRunner.CommandResult result =
                grade(programWith("envelope+forwards+snapshots"), "Search").assertSuccess();

        assertThat(row(result, "Search").path("figures").path("schedules").asInt())
                .isPositive();
    }

    @Tag("alone")
    @ParameterizedTest
    @ValueSource(strings = {"acknowledges-its-whole-log", "counts-old-acknowledgements+rpc"})
    void searchFindsABugThatNoScenarioTargetsAndShrinksItsSchedule(String bug) throws Exception {
        JsonNode search = row(grade(programWith(bug), "Search --seed 1").assertExitCode(11), "Search");

        Matcher lengths = Pattern.compile("a schedule of (\\d+) steps.*these (\\d+) steps")
                .matcher(search.path("steps").toString());
        assertThat(lengths.find()).isTrue();
        assertThat(Integer.parseInt(lengths.group(2))).isLessThan(Integer.parseInt(lengths.group(1)));
        assertThat(search.path("failure").asText()).isEqualTo("violation");
        kvctl.run("check", search.path("evidence").asText() + "/history.json").assertExitCode(11);
    }

    @Test
    void scenarioThatDoesNotReachItsSituationDoesNotPass() throws Exception {
        KvctlRunner.CommandResult result = grade(
                        programWith("hides-its-term") + " {snapshot_entries}", "TwoCandidates Snapshot --patience 0.3")
                .assertExitCode(12);

        assertThat(row(result, "TwoCandidates").path("reason").asText()).contains("did not find the term");
        assertThat(row(result, "Snapshot").path("reason").asText()).contains("the leader sent no snapshot");
    }

    @Test
    void hangIsReportedOnceWithTheException() throws Exception {
        KvctlRunner.CommandResult result = grade(
                        programWith("stops-after-its-first-term"), "Operations PausedLeader LeaderCrash --patience 0.3")
                .assertExitCode(10);

        assertThat(row(result, "Startup").path("verdict").asText()).isEqualTo("pass");
        assertThat(row(result, "Operations").path("verdict").asText()).isEqualTo("pass");
        assertThat(row(result, "PausedLeader").path("failure").asText()).isEqualTo("hang");
        assertThat(row(result, "PausedLeader").path("seen").asText()).contains("hangs", "printed 'KeyError: 'votes''");
        assertThat(row(result, "LeaderCrash").path("reason").asText()).contains("hangs, as in PausedLeader");
    }

    @Test
    void storeWithoutRaftIsSparedItsRulesAndWarnedAboutDebugText() throws Exception {
        KvctlRunner.CommandResult result = grade(writeUnreplicatedStore("sending a reply"), "Figure8 Search")
                .assertSuccess();

        assertThat(row(result, "Figure8").path("reason").asText()).contains("the rules of Raft do not apply");
        assertThat(result.err()).containsOnlyOnce("warning: ").contains("Write logs to standard error");
        assertThat(new JsonMapper()
                        .readTree(result.out())
                        .path("warnings")
                        .path(0)
                        .asText())
                .contains("sending a reply");
    }

    @Test
    void unreplicatedStoreFailsAndConcurrentRunsKeepTheirOwnEvidence() throws Exception {
        String program = writeUnreplicatedStore("");
        String arguments = "LeaderCrash --patience 0.3 --evidence class";
        KvctlRunner.RunningCommand other = startGrading(program, arguments);

        JsonNode first = row(grade(program, arguments).assertExitCode(10), "LeaderCrash");
        JsonNode second = row(other.awaitExit().assertExitCode(10), "LeaderCrash");
        JsonNode later = row(grade(program, arguments), "LeaderCrash");

        assertThat(List.of(
                        first.path("evidence").asText(), second.path("evidence").asText()))
                .containsExactlyInAnyOrder("class/LeaderCrash", "class/LeaderCrash-2");
        assertThat(later.path("evidence").asText()).isEqualTo("class/LeaderCrash");
        assertThat(temp.resolve("class/LeaderCrash-2/rerun.sh")).content().contains("kill n0", "--evidence class");
    }

    @Test
    void timeLimitSkipsTheRemainingScenarios() throws Exception {
        KvctlRunner.CommandResult result =
                grade(programWith("none"), "--time-limit 1s").assertExitCode(12);

        assertThat(row(result, "Search").path("reason").asText()).isEqualTo("the time limit was reached");
    }

    @Test
    void namedMessageTypesMustMatchTheProgram() throws Exception {
        String arguments = "StaleCandidate --patience 0.3 --message-types vote=vote-reply,append=append,";

        grade(programWith("envelope"), arguments + "request_vote=vote-request").assertSuccess();
        KvctlRunner.CommandResult misnamed =
                grade(programWith("envelope"), arguments + "ask=vote-request").assertExitCode(12);

        assertThat(row(misnamed, "StaleCandidate").path("reason").asText()).contains("--message-types");
    }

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
        assertThat(kvctl.run("verify", "--program", "x", "--message-types", "a=append,b=ballot")
                        .assertExitCode(2)
                        .err())
                .contains("no message role 'ballot'", "vote-request");
        assertThat(kvctl.run("verify", "--program", "x", "--message-types", "a=append")
                        .assertExitCode(2)
                        .err())
                .contains("names no type for 'vote-request'");
        assertThat(kvctl.run("verify", "--time-limit", "1m").assertExitCode(2).err())
                .contains("need --program");
    }
}
