package kvctl.cli.verify.suite;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.verify.harness.CaseOutcome;
import kvctl.cli.verify.harness.Failed;
import kvctl.cli.verify.harness.Scenario;
import kvctl.text.Durations;

/**
 * Prints the progress and results of {@code kvctl verify}. On a terminal, it prints each step as it happens and one
 * result line per test case. If the output is piped or a format is requested, the results are rows and the steps go to
 * standard error.
 */
public final class VerifyReport implements RunListener, AutoCloseable {
    /**
     * The maximum width of the name column in the list of test cases. A longer name is printed on a line of its own.
     */
    private static final int NAME_MOST = 28;

    private final Shell shell;
    private final Console console;
    private final Rows rows;
    private final boolean withSteps;
    private final List<CaseOutcome> outcomes = new ArrayList<>();
    private final long startNs = System.nanoTime();

    VerifyReport(Shell shell) {
        this.shell = shell;
        this.console = shell.console();
        Format format = shell.settings().format();
        this.withSteps = format == Format.JSON || format == Format.NDJSON;
        List<Column> columns = new ArrayList<>(List.of(
                Column.text("name"),
                Column.text("suite"),
                Column.text("verdict"),
                Column.ms("ms", "TIME"),
                Column.text("figures"),
                Column.text("bounds"),
                Column.text("expected"),
                Column.text("seen"),
                Column.text("reason")));
        if (withSteps) {
            columns.add(Column.text("steps"));
        }
        boolean asText = format == Format.AUTO && console.outIsTty();
        this.rows = asText ? null : shell.rows("verify", columns.toArray(Column[]::new));
    }

    @Override
    public void begin(Scenario scenario) {
        if (rows == null && !shell.settings().quiet()) {
            line("");
            line(console.paint(Color.BOLD, scenario.fullName()) + "  " + scenario.what());
        } else {
            shell.note(scenario.fullName() + "  " + scenario.what());
        }
    }

    void step(String step) {
        if (rows != null) {
            shell.note(step);
        } else if (!shell.settings().quiet()) {
            int at = step.indexOf(" s  ") + 4;
            line(console.paint(Color.DIM, step.substring(0, at)) + step.substring(at));
        }
    }

    @Override
    public void end(CaseOutcome outcome) {
        outcomes.add(outcome);
        if (rows == null) {
            lines(outcome);
            return;
        }
        List<Object> cells = new ArrayList<>();
        Failed failure = outcome.failure();
        cells.add(outcome.scenario().name());
        cells.add(outcome.scenario().suite().word());
        cells.add(outcome.kind().name().toLowerCase(Locale.ROOT));
        cells.add(outcome.ms());
        cells.add(outcome.figures().values());
        cells.add(outcome.figures().bounds());
        cells.add(failure == null ? null : failure.expected());
        cells.add(failure == null ? null : failure.seen());
        cells.add(outcome.reason());
        if (withSteps) {
            cells.add(outcome.steps());
        }
        rows.row(cells.toArray());
        console.flush();
    }

    private void lines(CaseOutcome outcome) {
        Color ink = switch (outcome.kind()) {
            case PASS -> Color.GREEN;
            case FAIL -> Color.RED;
            case SKIP -> Color.YELLOW;
        };
        String figures = outcome.figures().text();
        String behind = outcome.reason() != null ? outcome.reason() : figures;
        String time = outcome.ms() == 0 ? "" : "  " + Durations.format(outcome.ms());
        line(console.paint(ink, outcome.kind().name()) + "  "
                + outcome.scenario().fullName() + time + (behind.isEmpty() ? "" : "  " + behind));
        if (outcome.failure() != null) {
            line("      expected  " + outcome.failure().expected());
            line("      seen      " + outcome.failure().seen());
            line("      look at   " + outcome.failure().lookAt());
        }
    }

    @Override
    public void say(String text) {
        if (rows == null) {
            line(text);
        } else {
            shell.note(text);
        }
    }

    private void line(String text) {
        console.line(text);
        console.flush();
    }

    @Override
    public long count(CaseOutcome.Kind kind) {
        return outcomes.stream().filter(outcome -> outcome.kind() == kind).count();
    }

    /**
     * Prints the number of passed, failed and skipped cases, the reasons for skipping, and the command that reruns the
     * failed cases.
     */
    void sum(long seed) {
        if (rows == null && !shell.settings().quiet()) {
            line("");
        }
        long ms = (System.nanoTime() - startNs) / 1_000_000;
        say(String.format(
                Locale.ROOT,
                "%d passed, %d failed, %d skipped in %s, seed %d",
                count(CaseOutcome.Kind.PASS),
                count(CaseOutcome.Kind.FAIL),
                count(CaseOutcome.Kind.SKIP),
                Durations.format(ms),
                seed));
        Map<String, List<String>> skipped = new TreeMap<>();
        outcomes.stream()
                .filter(outcome -> outcome.kind() == CaseOutcome.Kind.SKIP)
                .forEach(outcome -> skipped.computeIfAbsent(outcome.reason(), reason -> new ArrayList<>())
                        .add(outcome.scenario().fullName()));
        skipped.forEach((reason, names) -> say("skipped, " + reason + ": " + String.join(", ", names)));
        String failed = outcomes.stream()
                .filter(outcome -> outcome.kind() == CaseOutcome.Kind.FAIL)
                .map(outcome -> outcome.scenario().fullName())
                .collect(Collectors.joining(" "));
        if (!failed.isEmpty()) {
            say("repeat what failed: kvctl verify " + failed + " --seed " + seed);
        }
        if (rows != null) {
            rows.after("passed", count(CaseOutcome.Kind.PASS));
            rows.after("failed", count(CaseOutcome.Kind.FAIL));
            rows.after("skipped", count(CaseOutcome.Kind.SKIP));
            rows.after("seed", seed);
            rows.after("total_ms", ms);
        }
    }

    @Override
    public void close() {
        if (rows != null) {
            rows.close();
        }
    }

    /**
     * Prints the list of test cases. A terminal gets free-form text, because the longest names would make a table too
     * wide, and any other output gets rows.
     */
    static void list(Shell shell, List<Scenario> scenarios) {
        if (shell.settings().format() == Format.AUTO && shell.console().outIsTty()) {
            lines(scenarios, shell.console().columns()).forEach(shell.console()::line);
            return;
        }
        try (Rows rows = shell.rows(
                "verify-list", Column.text("name"), Column.text("suite"), Column.text("needs"), Column.text("what"))) {
            for (Scenario each : scenarios) {
                rows.row(
                        each.name(),
                        each.suite().word(),
                        each.isReal() ? each.needs().text() : "simulated",
                        each.isReal() ? each.what() : each.what() + ": " + each.test());
            }
        }
        if (scenarios.stream().anyMatch(each -> !each.isReal())) {
            shell.note(
                    "'simulated' cases run as tests of kvctl itself: mvn test -Dtest='NAME AFTER THE COLON' -Dsurefire.failIfNoSpecifiedTests=false");
        }
    }

    /**
     * Formats the list of test cases, grouped by suite and lab part. Each description follows the case name, or is
     * printed on the next line if it does not fit.
     */
    public static List<String> lines(List<Scenario> scenarios, int columns) {
        Map<String, List<Scenario>> sections = new LinkedHashMap<>();
        for (Scenario each : scenarios) {
            String part = each.part() == null ? "" : " (" + each.part() + ")";
            sections.computeIfAbsent(each.suite().word() + part, head -> new ArrayList<>())
                    .add(each);
        }
        List<String> lines = new ArrayList<>();
        sections.forEach((head, cases) -> {
            lines.add(lines.isEmpty() ? head : "\n" + head);
            int width = cases.stream()
                    .mapToInt(each -> each.name().length())
                    .filter(length -> length <= NAME_MOST)
                    .max()
                    .orElse(0);
            for (Scenario each : cases) {
                String what = each.what() + (each.isReal() ? "" : " (simulated)");
                String name = "  " + each.name();
                String gap = " ".repeat(Math.max(0, width - each.name().length()) + 2);
                boolean fits = each.name().length() <= width && name.length() + gap.length() + what.length() <= columns;
                lines.add(fits ? name + gap + what : name + "\n      " + what);
            }
        });
        if (scenarios.stream().anyMatch(each -> !each.isReal())) {
            lines.add("\n(simulated): not run here, but by the tests of kvctl itself");
        }
        return lines;
    }
}
