package kvctl.storage;

import java.util.TreeSet;
import kvctl.raft.StateMachine;
import kvctl.storage.common.StorageException;

/**
 * Receives a snapshot and stages it in a new set of tables, with a new generation number. Each chunk is committed
 * separately. Nothing refers to the staged tables until {@link #prepareInstall}, so a crash leaves the old state
 * intact, and the next startup deletes them (HAZARDS S5).
 */
final class SnapshotSink implements StateMachine.SnapshotSink, SnapshotChunk.SnapshotRecordListener {
    private final Storage storage;
    private final StoredGroup group;
    private final long index;
    private final long term;
    private final long generation;
    private final TreeSet<String> stagedTables = new TreeSet<>();

    private String table;
    private long chunkCount;
    private long receivedRows;
    private long flushNumber;
    private boolean complete;
    private boolean closed;

    SnapshotSink(Storage storage, StoredGroup group, long generation, long index, long term) {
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
        storage.checkNotFailed();
        if (closed) {
            throw new IllegalStateException("this snapshot was already installed or aborted");
        }
        if (chunk.length > 0) {
            SnapshotChunk.verify(chunkCount, chunk);
            storage.applyAtomically(() -> SnapshotChunk.decode(chunkCount, chunk, this));
            chunkCount++;
        }
    }

    @Override
    public void onTableStart(String name) {
        table = group.tablePrefix(generation) + name;
        stagedTables.add(table);
    }

    @Override
    public void onRow(byte[] key, byte[] value) {
        storage.stateStore().put(table, key, value);
        receivedRows++;
    }

    @Override
    public void onSnapshotEnd(long rowCount, long lastIncludedIndex, long lastIncludedTerm) {
        if (rowCount != receivedRows || lastIncludedIndex != index || lastIncludedTerm != term) {
            throw new StorageException("a received snapshot has " + receivedRows + " of " + rowCount
                    + " rows and ends at index " + lastIncludedIndex + ", expected " + index);
        }
        complete = true;
    }

    @Override
    public boolean prepareInstall() {
        checkInstallable();
        storage.checkNotFailed();
        try {
            if (group.preparedGeneration != generation) {
                storage.groups().prepareSwitch(group, generation, index, term);
                flushNumber = storage.stateStore().nextFlushNumber();
            }
            return storage.stateStore().advanceToFlush(flushNumber);
        } catch (RuntimeException e) {
            throw storage.recordFatalFailure(e);
        }
    }

    /**
     * Makes the staged tables the group's current state.
     *
     * @throws IllegalStateException if chunks are missing, or if called outside {@link Storage#save}
     */
    @Override
    public void install() {
        checkInstallable();
        closed = true;
        storage.installSnapshot(group, generation, index, term);
    }

    private void checkInstallable() {
        if (closed || !complete) {
            throw new IllegalStateException("a snapshot can be installed only once, after its last chunk");
        }
    }

    @Override
    public void abort() {
        if (!closed) {
            closed = true;
            if (group.preparedGeneration == generation) {
                storage.groups().saveRow(group);
            }
            stagedTables.forEach(storage.stateStore()::dropTable);
        }
    }
}
