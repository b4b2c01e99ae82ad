package kvctl.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import kvctl.protocol.LatencyEstimate;
import org.jspecify.annotations.Nullable;

/**
 * The client's flow control. It limits the number of calls in flight, and the bytes of large writes that a node has not
 * answered yet. Further calls wait in the client, where they have certainly had no effect if their time runs out. It is
 * confined to the transport's event loop.
 */
final class FlowController {
    private final CallDispatcher dispatcher;
    private final Transport transport;
    private final ClientConfig config;
    private final ConnectionManager connections;
    private final List<Call> active = new ArrayList<>();
    private final ArrayDeque<Call> queued = new ArrayDeque<>();

    /** The number of active calls that do not count towards the limit. */
    private int exemptCallCount;

    private boolean admitting;
    private boolean isSendingLargeWrites;

    FlowController(CallDispatcher dispatcher, Transport transport, ClientConfig config, ConnectionManager connections) {
        this.dispatcher = dispatcher;
        this.transport = transport;
        this.config = config;
        this.connections = connections;
    }

    /** Starts a call, or queues it if too many are in flight. */
    void admit(Call call) {
        if (isExempt(call) || hasCapacity()) {
            activate(call);
        } else {
            queued.add(call);
            dispatcher.scheduleTimerNoLaterThan(call.deadlineMs);
        }
    }

    private static boolean isExempt(Call call) {
        return call.internal || call.isUrgent;
    }

    private boolean hasCapacity() {
        return active.size() - exemptCallCount < config.maxInFlight();
    }

    private void activate(Call call) {
        call.activeIndex = active.size();
        active.add(call);
        exemptCallCount += isExempt(call) ? 1 : 0;
        dispatcher.route(call);
    }

    /** Removes a finished call from the active ones, if it had been started. */
    void release(Call call) {
        if (call.activeIndex < 0) {
            return;
        }
        exemptCallCount -= isExempt(call) ? 1 : 0;
        Call last = active.remove(active.size() - 1);
        if (last != call) {
            active.set(call.activeIndex, last);
            last.activeIndex = call.activeIndex;
        }
    }

    /** Returns a copy of the list of calls that have been started and have not finished. */
    List<Call> activeCalls() {
        return List.copyOf(active);
    }

    boolean hasActiveCalls() {
        return !active.isEmpty();
    }

    /** Empties the queue, and returns the active calls followed by those that were queued. */
    List<Call> takeUnfinishedCalls() {
        List<Call> unfinished = new ArrayList<>(active);
        unfinished.addAll(queued);
        queued.clear();
        return unfinished;
    }

    void failExpiredQueuedCalls(long nowMs) {
        for (Iterator<Call> i = queued.iterator(); i.hasNext(); ) {
            Call call = i.next();
            if (call.deadlineMs <= nowMs) {
                i.remove();
                dispatcher.finishCall(call, null, ClientErrors.queueTimeoutError(call));
            }
        }
    }

    /** Schedules the dispatcher's timer for the next call that must be checked. */
    void scheduleNextCheck() {
        active.forEach(call -> dispatcher.scheduleTimerNoLaterThan(call.nextCheckMs));
        queued.forEach(call -> dispatcher.scheduleTimerNoLaterThan(call.deadlineMs));
    }

    /** Sends a large write, or makes it wait until the node has answered earlier ones. */
    void sendLargeWrite(Call call, NodeLink node, long nowMs) {
        if (node.waitingLargeWrites.isEmpty() && node.hasCapacityForLargeWrite()) {
            transmitLargeWrite(call, node, nowMs);
        } else {
            dispatcher.transitionToWaitState(call, Call.State.AWAITING_CAPACITY, nowMs + config.failoverTimeoutMs());
            node.waitingLargeWrites.add(call);
            call.awaitedLink = node;
        }
    }

    /** Sends the large writes that have waited for a node to answer earlier ones. */
    void sendWaitingLargeWrites(NodeLink node) {
        if (isSendingLargeWrites) {
            return; // Avoid recursion when a write fails immediately; the outer loop continues.
        }
        isSendingLargeWrites = true;
        while (!dispatcher.isClosed() && !node.waitingLargeWrites.isEmpty() && node.hasCapacityForLargeWrite()) {
            Call call = node.waitingLargeWrites.remove();
            call.awaitedLink = null;
            transmitLargeWrite(call, node, transport.nowMs());
        }
        isSendingLargeWrites = false;
    }

    private void transmitLargeWrite(Call call, NodeLink node, long nowMs) {
        if (call.sharedDeadline.isExpiredOrCancelled(nowMs)) {
            dispatcher.finishCall(call, null, ClientErrors.sharedDeadlineError(call));
        } else if (!isTooLateToSend(call, node.largeWriteLatency.latencyMs(), nowMs)) {
            dispatcher.transmit(call, node, nowMs);
        } else if (call.attempts == 0) {
            dispatcher.finishCall(call, null, ClientErrors.overloadError(call, node, nowMs));
        } else {
            dispatcher.finishCall(call, null, ClientErrors.timeoutOrUnavailableError(call, connections, nowMs));
        }
    }

    /**
     * Returns whether a write that has already waited would probably time out at the node. It would then use up
     * the node's time, and leave its caller with an unknown outcome.
     */
    static boolean isTooLateToSend(Call call, long latencyMs, long nowMs) {
        return nowMs - call.startedMs > LatencyEstimate.maxWaitMs(call.deadlineMs - call.startedMs, latencyMs);
    }

    /** Returns the node that a large write is waiting for, or null if the call is in another state. */
    static @Nullable NodeLink findNodeHoldingLargeWrite(Call call) {
        if (call.state == Call.State.AWAITING_CAPACITY) {
            return call.awaitedLink;
        }
        if (call.largeBytes == 0 || call.state != Call.State.SENT || call.pendingAttempts.isEmpty()) {
            return null;
        }
        Call.Attempt latest = call.pendingAttempts.get(call.pendingAttempts.size() - 1);
        return latest.groupId == call.groupId ? latest.node : null;
    }

    void activateQueuedCalls() {
        if (admitting) {
            return; // Avoid recursion when a dequeued call finishes immediately; the outer loop continues.
        }
        admitting = true;
        while (!dispatcher.isClosed() && !queued.isEmpty() && hasCapacity()) {
            activate(queued.poll());
        }
        admitting = false;
    }
}
