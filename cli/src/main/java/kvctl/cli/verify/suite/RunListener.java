package kvctl.cli.verify.suite;

import kvctl.cli.verify.harness.CaseLog;
import kvctl.cli.verify.harness.CaseOutcome;
import kvctl.cli.verify.harness.Scenario;

/** Who is told what a run does, beside the steps that {@link CaseLog} tells. */
interface RunListener {
    void begin(Scenario scenario);

    void end(CaseOutcome outcome);

    /** A line beside the cases. */
    void say(String text);

    long count(CaseOutcome.Kind kind);
}
