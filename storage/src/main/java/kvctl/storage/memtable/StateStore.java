package kvctl.storage.memtable;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import kvctl.raft.RaftStore.WritePressure;
import kvctl.storage.common.BackgroundTask;
import kvctl.storage.common.CodeProbe;
import kvctl.storage.common.DeferredValue;
import kvctl.storage.common.DiskWaitTimer;
import kvctl.storage.common.Prefetch;
import kvctl.storage.common.RowCursor;
import kvctl.storage.common.RowVisitor;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.engine.StorageEngine;
import kvctl.storage.engine.Tombstone;
import org.jspecify.annotations.Nullable;

/**
 * Stores the tables of all state machines, buffering recent changes in memtables that a background thread flushes to
 * the {@link StorageEngine} with a {@link MemtableFlush}. The node's event loop therefore does not wait for the
 * engine's writes, syncs or cleaning, and a frequently updated row is written only once per flush. After a crash, the
 * tables reflect the end of some transaction, and the Raft log restores the rest.
 *
 * <p>The replicas of a group flush at about the same time, so a flush at full speed would cause a latency
 * spike. A flush is therefore throttled until the next one is almost due or the event loop has to wait for it.
 */
public final class StateStore {

    /** A lookup in the engine counts as this many bytes of a transaction, because it may have to read pages. */
    private static final int ENGINE_LOOKUP_BYTES = 1 << 10;

    /** The bytes that an idle node may write between two calls to {@link #runMaintenance}, such as TTL clock ticks. */
    private static final int MAX_IDLE_BYTES = 32 << 10;

    private final StorageEngine engine;
    private final Executor worker;
    private final StorageConfig config;
    private final long maxMemtableBytes;
    private final long fullTransactionBytes;
    private final DiskWaitTimer transactionTimer;
    private final RowCache cache;
    private final ChunkPool pool = new ChunkPool();
    private final ReplacedRowLedger ledger = new ReplacedRowLedger();
    private Memtable active = new Memtable(pool);
    private long flushThresholdBytes;
    private long fullMemtableBytes;
    private LongSupplier borrowedBytes = () -> 0;
    private long lentBytes;
    private long prefetchLentBytes;

    /** An empty memtable that has been used before, or null. */
    private @Nullable Memtable spare;

    /** The immutable memtables that are waiting to be flushed, newest first. */
    private final Deque<Memtable> frozen = new ArrayDeque<>();

    /** The views that read frozen memtables. */
    private final List<StateStoreView> viewsOfMemtables = new ArrayList<>();

    private Supplier<Runnable> checkpointHook = () -> () -> {};
    private @Nullable BackgroundTask<Integer> flushTask;
    private Runnable onFlushed;

    /** The number of the running flush, or else of the last one. */
    private long flushNumber;

    /** The number of frozen memtables that belong to the current flush. */
    private int flushingCount;

    private long transactionBytes;

    /** True if the next flush could not start on time, because the previous one was still running. */
    private boolean isFlushOverdue;

    private final FlushSchedule schedule = new FlushSchedule();
    private long bytesSinceMaintenance;
    private @Nullable BackgroundTask<Integer> maintenanceTask;

    /**
     * Creates a state store on top of the engine.
     *
     * @param worker the background thread, or null to write each commit to the engine immediately
     */
    public StateStore(StorageEngine engine, @Nullable Executor worker, StorageConfig config) {
        this.config = config;
        this.cache = new RowCache(worker == null ? 0 : config.rowCacheBytes());
        this.fullMemtableBytes = config.fullMemtableBytes();
        this.maxMemtableBytes = config.memtableBytes();
        this.fullTransactionBytes = config.fullTransactionBytes();
        this.engine = engine;
        this.transactionTimer = startDiskWaitTimer();
        this.worker = worker == null ? Runnable::run : worker;
        this.flushThresholdBytes = worker == null ? 0 : config.flushThresholdBytes();
    }

    /**
     * Sets the hook that ties checkpoints of the write-ahead log to flushes.
     *
     * @param task called when a flush of all committed changes starts; the task that it returns is run once the flush
     *     is durable. Both run on the thread that uses this store.
     */
    public void setCheckpointHook(Supplier<Runnable> task) {
        checkpointHook = task;
    }

    /** See {@code Storage.lendMemory}. A store that writes each commit to the engine has no memory to lend. */
    public void lendMemory(LongSupplier newBorrowedBytes) {
        if (flushThresholdBytes > 0) {
            borrowedBytes = newBorrowedBytes;
        }
    }

    /**
     * Resizes the memtables and the row cache if the lent memory has changed. The size at which {@link #commit} blocks
     * stays the same, so memtables that are now too large only cause write pressure until they have been flushed.
     */
    public void updateLentMemory() {
        long bytes = Math.min(borrowedBytes.getAsLong(), config.lendableBytes());
        long prefetchBytes = engine.prefetchedBytes() > 0 ? config.prefetchCacheBytes() : 0;
        if (bytes != lentBytes || prefetchBytes != prefetchLentBytes) {
            prefetchLentBytes = prefetchBytes;
            lentBytes = bytes;
            long memtablePart = config.memtablePartOf(bytes);
            StorageConfig reduced = config.withMemory(config.cacheBytes(), config.memtableBytes() - memtablePart);
            flushThresholdBytes = reduced.flushThresholdBytes();
            fullMemtableBytes = reduced.fullMemtableBytes();
            pool.trimTo(fullMemtableBytes - memtableBytes());
            cache.resize(Math.max(0, config.rowCacheBytes() - (bytes - memtablePart) - prefetchBytes));
        }
    }

    // ---- rows

    /** Returns the value of the key, or null if the row does not exist. */
    public byte @Nullable [] get(String table, byte[] key) {
        int hash = RowMap.hash(table, key);
        byte[] value = findInMemory(table, key, hash);
        if (value == null) {
            transactionBytes += ENGINE_LOOKUP_BYTES;
            value = Objects.requireNonNullElse(engine.get(table, key), Tombstone.VALUE);
            if (!ledger.isSummaryTable(table)) {
                cache.add(table, key, hash, value);
            }
        }
        transactionBytes += value.length;
        return value == Tombstone.VALUE ? null : value;
    }

    /** Returns the length of the key's value in bytes, or -1 if the row does not exist. */
    public int valueLength(String table, byte[] key) {
        byte[] value = findInMemory(table, key, RowMap.hash(table, key));
        if (value != null) {
            return Memtable.lengthOf(value);
        }
        transactionBytes += ENGINE_LOOKUP_BYTES;
        return engine.valueLength(table, key);
    }

    /** Returns whether a row can be read without the engine. */
    public boolean isInMemory(String table, byte[] key) {
        return findInMemory(table, key, RowMap.hash(table, key)) != null;
    }

    /** Prepares a {@link #get}, unless the row is in memory. */
    public Prefetch prefetch(String table, byte[] key) {
        return isInMemory(table, key) ? Prefetch.NONE : engine.prefetch(table, key);
    }

    /** Prepares a {@link #scan}. */
    public Prefetch prefetch(String table, byte[] from, Prefetch.Range range) {
        return engine.prefetch(table, from, range);
    }

    public DiskWaitTimer startDiskWaitTimer() {
        return new DiskWaitTimer(engine::readWaitNs);
    }

    /** Returns the key's value, which may be a tombstone, or null if only the engine knows it. */
    private byte @Nullable [] findInMemory(String table, byte[] key, int hash) {
        if (ledger.isSummaryTable(table)) {
            List<Memtable> corrected = ledger.correctedMemtables(table, memtables(), engine::valueLength);
            return Memtable.findNewest(corrected, table, key, hash);
        }
        byte[] value = cache.get(table, key, hash);
        if (value == null) {
            value = active.get(table, key, hash);
        }
        if (value == null && !frozen.isEmpty()) {
            value = Memtable.findNewest(frozen, table, key, hash);
            if (value != null) {
                CodeProbe.FROZEN_MEMTABLE_READ.hit();
            }
        }
        return value;
    }

    /** Returns all memtables, newest first. */
    private List<Memtable> memtables() {
        List<Memtable> all = new ArrayList<>(frozen.size() + 1);
        all.add(active);
        all.addAll(frozen);
        return all;
    }

    /** Implements {@code CountedTable.putBlind}. */
    public int putBlind(String table, byte[] key, byte[] value, String summaryTable, SummaryAdjuster adjuster) {
        ledger.openAccountIfAbsent(table, summaryTable, adjuster);
        return store(table, key, value, true);
    }

    /** Implements {@code CountedTable.replacedRows}. */
    public ReplacedRows replacedRows(String summaryTable, int partition, int maxLookups) {
        return ledger.replacedRows(summaryTable, partition, memtables(), maxLookups, engine::valueLength);
    }

    public void put(String table, byte[] key, byte[] value) {
        store(table, key, value, false);
    }

    /** Stores a value that is built later. It counts with its full size, because any read may build it. */
    public void putDeferred(String table, byte[] key, DeferredValue value) {
        store(table, key, Tombstone.VALUE, false);
        recordChange(value.length());
        int hash = RowMap.hash(table, key);
        cache.replaceIfPresent(table, key, hash, value);
        active.rows().replaceIfPresent(table, key, hash, value);
    }

    /** Implements {@code GroupTables.Table.findDeferred}. */
    public @Nullable DeferredValue findDeferred(String table, byte[] key) {
        return active.rows().findReference(table, key);
    }

    private void recordChange(int bytes) {
        schedule.recordChange(bytes);
        bytesSinceMaintenance += bytes;
        transactionBytes += bytes;
    }

    private int store(String table, byte[] key, byte[] value, boolean isBlind) {
        int hash = RowMap.hash(table, key);
        recordChange(key.length + value.length);
        cache.update(table, key, hash, value);
        return active.put(table, key, hash, value, isBlind);
    }

    /** Deletes a row. Returns false if the row did not exist. */
    public boolean delete(String table, byte[] key) {
        int length = valueLength(table, key);
        boolean exists = length >= 0;
        if (exists) {
            schedule.recordChange(length);
            store(table, key, Tombstone.VALUE, false);
        }
        return exists;
    }

    /** Visits the table's rows in key order, starting at {@code from} (inclusive). The visitor must not write. */
    public void scan(String table, byte[] from, RowVisitor visitor) {
        openCursor(table, from).visitRemaining(visitor);
    }

    public RowCursor openCursor(String table, byte[] from) {
        List<Memtable> changes = ledger.correctedMemtables(table, memtables(), engine::valueLength);
        return MemtableCursor.merge(changes, table, from, engine.openCursor(table, from));
    }

    /** Returns the sorted names of all tables. */
    public List<String> tableNames() {
        return Memtable.mergeTableNames(memtables(), engine.tableNames());
    }

    /** Removes a table and its rows, which stay readable until the next flush. */
    public void dropTable(String table) {
        active.dropTable(table);
        schedule.expedite();
    }

    /** Opens an immutable view of the last commit, restricted to tables whose names start with {@code prefix}. */
    public StorageEngine.ReadView openView(String prefix) {
        freezeMemtable();
        StateStoreView view = new StateStoreView(prefix, List.copyOf(frozen), engine.openView(prefix), ledger.copy());
        viewsOfMemtables.removeIf(each -> each.memtableCount() == 0);
        viewsOfMemtables.add(view);
        return view;
    }

    // ---- flushing

    public void beginTransaction() {
        updateLentMemory();
        transactionBytes = 0;
        transactionTimer.restart();
    }

    /**
     * Returns whether the current transaction should end, because of its size or duration, or the size of the
     * memtables.
     */
    public boolean isTransactionFull() {
        boolean isFull = transactionBytes >= fullTransactionBytes
                || memtableBytes() >= fullMemtableBytes
                || transactionTimer.isExpired();
        if (isFull) {
            CodeProbe.TRANSACTION_FULL.hit();
        }
        return isFull;
    }

    /**
     * Ends a transaction and starts a flush if enough has changed. The changes since the previous commit are always
     * flushed together. It waits for a whole flush only if the caller has ignored {@link #writePressure}.
     */
    public void commit() {
        long bytes = memtableBytes();
        pool.trimTo(fullMemtableBytes - bytes);
        if (bytes > fullMemtableBytes * 3 / 4 || active.sizeBytes() > flushThresholdBytes * 3 / 4) {
            engine.setWritesThrottled(false);
        }

        advanceFlushing();
        while (flushTask != null && memtableBytes() > maxMemtableBytes) {
            completeFlush(true);
            advanceFlushing();
        }
    }

    /** Returns how far the flushes are behind the writes. If they are behind, it also keeps them going. */
    public WritePressure writePressure() {
        if (memtableBytes() > fullMemtableBytes * 3 / 4) {
            advanceFlushing();
        }
        long bytes = memtableBytes();
        if (bytes >= fullMemtableBytes) {
            CodeProbe.MEMTABLES_FULL.hit();
            return WritePressure.FULL;
        }
        return bytes > fullMemtableBytes * 3 / 4 ? WritePressure.HIGH : WritePressure.LOW;
    }

    /** Returns whether a flush is still running. */
    public boolean isFlushing() {
        completeFlush(false);
        return flushTask != null;
    }

    /** Completes a flush that has finished, and starts the next one if enough changes are waiting for it. */
    private void advanceFlushing() {
        completeFlush(false);
        // Each view freezes the active memtable, so the changes may be spread over many small memtables.
        if (sizeOfNewest(frozen.size() - flushingCount) > flushThresholdBytes) {
            startFlush();
        }
    }

    public long memtableBytes() {
        return sizeOfNewest(frozen.size());
    }

    public long cacheBytes() {
        return cache.sizeBytes() + engine.prefetchedBytes();
    }

    /** Returns the size of the active memtable and of the given number of the newest frozen ones. */
    private long sizeOfNewest(int frozenCount) {
        long bytes = active.sizeBytes();
        Iterator<Memtable> newestFirst = frozen.iterator();
        for (int i = 0; i < frozenCount; i++) {
            bytes += newestFirst.next().sizeBytes();
        }
        return bytes;
    }

    /** Returns the number of a flush that will make all changes so far durable, for {@link #advanceToFlush}. */
    public long nextFlushNumber() {
        return flushNumber + 1;
    }

    /**
     * Keeps flushes running at full speed until the one with the given number is durable, and returns whether it is. It
     * never waits for the disk. Call it repeatedly, outside a transaction.
     */
    public boolean advanceToFlush(long number) {
        completeFlush(false);
        if (flushNumber < number) {
            startFlush();
        }
        boolean isDurable = flushNumber > number || flushNumber == number && flushTask == null;
        if (!isDurable) {
            engine.setWritesThrottled(false);
        }
        return isDurable;
    }

    /** Flushes all committed changes and waits until they are durable. */
    public void flushAndWait() {
        do {
            completeFlush(true);
            startFlushRegardlessOfSpace();
        } while (flushTask != null);
    }

    /**
     * Performs periodic housekeeping: flushes the memtable if its {@link FlushSchedule} is due or disk space is low,
     * and lets the engine reclaim space.
     */
    public void runMaintenance() {
        updateLentMemory();
        completeFlush(false);
        boolean isIdle = bytesSinceMaintenance <= MAX_IDLE_BYTES;
        bytesSinceMaintenance = 0;
        if (schedule.endInterval(flushThresholdBytes) || engine.freeBytes() < StorageConfig.LOW_SPACE_THRESHOLD_BYTES) {
            startFlush();
        }
        // End the read transaction, which on an idle node would otherwise pin files that the cleaner has emptied.
        engine.refreshReadView();
        if (maintenanceTask == null || maintenanceTask.isDone()) {
            if (maintenanceTask != null) {
                maintenanceTask.runOrAwait();
            }
            maintenanceTask = new BackgroundTask<>(() -> {
                engine.runMaintenance(isIdle);
                return 0;
            });
            worker.execute(maintenanceTask);
        }
    }

    private void freezeMemtable() {
        if (!active.isEmpty()) {
            frozen.addFirst(active);
            active = spare == null ? new Memtable(pool) : spare;
            spare = null;
        }
    }

    /**
     * Starts a background flush of all committed changes, unless a flush is already running or the disk is completely
     * full. The changes are durable in the write-ahead log, so they can wait for free space (HAZARDS D12).
     */
    public void startFlush() {
        if (!engine.isSpaceExhausted()) {
            startFlushRegardlessOfSpace();
        }
    }

    private void startFlushRegardlessOfSpace() {
        if (flushTask != null) {
            isFlushOverdue = true;
            engine.setWritesThrottled(false);
            return;
        }
        engine.setWritesThrottled(flushThresholdBytes > 0 && !isFlushOverdue);
        isFlushOverdue = false;
        flushNumber++;
        freezeMemtable();
        if (frozen.isEmpty()) {
            return;
        }
        schedule.onFlushStarted();
        onFlushed = checkpointHook.get();
        flushingCount = frozen.size();
        startFlushStage();
        completeFlush(false);
    }

    /**
     * Starts writing the next memtables of the current flush. A stage ends where an open view does, so that the view
     * can then switch to the engine. Only the last stage syncs.
     */
    private void startFlushStage() {
        viewsOfMemtables.removeIf(view -> view.memtableCount() == 0);
        int count = flushingCount;
        for (StateStoreView view : viewsOfMemtables) {
            count = Math.min(count, view.memtableCount());
        }
        List<Memtable> changes = new ArrayList<>(frozen).subList(frozen.size() - count, frozen.size());
        if (count < flushingCount) {
            CodeProbe.FLUSH_SPLIT_BY_VIEW.hit();
        }
        flushTask = MemtableFlush.createTask(engine, changes, ledger, count == flushingCount);
        worker.execute(flushTask);
    }

    /**
     * Completes the current flush if it has finished, or waits for it if {@code wait} is true: discards the flushed
     * memtables and runs the checkpoint callback. Rethrows the failure of the background thread, if any.
     */
    private void completeFlush(boolean wait) {
        while (flushTask != null && (wait || flushTask.isDone())) {
            engine.setWritesThrottled(false);
            int flushedCount = flushTask.runOrAwait();
            flushTask = null;
            discardFlushed(flushedCount);
            if (flushingCount > 0) {
                startFlushStage();
            } else {
                onFlushed.run();
            }
        }
    }

    private void discardFlushed(int count) {
        flushingCount -= count;
        for (int i = 0; i < count; i++) {
            spare = frozen.removeLast();
            ledger.onFlushed(spare);
            spare.clear();
        }
        for (StateStoreView view : viewsOfMemtables) {
            if (view.memtableCount() > 0) {
                view.onFlushed(count, engine, ledger.copy());
            }
        }
        engine.refreshReadView();
    }
}
