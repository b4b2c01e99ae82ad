package kvctl.e2e.program;

import static kvctl.cluster.process.ExternalProgramCommand.shellQuote;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.cluster.view.Poll;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Tests the options, error reports and evidence of {@code kvctl verify --program}. */
final class VerifyProgramIT extends GraderTestBase {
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

    @Test
    @Tag("soak")
    void skippedScenarioLeavesTheVerdictUnknown() throws Exception {
        String program = writeUnreplicatedStore("");
        grade(program, "Startup").assertSuccess();

        KvctlRunner.CommandResult result = grade(program, "Restart Figure8").assertExitCode(12);

        assertThat(row(result, "Restart").path("reason").asString()).contains("{data}");
        assertThat(row(result, "Figure8").path("reason").asString()).contains("no heartbeats");
        assertThat(result.err()).contains("name the scenarios that apply");
    }

    @Test
    @Tag("soak")
    void storeWithoutRaftIsSparedItsRulesAndWarnedAboutDebugText() throws Exception {
        KvctlRunner.CommandResult result = grade(writeUnreplicatedStore("sending a reply"), "Figure8 Search")
                .assertExitCode(12);

        assertThat(row(result, "Figure8").path("reason").asString()).contains("the rules of Raft do not apply");
        assertThat(result.err()).containsOnlyOnce("warning: ").contains("Write logs to standard error");
        assertThat(new JsonMapper()
                        .readTree(result.out())
                        .path("warnings")
                        .path(0)
                        .asString())
                .contains("sending a reply");
    }

    @Test
    @Tag("soak")
    void unreplicatedStoreFailsAndConcurrentRunsKeepTheirOwnEvidence() throws Exception {
        String program = writeUnreplicatedStore("");
        String arguments = "LeaderCrash --patience 0.3 --evidence class";
        KvctlRunner.RunningCommand other = startGrading(program, arguments);

        JsonNode first = row(grade(program, arguments).assertExitCode(10), "LeaderCrash");
        JsonNode second = row(other.awaitExit().assertExitCode(10), "LeaderCrash");
        JsonNode later = row(grade(program, arguments), "LeaderCrash");

        assertThat(List.of(
                        first.path("evidence").asString(),
                        second.path("evidence").asString()))
                .containsExactlyInAnyOrder("class/LeaderCrash", "class/LeaderCrash-2");
        assertThat(later.path("evidence").asString()).isEqualTo("class/LeaderCrash");
        assertThat(temp.resolve("class/LeaderCrash-2/rerun.sh")).content().contains("kill n0", "--evidence class");
    }

    @Test
    void timeLimitSkipsTheRemainingScenarios() throws Exception {
        KvctlRunner.CommandResult result =
                grade(programWith("none"), "--time-limit 1s").assertExitCode(12);

        assertThat(row(result, "Search").path("reason").asString()).isEqualTo("the time limit was reached");
    }

    @Test
    @Tag("soak")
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
    @Tag("soak")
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
