package kvctl.node.kv;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.protocol.BytesReader;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.SavedSessions;
import kvctl.raft.Invariant;
import kvctl.storage.GroupTables;
import kvctl.storage.common.CodeProbe;
import org.jspecify.annotations.Nullable;

/**
 * Stores the client sessions of all shards of a group: one row per session, with the recently used sessions cached in
 * memory. A row is written when its session is opened and at the end of each batch that modified it.
 *
 * <p>The number of sessions per shard has the same limit on all replicas. When it would be exceeded, the lowest session
 * in (sessionMs, sessionRandom) order is evicted and becomes the shard's session floor (HAZARDS E4). A leader also has
 * sessions evicted in that order when they take too much space. Eviction does not depend on a clock. Memory use is
 * bounded by {@link #limitCache}, regardless of the number of clients (HAZARDS E6).
 *
 * <p>A write with an idempotency key ({@link Request.WriteId#isNamed}) gets a session of its own. Its retries carry the key
 * but not the session's start time, so an extra row maps the key to that time. The extra row is deleted together with
 * the session.
 */
final class SessionTable {
    /** The size of the cache until {@link #limitCache} is called. */
    private static final int INITIAL_MAX_CACHED_BYTES = 4096 * Session.INITIAL_BYTES;

    private static final long SECOND_MS = 1000;
    private static final long DAY_MS = 24 * 3600 * SECOND_MS;

    private final GroupTables.Table table;
    private final KvRowCodec rows;
    private final int maxPerShard;
    private final Map<SessionId, Session> cache = new LinkedHashMap<>(64, 0.75f, true);
    private final List<Session> dirty = new ArrayList<>();
    private long cachedBytes;
    private long growthBytes;
    private long maxCachedBytes = INITIAL_MAX_CACHED_BYTES;

    SessionTable(GroupTables.Table table, KvRowCodec rows, int maxPerShard) {
        this.table = table;
        this.rows = rows;
        this.maxPerShard = maxPerShard;
    }

    /**
     * Returns the request id under which a write is deduplicated. If the write has an idempotency key that already has
     * a session, this is its id in that session; otherwise it is the given id.
     */
    Request.WriteId resolveIdempotencyKey(ShardMetadata shard, Request.WriteId tag) {
        if (!tag.isNamed()) {
            return tag;
        }
        byte[] key = SessionId.of(shard.id, tag).rowKey();
        byte[] row = table.get(key);
        return row == null ? tag : toRequestIdInSession(tag, readSessionStartMs(key, row));
    }

    /**
     * Assigns a session start time to an idempotency key that is new to this shard, and returns the write's request id
     * in that session. The shard must have capacity for another session.
     *
     * <p>The start time is later than the session floor, the highest evicted session id. If the floor is ahead of the
     * client's clock, the start time exceeds it by a wide margin, as for the sessions that clients open themselves.
     * Otherwise the session would be the next one to be evicted, because the lowest id is evicted first, and a retry
     * would be applied again.
     */
    Request.WriteId registerIdempotencyKey(ShardMetadata shard, Request.WriteId tag) {
        long clientLagMs = shard.sessionFloorMs - tag.sentMs();
        long sessionMs = clientLagMs < 0
                ? tag.sentMs()
                : shard.sessionFloorMs + Math.max(SECOND_MS, Math.min(DAY_MS, clientLagMs));
        saveIdempotencyKey(shard, new SessionId(shard.id, sessionMs, tag.sessionRandom()));
        return toRequestIdInSession(tag, sessionMs);
    }

    private void saveIdempotencyKey(ShardMetadata shard, SessionId id) {
        rows.startRow().varint(id.sessionMs());
        putRow(indexOf(shard), id.idempotencyKeyRowId().rowKey(), 0);
    }

    private static Request.WriteId toRequestIdInSession(Request.WriteId named, long sessionMs) {
        return new Request.WriteId(sessionMs, named.sessionRandom(), toSequenceNumber(named), 0);
    }

    /** Returns the sequence number of a write with an idempotency key in the session that it gets. */
    static long toSequenceNumber(Request.WriteId named) {
        return named.what() + 1;
    }

    /** Returns the session to which a request id belongs, or null if the shard has no such session. */
    @Nullable
    Session find(ShardMetadata shard, Request.WriteId tag) {
        return find(shard, SessionId.of(shard.id, tag));
    }

    private @Nullable Session find(ShardMetadata shard, SessionId id) {
        Session session = cache.get(id);
        if (session != null || shard.sessionCount == 0) {
            return session;
        }
        byte[] key = id.rowKey();
        byte[] row = table.get(key);
        return row == null ? null : addToCache(readSession(shard, id, key, row));
    }

    /**
     * Returns whether the session id is at or below the highest id that the shard has evicted. Such a session may have
     * been evicted, so its new writes cannot be distinguished from retries.
     */
    static boolean mayHaveBeenEvicted(ShardMetadata shard, Request.WriteId tag) {
        return SessionId.of(shard.id, tag).isAtOrBelowEvictionFloor(shard.sessionFloorMs, shard.sessionFloorRandom);
    }

    /**
     * Returns whether a session is certain not to have been evicted when a write is applied that is proposed now.
     *
     * @param earlierCommands the number of commands that are applied first, each of which may open a session
     * @param earlierEvictions the number of sessions that those commands evict explicitly
     */
    boolean survivesBacklog(ShardMetadata shard, Request.WriteId tag, long earlierCommands, long earlierEvictions) {
        long evictions = earlierEvictions + Math.max(0, shard.sessionCount + earlierCommands - maxPerShard);
        return !mayHaveBeenEvicted(shard, tag)
                && indexOf(shard).survivesEvictions(table, SessionId.of(shard.id, tag), evictions);
    }

    /**
     * Returns the space that the sessions of some shards take. The result is a lower bound until earlier calls have
     * measured all rows that existed when the shards were loaded.
     *
     * @param maxRows the number of rows that this call may read
     */
    long measureBytes(List<ShardMetadata> shards, int maxRows) {
        long bytes = 0;
        int remainingRows = maxRows;
        for (ShardMetadata shard : shards) {
            if (shard.sessionCount > 0) {
                remainingRows -= remainingRows == 0 ? 0 : indexOf(shard).measureRows(table, remainingRows);
                bytes += indexOf(shard).sizeBytes();
            }
        }
        return bytes;
    }

    /** Returns the total by which writes have enlarged rows or added new ones. It never decreases. */
    long growthBytes() {
        return growthBytes;
    }

    /**
     * Creates the session of a client that has not written to this shard before. The shard must have capacity for
     * another session.
     */
    Session createSession(ShardMetadata shard, Request.WriteId tag) {
        return createSession(shard, SessionId.of(shard.id, tag));
    }

    private Session createSession(ShardMetadata shard, SessionId id) {
        shard.sessionCount++;
        Session session = addToCache(new Session(id, indexOf(shard)));
        session.shardIndex.onSessionCreated(session.id.rowKey());
        save(session);
        return session;
    }

    /** Evicts a session if the shard has reached its session limit, and returns the ids of the deleted rows. */
    List<SessionId> evictIfFull(ShardMetadata shard) {
        if (shard.sessionCount < maxPerShard) {
            return List.of();
        }
        CodeProbe.SESSION_TABLE_FULL.hit();
        return evictLowest(shard);
    }

    /**
     * Evicts the session with the lowest id. The shard must have a session.
     *
     * @return the ids of the deleted rows: the session's row, plus its idempotency key row if it had one. The caller
     *     records each as a numbered change for a migration, so a missing row must not be listed: releases without
     *     idempotency keys must arrive at the same numbers.
     */
    List<SessionId> evictLowest(ShardMetadata shard) {
        ShardSessionIndex index = indexOf(shard);
        byte[][] lowest = new byte[2][];
        table.scan(index.lowestKey(), 1, (key, row) -> {
            lowest[0] = key;
            lowest[1] = row;
            return false;
        });
        SessionId id = SessionId.fromRowKey(lowest[0]);
        Invariant.check(id.shardId() == shard.id, "a shard has the sessions that it counts", id.shardId(), shard.id);
        deleteRow(index, lowest[0], lowest[1]);
        index.onSessionEvicted(lowest[0]);
        byte[] idempotencyKey = id.idempotencyKeyRowId().rowKey();
        boolean hadIdempotencyKey = deleteRow(index, idempotencyKey, table.get(idempotencyKey));
        Session evicted = cache.remove(id);
        if (evicted != null) {
            cachedBytes -= evicted.memoryBytes();
            dirty.remove(evicted);
        }
        shard.sessionCount--;
        raiseFloor(shard, id);
        return hadIdempotencyKey ? List.of(id, id.idempotencyKeyRowId()) : List.of(id);
    }

    private static void raiseFloor(ShardMetadata shard, SessionId id) {
        if (!id.isAtOrBelowEvictionFloor(shard.sessionFloorMs, shard.sessionFloorRandom)) {
            shard.sessionFloorMs = id.sessionMs();
            shard.sessionFloorRandom = id.sessionRandom();
        }
    }

    /**
     * Merges the sessions and the session floor of a backup into a shard (HAZARDS E16).
     *
     * @return the ids of the rows that were written or deleted
     * @throws ProtocolException if a session is malformed, in which case nothing has changed
     */
    List<SessionId> restore(ShardMetadata shard, SavedSessions saved) throws ProtocolException {
        List<Session> copies = new ArrayList<>();
        for (SavedSessions.Session each : saved.sessions()) {
            SessionId id = SessionId.of(shard.id, each.id());
            Session copy = Session.readFrom(id, indexOf(shard), new BytesReader(each.results()));
            if (id.sessionMs() <= 0 || !copy.isWellFormed()) {
                throw new ProtocolException("a session has an invalid id or result");
            }
            copies.add(copy);
        }
        List<SessionId> changed = new ArrayList<>();
        for (int i = 0; i < copies.size(); i++) {
            restoreSession(shard, copies.get(i), saved.sessions().get(i).hasIdempotencyKey(), changed);
        }
        raiseFloor(shard, SessionId.of(shard.id, saved.floor()));
        return changed;
    }

    private void restoreSession(ShardMetadata shard, Session copy, boolean hasIdempotencyKey, List<SessionId> changed) {
        SessionId keyRowId = copy.id.idempotencyKeyRowId();
        if (hasIdempotencyKey && table.get(keyRowId.rowKey()) != null) {
            return; // The key has been restored before, or has been used in this cluster.
        }
        Session session = find(shard, copy.id);
        if (session == null) {
            // An evicted session must stay unknown, because the copy does not have its later writes (HAZARDS E4).
            if (copy.id.isAtOrBelowEvictionFloor(shard.sessionFloorMs, shard.sessionFloorRandom)) {
                return;
            }
            changed.addAll(evictIfFull(shard));
            session = createSession(shard, copy.id);
        }
        if (hasIdempotencyKey) {
            saveIdempotencyKey(shard, copy.id);
            changed.add(keyRowId);
        }
        cachedBytes -= session.memoryBytes();
        session.merge(copy);
        onModified(session);
        changed.add(copy.id);
    }

    /** Caches the result of a write that was just executed, and marks its session as modified. */
    void cacheResult(Session session, Request.WriteId tag, CachedWriteResult result) {
        cachedBytes -= session.memoryBytes();
        session.cacheResult(tag.seq(), tag.answeredBelow(), result);
        onModified(session);
    }

    /** Marks a session as dirty, and counts its memory again. The caller has subtracted its earlier size. */
    private void onModified(Session session) {
        cachedBytes += session.memoryBytes();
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
        while (cachedBytes > maxCachedBytes) {
            cachedBytes -= eldest.next().memoryBytes();
            eldest.remove();
        }
    }

    /** Discards all cached sessions. Called when the group's storage tables have been replaced. */
    void clearCache() {
        cache.clear();
        dirty.clear();
        cachedBytes = 0;
    }

    /**
     * Discards the cached sessions of one shard. Called before the shard's rows are received from another group or
     * deleted.
     */
    void clearCache(ShardMetadata shard) {
        shard.local.sessions = null;
        dirty.removeIf(session -> session.id.shardId() == shard.id);
        cache.values().removeIf(session -> {
            boolean inShard = session.id.shardId() == shard.id;
            cachedBytes -= inShard ? session.memoryBytes() : 0;
            return inShard;
        });
    }

    void limitCache(long bytes) {
        maxCachedBytes = bytes;
    }

    long cachedBytes() {
        return cachedBytes;
    }

    int cacheSize() {
        return cache.size();
    }

    private Session addToCache(Session session) {
        cache.put(session.id, session);
        cachedBytes += session.memoryBytes();
        return session;
    }

    private void save(Session session) {
        session.writeTo(rows.startRow());
        session.storedBytes = putRow(session.shardIndex, session.id.rowKey(), session.storedBytes);
    }

    /** Stores the row that has been started in {@link #rows}, and returns the space that it takes. */
    private int putRow(ShardSessionIndex index, byte[] key, int oldBytes) {
        byte[] row = rows.finishRow(key);
        table.put(key, row);
        int newBytes = ShardSessionIndex.storedBytes(row);
        index.onRowResized(key, newBytes - oldBytes);
        growthBytes += Math.max(0, newBytes - oldBytes);
        return newBytes;
    }

    /** Deletes a row, and returns false if it did not exist. */
    private boolean deleteRow(ShardSessionIndex index, byte[] key, byte @Nullable [] row) {
        if (row != null) {
            table.deleteExisting(key);
            index.onRowResized(key, -ShardSessionIndex.storedBytes(row));
        }
        return row != null;
    }

    private static ShardSessionIndex indexOf(ShardMetadata shard) {
        if (shard.local.sessions == null) {
            shard.local.sessions = new ShardSessionIndex(shard);
        }
        return shard.local.sessions;
    }

    private long readSessionStartMs(byte[] key, byte[] row) {
        try {
            return rows.openReader(key, row).varint();
        } catch (ProtocolException e) {
            throw new IllegalStateException("cannot decode an idempotency key row: " + e.getMessage(), e);
        }
    }

    private Session readSession(ShardMetadata shard, SessionId id, byte[] key, byte[] row) {
        try {
            Session session = Session.readFrom(id, indexOf(shard), rows.openReader(key, row));
            session.storedBytes = ShardSessionIndex.storedBytes(row);
            return session;
        } catch (ProtocolException e) {
            throw new IllegalStateException("cannot decode a session row: " + e.getMessage(), e);
        }
    }
}
