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
    private static final byte[] MIN_KEY = new byte[0];

    /**
     * The maximum number of bytes of dropped tables deleted in one batch. A row limit alone is not enough, because rows
     * have to be read to be deleted.
     */
    static final long MAX_BATCH_BYTES = 8 << 20;

    private final StateStore state;
    private final Deque<String> tables = new ArrayDeque<>();

    /**
     * The key at which deletion resumes in the first queued table. Earlier rows are already deleted, but a scan would
     * read them again until the deletions are flushed to the engine.
     */
    private byte[] resumeKey = MIN_KEY;

    TableGarbageCollector(StateStore state) {
        this.state = state;
    }

    void enqueueTable(String table) {
        tables.add(table);
    }

    boolean isEmpty() {
        return tables.isEmpty();
    }

    /** Deletes up to {@code maxRows} rows from the first queued table. Must be called inside a transaction. */
    void deleteRowBatch(int maxRows) {
        if (tables.isEmpty() || maxRows == 0) {
            return;
        }
        String table = tables.peekFirst();
        List<byte[]> keys = new ArrayList<>();
        long[] bytes = {0};
        state.scan(table, resumeKey, (key, value) -> {
            keys.add(key);
            bytes[0] += key.length + value.length;
            return keys.size() < maxRows && bytes[0] < MAX_BATCH_BYTES;
        });
        keys.forEach(key -> state.put(table, key, RowMap.TOMBSTONE));
        if (keys.size() < maxRows && bytes[0] < MAX_BATCH_BYTES) {
            state.dropTable(tables.removeFirst());
            resumeKey = MIN_KEY;
        } else {
            resumeKey = keys.get(keys.size() - 1);
        }
    }
}
