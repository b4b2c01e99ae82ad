package kvctl.node.kv;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.protocol.SavedSessions;
import kvctl.storage.RowChecksum;
import kvctl.storage.TablesView;
import kvctl.storage.common.DiskWaitTimer;

/** Reads one page of a shard's client sessions from a snapshot, for a backup. */
final class SessionPageReader {
    private static final String TABLE = "sessions";

    private final TablesView tables;
    private final KvRowCodec rows;
    private final int shardId;
    private final DiskWaitTimer timer;
    private final List<SavedSessions.Session> scanned = new ArrayList<>();
    private int scannedBytes;
    private boolean hasMore;

    SessionPageReader(TablesView tables, KvRowCodec rows, int shardId) {
        this.tables = tables;
        this.rows = rows;
        this.shardId = shardId;
        this.timer = tables.startDiskWaitTimer();
    }

    /** Returns the sessions that follow the given id. The page has at least one if there is any, even on a slow disk. */
    List<SavedSessions.Session> read(SavedSessions.Id after, int maxBytes) {
        // The rows of idempotency keys have the start time 0, and precede all sessions.
        SessionId previous = after.startMs() <= 0 ? new SessionId(shardId, 0, -1) : SessionId.of(shardId, after);
        tables.scan(TABLE, Arrays.copyOf(previous.rowKey(), SessionId.KEY_BYTES + 1), (key, row) -> {
            SessionId id = SessionId.fromRowKey(key);
            if (id.shardId() != shardId) {
                return false;
            }
            hasMore = !scanned.isEmpty()
                    && (scanned.size() == SavedSessions.MAX_SESSIONS || scannedBytes >= maxBytes || timer.isExpired());
            if (!hasMore) {
                scanned.add(new SavedSessions.Session(id.toSavedId(), false, contentsOf(key, row)));
                scannedBytes += row.length;
            }
            return !hasMore;
        });
        timer.restart();
        List<SavedSessions.Session> page = new ArrayList<>();
        for (SavedSessions.Session session : scanned) {
            page.add(new SavedSessions.Session(session.id(), hasIdempotencyKey(session.id()), session.results()));
            if (timer.isExpired()) {
                break;
            }
        }
        hasMore |= page.size() < scanned.size();
        return page;
    }

    boolean hasMore() {
        return hasMore;
    }

    private byte[] contentsOf(byte[] key, byte[] row) {
        return Arrays.copyOfRange(rows.verifyChecksum(key, row), RowChecksum.BYTES, row.length);
    }

    private boolean hasIdempotencyKey(SavedSessions.Id id) {
        byte[] wanted = SessionId.of(shardId, id).idempotencyKeyRowId().rowKey();
        boolean[] isFound = {false};
        tables.scan(TABLE, wanted, (key, row) -> {
            isFound[0] = Arrays.equals(key, wanted);
            return false;
        });
        return isFound[0];
    }
}
