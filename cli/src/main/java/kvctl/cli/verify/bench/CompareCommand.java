package kvctl.cli.verify.bench;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Implements {@code kvctl bench compare}, which shows saved benchmark results side by side. */
@Command(
        name = "compare",
        header = "Compare saved results and their settings.",
        description = "%nEach FILE is the output of 'bench -o json'. RATIO is relative to the first one.",
        footer = {
            "  Save a result:",
            "    kvctl bench -o json > before.json",
            "  Compare it with a later one:",
            "    kvctl bench compare before.json after.json",
            "  Compare all saved results:",
            "    kvctl bench compare *.json -o csv"
        })
final class CompareCommand implements Callable<Integer> {
    private static final String KIND = "bench-compare";

    private static final Set<String> SETTINGS = Set.of(
            "warmup_ms",
            "clients",
            "connections",
            "read_percent",
            "keys",
            "key_bytes",
            "value_bytes",
            "seed",
            "rate",
            "nodes",
            "groups");

    /**
     * The implicit values of settings that older releases did not write to their results. Any other missing setting is
     * unknown.
     */
    private static final Map<String, String> BEFORE = Map.of("dist", "uniform", "ycsb", "", "rate", "");

    private final Shell shell;

    @Parameters(paramLabel = "FILE", arity = "0..*", description = "Two or more saved results.")
    private List<Path> files;

    CompareCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        if (files == null || files.size() < 2) {
            throw UserException.usage(
                    "'bench compare' needs two or more results.", "kvctl bench compare before.json after.json");
        }
        List<SavedResult> results = files.stream().map(SavedResult::read).toList();
        Set<String> names = new LinkedHashSet<>();
        results.forEach(result -> names.addAll(result.fields().keySet()));
        List<String> figures = names.stream()
                .filter(name -> !isSetting(name, results))
                .filter(name -> results.stream()
                        .anyMatch(result -> tells(result.fields().get(name), name)))
                .toList();
        List<String> settings = names.stream()
                .filter(name -> isSetting(name, results) && differs(name, results))
                .toList();
        if (shell.writesTable()) {
            table("figure", figures, results);
            shell.console().line("");
            if (settings.isEmpty()) {
                shell.console().line("Their settings are the same.");
            } else {
                shell.console().line("Their settings differ:");
                table("setting", settings, results);
            }
        } else {
            rows(figures, settings, results);
        }
        return 0;
    }

    /**
     * Returns true if a metric's value deserves a row in the comparison. Zero is omitted (for example, no scans),
     * except for the counts of errors and unknown outcomes.
     */
    private static boolean tells(Object value, String name) {
        return value != null && (!value.equals(0L) || name.equals("errors") || name.equals("unknown"));
    }

    private static boolean isSetting(String name, List<SavedResult> results) {
        return SETTINGS.contains(name)
                || results.stream().anyMatch(result -> result.fields().get(name) instanceof String);
    }

    private static boolean differs(String name, List<SavedResult> results) {
        return results.stream()
                        .filter(result -> result.fields().containsKey(name) || BEFORE.containsKey(name))
                        .map(result -> Objects.toString(value(name, result), ""))
                        .distinct()
                        .count()
                > 1;
    }

    private static Object value(String name, SavedResult result) {
        return result.fields().getOrDefault(name, BEFORE.get(name));
    }

    private void table(String kind, List<String> names, List<SavedResult> results) {
        boolean figures = kind.equals("figure");
        List<Column> columns = new ArrayList<>(List.of(Column.text(kind)));
        for (int i = 0; i < results.size(); i++) {
            columns.add(Column.number("run_" + (i + 1)).as(shortName(results, i)));
            if (figures && i > 0) {
                columns.add(Column.number("ratio"));
            }
        }
        try (Rows rows = shell.rows(KIND, columns.toArray(Column[]::new))) {
            for (String name : names) {
                rows.row(cells(List.of(name), results, figures));
            }
        }
    }

    /**
     * Returns the column heading for a result: its file name, or its full path if another result has the same file
     * name.
     */
    private static String shortName(List<SavedResult> results, int index) {
        List<String> names = results.stream()
                .map(result -> String.valueOf(Path.of(result.file()).getFileName()))
                .toList();
        boolean alone = names.stream().filter(names.get(index)::equals).count() == 1;
        return alone ? names.get(index) : results.get(index).file();
    }

    private void rows(List<String> figures, List<String> settings, List<SavedResult> results) {
        List<Column> columns = new ArrayList<>(List.of(Column.text("kind"), Column.text("name")));
        List<Object> files = new ArrayList<>(List.of("file", "file"));
        for (int i = 0; i < results.size(); i++) {
            columns.add(Column.number("run_" + (i + 1)));
            files.add(results.get(i).file());
            if (i > 0) {
                columns.add(Column.number("ratio_" + (i + 1)));
                files.add(null);
            }
        }
        try (Rows rows = shell.rows(KIND, columns.toArray(Column[]::new))) {
            rows.row(files.toArray());
            figures.forEach(name -> rows.row(cells(List.of("figure", name), results, true)));
            settings.forEach(name -> rows.row(cells(List.of("setting", name), results, true)));
        }
    }

    /**
     * Builds one row of the comparison, with a field's value in each result and optionally its ratio to the first
     * result.
     *
     * @param leadingCells the first cells of the row, the last of which is the field's name
     */
    private static Object[] cells(List<String> first, List<SavedResult> results, boolean ratios) {
        String name = first.get(first.size() - 1);
        List<Object> cells = new ArrayList<>(first);
        for (int i = 0; i < results.size(); i++) {
            cells.add(value(name, results.get(i)));
            if (ratios && i > 0) {
                cells.add(ratio(value(name, results.get(0)), value(name, results.get(i))));
            }
        }
        return cells.toArray();
    }

    private static Double ratio(Object reference, Object value) {
        return reference instanceof Long from && value instanceof Long to && from != 0
                ? Math.round(1_000.0 * to / from) / 1_000.0
                : null;
    }
}
