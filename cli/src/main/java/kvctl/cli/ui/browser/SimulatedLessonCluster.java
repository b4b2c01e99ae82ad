package kvctl.cli.ui.browser;

import java.util.List;
import java.util.function.BooleanSupplier;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.ui.lesson.Lesson;
import kvctl.cli.ui.lesson.LessonCluster;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import org.jspecify.annotations.Nullable;

/**
 * Adapts a {@link ReplayableSimulation} to {@link LessonCluster}, so that the interactive Raft lessons can run in the
 * in-browser simulation.
 */
final class SimulatedLessonCluster implements LessonCluster {
    private final ReplayableSimulation simulation;
    private final Runnable waitForTicks;
    private boolean isCancelled;
    private boolean isCleaningUp;

    /**
     * Creates a handle through which lessons control a simulated cluster.
     *
     * @param waitForTicks called while waiting; it either advances the simulation or sleeps so that the simulation can
     *     advance
     */
    SimulatedLessonCluster(ReplayableSimulation simulation, Runnable waitForTicks) {
        this.simulation = simulation;
        this.waitForTicks = waitForTicks;
    }

    /**
     * Returns the lessons that the simulation can run, namely those that need no disk, no client session and no second
     * group.
     */
    static List<Lesson> filterSupportedLessons(List<Lesson> lessons) {
        return lessons.stream()
                .filter(lesson -> lesson.commands().stream()
                        .allMatch(line -> SimulatedCommandRunner.isSupported(line.replace("other client: ", ""))))
                .toList();
    }

    @Override
    public CommandResult runCommand(String command, CommandRunMode mode) {
        CommandResult[] completed = new CommandResult[1];
        simulation.submitCommand(command, TIMEOUT_MS, result -> completed[0] = result);
        while (completed[0] == null && !isCancelled) {
            waitForTicks.run();
        }
        return completed[0] == null
                ? SimulatedGroupClient.errorResult(ExitCode.INTERRUPTED, "Cancelled.")
                : completed[0];
    }

    @Override
    public ShardMap shardMap() {
        return simulation.raftGroup().shardMap();
    }

    @Override
    public ClusterSnapshot captureState() {
        return simulation.raftGroup().captureState();
    }

    @Override
    public List<FaultStatus> faults() {
        return simulation.raftGroup().faults();
    }

    @Override
    public @Nullable String findHealthProblem() {
        return simulation.commandRunner().findHealthProblem();
    }

    @Override
    public boolean isRepairedWithoutAsking() {
        return true;
    }

    @Override
    public boolean awaitCondition(BooleanSupplier condition) {
        long deadlineMs = simulation.raftGroup().nowMs() + TIMEOUT_MS;
        while (!condition.getAsBoolean()) {
            if (simulation.raftGroup().nowMs() >= deadlineMs) {
                return false;
            }
            waitForTicks.run();
        }
        return true;
    }

    @Override
    public void cancelRunningCommand() {
        isCancelled = !isCleaningUp;
    }

    @Override
    public void runCleanup(Runnable steps) {
        isCancelled = false;
        isCleaningUp = true;
        steps.run();
        isCleaningUp = false;
    }
}
