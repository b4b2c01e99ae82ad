package kvctl.sim;

import java.util.List;
import java.util.stream.IntStream;
import kvctl.sim.SeedResult.Counter;

/** Summarizes the results of several seeds for a test's output. */
public final class SeedResults {
    private SeedResults() {}

    /**
     * Returns the number of failed seeds followed by the report of the first one, or an empty string if all seeds
     * passed.
     */
    public static String formatFailures(List<SeedResult> results) {
        List<SeedResult> failed =
                results.stream().filter(result -> result.violation() != null).toList();
        return failed.isEmpty()
                ? ""
                : failed.size() + " of " + results.size() + " seeds failed, "
                        + failed.stream().map(SeedResult::seed).limit(20).toList() + "; the first:\n"
                        + failed.get(0).formatReport();
    }

    /** Returns a one-line summary of all given runs. */
    public static String formatSummary(List<SeedResult> results, double wallClockMs) {
        long simulatedMs = results.stream().mapToLong(SeedResult::simulatedMs).sum();
        List<Counter> first = results.get(0).counters();
        List<Counter> sums = IntStream.range(0, first.size())
                .mapToObj(i -> new Counter(
                        first.get(i).label(),
                        results.stream()
                                .mapToLong(result -> result.counters().get(i).value())
                                .sum()))
                .toList();
        return "seeds %d..%d, %d failed; %.1f h simulated in %.0f s = %.0f : 1; %,d events, %s"
                .formatted(
                        results.get(0).seed(),
                        results.get(results.size() - 1).seed(),
                        results.stream()
                                .filter(result -> result.violation() != null)
                                .count(),
                        simulatedMs / 3.6e6,
                        wallClockMs / 1000,
                        simulatedMs / wallClockMs,
                        results.stream().mapToLong(SeedResult::events).sum(),
                        SeedResult.formatCounters(sums));
    }
}
