package kvctl.cli.verify.simulate;

import java.util.Arrays;
import java.util.Locale;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Json;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.Shell;
import kvctl.node.sim.FaultCoverage;
import kvctl.node.sim.ScheduleShrinker;
import kvctl.sim.FaultSchedule;
import kvctl.sim.SeedResult;

/** Accumulates the outcomes of all simulated seeds and writes them in the selected output format. */
final class SimulateResult {
    final FaultCoverage coverage = new FaultCoverage();

    /**
     * The minimized fault schedule of the first failing seed, or null if no seed failed or {@code --shrink} was not
     * given.
     */
    ScheduleShrinker shrunkFailure;

    private long seedCount;
    private long failedCount;
    private long events;
    private long simulatedMs;
    private long firstFailedSeed = -1;

    void add(SeedResult outcome) {
        seedCount++;
        events += outcome.events();
        simulatedMs += outcome.simulatedMs();
        if (outcome.violation() != null) {
            failedCount++;
            firstFailedSeed = firstFailedSeed < 0 ? outcome.seed() : firstFailedSeed;
        }
    }

    long failedCount() {
        return failedCount;
    }

    /** Returns a one-line progress report. */
    String formatProgress(long totalSeeds) {
        return String.format(
                Locale.ROOT,
                "%,d of %,d seeds, %d failed; %.1f h simulated; %s",
                seedCount,
                totalSeeds,
                failedCount,
                simulatedMs / 3.6e6,
                new CoverageTable(coverage).summary());
    }

    /**
     * Writes the result of the simulation in the selected output format.
     *
     * @param showCoverage whether to show the coverage of each pair of an operation and a fault
     */
    void write(Shell shell, long realMs, boolean showCoverage) {
        boolean table = shell.isTableOutput();
        CoverageTable coverageTable = new CoverageTable(coverage);
        if (shell.settings().format() == Format.JSON) {
            shell.console().println(toJson(realMs, coverageTable));
        } else if (table) {
            writeSummaryRow(shell, realMs, false);
            if (showCoverage) {
                coverageTable.printMatrix(shell.console());
            } else {
                shell.console().println(coverageTable.summary());
            }
        } else if (showCoverage) {
            shell.printInfo("%d seeds, %d failed; %s".formatted(seedCount, failedCount, coverageTable.summary()));
            coverageTable.writeRows(shell);
        } else {
            writeSummaryRow(shell, realMs, true);
        }
        shell.console().flush();
    }

    private long speedupOverRealTime(long realMs) {
        return simulatedMs / Math.max(1, realMs);
    }

    private Object firstFailedSeedOrNull() {
        return firstFailedSeed < 0 ? null : (Object) firstFailedSeed;
    }

    private void writeSummaryRow(Shell shell, long realMs, boolean includePairCounts) {
        Column[] baseColumns = {
            Column.number("seeds"),
            Column.number("failed"),
            Column.number("events"),
            Column.durationMs("simulated_ms", "SIMULATED"),
            Column.durationMs("real_ms", "REAL"),
            Column.number("ratio"),
            Column.number("first_failed")
        };
        Column[] columns = Arrays.copyOf(baseColumns, baseColumns.length + (includePairCounts ? 2 : 0));
        if (includePairCounts) {
            columns[baseColumns.length] = Column.number("pairs_covered");
            columns[baseColumns.length + 1] = Column.number("pairs");
        }
        try (RowWriter result = shell.openSingleRow("simulate", columns)) {
            result.writeRow(
                    seedCount,
                    failedCount,
                    events,
                    simulatedMs,
                    realMs,
                    speedupOverRealTime(realMs),
                    firstFailedSeedOrNull(),
                    coverage.coveredPairs(),
                    FaultCoverage.totalPairs());
        }
    }

    private String toJson(long realMs, CoverageTable coverageTable) {
        Json json = new Json().open('{').name("schema").text("kvctl/simulate/1");
        json.name("seeds")
                .number(seedCount)
                .name("failed")
                .number(failedCount)
                .name("events")
                .number(events);
        json.name("simulated_ms").number(simulatedMs).name("real_ms").number(realMs);
        json.name("ratio").number(speedupOverRealTime(realMs)).name("first_failed");
        if (firstFailedSeed < 0) {
            json.text(null);
        } else {
            json.number(firstFailedSeed);
        }
        json.name("pairs_covered").number(coverage.coveredPairs()).name("pairs").number(FaultCoverage.totalPairs());
        json.name("coverage");
        coverageTable.writeJson(json);
        if (shrunkFailure != null) {
            writeShrunkFailure(json.name("shortest"));
        }
        return json.close('}').toString();
    }

    private void writeShrunkFailure(Json json) {
        json.open('{').name("seed").number(shrunkFailure.outcome().seed());
        json.name("of").number(shrunkFailure.originalFaultCount()).name("runs").number(shrunkFailure.runs());
        json.name("minimal").bool(shrunkFailure.isMinimal());
        json.name("broken").text(shrunkFailure.outcome().violation().getMessage());
        json.name("again")
                .text(shrunkFailure.outcome().rerunCommand()
                        + shrunkFailure.outcome().seed());
        json.name("faults").open('[');
        for (FaultSchedule.InjectedFault row : shrunkFailure.faults()) {
            json.open('{').name("number").number(row.number());
            json.name("fault").text(row.kind().cliName()).name("text").text(row.description());
            if (row.atUs() != FaultSchedule.ALWAYS) {
                json.name("at_ms").number(row.atUs() / 1000.0);
                json.name("for_ms").number(row.durationUs() / 1000.0);
            }
            json.close('}');
        }
        json.close(']').close('}');
    }
}
