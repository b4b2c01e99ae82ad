package kvctl.node.kv;

import java.util.List;
import kvctl.protocol.Limits;
import kvctl.protocol.Response;
import kvctl.protocol.SavedSessions;
import kvctl.storage.TablesView;
import kvctl.storage.common.Prefetch;

/**
 * A point-in-time view of the keys and client sessions of one shard, unaffected by later writes or migrations. It holds on to storage
 * resources, so it should be closed promptly.
 */
public final class ShardSnapshot implements AutoCloseable {
    private static final byte[] EMPTY = new byte[0];

    private final TablesView tables;
    private final KvRowCodec rows;
    private final int shardId;
    private final long version;
    private final long versionFloor;
    private final int groupId;
    private final long index;
    private final long expiryCutoffMs;
    private final long timeMs;
    private final long wallClockMs;
    private final SavedSessions.Id sessionFloor;

    /** A page of the shard's client sessions. */
    public record SessionPage(SavedSessions saved, boolean hasMore) {}

    /**
     * Creates a view of the shard's current state.
     *
     * @param index the log index of the last entry that the view includes
     */
    ShardSnapshot(TablesView tables, KvRowCodec rows, ShardMetadata shard, int groupId, long index, long nowMs) {
        this.expiryCutoffMs = shard.timeMs;
        this.timeMs = shard.estimateShardClockMs(nowMs);
        this.wallClockMs = shard.wallClockMs;
        this.tables = tables;
        this.rows = rows;
        this.shardId = shard.id;
        this.version = shard.version;
        this.versionFloor = shard.versionFloor;
        this.groupId = groupId;
        this.index = index;
        this.sessionFloor = new SavedSessions.Id(shard.sessionFloorMs, shard.sessionFloorRandom);
    }

    /**
     * Reads one page of keys from the view.
     *
     * @param from the first key to return (inclusive), or empty to start at the beginning
     */
    public Response.Page readPage(byte[] from, int maxBytes) {
        // Expired keys are never deleted from a view, so a page must be able to skip any number of them.
        ScanPageReader page = new ScanPageReader(
                rows,
                new ScanPageReader.ShardRange(
                        ShardMetadata.rowKey(shardId, EMPTY), expiryCutoffMs, timeMs, wallClockMs, true, versionFloor),
                new ScanPageReader.PageLimits(Limits.MAX_BULK_PAGE_ROWS, maxBytes, Long.MAX_VALUE, false),
                tables.startDiskWaitTimer());
        tables.scan("kv", ShardMetadata.rowKey(shardId, from), page);
        return new Response.Page(page.pageRows, page.hasMore(), version, groupId, index);
    }

    /** Reads the client sessions that follow the given id, up to the one that reaches {@code maxBytes}. */
    public SessionPage readSessions(SavedSessions.Id after, int maxBytes) {
        SessionPageReader reader = new SessionPageReader(tables, rows, shardId);
        return new SessionPage(new SavedSessions(sessionFloor, reader.read(after, maxBytes)), reader.hasMore());
    }

    /** Returns a page that has the shard's version but no rows, and precedes the first page of keys. */
    public Response.Page emptyPage() {
        return new Response.Page(List.of(), true, version, groupId, index);
    }

    /** Prepares a call of {@link #readPage}. */
    public Prefetch prefetchPage(byte[] from, int maxBytes) {
        return tables.prefetch(
                "kv",
                ShardMetadata.rowKey(shardId, from),
                Prefetch.Range.ofRows(
                        ShardMetadata.rowKey(shardId, EMPTY),
                        Limits.MAX_BULK_PAGE_ROWS,
                        ScanPageReader.storedBytesOfPage(maxBytes)));
    }

    @Override
    public void close() {
        tables.close();
    }
}
