package kvctl.node.placement;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import kvctl.node.control.ControlMessage.LedGroup;
import kvctl.node.control.ControlMessage.PlacementReport;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/** The latest report of each node, and what follows from the reports' history: which nodes are silent or settled. */
final class NodeReports {
    /** The number of poll intervals for which a report counts as current. */
    private static final int RESPONSIVE_INTERVALS = 3;

    /** The number of poll intervals after a start, an outage or an election for which a node is left alone. */
    private static final int SETTLE_INTERVALS = 10;

    /** A group's leader, and its report on that group. */
    record Leader(int nodeId, LedGroup group) {}

    private static final class History {
        @Nullable
        PlacementReport report;

        long reportedAtMs;

        /** The last time at which the node reported, or another node reported it as a responsive follower. */
        long heardAtMs;

        long settledAtMs = Long.MIN_VALUE;
    }

    private final long intervalMs;
    private final Map<Integer, History> nodes = new TreeMap<>();
    private long nowMs;

    NodeReports(long intervalMs) {
        this.intervalMs = intervalMs;
    }

    /** Advances the time, and starts or stops tracking the nodes that were added or removed. */
    void update(ShardMap map, long newNowMs) {
        nowMs = newNowMs;
        Set<Integer> memberIds = new TreeSet<>();
        for (ShardMap.Node node : map.nodes()) {
            memberIds.add(node.nodeId());
            if (nodes.putIfAbsent(node.nodeId(), new History()) == null) {
                nodes.get(node.nodeId()).heardAtMs = nowMs;
            }
        }
        nodes.keySet().retainAll(memberIds);
    }

    /**
     * Records a report unless it is older than the last one.
     *
     * @param transferGroupId the group whose leader is expected to change, or -1
     */
    void record(int nodeId, PlacementReport report, int transferGroupId, long newNowMs) {
        nowMs = newNowMs;
        History node = nodes.get(nodeId);
        // A poll time in the future is from the clock of this node's previous process.
        if (node == null || report.pollMs() > nowMs || node.report != null && report.pollMs() < node.report.pollMs()) {
            return;
        }
        boolean isUnchanged = isResponsive(nodeId)
                && report.uptimeMs() >= node.report.uptimeMs()
                && ledTerms(report, transferGroupId).equals(ledTerms(node.report, transferGroupId));
        if (!isResponsive(nodeId)) {
            node.settledAtMs = Long.MIN_VALUE; // The outage explains any transfer to this node that has failed.
        }
        if (!isUnchanged) {
            unsettle(nodeId, 1);
        }
        node.report = report;
        node.reportedAtMs = nowMs;
        node.heardAtMs = nowMs;
        for (LedGroup group : report.ledGroups()) {
            group.responsiveIds().stream().filter(nodes::containsKey).forEach(id -> nodes.get(id).heardAtMs = nowMs);
        }
    }

    private static Map<Integer, Long> ledTerms(PlacementReport report, int ignoredGroupId) {
        Map<Integer, Long> terms = new TreeMap<>();
        report.ledGroups().forEach(group -> terms.put(group.groupId(), group.term()));
        terms.remove(ignoredGroupId);
        return terms;
    }

    /** Makes a node count as unsettled for a multiple of the usual time. */
    void unsettle(int nodeId, int factor) {
        History node = nodes.get(nodeId);
        if (node != null) {
            node.settledAtMs = Math.max(node.settledAtMs, nowMs + intervalMs * SETTLE_INTERVALS * factor);
        }
    }

    /** Returns the node's report, or null unless it is current. */
    @Nullable
    PlacementReport currentReport(int nodeId) {
        return isResponsive(nodeId) ? nodes.get(nodeId).report : null;
    }

    boolean isResponsive(int nodeId) {
        History node = nodes.get(nodeId);
        return node != null && node.report != null && nowMs - node.reportedAtMs <= intervalMs * RESPONSIVE_INTERVALS;
    }

    /** Returns whether a node has been responsive for a while, and its leaderships have changed only as ordered. */
    boolean isSettled(int nodeId) {
        return isResponsive(nodeId) && nowMs >= nodes.get(nodeId).settledAtMs;
    }

    /** Returns for how long a node has been silent, or 0 if a group lists it although it has not been added. */
    long silenceMs(int nodeId) {
        return nodes.containsKey(nodeId) ? nowMs - nodes.get(nodeId).heardAtMs : 0;
    }

    /** Returns the leader with the highest term for each group that a responsive node leads, by group id. */
    Map<Integer, Leader> leaders() {
        Map<Integer, Leader> leaders = new TreeMap<>();
        nodes.forEach((nodeId, node) -> {
            for (LedGroup group : isResponsive(nodeId) ? node.report.ledGroups() : List.<LedGroup>of()) {
                Leader other = leaders.get(group.groupId());
                if (other == null || other.group().term() < group.term()) {
                    leaders.put(group.groupId(), new Leader(nodeId, group));
                }
            }
        });
        return leaders;
    }
}
