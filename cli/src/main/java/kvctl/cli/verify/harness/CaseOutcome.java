package kvctl.cli.verify.harness;

import java.util.List;

/**
 * What came of a case.
 *
 * @param ms how long it took, without setting the cluster right again
 * @param failure null unless failed
 * @param reason null unless skipped
 */
public record CaseOutcome(
        Scenario scenario, Kind kind, long ms, CaseMetrics figures, List<String> steps, Failed failure, String reason) {
    /** The verdicts. */
    public enum Kind {
        /** All was as it must be. */
        PASS,
        /** Something was not. */
        FAIL,
        /** It was not done, or not to its end. */
        SKIP
    }
}
