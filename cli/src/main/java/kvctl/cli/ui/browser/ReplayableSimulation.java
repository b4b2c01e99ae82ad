package kvctl.cli.ui.browser;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import kvctl.cli.ui.browser.SimulatedGroupClient.PendingCommand;
import kvctl.cli.ui.lesson.LessonCluster.CommandResult;
import kvctl.text.ExitCode;

/**
 * A deterministic, replayable run of a {@link SimulatedRaftGroup}. The seed and the recorded commands with their ticks
 * determine everything that happens, so a URL can encode any point of the run and rewinding is exact.
 */
final class ReplayableSimulation {
    private final long seed;
    private final List<RecordedCommand> commandLog;
    private final List<InFlightCommand> inFlight = new ArrayList<>();
    private SimulatedRaftGroup group;
    private SimulatedCommandRunner commands;

    /** The number of commands in the command log that have been started so far, and thus the index of the next one. */
    private int startedCount;

    /** A command line together with its timeout and the tick at which it is issued. */
    record RecordedCommand(int tick, long timeoutMs, String line) {}

    private record InFlightCommand(PendingCommand pending, Consumer<CommandResult> callback) {}

    /**
     * Creates a simulation that replays the given commands.
     *
     * @param commandLog the commands in tick order; each is issued when its tick is reached
     */
    ReplayableSimulation(long seed, List<RecordedCommand> commandLog) {
        this.seed = seed;
        this.commandLog = new ArrayList<>(commandLog);
        reset();
    }

    SimulatedRaftGroup raftGroup() {
        return group;
    }

    SimulatedCommandRunner commandRunner() {
        return commands;
    }

    /** Returns all recorded commands, including those that have not been replayed yet. */
    List<RecordedCommand> commandLog() {
        return commandLog;
    }

    /**
     * Records and starts a command at the current tick, discarding any recorded commands that have not been replayed
     * yet.
     */
    void submitCommand(String line, long timeoutMs, Consumer<CommandResult> callback) {
        while (commandLog.size() > startedCount) {
            commandLog.remove(commandLog.size() - 1);
        }
        commandLog.add(new RecordedCommand(group.tickCount(), timeoutMs, line));
        startNextCommand(callback);
    }

    void tick() {
        while (startedCount < commandLog.size() && commandLog.get(startedCount).tick() <= group.tickCount()) {
            startNextCommand(result -> {});
        }
        group.tick();
        for (InFlightCommand each : List.copyOf(inFlight)) {
            completeIfDone(each);
        }
    }

    /** Rewinds to an earlier tick by replaying the run from the start. Pending commands fail as interrupted. */
    void rewindTo(int tick) {
        CommandResult interrupted = SimulatedGroupClient.errorResult(
                ExitCode.INTERRUPTED, "The simulation was rewound before the command finished.");
        List.copyOf(inFlight).forEach(each -> each.callback().accept(interrupted));
        reset();
        while (group.tickCount() < tick) {
            tick();
            // Capture the state on every tick, because a node that is down is shown with its last known state.
            group.captureState();
        }
        group.drainEvents();
    }

    private void reset() {
        group = new SimulatedRaftGroup(seed);
        commands = new SimulatedCommandRunner(group);
        inFlight.clear();
        startedCount = 0;
    }

    private void startNextCommand(Consumer<CommandResult> callback) {
        RecordedCommand recorded = commandLog.get(startedCount++);
        InFlightCommand next =
                new InFlightCommand(commands.startCommand(recorded.line(), recorded.timeoutMs()), callback);
        inFlight.add(next);
        completeIfDone(next);
    }

    private void completeIfDone(InFlightCommand command) {
        CommandResult result = command.pending().poll();
        if (result != null) {
            inFlight.remove(command);
            command.callback().accept(result);
        }
    }
}
