package kvctl.storage;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * Stores the tables of all state machines, buffering recent changes in memtables that a background thread flushes to
 * the {@link StorageEngine}. The node's event loop therefore does not wait for the engine's writes, syncs or cleaning,
 * and a frequently updated row is written only once per flush. After a crash, the tables reflect the end of some
 * transaction, and the Raft log restores the rest.
 */
final class StateStore {
    /** Backpressure limit: the event loop blocks when the memtables exceed the flush threshold by more than this. */
    private static final long BACKLOG_BYTES = 6 << 20;

    /** Under heavy write load, the periodic flush happens only on every n-th call to {@link #runMaintenance}. */
    private static final int MOST_RESTS = 4;

    /**
     * The write load counts as light while the active memtable is at most the flush threshold divided by this value.
     */
    private static final int FEW_PART = 16;

    private final Engine engine;
    private final Executor worker;
    private final long gatheredBytes;
    private final RowSizeCache lengths;
    private Memtable active = new Memtable();

    /** The immutable memtables that are waiting to be flushed, newest first. */
    private final Deque<Memtable> frozen = new ArrayDeque<>();

    private Supplier<Runnable> checkpoint = () -> () -> {};
    private BackgroundTask<Integer> writing;
    private Runnable written;
    private int rests;
    private BackgroundTask<Integer> maintaining;

    /**
     * Creates a state store on top of the engine.
     *
     * @param worker the background thread, or null to write each commit to the engine immediately
     */
    StateStore(Engine engine, Executor worker, StorageConfig config) {
        this.lengths = new RowSizeCache(config.lengthBytes());
        this.engine = engine;
        this.worker = worker == null ? Runnable::run : worker;
        this.gatheredBytes = worker == null ? 0 : config.gatheredBytes();
    }

    /**
     * Sets the hook that ties checkpoints of the write-ahead log to flushes.
     *
     * @param task called when a flush of all committed changes starts; the task that it returns is run once the flush
     *     is durable. Both run on the thread that uses this store.
     */
    void checkpoint(Supplier<Runnable> task) {
        checkpoint = task;
    }

    // ---- rows

    /** Returns the value of the key, or null if the row does not exist. */
    byte[] get(String table, byte[] key) {
        byte[] value = changed(table, key);
        return value == null ? engine.get(table, key) : value == Memtable.DELETED ? null : value;
    }

    /** Returns the length of the key's value in bytes, or -1 if the row does not exist. */
    int length(String table, byte[] key) {
        long hash = RowSizeCache.hash(table, key);
        int length = lengths.get(hash);
        if (length == RowSizeCache.UNKNOWN) {
            length = lookUp(table, key);
            lengths.learn(hash, length);
        }
        return length;
    }

    private int lookUp(String table, byte[] key) {
        byte[] value = changed(table, key);
        return value == null ? engine.length(table, key) : value == Memtable.DELETED ? -1 : value.length;
    }

    /**
     * Returns the newest value of the key in the memtables, which may be a tombstone, or null if no memtable contains
     * the key.
     */
    private byte[] changed(String table, byte[] key) {
        byte[] value = get(active, table, key);
        if (value == null && !frozen.isEmpty()) {
            for (Iterator<Memtable> each = frozen.iterator(); value == null && each.hasNext(); ) {
                value = get(each.next(), table, key);
            }
        }
        return value;
    }

    private static byte[] get(Memtable changes, String table, byte[] key) {
        var rows = changes.table(table);
        return rows == null ? null : rows.get(key);
    }

    void put(String table, byte[] key, byte[] value) {
        lengths.change(RowSizeCache.hash(table, key), value.length);
        active.put(table, key, value);
    }

    /** Deletes a row. Returns false if the row did not exist. */
    boolean delete(String table, byte[] key) {
        boolean there = lookUp(table, key) >= 0;
        if (there) {
            lengths.change(RowSizeCache.hash(table, key), -1);
            active.put(table, key, Memtable.DELETED);
        }
        return there;
    }

    /** Visits the table's rows in key order, starting at {@code from} (inclusive). The visitor must not write. */
    void scan(String table, byte[] from, RowVisitor visitor) {
        List<Memtable> changes = new ArrayList<>(frozen);
        changes.add(0, active);
        MergingVisitor.scan(changes, table, from, visitor, engine::scan);
    }

    /** Returns the sorted names of all tables. */
    List<String> tables() {
        return MergingVisitor.tables(List.of(active), MergingVisitor.tables(frozen, engine.tables()));
    }

    /** Removes a table, which must be empty. */
    void drop(String table) {
        active.drop(table);
    }

    /** Opens an immutable view of the last commit, restricted to tables whose names start with {@code prefix}. */
    Engine.View view(String prefix) {
        freeze();
        List<Memtable> changes = List.copyOf(frozen);
        Engine.View below = engine.view(prefix);
        return new Engine.View() {
            @Override
            public List<String> tables() {
                List<String> names = new ArrayList<>(MergingVisitor.tables(changes, below.tables()));
                names.removeIf(name -> !name.startsWith(prefix));
                return names;
            }

            @Override
            public void scan(String table, byte[] from, RowVisitor visitor) {
                MergingVisitor.scan(changes, table, from, visitor, below::scan);
            }

            @Override
            public void close() {
                below.close();
            }
        };
    }

    // ---- flushing

    /**
     * Ends a transaction and starts a flush if the active memtable is full. The changes since the previous commit are
     * always flushed together.
     */
    void commit() {
        takeNote(false);
        if (active.bytes() > gatheredBytes) {
            long bytes =
                    active.bytes() + frozen.stream().mapToLong(Memtable::bytes).sum();
            takeNote(bytes > gatheredBytes + BACKLOG_BYTES);
            write();
        }
    }

    /** Flushes all committed changes and waits until they are durable. */
    void sync() {
        do {
            takeNote(true);
            write();
        } while (writing != null);
    }

    /**
     * Performs periodic housekeeping: flushes the memtable even if it is not full, and lets the engine reclaim space.
     */
    void maintain() {
        takeNote(false);
        if (active.bytes() <= gatheredBytes / FEW_PART || ++rests >= MOST_RESTS) {
            write();
        }
        // Otherwise the read transaction of an idle node would pin files that the cleaner has emptied.
        engine.refresh();
        if (maintaining == null || maintaining.isDone()) {
            if (maintaining != null) {
                maintaining.await();
            }
            maintaining = new BackgroundTask<>(() -> {
                engine.maintain();
                return 0;
            });
            worker.execute(maintaining);
        }
    }

    private void freeze() {
        if (!active.isEmpty()) {
            frozen.addFirst(active);
            active = new Memtable();
        }
    }

    /** Starts a background flush of all committed changes, unless a flush is already running. */
    void write() {
        if (writing != null) {
            return;
        }
        freeze();
        if (frozen.isEmpty()) {
            return;
        }
        List<Memtable> changes = new ArrayList<>(frozen);
        rests = 0;
        written = checkpoint.get();
        writing = new BackgroundTask<>(() -> {
            for (int i = changes.size() - 1; i >= 0; i--) {
                engine.write(changes.get(i));
            }
            engine.sync();
            return changes.size();
        });
        worker.execute(writing);
        takeNote(false);
    }

    /**
     * Completes the current flush if it has finished, or waits for it if {@code wait} is true: discards the flushed
     * memtables and runs the checkpoint callback. Rethrows the failure of the background thread, if any.
     */
    private void takeNote(boolean wait) {
        if (writing == null || !(wait || writing.isDone())) {
            return;
        }
        int done = writing.await();
        writing = null;
        for (int i = 0; i < done; i++) {
            frozen.removeLast();
        }
        engine.refresh();
        written.run();
    }
}
