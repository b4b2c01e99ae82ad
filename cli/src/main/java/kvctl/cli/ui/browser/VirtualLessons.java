package kvctl.cli.ui.browser;

import java.util.List;
import java.util.function.BooleanSupplier;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.ui.lesson.Lesson;
import kvctl.cli.ui.lesson.LessonCluster;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;

/** Adapts a {@link Playback} to {@link LessonCluster}, so that lessons can run in the in-browser simulation. */
final class VirtualLessons implements LessonCluster {
    private final Playback playback;
    private final Runnable letTimePass;
    private boolean isCancelled;
    private boolean isTidying;

    /**
     * Creates a lesson cluster on top of a simulation.
     *
     * @param waitForTicks called while waiting; it either advances the simulation or sleeps so that the simulation can
     *     advance
     */
    VirtualLessons(Playback playback, Runnable letTimePass) {
        this.playback = playback;
        this.letTimePass = letTimePass;
    }

    /**
     * Returns the lessons that the simulation can run, namely those that need no disk, no client session and no second
     * group.
     */
    static List<Lesson> among(List<Lesson> all) {
        return all.stream()
                .filter(lesson -> lesson.commands().stream()
                        .allMatch(line -> VirtualCommands.knows(line.replace("other client: ", ""))))
                .toList();
    }

    @Override
    public Ran run(String command, Manner manner) {
        Ran[] ended = new Ran[1];
        playback.order(command, PATIENCE_MS, ran -> ended[0] = ran);
        while (ended[0] == null && !isCancelled) {
            letTimePass.run();
        }
        return ended[0] == null ? VirtualClient.failed(ExitCode.INTERRUPTED, "Cancelled.") : ended[0];
    }

    @Override
    public ShardMap map() {
        return playback.group().map();
    }

    @Override
    public ClusterSnapshot look() {
        return playback.group().look();
    }

    @Override
    public List<FaultStatus> faults() {
        return playback.group().faults();
    }

    @Override
    public String unhealthy() {
        return playback.commands().unhealthy();
    }

    @Override
    public boolean await(BooleanSupplier isSo) {
        long untilMs = playback.group().nowMs() + PATIENCE_MS;
        while (!isSo.getAsBoolean()) {
            if (playback.group().nowMs() >= untilMs) {
                return false;
            }
            letTimePass.run();
        }
        return true;
    }

    @Override
    public void cancel() {
        isCancelled = !isTidying;
    }

    @Override
    public void tidy(Runnable steps) {
        isCancelled = false;
        isTidying = true;
        steps.run();
    }
}
