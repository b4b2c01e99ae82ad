package kvctl.e2e.program;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that a correct program passes each scenario of the grader. */
final class GraderCorrectProgramIT extends GraderTestBase {
    @ParameterizedTest
    @CsvSource({
        "none, Operations Concurrent Restart Unreliable",
        "envelope+forwards+pre-vote+snapshots, TwoCandidates Snapshot"
    })
    void correctProgramPasses(String style, String scenarios) throws Exception {
        assertThat(grade(programWith(style), scenarios).assertSuccess().out().replaceAll("\\s", ""))
                .contains("\"failed\":0", "\"skipped\":0");
        assertThat(temp.resolve("verify-failures")).doesNotExist();
    }

    @Tag("soak")
    @ParameterizedTest
    @CsvSource({
        "none, IsolatedLeader PausedLeader EvenSplit DelayedAppend DelayedAck DeposedLeader DivergentLog",
        "none, Figure8 LeaderCrash LostVoteRequests StaleCandidate VoteAfterRestart DelayedVote",
        "commits-on-progress, EarlierTermAck",
        "none, TwoCandidates Snapshot",
        "envelope+forwards+pre-vote+snapshots, Figure8 VoteAfterRestart DelayedVote",
        "no-op+pre-vote, EarlierTermAck"
    })
    void correctProgramPassesFurtherScenariosAndStyles(String style, String scenarios) throws Exception {
        correctProgramPasses(style, scenarios);
    }
}
