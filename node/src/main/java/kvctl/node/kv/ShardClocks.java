package kvctl.node.kv;

import java.util.ArrayList;
import java.util.List;
import kvctl.node.kv.command.ClockTickCommand;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Limits;

/**
 * The clocks of a group's shards at one moment, as estimated by one replica. The leader uses them to timestamp log
 * entries and to schedule key expiry.
 */
public final class ShardClocks {
    /**
     * The interval at which the leader advances the clock of a shard with expiring keys. If all replicas restart, the
     * shard clock falls behind by the time since its last timestamp, which this interval bounds.
     */
    private static final long TIMESTAMP_INTERVAL_MS = 5000;

    private final ShardMetadataTable shards;
    private final KeyTable keys;
    private final long term;
    private final long nowMs;
    private final long wallClockMs;

    /**
     * Captures the shard clocks at {@code nowMs} on the node's clock.
     *
     * @param term the term of the last applied entry
     */
    ShardClocks(ShardMetadataTable shards, KeyTable keys, long term, long nowMs, long wallClockMs) {
        this.shards = shards;
        this.keys = keys;
        this.term = term;
        this.nowMs = nowMs;
        this.wallClockMs = wallClockMs;
    }

    /**
     * Returns the timestamp for a log entry that is proposed now. Only a leader that has applied an entry of its own
     * term may call this method (HAZARDS T2).
     */
    public long issueTimestamp(int shardId) {
        ShardMetadata shard = shards.getOrDefault(shardId);
        shard.local.timestampTerm = term;
        return Math.max(1, shard.estimateShardClockMs(nowMs));
    }

    /**
     * Returns the Unix time for a log entry that is proposed now, or 0 if the entry needs none.
     *
     * @param usesAbsoluteExpiry whether the entry itself contains an absolute expiry time
     */
    public long issueWallClock(int shardId, boolean usesAbsoluteExpiry) {
        return usesAbsoluteExpiry || shards.getOrDefault(shardId).hasAbsoluteExpiries() ? Math.max(1, wallClockMs) : 0;
    }

    /**
     * Encodes a command that advances the shard clock to the current time and deletes at most {@code maxRows} expired
     * keys. The precondition of {@link #issueTimestamp} applies.
     */
    public byte[] encodeClockTick(int shardId, int maxRows) {
        return new ClockTickCommand(shardId, issueTimestamp(shardId), maxRows, issueWallClock(shardId, false)).encode();
    }

    /** Returns whether the shard has ever applied a timestamp or has keys with a TTL. */
    public boolean hasUsedTimestampsOrTtls(int shardId) {
        return shards.getOrDefault(shardId).hasUsedTimestampsOrTtls();
    }

    /**
     * Returns whether the TTL of any of the keys has elapsed although that key is still visible, because the shard clock
     * has not been advanced yet. It reads no more rows than one request may.
     */
    public boolean isAnyExpiryOverdue(int shardId, List<byte[]> plainKeys) {
        ShardMetadata shard = shards.getOrDefault(shardId);
        if (!shard.isServed() || !(isDue(shard, shard.nextExpiryMs) || isDue(shard, shard.nextAbsoluteExpiry))) {
            return false;
        }
        long bytes = 0;
        for (int i = 0; i < plainKeys.size() && bytes <= Limits.MAX_TXN_ACCESSED_BYTES; i++) {
            byte[] row = keys.read(shard, ShardMetadata.rowKey(shardId, plainKeys.get(i)));
            if (isDue(shard, KvRowCodec.expiryMs(row))) {
                return true;
            }
            bytes += keys.rowBytes(shard, plainKeys.get(i));
        }
        return false;
    }

    private boolean isDue(ShardMetadata shard, long expiryMs) {
        return KvRowCodec.remainingMs(expiryMs, shard.estimateShardClockMs(nowMs), wallClockMs) <= 0;
    }

    /**
     * Returns the time in milliseconds from the last applied timestamp until the key expires. The result exceeds every
     * valid TTL if the key is missing or has no TTL.
     */
    public long remainingTtlMs(int shardId, byte[] key) {
        ShardMetadata shard = shards.getOrDefault(shardId);
        return shard.remainingMs(KvRowCodec.expiryMs(keys.read(shard, ShardMetadata.rowKey(shardId, key))));
    }

    /** Returns whether any shard has rows that had expired by its last timestamp and await deletion. */
    public boolean hasExpiredRows() {
        return shards.shardsWithExpiringKeys().stream().anyMatch(ShardMetadata::hasExpiredRows);
    }

    /** Returns the ids of the shards whose clock must be advanced now by a tick command. */
    public List<Integer> shardsDueForClockTick() {
        List<Integer> due = new ArrayList<>();
        for (ShardMetadata shard : shards.shardsWithExpiringKeys()) {
            if (tickDueMs(shard) <= nowMs) {
                due.add(shard.id);
            }
        }
        return due;
    }

    /**
     * Returns the time on the node's clock at which the next clock tick command is due for any shard, or
     * {@link Long#MAX_VALUE} if no key has a TTL.
     */
    public long nextTickMs() {
        long nextMs = Long.MAX_VALUE;
        for (ShardMetadata shard : shards.shardsWithExpiringKeys()) {
            nextMs = Math.min(nextMs, tickDueMs(shard));
        }
        return nextMs;
    }

    /**
     * Returns the time on the node's clock at which the shard's next clock tick command is due. Periodic ticks are
     * aligned across shards, so that they share one disk write.
     */
    private long tickDueMs(ShardMetadata shard) {
        long lastTimestampMs = shard.timeMs - shard.local.clockOffsetMs;
        long dueMs = (Math.floorDiv(lastTimestampMs, TIMESTAMP_INTERVAL_MS) + 1) * TIMESTAMP_INTERVAL_MS;
        if (shard.nextExpiryMs != KvRowCodec.NO_EXPIRY) {
            dueMs = Math.min(dueMs, shard.nextExpiryMs - shard.local.clockOffsetMs);
        }
        if (shard.hasAbsoluteExpiries()) {
            long waitMs = AbsoluteExpiry.decode(shard.nextAbsoluteExpiry) - Math.max(wallClockMs, shard.wallClockMs);
            dueMs = Math.min(dueMs, nowMs + waitMs);
        }
        return dueMs;
    }
}
