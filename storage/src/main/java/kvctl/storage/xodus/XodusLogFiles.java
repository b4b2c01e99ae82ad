package kvctl.storage.xodus;

import static kvctl.storage.xodus.CachePageChecksums.CACHE_PAGE_BYTES;
import static kvctl.storage.xodus.ChecksumTrailer.PAGE_BYTES;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableSet;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import jetbrains.exodus.io.AbstractDataWriter;
import jetbrains.exodus.io.Block;
import jetbrains.exodus.io.DataReader;
import jetbrains.exodus.io.RemoveBlockType;
import jetbrains.exodus.log.LogUtil;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.common.ReadTimer;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageException;
import org.jspecify.annotations.Nullable;

/**
 * The file I/O layer for Xodus, which treats the files as one addressable log of bytes. It replaces Xodus's own writer,
 * which ignores that an interrupt closed the file before a sync, only warns if a directory cannot be synced, continues
 * after a failed write, and has no checksums (HAZARDS D3, D5, D8, D9).
 *
 * <p>This class records a failure on any thread (the cleaner also writes) and fails all later writes and syncs with it.
 * It writes with {@link RandomAccessFile} and {@code FileDescriptor.sync}, which ignore interrupts. A
 * {@link VerifiedLogReader} does the reading. This class is thread-safe as Xodus requires: many concurrent readers, and one writer at a time.
 */
public final class XodusLogFiles extends AbstractDataWriter implements DataReader, DiskFaultHook {
    /**
     * The size of a Xodus log file. It must fit the largest row (a 4 MiB value), but stay small because space is
     * freed in whole files.
     */
    public static final int FILE_BYTES = SizeScale.scale(9 << 19);

    /**
     * Written data is forced to the disk in steps of this size, because a write to the write-ahead log would otherwise
     * have to wait for a whole file. These steps do not update the checksum trailer, so recovery does not rely on them.
     */
    private static final int MAX_UNSYNCED_BYTES = SizeScale.scale(512 << 10);

    private final Path dir;
    private final LogFileSystem fileSystem;
    private final VerifiedLogReader reader;
    private final CachePageChecksums cachePages = new CachePageChecksums();
    private final ReadTimer readTimer = new ReadTimer(System::nanoTime);
    private final FreeSpaceMonitor freeSpace;
    private volatile @Nullable RuntimeException failure;
    private volatile boolean writesDisabled;
    private DiskFaultHook faults;

    private @Nullable RandomAccessFile file;
    private @Nullable RandomAccessFile trailerFile;
    private @Nullable LogFileBlock block;
    private @Nullable ChecksumTrailer trailer;

    /** The address after the last byte of the Xodus log. */
    private volatile long endAddress;

    /** The running checksum of the partially written last page of the Xodus log. */
    private final CRC32C pageCrc = new CRC32C();

    /** The running checksum of the partially written last cache page. */
    private final CRC32C cachePageCrc = new CRC32C();

    private final AtomicLong removedBytes = new AtomicLong();

    /** The start addresses of removed files that could not be deleted yet, because another program had them open. */
    private final NavigableSet<Long> undeletedFiles = new ConcurrentSkipListSet<>();

    private int unsyncedBytes;
    private boolean hasCorruptTail;

    public XodusLogFiles(Path dir) {
        this(dir, DiskFaultHook.NONE);
    }

    public XodusLogFiles(Path dir, DiskFaultHook faults) {
        this(dir, faults, new LogFileSystem());
    }

    XodusLogFiles(Path dir, DiskFaultHook faults, LogFileSystem fileSystem) {
        this.dir = dir;
        this.fileSystem = fileSystem;
        this.reader = new VerifiedLogReader(dir, cachePages, () -> endAddress, error -> failure = error);
        this.freeSpace = new FreeSpaceMonitor(dir);
        this.faults = faults;
    }

    public void setFaultHook(DiskFaultHook hook) {
        faults = hook;
    }

    /**
     * Delegates to the current fault injection hook, so that the other files in the data directory use the same hook.
     */
    @Override
    public void beforeIo(String operation) throws IOException {
        faults.beforeIo(operation);
    }

    @Override
    public void interceptIo(String operation, IoOperation body) throws IOException {
        faults.interceptIo(operation, body);
    }

    boolean isSpaceExhausted() {
        return freeSpace.freeBytes() < StorageConfig.EXHAUSTED_SPACE_BYTES;
    }

    /** Returns the free disk space in bytes, as the fault injection hook reports it. */
    long freeBytes() {
        return faults.reportedFreeBytes(freeSpace.freeBytes());
    }

    /**
     * Returns the total size of the files deleted since startup, which is the space that the cleaner has reclaimed.
     */
    long deletedFileBytes() {
        return removedBytes.get();
    }

    /**
     * Checks that no I/O failure has been recorded.
     *
     * @throws RuntimeException the first failure, if there was one
     */
    void checkNotFailed() {
        RuntimeException first = failure;
        if (first != null) {
            throw new IllegalStateException(first.getMessage(), first);
        }
    }

    /** Makes all later writes and syncs fail, unless an earlier failure already does. */
    void recordFailure(Throwable cause) {
        if (failure == null) {
            failure = new IllegalStateException(StorageException.summarize(cause), cause);
        }
    }

    /** Returns the start address of the file that contains an address of the log. */
    static long fileStartOf(long address) {
        return address - address % FILE_BYTES;
    }

    // ---- startup

    /**
     * Finds the end of the Xodus log as of the last durable sync. Later bytes were never acknowledged and may have been
     * torn by a power failure, so they are dropped, as is a last file that was never synced.
     */
    public void recoverLogEnd() throws IOException {
        reader.recheckCorruptPage();
        DurableLogEnd end = new DurableLogEnd(dir);
        hasCorruptTail = end.hasCorruptTail();
        end.unsyncedFile().ifPresent(address -> removeBlock(address, RemoveBlockType.Delete));
        retryDeletions(0);
        ChecksumTrailer found = end.trailer();
        if (found != null) {
            reader.setTrailer(end.fileAddress(), found);
            endAddress = end.fileAddress() + found.syncedLength();
            rewriteAndSyncLastFile(end.fileAddress(), found);
        }
        syncDirectory();
    }

    /**
     * Rewrites and syncs the last file. The node acts on what it reads at startup, but that data may exist only in the
     * page cache: either the previous process was killed, or its last sync failed and the operating system marked the
     * pages as clean.
     */
    private void rewriteAndSyncLastFile(long address, ChecksumTrailer last) {
        runIoRecordingFailure("sync", () -> {
            try (RandomAccessFile logFile = fileSystem.open(logFilePath(address))) {
                byte[] bytes = new byte[last.syncedLength()];
                logFile.readFully(bytes);
                logFile.seek(0);
                logFile.write(bytes);
                // Recovery has verified the incomplete last page, but an earlier page may be corrupt.
                int tailStart = bytes.length - bytes.length % PAGE_BYTES;
                cachePages.recordVerified(address, tailStart, Arrays.copyOfRange(bytes, tailStart, bytes.length));
                if (!hasCorruptTail) {
                    last.writeCurrentVersion(logFile);
                }
                fileSystem.sync(logFile, logFilePath(address));
            }
        });
    }

    /**
     * Returns true if synced data at the end of the Xodus log is corrupt. Xodus then continues from the data before it.
     */
    public boolean hasCorruptTail() {
        return hasCorruptTail;
    }

    // ---- reads by Xodus

    @Override
    public String getLocation() {
        return dir.toString();
    }

    @Override
    public Iterable<Block> getBlocks() {
        return getBlocks(0);
    }

    @Override
    public Iterable<Block> getBlocks(long fromAddress) {
        return listFileStartAddresses(fromAddress).stream()
                .<Block>map(LogFileBlock::new)
                .toList();
    }

    /**
     * Reads and verifies consecutive cache pages of one file with a single system call, and returns the number of bytes
     * read. It stops before the first page that is incomplete, or that has not been written to the file yet.
     *
     * @param address the start of a cache page
     */
    int readCachePages(long address, byte[] output, int offset, int maxBytes) {
        long fileStart = fileStartOf(address);
        long available = Math.min(maxBytes, Math.min(fileStart + FILE_BYTES, endAddress) - address);
        int count = (int) Math.max(0, available - available % CACHE_PAGE_BYTES);
        return count == 0 ? 0 : new LogFileBlock(fileStart).read(output, address - fileStart, offset, count);
    }

    ReadTimer readTimer() {
        return readTimer;
    }

    /**
     * Times the read of a random page, which is as likely to be in the operating system's cache as the data of a
     * random key. The page is not verified, because no transaction keeps the cleaner from deleting its file.
     */
    void readRandomPage() {
        long startNs = readTimer.startRead();
        try {
            faults.beforeRead();
            List<Long> addresses = listFileStartAddresses(0);
            if (addresses.isEmpty()) {
                return;
            }
            ThreadLocalRandom random = ThreadLocalRandom.current();
            long address = addresses.get(random.nextInt(addresses.size()));
            long pages = Math.max(1, new LogFileBlock(address).length() / CACHE_PAGE_BYTES);
            try (FileChannel channel = FileChannel.open(logFilePath(address))) {
                channel.read(ByteBuffer.allocate(CACHE_PAGE_BYTES), random.nextLong(pages) * CACHE_PAGE_BYTES);
            }
        } catch (IOException | UncheckedIOException e) {
            // The file may have been deleted. Any other failure is reported by a read that needs the data.
        } finally {
            readTimer.finishRead(startNs);
        }
    }

    private List<Long> listFileStartAddresses(long from) {
        return listFileStartAddresses(dir).stream()
                .filter(address -> address >= from && !undeletedFiles.contains(address))
                .toList();
    }

    /** Returns the start addresses of the Xodus log files in a directory, in ascending order. */
    public static List<Long> listFileStartAddresses(Path dir) {
        try (Stream<Path> paths = Files.list(dir)) {
            return paths.map(p -> p.getFileName().toString())
                    .filter(LogUtil::isLogFileName)
                    .map(LogUtil::getAddress)
                    .sorted()
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e.getMessage(), e);
        }
    }

    private Path logFilePath(long address) {
        return pathOf(dir, address);
    }

    /** Returns the path of the Xodus log file that starts at an address. */
    public static Path pathOf(Path dir, long address) {
        return dir.resolve(LogUtil.getLogFilename(address));
    }

    public void setNodeName(String name) {
        reader.setNodeName(name);
    }

    /** Records corruption as a fatal failure for all threads, and returns the exception to throw. */
    StorageException failOnCorruption(String description) {
        return reader.failOnCorruption(description);
    }

    // ---- writes by Xodus

    @Override
    public Block write(byte[] bytes, int off, int len) {
        runIoRecordingFailure("write", () -> {
            file.write(bytes, off, len);
            updatePageChecksums(endAddress, bytes, off, len);
        });
        unsyncedBytes += len;
        if (unsyncedBytes > MAX_UNSYNCED_BYTES) {
            unsyncedBytes = 0;
            runIoRecordingFailure("writeBack", () -> fileSystem.sync(file, logFilePath(block.getAddress())));
        }
        return block;
    }

    /** Adds the bytes at address {@code start} to the running checksums, and advances the end of the log past them. */
    private void updatePageChecksums(long start, byte[] bytes, int off, int len) {
        long end = start;
        int from = off;
        int remaining = len;
        while (remaining > 0) {
            int n = Math.min(remaining, CACHE_PAGE_BYTES - (int) (end % CACHE_PAGE_BYTES));
            pageCrc.update(bytes, from, n);
            cachePageCrc.update(bytes, from, n);
            end += n;
            from += n;
            remaining -= n;
            if (end % CACHE_PAGE_BYTES == 0) {
                long position = end - CACHE_PAGE_BYTES - block.getAddress();
                cachePages.recordWritten(block.getAddress(), position, (int) cachePageCrc.getValue());
                cachePageCrc.reset();
            }
            if (end % PAGE_BYTES == 0) {
                trailer.setPageChecksum((int) ((end - 1 - block.getAddress()) / PAGE_BYTES), (int) pageCrc.getValue());
                pageCrc.reset();
            }
        }
        endAddress = end;
    }

    @Override
    protected void syncImpl() {
        long end = endAddress;
        runIoRecordingFailure(
                "trailer",
                () -> trailer.writeNextVersion(
                        trailerFile, (int) (end - block.getAddress()), (int) pageCrc.getValue()));
        runIoRecordingFailure("sync", () -> fileSystem.sync(file, logFilePath(block.getAddress())));
        unsyncedBytes = 0;
    }

    @Override
    public void syncDirectory() {
        runIoRecordingFailure("syncDirectory", () -> fileSystem.syncDirectory(dir));
    }

    @Override
    protected Block openOrCreateBlockImpl(long address, long length) {
        retryDeletions(address);
        block = new LogFileBlock(address);
        runIoRecordingFailure("open", () -> {
            file = fileSystem.open(logFilePath(address));
            trailerFile = fileSystem.open(logFilePath(address));
            if (file.length() != FILE_BYTES + ChecksumTrailer.BYTES) {
                file.setLength(FILE_BYTES
                        + ChecksumTrailer.BYTES); // The file is sparse, so unwritten parts use no disk space.
            }
            trailer = reader.checksumTrailerOf(address);
            pageCrc.reset();
            cachePageCrc.reset();
            byte[] tail = readPartialPage(file, length);
            updatePageChecksums(address + length - tail.length, tail, 0, tail.length);
        });
        return block;
    }

    /** Reads the partially written last page, and leaves the file pointer at its end for the next write. */
    private static byte[] readPartialPage(RandomAccessFile file, long length) throws IOException {
        byte[] tail = new byte[(int) (length % PAGE_BYTES)];
        file.seek(length - tail.length);
        file.readFully(tail);
        return tail;
    }

    @Override
    protected void closeImpl() {
        closeQuietly(file);
        closeQuietly(trailerFile);
        file = null;
        trailerFile = null;
        trailer = null;
        block = null;
    }

    @Override
    protected void clearImpl() {
        throw new IllegalStateException("a corrupt log must never be cleared");
    }

    @Override
    public void removeBlock(long blockAddress, RemoveBlockType type) {
        reader.closeFile(blockAddress);
        runIoRecordingFailure("remove", () -> {
            removedBytes.addAndGet(logFilePath(blockAddress).toFile().length());
            undeletedFiles.add(blockAddress);
            deleteRemovedFiles(Long.MAX_VALUE);
            reader.forgetTrailer(blockAddress);
            cachePages.removeFile(blockAddress);
        });
    }

    void retryDeletions(long requiredFrom) {
        if (!undeletedFiles.isEmpty()) {
            runIoRecordingFailure("remove", () -> deleteRemovedFiles(requiredFrom));
        }
    }

    /** Deletes the removed files. An obsolete file may stay, but one at or after {@code requiredFrom} would extend the log. */
    private void deleteRemovedFiles(long requiredFrom) throws IOException {
        for (long address : undeletedFiles.descendingSet()) {
            if (address >= requiredFrom) {
                fileSystem.deleteIfExists(logFilePath(address));
            } else if (!fileSystem.tryDelete(logFilePath(address))) {
                continue;
            }
            undeletedFiles.remove(address);
        }
    }

    @Override
    public void truncateBlock(long blockAddress, long length) {
        reader.closeFile(blockAddress);
        retryDeletions(blockAddress);
        syncDirectory(); // Sync the directory, so that deleted later log files do not reappear after a crash.
        runIoRecordingFailure("truncate", () -> {
            try (RandomAccessFile logFile = fileSystem.open(logFilePath(blockAddress))) {
                byte[] tail = readPartialPage(logFile, length);
                reader.checksumTrailerOf(blockAddress)
                        .writeNextVersion(logFile, (int) length, ChecksumTrailer.computeChecksum(tail, 0, tail.length));
                fileSystem.sync(logFile, logFilePath(blockAddress));
                cachePages.removeFile(blockAddress);
                cachePages.recordVerified(blockAddress, length - tail.length, tail);
            }
            endAddress = blockAddress + length;
        });
    }

    @Override
    public boolean lock(long timeout) {
        return true; // DirectoryLock has already locked the directory.
    }

    @Override
    public boolean release() {
        return true;
    }

    @Override
    public String lockInfo() {
        return "";
    }

    /**
     * Closes the files that are open for reading. This is separate from {@link #close}, which both Xodus interfaces
     * declare and which closes only the writer.
     */
    void closeReaders() {
        reader.closeAllFiles();
    }

    static void closeQuietly(@Nullable AutoCloseable closeable) {
        if (closeable != null) {
            try {
                closeable.close();
            } catch (Exception e) {
                // A failure to close is harmless, because the file has no buffered data to lose.
            }
        }
    }

    private void runIoRecordingFailure(String operation, IoOperation body) {
        if (writesDisabled) {
            return;
        }
        checkNotFailed();
        try {
            faults.interceptIo(operation, body);
        } catch (IOException | RuntimeException e) {
            RuntimeException first = new IllegalStateException(operation + " in " + dir + ": " + e.getMessage(), e);
            failure = first;
            throw first;
        }
    }

    /** Turns all further writes into no-ops. Called after a fatal storage failure, even one that occurred elsewhere. */
    void disableWrites() {
        writesDisabled = true;
    }

    boolean areWritesDisabled() {
        return writesDisabled;
    }

    /** Turns all further writes into no-ops if a failure was recorded, so that Xodus can close and free its memory. */
    void disableWritesIfFailed() {
        writesDisabled |= failure != null;
    }

    private final class LogFileBlock implements Block {
        private final long address;

        LogFileBlock(long address) {
            this.address = address;
        }

        @Override
        public long getAddress() {
            return address;
        }

        @Override
        public long length() {
            return Math.max(0, Math.min(FILE_BYTES, endAddress - address));
        }

        @Override
        public int read(byte[] output, long position, int offset, int count) {
            int available = (int) Math.max(0, Math.min(count, length() - position));
            long startNs = readTimer.startRead();
            try {
                faults.beforeRead();
                return reader.read(address, position, output, offset, available);
            } finally {
                readTimer.finishRead(startNs);
            }
        }

        @Override
        public Block refresh() {
            return this;
        }
    }
}
