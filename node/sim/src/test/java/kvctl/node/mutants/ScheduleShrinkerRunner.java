package kvctl.node.mutants;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongFunction;
import kvctl.node.sim.ClusterSimulationRun;
import kvctl.node.sim.ClusterSize;
import kvctl.node.sim.RuleViolationException;
import kvctl.node.sim.ScheduleShrinker;
import kvctl.sim.FaultSchedule;

/**
 * Shrinks the fault schedule of a seed, and returns a summary or null if the seed passes. This class is loaded by a
 * {@link MutantClassLoader}, so the summary uses only JDK types, which all class loaders share.
 */
public final class ScheduleShrinkerRunner implements LongFunction<Map<String, Object>> {
    private static final int MAX_RUNS = 2_000;

    @Override
    public Map<String, Object> apply(long seed) {
        ClusterSimulationRun.RunOptions options = ClusterSimulationRun.RunOptions.of(seed, ClusterSize.RANDOM);
        ScheduleShrinker shrunk = ScheduleShrinker.shrink(options, MAX_RUNS, () -> false);
        if (shrunk == null) {
            return null;
        }
        List<Integer> remaining = shrunk.faults().stream()
                .map(FaultSchedule.InjectedFault::number)
                .toList();
        List<Integer> redundant = new ArrayList<>();
        for (int number : remaining) {
            List<Integer> without = new ArrayList<>(remaining);
            without.remove((Integer) number);
            if (violatesSameRule(options.withOnlyFaults(without), shrunk)) {
                redundant.add(number);
            }
        }
        return Map.of(
                "of", shrunk.originalFaultCount(),
                "left", remaining,
                "needless", redundant,
                "breaks", violatesSameRule(options.withOnlyFaults(remaining), shrunk),
                "isMinimal", shrunk.isMinimal(),
                "kinds",
                        shrunk.faults().stream()
                                .map(row -> row.kind().cliName())
                                .toList(),
                "report", shrunk.report());
    }

    /**
     * Returns whether a run with these options violates the same rule as the shrunk schedule. Omitting faults may cause
     * a different violation, and a schedule is minimal only for one rule.
     */
    private static boolean violatesSameRule(ClusterSimulationRun.RunOptions options, ScheduleShrinker shrunk) {
        return ClusterSimulationRun.runWithTrace(options, 0).violation() instanceof RuleViolationException violation
                && shrunk.outcome().violation() instanceof RuleViolationException expected
                && violation.rule() == expected.rule();
    }
}
