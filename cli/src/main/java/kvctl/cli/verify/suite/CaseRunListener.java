package kvctl.cli.verify.suite;

import kvctl.cli.verify.harness.CaseLog;
import kvctl.cli.verify.harness.CaseOutcome;
import kvctl.cli.verify.harness.NamedCase;

/**
 * Receives the start and the outcome of each test case in a run. The individual steps of a case are reported
 * separately, through {@link CaseLog}.
 */
interface CaseRunListener {
    void onCaseStarted(NamedCase scenario);

    void onCaseFinished(CaseOutcome outcome);

    /** Prints a message that does not belong to a particular test case. */
    void printMessage(String text);

    long countOutcomes(CaseOutcome.Verdict kind);
}
