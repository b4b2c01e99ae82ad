package kvctl.node.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import kvctl.sim.DeltaDebugger;
import kvctl.sim.FaultSchedule;
import kvctl.sim.SeedResult;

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
        List<FaultSchedule.InjectedFault> faults, int of, int runs, boolean isMinimal, SeedResult outcome) {
    private static final int ROWS = 40;

    /**
     * Searches for the smallest set of faults that reproduces the failure of a seed.
     *
     * @param maxRuns the maximum number of simulation runs
     * @param stop polled before each run; the search ends early once it returns true
     * @return the result, or null if the seed passes
     * @throws IllegalStateException if replaying the full schedule does not reproduce the failure, which indicates a
     *     bug in the simulator
     */
    public static ScheduleShrinker of(ClusterRun.Options options, int runsMax, BooleanSupplier stop) {
        SeedResult first = ClusterRun.run(options, new Coverage());
        if (!(first.violation() instanceof RuleViolation breach)) {
            return null;
        }
        FaultSchedule timetable = ClusterRun.timetable(options);
        List<Integer> all = new ArrayList<>();
        for (FaultSchedule.InjectedFault row : timetable.injectedFaults()) {
            if (options.only() == null || options.only().contains(row.number())) {
                all.add(row.number());
            }
        }
        if (!breaks(options.only(all), timetable, breach.rule())) {
            throw new IllegalStateException("seed " + options.seed() + " breaks nothing when it is done again");
        }
        DeltaDebugger fewest = DeltaDebugger.minimize(
                all, kept -> !stop.getAsBoolean() && breaks(options.only(kept), timetable, breach.rule()), runsMax);
        Set<Integer> left = Set.copyOf(fewest.remaining());
        List<FaultSchedule.InjectedFault> faults = timetable.injectedFaults().stream()
                .filter(row -> left.contains(row.number()))
                .toList();
        boolean isMinimal = fewest.isMinimal() && !stop.getAsBoolean();
        return new ScheduleShrinker(
                faults, all.size(), fewest.attempts(), isMinimal, ClusterRun.recorded(options.only(left), ROWS));
    }

    private static boolean breaks(ClusterRun.Options options, FaultSchedule timetable, Rule rule) {
        return ClusterRun.again(options, timetable).violation() instanceof RuleViolation breach
                && breach.rule() == rule;
    }

    /** Returns a readable report with the remaining faults, the violated rule and the command that replays the run. */
    public String report() {
        StringBuilder text = new StringBuilder();
        text.append("shortest schedule of seed ").append(outcome.seed()).append(" that was found: ");
        text.append(faults.size())
                .append(" of ")
                .append(of)
                .append(" faults, after ")
                .append(runs)
                .append(" runs");
        text.append(isMinimal ? "; none of them can be left out" : "; not searched to the end");
        faults.forEach(row -> text.append("\n  ").append(row));
        return text.append("\n  breaks   ")
                .append(outcome.violation().getMessage().lines().findFirst().orElse(""))
                .append("\n  again    ")
                .append(outcome.rerunCommand())
                .append(outcome.seed())
                .toString();
    }
}
