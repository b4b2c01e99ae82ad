package kvctl.client;

import kvctl.protocol.LatencyEstimate;
import org.jspecify.annotations.Nullable;

/**
 * The client's flow control. It limits the number of calls in flight, and the bytes of large writes that a node has not
 * answered yet. Further calls wait in the client, where they have certainly had no effect if their time runs out. It is
 * confined to the transport's event loop.
 */
final class FlowController {
    /** Large writes wait in the client while this many bytes of them are unanswered. */
    private static final int LARGE_WRITE_WINDOW_BYTES = 6 << 20;

    private final int maxInFlight;

    /** The number of admitted calls that count towards the limit. */
    private int inFlight;

    FlowController(int maxInFlight) {
        this.maxInFlight = maxInFlight;
    }

    boolean hasCapacity() {
        return inFlight < maxInFlight;
    }

    /** Returns whether a call may start, and if so counts it until it is released. */
    boolean tryAdmit(Call call) {
        boolean isAdmitted = isExempt(call) || hasCapacity();
        inFlight += isAdmitted && !isExempt(call) ? 1 : 0;
        return isAdmitted;
    }

    void release(Call call) {
        inFlight -= isExempt(call) ? 0 : 1;
    }

    private static boolean isExempt(Call call) {
        return call.internal || call.isUrgent;
    }

    /**
     * Returns whether another large write may be sent. A large write that is queued in the socket would delay small
     * requests.
     */
    static boolean hasCapacityForLargeWrite(NodeQueue queue) {
        return queue.pendingLargeBytes < LARGE_WRITE_WINDOW_BYTES;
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
            return call.awaitedQueue.node;
        }
        if (call.largeBytes == 0 || call.state != Call.State.SENT || call.pendingAttempts.isEmpty()) {
            return null;
        }
        Call.Attempt latest = call.pendingAttempts.getLast();
        return latest.groupId == call.groupId ? latest.node : null;
    }
}
