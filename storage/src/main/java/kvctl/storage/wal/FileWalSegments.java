package kvctl.storage.wal;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import kvctl.platform.PlatformFiles;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.common.StorageException;

/**
 * Stores {@link WalSegments} as numbered files in a directory. On Linux, the files are opened with {@code O_DSYNC}, so
 * each write is durable without waiting for metadata such as timestamps. Elsewhere, each write is followed by a sync.
 * Thread interrupts do not affect these writes (HAZARDS D3).
 */
public final class FileWalSegments implements WalSegments {
    /** The file name suffix of a segment file that is still being allocated. */
    private static final String TEMP_SUFFIX = ".new";

    private final Path dir;

    private final int segmentBytes;
    private final DiskFaultHook faults;
    private final List<RandomAccessFile> files = new CopyOnWriteArrayList<>();
    private final List<RandomAccessFile> truncatedFiles = new CopyOnWriteArrayList<>();

    public FileWalSegments(Path dir, int segmentBytes, DiskFaultHook faults) throws IOException {
        this.dir = dir;
        this.segmentBytes = segmentBytes;
        this.faults = faults;
        try (Stream<Path> all = Files.list(dir)) {
            int last = all.map(path -> path.getFileName().toString())
                    .filter(name -> name.matches("[0-9]+"))
                    .mapToInt(Integer::parseInt)
                    .max()
                    .orElse(-1);
            while (files.size() <= last) {
                openNextFile();
            }
        }
    }

    private Path segmentFilePath(int number) {
        return dir.resolve(Integer.toString(number));
    }

    /**
     * Opens the segment file with the next number. A missing file is created empty, and a truncated file keeps its length
     * until it is written, so that a crash during startup cannot hide the truncation (HAZARDS D4).
     */
    private void openNextFile() throws IOException {
        Path path = segmentFilePath(files.size());
        if (!Files.exists(path)) {
            preallocate(path);
        }
        RandomAccessFile file = PlatformFiles.open(path, PlatformFiles.IS_DSYNC_DURABLE ? "rwd" : "rw");
        if (file.length() < segmentBytes) {
            truncatedFiles.add(file);
        }
        files.add(file);
        if (!PlatformFiles.IS_DSYNC_DURABLE) {
            PlatformFiles.sync(file, path); // The previous process may have been killed between a write and its sync.
        }
    }

    private void preallocate(Path path) throws IOException {
        Path tempPath = dir.resolve(path.getFileName() + TEMP_SUFFIX);
        try (RandomAccessFile file = PlatformFiles.open(tempPath, "rw")) {
            file.setLength(0);
            byte[] zeros = new byte[1 << 20];
            for (int remaining = segmentBytes; remaining > 0; remaining -= zeros.length) {
                file.write(zeros, 0, Math.min(remaining, zeros.length));
            }
            faults.interceptIo("allocateJournal", () -> PlatformFiles.sync(file, tempPath));
        } catch (IOException e) {
            PlatformFiles.delete(tempPath); // The disk may be almost full, so do not leave a partial file behind.
            throw e;
        }
        PlatformFiles.rename(tempPath, path);
        PlatformFiles.sync(dir);
    }

    @Override
    public String toString() {
        return dir.toString();
    }

    @Override
    public int segmentBytes() {
        return segmentBytes;
    }

    @Override
    public int fileCount() {
        return files.size();
    }

    @Override
    public int read(int fileIndex, byte[] target) {
        try {
            RandomAccessFile file = files.get(fileIndex);
            int length = isTruncated(fileIndex) ? (int) file.length() : target.length;
            file.seek(0);
            file.readFully(target, 0, length);
            return length;
        } catch (IOException e) {
            throw new StorageException("can't read " + segmentFilePath(fileIndex) + ": " + e.getMessage(), e);
        }
    }

    @Override
    public boolean isTruncated(int fileIndex) {
        return truncatedFiles.contains(files.get(fileIndex));
    }

    @Override
    public void write(int fileIndex, int offset, byte[] batch, int length) {
        try {
            faults.beforeIo("writeJournal");
            if (truncatedFiles.remove(files.get(fileIndex))) {
                files.get(fileIndex).setLength(segmentBytes);
                PlatformFiles.sync(files.get(fileIndex), segmentFilePath(fileIndex));
            }
            faults.interceptIo("syncJournal", () -> {
                files.get(fileIndex).seek(offset);
                files.get(fileIndex).write(batch, 0, length);
                if (!PlatformFiles.IS_DSYNC_DURABLE) {
                    PlatformFiles.sync(files.get(fileIndex), segmentFilePath(fileIndex));
                }
            });
        } catch (IOException e) {
            throw new StorageException("can't write " + segmentFilePath(fileIndex) + ": " + e.getMessage(), e);
        }
    }

    @Override
    public boolean hasAmpleDiskSpace() {
        return dir.toFile().getUsableSpace() > 16L * segmentBytes;
    }

    @Override
    public synchronized int addFile() {
        try {
            openNextFile();
            return files.size() - 1;
        } catch (IOException e) {
            throw new StorageException("can't create " + segmentFilePath(files.size()) + ": " + e.getMessage(), e);
        }
    }

    @Override
    public boolean deleteLastFile() {
        try {
            files.removeLast().close();
            boolean isDeleted = PlatformFiles.tryDelete(segmentFilePath(files.size()));
            if (!isDeleted) {
                openNextFile();
            }
            return isDeleted;
        } catch (IOException e) {
            throw new StorageException("can't delete " + segmentFilePath(files.size()) + ": " + e.getMessage(), e);
        }
    }

    @Override
    public void deleteAllFiles() {
        close();
        try {
            for (int number = files.size() - 1; number >= 0; number--) {
                // Delete in reverse order, so that a crash leaves no gap in the segment file numbers.
                PlatformFiles.delete(segmentFilePath(number));
            }
            files.clear();
            PlatformFiles.sync(dir);
        } catch (IOException e) {
            throw new StorageException("can't empty " + dir + ": " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        for (RandomAccessFile file : files) {
            try {
                file.close();
            } catch (IOException e) {
                // A failure to close is harmless, because every write was already durable.
            }
        }
    }
}
