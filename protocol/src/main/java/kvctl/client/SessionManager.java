package kvctl.client;

import java.util.Map;
import java.util.TreeMap;
import kvctl.protocol.Request;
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

    /** The sessions of {@link Request.PutMany} calls by group, each of which is used in all of the group's shards. */
    private final Map<Integer, DeduplicationSession> groupSessions = new TreeMap<>();

    SessionManager(Transport transport) {
        this.transport = transport;
    }

    /** Returns the session from which a write gets its request id, or on which it waits if the window is full. */
    DeduplicationSession sessionFor(Call call) {
        if (call.requestIdCount > 1) {
            return currentSession(groupSessions, call.groupId, Request.PutMany.MAX_PUTS);
        }
        DeduplicationSession session = currentSession(sessions, call.shardId, 1);
        boolean overflows = call.isUrgent && !session.hasWindowCapacity();
        return overflows ? currentSession(overflowSessions, call.shardId, 1) : session;
    }

    private DeduplicationSession currentSession(Map<Integer, DeduplicationSession> byId, int id, int maxIdsPerWrite) {
        DeduplicationSession session = byId.get(id);
        if (session == null || session.isRetired()) {
            session = new DeduplicationSession(
                    transport.epochMs(), transport.random().nextLong(), maxIdsPerWrite);
            byId.put(id, session);
        }
        return session;
    }

    /**
     * Releases a finished write's sequence number. If the outcome is unknown to the caller, the session is retired
     * instead, because the write may still be retried with its request id. A rejected batch retires it too, because the
     * reason may be that one of the shards has evicted it.
     */
    void releaseSequenceNumber(Call call, @Nullable KvException failure) {
        if (failure != null && (failure.outcome() == KvException.Outcome.UNKNOWN || call.requestIdCount > 1)
                || call.future.requestId.pinnedTag() != null) {
            call.session.retire();
        } else {
            call.session.markCompleted(call.tag.seq(), call.requestIdCount);
        }
    }

    /** Replaces the session of a write after the nodes have evicted it. Returns false if it was already retired. */
    boolean tryReplaceExpiredSession(Call call, long rememberedFromMs) {
        DeduplicationSession old = call.session;
        if (old.isRetired()) {
            return false;
        }
        old.retire();
        DeduplicationSession replacement =
                old.createReplacement(transport.epochMs(), rememberedFromMs, call.backoffs, transport.random());
        if (call.requestIdCount > 1) {
            groupSessions.put(call.groupId, replacement);
        } else if (old.equals(overflowSessions.get(call.shardId))) {
            overflowSessions.put(call.shardId, replacement);
        } else {
            sessions.put(call.shardId, replacement);
        }
        return true;
    }
}
