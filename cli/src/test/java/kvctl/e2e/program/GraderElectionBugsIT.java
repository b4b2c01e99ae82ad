package kvctl.e2e.program;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that the scenarios of the grader find the planted bugs in leader election. */
final class GraderElectionBugsIT extends GraderTestBase {
    @ParameterizedTest
    @CsvSource({"forgets-its-vote, VoteAfterRestart"})
    void scenarioFindsTheBugThatItTargets(String bug, String scenario) throws Exception {
        assertScenarioFindsBug(bug, scenario);
    }

    @Tag("soak")
    @ParameterizedTest
    @CsvSource({
        "votes-for-longest-log, DivergentLog",
        "counts-old-votes, DelayedVote",
        "accepts-old-terms, DeposedLeader",
        "votes-twice+pre-vote, TwoCandidates",
        "votes-twice, TwoCandidates",
        "votes-twice+late-first-append, TwoCandidates",
        "forgets-its-vote+pre-vote, VoteAfterRestart",
        "counts-old-votes+pre-vote, DelayedVote"
    })
    void scenarioFindsFurtherBugsAndStyles(String bug, String scenario) throws Exception {
        assertScenarioFindsBug(bug, scenario);
    }
}
