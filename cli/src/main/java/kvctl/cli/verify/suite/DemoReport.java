package kvctl.cli.verify.suite;

import java.util.ArrayList;
import java.util.List;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.OutputFormat;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.verify.harness.CaseOutcome;
import kvctl.cli.verify.harness.NamedCase;
import org.jspecify.annotations.Nullable;

/**
 * Prints the progress and result of a demo. On a terminal, each step is printed as it happens. If the output is piped
 * or a format is requested, the result is a single row and the steps go to standard error.
 */
final class DemoReport implements CaseRunListener, AutoCloseable {
    private final Shell shell;
    private final Console console;
    private final @Nullable RowWriter rows;
    private final boolean includeSteps;
    private @Nullable CaseOutcome outcome;

    DemoReport(Shell shell) {
        this.shell = shell;
        this.console = shell.console();
        OutputFormat format = shell.settings().outputFormat();
        this.includeSteps = format == OutputFormat.JSON || format == OutputFormat.NDJSON;
        List<Column> columns = new ArrayList<>(List.of(
                Column.ofText("name"),
                Column.ofBoolean("shown"),
                Column.ofDurationMs("ms", "TIME"),
                Column.ofText("reason")));
        if (includeSteps) {
            columns.add(Column.ofText("steps"));
        }
        boolean asText = format == OutputFormat.AUTO && console.isStdoutTty();
        this.rows = asText ? null : shell.output().openSingleRowWriter("demo", columns.toArray(Column[]::new));
    }

    @Override
    public void onCaseStarted(NamedCase scenario) {
        printMessage(console.colorize(Color.BOLD, scenario.name()) + ": " + scenario.description());
    }

    void onStep(String step) {
        int timestampEnd = step.indexOf(" s  ") + 4;
        printMessage(
                rows == null
                        ? console.colorize(Color.DIM, step.substring(0, timestampEnd)) + step.substring(timestampEnd)
                        : step);
    }

    @Override
    public void onCaseFinished(CaseOutcome result) {
        outcome = result;
        if (failureReason() != null) {
            printMessage(console.colorize(Color.RED, "Not shown: ") + failureReason() + ".");
        }
        if (rows != null) {
            List<Object> cells = new ArrayList<>();
            cells.add(result.scenario().name());
            cells.add(result.kind() == CaseOutcome.Verdict.PASS);
            cells.add(result.durationMs());
            cells.add(failureReason());
            if (includeSteps) {
                cells.add(result.steps());
            }
            rows.writeRow(cells.toArray());
        }
    }

    private @Nullable String failureReason() {
        return outcome.failure() != null ? outcome.failure().getMessage() : outcome.skipReason();
    }

    @Override
    public void printMessage(String text) {
        if (rows == null) {
            console.println(text);
        } else {
            shell.output().printInfo(text);
        }
    }

    @Override
    public long countOutcomes(CaseOutcome.Verdict kind) {
        return outcome != null && outcome.kind() == kind ? 1 : 0;
    }

    @Override
    public void close() {
        if (rows != null) {
            rows.close();
        }
    }
}
