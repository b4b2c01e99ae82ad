package kvctl.storage;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import kvctl.platform.HardStateSlots;
import kvctl.platform.PlatformFiles;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageException;
import kvctl.storage.engine.StorageEngine;
import kvctl.storage.upgrade.FromFormat2Upgrader;
import kvctl.storage.upgrade.FromFormat3Upgrader;
import kvctl.storage.wal.FileMetadataStore;
import kvctl.storage.wal.FileWalSegments;
import kvctl.storage.wal.HardStateFile;
import kvctl.storage.wal.MetadataStore;
import kvctl.storage.wal.WalSegments;
import kvctl.storage.xodus.XodusEngine;
import kvctl.storage.xodus.XodusLogFiles;
import org.jspecify.annotations.Nullable;

/**
 * An open data directory of a node, with the resources that {@link Storage} needs to start: the directory lock, the
 * hard state file ({@code promises}), the durability mark ({@code mark}), the node metadata and the storage engine. On
 * disk, the engine's files are in {@code env} and the write-ahead log is in {@code journal}.
 */
final class DataDirectory implements AutoCloseable {
    private final Deque<AutoCloseable> resources = new ArrayDeque<>();
    private MetadataStore metadataStore;
    private HardStateFile hardStateFile;
    private StorageEngine engine;
    private WalSegments segments;
    private ExecutorService worker;

    private DataDirectory() {}

    private interface EngineOpener {
        void open(DataDirectory directory) throws IOException;
    }

    /**
     * Opens or creates a data directory that stores the logs and tables on disk.
     *
     * @throws StorageException if the directory cannot be opened; the message is a single line for the user
     */
    static DataDirectory open(Path dir, StorageConfig config, XodusLogFiles files) {
        Path env = dir.resolve("env");
        return open(dir, config, files, directory -> {
            HardStateFile hardStateFile = directory.hardStateFile;
            createDirectory(env);
            FromFormat2Upgrader.addChecksumTrailers(
                    env,
                    dir.resolve("mark"),
                    hardStateFile == null || hardStateFile.formatVersion() <= FromFormat2Upgrader.FORMAT);
            files.recoverLogEnd();
            boolean hasLogsInEngine =
                    hardStateFile != null && hardStateFile.formatVersion() <= FromFormat3Upgrader.FORMAT;
            if (hasLogsInEngine && files.hasCorruptTail()) {
                // Mark the replicas as recovering before opening Xodus, which truncates its corrupt log and so makes
                // the data loss undetectable.
                hardStateFile.markAllRecovering();
            }
            directory.worker = createBackgroundExecutor(dir);
            XodusEngine engine = new XodusEngine(env, config, files, directory.worker);
            directory.engine = engine;
            directory.resources.push(engine);
            if (hasLogsInEngine && engine.logEndAddress() < directory.metadataStore.readSyncedWalPosition()) {
                hardStateFile.markAllRecovering();
            }
            createDirectory(dir.resolve("journal"));
            directory.segments = new FileWalSegments(dir.resolve("journal"), config.segmentBytes(), files);
            directory.resources.push(directory.segments);
            directory.resources.push(directory::stopBackgroundExecutor);
        });
    }

    /**
     * Opens or creates a data directory for in-memory storage, where the logs and tables are empty after every start.
     */
    static DataDirectory openVolatile(Path dir, StorageConfig config, long maxBytes, DiskFaultHook faults) {
        return open(dir, config, faults, directory -> {
            directory.engine = new MemoryDisk(maxBytes, faults).openEngine();
        });
    }

    private static ExecutorService createBackgroundExecutor(Path dir) {
        return Executors.newSingleThreadExecutor(task -> {
            Thread thread = new Thread(task, "storage " + dir.getFileName());
            thread.setDaemon(true);
            return thread;
        });
    }

    /** Shuts down the background thread and waits for its tasks, which must not be interrupted (HAZARDS D3). */
    private void stopBackgroundExecutor() throws InterruptedException {
        worker.shutdown();
        worker.awaitTermination(1, TimeUnit.MINUTES);
    }

    private static DataDirectory open(Path dir, StorageConfig config, DiskFaultHook faults, EngineOpener engineOpener) {
        DataDirectory directory = new DataDirectory();
        try {
            createDirectory(dir);
            directory.resources.push(DirectoryLock.acquire(dir, config.lockWaitMs(), HardStateSlots.FILE_NAME));
            directory.metadataStore = new FileMetadataStore(dir, faults);
            directory.resources.push(directory.metadataStore);
            // Read the hard state file before opening the engine, so that a directory in a newer format is rejected
            // without being modified.
            directory.hardStateFile = HardStateFile.read(directory.metadataStore);
            engineOpener.open(directory);
            return directory;
        } catch (StorageException e) {
            directory.close();
            throw e;
        } catch (IOException | RuntimeException e) {
            directory.close();
            throw new StorageException("can't open " + dir + ": " + StorageException.summarize(e), e);
        }
    }

    Storage.BackendComponents storageBackend() {
        return new Storage.BackendComponents(engine, segments, metadataStore, worker);
    }

    /** Returns the hard state file, or null if it is missing or unreadable. */
    @Nullable
    HardStateFile hardStateFile() {
        return hardStateFile;
    }

    private static void createDirectory(Path dir) throws IOException {
        if (Files.isDirectory(dir)) {
            return;
        }
        Path absolute = dir.toAbsolutePath();
        Files.createDirectories(absolute.getParent());
        PlatformFiles.createPrivateDirectories(absolute);
        PlatformFiles.sync(absolute.getParent());
    }

    @Override
    public void close() {
        while (!resources.isEmpty()) {
            try {
                resources.pop().close();
            } catch (Exception e) {
                // Ignore a failure to close: acknowledged writes are already durable, and only the first storage
                // failure is reported.
            }
        }
    }
}
