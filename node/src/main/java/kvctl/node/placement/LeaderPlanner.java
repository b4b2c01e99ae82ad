package kvctl.node.placement;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Computes the leadership transfers that spread the leaders of groups as evenly as possible over the nodes.
 *
 * <p>A busy node may share no group with an idle one, so single transfers are not enough. The planner searches for an
 * augmenting path: a chain of transfers that ends at a node with at least two leaderships fewer than the one at which
 * it starts. The leaders are balanced when there is none.
 */
public final class LeaderPlanner {
    /**
     * The maximum number of entries by which the target of a leadership transfer may lag. The limit exists because
     * proposals are blocked until the target has caught up.
     */
    private static final long MAX_TRANSFER_LAG_ENTRIES = 10_000;

    /**
     * The current leadership of a group.
     *
     * @param candidateIds the nodes that may lead the group; the list is empty if the leader must stay
     */
    public record Leadership(int groupId, int leaderId, List<Integer> candidateIds) {}

    /** The transfer of one group's leadership. */
    public record Transfer(int groupId, int fromNodeId, int toNodeId) {}

    private LeaderPlanner() {}

    /**
     * Returns whether a follower's log is recent enough for a leadership transfer: it lags by few entries, and needs no
     * snapshot. The first and the last index are those of the leader's log.
     */
    public static boolean isNearlyUpToDate(long matchIndex, long firstLogIndex, long lastLogIndex) {
        return lastLogIndex - matchIndex <= MAX_TRANSFER_LAG_ENTRIES && matchIndex + 1 >= firstLogIndex;
    }

    /** Returns the transfers after which the leaders are balanced, with at most one for each group. */
    public static List<Transfer> plan(List<Leadership> current) {
        Map<Integer, Leadership> planned = new TreeMap<>();
        current.forEach(each -> planned.put(each.groupId(), each));
        for (Transfer next = nextTransfer(current); next != null; next = nextTransfer(List.copyOf(planned.values()))) {
            List<Integer> candidateIds = planned.get(next.groupId()).candidateIds();
            planned.put(next.groupId(), new Leadership(next.groupId(), next.toNodeId(), candidateIds));
        }
        return current.stream()
                .map(each -> new Transfer(
                        each.groupId(),
                        each.leaderId(),
                        planned.get(each.groupId()).leaderId()))
                .filter(transfer -> transfer.fromNodeId() != transfer.toNodeId())
                .toList();
    }

    /**
     * Returns the last transfer of a shortest path from the busiest nodes that have one, or null if the leaders are
     * balanced. Starting at the end never makes a node the busiest, and leaves a shorter path for the next call.
     */
    static @Nullable Transfer nextTransfer(List<Leadership> current) {
        Map<Integer, List<Leadership>> byLeader = new TreeMap<>();
        current.forEach(each -> byLeader.computeIfAbsent(each.leaderId(), id -> new ArrayList<>())
                .add(each));
        TreeSet<Integer> counts = new TreeSet<>();
        byLeader.values().forEach(led -> counts.add(led.size()));
        while (!counts.isEmpty()) {
            Transfer transfer = searchFromNodesLeading(counts.pollLast(), byLeader);
            if (transfer != null) {
                return transfer;
            }
        }
        return null;
    }

    /** Searches breadth first, and prefers the idlest node among those at the same distance. */
    private static @Nullable Transfer searchFromNodesLeading(int count, Map<Integer, List<Leadership>> byLeader) {
        List<Integer> frontier = byLeader.keySet().stream()
                .filter(nodeId -> byLeader.get(nodeId).size() == count)
                .toList();
        Set<Integer> visited = new HashSet<>(frontier);
        while (!frontier.isEmpty()) {
            List<Integer> reached = new ArrayList<>();
            Transfer best = null;
            int bestCount = count - 1;
            for (int from : frontier) {
                for (Leadership led : byLeader.getOrDefault(from, List.of())) {
                    for (int to : led.candidateIds()) {
                        int toCount = byLeader.getOrDefault(to, List.of()).size();
                        if (toCount < bestCount) {
                            best = new Transfer(led.groupId(), from, to);
                            bestCount = toCount;
                        } else if (visited.add(to)) {
                            reached.add(to);
                        }
                    }
                }
            }
            if (best != null) {
                return best;
            }
            frontier = reached;
        }
        return null;
    }
}
