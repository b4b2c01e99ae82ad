package kvctl.cli.ui.lesson;

import java.util.List;
import java.util.function.BooleanSupplier;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.ShardMap;
import kvctl.text.UserException;

/** The cluster on which a lesson is given: real nodes by the commands of a shell, or simulated ones in a browser. */
public interface LessonCluster extends AutoCloseable {
    /** Several elections in slow motion fit into it. */
    long PATIENCE_MS = 45_000;

    /** How a command is run. */
    enum Manner {
        /** Before the audience; Ctrl-C ends it. */
        SHOWN,
        /** The same, by a client that does not know what the lesson's own one has seen. */
        BY_OTHER,
        /** Behind the scenes: its error is not printed. */
        QUIET
    }

    /** @param error null if the command had none */
    record Ran(int code, String printed, UserException error) {
        /** The first line of its error; null if it had none. */
        String problem() {
            return error == null ? null : error.getMessage().split("\n")[0];
        }
    }

    Ran run(String command, Manner manner);

    /** The newest map; null if no node tells. */
    ShardMap map();

    /** The replicas and their last entries, without faults. */
    ClusterSnapshot look();

    List<FaultStatus> faults();

    /** The first thing that a healthy cluster has and this one lacks; null if there is none. */
    String unhealthy();

    /** Waits until that is so. @return false if it was not within the cluster's patience */
    boolean await(BooleanSupplier isSo);

    /** @throws UserException if one of these nodes is too old to tell what lessons ask */
    default void requireRelease(List<Integer> nodeIds) {}

    /** Ends the command that runs, unless it sets things right; any thread. */
    void cancel();

    /** Runs what sets things right, also after {@link #cancel}; not if the cluster was shut down. Its errors are dropped. */
    void tidy(Runnable steps);

    @Override
    default void close() {}
}
