package kvctl.storage;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import jetbrains.exodus.ArrayByteIterable;
import jetbrains.exodus.ByteIterable;
import jetbrains.exodus.ByteIterator;
import jetbrains.exodus.ExodusException;
import jetbrains.exodus.env.Cursor;
import jetbrains.exodus.env.EnvironmentConfig;
import jetbrains.exodus.env.EnvironmentImpl;
import jetbrains.exodus.env.Environments;
import jetbrains.exodus.env.SpillingEnvironment;
import jetbrains.exodus.env.Store;
import jetbrains.exodus.env.StoreConfig;
import jetbrains.exodus.env.Transaction;
import jetbrains.exodus.log.BlockByteIterator;
import jetbrains.exodus.log.Log;
import jetbrains.exodus.log.LogConfig;

/**
 * A {@link StorageEngine} backed by Xodus, with one environment and one Xodus store per table. A single writer uses
 * exclusive transactions, so a commit never conflicts and no transaction body runs twice (HAZARDS D6).
 */
final class XodusEngine implements Engine {
    /**
     * The cleaner runs when the percentage of live data in the files falls below this value. The value is low because
     * the cleaner competes with the writer, and disk space is cheaper than latency.
     */
    private static final int LEAST_USE = 33;

    /** When free disk space falls below this value, the cleaner reclaims space aggressively. */
    private static final long SCARCE_BYTES = 128 << 20;

    private static final int LEAST_USE_WHEN_SCARCE = 85;

    private final XodusFiles files;
    private final EnvironmentImpl env;

    /** The read-only transaction of the reading thread, or null until the next read starts one. */
    private Transaction read;

    /** The stores opened in the current read transaction, by table name. */
    private final Map<String, Store> stores = new HashMap<>();

    private volatile boolean scarce;
    private final AtomicInteger views = new AtomicInteger();

    XodusEngine(Path dir, StorageConfig config, XodusFiles files) {
        this.files = files;
        if (Files.exists(dir.resolve("exodus.properties"))) {
            throw new StorageException(
                    dir.resolve("exodus.properties") + " would override the settings of this store; remove it");
        }
        try {
            EnvironmentConfig settings = settings(config, files.freeBytes() < SCARCE_BYTES);
            Log log = Environments.newLogInstance(LogConfig.create(files, files), settings);
            env = Environments.newInstance(() -> new SpillingEnvironment(log, settings));
        } catch (RuntimeException e) {
            files.closeReaders();
            throw e instanceof ExodusException ? damaged(dir, e) : e;
        }
    }

    /** Converts a Xodus exception, which indicates corrupt or missing files, to a fatal corruption error. */
    private RuntimeException damaged(Path dir, RuntimeException e) {
        files.check();
        return files.damaged(dir + " is damaged or incomplete (" + StorageException.reason(e) + ")");
    }

    private <T> T reading(Supplier<T> read) {
        try {
            return read.get();
        } catch (ExodusException e) {
            throw damaged(Path.of(files.getLocation()), e);
        }
    }

    private static EnvironmentConfig settings(StorageConfig config, boolean scarce) {
        return new EnvironmentConfig()
                .setMemoryUsage(config.cacheBytes())
                .setLogCacheShared(false)
                .setLogDurableWrite(false) // Syncs are explicit; see sync().
                .setLogFileSize(XodusFiles.FILE_BYTES >> 10) // In KiB; a 4 MiB value must fit.
                .setLogCachePageSize(Trailer.PAGE_BYTES)
                .setManagementEnabled(false)
                .setEnvGatherStatistics(false)
                .setEnvMonitorTxnsExpirationTimeout(0) // The monitor would abort an idle node's read transaction.
                .setEnvCloseForcedly(true)
                .setEnvTxnReplayMaxCount(0)
                .setGcMinUtilization(LEAST_USE)
                .setGcStartIn(scarce ? 0 : 10_000) // In ms; the cleaner starts by reading all data.
                .setGcRunEvery(10) // In seconds; also runs when there are no writes.
                .setGcTransactionTimeout(10); // How long the cleaner may block the writer, in ms.
    }

    /** Returns the end address of the Xodus log. */
    long position() {
        return env.getLog().getHighAddress();
    }

    // ---- reader thread

    @Override
    public byte[] get(String table, byte[] key) {
        return reading(() -> {
            Store store = store(table);
            ByteIterable value = store == null ? null : store.get(read, key(key));
            return value == null ? null : bytes(value);
        });
    }

    @Override
    public int length(String table, byte[] key) {
        return reading(() -> {
            Store store = store(table);
            ByteIterable value = store == null ? null : store.get(read, key(key));
            return value == null ? -1 : value.getLength();
        });
    }

    @Override
    public void scan(String table, byte[] from, RowVisitor visitor) {
        reading(() -> {
            Store store = store(table);
            if (store != null) {
                scan(store, read, from, visitor);
            }
            return null;
        });
    }

    @Override
    public List<String> tables() {
        return reading(() -> env.getAllStoreNames(reader()));
    }

    /** Returns the Xodus store of a table, or null if the table does not exist. */
    private Store store(String table) {
        Transaction txn = reader();
        Store store = stores.get(table);
        if (store == null) {
            store = env.openStore(table, kind(table), txn, false);
            if (store != null) {
                stores.put(table, store);
            }
        }
        return store;
    }

    private Transaction reader() {
        if (read == null) {
            read = env.beginReadonlyTransaction();
        }
        return read;
    }

    /**
     * Ends the current read transaction. An open transaction prevents the deletion of files that the cleaner has
     * emptied.
     */
    @Override
    public void refresh() {
        stores.clear();
        if (read != null) {
            read.abort();
            read = null;
        }
    }

    @Override
    public View view(String prefix) {
        views.incrementAndGet();
        return new Snapshot(env.beginReadonlyTransaction(), prefix);
    }

    @Override
    public DiskUsage usage() {
        int livePercent = env.getGC().getUtilizationProfile().totalUtilizationPercent();
        return new DiskUsage(true, env.getLog().getDiskUsage(), livePercent, files.removedBytes());
    }

    @Override
    public long freeBytes() {
        if (scarce) {
            refresh();
        }
        return files.freeBytes();
    }

    @Override
    public void abandon() {
        files.abandon();
    }

    @Override
    public void close() {
        files.abandonIfFailed();
        try {
            refresh();
            env.close();
        } finally {
            files.closeReaders();
        }
    }

    // ---- writer thread

    @Override
    public synchronized void write(Memtable changes) {
        reading(() -> {
            commit(changes);
            return null;
        });
        files.check();
    }

    private void commit(Memtable changes) {
        Transaction txn = env.beginExclusiveTransaction();
        changes.tables().forEach((table, rows) -> write(txn, table, rows));
        for (String table : changes.dropped()) {
            if (env.storeExists(table, txn)) {
                env.removeStore(table, txn);
            }
        }
        if (!txn.commit()) {
            throw new IllegalStateException("a commit of the only writer met a conflict");
        }
    }

    private void write(Transaction txn, String table, Map<byte[], byte[]> rows) {
        Store store = env.openStore(table, kind(table), txn);
        rows.forEach((key, value) -> {
            if (value == Memtable.DELETED) {
                store.delete(txn, key(key));
            } else {
                store.put(txn, key(key), key(value));
            }
        });
    }

    @Override
    public synchronized void sync() {
        env.flushAndSync();
        files.check();
    }

    @Override
    public synchronized void maintain() {
        files.check();
        if (scarce != files.freeBytes() < SCARCE_BYTES) {
            scarce = !scarce;
            env.getEnvironmentConfig()
                    .setGcMinUtilization(scarce ? LEAST_USE_WHEN_SCARCE : LEAST_USE)
                    .setGcRunPeriod(scarce ? 500 : 5_000)
                    .setGcFilesDeletionDelay(scarce ? 0 : 5_000);
        }
        boolean rests = scarce && views.get() > 0; // Open views pin all files, so cleaning would only fill the disk.
        if (rests && !env.getGC().isSuspended()) {
            env.suspendGC();
        } else if (!rests && env.getGC().isSuspended()) {
            env.resumeGC();
        }
        if (scarce && !rests) {
            env.gc();
        }
    }

    private static void scan(Store store, Transaction txn, byte[] from, RowVisitor visitor) {
        try (Cursor cursor = store.openCursor(txn)) {
            boolean more = from.length == 0 ? cursor.getNext() : cursor.getSearchKeyRange(key(from)) != null;
            while (more && visitor.row(bytes(cursor.getKey()), bytes(cursor.getValue()))) {
                more = cursor.getNext();
            }
        }
    }

    /**
     * Returns the tree type for a table. State machine tables use a Patricia tree, which finds random keys several
     * times faster. All others, including the append-only logs of old formats, use a B+tree.
     */
    private static StoreConfig kind(String table) {
        return table.startsWith(Group.TABLES)
                ? StoreConfig.WITHOUT_DUPLICATES_WITH_PREFIXING
                : StoreConfig.WITHOUT_DUPLICATES;
    }

    private static ArrayByteIterable key(byte[] bytes) {
        return new ArrayByteIterable(bytes);
    }

    private static byte[] bytes(ByteIterable source) {
        int length = source.getLength();
        if (source instanceof ArrayByteIterable array) {
            byte[] all = array.getBytesUnsafe();
            return all.length == length ? all : Arrays.copyOf(all, length);
        }
        byte[] result = new byte[length];
        ByteIterator each = source.iterator();
        if (each instanceof BlockByteIterator blocks) {
            int done = 0;
            while (done < length) {
                int n = blocks.nextBytes(result, done, length - done);
                if (n <= 0) {
                    throw new IllegalStateException("a row ends before its length");
                }
                done += n;
            }
        } else {
            for (int i = 0; i < length; i++) {
                result[i] = each.next();
            }
        }
        return result;
    }

    private final class Snapshot implements View {
        private final Transaction txn;
        private final String prefix;

        Snapshot(Transaction txn, String prefix) {
            this.txn = txn;
            this.prefix = prefix;
        }

        @Override
        public List<String> tables() {
            List<String> result = new ArrayList<>(reading(() -> env.getAllStoreNames(txn)));
            result.removeIf(name -> !name.startsWith(prefix));
            return result;
        }

        @Override
        public void scan(String table, byte[] from, RowVisitor visitor) {
            reading(() -> {
                Store source = env.openStore(table, kind(table), txn, false);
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
                views.decrementAndGet();
            }
        }
    }
}
