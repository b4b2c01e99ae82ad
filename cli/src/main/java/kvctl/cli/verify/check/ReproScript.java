package kvctl.cli.verify.check;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import kvctl.check.Operation;
import kvctl.check.Verdict;
import kvctl.cli.core.output.PageText;
import kvctl.cli.verify.workload.Timeline;

/**
 * A minimal kvctl script for reproducing a violation. It runs the same workload, but injects only the faults that were
 * active during or shortly before the smallest failing window, with their original relative timing. Instances are
 * immutable.
 *
 * @param includedFaults the number of faults in the script
 * @param totalFaults the number of faults in the original run
 * @param lines the lines of the script
 */
public record ReproScript(int made, int of, List<String> lines) {
    /** A fault that was healed up to this long before the failing window may still have caused the violation. */
    private static final long BEFORE_NS = 1_000_000_000;

    /** How long the script runs the workload before the first fault, so that the clients know all leaders. */
    private static final long FIRST_MS = 3_000;

    /** How long the script keeps the workload running after the failing window, so that lost writes are detected. */
    private static final long LAST_MS = 3_000;

    /** A script command and the time at which it originally ran, relative to the start of the workload. */
    private record Line(long atMs, String command, String comment) {}

    /**
     * Creates the reproduction script for a violation.
     *
     * @param workloadArgs the options to pass to {@code check start}
     * @param command the command line that runs the script, which is shown in the script's header
     * @return the script, or null if no fault was injected during the run
     */
    static ReproScript of(Verdict verdict, Timeline timeline, String load, String command) {
        List<Timeline.Trouble> all = timeline.faults();
        if (all.isEmpty()) {
            return null;
        }
        List<Operation> window = verdict.window();
        long fromNs = window.stream().mapToLong(Operation::startNs).min().orElse(timeline.startNs());
        long toNs = window.stream().mapToLong(ReproScript::lastNs).max().orElse(timeline.endNs());
        List<Timeline.Trouble> near = near(all, fromNs, toNs);
        List<String> lines = new ArrayList<>();
        lines.add("# Repeats the faults around a violation on key '" + PageText.shown(verdict.key(), 100) + "': "
                + near.size() + " of " + all.size() + ", with the same load.");
        lines.add("# The smallest failing window was " + since(timeline, fromNs) + " to " + since(timeline, toNs)
                + " after the load began.");
        lines.add("# Roles such as leader(g1) are looked up when their line runs. If the violation happens again, this "
                + "prints 'violated':");
        lines.add("#     " + command);
        lines.add("check start " + load + " --min-ops 100");
        long nowMs = -1;
        for (Line line : lines(near, timeline.startNs())) {
            lines.add("sleep " + (nowMs < 0 ? FIRST_MS : line.atMs - nowMs) + "ms");
            lines.add(line.comment.isEmpty() ? line.command : line.command + "   # " + line.comment);
            nowMs = line.atMs;
        }
        near.stream().map(ReproScript::heal).filter(Objects::nonNull).distinct().forEach(lines::add);
        long endMs = Math.max(nowMs, (toNs - timeline.startNs()) / 1_000_000);
        lines.add("sleep " + (endMs - nowMs + LAST_MS) + "ms");
        lines.add("check stop");
        return new ReproScript(near.size(), all.size(), List.copyOf(lines));
    }

    private static long lastNs(Operation operation) {
        return operation.endNs() == Operation.OPEN ? operation.startNs() : operation.endNs();
    }

    /**
     * Returns the faults that were active during or shortly before the failing window or, if there are none, the last
     * fault before it.
     */
    private static List<Timeline.Trouble> near(List<Timeline.Trouble> all, long fromNs, long toNs) {
        List<Timeline.Trouble> near = all.stream()
                .filter(each -> each.fromNs() <= toNs && each.toNs() >= fromNs - BEFORE_NS)
                .toList();
        return near.isEmpty()
                ? all.stream()
                        .filter(each -> each.fromNs() <= toNs)
                        .max(Comparator.comparingLong(Timeline.Trouble::toNs))
                        .map(List::of)
                        .orElse(all)
                : near;
    }

    private static List<Line> lines(List<Timeline.Trouble> faults, long startNs) {
        List<Line> lines = new ArrayList<>();
        for (Timeline.Trouble fault : faults) {
            long atMs = (fault.fromNs() - startNs) / 1_000_000;
            lines.add(new Line(atMs, fault.text(), "at " + seconds(atMs)));
            String heal = heal(fault);
            if (heal != null) {
                lines.add(new Line(Math.max(atMs, (fault.toNs() - startNs) / 1_000_000), heal, ""));
            }
        }
        lines.sort(Comparator.comparingLong(Line::atMs));
        return lines;
    }

    private static String heal(Timeline.Trouble fault) {
        return Schedule.heal(fault.text());
    }

    private static String since(Timeline timeline, long timeNs) {
        return seconds((timeNs - timeline.startNs()) / 1_000_000);
    }

    private static String seconds(long ms) {
        return String.format(Locale.ROOT, "%.3f s", ms / 1000.0);
    }

    void write(Path file) throws IOException {
        Files.write(file, lines);
    }

    /**
     * Returns the path for the script: next to the report with the same base name or, without a report, a file in the
     * working directory that is named after the seed.
     */
    static Path file(Path report, long seed) {
        if (report == null) {
            return Path.of("check-" + seed + ".kv");
        }
        return report.resolveSibling(report.getFileName().toString().replaceFirst("\\.html?$", "") + ".kv");
    }
}
