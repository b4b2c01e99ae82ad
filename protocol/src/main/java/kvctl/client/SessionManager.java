package kvctl.client;

import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Keeps one {@link DeduplicationSession} per shard, from which writes get their request ids, and replaces the sessions
 * that can no longer be used. It is confined to the transport's event loop.
 */
final class SessionManager {
    private final Transport transport;
    private final Map<Integer, DeduplicationSession> sessions = new TreeMap<>();

    /** The sessions of urgent writes that have found the window of their shard's ordinary session full. */
    private final Map<Integer, DeduplicationSession> overflowSessions = new TreeMap<>();

    SessionManager(Transport transport) {
        this.transport = transport;
    }

    /** Returns the session from which a write gets its request id, or on which it waits if the window is full. */
    DeduplicationSession sessionFor(Call call) {
        DeduplicationSession session = currentSession(sessions, call.shardId);
        return call.isUrgent && !session.hasWindowCapacity() ? currentSession(overflowSessions, call.shardId) : session;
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
     * Releases a finished write's sequence number. If the outcome is unknown to the caller, the session is retired
     * instead, because the write may still be retried with its request id.
     */
    void releaseSequenceNumber(Call call, @Nullable KvException failure) {
        if (failure != null && failure.outcome() == KvException.Outcome.UNKNOWN
                || call.future.requestId.pinnedTag() != null) {
            call.session.retire();
        } else {
            call.session.markCompleted(call.tag.seq());
        }
    }

    /** Replaces the session of a write after the nodes have evicted it. Returns false if it was already retired. */
    boolean tryReplaceExpiredSession(Call call, long rememberedFromMs) {
        DeduplicationSession old = call.session;
        if (old.isRetired()) {
            return false;
        }
        old.retire();
        Map<Integer, DeduplicationSession> byShard =
                old.equals(overflowSessions.get(call.shardId)) ? overflowSessions : sessions;
        byShard.put(
                call.shardId,
                old.createReplacement(transport.epochMs(), rememberedFromMs, call.backoffs, transport.random()));
        return true;
    }
}
