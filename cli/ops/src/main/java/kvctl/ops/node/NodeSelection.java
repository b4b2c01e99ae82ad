package kvctl.ops.node;

import java.util.List;
import java.util.function.LongSupplier;
import kvctl.cluster.process.NodeProcesses;
import kvctl.cluster.view.ClusterState;
import kvctl.cluster.view.Deadline;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;
import kvctl.ops.NodeSelector;
import kvctl.ops.OperationContext;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/** The names of selected nodes, together with the status poll that the selection was based on. */
public record NodeSelection(ClusterState poll, List<String> nodes) {
    private static final int MIN_STATUS_TIMEOUT_MS = 500;
    private static final long POLL_INTERVAL_MS = 50;

    /**
     * Resolves node selectors such as {@code n1} or {@code leader:g1}. Waits up to the request timeout for a leader or a
     * responsive follower, because the previous one may just have been killed.
     *
     * @throws UserException if the selectors match no node
     */
    public static NodeSelection resolve(OperationContext context, NodeProcesses processes, List<String> selectors) {
        long timeoutMs = context.requestTimeoutMs();
        LongSupplier probeTimeoutMs = Poll.probeTimeouts(context.clock(), MIN_STATUS_TIMEOUT_MS, timeoutMs);
        Deadline deadline = context.deadlineIn(timeoutMs);
        return context.cancellation()
                .retry(
                        Time.FOREVER_MS,
                        POLL_INTERVAL_MS,
                        failure -> isRetryable(failure) && !deadline.hasPassed(),
                        last -> select(processes, processes.pollRunningNodes(probeTimeoutMs.getAsLong()), selectors));
    }

    private static NodeSelection select(NodeProcesses processes, ClusterState poll, List<String> selectors) {
        NodeSelector.ClusterInfo cluster = NodeSelector.clusterInfoFromStatuses(poll, processes.topology());
        try {
            return new NodeSelection(poll, new NodeSelector(cluster, processes.random()).select(selectors));
        } catch (UserException e) {
            if (e.code() == ExitCode.NO_QUORUM) {
                processes.requireAnyRunning(e);
            }
            throw e;
        }
    }

    private static boolean isRetryable(RuntimeException failure) {
        return failure instanceof UserException e && (e.code() == ExitCode.NO_QUORUM || e.code() == ExitCode.CONFLICT);
    }
}
