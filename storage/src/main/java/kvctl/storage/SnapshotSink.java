package kvctl.storage;

import java.util.TreeSet;
import kvctl.raft.StateMachine;

/**
 * Receives a snapshot and stages it in tables of a new generation. Each chunk is committed separately. Nothing refers
 * to the staged tables until {@link #install}, so a crash leaves the old state intact, and the next startup deletes
 * them (HAZARDS S5).
 */
final class SnapshotSink implements StateMachine.SnapshotSink, SnapshotChunk.Reader {
    private final Storage storage;
    private final Group group;
    private final long index;
    private final long term;
    private final long generation;
    private final TreeSet<String> staged = new TreeSet<>();

    private String table;
    private long chunks;
    private long received;
    private boolean complete;
    private boolean over;

    SnapshotSink(Storage storage, Group group, long generation, long index, long term) {
        this.storage = storage;
        this.group = group;
        this.generation = generation;
        this.index = index;
        this.term = term;
    }

    /**
     * Verifies a snapshot chunk and stages its rows.
     *
     * @throws StorageException if the chunk is corrupt; this error is not fatal for the storage
     */
    @Override
    public void write(byte[] chunk) {
        storage.check();
        if (over) {
            throw new IllegalStateException("this snapshot was installed or aborted");
        }
        if (chunk.length > 0) {
            SnapshotChunk.verify(chunks, chunk);
            storage.applyAtomically(() -> {
                long before = received;
                SnapshotChunk.read(chunks, chunk, this);
                // Delete more garbage rows than were received, or the remains of repeatedly restarted transfers would
                // fill the disk.
                storage.garbage.deleteSome((int) (2 * (received - before)));
            });
            chunks++;
        }
    }

    @Override
    public void table(String name) {
        table = group.tablePrefix(generation) + name;
        staged.add(table);
    }

    @Override
    public void row(byte[] key, byte[] value) {
        storage.state().put(table, key, value);
        received++;
    }

    @Override
    public void end(long rowCount, long lastIncludedIndex, long lastIncludedTerm) {
        if (rowCount != received || lastIncludedIndex != index || lastIncludedTerm != term) {
            throw new StorageException("a received snapshot has " + received + " rows of " + rowCount + " and ends at "
                    + lastIncludedIndex + ", not at " + index);
        }
        complete = true;
    }

    /**
     * Makes the staged tables the group's current state.
     *
     * @throws IllegalStateException if chunks are missing, or if called outside {@link Storage#save}
     */
    @Override
    public void install() {
        if (over || !complete) {
            throw new IllegalStateException("a snapshot is installed once, after its last chunk");
        }
        over = true;
        storage.install(group, generation, index, term);
    }

    @Override
    public void abort() {
        if (!over) {
            over = true;
            staged.forEach(storage::discard);
        }
    }
}
