package kvctl.cli.verify.suite;

import java.util.List;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.StopSignal;
import kvctl.cli.verify.harness.CaseLog;
import kvctl.cli.verify.harness.CaseMetrics;
import kvctl.cli.verify.harness.CaseOutcome;
import kvctl.cli.verify.harness.Failed;
import kvctl.cli.verify.harness.Requirements;
import kvctl.cli.verify.harness.Scenario;
import kvctl.cli.verify.harness.Skipped;
import kvctl.cli.verify.harness.Teardown;
import kvctl.cli.verify.harness.TestContext;
import kvctl.client.KvException;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Runs test cases in sequence and restores the cluster after each one, even if the case ends because of a closed output
 * stream or a bug.
 */
final class CatalogueRun {
    private final Shell shell;
    private final TestContext lab;
    private final CaseLog journal;
    private final RunListener report;
    private final StopSignal stop;
    private final Teardown tidy;
    private boolean violated;
    private boolean hurried;
    private RuntimeException untidy;

    /**
     * Creates a run and locks the cluster for it.
     *
     * @throws Failed if the cluster cannot be used
     */
    CatalogueRun(Shell shell, TestContext lab, CaseLog journal, RunListener report, StopSignal stop) {
        this.shell = shell;
        this.lab = lab;
        this.journal = journal;
        this.report = report;
        this.stop = stop;
        this.tidy = new Teardown(lab);
    }

    /**
     * Runs the given test cases until all are finished, the user interrupts the run, or the cluster cannot be restored.
     */
    void run(List<Scenario> chosen, Requirements.Stage stage) {
        String[] left = {null};
        try {
            for (Scenario scenario : chosen) {
                if (stop.isAsked() || hurried || untidy != null) {
                    break;
                }
                String missing = scenario.isReal() ? scenario.needs().missing(stage) : "simulated";
                if (missing == null) {
                    done(scenario);
                } else {
                    report.end(new CaseOutcome(
                            scenario, CaseOutcome.Kind.SKIP, 0, new CaseMetrics(), List.of(), null, missing));
                }
            }
        } finally {
            tidyUp(() -> left[0] = tidy.afterAll());
        }
        if (left[0] != null) {
            report.say(left[0]);
        }
    }

    private void done(Scenario scenario) {
        try {
            report.begin(scenario);
            lab.begin(scenario);
            CaseOutcome outcome = outcome(scenario);
            violated |= outcome.failure() != null && outcome.failure().violated();
            report.end(outcome);
            if (stop.isAsked()) {
                shell.note("Interrupted. Repairing the cluster first; press Ctrl-C again to leave it broken.");
            }
        } finally {
            tidyUp(tidy::afterCase);
        }
    }

    private CaseOutcome outcome(Scenario scenario) {
        Failed failure = null;
        String reason = null;
        try {
            scenario.body().run(lab);
        } catch (Failed e) {
            failure = e;
        } catch (Skipped e) {
            reason = e.getMessage();
        } catch (KvException e) {
            failure = new Failed("an answer", e.getMessage(), "kvctl status", false);
        }
        CaseOutcome.Kind kind = failure != null
                ? CaseOutcome.Kind.FAIL
                : reason != null ? CaseOutcome.Kind.SKIP : CaseOutcome.Kind.PASS;
        return new CaseOutcome(
                scenario, kind, journal.elapsedMs(), journal.figures(), journal.steps(), failure, reason);
    }

    /**
     * Runs a teardown step and stores its exception instead of throwing it, so that it neither hides the failure of the
     * test case nor suppresses the summary.
     */
    private void tidyUp(Runnable tidying) {
        if (hurried) {
            return;
        }
        try {
            tidying.run();
        } catch (Skipped e) {
            hurried = true;
        } catch (RuntimeException e) {
            untidy = untidy == null ? e : untidy;
        }
    }

    /**
     * Returns the exit code of the command.
     *
     * @throws UserException if the cluster was not restored
     */
    int code() {
        if (hurried || untidy != null) {
            throw new UserException(
                    violated ? ExitCode.VIOLATED : hurried ? ExitCode.INTERRUPTED : ExitCode.EXPECTATION,
                    hurried
                            ? "Interrupted while the cluster was being repaired: it may still be broken."
                            : "The cluster could not be repaired: " + untidy.getMessage() + ".",
                    "kvctl heal; kvctl start all; kvctl query; kvctl delete " + Teardown.MARK,
                    untidy);
        } else if (violated) {
            return ExitCode.VIOLATED.code();
        } else if (report.count(CaseOutcome.Kind.FAIL) > 0) {
            return ExitCode.EXPECTATION.code();
        } else if (stop.isAsked()) {
            return stop.code();
        }
        return report.count(CaseOutcome.Kind.PASS) == 0 ? ExitCode.UNDECIDED.code() : ExitCode.OK.code();
    }
}
