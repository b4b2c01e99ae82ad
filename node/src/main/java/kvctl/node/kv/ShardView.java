package kvctl.node.kv;

import kvctl.protocol.Limits;
import kvctl.protocol.Response;
import kvctl.storage.TablesView;

/**
 * A point-in-time view of the keys of one shard, unaffected by later writes or migrations. It holds on to storage
 * resources, so it should be closed promptly.
 */
public final class ShardView implements AutoCloseable {
    private static final byte[] NOTHING = new byte[0];

    /** Expired keys are never deleted from a point-in-time view, so a page must be able to skip any number of them. */
    private static final PageReader.Bounds PAGE = new PageReader.Bounds(Limits.MAX_PAGE_ROWS, Long.MAX_VALUE, false);

    private final TablesView tables;
    private final KvRows rows;
    private final int shardId;
    private final long version;
    private final long versionFloor;
    private final int groupId;
    private final long index;
    private final long endedMs;
    private final long timeMs;

    /**
     * Creates a view of the shard's current state.
     *
     * @param index the log index of the last entry that the view includes
     */
    ShardView(TablesView tables, KvRows rows, Shard shard, int groupId, long index, long nowMs) {
        this.endedMs = shard.timeMs;
        this.timeMs = shard.timeAt(nowMs);
        this.tables = tables;
        this.rows = rows;
        this.shardId = shard.id;
        this.version = shard.version;
        this.versionFloor = shard.versionFloor;
        this.groupId = groupId;
        this.index = index;
    }

    /**
     * Reads one page of keys from the view.
     *
     * @param from the first key to return (inclusive), or empty to start at the beginning
     */
    public Response.Page read(byte[] from) {
        PageReader page = new PageReader(rows, Shard.rowKey(shardId, NOTHING), PAGE, endedMs, timeMs, versionFloor);
        tables.scan("kv", Shard.rowKey(shardId, from), page);
        return new Response.Page(page.found, page.hasMore(), version, groupId, index);
    }

    @Override
    public void close() {
        tables.close();
    }
}
