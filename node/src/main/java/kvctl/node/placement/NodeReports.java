package kvctl.node.placement;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import kvctl.node.control.ControlMessage.DetailedReport;
import kvctl.node.control.ControlMessage.LearnerProgress;
import kvctl.node.control.ControlMessage.LedGroup;
import kvctl.node.control.ControlMessage.Links;
import kvctl.node.control.ControlMessage.PlacementReport;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/** The latest report of each node, and what follows from the reports: which nodes are silent, settled or linked. */
final class NodeReports {
    /** The number of poll intervals for which a report counts as current. */
    private static final int RESPONSIVE_INTERVALS = 3;

    /** The number of poll intervals after which the response to a poll is too old to act on. */
    private static final int MAX_DELAY_INTERVALS = 5;

    /** The number of poll intervals after a start, an outage or an election for which a node is left alone. */
    static final int SETTLE_INTERVALS = 10;

    /** A group's leader, and its report on that group. */
    record Leader(int nodeId, LedGroup group) {}

    private static final class History {
        @Nullable
        DetailedReport details;

        long reportedAtMs;

        /** The last time at which the node reported, or another node reported a response from it. */
        long heardAtMs;

        long settledAtMs;
    }

    private final long intervalMs;
    private final NodeBackoff backoff;
    private final Map<Integer, History> nodes = new TreeMap<>();
    private long nowMs;

    NodeReports(long intervalMs, NodeBackoff backoff) {
        this.intervalMs = intervalMs;
        this.backoff = backoff;
    }

    /** Advances the time, and starts or stops tracking the nodes that were added or removed. */
    void update(ShardMap map, long newNowMs) {
        nowMs = newNowMs;
        Set<Integer> memberIds = new TreeSet<>();
        for (ShardMap.Node node : map.nodes()) {
            memberIds.add(node.nodeId());
            if (nodes.putIfAbsent(node.nodeId(), new History()) == null) {
                markHeard(node.nodeId());
            }
        }
        nodes.keySet().retainAll(memberIds);
        backoff.update(memberIds, nowMs);
    }

    /**
     * Records a report unless it is outdated.
     *
     * @param transferGroupId the group whose leader is expected to change, or -1
     */
    void record(int nodeId, DetailedReport details, int transferGroupId, long newNowMs) {
        nowMs = newNowMs;
        markHeard(nodeId);
        History node = nodes.get(nodeId);
        PlacementReport report = details.report();
        PlacementReport last = currentReport(nodeId);
        // A poll time in the future is from the clock of this node's previous process.
        if (node == null
                || report.pollMs() > nowMs
                || nowMs - report.pollMs() > MAX_DELAY_INTERVALS * intervalMs
                || last != null && report.pollMs() <= last.pollMs()) {
            return;
        }
        if (node.details == null) {
            backoff.inherit(details.replacedAttempts());
        }
        Set<List<Long>> terms = ledTerms(report, transferGroupId);
        // A stall that is too short to miss several polls still shows as a lost leadership.
        boolean hasFailed = last == null
                || report.uptimeMs() < last.uptimeMs()
                || !terms.containsAll(ledTerms(last, transferGroupId));
        if (hasFailed) {
            backoff.recordFailure(nodeId, nowMs);
        }
        if (hasFailed || !terms.equals(ledTerms(last, transferGroupId))) {
            node.settledAtMs = nowMs + SETTLE_INTERVALS * intervalMs;
        }
        node.details = details;
        node.reportedAtMs = nowMs;
        // A leader's list of responsive followers is no evidence, because it begins with all of them.
        details.links().heardIds().forEach(this::markHeard);
    }

    /** Returns the id and the term of each group that the node leads. */
    private static Set<List<Long>> ledTerms(PlacementReport report, int ignoredGroupId) {
        return report.ledGroups().stream()
                .filter(group -> group.groupId() != ignoredGroupId)
                .map(group -> List.of((long) group.groupId(), group.term()))
                .collect(Collectors.toSet());
    }

    private void markHeard(int nodeId) {
        if (nodes.containsKey(nodeId)) {
            nodes.get(nodeId).heardAtMs = nowMs;
        }
    }

    /** Returns the node's report, or null unless it is current. */
    @Nullable
    PlacementReport currentReport(int nodeId) {
        return isResponsive(nodeId) ? nodes.get(nodeId).details.report() : null;
    }

    boolean isResponsive(int nodeId) {
        History node = nodes.get(nodeId);
        return node != null && node.details != null && nowMs - node.reportedAtMs <= intervalMs * RESPONSIVE_INTERVALS;
    }

    /** Returns whether a node has been responsive for a while, and its leaderships have changed only as ordered. */
    boolean isSettled(int nodeId) {
        return isResponsive(nodeId) && nowMs >= nodes.get(nodeId).settledAtMs;
    }

    /** Returns whether a node's last failure is long enough ago for it to get leaderships. */
    boolean isEligible(int nodeId) {
        return isResponsive(nodeId) && backoff.isEligible(nodeId, nowMs);
    }

    boolean hasRecovered(int nodeId) {
        return backoff.hasRecovered(nodeId, nowMs);
    }

    /** Returns whether no node has heard from this one recently. */
    boolean isSilent(int nodeId) {
        return silenceMs(nodeId) > intervalMs * RESPONSIVE_INTERVALS;
    }

    /** Returns for how long a node has been silent, or 0 if a group lists it although it has not been added. */
    long silenceMs(int nodeId) {
        return nodes.containsKey(nodeId) ? nowMs - nodes.get(nodeId).heardAtMs : 0;
    }

    long spareBytes(int nodeId) {
        return isResponsive(nodeId) ? currentReport(nodeId).spareBytes() : 0;
    }

    boolean isEmptied(int nodeId) {
        return isResponsive(nodeId) && nodes.get(nodeId).details.isEmptied();
    }

    /** Returns the progress of a group's learner, or null if the leader has no learner on that node. */
    @Nullable
    LearnerProgress progressOf(Leader leader, int nodeId) {
        return nodes.get(leader.nodeId()).details.learners().stream()
                .filter(learner -> learner.groupId() == leader.group().groupId() && learner.nodeId() == nodeId)
                .findFirst()
                .orElse(null);
    }

    /** Returns the leader with the highest term for each group that a responsive node leads, by group id. */
    Map<Integer, Leader> leaders(ShardMap map) {
        Map<Integer, Leader> leaders = new TreeMap<>();
        for (int nodeId : nodes.keySet()) {
            for (LedGroup group : isResponsive(nodeId) ? currentReport(nodeId).ledGroups() : List.<LedGroup>of()) {
                Leader other = leaders.get(group.groupId());
                if (other == null || other.group().term() < group.term()) {
                    leaders.put(group.groupId(), new Leader(nodeId, group));
                }
            }
        }
        leaders.keySet().removeIf(groupId -> map.group(groupId) == null);
        return leaders;
    }

    // --- Links ---

    private Links linksOf(int nodeId) {
        return isResponsive(nodeId) ? nodes.get(nodeId).details.links() : Links.UNMEASURED;
    }

    boolean hasMeasuredLinks(int nodeId) {
        return linksOf(nodeId).isMeasured();
    }

    /** Returns whether a node has measured that its link to another one works reliably in both directions. */
    boolean isLinked(int nodeId, int peerId) {
        return linksOf(nodeId).reliableIds().contains(peerId);
    }

    /** Returns a node that can relay between two nodes whose own link does not work, or 0. */
    int findRelay(int fromId, int toId) {
        return fromId == toId || isLinked(fromId, toId)
                ? 0
                : linksOf(fromId).reliableIds().stream()
                        .filter(id -> isLinked(id, toId))
                        .findFirst()
                        .orElse(0);
    }

    /**
     * Returns a node that the leader reaches better than its successor would, or 0. Nodes outside the group count too,
     * because they forward the requests of HTTP and Redis clients to the leader.
     */
    int findLostPeer(int leaderId, int successorId) {
        Set<Integer> lostIds = new TreeSet<>(linksOf(leaderId).heardIds());
        linksOf(successorId).heardIds().forEach(lostIds::remove);
        lostIds.addAll(linksOf(leaderId).reliableIds());
        linksOf(successorId).reliableIds().forEach(lostIds::remove);
        lostIds.remove(successorId);
        return lostIds.isEmpty() ? 0 : lostIds.iterator().next();
    }

    /** Returns the followers that could take over a group at once, and leave it at least as available as it is. */
    List<Integer> findSuccessors(Leader leader, List<Integer> candidateIds) {
        return candidateIds.stream()
                .filter(id -> isSettled(id) && isEligible(id))
                .filter(id -> currentReport(id)
                        .readyGroupIds()
                        .contains(leader.group().groupId()))
                .filter(id -> hasMeasuredLinks(leader.nodeId()) && hasMeasuredLinks(id))
                .filter(id -> findLostPeer(leader.nodeId(), id) == 0)
                .filter(id -> isLinked(id, leader.nodeId())
                        || linksOf(leader.nodeId()).reliableIds().isEmpty())
                .toList();
    }
}
