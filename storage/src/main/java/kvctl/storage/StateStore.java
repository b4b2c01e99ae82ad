package kvctl.storage;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Stores the tables of all state machines, buffering recent changes in memtables that a background thread flushes to
 * the {@link StorageEngine}. The node's event loop therefore does not wait for the engine's writes, syncs or cleaning,
 * and a frequently updated row is written only once per flush. After a crash, the tables reflect the end of some
 * transaction, and the Raft log restores the rest.
 */
final class StateStore {
    /** Backpressure limit: the event loop blocks when the memtables exceed the flush threshold by more than this. */
    private static final long MAX_BACKLOG_BYTES = 6 << 20;

    /** Under heavy write load, the memtable is flushed only once per this many calls to {@link #runMaintenance}. */
    private static final int MAX_FLUSH_DEFERRALS = 4;

    /**
     * The write load counts as light, so that periodic flushes are not deferred, while the size of the active memtable
     * is at most the flush threshold divided by this value.
     */
    private static final int LIGHT_LOAD_DIVISOR = 16;

    private final StorageEngine engine;
    private final Executor worker;
    private final long flushThresholdBytes;
    private final RowSizeCache sizeCache;
    private Memtable active = new Memtable();

    /** The immutable memtables that are waiting to be flushed, newest first. */
    private final Deque<Memtable> frozen = new ArrayDeque<>();

    private Supplier<Runnable> checkpointHook = () -> () -> {};
    private @Nullable BackgroundTask<Integer> flushTask;
    private Runnable onFlushed;
    private int flushDeferrals;
    private @Nullable BackgroundTask<Integer> maintenanceTask;

    /**
     * Creates a state store on top of the engine.
     *
     * @param worker the background thread, or null to write each commit to the engine immediately
     */
    StateStore(StorageEngine engine, @Nullable Executor worker, StorageConfig config) {
        this.sizeCache = new RowSizeCache(config.rowSizeCacheBytes());
        this.engine = engine;
        this.worker = worker == null ? Runnable::run : worker;
        this.flushThresholdBytes = worker == null ? 0 : config.flushThresholdBytes();
    }

    /**
     * Sets the hook that ties checkpoints of the write-ahead log to flushes.
     *
     * @param task called when a flush of all committed changes starts; the task that it returns is run once the flush
     *     is durable. Both run on the thread that uses this store.
     */
    void setCheckpointHook(Supplier<Runnable> task) {
        checkpointHook = task;
    }

    // ---- rows

    /** Returns the value of the key, or null if the row does not exist. */
    byte @Nullable [] get(String table, byte[] key) {
        byte[] value = findInMemtables(table, key);
        return value == null ? engine.get(table, key) : value == Memtable.TOMBSTONE ? null : value;
    }

    /** Returns the length of the key's value in bytes, or -1 if the row does not exist. */
    int valueLength(String table, byte[] key) {
        long hash = RowSizeCache.hash(table, key);
        int length = sizeCache.get(hash);
        if (length == RowSizeCache.UNKNOWN) {
            length = uncachedValueLength(table, key);
            sizeCache.insert(hash, length);
        }
        return length;
    }

    private int uncachedValueLength(String table, byte[] key) {
        byte[] value = findInMemtables(table, key);
        return value == null ? engine.valueLength(table, key) : value == Memtable.TOMBSTONE ? -1 : value.length;
    }

    /**
     * Returns the newest value of the key in the memtables, which may be a tombstone, or null if no memtable contains
     * the key.
     */
    private byte @Nullable [] findInMemtables(String table, byte[] key) {
        byte[] value = getFromMemtable(active, table, key);
        if (value == null && !frozen.isEmpty()) {
            for (Iterator<Memtable> each = frozen.iterator(); value == null && each.hasNext(); ) {
                value = getFromMemtable(each.next(), table, key);
            }
        }
        return value;
    }

    private static byte @Nullable [] getFromMemtable(Memtable changes, String table, byte[] key) {
        var rows = changes.changedRows(table);
        return rows == null ? null : rows.get(key);
    }

    void put(String table, byte[] key, byte[] value) {
        sizeCache.updateIfPresent(RowSizeCache.hash(table, key), value.length);
        active.put(table, key, value);
    }

    /** Deletes a row. Returns false if the row did not exist. */
    boolean delete(String table, byte[] key) {
        boolean exists = uncachedValueLength(table, key) >= 0;
        if (exists) {
            sizeCache.updateIfPresent(RowSizeCache.hash(table, key), -1);
            active.put(table, key, Memtable.TOMBSTONE);
        }
        return exists;
    }

    /** Visits the table's rows in key order, starting at {@code from} (inclusive). The visitor must not write. */
    void scan(String table, byte[] from, RowVisitor visitor) {
        List<Memtable> changes = new ArrayList<>(frozen);
        changes.add(0, active);
        MemtableMergingVisitor.scanMerged(changes, table, from, visitor, engine::scan);
    }

    /** Returns the sorted names of all tables. */
    List<String> tableNames() {
        return MemtableMergingVisitor.mergeTableNames(
                List.of(active), MemtableMergingVisitor.mergeTableNames(frozen, engine.tableNames()));
    }

    /** Removes a table, which must be empty. */
    void dropTable(String table) {
        active.dropTable(table);
    }

    /** Opens an immutable view of the last commit, restricted to tables whose names start with {@code prefix}. */
    StorageEngine.ReadView openView(String prefix) {
        freezeMemtable();
        List<Memtable> changes = List.copyOf(frozen);
        StorageEngine.ReadView engineView = engine.openView(prefix);
        return new StorageEngine.ReadView() {
            @Override
            public List<String> tableNames() {
                List<String> names =
                        new ArrayList<>(MemtableMergingVisitor.mergeTableNames(changes, engineView.tableNames()));
                names.removeIf(name -> !name.startsWith(prefix));
                return names;
            }

            @Override
            public void scan(String table, byte[] from, RowVisitor visitor) {
                MemtableMergingVisitor.scanMerged(changes, table, from, visitor, engineView::scan);
            }

            @Override
            public void close() {
                engineView.close();
            }
        };
    }

    // ---- flushing

    /**
     * Ends a transaction and starts a flush if the active memtable is full. The changes since the previous commit are
     * always flushed together.
     */
    void commit() {
        completeFlush(false);
        if (active.sizeBytes() > flushThresholdBytes) {
            long bytes = active.sizeBytes()
                    + frozen.stream().mapToLong(Memtable::sizeBytes).sum();
            completeFlush(bytes > flushThresholdBytes + MAX_BACKLOG_BYTES);
            startFlush();
        }
    }

    /** Flushes all committed changes and waits until they are durable. */
    void flushAndWait() {
        do {
            completeFlush(true);
            startFlush();
        } while (flushTask != null);
    }

    /**
     * Performs periodic housekeeping: flushes the memtable even if it is not full, and lets the engine reclaim space.
     */
    void runMaintenance() {
        completeFlush(false);
        if (active.sizeBytes() <= flushThresholdBytes / LIGHT_LOAD_DIVISOR || ++flushDeferrals >= MAX_FLUSH_DEFERRALS) {
            startFlush();
        }
        // End the read transaction, which on an idle node would otherwise pin files that Xodus's log cleaner has
        // emptied.
        engine.refreshReadView();
        if (maintenanceTask == null || maintenanceTask.isDone()) {
            if (maintenanceTask != null) {
                maintenanceTask.runOrAwait();
            }
            maintenanceTask = new BackgroundTask<>(() -> {
                engine.runMaintenance();
                return 0;
            });
            worker.execute(maintenanceTask);
        }
    }

    private void freezeMemtable() {
        if (!active.isEmpty()) {
            frozen.addFirst(active);
            active = new Memtable();
        }
    }

    /** Starts a background flush of all committed changes, unless a flush is already running. */
    void startFlush() {
        if (flushTask != null) {
            return;
        }
        freezeMemtable();
        if (frozen.isEmpty()) {
            return;
        }
        List<Memtable> changes = new ArrayList<>(frozen);
        flushDeferrals = 0;
        onFlushed = checkpointHook.get();
        flushTask = new BackgroundTask<>(() -> {
            for (int i = changes.size() - 1; i >= 0; i--) {
                engine.write(changes.get(i));
            }
            engine.sync();
            return changes.size();
        });
        worker.execute(flushTask);
        completeFlush(false);
    }

    /**
     * Completes the current flush if it has finished, or waits for it if {@code wait} is true: discards the flushed
     * memtables and runs the checkpoint callback. Rethrows the failure of the background thread, if any.
     */
    private void completeFlush(boolean wait) {
        if (flushTask == null || !(wait || flushTask.isDone())) {
            return;
        }
        int flushedCount = flushTask.runOrAwait();
        flushTask = null;
        for (int i = 0; i < flushedCount; i++) {
            frozen.removeLast();
        }
        engine.refreshReadView();
        onFlushed.run();
    }
}
