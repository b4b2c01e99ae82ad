package kvctl.storage;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/** Tables that nothing refers to any more, deleted some rows at a time, so that no turn is held up by them. */
final class TableGarbageCollector {
    private static final byte[] FIRST = new byte[0];

    /** Where one call stops, too, since it has to read what it deletes. */
    static final long MOST_BYTES = 8 << 20;

    private final StateStore state;
    private final Deque<String> tables = new ArrayDeque<>();

    /** In the first of them; what is before it was deleted, and would be read again until the engine knows. */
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

    /** Inside a transaction. */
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
