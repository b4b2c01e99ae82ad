package kvctl.node.migration;

/**
 * The tuning parameters of shard migration: concurrency, chunk size and when to freeze a shard.
 *
 * @param maxConcurrentShards the maximum number of shards that one group receives from one other group at a time
 * @param chunkBytes the size of the rows in one chunk of a throttled migration. Otherwise a chunk is one slice of
 *     background work.
 * @param maxChunkBytes the size up to which chunks grow if the round trip is long. It is below the size of the largest
 *     row, so it adds nothing to the memory that a node must be able to spend on a chunk.
 * @param freezeAtChanges the source freezes a shard when at most this many changes remain to be copied; they determine
 *     the pause that clients see
 * @param stallWindowChunks if the backlog of changes does not halve within this many chunks, writes arrive about as
 *     fast as they are copied, and the shard is frozen anyway
 * @param maxStalledChanges the largest backlog with which a stalled shard is frozen; this limit doubles after each
 *     window in which the backlog did not shrink
 */
public record MigrationLimits(
        int maxConcurrentShards,
        int chunkBytes,
        int maxChunkBytes,
        int freezeAtChanges,
        int stallWindowChunks,
        int maxStalledChanges) {
    public static final MigrationLimits DEFAULT = new MigrationLimits(2, 64 << 10, 2 << 20, 64, 50, 2000);

    /** Creates limits with chunks of a fixed size. */
    public MigrationLimits(
            int maxConcurrentShards,
            int chunkBytes,
            int freezeAtChanges,
            int stallWindowChunks,
            int maxStalledChanges) {
        this(maxConcurrentShards, chunkBytes, chunkBytes, freezeAtChanges, stallWindowChunks, maxStalledChanges);
    }

    public MigrationLimits withMaxChunkBytes(int bytes) {
        return new MigrationLimits(
                maxConcurrentShards, chunkBytes, bytes, freezeAtChanges, stallWindowChunks, maxStalledChanges);
    }
}
