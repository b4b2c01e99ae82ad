package kvctl.storage.memtable;

import java.util.ArrayDeque;

/**
 * Recycles the byte arrays in which a {@link RowMap} stores its rows. They live for seconds, so without reuse they would
 * fill the old generation of the heap at the rate of writes and cause full garbage collections. Not thread-safe.
 */
final class ChunkPool {
    static final int CHUNK_BYTES = 32 << 10;

    private final ArrayDeque<byte[]> free = new ArrayDeque<>();

    /** Returns a chunk with arbitrary content. */
    byte[] take() {
        return free.isEmpty() ? new byte[CHUNK_BYTES] : free.pop();
    }

    void release(byte[] chunk) {
        free.push(chunk);
    }

    /** Leaves the unused chunks beyond {@code maxBytes} to the garbage collector. */
    void trimTo(long maxBytes) {
        while (!free.isEmpty() && (long) free.size() * CHUNK_BYTES > maxBytes) {
            free.pop();
        }
    }
}
