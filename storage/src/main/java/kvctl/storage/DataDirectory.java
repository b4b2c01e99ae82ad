package kvctl.storage;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/**
 * An open data directory of a node, with the resources that {@link Storage} needs to start: the directory lock, the
 * hard state file ({@code promises}), the durability mark ({@code mark}), the node metadata and the storage engine. On
 * disk, the engine's files are in {@code env} and the write-ahead log is in {@code journal}.
 */
final class DataDirectory implements AutoCloseable {
    private final Deque<AutoCloseable> opened = new ArrayDeque<>();
    private MetadataStore witness;
    private HardStateFile fence;
    private Engine engine;
    private Segments segments;
    private ExecutorService worker;

    private DataDirectory() {}

    private interface Opening {
        void open(DataDirectory directory) throws IOException;
    }

    /**
     * Opens or creates a data directory that stores the logs and tables on disk.
     *
     * @throws StorageException if the directory cannot be opened; the message is a single line for the user
     */
    static DataDirectory open(Path dir, StorageConfig config, XodusFiles files) {
        Path env = dir.resolve("env");
        return open(dir, config, files, directory -> {
            HardStateFile fence = directory.fence;
            make(env);
            Format2.addTrailers(env, dir.resolve("mark"), fence == null || fence.format() <= Format2.FORMAT);
            files.prepare();
            boolean holdsLogs = fence != null && fence.format() <= Format3.FORMAT;
            if (holdsLogs && files.lostEnd()) {
                // Must come first: Xodus is about to truncate its log, after which the loss is undetectable.
                fence.forget();
            }
            XodusEngine engine = new XodusEngine(env, config, files);
            directory.engine = engine;
            directory.opened.push(engine);
            if (holdsLogs && engine.position() < directory.witness.mark()) {
                fence.forget();
            }
            make(dir.resolve("journal"));
            directory.segments = new FileSegments(dir.resolve("journal"), config.segmentBytes(), files);
            directory.opened.push(directory.segments);
            directory.worker = worker(dir);
            directory.opened.push(directory::endWorker);
        });
    }

    /**
     * Opens or creates a data directory for in-memory storage, where the logs and tables are empty after every start.
     */
    static DataDirectory openForgetful(Path dir, StorageConfig config, long maxBytes, DiskFaults faults) {
        return open(dir, config, faults, directory -> {
            directory.engine = new MemoryDisk(maxBytes, faults).engine();
        });
    }

    private static ExecutorService worker(Path dir) {
        return Executors.newSingleThreadExecutor(task -> {
            Thread thread = new Thread(task, "storage " + dir.getFileName());
            thread.setDaemon(true);
            return thread;
        });
    }

    /** Shuts down the background thread and waits for its tasks, which must not be interrupted (HAZARDS D3). */
    private void endWorker() throws InterruptedException {
        worker.shutdown();
        worker.awaitTermination(1, TimeUnit.MINUTES);
    }

    private static DataDirectory open(Path dir, StorageConfig config, DiskFaults faults, Opening rest) {
        DataDirectory directory = new DataDirectory();
        try {
            make(dir);
            directory.opened.push(DirectoryLock.take(dir, config.lockWaitMs()));
            directory.witness = new FileMetadataStore(dir, faults);
            directory.opened.push(directory.witness);
            // Read before opening the engine, so that a newer format is not modified.
            directory.fence = HardStateFile.read(directory.witness);
            rest.open(directory);
            return directory;
        } catch (StorageException e) {
            directory.close();
            throw e;
        } catch (IOException | RuntimeException e) {
            directory.close();
            throw new StorageException("can't open " + dir + ": " + StorageException.reason(e), e);
        }
    }

    Storage.Disk disk() {
        return new Storage.Disk(engine, segments, witness, worker);
    }

    /** Returns the hard state file, or null if it is missing or unreadable. */
    HardStateFile fence() {
        return fence;
    }

    private static void make(Path dir) throws IOException {
        if (Files.isDirectory(dir)) {
            return;
        }
        Path absolute = dir.toAbsolutePath();
        Files.createDirectories(absolute.getParent());
        if (dir.getFileSystem().supportedFileAttributeViews().contains("posix")) {
            Files.createDirectory(
                    absolute, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        } else {
            Files.createDirectory(absolute);
        }
        sync(absolute.getParent());
    }

    /**
     * Fsyncs a directory. Without this, files created in the directory may be missing after a power failure (HAZARDS
     * D9).
     */
    static void sync(Path dir) throws IOException {
        try (FileChannel channel = FileChannel.open(dir, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }

    @Override
    public void close() {
        while (!opened.isEmpty()) {
            try {
                opened.pop().close();
            } catch (Exception e) {
                // Acknowledged writes are already durable, and only the first failure is reported.
            }
        }
    }
}
