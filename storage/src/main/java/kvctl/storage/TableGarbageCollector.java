package kvctl.storage;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Deletes unreferenced tables incrementally, a limited number of rows at a time, so that deletion does not stall the
 * event loop.
 */
final class TableGarbageCollector {
    private static final byte[] FIRST = new byte[0];

    /**
     * The maximum number of bytes deleted per call. A row limit alone is not enough, because rows have to be read to be
     * deleted.
     */
    static final long MOST_BYTES = 8 << 20;

    private final StateStore state;
    private final Deque<String> tables = new ArrayDeque<>();

    /**
     * The key at which deletion resumes in the first queued table. Earlier rows are already deleted, but a scan would
     * read them again until the deletions are flushed to the engine.
     */
    private byte[] from = FIRST;

    TableGarbageCollector(StateStore state) {
        this.state = state;
    }

    void add(String table) {
        tables.add(table);
    }

    boolean isEmpty() {
        return tables.isEmpty();
    }

    /** Deletes up to {@code maxRows} rows from the first queued table. Must be called inside a transaction. */
    void deleteSome(int atMost) {
        if (tables.isEmpty() || atMost == 0) {
            return;
        }
        String table = tables.peekFirst();
        List<byte[]> keys = new ArrayList<>();
        long[] bytes = {0};
        state.scan(table, from, (key, value) -> {
            keys.add(key);
            bytes[0] += key.length + value.length;
            return keys.size() < atMost && bytes[0] < MOST_BYTES;
        });
        keys.forEach(key -> state.delete(table, key));
        if (keys.size() < atMost && bytes[0] < MOST_BYTES) {
            state.drop(tables.removeFirst());
            from = FIRST;
        } else {
            from = keys.get(keys.size() - 1);
        }
    }
}
