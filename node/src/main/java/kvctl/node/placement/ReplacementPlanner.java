package kvctl.node.placement;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.IntPredicate;
import java.util.stream.Stream;
import kvctl.node.control.ControlMessage.LedGroup;
import kvctl.node.controller.DesiredMembership;
import kvctl.node.placement.CopyTracker.Copy;
import kvctl.node.placement.LeaderPlanner.Transfer;
import kvctl.node.placement.NodeReports.Leader;
import kvctl.node.topology.FailureDomains;
import kvctl.protocol.PlacementTask;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Decides, for each group on its own, how to replace a replica on a node that has been silent for too long, and when to
 * undo a copy that makes no progress. A group keeps its size and its spread over the failure domains, so a replica for
 * which no node qualifies stays where it is. An instance serves for one round of decisions.
 */
final class ReplacementPlanner {
    /** Replacement waits while more than one in this many nodes is silent, because that suggests a partition. */
    private static final int MAX_SILENT_DIVISOR = 3;

    /** A replica takes up to this many times the size of its rows, with its log and its garbage. */
    private static final int STORAGE_OVERHEAD_FACTOR = 2;

    /** The next step of a repair. */
    sealed interface Step {}

    /** Gives a group the listed nodes, among which the target replaces another node. */
    record Replace(List<Integer> nodeIds, int replacedId, int targetId) implements Step {}

    /** Returns a group to its present voters, because the copy to the target makes no progress. */
    record Undo(List<Integer> nodeIds, int targetId) implements Step {}

    /** Moves the leadership to a follower that, unlike the leader, reaches a suitable node. */
    record HandOver(Transfer transfer) implements Step {}

    /** The state of a group's repair, and its next step unless it must wait. */
    record Decision(PlacementTask task, @Nullable Step step) {}

    /** A condition for the target of a replacement, and the reason for waiting if no node meets it. */
    private record Requirement(IntPredicate isMetBy, String reason) {}

    private final ShardMap map;
    private final NodeReports reports;
    private final CopyTracker copies;
    private final long replaceAfterMs;
    private final Map<Integer, Integer> replicaCounts = new TreeMap<>();

    /** The nodes whose last replicas are moving away, as before their removal. */
    private final Set<Integer> drainingIds = new TreeSet<>();

    /** Creates a planner. If {@code replaceAfterMs} is 0, it only describes the copies that users have started. */
    ReplacementPlanner(
            ShardMap map, DesiredMembership membership, NodeReports reports, CopyTracker copies, long replaceAfterMs) {
        this.map = map;
        this.reports = reports;
        this.copies = copies;
        this.replaceAfterMs = replaceAfterMs == 0 ? Long.MAX_VALUE : replaceAfterMs;
        for (ShardMap.Group group : map.groups()) {
            group.nodeIds().forEach(id -> replicaCounts.merge(id, 1, Integer::sum));
            membership.assignmentOf(group).outgoing().forEach(member -> drainingIds.add(member.nodeId()));
        }
        drainingIds.removeAll(replicaCounts.keySet());
    }

    /** Returns the decision for a group, or null if the group needs nothing. */
    @Nullable
    Decision decide(ShardMap.Group group, @Nullable Leader leader) {
        Copy copy = copies.findSlowest(group.groupId());
        if (copy != null) {
            return superviseCopy(group, leader, copy);
        }
        return group.nodeIds().stream()
                .filter(id -> replaceAfterMs != Long.MAX_VALUE && reports.isSilent(id))
                .map(id -> isLost(id)
                        ? replace(group, id, leader)
                        : waitToReplace(group, id, "replace_after has not passed", false, null))
                .min(Comparator.comparing((Decision each) -> each.step() == null)
                        .thenComparing(each -> !each.task().isOverdue()))
                .orElse(null);
    }

    private List<Integer> allNodeIds() {
        return map.nodes().stream().map(ShardMap.Node::nodeId).toList();
    }

    private boolean isLost(int nodeId) {
        return reports.isSilent(nodeId) && reports.silenceMs(nodeId) >= replaceAfterMs;
    }

    private Decision superviseCopy(ShardMap.Group group, Leader leader, Copy copy) {
        String target = map.nodeName(copy.targetId);
        if (!copy.isStalled()) {
            return new Decision(
                    new PlacementTask(
                            group.groupId(),
                            "copying a replica to " + target,
                            "",
                            copy.ageMs(),
                            copy.isUnprovenRetry()),
                    null);
        }
        List<Integer> voterIds = leader.group().voterIds();
        // A group that has all its voters is in no hurry, so a user's move may outlast a reboot of its target.
        boolean isDue = copy.idleMs() >= copy.deadlineMs()
                && (copy.idleMs() >= replaceAfterMs || voterIds.stream().anyMatch(this::isLost));
        // A replica that enlarges its group, or that follows one on a lost disk, has no predecessor to return to.
        boolean canUndo =
                voterIds.size() >= group.nodeIds().size() && allNodeIds().containsAll(voterIds);
        Step step = isLost(copy.targetId) || isDue && !canUndo
                ? replace(group, copy.targetId, leader).step()
                : null;
        if (step == null && isDue && canUndo) {
            step = new Undo(voterIds, copy.targetId);
        }
        String reason = reports.isResponsive(copy.targetId) && reports.spareBytes(copy.targetId) == 0
                ? target + " is short of space"
                : leader.group().responsiveIds().contains(copy.targetId)
                        ? "the copy makes no progress"
                        : map.nodeName(leader.nodeId()) + " gets no response from that replica";
        return new Decision(
                new PlacementTask(
                        group.groupId(), "waiting to copy a replica to " + target, reason, copy.idleMs(), true),
                step);
    }

    /** Returns the reason why no replica may move, or null if there is none. */
    private @Nullable String findGeneralObstacle() {
        // A silent node without replicas does not count, because it may have been replaced long ago.
        long silent = replicaCounts.keySet().stream().filter(reports::isSilent).count();
        long responsive = map.nodes().stream()
                .filter(node -> !reports.isSilent(node.nodeId()))
                .count();
        if (silent * MAX_SILENT_DIVISOR > silent + responsive) {
            return silent + " of " + (silent + responsive) + " nodes are silent, which could be a partition";
        }
        return null;
    }

    private Decision replace(ShardMap.Group group, int replacedId, @Nullable Leader leader) {
        String obstacle = findGeneralObstacle();
        if (obstacle != null || leader == null) {
            return waitToReplace(group, replacedId, obstacle == null ? "there is no leader" : obstacle, true, null);
        }
        FailureDomains domains = FailureDomains.of(map.nodes());
        List<Integer> nodeIds = allNodeIds();
        for (Requirement requirement : List.of(
                new Requirement(
                        id -> !group.nodeIds().contains(id) && reports.isResponsive(id) && !drainingIds.contains(id),
                        "no other node is available"),
                new Requirement(
                        id -> domains.keepsSpread(group.nodeIds(), replacedId, id),
                        "no node in a suitable failure domain is available"),
                new Requirement(id -> hasSpace(id, leader.group()), "no suitable node has enough space"),
                new Requirement(
                        reports::hasRecovered, "the suitable nodes have just started, failed or have a slow disk"))) {
            nodeIds = filter(nodeIds, requirement.isMetBy());
            if (nodeIds.isEmpty()) {
                return waitToReplace(group, replacedId, requirement.reason(), true, null);
            }
        }
        List<Integer> linkedIds = filter(nodeIds, id -> reports.isLinked(leader.nodeId(), id));
        if (linkedIds.isEmpty()) {
            return reports.hasMeasuredLinks(leader.nodeId())
                    ? waitToReplace(
                            group,
                            replacedId,
                            map.nodeName(leader.nodeId()) + " reaches no suitable node",
                            true,
                            planHandover(leader, nodeIds))
                    : waitToReplace(group, replacedId, "the links are being measured", false, null);
        }
        return waitToReplace(group, replacedId, "", false, chooseTarget(group, replacedId, linkedIds, domains));
    }

    /** Chooses among the suitable nodes. Returns null while the best ones are receiving other copies. */
    private @Nullable Replace chooseTarget(
            ShardMap.Group group, int replacedId, List<Integer> suitableIds, FailureDomains domains) {
        List<Integer> memberIds = new ArrayList<>(filter(group.nodeIds(), id -> id != replacedId));
        List<Integer> bestIds = prefer(
                prefer(prefer(suitableIds, id -> !reports.isEmptied(id)), reports::isEligible),
                id -> memberIds.stream().allMatch(member -> reports.isSilent(member) || reports.isLinked(member, id)));
        Map<Integer, Integer> candidates = new TreeMap<>();
        bestIds.forEach(id -> candidates.put(id, replicaCounts.getOrDefault(id, 0)));
        copies.busyTargetIds().forEach(candidates::remove);
        int targetId = domains.chooseNode(memberIds, candidates);
        memberIds.add(targetId);
        return targetId == 0 ? null : new Replace(memberIds, replacedId, targetId);
    }

    private @Nullable HandOver planHandover(Leader leader, List<Integer> targetIds) {
        // A repair is not optional, so it may also choose a voter that balancing would avoid.
        List<Integer> voterIds =
                filter(leader.group().voterIds(), leader.group().responsiveIds()::contains);
        List<Integer> candidateIds = Stream.concat(leader.group().candidateIds().stream(), voterIds.stream())
                .toList();
        return reports.findSuccessors(leader, candidateIds).stream()
                .filter(id -> !leader.group().isPinned()
                        && targetIds.stream().anyMatch(target -> reports.isLinked(id, target)))
                .map(id -> new HandOver(new Transfer(leader.group().groupId(), leader.nodeId(), id)))
                .findFirst()
                .orElse(null);
    }

    private boolean hasSpace(int nodeId, LedGroup group) {
        long bytes = group.bytes() + copies.reservedBytes(nodeId, group.groupId());
        return reports.spareBytes(nodeId) > STORAGE_OVERHEAD_FACTOR * bytes;
    }

    private Decision waitToReplace(
            ShardMap.Group group, int nodeId, String reason, boolean isOverdue, @Nullable Step step) {
        String activity = "waiting to replace " + map.nodeName(nodeId);
        return new Decision(
                new PlacementTask(group.groupId(), activity, reason, reports.silenceMs(nodeId), isOverdue), step);
    }

    private static List<Integer> prefer(List<Integer> nodeIds, IntPredicate isPreferred) {
        List<Integer> preferred = filter(nodeIds, isPreferred);
        return preferred.isEmpty() ? nodeIds : preferred;
    }

    private static List<Integer> filter(List<Integer> nodeIds, IntPredicate predicate) {
        return nodeIds.stream().filter(predicate::test).toList();
    }
}
