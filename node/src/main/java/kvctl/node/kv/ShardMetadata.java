package kvctl.node.kv;

import java.util.Locale;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Response;
import kvctl.storage.common.RowVisitor;

/**
 * The replicated metadata of a shard, that is, everything except its keys and sessions. It is stored in one small row,
 * and is equal on all replicas that have applied the same entries. That is not true of {@link #local}. The shard's key
 * count and size are available only through {@link ShardCounts}.
 */
final class ShardMetadata {
    /** The length of the shard id that prefixes every table key of a shard. */
    static final int PREFIX_BYTES = 2;

    /** The first byte of the shard's row, which identifies its format. Each new format gets a new number. */
    private static final int FORMAT = 1;

    /**
     * The row format of a shard that has used timestamps or TTLs. Other shards keep the original format, so that
     * releases without TTL support can read them.
     */
    private static final int FORMAT_WITH_TIME = 2;

    /**
     * The row format of a shard that was upgraded to protocol version 6. It adds the version floor, the minimum key
     * version set by a checkpoint restore.
     */
    private static final int FORMAT_UPGRADED = 3;

    /** The row format of a shard that has used absolute expiry times, which exist since protocol version 16. */
    private static final int FORMAT_WITH_WALL_CLOCK = 4;

    private static final ShardState.Status[] STATUSES = ShardState.Status.values();
    private static final byte[] EMPTY = new byte[0];

    final int id;

    final LocalShardState local = new LocalShardState();

    ShardState.Status status = ShardState.Status.GONE;

    /** The number of the shard map configuration that put the shard into its current status. */
    long configNumber;

    /** The id of the group that this shard is migrating to or from, or 0 if there is none. */
    int peerGroupId;

    /**
     * While the shard is being received from another group, the position at which the next migration chunk must start.
     */
    byte[] cursor = EMPTY;

    long copiedBytes;

    long totalBytes;

    /** The number of the last change that was recorded in the migration change log since copying started. */
    long lastChangeNumber;

    /**
     * Whether rows are being deleted, which ends the copy: those of a frozen or partly received shard, or the recorded
     * changes of a served one.
     */
    boolean dropping;

    /** The version of the last write that took effect. It never decreases, even when keys are deleted. */
    long version;

    /** True once the shard follows the rules of protocol version 6, which older releases cannot decode. */
    boolean isUpgraded;

    /**
     * The minimum key version, set by the last restore from a checkpoint; 0 if there was none. Stored rows keep their
     * older versions, but clients see at least this one.
     */
    long versionFloor;

    long sessionCount;

    /**
     * The session floor: the highest session id that has been evicted, or (0, 0) if none has. An unknown session at or
     * below the floor may have written before.
     */
    long sessionFloorMs;

    long sessionFloorRandom;

    /**
     * The shard clock: the latest timestamp applied from the log, or 0 if there was none. Keys expire according to this
     * time (HAZARDS T1).
     */
    long timeMs;

    /** A lower bound on the expiry times of the keys with a relative TTL. All such rows that precede it are deleted. */
    long nextExpiryMs = KvRowCodec.NO_EXPIRY;

    /** The Unix time in the last log entry that had one, or 0. Keys with an {@link AbsoluteExpiry} expire by it. */
    long wallClockMs;

    /** The counterpart of {@link #nextExpiryMs} for absolute expiry times, in their encoded form. */
    long nextAbsoluteExpiry = KvRowCodec.NO_EXPIRY;

    ShardMetadata(int id) {
        this.id = id;
    }

    /** Returns whether this group serves reads and writes for the shard (HAZARDS G4). */
    boolean isServed() {
        return status == ShardState.Status.SERVING || status == ShardState.Status.COPYING;
    }

    /** Returns the rejection of a request that reaches a group that does not serve the shard. */
    Response wrongGroupResponse() {
        return new Response.Refused(
                Response.Code.WRONG_GROUP,
                "The group does not serve shard %d: there it is %s."
                        .formatted(id, status.name().toLowerCase(Locale.ROOT)),
                0);
    }

    /** Returns the version of a key as clients see it, or 0 for a null row. */
    long keyVersionOf(byte[] row) {
        return KvRowCodec.version(row, versionFloor);
    }

    /** Returns whether this group serves the shard and its minimum key version is still below {@code floor}. */
    boolean needsVersionFloorRaised(long floor) {
        return isServed() && versionFloor < floor;
    }

    /**
     * Moves the version counter forward and discards the buffered events, so that watches from before the jump fail
     * (HAZARDS T6).
     */
    void skipAheadToVersion(long newVersion) {
        version = newVersion;
        local.events = new WatchEventBuffer.ShardEventBuffer(newVersion);
    }

    /** Returns whether the shard may contain a key with a TTL. */
    boolean hasExpiringKeys() {
        return nextExpiryMs != KvRowCodec.NO_EXPIRY || hasAbsoluteExpiries();
    }

    /** Returns whether the shard may contain a key with an absolute expiry time. */
    boolean hasAbsoluteExpiries() {
        return nextAbsoluteExpiry != KvRowCodec.NO_EXPIRY;
    }

    /** Returns whether the shard has ever used absolute expiry times, which older releases cannot read. */
    boolean hasWallClock() {
        return wallClockMs > 0;
    }

    /** Returns the time from the last applied entry until a stored expiry time, which is not positive once it is due. */
    long remainingMs(long expiryMs) {
        return KvRowCodec.remainingMs(expiryMs, timeMs, wallClockMs);
    }

    boolean isExpired(long expiryMs) {
        return remainingMs(expiryMs) <= 0;
    }

    /** Returns whether the shard may have rows that have expired and await deletion. */
    boolean hasExpiredRows() {
        return isExpired(nextExpiryMs) || isExpired(nextAbsoluteExpiry);
    }

    /**
     * Adopts the Unix time of a log entry, unless that is 0. The time may go back, so that one wrong clock does not
     * expire all future keys, but not while that would revive an expired key.
     */
    void setWallClock(long unixMs) {
        if (unixMs > wallClockMs || (unixMs > 0 && !isExpired(nextAbsoluteExpiry))) {
            wallClockMs = unixMs;
        }
    }

    /**
     * Returns whether the shard has used timestamps or TTLs. Only then do its row and its chunks include the clock,
     * which older releases cannot decode.
     */
    boolean hasUsedTimestampsOrTtls() {
        return timeMs > 0 || hasExpiringKeys();
    }

    /**
     * Restarts this replica's estimate of the shard clock from the last applied timestamp. That timestamp was issued in
     * the past, so the estimate is never ahead of the real shard time (HAZARDS T2).
     */
    void resetClockEstimate(long nowMs) {
        local.clockOffsetMs = timeMs - nowMs;
        local.timestampTerm = 0;
    }

    /** Returns this replica's estimate of the shard clock at the given time on the node's clock. */
    long estimateShardClockMs(long nowMs) {
        return Math.max(timeMs, nowMs + local.clockOffsetMs);
    }

    /**
     * Returns the expiry time of a key that is written now with the given TTL. A TTL of 0 means that the key does not
     * expire, and an absolute time is stored as it is.
     */
    long expiryForTtl(long ttlMs) {
        if (AbsoluteExpiry.isAbsolute(ttlMs)) {
            return ttlMs;
        }
        return ttlMs == 0 ? KvRowCodec.NO_EXPIRY : timeMs + ttlMs;
    }

    /** Sets the shard's status and configuration number, and clears all migration progress. */
    void transitionTo(ShardState.Status newStatus, long newConfigNumber) {
        status = newStatus;
        configNumber = newConfigNumber;
        peerGroupId = 0;
        cursor = EMPTY;
        copiedBytes = 0;
        totalBytes = 0;
        lastChangeNumber = 0;
        dropping = false;
        local.lastDroppedKeys.clear();
    }

    ShardState toShardState() {
        ShardCounts.Estimate estimate = ShardCounts.estimate(this);
        boolean isOutgoing = status == ShardState.Status.COPYING || status == ShardState.Status.FROZEN;
        return new ShardState(
                id,
                status,
                configNumber,
                peerGroupId,
                cursor,
                estimate.keys(),
                estimate.bytes(),
                local.reads,
                local.writes,
                copiedBytes,
                isOutgoing ? estimate.bytes() : totalBytes,
                dropping);
    }

    byte[] keyPrefix() {
        return rowKey(id, EMPTY);
    }

    /** Returns the table key for a key in a shard, which is the key prefixed with the shard id. */
    static byte[] rowKey(int shardId, byte[] plainKey) {
        byte[] rowKey = new byte[PREFIX_BYTES + plainKey.length];
        rowKey[0] = (byte) (shardId >>> 8);
        rowKey[1] = (byte) shardId;
        System.arraycopy(plainKey, 0, rowKey, PREFIX_BYTES, plainKey.length);
        return rowKey;
    }

    /** Returns a visitor that ends a scan after this shard's rows. The scan must start within the shard. */
    RowVisitor limitToShard(RowVisitor visitor) {
        return RowVisitor.until(key -> !containsRowKey(key), visitor);
    }

    /** Returns whether a table key has this shard's prefix. */
    boolean containsRowKey(byte[] rowKey) {
        return rowKey[0] == (byte) (id >>> 8) && rowKey[1] == (byte) id;
    }

    /** Returns the oldest row format that can hold the shard's state. */
    private int chooseFormat() {
        if (hasWallClock()) {
            return FORMAT_WITH_WALL_CLOCK;
        } else if (isUpgraded) {
            return FORMAT_UPGRADED;
        }
        return hasUsedTimestampsOrTtls() ? FORMAT_WITH_TIME : FORMAT;
    }

    void writeTo(BytesWriter out) {
        int format = chooseFormat();
        out.u8(format);
        out.u8(status.ordinal());
        out.varint(configNumber);
        out.varint(peerGroupId);
        out.bytes(cursor);
        out.varint(copiedBytes);
        out.varint(totalBytes);
        out.varint(lastChangeNumber);
        out.bool(dropping);
        encodeCounters(out, local.tally.totalsForSummaryRow());
        if (format >= FORMAT_WITH_TIME) {
            out.varint(timeMs);
            out.varint(nextExpiryMs);
        }
        if (format >= FORMAT_UPGRADED) {
            out.varint(versionFloor);
        }
        if (format == FORMAT_WITH_WALL_CLOCK) {
            out.bool(isUpgraded);
            out.varint(wallClockMs);
            out.varint(nextAbsoluteExpiry);
        }
    }

    static ShardMetadata readFrom(byte[] key, BytesReader in) throws ProtocolException {
        ShardMetadata shard = new ShardMetadata((key[0] & 0xff) << 8 | key[1] & 0xff);
        int format = in.u8();
        if (format < FORMAT || format > FORMAT_WITH_WALL_CLOCK) {
            throw new ProtocolException("it was written by an incompatible release");
        }
        shard.status = STATUSES[in.varint(STATUSES.length - 1)];
        shard.configNumber = in.varint();
        shard.peerGroupId = in.varint(Integer.MAX_VALUE);
        shard.cursor = in.bytes();
        shard.copiedBytes = in.varint();
        shard.totalBytes = in.varint();
        shard.lastChangeNumber = in.varint();
        shard.dropping = in.bool();
        shard.local.tally.loadFromSummaryRow(shard.decodeCounters(in));
        if (format >= FORMAT_WITH_TIME) {
            shard.timeMs = in.varint();
            shard.nextExpiryMs = in.varint();
        }
        if (format >= FORMAT_UPGRADED) {
            shard.isUpgraded = true;
            shard.versionFloor = in.varint();
        }
        if (format == FORMAT_WITH_WALL_CLOCK) {
            shard.isUpgraded = in.bool();
            shard.wallClockMs = in.varint();
            shard.nextAbsoluteExpiry = in.varint();
        }
        in.end();
        return shard;
    }

    /** Encodes the shard's counters and its highest evicted session id, which migrate with the shard (HAZARDS E7). */
    void encodeCounters(BytesWriter out, ShardCounts.Totals totals) {
        out.varint(version);
        out.varint(totals.keys());
        out.varint(totals.bytes());
        out.varint(sessionCount);
        out.varint(sessionFloorMs);
        out.u64(sessionFloorRandom);
    }

    /** Reads what {@link #encodeCounters} has written, and returns the totals, which this class does not keep. */
    ShardCounts.Totals decodeCounters(BytesReader in) throws ProtocolException {
        version = in.varint();
        ShardCounts.Totals totals = new ShardCounts.Totals(in.varint(), in.varint());
        sessionCount = in.varint();
        sessionFloorMs = in.varint();
        sessionFloorRandom = in.u64();
        return totals;
    }

    void resetToEmpty() {
        version = 0;
        isUpgraded = false;
        versionFloor = 0;

        sessionCount = 0;
        sessionFloorMs = 0;
        sessionFloorRandom = 0;
        timeMs = 0;
        nextExpiryMs = KvRowCodec.NO_EXPIRY;
        wallClockMs = 0;
        nextAbsoluteExpiry = KvRowCodec.NO_EXPIRY;
        local.expiringKeys = null;
    }
}
