package kvctl.cli.verify.suite;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.StopSignalHandler;
import kvctl.cli.verify.harness.CaseLog;
import kvctl.cli.verify.harness.CaseOutcome;
import kvctl.cli.verify.program.ProgramScenario;
import kvctl.cli.verify.program.ScenarioRunner;
import kvctl.node.NodeMain;
import kvctl.node.topology.Program;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/** Implements {@code kvctl verify --program}, which grades an external program on temporary clusters. */
final class ProgramVerification {
    private ProgramVerification() {}

    static void printScenarios(Shell shell, List<ProgramScenario> scenarios) {
        try (RowWriter rows = VerifyReport.openCaseListWriter(shell)) {
            for (ProgramScenario each : scenarios) {
                rows.writeRow(each.name(), each.suite().label(), each.formatRequirements(), each.description());
            }
        }
    }

    /** Runs the scenarios, prints their results and returns the exit code. */
    static int run(Shell shell, String command, List<ProgramScenario> scenarios, long seed, double patience)
            throws IOException {
        Program program = toProgram(command, patience);
        NodeMain.initExternalProgramHost();
        try (StopSignalHandler stop = new StopSignalHandler(shell);
                VerifyReport report = new VerifyReport(shell)) {
            ScenarioRunner runner = new ScenarioRunner(
                    program, seed, patience, new CaseLog(report::onStep, System::nanoTime), stop::isStopRequested);
            boolean isViolated = false;
            boolean isUndecided = false;
            for (ProgramScenario scenario : scenarios) {
                String skipReason = stop.isStopRequested() ? "interrupted" : runner.findSkipReason(scenario);
                if (skipReason == null) {
                    report.onCaseStarted(scenario);
                }
                CaseOutcome outcome =
                        skipReason == null ? runner.run(scenario) : CaseOutcome.skipped(scenario, skipReason);
                report.onCaseFinished(outcome);
                isViolated |= outcome.failure() != null && outcome.failure().isSafetyViolation();
                isUndecided |=
                        outcome.skipReason() != null && !outcome.skipReason().equals(ScenarioRunner.NO_DATA_DIRECTORY);
            }
            report.printSummary(seed, runner::formatRerunCommand);
            if (report.countOutcomes(CaseOutcome.Verdict.FAIL) > 0) {
                return (isViolated ? ExitCode.VIOLATED : ExitCode.EXPECTATION).code();
            }
            return stop.isStopRequested() ? stop.exitCode() : (isUndecided ? ExitCode.UNDECIDED : ExitCode.OK).code();
        }
    }

    private static Program toProgram(String command, double patience) {
        int startMs = (int) Math.min(Program.START_MAX_MS, Program.START_MS * Math.max(1, patience));
        Program program =
                new Program(command, Path.of("").toAbsolutePath().toString(), Program.Protocol.MAELSTROM, startMs);
        if (command.isBlank()) {
            throw UserException.usage("--program needs a command.", "kvctl verify --program './my-raft {data}'");
        } else if (program.misfit("") != null) {
            throw UserException.usage(
                    "'verify --program' needs a program that uses the Maelstrom protocol, not one that listens on a port.",
                    "start it with 'kvctl cluster up --program COMMAND --speaks http' and use 'kvctl check run'");
        }
        return program;
    }
}
