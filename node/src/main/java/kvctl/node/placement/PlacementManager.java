package kvctl.node.placement;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import kvctl.node.control.ControlMessage;
import kvctl.node.control.ControlMessage.PlacementReport;
import kvctl.node.controller.DesiredMembership;
import kvctl.node.placement.LeaderPlanner.Transfer;
import kvctl.node.placement.NodeReports.Leader;
import kvctl.node.topology.FailureDomains;
import kvctl.protocol.Change;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Polls all nodes and starts automatic actions, one at a time. It first moves leaders away from slow disks. Unless the
 * cluster is changing, it then replaces the replicas of silent nodes, and finally balances the leaders. An instance
 * exists while its node leads the controller, and only that node's event loop uses it.
 */
public final class PlacementManager {
    /** The interval between polls on a real node. All other times in this package are multiples of the interval. */
    public static final int POLL_INTERVAL_MS = 1000;

    /** The two nodes of a pending transfer are polled this many times per interval. */
    private static final int TRANSFER_POLLS_PER_INTERVAL = 10;

    private static final int TRANSFER_TIMEOUT_INTERVALS = 5;

    /** After a failed transfer, its target is left alone for this many times as long as a node that has started. */
    private static final int FAILED_TRANSFER_BACKOFF = 3;

    /** The effects of the manager's decisions. */
    public interface Actions {
        /** Sends a message to a node, which may be this one. */
        void send(int nodeId, ControlMessage message);

        /** Proposes a change to the controller, on the condition that the latest configuration has the number. */
        void propose(Change change, long expectedNumber);

        void log(String message);
    }

    private record PendingTransfer(Transfer transfer, long deadlineMs) {}

    private final long intervalMs;
    private final int replaceAfterMs;
    private final Actions actions;
    private final NodeReports reports;
    private final SlowDiskDetector disks;
    private @Nullable PendingTransfer pending;
    private String lastReplacementReason = "";
    private long nextPollMs = Long.MIN_VALUE;
    private long nextTickMs = Long.MIN_VALUE;

    /**
     * Creates the manager for a new leader of the controller.
     *
     * @param replaceAfterMs the setting {@code replace_after}; see {@link kvctl.node.topology.Topology.Service}
     * @param slowNodeIds the nodes with a slow disk, according to the previous leader
     */
    public PlacementManager(long intervalMs, int replaceAfterMs, List<Integer> slowNodeIds, Actions actions) {
        this.intervalMs = intervalMs;
        this.replaceAfterMs = replaceAfterMs == Integer.MAX_VALUE ? 0 : replaceAfterMs;
        this.actions = actions;
        this.reports = new NodeReports(intervalMs);
        this.disks = new SlowDiskDetector(slowNodeIds);
    }

    /** Returns the time at which {@link #tick} must be called next. */
    public long nextTickMs() {
        return nextTickMs;
    }

    public void onReport(int nodeId, PlacementReport report, long nowMs) {
        reports.record(nodeId, report, pending == null ? -1 : pending.transfer().groupId(), nowMs);
    }

    /**
     * Polls the nodes if that is due, and starts the next action.
     *
     * @param mayAct false while a node of an older release is connected, because such a node sends no reports
     */
    public void tick(ShardMap map, DesiredMembership membership, boolean mayAct, long nowMs) {
        reports.update(map, nowMs);
        if (nowMs >= nextPollMs) {
            nextPollMs = nowMs + intervalMs;
            disks.update(map, reports, actions::log);
            map.nodes().forEach(node -> poll(node.nodeId(), nowMs));
        }
        if (pending != null) {
            checkPendingTransfer(map, nowMs);
        }
        if (pending == null && mayAct) {
            startNextAction(map, membership, nowMs);
        }
        nextTickMs =
                pending == null ? nextPollMs : Math.min(nextPollMs, nowMs + intervalMs / TRANSFER_POLLS_PER_INTERVAL);
    }

    private void poll(int nodeId, long nowMs) {
        actions.send(nodeId, new ControlMessage.PlacementPoll(nowMs, disks.slowNodeIds(), disks.needsProbes(reports)));
    }

    private void checkPendingTransfer(ShardMap map, long nowMs) {
        Transfer transfer = pending.transfer();
        if (leads(transfer.toNodeId(), transfer.groupId()) && !leads(transfer.fromNodeId(), transfer.groupId())) {
            pending = null;
        } else if (nowMs >= pending.deadlineMs()) {
            pending = null;
            reports.unsettle(transfer.toNodeId(), FAILED_TRANSFER_BACKOFF);
            actions.log(map.nodeName(transfer.toNodeId()) + " has not taken over from "
                    + map.nodeName(transfer.fromNodeId()) + " in time");
        } else {
            poll(transfer.fromNodeId(), nowMs);
            poll(transfer.toNodeId(), nowMs);
        }
    }

    private boolean leads(int nodeId, int groupId) {
        PlacementReport report = reports.currentReport(nodeId);
        return report != null && report.ledGroups().stream().anyMatch(group -> group.groupId() == groupId);
    }

    private void startNextAction(ShardMap map, DesiredMembership membership, long nowMs) {
        Map<Integer, Leader> leaders = reports.leaders();
        leaders.keySet().removeIf(groupId -> map.group(groupId) == null);
        boolean isOnOneHost = FailureDomains.isOnOneHost(map.nodes());
        Transfer transfer = planHandover(leaders, isOnOneHost);
        String reason = "because its disk is slow";
        if (transfer == null && !isChanging(map, membership, leaders) && !replaceReplica(map) && !isOnOneHost) {
            transfer = LeaderPlanner.nextTransfer(toLeaderships(leaders));
            reason = "to balance the leaders";
        }
        if (transfer != null) {
            pending = new PendingTransfer(transfer, nowMs + TRANSFER_TIMEOUT_INTERVALS * intervalMs);
            actions.log(map.nodeName(transfer.fromNodeId()) + " hands "
                    + map.group(transfer.groupId()).name() + " over to " + map.nodeName(transfer.toNodeId()) + " "
                    + reason);
            long term = leaders.get(transfer.groupId()).group().term();
            actions.send(
                    transfer.fromNodeId(),
                    new ControlMessage.LeadershipTransferRequest(transfer.groupId(), term, transfer.toNodeId()));
        }
    }

    /** Returns a transfer away from a slow disk, or null. The controller comes last, because this manager ends then. */
    private @Nullable Transfer planHandover(Map<Integer, Leader> leaders, boolean isOnOneHost) {
        // On one host the leaders stay together, because that takes the least CPU time.
        Comparator<Integer> preference = Comparator.comparing(id ->
                (isOnOneHost ? -1 : 1) * reports.currentReport(id).ledGroups().size());
        Transfer transfer = null;
        for (Leader leader : leaders.values()) {
            int targetId = disks.isSlow(leader.nodeId())
                    ? findCandidates(leader).stream().min(preference).orElse(0)
                    : 0;
            if (targetId != 0 && (transfer == null || transfer.groupId() == ShardMap.CONTROLLER)) {
                transfer = new Transfer(leader.group().groupId(), leader.nodeId(), targetId);
            }
        }
        return transfer;
    }

    /** Returns the followers that could take over a group at once. */
    private List<Integer> findCandidates(Leader leader) {
        return leader.group().candidateIds().stream()
                .filter(id -> reports.isSettled(id) && !disks.isSlow(id))
                .filter(id -> reports.currentReport(id)
                        .readyGroupIds()
                        .contains(leader.group().groupId()))
                .toList();
    }

    private List<LeaderPlanner.Leadership> toLeaderships(Map<Integer, Leader> leaders) {
        List<LeaderPlanner.Leadership> leaderships = new ArrayList<>();
        leaders.forEach((groupId, leader) -> {
            boolean mayMove = !leader.group().isPinned() && reports.isSettled(leader.nodeId());
            if (groupId != ShardMap.CONTROLLER) {
                leaderships.add(new LeaderPlanner.Leadership(
                        groupId, leader.nodeId(), mayMove ? findCandidates(leader) : List.of()));
            }
        });
        return leaderships;
    }

    /**
     * Returns whether shards or replicas are moving. A membership change that cannot progress does not count, because a
     * node that is lost or full would otherwise block all actions, including the one that repairs the group.
     */
    private boolean isChanging(ShardMap map, DesiredMembership membership, Map<Integer, Leader> leaders) {
        return map.moves() > 0
                || map.groups().stream()
                        .filter(group -> !membership.assignmentOf(group).isComplete())
                        .anyMatch(group -> canProgress(group, leaders.get(group.groupId())));
    }

    private boolean canProgress(ShardMap.Group group, @Nullable Leader leader) {
        return leader != null
                && group.nodeIds().stream().filter(reports::isResponsive).count() >= group.majority()
                && group.nodeIds().stream()
                        .filter(id -> !leader.group().voterIds().contains(id))
                        .allMatch(id -> reports.isResponsive(id)
                                && reports.currentReport(id).spareBytes() > 0);
    }

    /** Proposes the next replacement, and returns false if there is none. */
    private boolean replaceReplica(ShardMap map) {
        if (replaceAfterMs == 0) {
            return false;
        }
        ReplacementPlanner.Decision decision =
                new ReplacementPlanner(map, reports, disks::isSlow).decide(replaceAfterMs);
        if (!decision.reason().isEmpty() && !decision.reason().equals(lastReplacementReason)) {
            actions.log(decision.reason());
        }
        lastReplacementReason = decision.reason();
        if (decision.change() != null) {
            actions.propose(decision.change(), map.number());
        }
        return decision.change() != null;
    }
}
