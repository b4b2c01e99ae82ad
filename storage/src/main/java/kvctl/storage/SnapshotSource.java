package kvctl.storage;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.raft.Entry;
import kvctl.raft.StateMachine;

/** Streams a point-in-time view of a group's tables as a snapshot, in the format of {@link SnapshotChunk}. */
final class SnapshotSource implements StateMachine.SnapshotSource {
    private static final byte[] FIRST = new byte[0];

    private final Storage storage;
    private final Engine.View view;
    private final int prefixLength;
    private final List<String> tables;
    private final long index;
    private final long term;
    private final SnapshotChunk.Writer chunk = new SnapshotChunk.Writer();

    /**
     * The name of the table that retains the log entries following the snapshot. No group state refers to this table,
     * so the next startup deletes it after a crash.
     */
    private final String behind;

    private final Records records = new Records();
    private boolean keeps;

    private int table;
    private byte[] from = FIRST;
    private long rows;
    /**
     * The time since which the snapshot has been idle, or -1 if it was opened or read after the last call to
     * {@link #closeIfIdle}.
     */
    private long idleSinceMs = -1;

    private boolean ended;
    private boolean expired;

    /**
     * Creates a snapshot of the given view.
     *
     * @param uniqueGeneration an unused generation, under which the retained log entries are stored
     */
    SnapshotSource(Storage storage, Group group, long number, Engine.View view) {
        this.storage = storage;
        this.view = view;
        this.prefixLength = group.tablePrefix(group.stateGeneration).length();
        this.tables = view.tables();
        this.index = group.lastApplied;
        this.term = group.lastAppliedTerm;
        this.behind = group.tablePrefix(number) + "behind";
    }

    @Override
    public long lastIncludedIndex() {
        return index;
    }

    @Override
    public long lastIncludedTerm() {
        return term;
    }

    /**
     * Returns the next chunk, an empty array after the last chunk, or null if the snapshot was closed or was expired by
     * {@link Storage#runMaintenance}.
     */
    @Override
    public byte[] read(int maxBytes) {
        if (expired) {
            return null;
        }
        storage.check();
        idleSinceMs = -1;
        if (ended) {
            return FIRST;
        }
        try {
            fill(maxBytes);
        } catch (RuntimeException e) {
            throw storage.fail(e);
        }
        return chunk.finish();
    }

    private void fill(int maxBytes) {
        chunk.begin();
        while (table < tables.size()) {
            String name = tables.get(table);
            chunk.table(name.substring(prefixLength));
            boolean[] full = {false};
            view.scan(name, from, (key, value) -> {
                chunk.row(key, value);
                rows++;
                full[0] = chunk.size() >= maxBytes;
                if (full[0]) {
                    from = Arrays.copyOf(key, key.length + 1); // The smallest key after this one.
                }
                return !full[0];
            });
            if (full[0]) {
                return;
            }
            table++;
            from = FIRST;
        }
        chunk.end(rows, index, term);
        ended = true;
    }

    @Override
    public void retainEntries(List<Entry> entries) {
        if (!expired) {
            keeps = true;
            storage.applyAtomically(() -> entries.forEach(
                    entry -> storage.state().put(behind, Records.indexKey(entry.index()), records.log(entry))));
        }
    }

    @Override
    public List<Entry> readRetainedEntries(long from, long maxBytes) {
        idleSinceMs = -1;
        List<Entry> found = new ArrayList<>();
        long[] bytes = {0};
        if (!expired) {
            storage.state().scan(behind, Records.indexKey(from), (key, row) -> {
                Entry entry = records.log(Records.index(key), row);
                if (entry == null) {
                    throw storage.fail(new StorageException("an entry that was kept for a follower is damaged"));
                }
                bytes[0] += entry.sizeBytes();
                boolean fits = found.isEmpty() || bytes[0] <= maxBytes;
                if (fits) {
                    found.add(entry);
                }
                return fits && bytes[0] < maxBytes;
            });
        }
        return found;
    }

    /**
     * Closes the snapshot if it has not been read for {@code maxIdleMs}.
     *
     * @return true if the snapshot is closed, by this call or earlier
     */
    boolean expire(long nowMs, long maxMs) {
        if (idleSinceMs < 0) {
            idleSinceMs = nowMs;
        }
        if (!expired && nowMs - idleSinceMs >= maxMs) {
            close();
        }
        return expired;
    }

    @Override
    public void close() {
        expired = true;
        view.close();
        if (keeps) {
            keeps = false;
            storage.discard(behind);
        }
    }
}
