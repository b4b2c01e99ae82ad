package kvctl.client;

import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The calls that wait for one connection, and the attempts that were sent on it. It ends with the connection. */
final class NodeQueue {
    final NodeLink node;
    final Map<Long, Call.Attempt> pendingAttempts = new LinkedHashMap<>();

    /** The calls to send once the connection is open. */
    final ArrayDeque<Call> unsentCalls = new ArrayDeque<>();

    /** The large writes to send once earlier ones have been answered, oldest first. */
    final ArrayDeque<Call> waitingLargeWrites = new ArrayDeque<>();

    long pendingLargeBytes;

    NodeQueue(NodeLink node) {
        this.node = node;
    }

    ArrayDeque<Call> callsIn(Call.State state) {
        return state == Call.State.AWAITING_CAPACITY ? waitingLargeWrites : unsentCalls;
    }

    void addAttempt(Call.Attempt attempt) {
        pendingAttempts.put(attempt.correlationId, attempt);
        pendingLargeBytes += attempt.call.largeBytes;
    }

    /** Removes and returns the pending attempt with this id, or returns null if there is none. */
    Call.@Nullable Attempt removeAttempt(long correlationId) {
        Call.Attempt attempt = pendingAttempts.remove(correlationId);
        pendingLargeBytes -= attempt == null ? 0 : attempt.call.largeBytes;
        return attempt;
    }
}
