package kvctl.cli.ui.lesson;

import java.util.List;
import java.util.function.BooleanSupplier;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.ShardMap;
import kvctl.text.UserException;

/**
 * The cluster that a lesson runs on: either real nodes controlled through CLI commands, or simulated nodes in a
 * browser.
 */
public interface LessonCluster extends AutoCloseable {
    /** The timeout for a lesson's commands and waits, long enough for several elections in slow motion. */
    long PATIENCE_MS = 45_000;

    /** Specifies how a lesson runs a command. */
    enum Manner {
        /** The command is shown to the students, and Ctrl-C cancels it. */
        SHOWN,
        /**
         * Like {@link #VISIBLE}, but run by a separate client that does not know what the lesson's own client has seen.
         */
        BY_OTHER,
        /** The command is hidden from the students, and its error is not printed. */
        QUIET
    }

    /**
     * The exit code, output and error of a command.
     *
     * @param error the error, or null if there was none
     */
    record Ran(int code, String printed, UserException error) {
        /** Returns the first line of the error message, or null if there was no error. */
        String problem() {
            return error == null ? null : error.getMessage().split("\n")[0];
        }
    }

    Ran run(String command, Manner manner);

    /** Returns the latest shard map, or null if no node provides one. */
    ShardMap map();

    /**
     * Returns the current state of the replicas and their most recent log entries. Active faults need not be included.
     */
    ClusterSnapshot look();

    List<FaultStatus> faults();

    /** Describes the first health check that the cluster fails, or returns null if the cluster is healthy. */
    String unhealthy();

    /**
     * Waits until the condition holds.
     *
     * @return false if the wait timed out
     */
    boolean await(BooleanSupplier isSo);

    /**
     * Checks that the given nodes support the queries that lessons use.
     *
     * @throws UserException if one of the nodes runs a release that is too old
     */
    default void requireRelease(List<Integer> nodeIds) {}

    /** Cancels the running command, unless it is part of the cleanup. May be called from any thread. */
    void cancel();

    /**
     * Runs the cleanup steps of a lesson, even after {@link #cancel}, and ignores their errors. Does nothing if the
     * cluster has been shut down.
     */
    void tidy(Runnable steps);

    @Override
    default void close() {}
}
