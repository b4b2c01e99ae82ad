package kvctl.node.kv;

import java.util.ArrayList;
import java.util.List;
import kvctl.node.kv.command.TickCommand;

/** The times of a group's shards at one moment, as a replica counts them; for its leader, who stamps entries with them. */
public final class ShardClocks {
    /** A shard with ends gets a stamp so often: a restart of all its replicas loses the time since the last one. */
    private static final long STAMP_EVERY_MS = 5000;

    private final ShardTable shards;
    private final Keys keys;
    private final long term;
    private final long nowMs;

    /** @param term of the last entry that was applied */
    ShardClocks(ShardTable shards, Keys keys, long term, long nowMs) {
        this.shards = shards;
        this.keys = keys;
        this.term = term;
        this.nowMs = nowMs;
    }

    /** The stamp of an entry that is proposed now. Only a leader that has applied an entry of its own term may ask (HAZARDS T2). */
    public long stamp(int shardId) {
        Shard shard = shards.find(shardId);
        shard.stampedTerm = term;
        return Math.max(1, shard.timeAt(nowMs));
    }

    /** The entry that moves the shard's time on to now, and deletes so many rows of ended keys at most; see {@link #stamp}. */
    public byte[] tick(int shardId, int mostRows) {
        return new TickCommand(shardId, stamp(shardId), mostRows).encode();
    }

    /** Whether a stamp of the shard was ever applied. */
    public boolean isTimed(int shardId) {
        return shards.find(shardId).isTimed();
    }

    /** Whether the key is still there, but the next stamp would end it. */
    public boolean isOverdue(int shardId, byte[] key) {
        Shard shard = shards.find(shardId);
        long timeMs = shard.timeAt(nowMs);
        return shard.nextEndMs <= timeMs
                && shard.serves()
                && KvRows.endMs(keys.read(shard, Shard.rowKey(shardId, key))) <= timeMs;
    }

    /** The ms from the last stamp that was applied to the end of a key; more than any time to live if it is missing or has no end. */
    public long leftMs(int shardId, byte[] key) {
        Shard shard = shards.find(shardId);
        return KvRows.endMs(keys.read(shard, Shard.rowKey(shardId, key))) - shard.timeMs;
    }

    /** The shards that need a stamp now. */
    public List<Integer> due() {
        List<Integer> due = new ArrayList<>();
        for (Shard shard : shards.withEnds()) {
            if (dueMs(shard) <= nowMs) {
                due.add(shard.id);
            }
        }
        return due;
    }

    /** The moment on the node's clock when the first shard needs a stamp; {@link Long#MAX_VALUE} if no key has an end. */
    public long nextDueMs() {
        long nextMs = Long.MAX_VALUE;
        for (Shard shard : shards.withEnds()) {
            nextMs = Math.min(nextMs, dueMs(shard));
        }
        return nextMs;
    }

    /** The regular stamps of all shards fall on the same moments, so that they share a write to the disk. */
    private static long dueMs(Shard shard) {
        long stampedMs = shard.timeMs - shard.aheadMs;
        return Math.min(
                shard.nextEndMs - shard.aheadMs, (Math.floorDiv(stampedMs, STAMP_EVERY_MS) + 1) * STAMP_EVERY_MS);
    }
}
