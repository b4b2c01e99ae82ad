package kvctl.sim;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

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
public record Outcome(
        long seed,
        Record options,
        RuntimeException broken,
        long events,
        long simulatedMs,
        long traceHash,
        List<Count> counts,
        String again,
        String trace) {
    /**
     * A named count of how often something happened in a run.
     *
     * @param label what was counted, in the plural
     */
    public record Count(String what, long times) {
        @Override
        public String toString() {
            return "%,d %s".formatted(times, what);
        }
    }

    /** Returns one line that says whether the seed passed and, if it failed, why. */
    public String verdict() {
        return "seed " + seed + (broken == null ? " passed" : " FAILED: " + broken.getMessage());
    }

    /** Returns a report for investigating a failure, with the verdict, options, statistics, rerun command and trace. */
    public String report() {
        return verdict()
                + "\n  options  " + options
                + "\n  run      " + simulatedMs + " ms, " + events + " events, " + text(counts)
                + "\n  again    " + again + seed
                + (trace.isEmpty() ? "" : "\n" + trace);
    }

    /**
     * Returns the number of failed seeds followed by the report of the first one, or an empty string if all seeds
     * passed.
     */
    public static String failures(List<Outcome> outcomes) {
        List<Outcome> failed =
                outcomes.stream().filter(outcome -> outcome.broken != null).toList();
        return failed.isEmpty()
                ? ""
                : failed.size() + " of " + outcomes.size() + " seeds failed; the first:\n"
                        + failed.get(0).report();
    }

    /** Returns a one-line summary of all given runs. */
    public static String summary(List<Outcome> outcomes, double realMs) {
        long simulatedMs = outcomes.stream().mapToLong(Outcome::simulatedMs).sum();
        List<Count> first = outcomes.get(0).counts;
        List<Count> sums = IntStream.range(0, first.size())
                .mapToObj(i -> new Count(
                        first.get(i).what(),
                        outcomes.stream()
                                .mapToLong(outcome -> outcome.counts.get(i).times())
                                .sum()))
                .toList();
        return "seeds %d..%d, %d failed; %.1f h simulated in %.0f s = %.0f : 1; %,d events, %s"
                .formatted(
                        outcomes.get(0).seed,
                        outcomes.get(outcomes.size() - 1).seed,
                        outcomes.stream()
                                .filter(outcome -> outcome.broken != null)
                                .count(),
                        simulatedMs / 3.6e6,
                        realMs / 1000,
                        simulatedMs / realMs,
                        outcomes.stream().mapToLong(Outcome::events).sum(),
                        text(sums));
    }

    private static String text(List<Count> counts) {
        return counts.stream().map(Count::toString).collect(Collectors.joining(", "));
    }
}
