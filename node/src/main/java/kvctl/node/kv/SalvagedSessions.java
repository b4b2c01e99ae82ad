package kvctl.node.kv;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.SavedSessions;
import org.jspecify.annotations.Nullable;

/** The client sessions of one shard in memory, with which a recovery recognizes used request ids without a state machine. */
public final class SalvagedSessions {
    private final int shardId;
    private final ShardSessionIndex index;
    private final SortedMap<SavedSessions.Id, Session> sessions = new TreeMap<>();

    /** The sessions by the random part of their ids, which is the hash of the idempotency key if they have one. */
    private final Map<Long, Session> byRandomPart = new HashMap<>();

    private final Set<SavedSessions.Id> withIdempotencyKey = new HashSet<>();
    private SavedSessions.Id floor = SavedSessions.Id.ZERO;

    public SalvagedSessions(int shardId) {
        this.shardId = shardId;
        this.index = new ShardSessionIndex(new ShardMetadata(shardId));
    }

    /** Adds a page of sessions. A result that is already known is kept. */
    public void add(SavedSessions page) {
        floor = floor.compareTo(page.floor()) < 0 ? page.floor() : floor;
        for (SavedSessions.Session saved : page.sessions()) {
            Session session = open(saved.id(), saved.hasIdempotencyKey());
            try {
                session.merge(Session.readFrom(session.id, index, new BytesReader(saved.results())));
            } catch (ProtocolException e) {
                throw new IllegalStateException("cannot decode a session: " + e.getMessage(), e);
            }
        }
    }

    private Session open(SavedSessions.Id id, boolean hasIdempotencyKey) {
        Session session = sessions.computeIfAbsent(id, _ -> new Session(SessionId.of(shardId, id), index));
        byRandomPart.put(id.random(), session);
        if (hasIdempotencyKey) {
            withIdempotencyKey.add(id);
        }
        return session;
    }

    private @Nullable Session find(Request.WriteId tag) {
        return tag.isNamed() ? byRandomPart.get(tag.sessionRandom()) : sessions.get(idOf(tag));
    }

    private static SavedSessions.Id idOf(Request.WriteId tag) {
        return new SavedSessions.Id(tag.sessionMs(), tag.sessionRandom());
    }

    /** Returns whether the {@link WriteApplier} would not execute a write with this request id after these sessions. */
    boolean isUsed(Request.WriteId tag) {
        Session session = find(tag);
        if (session == null) {
            return !tag.isNamed() && idOf(tag).compareTo(floor) <= 0;
        }
        return tag.isNamed() || session.isBelowSequenceWindow(tag.seq()) || session.findResult(tag.seq()) != null;
    }

    /** Returns whether a cached result shows that the write with this request id in an entry had no effect. */
    boolean provesNoEffect(Request.WriteId tag, long entryIndex) {
        Session session = find(tag);
        if (session == null) {
            return false;
        }
        CachedWriteResult result = session.findResult(seqOf(tag));
        return result == null ? tag.isNamed() : result.index() != entryIndex || !result.tookEffect();
    }

    private static long seqOf(Request.WriteId tag) {
        return tag.isNamed() ? SessionTable.toSequenceNumber(tag) : tag.seq();
    }

    /** Caches the result of a write whose request id is not {@linkplain #isUsed used}. */
    void cacheResult(Request.WriteId tag, CachedWriteResult result) {
        if (tag.isNamed()) {
            long startMs = Math.max(tag.sentMs(), floor.startMs() + 1);
            open(new SavedSessions.Id(startMs, tag.sessionRandom()), true).cacheResult(seqOf(tag), 0, result);
        } else {
            open(idOf(tag), false).cacheResult(tag.seq(), tag.answeredBelow(), result);
        }
    }

    /** Returns the sessions in the pages of a backup. */
    public List<SavedSessions> toPages() {
        List<SavedSessions> pages = new ArrayList<>();
        List<SavedSessions.Session> page = new ArrayList<>();
        int bytes = 0;
        for (Map.Entry<SavedSessions.Id, Session> each : sessions.entrySet()) {
            if (page.size() == SavedSessions.MAX_SESSIONS || bytes >= Limits.TARGET_PAGE_BYTES / 4) {
                pages.add(new SavedSessions(floor, page));
                page.clear();
                bytes = 0;
            }
            BytesWriter out = new BytesWriter();
            each.getValue().writeTo(out);
            bytes += out.size();
            page.add(new SavedSessions.Session(
                    each.getKey(), withIdempotencyKey.contains(each.getKey()), out.toBytes()));
        }
        pages.add(new SavedSessions(floor, page));
        return pages;
    }
}
