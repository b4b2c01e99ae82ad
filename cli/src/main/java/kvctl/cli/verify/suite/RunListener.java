package kvctl.cli.verify.suite;

import kvctl.cli.verify.harness.CaseLog;
import kvctl.cli.verify.harness.CaseOutcome;
import kvctl.cli.verify.harness.Scenario;

/**
 * Receives the start and the outcome of each test case in a run. The individual steps of a case are reported
 * separately, through {@link CaseLog}.
 */
interface RunListener {
    void begin(Scenario scenario);

    void end(CaseOutcome outcome);

    /** Prints a message that does not belong to a particular test case. */
    void say(String text);

    long count(CaseOutcome.Kind kind);
}
