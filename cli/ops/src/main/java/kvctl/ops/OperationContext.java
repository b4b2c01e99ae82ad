package kvctl.ops;

import java.util.List;
import java.util.Map;
import kvctl.cluster.view.Deadline;
import kvctl.cluster.view.Time;
import kvctl.ops.diagnosis.Diagnosis;
import kvctl.ops.diagnosis.DiagnosisText;
import org.jspecify.annotations.Nullable;

/** What a front end supplies to an operation. The shell and the browser each have an implementation. */
public interface OperationContext {
    /** Returns the clock that operations must use to wait and to measure time. */
    Time clock();

    Cancellation cancellation();

    /**
     * Returns the connection to the cluster, which may be opened on first use. It reaches every node, even if the client
     * that reads and writes keys is co-located with a partitioned node.
     */
    ClusterConnection connection();

    /** Returns the connection for reading and writing keys, which may be subject to a node's network faults. */
    default ClusterConnection keyValueConnection() {
        return connection();
    }

    long requestTimeoutMs();

    OperationListener listener();

    /** Returns the time on the {@link #clock} at which every wait ends, or null if there is no such limit. */
    default @Nullable Long waitDeadlineMs() {
        return null;
    }

    /**
     * Returns how long a wait with this limit may last while local nodes are starved of CPU time. It is never longer
     * than a limit that the user has set.
     */
    default long maxWaitMs(long limitMs) {
        return limitMs;
    }

    /** Returns the deadline of a wait for the cluster that starts now. */
    default Deadline deadlineIn(long limitMs) {
        return Deadline.fixed(clock(), limitMs);
    }

    /** Says that a wait for the given nodes, or for all if the list is empty, has been extended. Any thread may call it. */
    default void reportStarvation(List<String> nodes) {}

    /** Returns whether the operation comes from the REPL, so that the process keeps running after it. */
    default boolean isRepl() {
        return false;
    }

    /** Returns whether the operation keeps a user from typing the next command. */
    default boolean holdsPrompt() {
        return false;
    }

    /** Returns the text of a diagnosis, as seen from the client of the {@link #keyValueConnection}. */
    default DiagnosisText describe(Diagnosis diagnosis) {
        return new DiagnosisText(diagnosis);
    }

    /** Returns the environment, which locates this machine's clusters and is passed on to their nodes. */
    default Map<String, String> env() {
        return System.getenv();
    }
}
