package kvctl.node.mutants;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongFunction;
import kvctl.node.sim.ClusterRun;
import kvctl.node.sim.ClusterSize;
import kvctl.node.sim.RuleViolation;
import kvctl.node.sim.ScheduleShrinker;
import kvctl.sim.FaultSchedule;

/**
 * Shrinks the fault schedule of a seed, and returns a summary or null if the seed passes. This class is loaded by a
 * {@link MutantClassLoader}, so the summary uses only JDK types, which all class loaders share.
 */
public final class ShortestOf implements LongFunction<Map<String, Object>> {
    private static final int RUNS_MAX = 2_000;

    @Override
    public Map<String, Object> apply(long seed) {
        ClusterRun.Options options = ClusterRun.Options.of(seed, ClusterSize.DRAWN);
        ScheduleShrinker shortest = ScheduleShrinker.of(options, RUNS_MAX, () -> false);
        if (shortest == null) {
            return null;
        }
        List<Integer> left = shortest.faults().stream()
                .map(FaultSchedule.InjectedFault::number)
                .toList();
        List<Integer> needless = new ArrayList<>();
        for (int number : left) {
            List<Integer> without = new ArrayList<>(left);
            without.remove((Integer) number);
            if (breaksTheSame(options.only(without), shortest)) {
                needless.add(number);
            }
        }
        return Map.of(
                "of", shortest.of(),
                "left", left,
                "needless", needless,
                "breaks", breaksTheSame(options.only(left), shortest),
                "isMinimal", shortest.isMinimal(),
                "kinds",
                        shortest.faults().stream()
                                .map(row -> row.kind().cliName())
                                .toList(),
                "report", shortest.report());
    }

    /**
     * Returns whether a run with these options violates the same rule as the shrunk schedule. Omitting faults may cause
     * a different violation, and a schedule is minimal only for one rule.
     */
    private static boolean breaksTheSame(ClusterRun.Options options, ScheduleShrinker shortest) {
        return ClusterRun.recorded(options, 0).violation() instanceof RuleViolation breach
                && shortest.outcome().violation() instanceof RuleViolation known
                && breach.rule() == known.rule();
    }
}
