package kvctl.node.topology;

/** The memory limits of a node's JVM. The launcher sets them, and the node's memory budget divides them. */
public final class JvmMemory {
    public static final long DEFAULT_HEAP_BYTES = 256L << 20;

    /** The heap that the budget's minimum shares and reserve need. A smaller setting may grow to this size. */
    public static final long MIN_SAFE_HEAP_BYTES = 128L << 20;

    private JvmMemory() {}

    /** Returns the size to which the JVM must be allowed to grow the heap of a node with this setting. */
    public static long maxHeapBytes(long heapBytes) {
        return Math.max(heapBytes, MIN_SAFE_HEAP_BYTES);
    }

    /** Returns the direct memory that holds the unsent messages and responses, and the connections' read buffers. */
    public static long maxDirectBytes(long heapBytes) {
        return maxHeapBytes(heapBytes) / 2 + (32 << 20);
    }
}
