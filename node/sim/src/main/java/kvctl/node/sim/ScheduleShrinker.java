package kvctl.node.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import kvctl.sim.DeltaDebugger;
import kvctl.sim.FaultSchedule;
import kvctl.sim.SeedResult;
import org.jspecify.annotations.Nullable;

/**
 * Shrinks the fault schedule of a failing seed, and holds the result: the smallest set of faults found with which the
 * seed still violates the same rule. The remaining faults hit the same nodes at the same times as in the original run,
 * and the omitted ones have no effect at all.
 *
 * @param faults the remaining faults, in chronological order
 * @param originalFaultCount the number of faults in the original run, up to the failure
 * @param runs the number of simulation runs that the search took
 * @param isMinimal whether omitting any single remaining fault makes the violation of that rule disappear
 * @param outcome the outcome of a run with only the remaining faults, including the end of its trace
 */
public record ScheduleShrinker(
        List<FaultSchedule.InjectedFault> faults,
        int originalFaultCount,
        int runs,
        boolean isMinimal,
        SeedResult outcome) {
    private static final int TRACE_ROWS = 40;

    /**
     * Searches for the smallest set of faults that reproduces the failure of a seed.
     *
     * @param maxRuns the maximum number of simulation runs
     * @param stop polled before each run; the search ends early once it returns true
     * @return the result, or null if the seed passes
     * @throws IllegalStateException if replaying the full schedule does not reproduce the failure, which indicates a
     *     bug in the simulator
     */
    public static @Nullable ScheduleShrinker shrink(
            ClusterSimulationRun.RunOptions options, int maxRuns, BooleanSupplier stop) {
        SeedResult first = ClusterSimulationRun.run(options, new FaultCoverage());
        if (!(first.violation() instanceof RuleViolationException violation)) {
            return null;
        }
        FaultSchedule schedule = ClusterSimulationRun.recordFaultSchedule(options);
        List<Integer> all = new ArrayList<>();
        for (FaultSchedule.InjectedFault row : schedule.injectedFaults()) {
            if (options.faultNumbers() == null || options.faultNumbers().contains(row.number())) {
                all.add(row.number());
            }
        }
        if (!violatesRule(options.withOnlyFaults(all), schedule, violation.rule())) {
            throw new IllegalStateException("seed " + options.seed() + " does not fail when it is replayed");
        }
        DeltaDebugger minimized = DeltaDebugger.minimize(
                all,
                subset -> !stop.getAsBoolean()
                        && violatesRule(options.withOnlyFaults(subset), schedule, violation.rule()),
                maxRuns);
        Set<Integer> remaining = Set.copyOf(minimized.remaining());
        List<FaultSchedule.InjectedFault> faults = schedule.injectedFaults().stream()
                .filter(row -> remaining.contains(row.number()))
                .toList();
        boolean isMinimal = minimized.isMinimal() && !stop.getAsBoolean();
        return new ScheduleShrinker(
                faults,
                all.size(),
                minimized.attempts(),
                isMinimal,
                ClusterSimulationRun.runWithTrace(options.withOnlyFaults(remaining), TRACE_ROWS));
    }

    private static boolean violatesRule(
            ClusterSimulationRun.RunOptions options, FaultSchedule schedule, ClusterRule rule) {
        return ClusterSimulationRun.replay(options, schedule).violation() instanceof RuleViolationException violation
                && violation.rule() == rule;
    }

    /** Returns a readable report with the remaining faults, the violated rule and the command that replays the run. */
    public String report() {
        StringBuilder text = new StringBuilder();
        text.append("shortest fault schedule found for seed ")
                .append(outcome.seed())
                .append(": ");
        text.append(faults.size())
                .append(" of ")
                .append(originalFaultCount)
                .append(" faults, after ")
                .append(runs)
                .append(" runs");
        text.append(isMinimal ? "; none of them can be left out" : "; the search stopped early");
        faults.forEach(row -> text.append("\n  ").append(row));
        return text.append("\n  breaks   ")
                .append(outcome.violation().getMessage().lines().findFirst().orElse(""))
                .append("\n  again    ")
                .append(outcome.rerunCommand())
                .append(outcome.seed())
                .toString();
    }
}
