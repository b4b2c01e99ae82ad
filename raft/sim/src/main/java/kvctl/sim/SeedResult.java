package kvctl.sim;

import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The result of simulating one seed.
 *
 * @param seed the seed of the run
 * @param options the options that were generated for the run
 * @param violation the first property violation, or null if the run passed
 * @param events the number of events processed
 * @param simulatedMs the virtual time that elapsed
 * @param traceHash a hash of the trace, which is the same for identical runs
 * @param counters statistics of the run; every seed has the same counters in the same order
 * @param rerunCommand the command that runs a seed again, to which the seed number must be appended
 * @param trace the last rows of the trace, or an empty string if none was recorded
 */
public record SeedResult(
        long seed,
        Record options,
        @Nullable RuntimeException violation,
        long events,
        long simulatedMs,
        long traceHash,
        List<Counter> counters,
        String rerunCommand,
        String trace) {
    /**
     * A named count of how often something happened in a run.
     *
     * @param label what was counted, in the plural
     */
    public record Counter(String label, long value) {
        @Override
        public String toString() {
            return "%,d %s".formatted(value, label);
        }
    }

    /** Returns one line that says whether the seed passed and, if it failed, why. */
    public String formatVerdict() {
        return "seed " + seed + (violation == null ? " passed" : " FAILED: " + violation.getMessage());
    }

    /** Returns a report for investigating a failure, with the verdict, options, statistics, rerun command and trace. */
    public String formatReport() {
        return formatVerdict()
                + "\n  options  " + options
                + "\n  run      " + simulatedMs + " ms, " + events + " events, " + formatCounters(counters)
                + "\n  again    " + rerunCommand + seed
                + (trace.isEmpty() ? "" : "\n" + trace);
    }

    static String formatCounters(List<Counter> counters) {
        return counters.stream().map(Counter::toString).collect(Collectors.joining(", "));
    }
}
