package kvctl.client;

import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Assigns request ids to writes, from one {@link DeduplicationSession} per shard, and replaces the sessions that can no
 * longer be used. It is confined to the transport's event loop.
 */
final class SessionManager {
    private final CallDispatcher dispatcher;
    private final Transport transport;
    private final Map<Integer, DeduplicationSession> sessions = new TreeMap<>();

    /** The sessions of urgent writes that have found the window of their shard's ordinary session full. */
    private final Map<Integer, DeduplicationSession> overflowSessions = new TreeMap<>();

    SessionManager(CallDispatcher dispatcher, Transport transport) {
        this.dispatcher = dispatcher;
        this.transport = transport;
    }

    /**
     * Assigns a write the next request id of its shard's deduplication session. Returns false if the session has too
     * many writes in flight, in which case the call is queued on the session.
     */
    boolean tryAssignRequestId(Call call) {
        DeduplicationSession session = currentSession(sessions, call.shardId);
        if (call.isUrgent && !session.hasWindowCapacity()) {
            session = currentSession(overflowSessions, call.shardId);
        }
        if (!session.hasWindowCapacity()) {
            session.waitingWrites.add(call);
            dispatcher.transitionToWaitState(call, Call.State.AWAITING_WINDOW, call.deadlineMs);
            return false;
        }
        call.session = session;
        call.tag = session.allocateRequestId();
        return true;
    }

    private DeduplicationSession currentSession(Map<Integer, DeduplicationSession> byShard, int shardId) {
        DeduplicationSession session = byShard.get(shardId);
        if (session == null || session.isRetired()) {
            session = new DeduplicationSession(
                    transport.epochMs(), transport.random().nextLong());
            byShard.put(shardId, session);
        }
        return session;
    }

    /**
     * Releases a finished write's sequence number. If the outcome is unknown, the session is retired instead, because
     * the write may still be retried with its request id.
     */
    void releaseSequenceNumber(Call call, @Nullable KvException failure) {
        if (failure != null && failure.outcome() == KvException.Outcome.UNKNOWN) {
            call.session.retire();
        } else {
            call.session.markCompleted(call.tag.seq());
        }
        resumeWaitingWrites(call.session);
    }

    private void resumeWaitingWrites(DeduplicationSession session) {
        while (!session.waitingWrites.isEmpty() && (session.isRetired() || session.hasWindowCapacity())) {
            Call call = session.waitingWrites.poll();
            if (call.state == Call.State.AWAITING_WINDOW) {
                dispatcher.route(call);
            }
        }
    }

    /**
     * Replaces the session of a write after the nodes have evicted it, and discards the write's request id, so that its
     * next attempt gets a new one.
     */
    void replaceExpiredSession(Call call, long rememberedFromMs) {
        DeduplicationSession old = call.session;
        if (!old.isRetired()) {
            old.retire();
            Map<Integer, DeduplicationSession> byShard =
                    old.equals(overflowSessions.get(call.shardId)) ? overflowSessions : sessions;
            byShard.put(
                    call.shardId,
                    old.createReplacement(transport.epochMs(), rememberedFromMs, call.backoffs, transport.random()));
            resumeWaitingWrites(old);
        }
        call.session = null;
        call.tag = null;
        call.request = null;
    }
}
