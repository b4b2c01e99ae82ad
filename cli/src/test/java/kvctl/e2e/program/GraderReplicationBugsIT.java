package kvctl.e2e.program;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that the scenarios of the grader find the planted bugs in replication and snapshots. */
final class GraderReplicationBugsIT extends GraderTestBase {
    @ParameterizedTest
    @CsvSource({"commits-earlier-terms, Figure8", "ignores-snapshot-keys, Snapshot"})
    void scenarioFindsTheBugThatItTargets(String bug, String scenario) throws Exception {
        assertScenarioFindsBug(bug, scenario);
    }

    @Tag("soak")
    @ParameterizedTest
    @CsvSource({
        "checks-term-of-last-entry, EarlierTermAck",
        "ignores-previous-term, DivergentLog",
        "always-truncates, DelayedAppend",
        "follower-forgets-its-log, Restart",
        "snapshot-index-lags, Snapshot",
        "checks-term-of-last-entry+commits-on-progress+pre-vote, EarlierTermAck"
    })
    void scenarioFindsFurtherBugsAndStyles(String bug, String scenario) throws Exception {
        assertScenarioFindsBug(bug, scenario);
    }
}
