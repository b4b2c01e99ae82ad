package kvctl.e2e.program;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the verdicts of the grader when a program hangs or a scenario cannot reach its situation. */
final class GraderNoProgressIT extends GraderTestBase {
    @Test
    @Tag("soak")
    void scenarioThatDoesNotReachItsSituationDoesNotPass() throws Exception {
        KvctlRunner.CommandResult result = grade(
                        programWith("hides-its-term") + " {snapshot_entries}", "TwoCandidates Snapshot --patience 0.3")
                .assertExitCode(12);

        assertThat(row(result, "TwoCandidates").path("reason").asString()).contains("did not find the term");
        assertThat(row(result, "Snapshot").path("reason").asString()).contains("the leader sent no snapshot");
    }

    @Test
    @Tag("soak")
    void hangIsReportedOnceWithTheException() throws Exception {
        KvctlRunner.CommandResult result = grade(
                        programWith("stops-after-its-first-term"), "Operations PausedLeader LeaderCrash --patience 0.3")
                .assertExitCode(10);

        assertThat(row(result, "Startup").path("verdict").asString()).isEqualTo("pass");
        assertThat(row(result, "Operations").path("verdict").asString()).isEqualTo("pass");
        assertThat(row(result, "PausedLeader").path("failure").asString()).isEqualTo("hang");
        assertThat(row(result, "PausedLeader").path("seen").asString())
                .contains("hangs", "printed 'KeyError: 'votes''");
        assertThat(row(result, "LeaderCrash").path("reason").asString()).contains("hangs, as in PausedLeader");
    }

    @Test
    @Tag("soak")
    void namedMessageTypesMustMatchTheProgram() throws Exception {
        String arguments = "StaleCandidate --patience 0.3 --message-types vote=vote-reply,append=append,";

        grade(programWith("envelope"), arguments + "request_vote=vote-request").assertSuccess();
        KvctlRunner.CommandResult misnamed =
                grade(programWith("envelope"), arguments + "ask=vote-request").assertExitCode(12);

        assertThat(row(misnamed, "StaleCandidate").path("reason").asString()).contains("--message-types");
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
    @Tag("soak")
    void electionWithoutAWinnerInStartupIsRepeated() throws Exception {
        KvctlRunner.CommandResult result = grade(
                        programWith("first-cluster-elects-once"), "LostVoteRequests --patience 0.3")
                .assertSuccess();
        assertThat(row(result, "LostVoteRequests").path("verdict").asString()).isEqualTo("pass");
    }
}
