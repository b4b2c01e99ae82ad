package kvctl.storage;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import jetbrains.exodus.io.AbstractDataWriter;
import jetbrains.exodus.io.Block;
import jetbrains.exodus.io.DataReader;
import jetbrains.exodus.io.RemoveBlockType;
import jetbrains.exodus.log.LogUtil;
import org.jspecify.annotations.Nullable;

/**
 * The file I/O layer for Xodus, which treats the files as one addressable log of bytes. It replaces Xodus's own writer,
 * which ignores that an interrupt closed the file before a sync, only warns if a directory cannot be synced, continues
 * after a failed write, and has no checksums (HAZARDS D3, D5, D8, D9).
 *
 * <p>This class records a failure on any thread (the cleaner also writes) and fails all later writes and syncs with it.
 * It writes with {@link RandomAccessFile} and {@code FileDescriptor.sync}, which ignore interrupts. Every full page is
 * verified when it is read. It is thread-safe as Xodus requires: many concurrent readers, and one writer at a time.
 */
final class XodusLogFiles extends AbstractDataWriter implements DataReader, DiskFaultHook {
    /**
     * The size of a Xodus log file. It must fit the largest row (a 4 MiB value), but stay small because space is
     * freed in whole files.
     */
    static final int FILE_BYTES = 9 << 19;

    /**
     * Written data is forced to the disk in steps of this size, because a write to the write-ahead log would otherwise
     * have to wait for a whole file. These steps do not update the checksum trailer, so recovery does not rely on them.
     */
    private static final int MAX_UNSYNCED_BYTES = 512 << 10;

    private static final int PAGE_BYTES = ChecksumTrailer.PAGE_BYTES;
    private static final int CACHE_PAGE_BYTES = CachePageChecksums.CACHE_PAGE_BYTES;

    /** The name of the marker file that records the location of a corrupt page. */
    private static final String CORRUPTION_MARKER_FILE = "damaged";

    /**
     * How long the free disk space is cached. A disk does not fill up in this time, and querying it takes a significant
     * part of an event-loop iteration.
     */
    private static final long FREE_SPACE_CACHE_NS = 100_000_000;

    private final Path dir;
    private final ReadChannelCache readers = new ReadChannelCache(this::logFilePath);
    private final Map<Long, ChecksumTrailer> trailers = new ConcurrentHashMap<>();
    private final CachePageChecksums cachePages = new CachePageChecksums();
    private volatile long freeSpaceCheckedNs = System.nanoTime() - FREE_SPACE_CACHE_NS - 1;
    private volatile long freeBytes;
    private volatile @Nullable RuntimeException failure;
    private volatile boolean writesDisabled;
    private final BallastFile ballast;
    private DiskFaultHook faults;
    private String nodeName = "NODE";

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
    private int unsyncedBytes;
    private boolean hasCorruptTail;

    XodusLogFiles(Path dir) {
        this(dir, DiskFaultHook.NONE);
    }

    XodusLogFiles(Path dir, DiskFaultHook faults) {
        this.dir = dir;
        this.ballast = new BallastFile(dir.resolveSibling("reserve"));
        this.faults = faults;
    }

    void setFaultHook(DiskFaultHook hook) {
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

    /**
     * Returns the free disk space in bytes, cached for up to 100 ms. Deletes the ballast file if the disk is almost
     * full.
     */
    long freeBytes() {
        long nowNs = System.nanoTime();
        if (nowNs - freeSpaceCheckedNs > FREE_SPACE_CACHE_NS) {
            long free = dir.toFile().getUsableSpace();
            boolean isReported =
                    free > 0 || dir.toFile().getTotalSpace() > 0; // Some file systems do not report their size.
            if (isReported) {
                ballast.createOrDeleteForFreeSpace(free);
            }
            freeBytes = isReported ? free : Long.MAX_VALUE;
            // Update the cache timestamp after the value, so that another thread never takes the old free space for
            // fresh.
            freeSpaceCheckedNs = nowNs;
        }
        return faults.reportedFreeBytes(freeBytes);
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
    void recoverLogEnd() throws IOException {
        recheckCorruptPage();
        List<Long> all = listFileStartAddresses(0);
        int last = all.size() - 1;
        ChecksumTrailer found = last < 0 ? null : findDurableTrailer(all.get(last));
        if (found == null && last > 0) {
            found = findDurableTrailer(all.get(--last));
            if (found == null) {
                // Xodus creates a log file only after syncing the previous one, so this file must have a checksum
                // trailer.
                throw new StorageException(logFilePath(all.get(last))
                        + " is not a complete file of this log; restore the " + dir + " that belongs here");
            }
        }
        boolean isLastSynced = found != null && last == all.size() - 1;
        if (!all.isEmpty() && !isLastSynced) {
            removeBlock(all.get(all.size() - 1), RemoveBlockType.Delete);
        }
        if (found != null) {
            trailers.put(all.get(last), found);
            endAddress = all.get(last) + found.syncedLength();
            rewriteAndSyncLastFile(all.get(last), found);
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
            try (RandomAccessFile logFile =
                    new RandomAccessFile(logFilePath(address).toFile(), "rw")) {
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
                logFile.getFD().sync();
            }
        });
    }

    /**
     * Returns the checksum trailer that describes the last durable sync of a Xodus log file, or null if the file has
     * never been synced.
     */
    private @Nullable ChecksumTrailer findDurableTrailer(long address) throws IOException {
        List<ChecksumTrailer> readable = ChecksumTrailer.read(logFilePath(address), address);
        for (ChecksumTrailer each : readable) {
            if (each.allPageChecksumsMatch(logFilePath(address))) {
                return each;
            }
        }
        if (readable.isEmpty() || readable.get(0).isFirstVersion()) {
            return null;
        }
        // No checksum trailer matches the file, although an older trailer was durable before the newest was written, so
        // synced data is corrupt.
        ChecksumTrailer newest = readable.get(0);
        int validLength = newest.lengthThroughLastValidPage(logFilePath(address));
        if (validLength < newest.syncedLength()) {
            hasCorruptTail = true;
            newest.reduceSyncedLength(validLength);
        }
        return newest;
    }

    /**
     * Returns true if synced data at the end of the Xodus log is corrupt. Xodus then continues from the data before it.
     */
    boolean hasCorruptTail() {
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

    private List<Long> listFileStartAddresses(long from) {
        return listFileStartAddresses(dir).stream()
                .filter(address -> address >= from)
                .toList();
    }

    /** Returns the start addresses of the Xodus log files in a directory, in ascending order. */
    static List<Long> listFileStartAddresses(Path dir) {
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
        return dir.resolve(LogUtil.getLogFilename(address));
    }

    private ChecksumTrailer checksumTrailerOf(long address) {
        return trailers.computeIfAbsent(address, a -> {
            try {
                List<ChecksumTrailer> readable =
                        Files.exists(logFilePath(a)) ? ChecksumTrailer.read(logFilePath(a), a) : List.of();
                return readable.isEmpty() ? new ChecksumTrailer(a) : readable.get(0);
            } catch (IOException e) {
                throw new UncheckedIOException(e.getMessage(), e);
            }
        });
    }

    /** Reads until {@code count} bytes or the end of the file. */
    private int readFully(long address, byte[] output, long position, int offset, int count) {
        try {
            return readers.read(address, position, output, offset, count);
        } catch (IOException e) {
            if (Files.notExists(logFilePath(address))) {
                throw failOnCorruption(logFilePath(address) + " is missing");
            }
            throw new UncheckedIOException("read in " + dir + ": " + e.getMessage(), e);
        }
    }

    /**
     * Verifies a cache page that has just been read into {@code output}. If its own checksum is not known, the
     * enclosing page is read and verified against the trailer, and supplies the content.
     */
    private void verifyCachePage(long address, byte[] output, int offset, long position) {
        CachePageChecksums.Verdict verdict = cachePages.verify(address, position, output, offset);
        if (verdict == CachePageChecksums.Verdict.INTACT) {
            return;
        }
        long pageStart = position - position % PAGE_BYTES;
        if (address + pageStart + PAGE_BYTES > endAddress) {
            // The last page of the log is incomplete. Its checksums were recorded when it was written or
            // recovered.
            if (verdict == CachePageChecksums.Verdict.CORRUPT) {
                throw failOnCorruption(logFilePath(address) + " is corrupt near byte " + position);
            }
            return;
        }
        byte[] page = new byte[PAGE_BYTES];
        if (verdict == CachePageChecksums.Verdict.CORRUPT || !readAndVerifyPage(address, pageStart, page)) {
            throw failOnCorruptPage(address, pageStart);
        }
        cachePages.recordVerified(address, pageStart, page);
        System.arraycopy(page, (int) (position - pageStart), output, offset, CACHE_PAGE_BYTES);
    }

    /** Reads a page into {@code page}, and returns whether it is complete and matches the file's trailer. */
    private boolean readAndVerifyPage(long address, long position, byte[] page) {
        return readFully(address, page, position, 0, PAGE_BYTES) == PAGE_BYTES
                && checksumTrailerOf(address).pageChecksumMatches((int) (position / PAGE_BYTES), page, 0);
    }

    // ---- corruption

    void setNodeName(String name) {
        nodeName = name;
    }

    private StorageException failOnCorruptPage(long address, long position) {
        try {
            Files.writeString(dir.resolve(CORRUPTION_MARKER_FILE), address + " " + position);
        } catch (IOException e) {
            // If the corruption marker file cannot be written, the corruption is detected again when the page is next
            // read.
        }
        return failOnCorruption(logFilePath(address) + " is corrupt near byte " + position);
    }

    /** Records corruption as a fatal failure for all threads, and returns the exception to throw. */
    StorageException failOnCorruption(String description) {
        StorageException error = new StorageException(description + StorageException.repairHint(nodeName, dir));
        failure = error;
        return error;
    }

    /**
     * Rechecks the page named in the corruption marker file, if there is one. A node that stopped on a corrupt page
     * must not serve again until that page reads correctly.
     */
    private void recheckCorruptPage() throws IOException {
        Path marker = dir.resolve(CORRUPTION_MARKER_FILE);
        if (!Files.exists(marker)) {
            return;
        }
        String[] fields = Files.readString(marker, StandardCharsets.ISO_8859_1).split(" ");
        if (fields.length == 2 && fields[0].matches("[0-9]{1,18}") && fields[1].matches("[0-9]{1,9}")) {
            long address = Long.parseLong(fields[0]);
            long position = Long.parseLong(fields[1]);
            if (Files.exists(logFilePath(address)) && !readAndVerifyPage(address, position, new byte[PAGE_BYTES])) {
                closeReaders();
                throw failOnCorruptPage(address, position);
            }
        }
        Files.delete(marker);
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
            runIoRecordingFailure("writeBack", () -> file.getFD().sync());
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
        runIoRecordingFailure("sync", () -> file.getFD().sync());
        unsyncedBytes = 0;
    }

    @Override
    public void syncDirectory() {
        runIoRecordingFailure("syncDirectory", () -> Directories.sync(dir));
    }

    @Override
    protected Block openOrCreateBlockImpl(long address, long length) {
        block = new LogFileBlock(address);
        runIoRecordingFailure("open", () -> {
            file = new RandomAccessFile(logFilePath(address).toFile(), "rw");
            trailerFile = new RandomAccessFile(logFilePath(address).toFile(), "rw");
            if (file.length() != FILE_BYTES + ChecksumTrailer.BYTES) {
                file.setLength(FILE_BYTES
                        + ChecksumTrailer.BYTES); // The file is sparse, so unwritten parts use no disk space.
            }
            trailer = checksumTrailerOf(address);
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
        readers.close(blockAddress);
        runIoRecordingFailure("remove", () -> {
            removedBytes.addAndGet(logFilePath(blockAddress).toFile().length());
            Files.deleteIfExists(logFilePath(blockAddress));
            trailers.remove(blockAddress);
            cachePages.removeFile(blockAddress);
        });
    }

    @Override
    public void truncateBlock(long blockAddress, long length) {
        readers.close(blockAddress);
        syncDirectory(); // Sync the directory, so that deleted later log files do not reappear after a crash.
        runIoRecordingFailure("truncate", () -> {
            try (RandomAccessFile logFile =
                    new RandomAccessFile(logFilePath(blockAddress).toFile(), "rw")) {
                byte[] tail = readPartialPage(logFile, length);
                checksumTrailerOf(blockAddress)
                        .writeNextVersion(logFile, (int) length, ChecksumTrailer.computeChecksum(tail, 0, tail.length));
                logFile.getFD().sync();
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
        readers.closeAll();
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
            int bytesRead = readFully(address, output, position, offset, available);
            if (bytesRead < available) {
                throw failOnCorruption(logFilePath(address) + " is truncated near byte " + (position + bytesRead));
            }
            if (position % CACHE_PAGE_BYTES == 0) {
                for (int start = 0; start + CACHE_PAGE_BYTES <= bytesRead; start += CACHE_PAGE_BYTES) {
                    verifyCachePage(address, output, offset + start, position + start);
                }
            }
            return bytesRead;
        }

        @Override
        public Block refresh() {
            return this;
        }
    }
}
