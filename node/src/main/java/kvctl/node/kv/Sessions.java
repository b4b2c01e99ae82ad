package kvctl.node.kv;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.raft.Invariant;
import kvctl.storage.Tables;

/**
 * The sessions of all shards of a group: one row each, the recently used ones in memory. A row is written when its
 * session is opened and at the end of each batch that used it.
 *
 * <p>How many rows a shard keeps is the same on all replicas; when there is one more, the lowest in order of
 * (sessionMs, sessionRandom) goes, and the shard remembers it as its floor (HAZARDS E4). Nobody looks at a clock. The
 * memory is bounded by the two limits below, however many clients there were (HAZARDS E6).
 *
 * <p>A named write has a session for itself. Its repeats know the name but not the session's time, so a row under the name
 * tells it, and goes when the session does.
 */
final class Sessions {
    private static final int MOST_IN_MEMORY = 4096;
    private static final int MOST_RESULTS_IN_MEMORY = 64 << 10;
    private static final long SECOND_MS = 1000;
    private static final long DAY_MS = 24 * 3600 * SECOND_MS;

    private final Tables.Table table;
    private final KvRows rows;
    private final int mostPerShard;
    private final Map<SessionId, Session> cache = new LinkedHashMap<>(64, 0.75f, true);
    private final List<Session> dirty = new ArrayList<>();
    private int results;

    Sessions(Tables.Table table, KvRows rows, int mostPerShard) {
        this.table = table;
        this.rows = rows;
        this.mostPerShard = mostPerShard;
    }

    /** The tag under which a write is known here: its own, or that of a named write's session if there is one. */
    Request.Tag known(Shard shard, Request.Tag tag) {
        if (!tag.isNamed()) {
            return tag;
        }
        byte[] key = SessionId.of(shard.id, tag).key();
        byte[] row = table.get(key);
        return row == null ? tag : inSession(tag, readTime(key, row));
    }

    /**
     * The tag of a named write that is new here; there must be room for its session. That is dated past the floor, and well
     * past it if the floor is ahead of the client's clock, as clients date theirs: the lowest is the next to be forgotten, and
     * a repeat would be applied again.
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

    /** The session of a write; null if the shard has none of that name. */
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

    /** May have written before, and be forgotten since: what it sends can't be told from a repeat. */
    static boolean isExpired(Shard shard, Request.Tag tag) {
        return SessionId.of(shard.id, tag).isAtMost(shard.floorMs, shard.floorRandom);
    }

    /** A session that never wrote to this shard; there must be room for it. */
    Session open(Shard shard, Request.Tag tag) {
        shard.sessions++;
        Session session = remember(new Session(SessionId.of(shard.id, tag)));
        save(session);
        return session;
    }

    /**
     * Makes room for one more session.
     *
     * @return the rows that went for it: none, or a session's, and that of its name if it had one. Versions that know no names
     *     must count the same changes of a shard.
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

    /** Keeps the result of a write that was executed now. */
    void keep(Session session, Request.Tag tag, CachedResult result) {
        results -= session.size();
        session.keep(tag.seq(), tag.answeredBelow(), result);
        results += session.size();
        if (!session.dirty) {
            session.dirty = true;
            dirty.add(session);
        }
    }

    /** Writes the rows of all sessions that changed, then lets go of the longest unused ones. */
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

    /** Forgets everything in memory, because the rows were replaced. */
    void forget() {
        cache.clear();
        dirty.clear();
        results = 0;
    }

    /** Forgets what is in memory of one shard, because its rows come from elsewhere or are to go. */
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
