package kvctl.cli.verify.suite;

import java.util.ArrayList;
import java.util.List;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.verify.harness.CaseOutcome;
import kvctl.cli.verify.harness.Scenario;

/**
 * Prints the progress and result of a demo. On a terminal, each step is printed as it happens. If the output is piped
 * or a format is requested, the result is a single row and the steps go to standard error.
 */
final class DemoReport implements RunListener, AutoCloseable {
    private final Shell shell;
    private final Console console;
    private final Rows rows;
    private final boolean withSteps;
    private CaseOutcome outcome;

    DemoReport(Shell shell) {
        this.shell = shell;
        this.console = shell.console();
        Format format = shell.settings().format();
        this.withSteps = format == Format.JSON || format == Format.NDJSON;
        List<Column> columns = new ArrayList<>(
                List.of(Column.text("name"), Column.flag("shown"), Column.ms("ms", "TIME"), Column.text("reason")));
        if (withSteps) {
            columns.add(Column.text("steps"));
        }
        boolean asText = format == Format.AUTO && console.outIsTty();
        this.rows = asText ? null : shell.row("demo", columns.toArray(Column[]::new));
    }

    @Override
    public void begin(Scenario scenario) {
        say(console.paint(Color.BOLD, scenario.name()) + ": " + scenario.what());
    }

    void step(String step) {
        int at = step.indexOf(" s  ") + 4;
        say(rows == null ? console.paint(Color.DIM, step.substring(0, at)) + step.substring(at) : step);
    }

    @Override
    public void end(CaseOutcome ended) {
        outcome = ended;
        if (reason() != null) {
            say(console.paint(Color.RED, "Not shown: ") + reason() + ".");
        }
        if (rows != null) {
            List<Object> cells = new ArrayList<>();
            cells.add(ended.scenario().name());
            cells.add(ended.kind() == CaseOutcome.Kind.PASS);
            cells.add(ended.ms());
            cells.add(reason());
            if (withSteps) {
                cells.add(ended.steps());
            }
            rows.row(cells.toArray());
        }
    }

    private String reason() {
        return outcome.failure() != null ? outcome.failure().getMessage() : outcome.reason();
    }

    @Override
    public void say(String text) {
        if (rows == null) {
            console.line(text);
        } else {
            shell.note(text);
        }
    }

    @Override
    public long count(CaseOutcome.Kind kind) {
        return outcome != null && outcome.kind() == kind ? 1 : 0;
    }

    @Override
    public void close() {
        if (rows != null) {
            rows.close();
        }
    }
}
