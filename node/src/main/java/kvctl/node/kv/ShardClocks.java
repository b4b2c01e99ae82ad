package kvctl.node.kv;

import java.util.ArrayList;
import java.util.List;
import kvctl.node.kv.command.TickCommand;

/**
 * The clocks of a group's shards at one moment, as estimated by one replica. The leader uses them to timestamp log
 * entries and to schedule key expiry.
 */
public final class ShardClocks {
    /**
     * The interval at which a shard with expiring keys gets a new timestamp. It bounds the shard time that is lost when
     * all replicas restart, which is the time since the last timestamp.
     */
    private static final long STAMP_EVERY_MS = 5000;

    private final ShardTable shards;
    private final Keys keys;
    private final long term;
    private final long nowMs;

    /**
     * Captures the shard clocks at {@code nowMs} on the node's clock.
     *
     * @param term the term of the last applied entry
     */
    ShardClocks(ShardTable shards, Keys keys, long term, long nowMs) {
        this.shards = shards;
        this.keys = keys;
        this.term = term;
        this.nowMs = nowMs;
    }

    /**
     * Returns the timestamp for a log entry that is proposed now. Only a leader that has applied an entry of its own
     * term may call this method (HAZARDS T2).
     */
    public long stamp(int shardId) {
        Shard shard = shards.find(shardId);
        shard.stampedTerm = term;
        return Math.max(1, shard.timeAt(nowMs));
    }

    /**
     * Encodes a command that advances the shard clock to the current time and deletes at most {@code maxRows} expired
     * keys. The precondition of {@link #issueTimestamp} applies.
     */
    public byte[] tick(int shardId, int mostRows) {
        return new TickCommand(shardId, stamp(shardId), mostRows).encode();
    }

    /** Returns whether the shard has ever applied a timestamp or has keys with a TTL. */
    public boolean isTimed(int shardId) {
        return shards.find(shardId).isTimed();
    }

    /** Returns whether the key is still visible but would expire with the next timestamp. */
    public boolean isOverdue(int shardId, byte[] key) {
        Shard shard = shards.find(shardId);
        long timeMs = shard.timeAt(nowMs);
        return shard.nextEndMs <= timeMs
                && shard.serves()
                && KvRows.endMs(keys.read(shard, Shard.rowKey(shardId, key))) <= timeMs;
    }

    /**
     * Returns the time in milliseconds from the last applied timestamp until the key expires. The result exceeds every
     * valid TTL if the key is missing or has no TTL.
     */
    public long leftMs(int shardId, byte[] key) {
        Shard shard = shards.find(shardId);
        return KvRows.endMs(keys.read(shard, Shard.rowKey(shardId, key))) - shard.timeMs;
    }

    /** Returns the ids of the shards that need a new timestamp now. */
    public List<Integer> due() {
        List<Integer> due = new ArrayList<>();
        for (Shard shard : shards.withEnds()) {
            if (dueMs(shard) <= nowMs) {
                due.add(shard.id);
            }
        }
        return due;
    }

    /**
     * Returns the time on the node's clock at which the next shard needs a timestamp, or {@link Long#MAX_VALUE} if no
     * key has a TTL.
     */
    public long nextDueMs() {
        long nextMs = Long.MAX_VALUE;
        for (Shard shard : shards.withEnds()) {
            nextMs = Math.min(nextMs, dueMs(shard));
        }
        return nextMs;
    }

    /**
     * Returns the time on the node's clock at which the shard needs its next timestamp. Periodic timestamps are aligned
     * across shards, so that they share one disk write.
     */
    private static long dueMs(Shard shard) {
        long stampedMs = shard.timeMs - shard.aheadMs;
        return Math.min(
                shard.nextEndMs - shard.aheadMs, (Math.floorDiv(stampedMs, STAMP_EVERY_MS) + 1) * STAMP_EVERY_MS);
    }
}
