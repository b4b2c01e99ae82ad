package kvctl.node.placement;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import kvctl.node.control.ControlMessage;
import kvctl.node.control.ControlMessage.DetailedPoll;
import kvctl.node.control.ControlMessage.DetailedReport;
import kvctl.node.control.ControlMessage.PlacementReport;
import kvctl.node.controller.DesiredMembership;
import kvctl.node.placement.LeaderPlanner.Transfer;
import kvctl.node.placement.NodeReports.Leader;
import kvctl.node.placement.ReplacementPlanner.Decision;
import kvctl.node.topology.FailureDomains;
import kvctl.protocol.Change;
import kvctl.protocol.PlacementTask;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Polls all nodes and starts automatic actions. It replaces the replicas of silent nodes and, unless the cluster is
 * changing, balances the leaders. An instance exists while its node leads the
 * controller, and only that node's event loop uses it.
 */
public final class PlacementManager {
    /** The interval between polls on a real node. All other times in this package are multiples of the interval. */
    public static final int POLL_INTERVAL_MS = 1000;

    /** The two nodes of a pending transfer are polled this many times per interval. */
    private static final int TRANSFER_POLLS_PER_INTERVAL = 10;

    private static final int TRANSFER_TIMEOUT_INTERVALS = 5;

    /** The manager's node. */
    public interface Host {
        int nodeId();

        /** Sends a message to a node, which may be this one. */
        void send(int nodeId, ControlMessage.OfPlacement message);

        /**
         * Proposes a change to the controller, on the condition that the latest configuration has the number. Returns
         * false if an earlier proposal is still pending, or a node could not decode this one.
         */
        boolean propose(Change change, long expectedNumber);

        PlacementLog placementLog();
    }

    private record PendingTransfer(Transfer transfer, long deadlineMs) {}

    private final long intervalMs;
    private final int replaceAfterMs;
    private final Host host;
    private final NodeBackoff backoff;
    private final NodeReports reports;
    private final CopyTracker copies;
    private @Nullable PendingTransfer pending;
    private List<PlacementTask> repairTasks = List.of();
    private @Nullable PlacementTask balancingTask;
    private boolean needsLinks;

    /** The last time at which the leaders were balanced, or a transfer began. */
    private long balancedAtMs;

    private long nextPollMs = Long.MIN_VALUE;
    private long nextTickMs = Long.MIN_VALUE;
    private long nowMs;

    /**
     * Creates the manager for a new leader of the controller.
     *
     * @param replaceAfterMs the setting {@code replace_after}; see {@link kvctl.node.topology.Topology.Service}
     */
    public PlacementManager(long intervalMs, int replaceAfterMs, Host host) {
        this.intervalMs = intervalMs;
        this.replaceAfterMs = replaceAfterMs == Integer.MAX_VALUE ? 0 : replaceAfterMs;
        this.host = host;
        this.backoff = new NodeBackoff(intervalMs);
        this.reports = new NodeReports(intervalMs, backoff);
        this.copies = new CopyTracker(intervalMs);
    }

    /** Returns the time at which {@link #tick} must be called next. */
    public long nextTickMs() {
        return nextTickMs;
    }

    /** Returns what the manager is doing or waiting for. */
    public List<PlacementTask> tasks() {
        List<PlacementTask> tasks = new ArrayList<>(repairTasks);
        if (balancingTask != null) {
            tasks.add(balancingTask);
        }
        return tasks;
    }

    public void onReport(int nodeId, DetailedReport report, long receivedMs) {
        reports.record(nodeId, report, pending == null ? -1 : pending.transfer().groupId(), receivedMs);
    }

    /** Treats a node that is slow like one that has just failed, so that it is given no work. */
    public void onSlowNode(int nodeId, long receivedMs) {
        backoff.recordFailure(nodeId, receivedMs);
    }

    /** Polls the nodes if that is due, and starts the next actions. */
    public void tick(ShardMap map, DesiredMembership membership, long newNowMs) {
        nowMs = newNowMs;
        reports.update(map, nowMs);
        if (nowMs >= nextPollMs) {
            Map<Integer, Leader> leaders = reports.leaders(map);
            nextPollMs = nowMs + intervalMs;
            copies.update(map, membership, reports, nowMs);
            repairGroups(map, membership, leaders);
            Transfer wanted =
                    planBalancing(map, leaders, leader -> leader.group().candidateIds());
            balancedAtMs = wanted == null ? nowMs : balancedAtMs;
            balancingTask = wanted == null ? null : explainWait(map, wanted);
            // The traffic of pings grows with the square of the nodes, so they are sent only if a decision is near.
            needsLinks = wanted != null || !repairTasks.isEmpty() || mayNeedRelay(map);
            map.nodes().forEach(node -> poll(node.nodeId()));
        }
        if (pending != null) {
            checkPendingTransfer(map);
        }
        if (pending == null && !isChanging(map)) {
            startNextTransfer(map, reports.leaders(map));
        }
        nextTickMs =
                pending == null ? nextPollMs : Math.min(nextPollMs, nowMs + intervalMs / TRANSFER_POLLS_PER_INTERVAL);
    }

    /** Returns whether a member whose reports matter may be reachable only through another node. */
    private boolean mayNeedRelay(ShardMap map) {
        return (replaceAfterMs != 0 || !FailureDomains.isOnOneHost(map.nodes()))
                && map.groups().stream()
                        .flatMap(group -> group.nodeIds().stream())
                        .distinct()
                        .anyMatch(id -> !reports.isResponsive(id) || reports.findRelay(host.nodeId(), id) != 0);
    }

    private void poll(int nodeId) {
        ControlMessage.PlacementPoll poll = new ControlMessage.PlacementPoll(nowMs, List.of(), false);
        send(nodeId, new DetailedPoll(poll, needsLinks, backoff.attempts()));
    }

    private void send(int nodeId, ControlMessage.OfPlacement message) {
        host.send(nodeId, message);
        int relayId = reports.findRelay(host.nodeId(), nodeId);
        if (relayId != 0) {
            host.send(relayId, new ControlMessage.Relayed(host.nodeId(), nodeId, message));
        }
    }

    // --- Replicas ---

    private void repairGroups(ShardMap map, DesiredMembership membership, Map<Integer, Leader> leaders) {
        ReplacementPlanner planner = new ReplacementPlanner(map, membership, reports, copies, replaceAfterMs);
        List<PlacementTask> tasks = new ArrayList<>();
        for (ShardMap.Group group : map.groups()) {
            Decision decision = planner.decide(group, leaders.get(group.groupId()));
            if (decision != null) {
                PlacementTask task = decision.task();
                tasks.add(task);
                boolean isNew = repairTasks.stream()
                        .noneMatch(old ->
                                old.groupId() == task.groupId() && old.reason().equals(task.reason()));
                if (task.isOverdue() && isNew && !task.reason().isEmpty()) {
                    host.placementLog().log(group.name() + " is " + task.activity() + ", because " + task.reason());
                }
                takeStep(map, group, leaders.get(group.groupId()), decision.step());
            }
        }
        repairTasks = tasks;
    }

    private void takeStep(ShardMap map, ShardMap.Group group, Leader leader, ReplacementPlanner.@Nullable Step step) {
        if (step instanceof ReplacementPlanner.Replace replace && place(map, group, replace.nodeIds())) {
            if (copies.findSlowest(group.groupId()) != null) {
                copies.recordUndo(group.groupId());
            }
            copies.track(leader, replace.targetId());
            backoff.recordAction(replace.targetId());
            backoff.recordFailure(replace.replacedId(), nowMs);
            host.placementLog()
                    .log("the replica of " + group.name() + " on " + map.nodeName(replace.replacedId()) + " moves to "
                            + map.nodeName(replace.targetId()));
        } else if (step instanceof ReplacementPlanner.Undo undo && place(map, group, undo.nodeIds())) {
            copies.recordUndo(group.groupId());
            backoff.recordFailure(undo.targetId(), nowMs);
            host.placementLog()
                    .log("the copy of " + group.name() + " to " + map.nodeName(undo.targetId())
                            + " is abandoned, because it makes no progress");
        } else if (step instanceof ReplacementPlanner.HandOver handOver && pending == null) {
            startTransfer(map, leader, handOver.transfer(), "so that a lost replica can be replaced");
        }
    }

    private boolean place(ShardMap map, ShardMap.Group group, List<Integer> nodeIds) {
        return host.propose(new Change.Place(List.of(new Change.Placed(group.name(), nodeIds))), map.number());
    }

    // --- Leaders ---

    private void checkPendingTransfer(ShardMap map) {
        Transfer transfer = pending.transfer();
        if (leads(transfer.toNodeId(), transfer.groupId()) && !leads(transfer.fromNodeId(), transfer.groupId())) {
            pending = null;
        } else if (nowMs >= pending.deadlineMs()) {
            pending = null;
            backoff.recordFailure(transfer.toNodeId(), nowMs);
            host.placementLog()
                    .log(map.nodeName(transfer.toNodeId()) + " has not taken over from "
                            + map.nodeName(transfer.fromNodeId()) + " in time");
        } else {
            poll(transfer.fromNodeId());
            poll(transfer.toNodeId());
        }
    }

    private boolean leads(int nodeId, int groupId) {
        PlacementReport report = reports.currentReport(nodeId);
        return report != null && report.ledGroups().stream().anyMatch(group -> group.groupId() == groupId);
    }

    private void startNextTransfer(ShardMap map, Map<Integer, Leader> leaders) {
        Transfer transfer = planBalancing(
                map,
                leaders,
                leader -> reports.isSettled(leader.nodeId())
                        ? reports.findSuccessors(leader, leader.group().candidateIds())
                        : List.of());
        if (transfer != null) {
            startTransfer(map, leaders.get(transfer.groupId()), transfer, "to balance the leaders");
        }
    }

    private boolean isChanging(ShardMap map) {
        return map.moves() > 0 || !copies.busyTargetIds().isEmpty();
    }

    private void startTransfer(ShardMap map, Leader leader, Transfer transfer, String reason) {
        pending = new PendingTransfer(transfer, nowMs + TRANSFER_TIMEOUT_INTERVALS * intervalMs);
        balancedAtMs = nowMs;
        backoff.recordAction(transfer.toNodeId());
        host.placementLog()
                .logHandover(
                        new PlacementLog.Handover(
                                transfer.groupId(), transfer.fromNodeId(), transfer.toNodeId(), false),
                        map.nodeName(transfer.fromNodeId()) + " hands "
                                + map.group(transfer.groupId()).name() + " over to " + map.nodeName(transfer.toNodeId())
                                + " "
                                + reason);
        send(
                transfer.fromNodeId(),
                new ControlMessage.LeadershipTransferRequest(
                        transfer.groupId(), leader.group().term(), transfer.toNodeId()));
    }

    private static @Nullable Transfer planBalancing(
            ShardMap map, Map<Integer, Leader> leaders, Function<Leader, List<Integer>> successorsOf) {
        if (FailureDomains.isOnOneHost(map.nodes())) {
            return null;
        }
        List<LeaderPlanner.Leadership> leaderships = new ArrayList<>();
        leaders.forEach((groupId, leader) -> {
            if (groupId != ShardMap.CONTROLLER) {
                leaderships.add(new LeaderPlanner.Leadership(
                        groupId, leader.nodeId(), leader.group().isPinned() ? List.of() : successorsOf.apply(leader)));
            }
        });
        return LeaderPlanner.nextTransfer(leaderships);
    }

    /** Says why a transfer that would even out the leaders does not start. Returns null during the usual wait. */
    private @Nullable PlacementTask explainWait(ShardMap map, Transfer wanted) {
        if (nowMs - balancedAtMs < 3 * NodeReports.SETTLE_INTERVALS * intervalMs / 2) {
            return null;
        }
        String target = map.nodeName(wanted.toNodeId());
        int lostId = reports.findLostPeer(wanted.fromNodeId(), wanted.toNodeId());
        String reason = "";
        if (isChanging(map)) {
            reason = "shards or replicas are moving";
        } else if (!reports.isEligible(wanted.toNodeId())) {
            reason = target + " has not been stable for long enough";
        } else if (lostId != 0 && reports.hasMeasuredLinks(wanted.toNodeId())) {
            reason = target + " has no reliable link to " + map.nodeName(lostId);
        }
        return new PlacementTask(
                wanted.groupId(), "waiting to move its leadership to " + target, reason, nowMs - balancedAtMs, false);
    }
}
