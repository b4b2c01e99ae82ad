package kvctl.node.kv;

import java.util.HashMap;
import java.util.Map;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;
import kvctl.storage.ReplacedRows;
import kvctl.storage.RowVisitor;
import org.jspecify.annotations.Nullable;

/** The mutable metadata of a shard, that is, everything except its keys and sessions. It is stored in one small row. */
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

    private static final ShardState.Status[] STATUSES = ShardState.Status.values();
    private static final byte[] EMPTY = new byte[0];

    final int id;

    /** Whether the shard has changes that have not been written to its row yet. */
    boolean dirty;

    /** The number of reads served since the state machine was opened. Not persisted. */
    long reads;

    /** The number of writes applied since the state machine was opened. Not persisted. */
    long writes;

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

    /** Whether the rows of the frozen shard are being deleted, which means that it can no longer be copied. */
    boolean dropping;

    /**
     * The last key that DROP commands have deleted, by table name. A frozen shard receives no writes, so none of its
     * remaining rows precede this key. Not persisted.
     */
    final Map<String, byte[]> lastDroppedKeys = new HashMap<>();

    /** The version of the last write that took effect. It never decreases, even when keys are deleted. */
    long version;

    /** True once the shard follows the rules of protocol version 6, which older releases cannot decode. */
    boolean isUpgraded;

    /**
     * The minimum key version, set by the last restore from a checkpoint; 0 if there was none. Stored rows keep their
     * older versions, but clients see at least this one.
     */
    long versionFloor;

    /** The number of keys. Like {@link #sizeBytes}, it is exact only after {@link ShardCounts} has settled it. */
    long keyCount;

    /** The total size of all keys and values, in bytes. */
    long sizeBytes;

    /** The replaced rows that have been subtracted from the key count and the size so far. Not persisted. */
    ReplacedRows subtracted = ReplacedRows.NONE;

    /** The number of further puts that read their old row, so that a pending count can be settled. Not persisted. */
    int readingPutsLeft;

    long sessionCount;

    /**
     * The session floor: the highest session id that has been evicted, or (0, 0) if none has. An unknown session at or
     * below the floor may have written before.
     */
    long sessionFloorMs;

    long sessionFloorRandom;

    /** A lower bound on the row keys of the shard's sessions, or null until this replica evicts one. Not persisted. */
    byte @Nullable [] sessionKeyLowerBound;

    /**
     * The shard clock: the latest timestamp applied from the log, or 0 if there was none. Keys expire according to this
     * time (HAZARDS T1).
     */
    long timeMs;

    /** A lower bound on the expiry times of the stored keys. All rows with an earlier expiry time have been deleted. */
    long nextExpiryMs = KvRowCodec.NO_EXPIRY;

    /**
     * The expiry index key at which the last deletion of expired keys stopped, or null if an index entry may precede
     * it. Not persisted.
     */
    byte @Nullable [] nextExpiryKey;

    /** The keys that may have a TTL, or null until a put needs to know them. Not persisted. */
    @Nullable
    ExpiringKeyFilter expiringKeys;

    /** A lower bound on how far the shard clock is ahead of this node's clock. Not persisted. */
    long clockOffsetMs;

    /** The Raft term in which this replica, as leader, issued timestamps for the shard. Not persisted. */
    long timestampTerm;

    /** The shard's recent watch events. Not persisted. */
    WatchEventBuffer.ShardEventBuffer events = new WatchEventBuffer.ShardEventBuffer(0);

    ShardMetadata(int id) {
        this.id = id;
    }

    /** Returns whether this group serves reads and writes for the shard (HAZARDS G4). */
    boolean isServed() {
        return status == ShardState.Status.SERVING || status == ShardState.Status.COPYING;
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
        events = new WatchEventBuffer.ShardEventBuffer(newVersion);
    }

    /** Returns whether the shard may contain a key with a TTL. */
    boolean hasExpiringKeys() {
        return nextExpiryMs != KvRowCodec.NO_EXPIRY;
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
        clockOffsetMs = timeMs - nowMs;
        timestampTerm = 0;
    }

    /** Returns this replica's estimate of the shard clock at the given time on the node's clock. */
    long estimateShardClockMs(long nowMs) {
        return Math.max(timeMs, nowMs + clockOffsetMs);
    }

    /**
     * Returns the expiry time of a key that is written now with the given TTL. A TTL of 0 means that the key does not
     * expire.
     */
    long expiryForTtl(long ttlMs) {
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
        lastDroppedKeys.clear();
    }

    ShardState toShardState() {
        boolean isOutgoing = status == ShardState.Status.COPYING || status == ShardState.Status.FROZEN;
        return new ShardState(
                id,
                status,
                configNumber,
                peerGroupId,
                cursor,
                estimatedKeyCount(),
                estimatedSizeBytes(),
                reads,
                writes,
                copiedBytes,
                isOutgoing ? estimatedSizeBytes() : totalBytes);
    }

    /** Returns the key count for reports. An estimate can be too low, but is never reported as negative. */
    long estimatedKeyCount() {
        return Math.max(0, keyCount);
    }

    long estimatedSizeBytes() {
        return Math.max(0, sizeBytes);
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

    void writeTo(BytesWriter out) {
        out.u8(isUpgraded ? FORMAT_UPGRADED : hasUsedTimestampsOrTtls() ? FORMAT_WITH_TIME : FORMAT);
        out.u8(status.ordinal());
        out.varint(configNumber);
        out.varint(peerGroupId);
        out.bytes(cursor);
        out.varint(copiedBytes);
        out.varint(totalBytes);
        out.varint(lastChangeNumber);
        out.bool(dropping);
        // The storage subtracts all replaced rows from this row, including those that were already subtracted here.
        encodeCounters(out, keyCount + subtracted.rows(), sizeBytes + KvRowCodec.sizeBytes(subtracted));
        if (isUpgraded || hasUsedTimestampsOrTtls()) {
            out.varint(timeMs);
            out.varint(nextExpiryMs);
        }
        if (isUpgraded) {
            out.varint(versionFloor);
        }
    }

    static ShardMetadata readFrom(byte[] key, BytesReader in) throws ProtocolException {
        ShardMetadata shard = new ShardMetadata((key[0] & 0xff) << 8 | key[1] & 0xff);
        int format = in.u8();
        if (format < FORMAT || format > FORMAT_UPGRADED) {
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
        shard.decodeMigratedCounters(in);
        if (format >= FORMAT_WITH_TIME) {
            shard.timeMs = in.varint();
            shard.nextExpiryMs = in.varint();
        }
        if (format == FORMAT_UPGRADED) {
            shard.isUpgraded = true;
            shard.versionFloor = in.varint();
        }
        in.end();
        return shard;
    }

    /** Encodes the shard's counters and its highest evicted session id, which migrate with the shard (HAZARDS E7). */
    void encodeMigratedCounters(BytesWriter out) {
        encodeCounters(out, keyCount, sizeBytes);
    }

    private void encodeCounters(BytesWriter out, long keys, long bytes) {
        out.varint(version);
        out.varint(keys);
        out.varint(bytes);
        out.varint(sessionCount);
        out.varint(sessionFloorMs);
        out.u64(sessionFloorRandom);
    }

    void decodeMigratedCounters(BytesReader in) throws ProtocolException {
        version = in.varint();
        keyCount = in.varint();
        sizeBytes = in.varint();
        sessionCount = in.varint();
        sessionFloorMs = in.varint();
        sessionFloorRandom = in.u64();
    }

    void resetToEmpty() {
        version = 0;
        isUpgraded = false;
        versionFloor = 0;
        keyCount = 0;
        sizeBytes = 0;
        sessionCount = 0;
        sessionFloorMs = 0;
        sessionFloorRandom = 0;
        sessionKeyLowerBound = null;
        timeMs = 0;
        nextExpiryMs = KvRowCodec.NO_EXPIRY;
        expiringKeys = null;
    }
}
