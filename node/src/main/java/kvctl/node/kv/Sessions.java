package kvctl.node.kv;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.raft.Invariant;
import kvctl.storage.GroupTables;

/**
 * Stores the client sessions of all shards of a group: one row per session, with the recently used sessions cached in
 * memory. A row is written when its session is opened and at the end of each batch that modified it.
 *
 * <p>The number of sessions per shard has the same limit on all replicas. When it would be exceeded, the lowest session
 * in (sessionMs, sessionRandom) order is evicted and becomes the shard's session floor (HAZARDS E4). Eviction does not
 * depend on a clock. Memory use is bounded by {@link #MAX_CACHED_SESSIONS} and {@link #MAX_CACHED_RESULTS}, regardless
 * of the number of clients (HAZARDS E6).
 *
 * <p>A write with an idempotency key ({@link Request.Tag#isNamed}) gets a session of its own. Its retries carry the key
 * but not the session's start time, so an extra row maps the key to that time. The extra row is deleted together with
 * the session.
 */
final class Sessions {
    private static final int MOST_IN_MEMORY = 4096;
    private static final int MOST_RESULTS_IN_MEMORY = 64 << 10;
    private static final long SECOND_MS = 1000;
    private static final long DAY_MS = 24 * 3600 * SECOND_MS;

    private final GroupTables.Table table;
    private final KvRows rows;
    private final int mostPerShard;
    private final Map<SessionId, Session> cache = new LinkedHashMap<>(64, 0.75f, true);
    private final List<Session> dirty = new ArrayList<>();
    private int results;

    Sessions(GroupTables.Table table, KvRows rows, int mostPerShard) {
        this.table = table;
        this.rows = rows;
        this.mostPerShard = mostPerShard;
    }

    /**
     * Returns the request id under which a write is deduplicated. If the write has an idempotency key that already has
     * a session, this is its id in that session; otherwise it is the given id.
     */
    Request.Tag known(Shard shard, Request.Tag tag) {
        if (!tag.isNamed()) {
            return tag;
        }
        byte[] key = SessionId.of(shard.id, tag).key();
        byte[] row = table.get(key);
        return row == null ? tag : inSession(tag, readTime(key, row));
    }

    /**
     * Assigns a session start time to an idempotency key that is new to this shard, and returns the write's request id
     * in that session. The shard must have capacity for another session.
     *
     * <p>The start time is later than the session floor. If the floor is ahead of the client's clock, it is
     * considerably later, as for the sessions that clients open themselves. Otherwise the session would be the next one
     * to be evicted, and a retry would be applied again.
     */
    Request.Tag name(Shard shard, Request.Tag tag) {
        long behindMs = shard.floorMs - tag.sentMs();
        long sessionMs = behindMs < 0 ? tag.sentMs() : shard.floorMs + Math.max(SECOND_MS, Math.min(DAY_MS, behindMs));
        byte[] key = SessionId.of(shard.id, tag).key();
        rows.begin().varint(sessionMs);
        table.put(key, rows.sealed(key));
        return inSession(tag, sessionMs);
    }

    private static Request.Tag inSession(Request.Tag named, long sessionMs) {
        return new Request.Tag(sessionMs, named.sessionRandom(), named.what() + 1, 0);
    }

    /** Returns the session to which a request id belongs, or null if the shard has no such session. */
    Session find(Shard shard, Request.Tag tag) {
        SessionId id = SessionId.of(shard.id, tag);
        Session session = cache.get(id);
        if (session != null || shard.sessions == 0) {
            return session;
        }
        byte[] key = id.key();
        byte[] row = table.get(key);
        return row == null ? null : remember(read(id, key, row));
    }

    /**
     * Returns whether the session id is at or below the shard's session floor. Such a session may have been evicted, so
     * its new writes cannot be distinguished from retries.
     */
    static boolean isExpired(Shard shard, Request.Tag tag) {
        return SessionId.of(shard.id, tag).isAtMost(shard.floorMs, shard.floorRandom);
    }

    /**
     * Creates the session of a client that has not written to this shard before. The shard must have capacity for
     * another session.
     */
    Session open(Shard shard, Request.Tag tag) {
        shard.sessions++;
        Session session = remember(new Session(SessionId.of(shard.id, tag)));
        save(session);
        return session;
    }

    /**
     * Evicts the lowest session if the shard has reached its session limit.
     *
     * @return the ids of the deleted rows: none, or the session's row plus its idempotency key row if it had one. The
     *     latter is listed only if it existed, because releases without idempotency keys must assign the same migration
     *     change numbers.
     */
    List<SessionId> makeRoom(Shard shard) {
        if (shard.sessions < mostPerShard) {
            return List.of();
        }
        byte[][] lowest = new byte[1][];
        table.scan(new SessionId(shard.id, 1, 0).key(), 1, (key, row) -> {
            lowest[0] = key;
            return false;
        });
        SessionId id = SessionId.ofKey(lowest[0]);
        Invariant.check(id.shardId() == shard.id, "a full shard has sessions", id.shardId(), shard.id);
        table.delete(lowest[0]);
        boolean hadName = table.delete(id.name().key());
        Session out = cache.remove(id);
        if (out != null) {
            results -= out.size();
            dirty.remove(out);
        }
        shard.sessions--;
        if (!id.isAtMost(shard.floorMs, shard.floorRandom)) {
            shard.floorMs = id.sessionMs();
            shard.floorRandom = id.sessionRandom();
        }
        return hadName ? List.of(id, id.name()) : List.of(id);
    }

    /** Caches the result of a write that was just executed, and marks its session as modified. */
    void keep(Session session, Request.Tag tag, CachedResult result) {
        results -= session.size();
        session.keep(tag.seq(), tag.answeredBelow(), result);
        results += session.size();
        if (!session.dirty) {
            session.dirty = true;
            dirty.add(session);
        }
    }

    /**
     * Writes the rows of all modified sessions, then removes the least recently used sessions from the cache until it
     * is within its limits.
     */
    void flush() {
        for (Session session : dirty) {
            save(session);
            session.dirty = false;
        }
        dirty.clear();
        Iterator<Session> eldest = cache.values().iterator();
        while (cache.size() > MOST_IN_MEMORY || results > MOST_RESULTS_IN_MEMORY) {
            results -= eldest.next().size();
            eldest.remove();
        }
    }

    /** Discards all cached sessions. Called when the tables have been replaced. */
    void forget() {
        cache.clear();
        dirty.clear();
        results = 0;
    }

    /**
     * Discards the cached sessions of one shard. Called before the shard's rows are received from another group or
     * deleted.
     */
    void forget(Shard shard) {
        dirty.removeIf(session -> session.id.shardId() == shard.id);
        cache.values().removeIf(session -> {
            boolean ofShard = session.id.shardId() == shard.id;
            results -= ofShard ? session.size() : 0;
            return ofShard;
        });
    }

    int inMemory() {
        return cache.size();
    }

    private Session remember(Session session) {
        cache.put(session.id, session);
        results += session.size();
        return session;
    }

    private void save(Session session) {
        session.write(rows.begin());
        byte[] key = session.id.key();
        table.put(key, rows.sealed(key));
    }

    private long readTime(byte[] key, byte[] row) {
        try {
            return rows.open(key, row).varint();
        } catch (ProtocolException e) {
            throw new IllegalStateException("the row of a name has another form: " + e.getMessage(), e);
        }
    }

    private Session read(SessionId id, byte[] key, byte[] row) {
        try {
            return Session.read(id, rows.open(key, row));
        } catch (ProtocolException e) {
            throw new IllegalStateException("the row of a session has another form: " + e.getMessage(), e);
        }
    }
}
