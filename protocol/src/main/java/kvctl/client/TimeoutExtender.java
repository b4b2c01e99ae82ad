package kvctl.client;

import static kvctl.client.StarvationMonitor.MAX_SLOWDOWN;

import java.util.ArrayList;
import java.util.List;
import kvctl.client.Call.State;
import kvctl.protocol.ShardMap;

/**
 * Moves the deadlines of calls whose nodes are starved of CPU time, so that a slow node is not mistaken for an absent
 * one. A request on keys is extended only until the client has first connected, and then has its normal timeout. This
 * class is confined to the transport's event loop.
 */
final class TimeoutExtender {
    private static final long MAX_CHECK_INTERVAL_MS = 250;

    private final StarvationMonitor monitor;
    private final CallDispatcher dispatcher;
    private final List<Budget> budgets = new ArrayList<>();

    /** The part of a call's timeout that it has not used yet. */
    private static final class Budget {
        final Call call;
        final long intervalMs;
        long remainingMs;
        long checkedMs;
        boolean isExtensionReported;

        Budget(Call call) {
            this.call = call;
            this.intervalMs = Math.max(1, Math.min(MAX_CHECK_INTERVAL_MS, call.timeoutMs / 2));
            this.remainingMs = call.timeoutMs;
            this.checkedMs = call.startedMs;
        }
    }

    TimeoutExtender(StarvationMonitor monitor, CallDispatcher dispatcher) {
        this.monitor = monitor;
        this.dispatcher = dispatcher;
    }

    /** Returns the task that submits a call, and tracks it if it may be extended. May be called from any thread. */
    Runnable submitTask(Call call) {
        boolean mayBeExtended =
                (!isOnKeys(call) || dispatcher.shardMap() == null) && call.timeoutMs < monitor.maxRequestMs();
        return mayBeExtended ? () -> submitAndTrack(call) : call;
    }

    private void submitAndTrack(Call call) {
        call.run();
        Budget budget = new Budget(call);
        budgets.add(budget);
        dispatcher.scheduler.checkNoLaterThan(budget.checkedMs + budget.intervalMs);
    }

    private static boolean isOnKeys(Call call) {
        return call.key != null || call.pinnedShardId >= 0 || call.isRead || call.isWrite;
    }

    /** Updates the deadlines, and only then has the dispatcher check them, because the timer itself may be late. */
    void onTimer() {
        budgets.removeIf(budget -> budget.call.state == State.DONE);
        for (Budget budget : List.copyOf(budgets)) {
            if (dispatcher.transport.nowMs() >= budget.checkedMs + budget.intervalMs) {
                update(budget);
            }
            dispatcher.scheduler.checkNoLaterThan(budget.checkedMs + budget.intervalMs);
        }
        dispatcher.onTimer();
    }

    private void update(Budget budget) {
        Call call = budget.call;
        boolean isLastUpdate = isOnKeys(call) && dispatcher.shardMap() != null;
        List<String> nodes = findAwaitedNodes(call);
        boolean isStarved = !isLastUpdate && monitor.isStarved(nodes, nodes.size() / 2 + 1);
        long nowMs = dispatcher.transport.nowMs();
        boolean isLate = nowMs > budget.checkedMs + 2 * budget.intervalMs;
        // The time by which this check is late is the client's own delay, and does not count.
        budget.remainingMs -= isStarved ? Math.max(1, budget.intervalMs / MAX_SLOWDOWN) : budget.intervalMs;
        budget.checkedMs = nowMs;

        // An attempt tells the node its deadline, so the deadline must allow for the starvation to continue.
        long leftMs = budget.remainingMs * (isStarved && !isOnKeys(call) ? MAX_SLOWDOWN : 1);
        long maxMs = Math.max(call.timeoutMs, Math.min(monitor.maxRequestMs(), call.timeoutMs * MAX_SLOWDOWN));
        call.moveDeadline(Math.min(nowMs + leftMs, call.startedMs + maxMs));
        if (isStarved || isLate) {
            call.isExtended = true;
            dispatcher.connections.extendHandshakes(nowMs + budget.remainingMs);
        }
        if (isLastUpdate) {
            budgets.remove(budget);
        } else if (isStarved && nowMs >= call.startedMs + call.timeoutMs && !budget.isExtensionReported) {
            budget.isExtensionReported = true;
            monitor.onTimeoutExtended(nodes);
        }
    }

    /** Returns the nodes of which a call needs a majority, or an empty list if any node can respond. */
    private List<String> findAwaitedNodes(Call call) {
        ShardMap map = dispatcher.shardMap();
        if (map == null) {
            return List.of();
        } else if (call.pinnedNodeId != 0) {
            return List.of(map.nodeName(call.pinnedNodeId));
        }
        ShardMap.Group group = map.group(call.pinnedGroupId);
        return group == null
                ? List.of()
                : group.nodeIds().stream().map(map::nodeName).toList();
    }
}
