package kvctl.node.net;

import kvctl.node.memory.MemoryBudget;

/**
 * The memory for the frames of all clients, or of all peers. Small frames have their own pool, so they never wait for
 * large ones.
 */
public record FramePools(MemoryPool small, MemoryPool large) {
    /** The memory that is charged for a decoded frame in addition to its length. */
    public static final int FRAME_OVERHEAD_BYTES = 200;

    public static FramePools of(MemoryBudget budget, MemoryBudget.Share share) {
        long smallBytes = budget.smallFrameBytes(share);
        return new FramePools(
                new MemoryPool(smallBytes, budget.share(share)),
                new MemoryPool(budget.limitBytes(share) - smallBytes, budget.share(share)));
    }

    /** Returns the pool for a reservation of this size, which includes the overhead. */
    public MemoryPool poolFor(int bytes) {
        return bytes <= MemoryBudget.MAX_SMALL_BYTES + FRAME_OVERHEAD_BYTES ? small : large;
    }
}
