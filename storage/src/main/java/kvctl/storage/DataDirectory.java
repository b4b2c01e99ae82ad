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
 * A node's directory, opened: {@code lock}, {@code promises}, {@code mark}, facts, and the engine, which may have its files in
 * {@code env}. What {@link Storage} needs in order to start.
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

    /** @throws StorageException with one line for the user */
    static DataDirectory open(Path dir, StorageConfig config, XodusFiles files) {
        Path env = dir.resolve("env");
        return open(dir, config, files, directory -> {
            HardStateFile fence = directory.fence;
            make(env);
            Format2.addTrailers(env, dir.resolve("mark"), fence == null || fence.format() <= Format2.FORMAT);
            files.prepare();
            boolean holdsLogs = fence != null && fence.format() <= Format3.FORMAT;
            if (holdsLogs && files.lostEnd()) {
                fence.forget(); // first: Xodus will shorten its log, and then it looks whole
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

    /** With logs and tables in memory: each start begins with none. */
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

    /** Waits for what it has begun, which can't be interrupted (HAZARDS D3). */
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
            directory.fence =
                    HardStateFile.read(directory.witness); // before the engine: a newer format must not be touched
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

    /** Null if unreadable. */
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

    /** Or what was made in it may be missing after a power cut (HAZARDS D9). */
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
                // What was promised is durable already, and a first failure is the one that is reported.
            }
        }
    }
}
