package kvctl.node.placement;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import kvctl.protocol.ShardMap;

/**
 * Finds the nodes whose disk stays much slower than those of their peers, which are the nodes that share a group with
 * them. The comparison uses the upper median of the peers, so no node is slow if most disks are.
 */
final class SlowDiskDetector {
    /** A disk is slow from this time per sync, if its peers need at most a {@link #MIN_SLOWDOWN}th of its time. */
    private static final int MIN_SLOW_SYNC_MS = 50;

    private static final int MIN_SLOWDOWN = 4;

    /** The number of consecutive polls that must contradict the verdict on a node before it changes. */
    private static final int POLLS_PER_CHANGE = 10;

    private final Set<Integer> slowNodeIds;

    /** The number of consecutive polls that have contradicted the verdict, by node id. */
    private Map<Integer, Integer> contradictions = Map.of();

    /** Creates a detector that starts with the verdicts of the controller's previous leader. */
    SlowDiskDetector(List<Integer> slowNodeIds) {
        this.slowNodeIds = new TreeSet<>(slowNodeIds);
    }

    /** Evaluates the latest reports. It must be called once per poll interval. */
    void update(ShardMap map, NodeReports reports, Consumer<String> log) {
        slowNodeIds.removeIf(id -> map.nodes().stream().noneMatch(node -> node.nodeId() == id));
        Map<Integer, Integer> counts = new TreeMap<>();
        for (ShardMap.Node node : map.nodes()) {
            int id = node.nodeId();
            if (!reports.isResponsive(id)) {
                continue;
            }
            long syncMs = reports.currentReport(id).syncMs();
            // Halving both thresholds for a slow node keeps a disk near them from flapping.
            long weightedMs = isSlow(id) ? 2 * syncMs : syncMs;
            boolean seemsSlow =
                    weightedMs >= MIN_SLOW_SYNC_MS && weightedMs >= MIN_SLOWDOWN * peerSyncMs(id, map, reports);
            int count = seemsSlow == isSlow(id) ? 0 : contradictions.getOrDefault(id, 0) + 1;
            if (count == POLLS_PER_CHANGE && seemsSlow) {
                slowNodeIds.add(id);
                log.accept(node.name() + " has a slow disk: a sync takes " + syncMs + " ms, and "
                        + peerSyncMs(id, map, reports) + " ms on its peers");
            } else if (count == POLLS_PER_CHANGE) {
                slowNodeIds.remove(id);
                log.accept("the disk of " + node.name() + " is no longer slower than those of its peers");
            } else if (count > 0) {
                counts.put(id, count);
            }
        }
        contradictions = counts;
    }

    /** Returns the upper median of the times that a node's responsive peers need for a sync. */
    private static long peerSyncMs(int nodeId, ShardMap map, NodeReports reports) {
        List<Integer> times = map.groups().stream()
                .filter(group -> group.nodeIds().contains(nodeId))
                .flatMap(group -> group.nodeIds().stream())
                .distinct()
                .filter(id -> id != nodeId && reports.isResponsive(id))
                .map(id -> reports.currentReport(id).syncMs())
                .sorted()
                .toList();
        return times.isEmpty() ? Integer.MAX_VALUE : times.get(times.size() / 2);
    }

    boolean isSlow(int nodeId) {
        return slowNodeIds.contains(nodeId);
    }

    List<Integer> slowNodeIds() {
        return List.copyOf(slowNodeIds);
    }

    /** Returns whether a node that responds is slow or suspect, so that idle nodes must measure their disks too. */
    boolean needsProbes(NodeReports reports) {
        return !contradictions.isEmpty() || slowNodeIds.stream().anyMatch(reports::isResponsive);
    }
}
