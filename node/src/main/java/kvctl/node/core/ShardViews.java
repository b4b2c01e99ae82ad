package kvctl.node.core;

import java.util.Map;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import kvctl.node.kv.KvMachine;
import kvctl.node.kv.ShardView;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import kvctl.protocol.Response.Refused;

/**
 * Holds the point-in-time snapshots of shards (views) that clients read page by page. An open view pins data that has
 * since been overwritten, so the number of views is limited and an idle view is closed (HAZARDS A1, D16).
 */
final class ShardViews {
    private static final int MOST = 8;
    private static final long IDLE_MS = 60_000;

    private final RandomGenerator random;
    private final Map<Long, Open> open = new TreeMap<>();

    private record Open(ShardView view, long readMs) {}

    /**
     * Creates a registry with no open views.
     *
     * @param random generates view ids that do not collide with those of other nodes or of earlier runs of this node
     */
    ShardViews(RandomGenerator random) {
        this.random = random;
    }

    /**
     * Opens a view of the shard's current state and returns its first page. Must not be called inside a storage
     * transaction.
     */
    Response open(KvMachine machine, int shardId, long nowMs) {
        if (open.size() >= MOST) {
            return new Refused(Code.BUSY, "The node is already keeping " + MOST + " shards for readers.", 0);
        }
        ShardView view = machine.view(shardId);
        if (view == null) {
            return new Refused(Code.WRONG_GROUP, "Shard " + shardId + " is not served here.", 0);
        }
        long id = random.nextLong() | 1; // Never 0, because a request with id 0 opens a new view.
        open.put(id, new Open(view, nowMs));
        return read(id, new byte[0], nowMs);
    }

    /** Returns a page of an open view, and closes the view after its last page. */
    Response read(long id, byte[] from, long nowMs) {
        Open found = open.get(id);
        if (found == null) {
            return new Refused(Code.CONFLICT, "That state is no longer kept: read the shard from the beginning.", 0);
        }
        Response.Page page = found.view().read(from);
        if (page.more()) {
            open.put(id, new Open(found.view(), nowMs));
        } else {
            found.view().close();
            open.remove(id);
        }
        return new Response.ViewPage(id, page);
    }

    /** Closes the views that have not been read for {@link #IDLE_TIMEOUT_MS}. */
    void expire(long nowMs) {
        open.values().removeIf(each -> {
            boolean idle = nowMs - each.readMs() >= IDLE_MS;
            if (idle) {
                each.view().close();
            }
            return idle;
        });
    }

    void close() {
        open.values().forEach(each -> each.view().close());
        open.clear();
    }
}
