package kvctl.node.placement;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import kvctl.node.control.ControlMessage.LedGroup;
import kvctl.node.topology.FailureDomains;
import kvctl.protocol.Change;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the next replica to move away from a node that has been silent for too long. A group keeps its size and its
 * spread over the failure domains, so a replica for which no node qualifies stays where it is.
 */
final class ReplacementPlanner {
    /** Replacement waits while more than one in this many nodes is silent, because that suggests a partition. */
    private static final int MAX_SILENT_DIVISOR = 3;

    /** A replica takes up to this many times the size of its keys and values, with its log and its garbage. */
    private static final int STORAGE_OVERHEAD_FACTOR = 2;

    /**
     * The response to the silent nodes.
     *
     * @param change the change to propose, or null if there is none at present
     * @param reason the reason for the change or for waiting, which is empty if there is nothing to report
     */
    record Decision(@Nullable Change change, String reason) {
        static final Decision NOTHING = new Decision(null, "");
    }

    private final ShardMap map;
    private final NodeReports reports;
    private final IntPredicate isSlow;
    private final Map<Integer, Integer> replicaCounts = new TreeMap<>();

    ReplacementPlanner(ShardMap map, NodeReports reports, IntPredicate isSlow) {
        this.map = map;
        this.reports = reports;
        this.isSlow = isSlow;
        map.groups().forEach(group -> group.nodeIds().forEach(id -> replicaCounts.merge(id, 1, Integer::sum)));
    }

    Decision decide(long replaceAfterMs) {
        List<Integer> overdueIds = replicaCounts.keySet().stream()
                .filter(id -> reports.silenceMs(id) >= replaceAfterMs && !reports.isResponsive(id))
                .toList();
        if (overdueIds.isEmpty()) {
            return Decision.NOTHING;
        }
        // A silent node without replicas does not count, because it may have been replaced long ago.
        long silent = replicaCounts.keySet().stream()
                .filter(id -> !reports.isResponsive(id))
                .count();
        long responsive = map.nodes().stream()
                .filter(node -> reports.isResponsive(node.nodeId()))
                .count();
        if (silent * MAX_SILENT_DIVISOR > silent + responsive) {
            return new Decision(
                    null,
                    "no replica is replaced while " + silent + " of " + (silent + responsive) + " nodes are silent");
        }
        Map<Integer, NodeReports.Leader> leaders = reports.leaders();
        Decision waiting = null;
        for (ShardMap.Group group : map.groups()) {
            for (int nodeId :
                    group.nodeIds().stream().filter(overdueIds::contains).toList()) {
                Decision decision = replace(group, nodeId, leaders.get(group.groupId()));
                if (decision.change() != null) {
                    return decision;
                }
                waiting = waiting == null ? decision : waiting;
            }
        }
        return waiting;
    }

    private Decision replace(ShardMap.Group group, int silentId, NodeReports.@Nullable Leader leader) {
        String subject = "the replica of " + group.name() + " on silent node " + map.nodeName(silentId);
        if (leader == null) {
            return new Decision(null, subject + " stays, because the group has no leader");
        }
        FailureDomains domains = FailureDomains.of(map.nodes());
        Map<Integer, Integer> candidates = new TreeMap<>();
        for (ShardMap.Node node : map.nodes()) {
            int id = node.nodeId();
            if (canTakeReplica(id, leader.group()) && domains.keepsSpread(group.nodeIds(), silentId, id)) {
                candidates.put(id, replicaCounts.getOrDefault(id, 0));
            }
        }
        List<Integer> memberIds = new ArrayList<>(group.nodeIds());
        memberIds.remove((Integer) silentId);
        int targetId = domains.chooseNode(memberIds, candidates);
        if (targetId == 0) {
            return new Decision(
                    null,
                    subject + " stays, because no node in a suitable failure domain is ready and has enough space");
        }
        memberIds.add(targetId);
        return new Decision(
                new Change.Place(List.of(new Change.Placed(group.name(), memberIds))),
                subject + " moves to " + map.nodeName(targetId));
    }

    private boolean canTakeReplica(int nodeId, LedGroup group) {
        return reports.isSettled(nodeId)
                && !isSlow.test(nodeId)
                && reports.currentReport(nodeId).spareBytes() > STORAGE_OVERHEAD_FACTOR * group.bytes();
    }
}
