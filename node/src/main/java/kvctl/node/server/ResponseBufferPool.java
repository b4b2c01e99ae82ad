package kvctl.node.server;

import java.util.ArrayDeque;
import kvctl.protocol.BytesWriter;

/**
 * Recycles the buffers in which connections collect the responses of one iteration, so that an idle connection holds
 * none. Only the main loop may use this class.
 */
final class ResponseBufferPool {
    private static final int INITIAL_BUFFER_BYTES = 256;
    private static final int MAX_BUFFER_BYTES = 256 << 10;
    private static final int MAX_POOLED_BYTES = 1 << 20;

    private final ArrayDeque<BytesWriter> free = new ArrayDeque<>();
    private int pooledBytes;

    /** Returns an empty buffer. */
    BytesWriter take() {
        if (free.isEmpty()) {
            return new BytesWriter(INITIAL_BUFFER_BYTES);
        }
        pooledBytes -= free.element().array().length;
        return free.pop();
    }

    /** Returns a buffer to the pool. The caller must not use it afterwards. */
    void release(BytesWriter buffer) {
        int capacity = buffer.array().length;
        if (capacity <= MAX_BUFFER_BYTES && pooledBytes + capacity <= MAX_POOLED_BYTES) {
            buffer.truncate(0);
            free.push(buffer);
            pooledBytes += capacity;
        }
    }
}
