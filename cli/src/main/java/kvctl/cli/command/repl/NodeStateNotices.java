package kvctl.cli.command.repl;

import static kvctl.cli.core.monitor.NodeState.DOWN;
import static kvctl.cli.core.monitor.NodeState.UP;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.cli.core.monitor.NodeState;
import org.jspecify.annotations.Nullable;

/**
 * Creates the REPL's notices about nodes that fail or recover. A node that was just added is a member before its process
 * starts, and is slow while it copies data, so neither is reported during a grace period. Owned by the polling thread.
 */
final class NodeStateNotices {
    static final long STARTUP_GRACE_MS = 15_000;

    private final Map<String, Long> graceDeadlinesMs = new HashMap<>();
    private @Nullable String cluster;
    private List<String> members = List.of();

    /** Records the members that a poll found, and starts the grace period of those that are new to the cluster. */
    void updateMembers(String polledCluster, List<String> polledMembers, long nowMs) {
        if (polledCluster.equals(cluster)) {
            polledMembers.stream()
                    .filter(node -> !members.contains(node))
                    .forEach(node -> graceDeadlinesMs.put(node, nowMs + STARTUP_GRACE_MS));
        } else {
            graceDeadlinesMs.clear();
        }
        cluster = polledCluster;
        members = polledMembers;
    }

    /** Returns the notice for the state of a node in two consecutive polls, or null if there is nothing to report. */
    @Nullable
    String describeChange(String node, NodeState before, NodeState now, long nowMs) {
        Long deadlineMs = graceDeadlinesMs.get(node);
        boolean hasExited = before == UP && now == DOWN;
        if (deadlineMs != null && nowMs < deadlineMs && !hasExited) {
            return null;
        }
        graceDeadlinesMs.remove(node);
        boolean wasConsideredUp = before == UP || deadlineMs != null;
        if (wasConsideredUp == (now == UP)) {
            return null;
        }
        return node + (now == UP ? " is back" : now == DOWN ? " is down" : " does not respond");
    }
}
