package kvctl.cli.verify.simulate;

import java.util.Arrays;
import java.util.Locale;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Json;
import kvctl.cli.core.output.Rows;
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
    ScheduleShrinker shortest;

    private long seeds;
    private long failed;
    private long events;
    private long simulatedMs;
    private long firstFailed = -1;

    void add(SeedResult outcome) {
        seeds++;
        events += outcome.events();
        simulatedMs += outcome.simulatedMs();
        if (outcome.violation() != null) {
            failed++;
            firstFailed = firstFailed < 0 ? outcome.seed() : firstFailed;
        }
    }

    long failed() {
        return failed;
    }

    /** Returns a one-line progress report. */
    String progress(long ofSeeds) {
        return String.format(
                Locale.ROOT,
                "%,d of %,d seeds, %d failed; %.1f h simulated; %s",
                seeds,
                ofSeeds,
                failed,
                simulatedMs / 3.6e6,
                new CoverageTable(coverage).summary());
    }

    /**
     * Writes the result of the simulation in the selected output format.
     *
     * @param showCoverage whether to show the coverage of each pair of an operation and a fault
     */
    void write(Shell shell, long realMs, boolean pairs) {
        boolean table = shell.writesTable();
        CoverageTable covered = new CoverageTable(coverage);
        if (shell.settings().format() == Format.JSON) {
            shell.console().line(json(realMs, covered));
        } else if (table) {
            row(shell, realMs, false);
            if (pairs) {
                covered.matrix(shell.console());
            } else {
                shell.console().line(covered.summary());
            }
        } else if (pairs) {
            shell.note("%d seeds, %d failed; %s".formatted(seeds, failed, covered.summary()));
            covered.rows(shell);
        } else {
            row(shell, realMs, true);
        }
        shell.console().flush();
    }

    private long ratio(long realMs) {
        return simulatedMs / Math.max(1, realMs);
    }

    private Object firstFailed() {
        return firstFailed < 0 ? null : (Object) firstFailed;
    }

    private void row(Shell shell, long realMs, boolean withPairs) {
        Column[] some = {
            Column.number("seeds"),
            Column.number("failed"),
            Column.number("events"),
            Column.ms("simulated_ms", "SIMULATED"),
            Column.ms("real_ms", "REAL"),
            Column.number("ratio"),
            Column.number("first_failed")
        };
        Column[] all = Arrays.copyOf(some, some.length + (withPairs ? 2 : 0));
        if (withPairs) {
            all[some.length] = Column.number("pairs_covered");
            all[some.length + 1] = Column.number("pairs");
        }
        try (Rows result = shell.row("simulate", all)) {
            result.row(
                    seeds,
                    failed,
                    events,
                    simulatedMs,
                    realMs,
                    ratio(realMs),
                    firstFailed(),
                    coverage.coveredPairs(),
                    FaultCoverage.totalPairs());
        }
    }

    private String json(long realMs, CoverageTable covered) {
        Json json = new Json().open('{').name("schema").text("kvctl/simulate/1");
        json.name("seeds")
                .number(seeds)
                .name("failed")
                .number(failed)
                .name("events")
                .number(events);
        json.name("simulated_ms").number(simulatedMs).name("real_ms").number(realMs);
        json.name("ratio").number(ratio(realMs)).name("first_failed");
        if (firstFailed < 0) {
            json.text(null);
        } else {
            json.number(firstFailed);
        }
        json.name("pairs_covered").number(coverage.coveredPairs()).name("pairs").number(FaultCoverage.totalPairs());
        json.name("coverage");
        covered.json(json);
        if (shortest != null) {
            shortest(json.name("shortest"));
        }
        return json.close('}').toString();
    }

    private void shortest(Json json) {
        json.open('{').name("seed").number(shortest.outcome().seed());
        json.name("of").number(shortest.originalFaultCount()).name("runs").number(shortest.runs());
        json.name("minimal").bool(shortest.isMinimal());
        json.name("broken").text(shortest.outcome().violation().getMessage());
        json.name("again")
                .text(shortest.outcome().rerunCommand() + shortest.outcome().seed());
        json.name("faults").open('[');
        for (FaultSchedule.InjectedFault row : shortest.faults()) {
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
