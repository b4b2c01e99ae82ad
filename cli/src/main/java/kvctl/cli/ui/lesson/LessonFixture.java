package kvctl.cli.ui.lesson;

import java.util.List;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.core.syntax.Words;
import kvctl.cli.ui.lesson.LessonCluster.Manner;
import kvctl.cluster.SlowMotion;
import kvctl.protocol.FaultStatus;

/** The work behind the scenes of a lesson: the speed of the cluster, and the way back to a sound state. */
final class LessonFixture {
    /** Slow enough to follow an election, and quick enough to wait for one. */
    static final int WATCHING = 10;

    private final LessonCluster cluster;

    /** The slow motion that the teacher has chosen, before the lesson or by a click during it. */
    private int chosen = 1;

    /** The slow motion that was last set or seen. */
    private int known = 1;

    /** What the lesson itself has broken: ids of faults, and names of nodes that don't answer. */
    private List<String> ownFaults = List.of();

    private List<String> ownDown = List.of();

    LessonFixture(LessonCluster cluster) {
        this.cluster = cluster;
    }

    /** Ids of the faults in force. Slow motion breaks nothing, and is not among them. */
    List<String> faults() {
        return cluster.faults().stream()
                .map(FaultStatus::id)
                .filter(id -> !id.equals(SlowMotion.ID))
                .distinct()
                .toList();
    }

    /** The first thing that is broken, in a few words; null if nothing is. */
    String broken() {
        String unhealthy = cluster.unhealthy();
        int faults = unhealthy == null ? faults().size() : 0;
        return faults > 0 ? Words.count(faults, "fault") + " in force" : unhealthy;
    }

    /** Takes all that is broken now for the lesson's own work. */
    void remember() {
        ownFaults = faults();
        ownDown = down();
    }

    /** Undoes what somebody else has broken since {@link #remember}: the next step would wait for it in vain. */
    void undoClicks(LessonView audience) {
        for (String id : faults()) {
            if (!ownFaults.contains(id)) {
                audience.runs("heal " + id);
                LessonCluster.Ran ran = cluster.run("heal " + id, Manner.SHOWN);
                audience.ran(ran.printed(), ran.problem());
            }
        }
        for (String node : down()) {
            if (!ownDown.contains(node)) {
                audience.awaits(node + " is back, which the lesson needs");
                cluster.run("resume " + node, Manner.QUIET); // It is paused or killed: one of the two helps.
                cluster.run("start " + node, Manner.QUIET);
                audience.awaits(null);
            }
        }
    }

    private List<String> down() {
        ClusterSnapshot now = cluster.look();
        return now.nodes().keySet().stream()
                .filter(id -> !now.node(id).answers())
                .map(now.map()::nodeName)
                .toList();
    }

    /** Sets all right, and keeps the teacher's slow motion. */
    void mend() {
        notice();
        require("mend");
        known = 1;
        slow(chosen);
    }

    /** The teacher's speed, as far as a lesson can wait for it. */
    int usual() {
        notice();
        return Math.min(chosen, WATCHING);
    }

    void slow(int factor) {
        notice();
        if (factor != known) {
            require("slow " + factor);
            known = factor;
        }
    }

    private void notice() {
        int factor = SlowMotion.factor(cluster.faults());
        chosen = factor == known ? chosen : factor;
        known = factor;
    }

    /** Runs a command that nobody sees, and throws its error. */
    void require(String command) {
        LessonCluster.Ran ran = cluster.run(command, Manner.QUIET);
        if (ran.error() != null) {
            throw ran.error();
        }
    }

    /** Undoes the lesson, as far as that is possible. */
    void tidy(List<String> undo) {
        cluster.tidy(() -> {
            notice();
            cluster.run("mend", Manner.QUIET);
            known = 1;
            for (String command : undo) {
                cluster.run(command, Manner.QUIET);
            }
            slow(chosen);
        });
    }
}
