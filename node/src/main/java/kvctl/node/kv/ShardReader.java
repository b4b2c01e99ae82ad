package kvctl.node.kv;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongSupplier;
import kvctl.node.kv.ScanPageReader.ShardRange;
import kvctl.protocol.ByteSizeFormat;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.storage.GroupTables;
import kvctl.storage.common.Prefetch;
import org.jspecify.annotations.Nullable;

/**
 * Serves the reads of clients from the applied state of a {@link KvStateMachine}: gets, scans, counts, watches and
 * point-in-time views. It never changes the replicated state.
 */
public final class ShardReader {
    private static final byte[] EMPTY = new byte[0];

    /** The work of positioning a cursor in one shard of a merged scan, expressed in bytes. */
    private static final long SEEK_COST_BYTES = 4 << 10;

    /** The work of looking up one of several keys, expressed in bytes. */
    private static final long LOOKUP_COST_BYTES = 200;

    private final int groupId;
    private final GroupTables tables;
    private final GroupTables.Table kv;
    private final KvRowCodec rows = new KvRowCodec();
    private final ShardMetadataTable shards;
    private final KeyTable keys;
    private final ShardCounts counts;
    private final LongSupplier nowMs;
    private LongSupplier wallClock;
    private long totalBytesServed;

    ShardReader(
            int groupId,
            GroupTables tables,
            ShardMetadataTable shards,
            KeyTable keys,
            ShardCounts counts,
            LongSupplier nowMs) {
        this.groupId = groupId;
        this.tables = tables;
        this.kv = tables.table("kv");
        this.shards = shards;
        this.keys = keys;
        this.counts = counts;
        this.nowMs = nowMs;
        this.wallClock = nowMs;
    }

    void setWallClock(LongSupplier unixMs) {
        wallClock = unixMs;
    }

    /**
     * Returns the Unix time by which reads hide keys with an absolute expiry time. It does not wait for the log, so
     * that even a replica without a leader serves no such key after its time.
     */
    private long wallClockMs(ShardMetadata shard) {
        return shard.hasAbsoluteExpiries() ? Math.max(shard.wallClockMs, wallClock.getAsLong()) : 0;
    }

    /**
     * Reads one key from the currently applied state. The caller must ensure that this state is recent enough to be
     * returned to a client (HAZARDS C4).
     *
     * @return {@link Response.Value}, {@link Response.NotFound}, or {@link Response.Refused} with WRONG_GROUP if this
     *     group does not serve the shard (HAZARDS G5)
     */
    public Response get(int shardId, Request.Get request) {

        ShardMetadata shard = shards.getOrDefault(shardId);
        if (!shard.isServed()) {
            return shard.wrongGroupResponse();
        }
        shard.local.reads++;
        byte[] row = keys.read(shard, ShardMetadata.rowKey(shardId, request.key()));
        long wallClockMs = wallClockMs(shard);
        if (row == null || KvRowCodec.remainingMs(KvRowCodec.expiryMs(row), shard.timeMs, wallClockMs) <= 0) {
            return new Response.NotFound(shard.version, groupId, tables.lastApplied());
        }
        totalBytesServed += row.length;
        long ttlMs = KvRowCodec.remainingTtlMs(row, shard.estimateShardClockMs(nowMs.getAsLong()), wallClockMs);
        return switch (request.op()) {
            case GET ->
                new Response.Value(
                        KvRowCodec.value(row), shard.keyVersionOf(row), groupId, tables.lastApplied(), ttlMs);
            case SCAN, PUT, APPEND, DELETE, CAS ->
                throw new IllegalArgumentException(request.op() + " does not read one key");
        };
    }

    /**
     * Reads several keys from the currently applied state, like {@link #get}.
     *
     * @return {@link Response.Page}, or {@link Response.Refused} with WRONG_GROUP, or with BAD_REQUEST if the rows are
     *     too large
     */
    public Response getMany(int shardId, Request.GetMany request) {
        ShardMetadata shard = shards.getOrDefault(shardId);
        ShardRange range = rangeOf(shard, EMPTY, true);
        if (!shard.isServed()) {
            return shard.wrongGroupResponse();
        }
        shard.local.reads++;
        List<Response.Row> found = new ArrayList<>();
        long maxBytes = request.includesValues() ? Limits.MAX_ENTRY_BYTES : Limits.MAX_TXN_ACCESSED_BYTES;
        long bytes = 0;
        for (byte[] key : request.keys()) {
            byte[] row = keys.readStoredRow(ShardMetadata.rowKey(shardId, key));
            int rowBytes = row == null ? 0 : key.length + row.length;
            bytes += rowBytes;
            totalBytesServed += LOOKUP_COST_BYTES + rowBytes;
            if (bytes > maxBytes) {
                String message = "One read can access at most " + ByteSizeFormat.format(maxBytes) + " in a shard.";
                return new Response.Refused(Response.Code.BAD_REQUEST, message, 0);
            } else if (row != null && !range.isExpired(row)) {
                byte[] value = request.includesValues() ? KvRowCodec.value(row) : EMPTY;
                found.add(new Response.Row(key, value, shard.keyVersionOf(row), range.ttlMs(row)));
            }
        }
        return new Response.Page(found, false, shard.version, groupId, tables.lastApplied());
    }

    /** Returns the size of a key's row without reading it, or 0 if there is none. */
    public int storedBytes(int shardId, byte[] key) {

        return keys.rowBytes(shards.getOrDefault(shardId), key);
    }

    /** Returns whether a get of the key needs no read from the disk. */
    public boolean isInMemory(int shardId, byte[] key) {
        return kv.isInMemory(ShardMetadata.rowKey(shardId, key));
    }

    /** Starts to fetch the rows of a get or a scan from a slow disk. */
    public Prefetch prefetch(Request request, int shardCount) {
        if (!tables.isDiskSlow()) {
            return Prefetch.NONE;
        } else if (request instanceof Request.Get get) {
            return kv.prefetch(ShardMetadata.rowKey(Shards.forKey(get.key(), shardCount), get.key()));
        } else if (request instanceof Request.GetMany get) {
            int shardId = Shards.forKey(get.key(), shardCount);
            ArrayDeque<Prefetch> pending = new ArrayDeque<>();
            get.keys().forEach(key -> pending.add(kv.prefetch(ShardMetadata.rowKey(shardId, key))));
            return allOf(pending);
        } else if (request instanceof Request.MergedScan scan) {
            return prefetchPage(scan.shardIds(), scan.prefix(), scan.from(), scan.limit());
        } else if (request instanceof Request.Scan scan
                && (scan.limit() != Request.Scan.COUNT || !coversWholeShard(scan))) {
            int limit = scan.limit() == Request.Scan.COUNT ? Limits.MAX_PAGE_ROWS : scan.limit();
            return prefetchPage(List.of(scan.shardId()), scan.prefix(), scan.from(), limit);
        }
        return Prefetch.NONE;
    }

    /** Fetches an equal part of a page from each shard, with a margin because their keys are spread unevenly. */
    private Prefetch prefetchPage(List<Integer> shardIds, byte[] prefix, byte[] from, int limit) {
        int parts = (shardIds.size() + 1) / 2;
        ArrayDeque<Prefetch> pending = new ArrayDeque<>();
        for (int shardId : shardIds) {
            ShardRange range = rangeOf(shards.getOrDefault(shardId), prefix);
            pending.add(kv.prefetch(
                    firstKey(range, from),
                    Prefetch.Range.ofRows(
                            range.prefix(),
                            limit / parts,
                            ScanPageReader.storedBytesOfPage(Limits.TARGET_PAGE_BYTES) / parts)));
        }
        return allOf(pending);
    }

    private static Prefetch allOf(ArrayDeque<Prefetch> pending) {
        return () -> {
            pending.removeIf(Prefetch::isDone);
            return pending.isEmpty();
        };
    }

    /** Returns a counter of the work that gets and scans have done, in bytes. */
    public long totalBytesServed() {
        return totalBytesServed;
    }

    /**
     * Reads one page of a shard. A page has at most {@link Limits#MAX_BULK_PAGE_ROWS} rows and ends with the row that
     * reaches {@link Limits#TARGET_PAGE_BYTES}, or earlier on a slow disk. The next page starts right after the last
     * key of this one.
     *
     * @return {@link Response.Page}; {@link Response.Counted} with the key to continue from if only expired keys were
     *     found; or {@link Response.Refused} if the limit is below 1 or, with WRONG_GROUP, if this group does not serve
     *     the shard (HAZARDS G5)
     */
    public Response scan(Request.Scan scan) {

        if (scan.limit() < 1) {
            return new Response.Refused(
                    Response.Code.BAD_REQUEST, "A page has at least 1 row, not " + scan.limit() + ".", 0);
        }
        ShardMetadata shard = shards.getOrDefault(scan.shardId());
        if (!shard.isServed()) {
            return shard.wrongGroupResponse();
        }
        shard.local.reads++;
        ScanPageReader page = readPage(shard, scan, Math.min(scan.limit(), Limits.MAX_BULK_PAGE_ROWS), false);
        // A scan that has found no rows yet cannot return a page, because clients resume after a page's last row.
        return page.hasMore() && page.count == 0
                ? new Response.Counted(0, page.nextKey, shard.version, groupId, tables.lastApplied())
                : new Response.Page(page.pageRows, page.hasMore(), shard.version, groupId, tables.lastApplied());
    }

    /**
     * Reads one page of the requested shards that this group serves, merged in key order.
     *
     * @return {@link Response.MergedPage}, or {@link Response.Refused} with WRONG_GROUP if this group does not serve
     *     the first shard (HAZARDS G5)
     */
    public Response scan(Request.MergedScan scan) {
        ShardMetadata first = shards.getOrDefault(scan.shardIds().get(0));
        if (!first.isServed()) {
            return first.wrongGroupResponse();
        }
        List<ShardRange> ranges = new ArrayList<>();
        List<Long> versions = new ArrayList<>();
        for (int shardId : scan.shardIds()) {
            ShardMetadata shard = shards.getOrDefault(shardId);
            if (shard.isServed()) {
                shard.local.reads++;
                ranges.add(rangeOf(shard, scan.prefix()));
                versions.add(shard.version);
            } else {
                versions.add(Response.MergedPage.NOT_SERVED);
            }
        }
        ScanPageReader page = kv.readWithCursors(openCursor -> MergedPageReader.fill(
                newPage(ranges.get(0), scan.limit(), false),
                ranges,
                range -> openCursor.apply(firstKey(range, scan.from()))));
        totalBytesServed += page.costBytes() + ranges.size() * SEEK_COST_BYTES;
        return new Response.MergedPage(page.pageRows, page.nextKey, versions, groupId, tables.lastApplied(), 0);
    }

    private ScanPageReader readPage(ShardMetadata shard, Request.Scan scan, int limit, boolean countOnly) {
        ShardRange range = rangeOf(shard, scan.prefix());
        ScanPageReader page = newPage(range, limit, countOnly);
        kv.scan(firstKey(range, scan.from()), page);
        totalBytesServed += page.costBytes();
        return page;
    }

    private ScanPageReader newPage(ShardRange range, int limit, boolean countOnly) {
        return new ScanPageReader(
                rows,
                range,
                new ScanPageReader.PageLimits(limit, Limits.TARGET_PAGE_BYTES, Limits.TARGET_PAGE_BYTES, countOnly),
                tables.startDiskWaitTimer());
    }

    private ShardRange rangeOf(ShardMetadata shard, byte[] prefix) {
        return rangeOf(shard, prefix, false);
    }

    private ShardRange rangeOf(ShardMetadata shard, byte[] prefix, boolean reportsAbsoluteExpiry) {
        return new ShardRange(
                ShardMetadata.rowKey(shard.id, prefix),
                shard.timeMs,
                shard.estimateShardClockMs(nowMs.getAsLong()),
                wallClockMs(shard),
                reportsAbsoluteExpiry,
                shard.versionFloor);
    }

    /** Returns the row key at which a scan starts, which is not before its range. */
    private static byte[] firstKey(ShardRange range, byte[] from) {
        byte[] key = Arrays.copyOf(range.prefix(), ShardMetadata.PREFIX_BYTES + from.length);
        System.arraycopy(from, 0, key, ShardMetadata.PREFIX_BYTES, from.length);
        return Arrays.compareUnsigned(key, range.prefix()) < 0 ? range.prefix() : key;
    }

    /**
     * Counts the rows that {@link #scan} would find, ignoring the scan's limit. The count for a whole shard is known
     * without scanning, and includes expired keys until their rows are deleted. For a key range, each call counts at
     * most one page, so that it takes no longer than reading a page.
     *
     * @return {@link Response.Counted}, or {@link Response.Refused} with WRONG_GROUP if this group does not serve the
     *     shard
     */
    public Response countKeys(Request.Scan scan) {

        ShardMetadata shard = shards.getOrDefault(scan.shardId());
        if (!shard.isServed()) {
            return shard.wrongGroupResponse();
        }
        shard.local.reads++;
        if (coversWholeShard(scan)) {

            return new Response.Counted(
                    counts.exact(shard).keys(), EMPTY, shard.version, groupId, tables.lastApplied());
        }
        ScanPageReader page = readPage(shard, scan, Limits.MAX_PAGE_ROWS, true);
        return new Response.Counted(page.count, page.nextKey, shard.version, groupId, tables.lastApplied());
    }

    /**
     * Does a bounded part of the work that {@link #countKeys} needs after many recent puts. Calling this until it
     * returns true spreads that work over several iterations of the event loop.
     */
    public boolean prepareCount(Request.Scan scan) {

        return !coversWholeShard(scan) || counts.prepareExact(shards.getOrDefault(scan.shardId()));
    }

    private static boolean coversWholeShard(Request.Scan scan) {
        return scan.prefix().length == 0 && scan.from().length == 0;
    }

    /**
     * Returns the next events of a watch, which may be none. For a shard that has migrated away, the events that are
     * still buffered here are returned.
     *
     * @param afterVersion the version after which to read; overrides the version in the watch request
     * @return {@link Response.Events}, or {@link Response.Refused} with CONFLICT if some of the events have been
     *     discarded, or with WRONG_GROUP if the next events are in another group
     */
    public Response readWatchEvents(Request.Watch watch, long afterVersion) {

        keys.enableWatchHistory();
        ShardMetadata shard = shards.getOrDefault(watch.shardId());
        long after = afterVersion == Request.Watch.NOW ? shard.local.events.lastVersion() : afterVersion;
        if (!shard.isServed() && !shard.local.events.hasEventsAfter(after)) {
            return shard.wrongGroupResponse();
        }
        if (after < shard.local.events.historyStartVersion()
                && watch.scope() == KeyEvent.Scope.KEY
                && keys.isUnchangedSince(shard, ShardMetadata.rowKey(shard.id, watch.watched()), after)) {
            // The watched key is unchanged, so none of the events evicted from the buffer concerned it.
            after = shard.local.events.historyStartVersion();
        }
        return shard.local.events.readPage(watch, after, groupId, tables.lastApplied());
    }

    /** Returns the recent events of a shard for a watch. A gap in the events, as after a restore, replaces the object. */
    public WatchEventBuffer.ShardEventBuffer eventHistory(int shardId) {
        keys.enableWatchHistory();
        return shards.getOrDefault(shardId).local.events;
    }

    /**
     * Opens a point-in-time view of a shard that can be read later, or returns null if this group does not serve the
     * shard. Must not be called during {@link KvStateMachine#apply}.
     */
    public @Nullable ShardSnapshot openShardView(int shardId) {
        return shards.getOrDefault(shardId).isServed() ? openCompleteCopy(shardId) : null;
    }

    /** Opens a view like {@link #openShardView}, but also of a frozen shard whose deletion has not begun. */
    public @Nullable ShardSnapshot openCompleteCopy(int shardId) {
        ShardMetadata shard = shards.getOrDefault(shardId);
        return rankCopy(shardId) < 0
                ? null
                : new ShardSnapshot(tables.openView(), rows, shard, groupId, tables.lastApplied(), nowMs.getAsLong());
    }

    /**
     * Returns a number that is higher for the more recent of two groups' copies of a shard, or -1 if this group has no
     * complete copy. Within one migration, a target that serves the shard is more recent than the source.
     */
    public long rankCopy(int shardId) {
        ShardMetadata shard = shards.getOrDefault(shardId);
        boolean isComplete = shard.isServed() || (shard.status == ShardState.Status.FROZEN && !shard.dropping);
        return isComplete ? 2 * shard.configNumber + (shard.status == ShardState.Status.SERVING ? 1 : 0) : -1;
    }
}
