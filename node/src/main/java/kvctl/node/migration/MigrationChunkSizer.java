package kvctl.node.migration;

import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import kvctl.node.control.ControlMessage.ShardChunkRequest;
import kvctl.node.kv.command.ShardChunk;
import kvctl.node.migration.MigrationProposalTracker.StepId;
import kvctl.protocol.ShardMap;
import kvctl.raft.ChunkSizer;

/**
 * Chooses the size of the chunks that this node sends to the target groups of migrations. A pull request for the end of
 * a chunk acknowledges that chunk, so the source can time the exchange with a target of any release. The shards that
 * move to one group share a {@link ChunkSizer}, so that each of them does not start with small chunks.
 */
final class MigrationChunkSizer {
    private final MigrationLimits limits;
    private final Map<Integer, ChunkSizer> sizerByTargetGroup = new TreeMap<>();
    private final Map<StepId, SentChunk> lastChunks = new TreeMap<>();

    private record SentChunk(byte[] startCursor, byte[] endCursor, int bytes, long sentMs, boolean isRetransmission) {}

    MigrationChunkSizer(MigrationLimits limits) {
        this.limits = limits;
    }

    /** Times the chunk that the request acknowledges, if any, and returns the size of the chunk that it asks for. */
    int chooseChunkBytes(ShardChunkRequest pull, long nowMs) {
        ChunkSizer sizer = sizerByTargetGroup.computeIfAbsent(
                pull.toGroupId(), groupId -> new ChunkSizer(limits.chunkBytes(), limits.maxChunkBytes()));
        SentChunk last = lastChunks.get(stepOf(pull));
        if (last != null && Arrays.equals(pull.cursor(), last.startCursor)) {
            sizer.onRetransmitted();
        } else if (last != null) {
            lastChunks.remove(stepOf(pull));
            if (!last.isRetransmission && Arrays.equals(pull.cursor(), last.endCursor)) {
                sizer.onAcknowledged(last.bytes, nowMs - last.sentMs);
            }
        }
        return sizer.chunkBytes();
    }

    /** Records the chunk that was read after {@link #chooseChunkBytes}. It must advance the cursor. */
    void onChunkSent(ShardChunkRequest pull, ShardChunk chunk, long nowMs) {
        boolean isRetransmission = lastChunks.containsKey(stepOf(pull));
        lastChunks.put(
                stepOf(pull),
                new SentChunk(chunk.startCursor(), chunk.endCursor(), chunk.rows().length, nowMs, isRetransmission));
    }

    private static StepId stepOf(ShardChunkRequest pull) {
        return new StepId(pull.fromGroupId(), pull.shardId(), pull.number());
    }

    /** Discards what was measured for migrations that have finished. */
    void discardObsoleteState(ShardMap current) {
        lastChunks
                .keySet()
                .removeIf(step -> step.configNumber() < current.number()
                        || step.configNumber() == current.number()
                                && current.movingTo()[step.shardId()] == ShardMap.NO_GROUP);
        if (current.moves() == 0) {
            sizerByTargetGroup.clear();
        }
    }
}
