package kvctl.storage;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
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

/**
 * The file I/O layer for Xodus, which treats the files as one addressable log of bytes. It replaces Xodus's own writer,
 * which ignores that an interrupt closed the file before a sync, only warns if a directory cannot be synced, continues
 * after a failed write, and has no checksums (HAZARDS D3, D5, D8, D9).
 *
 * <p>This class records a failure on any thread (the cleaner also writes) and fails all later writes and syncs with it.
 * It uses {@link RandomAccessFile} and {@code FileDescriptor.sync}, which ignore interrupts. Every full page is
 * verified when it is read. It is thread-safe as Xodus requires: many concurrent readers, and one writer at a time.
 */
final class XodusFiles extends AbstractDataWriter implements DataReader, DiskFaults {
    /**
     * The size of a Xodus log file. It must fit the largest row (a 4 MiB value), but stay small because the cleaner
     * blocks the writer while it processes one file.
     */
    static final int FILE_BYTES = 9 << 19;

    private static final int PAGE_BYTES = Trailer.PAGE_BYTES;

    /** The name of the marker file that records the location of a corrupt page. */
    private static final String DAMAGED = "damaged";

    /**
     * How long the free disk space is cached. A disk does not fill up in this time, and querying it takes a significant
     * part of an event-loop iteration.
     */
    private static final long ASK_EVERY_NS = 100_000_000;

    private final Path dir;
    private final Map<Long, RandomAccessFile> openForRead = new ConcurrentHashMap<>();
    private final Map<Long, Trailer> trailers = new ConcurrentHashMap<>();
    private volatile long askedNs = System.nanoTime() - ASK_EVERY_NS - 1;
    private volatile long freeBytes;
    private volatile RuntimeException failure;
    private volatile boolean abandoned;
    private final BallastFile reserve;
    private DiskFaults faults;
    private String node = "NODE";

    private RandomAccessFile file;
    private RandomAccessFile trailerFile;
    private FileBlock block;
    private Trailer trailer;

    /** The address after the last byte of the Xodus log. */
    private volatile long written;

    /** The running checksum of the partially written last page. */
    private final CRC32C pageCrc = new CRC32C();

    private final AtomicLong removedBytes = new AtomicLong();
    private boolean lostEnd;

    XodusFiles(Path dir) {
        this(dir, DiskFaults.NONE);
    }

    XodusFiles(Path dir, DiskFaults faults) {
        this.dir = dir;
        this.reserve = new BallastFile(dir.resolveSibling("reserve"));
        this.faults = faults;
    }

    void faults(DiskFaults hook) {
        faults = hook;
    }

    /**
     * Delegates to the current fault injection hook, so that the other files in the data directory use the same hook.
     */
    @Override
    public void before(String call) throws IOException {
        faults.before(call);
    }

    @Override
    public void around(String call, Call body) throws IOException {
        faults.around(call, body);
    }

    /**
     * Returns the free disk space in bytes, cached for up to 100 ms. Deletes the ballast file if the disk is almost
     * full.
     */
    long freeBytes() {
        long nowNs = System.nanoTime();
        if (nowNs - askedNs > ASK_EVERY_NS) {
            long free = dir.toFile().getUsableSpace();
            boolean says = free > 0 || dir.toFile().getTotalSpace() > 0; // Some file systems do not report their size.
            if (says) {
                reserve.look(free);
            }
            freeBytes = says ? free : Long.MAX_VALUE;
            askedNs = nowNs; // Set last, because another thread may read the cached value.
        }
        return faults.freeBytes(freeBytes);
    }

    /** Returns the total size of the files deleted since startup, which is the space that the cleaner has reclaimed. */
    long removedBytes() {
        return removedBytes.get();
    }

    /**
     * Checks that no I/O failure has been recorded.
     *
     * @throws RuntimeException the first failure, if there was one
     */
    void check() {
        RuntimeException first = failure;
        if (first != null) {
            throw new IllegalStateException(first.getMessage(), first);
        }
    }

    // ---- startup

    /**
     * Finds the end of the Xodus log as of the last durable sync. Later bytes were never acknowledged and may have been
     * torn by a power failure, so they are dropped, as is a last file that was never synced.
     */
    void prepare() throws IOException {
        checkWhatWasDamaged();
        List<Long> all = addresses(0);
        int last = all.size() - 1;
        Trailer found = last < 0 ? null : lastTrailer(all.get(last));
        if (found == null && last > 0) {
            found = lastTrailer(all.get(--last));
            if (found == null) { // A file is created only after the previous one has been synced.
                throw new StorageException(path(all.get(last)) + " is not a complete file of this log; restore the "
                        + dir + " that belongs here");
            }
        }
        boolean isLastSynced = found != null && last == all.size() - 1;
        if (!all.isEmpty() && !isLastSynced) {
            removeBlock(all.get(all.size() - 1), RemoveBlockType.Delete);
        }
        if (found != null) {
            trailers.put(all.get(last), found);
            written = all.get(last) + found.length();
            writeAgain(all.get(last), found);
        }
        syncDirectory();
    }

    /**
     * Rewrites and syncs the last file. The node acts on what it reads at startup, but that data may exist only in the
     * page cache: either the previous process was killed, or its last sync failed and the operating system marked the
     * pages as clean.
     */
    private void writeAgain(long address, Trailer last) {
        guard("sync", () -> {
            try (RandomAccessFile each = new RandomAccessFile(path(address).toFile(), "rw")) {
                byte[] bytes = new byte[last.length()];
                each.readFully(bytes);
                each.seek(0);
                each.write(bytes);
                if (!lostEnd) {
                    last.writeAgain(each);
                }
                each.getFD().sync();
            }
        });
    }

    /**
     * Returns the trailer that describes the last durable sync of a file, or null if the file has never been synced.
     */
    private Trailer lastTrailer(long address) throws IOException {
        List<Trailer> readable = Trailer.read(path(address), address);
        for (Trailer each : readable) {
            if (each.isSound(path(address))) {
                return each;
            }
        }
        if (readable.isEmpty() || readable.get(0).isFirst()) {
            return null;
        }
        // No trailer matches, although an older one was durable before the newest was written, so synced data is
        // corrupt.
        Trailer newest = readable.get(0);
        int sound = newest.soundLength(path(address));
        if (sound < newest.length()) {
            lostEnd = true;
            newest.cutAt(sound);
        }
        return newest;
    }

    /**
     * Returns true if synced data at the end of the Xodus log is corrupt. Xodus then continues from the data before it.
     */
    boolean lostEnd() {
        return lostEnd;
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
        return addresses(fromAddress).stream().<Block>map(FileBlock::new).toList();
    }

    private List<Long> addresses(long from) {
        return addresses(dir).stream().filter(address -> address >= from).toList();
    }

    /** Returns the start addresses of the Xodus log files in a directory, in ascending order. */
    static List<Long> addresses(Path dir) {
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

    private Path path(long address) {
        return dir.resolve(LogUtil.getLogFilename(address));
    }

    private Trailer trailer(long address) {
        return trailers.computeIfAbsent(address, a -> {
            try {
                List<Trailer> readable = Files.exists(path(a)) ? Trailer.read(path(a), a) : List.of();
                return readable.isEmpty() ? new Trailer(a) : readable.get(0);
            } catch (IOException e) {
                throw new UncheckedIOException(e.getMessage(), e);
            }
        });
    }

    private int readFully(long address, byte[] output, long position, int offset, int count) {
        RandomAccessFile source = openForRead.computeIfAbsent(address, a -> {
            try {
                return new RandomAccessFile(path(a).toFile(), "r");
            } catch (IOException e) {
                throw new UncheckedIOException(e.getMessage(), e);
            }
        });
        synchronized (source) {
            try {
                source.seek(position);
                int done = 0;
                while (done < count) {
                    int n = source.read(output, offset + done, count - done);
                    if (n < 0) {
                        break;
                    }
                    done += n;
                }
                return done;
            } catch (IOException e) {
                throw new UncheckedIOException("read in " + dir + ": " + e.getMessage(), e);
            }
        }
    }

    private void verify(long address, byte[] page, int offset, long position) {
        if (!trailer(address).matches((int) (position / PAGE_BYTES), page, offset)) {
            throw damaged(address, position);
        }
    }

    // ---- corruption

    void node(String name) {
        node = name;
    }

    private StorageException damaged(long address, long position) {
        try {
            Files.writeString(dir.resolve(DAMAGED), address + " " + position);
        } catch (IOException e) {
            // Without the marker file, the corruption is detected again when the page is next read.
        }
        return damaged(path(address) + " is damaged near byte " + position);
    }

    /** Records corruption as a fatal failure for all threads, and returns the exception to throw. */
    StorageException damaged(String what) {
        StorageException damage = new StorageException(what + StorageException.copyFromOthers(node, dir));
        failure = damage;
        return damage;
    }

    /**
     * Rechecks the page named in the corruption marker file, if there is one. A node that stopped on a corrupt page
     * must not serve again until that page reads correctly.
     */
    private void checkWhatWasDamaged() throws IOException {
        Path note = dir.resolve(DAMAGED);
        if (!Files.exists(note)) {
            return;
        }
        String[] words = Files.readString(note, StandardCharsets.ISO_8859_1).split(" ");
        if (words.length == 2 && words[0].matches("[0-9]{1,18}") && words[1].matches("[0-9]{1,9}")) {
            long address = Long.parseLong(words[0]);
            long position = Long.parseLong(words[1]);
            byte[] page = new byte[PAGE_BYTES];
            if (Files.exists(path(address))
                    && (readFully(address, page, position, 0, PAGE_BYTES) < PAGE_BYTES
                            || !trailer(address).matches((int) (position / PAGE_BYTES), page, 0))) {
                closeReaders();
                throw damaged(address, position);
            }
        }
        Files.delete(note);
    }

    // ---- writes by Xodus

    @Override
    public Block write(byte[] bytes, int off, int len) {
        guard("write", () -> {
            file.write(bytes, off, len);
            digest(bytes, off, len);
        });
        return block;
    }

    private void digest(byte[] bytes, int off, int len) {
        long end = written;
        int from = off;
        int left = len;
        while (left > 0) {
            int n = Math.min(left, PAGE_BYTES - (int) (end % PAGE_BYTES));
            pageCrc.update(bytes, from, n);
            end += n;
            from += n;
            left -= n;
            if (end % PAGE_BYTES == 0) {
                trailer.page((int) ((end - 1 - block.getAddress()) / PAGE_BYTES), (int) pageCrc.getValue());
                pageCrc.reset();
            }
        }
        written = end;
    }

    @Override
    protected void syncImpl() {
        long now = written;
        guard("trailer", () -> trailer.write(trailerFile, (int) (now - block.getAddress()), (int) pageCrc.getValue()));
        guard("sync", () -> file.getFD().sync());
    }

    @Override
    public void syncDirectory() {
        guard("syncDirectory", () -> DataDirectory.sync(dir));
    }

    @Override
    protected Block openOrCreateBlockImpl(long address, long length) {
        guard("open", () -> {
            file = new RandomAccessFile(path(address).toFile(), "rw");
            trailerFile = new RandomAccessFile(path(address).toFile(), "rw");
            if (file.length() != FILE_BYTES + Trailer.BYTES) {
                file.setLength(FILE_BYTES + Trailer.BYTES); // The file is sparse, so unwritten parts use no disk space.
            }
            trailer = trailer(address);
            pageCrc.reset();
            pageCrc.update(tail(file, length));
            written = address + length;
        });
        block = new FileBlock(address);
        return block;
    }

    /** Reads the partially written last page, and leaves the file pointer at its end for the next write. */
    private static byte[] tail(RandomAccessFile file, long length) throws IOException {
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
        throw new IllegalStateException("a damaged log is never wiped");
    }

    @Override
    public void removeBlock(long blockAddress, RemoveBlockType type) {
        closeQuietly(openForRead.remove(blockAddress));
        guard("remove", () -> {
            removedBytes.addAndGet(path(blockAddress).toFile().length());
            Files.deleteIfExists(path(blockAddress));
            trailers.remove(blockAddress);
        });
    }

    @Override
    public void truncateBlock(long blockAddress, long length) {
        closeQuietly(openForRead.remove(blockAddress));
        syncDirectory(); // Later files that were deleted must not reappear after a crash.
        guard("truncate", () -> {
            try (RandomAccessFile each = new RandomAccessFile(path(blockAddress).toFile(), "rw")) {
                byte[] tail = tail(each, length);
                trailer(blockAddress).write(each, (int) length, Trailer.sum(tail, 0, tail.length));
                each.getFD().sync();
            }
            written = blockAddress + length;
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
        openForRead.values().forEach(XodusFiles::closeQuietly);
        openForRead.clear();
    }

    private static void closeQuietly(AutoCloseable each) {
        if (each != null) {
            try {
                each.close();
            } catch (Exception e) {
                // The file has no buffered data to lose.
            }
        }
    }

    private void guard(String call, Call body) {
        if (abandoned) {
            return;
        }
        check();
        try {
            faults.around(call, body);
        } catch (IOException | RuntimeException e) {
            RuntimeException first = new IllegalStateException(call + " in " + dir + ": " + e.getMessage(), e);
            failure = first;
            throw first;
        }
    }

    /** Turns all further writes into no-ops. Called after a fatal storage failure, even one that occurred elsewhere. */
    void abandon() {
        abandoned = true;
    }

    /** Turns all further writes into no-ops if a failure was recorded, so that Xodus can close and free its memory. */
    void abandonIfFailed() {
        abandoned |= failure != null;
    }

    private final class FileBlock implements Block {
        private final long address;

        FileBlock(long address) {
            this.address = address;
        }

        @Override
        public long getAddress() {
            return address;
        }

        @Override
        public long length() {
            return Math.max(0, Math.min(FILE_BYTES, written - address));
        }

        @Override
        public int read(byte[] output, long position, int offset, int count) {
            int available = (int) Math.max(0, Math.min(count, length() - position));
            int done = readFully(address, output, position, offset, available);
            if (done < available) {
                throw damaged(path(address) + " was cut short near byte " + (position + done));
            }
            if (done == PAGE_BYTES && position % PAGE_BYTES == 0) {
                verify(address, output, offset, position);
            }
            return done;
        }

        @Override
        public Block refresh() {
            return this;
        }
    }
}
