package kvctl.cli.verify.simulate;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Json;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.node.sim.FaultCoverage;
import kvctl.node.sim.FaultCoverage.Operation;
import kvctl.sim.Fault;

/**
 * Renders the fault coverage of a {@code kvctl simulate} run: for each pair of an operation and a fault, the number of
 * seeds in which the operation was in progress while the fault was active. This class has no state other than the
 * coverage that it displays.
 */
final class CoverageTable {
    private static final int NAMED_MAX = 6;
    private static final int ROW_WIDTH = FaultCoverage.FAULT_KINDS.stream()
            .mapToInt(fault -> fault.cliName().length())
            .max()
            .orElse(0);

    private final FaultCoverage coverage;

    CoverageTable(FaultCoverage coverage) {
        this.coverage = coverage;
    }

    /** Returns a one-line summary, for example {@code operations × faults seen together: 350 of 352}. */
    String summary() {
        return "operations × faults seen together: " + coverage.coveredPairs() + " of " + FaultCoverage.totalPairs();
    }

    /** Writes one output row for each pair of an operation and a fault. */
    void rows(Shell shell) {
        try (Rows rows = shell.rows(
                "simulate-coverage", Column.text("operation"), Column.text("fault"), Column.number("seeds"))) {
            for (Operation operation : Operation.values()) {
                for (Fault.Kind fault : FaultCoverage.FAULT_KINDS) {
                    rows.row(operation.label(), fault.cliName(), coverage.overlapCount(operation, fault));
                }
            }
        }
    }

    /** Writes a JSON array with one object for each pair of an operation and a fault. */
    void json(Json json) {
        json.open('[');
        for (Operation operation : Operation.values()) {
            for (Fault.Kind fault : FaultCoverage.FAULT_KINDS) {
                json.open('{').name("operation").text(operation.label());
                json.name("fault").text(fault.cliName());
                json.name("seeds")
                        .number(coverage.overlapCount(operation, fault))
                        .close('}');
            }
        }
        json.close(']');
    }

    /**
     * Prints the coverage as a matrix with a row per fault and a column per operation. The columns are split into two
     * tables so that they fit the width of a terminal.
     */
    void matrix(Console console) {
        console.line("");
        console.line("The percentage of the " + String.format(Locale.ROOT, "%,d", coverage.runCount())
                + " seeds in which an operation (column) ran while a fault (row) was active.");
        List<Operation> all = Arrays.asList(Operation.values());
        int cut = all.indexOf(Operation.ELECTION);
        part(console, all.subList(0, cut));
        part(console, all.subList(cut, all.size()));
        console.line("");
        console.line(summary() + never());
    }

    private void part(Console console, List<Operation> operations) {
        console.line("");
        StringBuilder head = new StringBuilder(" ".repeat(ROW_WIDTH));
        for (Operation operation : operations) {
            head.append(' ').append(right(operation.label(), width(operation)));
        }
        console.line(console.paint(Color.BOLD, head.toString()));
        for (Fault.Kind fault : FaultCoverage.FAULT_KINDS) {
            StringBuilder line = new StringBuilder(fault.cliName());
            line.append(" ".repeat(ROW_WIDTH - line.length()));
            for (Operation operation : operations) {
                String cell = right(share(coverage.overlapCount(operation, fault)), width(operation));
                boolean never = coverage.overlapCount(operation, fault) == 0;
                line.append(' ').append(never ? console.paint(Color.YELLOW, cell) : cell);
            }
            console.line(line.toString());
        }
    }

    private static int width(Operation operation) {
        return Math.max(4, operation.label().length());
    }

    private static String right(String text, int width) {
        return " ".repeat(width - text.length()) + text;
    }

    private String share(long seeds) {
        long percent = 100 * seeds / Math.max(1, coverage.runCount());
        return seeds == 0 ? "-" : percent == 0 ? "<1" : Long.toString(percent);
    }

    /**
     * Returns a suffix for the summary that lists the operation and fault pairs that never occurred together, or an
     * empty string if there are none or too many to list.
     */
    private String never() {
        List<String> names = new ArrayList<>();
        for (Operation operation : Operation.values()) {
            for (Fault.Kind fault : FaultCoverage.FAULT_KINDS) {
                if (coverage.overlapCount(operation, fault) == 0) {
                    names.add(operation.label() + " and " + fault.cliName());
                }
            }
        }
        return names.isEmpty() || names.size() > NAMED_MAX ? "" : "; not seen yet: " + String.join(", ", names);
    }
}
