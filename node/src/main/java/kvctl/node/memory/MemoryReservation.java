package kvctl.node.memory;

import java.util.function.LongConsumer;

/**
 * Memory that a request or a frame has reserved in a pool (HAZARDS A1). The memory returns to that pool exactly once,
 * however often the reservation is released.
 *
 * <p>This class is not thread-safe. A reservation has one owner at a time, which may hand it to another thread through
 * a queue.
 */
public final class MemoryReservation {
    private static final LongConsumer NO_POOL = bytes -> {};

    /** The reservation of no memory. Any thread may release it. */
    public static final MemoryReservation EMPTY = new MemoryReservation(NO_POOL, 0);

    private final LongConsumer pool;
    private final long bytes;
    private boolean isReleased;

    /**
     * Creates the reservation for memory that a pool has just granted.
     *
     * @param pool takes back the given number of bytes; a pool must pass the same object for all of its reservations
     */
    public MemoryReservation(LongConsumer pool, long bytes) {
        this.pool = pool;
        this.bytes = bytes;
    }

    /** Returns a reservation for memory that counts against the limits of queues, but was not taken from a pool. */
    public static MemoryReservation unpooled(long bytes) {
        return new MemoryReservation(NO_POOL, bytes);
    }

    /** Returns the size of the reservation, which does not change when it is released. */
    public long bytes() {
        return bytes;
    }

    public boolean isEmpty() {
        return bytes == 0;
    }

    /**
     * Returns a reservation that takes over the memory of this one and of another. The caller must use only the result
     * afterwards.
     *
     * @throws IllegalStateException if one of them has been released, or if they belong to different pools
     */
    public MemoryReservation merge(MemoryReservation other) {
        if (isEmpty() || other.isEmpty()) {
            return isEmpty() ? other : this;
        }
        if (isReleased || other.isReleased || !pool.equals(other.pool)) {
            throw new IllegalStateException("only unreleased reservations of the same pool can be merged");
        }
        isReleased = true;
        other.isReleased = true;
        return new MemoryReservation(pool, bytes + other.bytes);
    }

    /** Returns the memory to its pool. Further calls have no effect. */
    public void release() {
        if (!isEmpty() && !isReleased) {
            isReleased = true;
            pool.accept(bytes);
        }
    }
}
