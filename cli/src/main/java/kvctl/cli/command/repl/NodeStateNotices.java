package kvctl.cli.command.repl;

import static kvctl.cli.core.diagnosis.NodeCondition.DOWN;
import static kvctl.cli.core.diagnosis.NodeCondition.UP;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.cli.core.diagnosis.NodeCondition;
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
    String describeChange(String node, NodeCondition before, NodeCondition now, long nowMs) {
        Long deadlineMs = graceDeadlinesMs.get(node);
        boolean hasExited = before.responds() && now == DOWN;
        if (deadlineMs != null && nowMs < deadlineMs && !hasExited) {
            return null;
        }
        graceDeadlinesMs.remove(node);
        NodeCondition reported = deadlineMs == null ? before : UP;
        if (reported == now || !reported.responds() && !now.responds()) {
            return null;
        }
        return node + " is " + (now == UP ? "back" : now.word());
    }
}
