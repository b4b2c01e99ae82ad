package kvctl.cli.ui.lesson;

import java.util.List;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.core.syntax.Words;
import kvctl.cli.ui.lesson.LessonCluster.Manner;
import kvctl.cluster.SlowMotion;
import kvctl.protocol.FaultStatus;

/**
 * Handles the setup and cleanup of a lesson: controls the cluster's slow-motion factor and restores the cluster to a
 * healthy state.
 */
final class LessonFixture {
    /** The slow-motion factor for watching an election: slow enough to follow, but fast enough to wait for. */
    static final int WATCHING = 10;

    private final LessonCluster cluster;

    /** The slow-motion factor that the user chose, either before the lesson or in the web UI during it. */
    private int chosen = 1;

    /** The slow-motion factor that this fixture last set or observed. */
    private int known = 1;

    /**
     * The ids of the faults that the lesson itself injected. {@code expectedDownNodes} likewise names the nodes that it
     * made unresponsive.
     */
    private List<String> ownFaults = List.of();

    private List<String> ownDown = List.of();

    LessonFixture(LessonCluster cluster) {
        this.cluster = cluster;
    }

    /** Returns the ids of the active faults. Slow motion is excluded, because it does not break anything. */
    List<String> faults() {
        return cluster.faults().stream()
                .map(FaultStatus::id)
                .filter(id -> !id.equals(SlowMotion.ID))
                .distinct()
                .toList();
    }

    /** Briefly describes the first health problem or the active faults, or returns null if the cluster has neither. */
    String broken() {
        String unhealthy = cluster.unhealthy();
        int faults = unhealthy == null ? faults().size() : 0;
        return faults > 0 ? Words.count(faults, "fault") + " in force" : unhealthy;
    }

    /** Records all current faults and unresponsive nodes as caused by the lesson itself. */
    void remember() {
        ownFaults = faults();
        ownDown = down();
    }

    /**
     * Heals the faults and restores the nodes that someone else has broken since {@link #recordExpectedFailures}.
     * Otherwise the next step could wait for a state that never occurs.
     */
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
                // The node is either paused or killed, so try both resume and start.
                cluster.run("resume " + node, Manner.QUIET);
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

    /** Removes all faults and brings all nodes back, but preserves the user's slow-motion factor. */
    void mend() {
        notice();
        require("mend");
        known = 1;
        slow(chosen);
    }

    /** Returns the user's slow-motion factor, capped so that the lesson's waits do not time out. */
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

    /** Runs a command without showing it to the students, and throws its error if it fails. */
    void require(String command) {
        LessonCluster.Ran ran = cluster.run(command, Manner.QUIET);
        if (ran.error() != null) {
            throw ran.error();
        }
    }

    /**
     * Repairs the cluster, runs the lesson's cleanup commands and restores the user's slow-motion factor, on a
     * best-effort basis.
     */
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
