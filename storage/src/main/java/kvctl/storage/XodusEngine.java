package kvctl.storage;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import jetbrains.exodus.ArrayByteIterable;
import jetbrains.exodus.ByteIterable;
import jetbrains.exodus.ByteIterator;
import jetbrains.exodus.ExodusException;
import jetbrains.exodus.env.Cursor;
import jetbrains.exodus.env.DiskSpillingEnvironment;
import jetbrains.exodus.env.EnvironmentConfig;
import jetbrains.exodus.env.EnvironmentImpl;
import jetbrains.exodus.env.Environments;
import jetbrains.exodus.env.Store;
import jetbrains.exodus.env.StoreConfig;
import jetbrains.exodus.env.Transaction;
import jetbrains.exodus.log.BlockByteIterator;
import jetbrains.exodus.log.Log;
import jetbrains.exodus.log.LogConfig;
import org.jspecify.annotations.Nullable;

/**
 * A {@link StorageEngine} backed by Xodus, with one environment and one Xodus store per table. A single writer uses
 * exclusive transactions, so a commit never conflicts and no transaction body runs twice (HAZARDS D6).
 */
final class XodusEngine implements StorageEngine {
    /**
     * Xodus's log cleaner runs when the percentage of live data in the files falls below this value. The value is low
     * because the cleaner competes with the writer, and disk space is cheaper than latency.
     */
    private static final int MIN_UTILIZATION_PERCENT = 33;

    /** When free disk space falls below this value, Xodus's log cleaner reclaims space aggressively. */
    private static final long LOW_SPACE_THRESHOLD_BYTES = 128 << 20;

    private static final int LOW_SPACE_MIN_UTILIZATION_PERCENT = 85;

    /** A throttled write pauses after this many rows, which roughly halves its speed. */
    private static final int ROWS_PER_PAUSE = 64;

    private static final long PAUSE_NS = 300_000;

    private final XodusLogFiles files;
    private final EnvironmentImpl env;

    /** The read-only transaction of the reading thread, or null until the next read starts one. */
    private @Nullable Transaction readTxn;

    /** The stores opened in the current read transaction, by table name. */
    private final Map<String, Store> stores = new HashMap<>();

    private volatile boolean isSpaceLow;
    private volatile boolean isThrottled;
    private final AtomicInteger openViewCount = new AtomicInteger();

    XodusEngine(Path dir, StorageConfig config, XodusLogFiles files) {
        this.files = files;
        if (Files.exists(dir.resolve("exodus.properties"))) {
            throw new StorageException(
                    dir.resolve("exodus.properties") + " would override the settings of this store; remove it");
        }
        try {
            EnvironmentConfig settings = createSettings(config, files.freeBytes() < LOW_SPACE_THRESHOLD_BYTES);
            Log log = Environments.newLogInstance(LogConfig.create(files, files), settings);
            env = Environments.newInstance(() -> new DiskSpillingEnvironment(log, settings));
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
            throw toCorruptionError(Path.of(files.getLocation()), e);
        }
    }

    private static EnvironmentConfig createSettings(StorageConfig config, boolean isSpaceLow) {
        return new EnvironmentConfig()
                .setMemoryUsage(config.pageCacheBytes())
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
                .setGcMinUtilization(MIN_UTILIZATION_PERCENT)
                // The start delay of Xodus's log cleaner, in ms. The cleaner begins by reading all data.
                .setGcStartIn(isSpaceLow ? 0 : 10_000)
                // The interval of Xodus's log cleaner, in seconds; it also runs when there are no writes.
                .setGcRunEvery(10)
                .setGcTransactionTimeout(10); // How long Xodus's log cleaner may block the writer, in ms.
    }

    /** Returns the end address of the Xodus log. */
    long logEndAddress() {
        return env.getLog().getHighAddress();
    }

    // ---- reader thread

    @Override
    public byte[] get(String table, byte[] key) {
        return translateErrors(() -> {
            Store store = findStore(table);
            ByteIterable value = store == null ? null : store.get(readTxn, toByteIterable(key));
            return value == null ? null : toByteArray(value);
        });
    }

    @Override
    public int valueLength(String table, byte[] key) {
        return translateErrors(() -> {
            Store store = findStore(table);
            return valueLengthIn(store, readTxn, key);
        });
    }

    @Override
    public void scan(String table, byte[] from, RowVisitor visitor) {
        translateErrors(() -> {
            Store store = findStore(table);
            if (store != null) {
                scan(store, readTxn, from, visitor);
            }
            return null;
        });
    }

    @Override
    public List<String> tableNames() {
        return translateErrors(() -> env.getAllStoreNames(getOrBeginReadTransaction()));
    }

    /** Returns the Xodus store of a table, or null if the table does not exist. */
    private @Nullable Store findStore(String table) {
        Transaction txn = getOrBeginReadTransaction();
        Store store = stores.get(table);
        if (store == null) {
            store = env.openStore(table, storeConfigFor(table), txn, false);
            if (store != null) {
                stores.put(table, store);
            }
        }
        return store;
    }

    private Transaction getOrBeginReadTransaction() {
        if (readTxn == null) {
            readTxn = env.beginReadonlyTransaction();
        }
        return readTxn;
    }

    /**
     * Ends the current read transaction. An open transaction prevents the deletion of files that Xodus's log cleaner
     * has emptied.
     */
    @Override
    public void refreshReadView() {
        stores.clear();
        if (readTxn != null) {
            readTxn.abort();
            readTxn = null;
        }
    }

    @Override
    public ReadView openView(String prefix) {
        openViewCount.incrementAndGet();
        return new XodusReadView(env.beginReadonlyTransaction(), prefix);
    }

    @Override
    public DiskUsage diskUsage() {
        int livePercent = env.getGC().getUtilizationProfile().totalUtilizationPercent();
        return new DiskUsage(true, env.getLog().getDiskUsage(), livePercent, files.deletedFileBytes());
    }

    @Override
    public long freeBytes() {
        if (isSpaceLow) {
            refreshReadView();
        }
        return files.freeBytes();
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
            refreshReadView();
            env.close();
        } finally {
            files.closeReaders();
        }
    }

    // ---- writer thread

    @Override
    public synchronized void write(Consumer<WriteBatch> changes) {
        translateErrors(() -> {
            Transaction txn = env.beginExclusiveTransaction();
            XodusWriteBatch batch = new XodusWriteBatch(txn);
            changes.accept(batch);
            if (!txn.commit()) {
                throw new IllegalStateException("unexpected commit conflict with a single writer");
            }
            batch.droppedTables.forEach(this::removeStore);
            return null;
        });
        files.checkNotFailed();
    }

    /**
     * Removes an empty store in its own transaction, because Xodus keeps a store that one transaction both creates and
     * removes. If the node crashes first, the next startup finds the unreferenced table and drops it again.
     */
    private void removeStore(String table) {
        env.executeInExclusiveTransaction(txn -> {
            if (env.storeExists(table, txn)) {
                env.removeStore(table, txn);
            }
        });
    }

    private final class XodusWriteBatch implements WriteBatch {
        private final Transaction txn;
        private final List<String> droppedTables = new ArrayList<>();
        private int rowCount;

        XodusWriteBatch(Transaction txn) {
            this.txn = txn;
        }

        private void pauseIfThrottled() {
            if (++rowCount % ROWS_PER_PAUSE == 0 && isThrottled) {
                LockSupport.parkNanos(PAUSE_NS);
            }
        }

        @Override
        public TableWriter openTable(String table) {
            return new XodusTableWriter(env.openStore(table, storeConfigFor(table), txn), txn, this::pauseIfThrottled);
        }

        @Override
        public void dropTable(String table) {
            droppedTables.add(table);
        }
    }

    private record XodusTableWriter(Store store, Transaction txn, Runnable onRowWritten) implements TableWriter {
        @Override
        public int valueLength(byte[] key) {
            return valueLengthIn(store, txn, key);
        }

        @Override
        public void write(byte[] key, byte[] value) {
            if (value == RowMap.TOMBSTONE) {
                store.delete(txn, toByteIterable(key));
            } else {
                store.put(txn, toByteIterable(key), toByteIterable(value));
            }
            onRowWritten.run();
        }
    }

    @Override
    public synchronized void sync() {
        env.flushAndSync();
        files.checkNotFailed();
    }

    @Override
    public synchronized void runMaintenance() {
        files.checkNotFailed();
        if (isSpaceLow != files.freeBytes() < LOW_SPACE_THRESHOLD_BYTES) {
            isSpaceLow = !isSpaceLow;
            env.getEnvironmentConfig()
                    .setGcMinUtilization(isSpaceLow ? LOW_SPACE_MIN_UTILIZATION_PERCENT : MIN_UTILIZATION_PERCENT)
                    .setGcRunPeriod(isSpaceLow ? 500 : 5_000)
                    .setGcFilesDeletionDelay(isSpaceLow ? 0 : 5_000);
        }
        // Open read views keep Xodus from deleting any file, so its log cleaner would only fill the disk with copies.
        boolean suspendCleaner = isSpaceLow && openViewCount.get() > 0;
        if (suspendCleaner && !env.getGC().isSuspended()) {
            env.suspendGC();
        } else if (!suspendCleaner && env.getGC().isSuspended()) {
            env.resumeGC();
        }
        if (isSpaceLow && !suspendCleaner) {
            env.gc();
        }
    }

    /** Returns the length of the key's value, or -1 if the store or the row does not exist. */
    private static int valueLengthIn(@Nullable Store store, Transaction txn, byte[] key) {
        ByteIterable value = store == null ? null : store.get(txn, toByteIterable(key));
        return value == null ? -1 : value.getLength();
    }

    private static void scan(Store store, Transaction txn, byte[] from, RowVisitor visitor) {
        try (Cursor cursor = store.openCursor(txn)) {
            boolean more = from.length == 0 ? cursor.getNext() : cursor.getSearchKeyRange(toByteIterable(from)) != null;
            while (more && visitor.visitRow(toByteArray(cursor.getKey()), toByteArray(cursor.getValue()))) {
                more = cursor.getNext();
            }
        }
    }

    /**
     * Returns the tree type for a table. State machine tables use a Patricia tree, which finds random keys several
     * times faster. All others, including the append-only logs of old formats, use a B+tree.
     */
    private static StoreConfig storeConfigFor(String table) {
        return table.startsWith(StoredGroup.TABLE_NAME_PREFIX)
                ? StoreConfig.WITHOUT_DUPLICATES_WITH_PREFIXING
                : StoreConfig.WITHOUT_DUPLICATES;
    }

    private static ArrayByteIterable toByteIterable(byte[] bytes) {
        return new ArrayByteIterable(bytes);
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
        private final Transaction txn;
        private final String prefix;

        XodusReadView(Transaction txn, String prefix) {
            this.txn = txn;
            this.prefix = prefix;
        }

        @Override
        public List<String> tableNames() {
            List<String> result = new ArrayList<>(translateErrors(() -> env.getAllStoreNames(txn)));
            result.removeIf(name -> !name.startsWith(prefix));
            return result;
        }

        @Override
        public int valueLength(String table, byte[] key) {
            return translateErrors(
                    () -> valueLengthIn(env.openStore(table, storeConfigFor(table), txn, false), txn, key));
        }

        @Override
        public void scan(String table, byte[] from, RowVisitor visitor) {
            translateErrors(() -> {
                Store source = env.openStore(table, storeConfigFor(table), txn, false);
                if (source != null) {
                    XodusEngine.scan(source, txn, from, visitor);
                }
                return null;
            });
        }

        @Override
        public void close() {
            if (!txn.isFinished()) {
                txn.abort();
                openViewCount.decrementAndGet();
            }
        }
    }
}
