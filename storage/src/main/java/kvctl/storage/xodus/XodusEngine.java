package kvctl.storage.xodus;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import jetbrains.exodus.ArrayByteIterable;
import jetbrains.exodus.ByteIterable;
import jetbrains.exodus.ByteIterator;
import jetbrains.exodus.ExodusException;
import jetbrains.exodus.env.Cursor;
import jetbrains.exodus.env.EnvironmentConfig;
import jetbrains.exodus.env.Environments;
import jetbrains.exodus.env.Store;
import jetbrains.exodus.env.TreeRootEnvironment;
import jetbrains.exodus.log.BlockByteIterator;
import jetbrains.exodus.log.CompressedUnsignedLongByteIterable;
import jetbrains.exodus.log.Log;
import jetbrains.exodus.log.LogConfig;
import kvctl.storage.common.DiskUsage;
import kvctl.storage.common.Prefetch;
import kvctl.storage.common.ReadTimer;
import kvctl.storage.common.RowCursor;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageException;
import kvctl.storage.engine.EntryCursor;
import kvctl.storage.engine.StorageEngine;
import org.jspecify.annotations.Nullable;

/**
 * A {@link StorageEngine} backed by Xodus, with one environment and one Xodus store per table. A single writer uses
 * exclusive transactions, so a commit never conflicts and no transaction body runs twice (HAZARDS D6).
 *
 * <p>The {@link XodusCleaner} runs in steps on the background thread. Each step is a task of its own, so flushes and
 * other tasks wait for one step at most.
 */
public final class XodusEngine implements StorageEngine {
    /** The cleaner treats the node as idle once this many consecutive calls of {@link #runMaintenance} report it. */
    private static final int IDLE_MAINTENANCE_CALLS = 2;

    /** While the cleaner is falling behind, each write first does this much cleaning per byte of the previous write. */
    private static final int CLEANING_TO_WRITE_RATIO = 2;

    /** A throttled write pauses after this many rows, which roughly halves its speed. */
    private static final int ROWS_PER_PAUSE = 64;

    private static final long PAUSE_NS = 300_000;

    /**
     * The size of Xodus's own page cache, which serves only the B+trees. Xodus allocates an array for every page that
     * it writes, and a larger cache would make more of them survive each garbage collection.
     */
    private static final long XODUS_CACHE_BYTES = 256 << 10;

    private final XodusLogFiles files;
    private final TreeRootEnvironment env;
    private final XodusCleaner cleaner;
    private final Executor worker;
    private final Function<ExodusException, RuntimeException> errorTranslator;

    /** The lock for all writes. It is fair, so that the cleaner cannot starve a flush that runs on the event loop. */
    private final ReentrantLock writeLock = new ReentrantLock(true);

    private final AtomicBoolean isCleaningScheduled = new AtomicBoolean();
    private int idleMaintenanceCalls;
    private long lastWriteBytes;

    /** The cursor with which the reading thread looks up keys. */
    private final XodusLogReader reader;

    private final Prefetcher prefetcher;

    /** The read-only transaction of the reading thread, or null until the next read starts one. */
    private @Nullable SharedTransaction readTxn;

    /** The tables opened in the current read transaction, by name. */
    private final Map<String, TableReader> tables = new HashMap<>();

    private volatile boolean isThrottled;
    private final AtomicInteger openViewCount = new AtomicInteger();

    public XodusEngine(Path dir, StorageConfig config, XodusLogFiles files, Executor worker) {
        this.files = files;
        this.worker = worker;
        this.errorTranslator = e -> toCorruptionError(Path.of(files.getLocation()), e);
        if (Files.exists(dir.resolve("exodus.properties"))) {
            throw new StorageException(
                    dir.resolve("exodus.properties") + " would override the settings of this store; remove it");
        }
        try {
            EnvironmentConfig settings = createSettings();
            Log log = Environments.newLogInstance(LogConfig.create(files, files), settings);
            env = new TreeRootEnvironment(log, settings);
            prefetcher = new Prefetcher(log, config.prefetchCacheBytes());
            reader = new XodusLogReader(
                    log, config.pageCacheBytes(), new InnerNodeCache(config.innerNodeCacheBytes()), prefetcher);
            cleaner = new XodusCleaner(env, files, this::scheduleCleaning);
            files.freeBytes(); // Creates the ballast file.
        } catch (RuntimeException e) {
            files.closeReaders();
            throw e instanceof ExodusException ? toCorruptionError(dir, e) : e;
        }
    }

    /** Converts a Xodus exception, which indicates corrupt or missing files, to a fatal corruption error. */
    private RuntimeException toCorruptionError(Path dir, RuntimeException e) {
        files.checkNotFailed();
        return files.failOnCorruption(dir + " is corrupt or incomplete (" + StorageException.summarize(e) + ")");
    }

    private <T> T translateErrors(Supplier<T> action) {
        try {
            return action.get();
        } catch (ExodusException e) {
            throw errorTranslator.apply(e);
        }
    }

    static EnvironmentConfig createSettings() {
        return new EnvironmentConfig()
                .setMemoryUsage(XODUS_CACHE_BYTES)
                .setLogCacheShared(false)
                .setLogDurableWrite(false) // Xodus need not sync each commit, because sync() is called explicitly.
                // Xodus expects the log file size in KiB. A file must have room for a 4 MiB value.
                .setLogFileSize(XodusLogFiles.FILE_BYTES >> 10)
                .setLogCachePageSize(CachePageChecksums.CACHE_PAGE_BYTES)
                .setManagementEnabled(false)
                .setEnvGatherStatistics(false)
                // Disable Xodus's transaction timeout, which would abort an idle node's read transaction.
                .setEnvMonitorTxnsExpirationTimeout(0)
                .setEnvCloseForcedly(true)
                .setEnvTxnReplayMaxCount(0)
                // A periodic sync could fall in the middle of a record, which XodusLogAppender writes in pieces.
                .setLogSyncPeriod(Long.MAX_VALUE / 2)
                .setUseVersion1Format(true) // PatriciaNode implements this format.
                .setGcEnabled(false);
    }

    public long logEndAddress() {
        return env.getLog().getHighAddress();
    }

    // ---- reader thread

    @Override
    public byte @Nullable [] get(String table, byte[] key) {
        return translateErrors(() -> openTable(table).get(key));
    }

    @Override
    public int valueLength(String table, byte[] key) {
        return translateErrors(() -> openTable(table).valueLength(key));
    }

    @Override
    public RowCursor openCursor(String table, byte[] from) {
        return translateErrors(() -> openTable(table).openCursor(from));
    }

    @Override
    public boolean isDiskSlow() {
        return prefetcher.latency().isSlow();
    }

    @Override
    public Prefetch prefetch(String table, byte[] key) {
        return translateErrors(() -> openTable(table).prefetch(key));
    }

    @Override
    public Prefetch prefetch(String table, byte[] from, Prefetch.Range range) {
        return translateErrors(() -> openTable(table).prefetch(from, range));
    }

    @Override
    public ReadTimer readTimer() {
        return files.readTimer();
    }

    @Override
    public void startProbeRead() {
        prefetcher.startProbe(files::readRandomPage);
    }

    @Override
    public void setPrefetchListener(Runnable listener) {
        prefetcher.setListener(listener);
    }

    @Override
    public long prefetchedBytes() {
        return prefetcher.cache().sizeBytes();
    }

    @Override
    public long readWaitNs() {
        return reader.waitNs();
    }

    @Override
    public List<String> tableNames() {
        return translateErrors(
                () -> env.getAllStoreNames(getOrBeginReadTransaction().get()));
    }

    private TableReader openTable(String table) {
        return tables.computeIfAbsent(table, name -> new TableReader(getOrBeginReadTransaction(), name));
    }

    private SharedTransaction getOrBeginReadTransaction() {
        if (readTxn == null) {
            readTxn = new SharedTransaction(env.beginReadonlyTransaction());
        }
        return readTxn;
    }

    /**
     * Ends the current read transaction. An open transaction prevents the deletion of files that the cleaner has
     * emptied.
     */
    @Override
    public void refreshReadView() {
        tables.clear();
        if (readTxn != null) {
            readTxn.release();
            readTxn = null;
        }
    }

    @Override
    public ReadView openView(String prefix) {
        openViewCount.incrementAndGet();
        return new XodusReadView(new SharedTransaction(env.beginReadonlyTransaction()), prefix);
    }

    @Override
    public DiskUsage diskUsage() {
        return new DiskUsage(true, env.getLog().getDiskUsage(), cleaner.livePercent(), files.deletedFileBytes());
    }

    @Override
    public boolean isSpaceExhausted() {
        return files.isSpaceExhausted();
    }

    @Override
    public long freeBytes() {
        long freeBytes = files.freeBytes();
        if (freeBytes < XodusCleaner.LOW_SPACE_THRESHOLD_BYTES) {
            refreshReadView();
        }
        return freeBytes;
    }

    @Override
    public void setWritesThrottled(boolean throttled) {
        isThrottled = throttled;
    }

    @Override
    public void disableWrites() {
        files.disableWrites();
    }

    @Override
    public void close() {
        files.disableWritesIfFailed();
        try {
            prefetcher.close();
            refreshReadView();
            env.close();
        } finally {
            files.closeReaders();
        }
    }

    // ---- writer thread

    @Override
    public void write(Consumer<WriteBatch> changes) {
        runWithWriteLock(() -> {
            if (cleaner.isFallingBehind()) {
                clean(CLEANING_TO_WRITE_RATIO * lastWriteBytes);
            }
            long start = logEndAddress();
            List<String> droppedTables = new ArrayList<>();
            try (XodusTransaction txn = cleaner.beginTransaction()) {
                changes.accept(new XodusWriteBatch(txn, droppedTables));
                txn.commit();
            }
            // Xodus keeps a store that one transaction both creates and removes, so tables are dropped in another one.
            // If the node crashes first, the next startup finds the unreferenced tables and drops them again.
            if (!droppedTables.isEmpty()) {
                try (XodusTransaction txn = cleaner.beginTransaction()) {
                    droppedTables.forEach(txn::dropTable);
                    txn.commit();
                }
            }
            lastWriteBytes = logEndAddress() - start;
        });
        scheduleCleaning();
    }

    private final class XodusWriteBatch implements WriteBatch {
        private final XodusTransaction txn;
        private final List<String> droppedTables;
        private int rowCount;

        XodusWriteBatch(XodusTransaction txn, List<String> droppedTables) {
            this.txn = txn;
            this.droppedTables = droppedTables;
        }

        @Override
        public TableWriter openTable(String table) {
            TableWriter writer = txn.openTable(table);
            return new TableWriter() {
                @Override
                public int valueLength(byte[] key) {
                    return writer.valueLength(key);
                }

                @Override
                public void write(byte[] key, byte[] value) {
                    writer.write(key, value);
                    if (++rowCount % ROWS_PER_PAUSE == 0 && isThrottled) {
                        LockSupport.parkNanos(PAUSE_NS);
                    }
                }
            };
        }

        @Override
        public void dropTable(String table) {
            droppedTables.add(table);
        }
    }

    @Override
    public void sync() {
        runWithWriteLock(env::flushAndSync);
    }

    @Override
    public void runMaintenance(boolean isIdle) {
        prefetcher.releaseMemoryIfIdle();
        runWithWriteLock(() -> {
            idleMaintenanceCalls = isIdle ? Math.min(IDLE_MAINTENANCE_CALLS, idleMaintenanceCalls + 1) : 0;
            cleaner.setLoad(idleMaintenanceCalls == IDLE_MAINTENANCE_CALLS, openViewCount.get() > 0);
            if (!files.areWritesDisabled()) {
                files.retryDeletions(Long.MAX_VALUE);
            }
        });
        scheduleCleaning();
    }

    private void scheduleCleaning() {
        if (isCleaningScheduled.compareAndSet(false, true)) {
            try {
                worker.execute(this::cleanInBackground);
            } catch (RejectedExecutionException e) {
                // The storage is closing. The cleaner starts over after the next startup.
            }
        }
    }

    private void cleanInBackground() {
        isCleaningScheduled.set(false);
        try {
            runWithWriteLock(() -> {
                if (clean(1)) {
                    scheduleCleaning();
                }
            });
        } catch (RuntimeException | Error e) {
            // The failure has been recorded, and the next write or maintenance call reports it.
        }
    }

    /** Runs steps of the cleaner until they add up to the given work. Returns false if it runs out of work first. */
    private boolean clean(long workBytes) {
        for (long remaining = workBytes; remaining > 0; ) {
            long done = files.areWritesDisabled() ? 0 : cleaner.runStep();
            if (done == 0) {
                return false;
            }
            remaining -= done;
        }
        return true;
    }

    /**
     * Runs an action that may write. If it fails, so do all later ones, because it may have left an incomplete tree.
     */
    private void runWithWriteLock(Runnable action) {
        writeLock.lock();
        try {
            files.checkNotFailed();
            translateErrors(() -> {
                action.run();
                return null;
            });
            files.checkNotFailed();
        } catch (RuntimeException | Error e) {
            files.recordFailure(e);
            throw e;
        } finally {
            writeLock.unlock();
        }
    }

    // ---- reading tables

    /** One table in a read transaction. A table that does not exist has no rows. */
    private final class TableReader {
        private final SharedTransaction txn;
        private final @Nullable Store store;

        /** The address of the root if the table is a Patricia tree, and otherwise no address. */
        private final long rootAddress;

        TableReader(SharedTransaction txn, String table) {
            this.txn = txn;
            this.store = env.openStore(table, XodusTransaction.storeConfigFor(table), txn.get(), false);
            this.rootAddress = store != null && XodusTransaction.isPatriciaTree(table)
                    ? TreeRootEnvironment.rootAddress(txn.get(), store)
                    : PatriciaNode.NO_ADDRESS;
        }

        byte @Nullable [] get(byte[] key) {
            if (rootAddress != PatriciaNode.NO_ADDRESS) {
                int length = PatriciaNode.findValue(reader, rootAddress, key);
                return length < 0 ? null : reader.readBytes(length);
            }
            ByteIterable value = store == null ? null : store.get(txn.get(), new ArrayByteIterable(key));
            return value == null ? null : toByteArray(value);
        }

        int valueLength(byte[] key) {
            if (rootAddress != PatriciaNode.NO_ADDRESS) {
                return PatriciaNode.findValue(reader, rootAddress, key);
            }
            byte[] value = get(key);
            return value == null ? -1 : value.length;
        }

        Prefetch prefetch(byte[] key) {
            Prefetch[] result = {Prefetch.NONE};
            PatriciaNode.findValue(
                    reader,
                    rootAddress,
                    key,
                    (address, keySuffix) -> result[0] = prefetcher.fetchValue(txn, address, keySuffix));
            return result[0];
        }

        Prefetch prefetch(byte[] from, Prefetch.Range range) {
            return rootAddress == PatriciaNode.NO_ADDRESS
                    ? Prefetch.NONE
                    : prefetcher.fetchRange(txn, rootAddress, from, range);
        }

        RowCursor openCursor(byte[] from) {
            if (rootAddress != PatriciaNode.NO_ADDRESS) {
                return new PatriciaCursor(reader, rootAddress, from, errorTranslator);
            }
            return new EntryCursor(from, store == null ? EntryCursor.NO_ROWS : this::findNextInBTree);
        }

        private Map.@Nullable Entry<byte[], byte[]> findNextInBTree(byte[] key, boolean isInclusive) {
            byte[] from = isInclusive ? key : Arrays.copyOf(key, key.length + 1);
            return translateErrors(() -> {
                try (Cursor cursor = store.openCursor(txn.get())) {
                    boolean isFound = from.length == 0
                            ? cursor.getNext()
                            : cursor.getSearchKeyRange(new ArrayByteIterable(from)) != null;
                    return isFound ? Map.entry(toByteArray(cursor.getKey()), toByteArray(cursor.getValue())) : null;
                }
            });
        }
    }

    private static byte[] toByteArray(ByteIterable source) {
        int length = source.getLength();
        if (source instanceof ArrayByteIterable array) {
            byte[] all = array.getBytesUnsafe();
            return all.length == length ? all : Arrays.copyOf(all, length);
        }
        byte[] result = new byte[length];
        ByteIterator iterator = source.iterator();
        if (iterator instanceof BlockByteIterator blocks) {
            int copied = 0;
            while (copied < length) {
                int n = blocks.nextBytes(result, copied, length - copied);
                if (n <= 0) {
                    throw new IllegalStateException("a row is shorter than its declared length");
                }
                copied += n;
            }
        } else {
            for (int i = 0; i < length; i++) {
                result[i] = iterator.next();
            }
        }
        return result;
    }

    private final class XodusReadView implements ReadView {
        private final SharedTransaction txn;
        private final String prefix;
        private boolean isClosed;

        XodusReadView(SharedTransaction txn, String prefix) {
            this.txn = txn;
            this.prefix = prefix;
        }

        @Override
        public List<String> tableNames() {
            List<String> result = new ArrayList<>(translateErrors(() -> env.getAllStoreNames(txn.get())));
            result.removeIf(name -> !name.startsWith(prefix));
            return result;
        }

        @Override
        public int valueLength(String table, byte[] key) {
            return translateErrors(() -> new TableReader(txn, table).valueLength(key));
        }

        @Override
        public RowCursor openCursor(String table, byte[] from) {
            return translateErrors(() -> new TableReader(txn, table).openCursor(from));
        }

        @Override
        public Prefetch prefetch(String table, byte[] from, Prefetch.Range range) {
            return translateErrors(() -> new TableReader(txn, table).prefetch(from, range));
        }

        @Override
        public void close() {
            if (!isClosed) {
                isClosed = true;
                txn.release();
                openViewCount.decrementAndGet();
            }
        }
    }

    /** Fills Xodus's table of 65,536 encoded numbers, which takes a third of the time of opening an empty store. */
    public static void preload() {
        CompressedUnsignedLongByteIterable.getIterable(0);
    }
}
