package kvctl.node.memory;

/**
 * The limits that a node's deterministic core enforces. A real node derives them from its {@link MemoryBudget}. A
 * simulation chooses small ones, so that a light load reaches them.
 *
 * @param fullLogBytes the size of all Raft logs beyond which new entries wait
 * @param writeWindowBytes the size of the large writes in flight beyond which the next one waits
 * @param smallWriteBytes the cost up to which a write is small, and overtakes large ones
 * @param maxWaitingSmallWriteBytes the size of the small writes that may wait because they read large values
 * @param smallValueBytes the size up to which a get does not wait for larger reads
 * @param iterationReadBytes the bytes that one iteration reads for clients before further large reads wait
 * @param maxWaitingReadBytes the size of the reads that may wait
 * @param groupCacheBytes the memory for the cached sessions and TTL filters of all groups together
 * @param lookupsPerReport the number of blind writes that one status report may look up to estimate key counts
 * @param watchHistoryBytes the size of the recent events that are kept for watches
 * @param sessionsPerShard the number of sessions beyond which a shard evicts one for each new one. It must be the same
 *     on all replicas.
 * @param maxSessionBytes the space for the sessions of all groups together, if it is less than their share of the storage
 */
public record CoreLimits(
        long fullLogBytes,
        long writeWindowBytes,
        long smallWriteBytes,
        long maxWaitingSmallWriteBytes,
        long smallValueBytes,
        long iterationReadBytes,
        long maxWaitingReadBytes,
        long groupCacheBytes,
        int lookupsPerReport,
        long watchHistoryBytes,
        int sessionsPerShard,
        long maxSessionBytes) {
    /** The number of sessions per shard in a real node. It decides how entries apply, so it must never change. */
    public static final int MAX_SESSIONS_PER_SHARD = 100_000;
}
