package kvctl.cli.verify.suite;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.OutputFormat;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.verify.harness.CaseFailedException;
import kvctl.cli.verify.harness.CaseOutcome;
import kvctl.cli.verify.harness.NamedCase;
import kvctl.cli.verify.harness.TestCaseDefinition;
import kvctl.text.Durations;
import org.jspecify.annotations.Nullable;

/**
 * Prints the progress and results of {@code kvctl verify}. On a terminal, it prints each step as it happens and one
 * result line per test case. If the output is piped or a format is requested, the results are rows and the steps go to
 * standard error.
 */
public final class VerifyReport implements CaseRunListener, AutoCloseable {
    /**
     * The maximum width of the name column in the list of test cases. A longer name is printed on a line of its own.
     */
    private static final int MAX_NAME_WIDTH = 28;

    private final Shell shell;
    private final Console console;
    private final @Nullable RowWriter rows;
    private final boolean includeSteps;
    private final List<CaseOutcome> outcomes = new ArrayList<>();
    private final long startNs = System.nanoTime();

    /**
     * Creates a report.
     *
     * @param jsonColumns further columns for the JSON formats, whose cells {@link #onCaseFinished(CaseOutcome, List)}
     *     takes
     */
    VerifyReport(Shell shell, Column... jsonColumns) {
        this.shell = shell;
        this.console = shell.console();
        OutputFormat format = shell.settings().outputFormat();
        this.includeSteps = format == OutputFormat.JSON || format == OutputFormat.NDJSON;
        List<Column> columns = new ArrayList<>(List.of(
                Column.ofText("name"),
                Column.ofText("suite"),
                Column.ofText("verdict"),
                Column.ofDurationMs("ms", "TIME"),
                Column.ofText("figures"),
                Column.ofText("bounds"),
                Column.ofText("expected"),
                Column.ofText("seen"),
                Column.ofText("reason")));
        if (includeSteps) {
            columns.add(Column.ofText("steps"));
            columns.addAll(List.of(jsonColumns));
        }
        boolean asText = format == OutputFormat.AUTO && console.isStdoutTty();
        this.rows = asText ? null : shell.output().openRowWriter("verify", columns.toArray(Column[]::new));
    }

    @Override
    public void onCaseStarted(NamedCase scenario) {
        if (rows == null && !shell.settings().isQuiet()) {
            printLine("");
            printLine(console.colorize(Color.BOLD, scenario.fullName()) + "  " + scenario.description());
        } else {
            shell.output().printInfo(scenario.fullName() + "  " + scenario.description());
        }
    }

    void onStep(String step) {
        if (rows != null) {
            shell.output().printInfo(step);
        } else if (!shell.settings().isQuiet()) {
            int timestampEnd = step.indexOf(" s  ") + 4;
            printLine(console.colorize(Color.DIM, step.substring(0, timestampEnd)) + step.substring(timestampEnd));
        }
    }

    @Override
    public void onCaseFinished(CaseOutcome outcome) {
        onCaseFinished(outcome, List.of());
    }

    void onCaseFinished(CaseOutcome outcome, List<?> jsonCells) {
        outcomes.add(outcome);
        if (rows == null) {
            printOutcome(outcome);
            return;
        }
        List<Object> cells = new ArrayList<>();
        CaseFailedException failure = outcome.failure();
        cells.add(outcome.scenario().name());
        cells.add(outcome.scenario().suite().label());
        cells.add(outcome.kind().name().toLowerCase(Locale.ROOT));
        cells.add(outcome.durationMs());
        cells.add(outcome.metrics().values());
        cells.add(outcome.metrics().limits());
        cells.add(failure == null ? null : failure.expected());
        cells.add(failure == null ? null : failure.actual());
        cells.add(outcome.skipReason());
        if (includeSteps) {
            cells.add(outcome.steps());
            cells.addAll(jsonCells);
        }
        rows.writeRow(cells.toArray());
        console.flush();
    }

    private void printOutcome(CaseOutcome outcome) {
        Color color = switch (outcome.kind()) {
            case PASS -> Color.GREEN;
            case FAIL -> Color.RED;
            case SKIP -> Color.YELLOW;
        };
        String metrics = outcome.metrics().format();
        String details = outcome.skipReason() != null ? outcome.skipReason() : metrics;
        String time = outcome.durationMs() == 0 ? "" : "  " + Durations.format(outcome.durationMs());
        printLine(console.colorize(color, outcome.kind().name()) + "  "
                + outcome.scenario().fullName() + time + (details.isEmpty() ? "" : "  " + details));
        if (outcome.failure() != null) {
            printLine("      expected  " + outcome.failure().expected());
            printLine("      seen      " + outcome.failure().actual());
            printLine("      look at   " + outcome.failure().diagnosticCommands());
        }
    }

    @Override
    public void printMessage(String text) {
        if (rows == null) {
            printLine(text);
        } else {
            shell.output().printInfo(text);
        }
    }

    private void printLine(String text) {
        console.println(text);
        console.flush();
    }

    @Override
    public long countOutcomes(CaseOutcome.Verdict kind) {
        return outcomes.stream().filter(outcome -> outcome.kind() == kind).count();
    }

    /**
     * Prints the number of passed, failed and skipped cases, the reasons for skipping, and the command that reruns the
     * failed cases.
     *
     * @param rerunCommand returns that command for the names of the cases
     */
    void printSummary(long seed, UnaryOperator<String> rerunCommand) {
        if (rows == null && !shell.settings().isQuiet()) {
            printLine("");
        }
        long ms = (System.nanoTime() - startNs) / 1_000_000;
        printMessage(String.format(
                Locale.ROOT,
                "%d passed, %d failed, %d skipped in %s, seed %d",
                countOutcomes(CaseOutcome.Verdict.PASS),
                countOutcomes(CaseOutcome.Verdict.FAIL),
                countOutcomes(CaseOutcome.Verdict.SKIP),
                Durations.format(ms),
                seed));
        Map<String, List<String>> skipped = new TreeMap<>();
        outcomes.stream()
                .filter(outcome -> outcome.kind() == CaseOutcome.Verdict.SKIP)
                .forEach(outcome -> skipped.computeIfAbsent(outcome.skipReason(), reason -> new ArrayList<>())
                        .add(outcome.scenario().fullName()));
        skipped.forEach((reason, names) -> printMessage("skipped, " + reason + ": " + String.join(", ", names)));
        String failed = outcomes.stream()
                .filter(outcome -> outcome.kind() == CaseOutcome.Verdict.FAIL)
                .map(outcome -> outcome.scenario().fullName())
                .collect(Collectors.joining(" "));
        if (!failed.isEmpty()) {
            printMessage("rerun the failed cases: " + rerunCommand.apply(failed));
        }
        if (rows != null) {
            rows.writeTrailingField("passed", countOutcomes(CaseOutcome.Verdict.PASS));
            rows.writeTrailingField("failed", countOutcomes(CaseOutcome.Verdict.FAIL));
            rows.writeTrailingField("skipped", countOutcomes(CaseOutcome.Verdict.SKIP));
            rows.writeTrailingField("seed", seed);
            rows.writeTrailingField("total_ms", ms);
        }
    }

    /** Prints warnings about the run as a whole. The JSON output has them after the totals. */
    void printWarnings(List<String> warnings) {
        warnings.forEach(warning -> printMessage("warning: " + warning));
        if (rows != null) {
            rows.writeTrailingArray("warnings", warnings, (json, warning) -> json.writeString(warning));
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
    static void printCaseList(Shell shell, List<TestCaseDefinition> scenarios) {
        if (shell.settings().outputFormat() == OutputFormat.AUTO
                && shell.console().isStdoutTty()) {
            formatCaseList(scenarios, shell.console().widthOrDefault()).forEach(shell.console()::println);
            return;
        }
        try (RowWriter rows = openCaseListWriter(shell)) {
            for (TestCaseDefinition each : scenarios) {
                rows.writeRow(
                        each.name(),
                        each.suite().label(),
                        each.isRunnable() ? each.requirements().format() : "simulated",
                        each.isRunnable() ? each.description() : each.description() + ": " + each.simulatedTest());
            }
        }
        if (scenarios.stream().anyMatch(each -> !each.isRunnable())) {
            shell.output()
                    .printInfo(
                            "'simulated' cases run as tests of kvctl itself: mvn test -Dtest='NAME AFTER THE COLON' -Dsurefire.failIfNoSpecifiedTests=false");
        }
    }

    static RowWriter openCaseListWriter(Shell shell) {
        return shell.output()
                .openRowWriter(
                        "verify-list",
                        Column.ofText("name"),
                        Column.ofText("suite"),
                        Column.ofText("needs"),
                        Column.ofText("what"));
    }

    /**
     * Formats the list of test cases, grouped by suite and lab part. Each description follows the case name, or is
     * printed on the next line if it does not fit.
     */
    public static List<String> formatCaseList(List<TestCaseDefinition> scenarios, int columns) {
        Map<String, List<TestCaseDefinition>> sections = new LinkedHashMap<>();
        for (TestCaseDefinition each : scenarios) {
            String part = each.part() == null ? "" : " (" + each.part() + ")";
            sections.computeIfAbsent(each.suite().label() + part, heading -> new ArrayList<>())
                    .add(each);
        }
        List<String> lines = new ArrayList<>();
        sections.forEach((heading, cases) -> {
            lines.add(lines.isEmpty() ? heading : "\n" + heading);
            int width = cases.stream()
                    .mapToInt(each -> each.name().length())
                    .filter(length -> length <= MAX_NAME_WIDTH)
                    .max()
                    .orElse(0);
            for (TestCaseDefinition each : cases) {
                String description = each.description() + (each.isRunnable() ? "" : " (simulated)");
                String name = "  " + each.name();
                String gap = " ".repeat(Math.max(0, width - each.name().length()) + 2);
                boolean fits =
                        each.name().length() <= width && name.length() + gap.length() + description.length() <= columns;
                lines.add(fits ? name + gap + description : name + "\n      " + description);
            }
        });
        if (scenarios.stream().anyMatch(each -> !each.isRunnable())) {
            lines.add("\n(simulated): not run here, but by the tests of kvctl itself");
        }
        return lines;
    }
}
