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
 * The files under Xodus, which sees them as one log of bytes with addresses. Takes the place of its own writer, which
 * ignores that an interrupt closed the file before the sync, only warns where a directory can't be synced, goes on after
 * a failed write, and has no checksums (HAZARDS D3, D5, D8, D9).
 *
 * <p>Here every failure is remembered, whichever thread met it (the cleaner writes, too), and all later writes and syncs
 * fail with it. {@link RandomAccessFile} and {@code FileDescriptor.sync} take no notice of interrupts. Every full page is
 * verified when it is read. Thread-safe as Xodus needs it: many readers, writers one at a time.
 */
final class XodusFiles extends AbstractDataWriter implements DataReader, DiskFaults {
    /** The largest row must fit (a value of 4 MiB); the cleaner holds up the writer while it does one file. */
    static final int FILE_BYTES = 9 << 19;

    private static final int PAGE_BYTES = Trailer.PAGE_BYTES;

    /** Beside the files, while one is damaged: where. */
    private static final String DAMAGED = "damaged";

    /** A disk is not filled in that time, and asking takes as long as a good part of a turn. */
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

    /** Address after the last byte of the log. */
    private volatile long written;

    /** Over the bytes of the unfinished page. */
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

    /** The hook that was set last; for the files beside these. */
    @Override
    public void before(String call) throws IOException {
        faults.before(call);
    }

    @Override
    public void around(String call, Call body) throws IOException {
        faults.around(call, body);
    }

    /** Bytes that the disk can still take, as of the last 100 ms. Gives up the reserve if that is very little. */
    long freeBytes() {
        long nowNs = System.nanoTime();
        if (nowNs - askedNs > ASK_EVERY_NS) {
            long free = dir.toFile().getUsableSpace();
            boolean says = free > 0 || dir.toFile().getTotalSpace() > 0; // Some file systems don't.
            if (says) {
                reserve.look(free);
            }
            freeBytes = says ? free : Long.MAX_VALUE;
            askedNs = nowNs; // last: the other thread may ask, too
        }
        return faults.freeBytes(freeBytes);
    }

    /** Of files that were deleted: that is how the cleaner gives space back. */
    long removedBytes() {
        return removedBytes.get();
    }

    /** @throws RuntimeException the first failure, if there was one */
    void check() {
        RuntimeException first = failure;
        if (first != null) {
            throw new IllegalStateException(first.getMessage(), first);
        }
    }

    // ---- start

    /**
     * Finds the log's end: what the last sync made durable. Bytes behind it were promised to nobody, and a power cut may have
     * torn them, so they are dropped; so is a last file that was never synced.
     */
    void prepare() throws IOException {
        checkWhatWasDamaged();
        List<Long> all = addresses(0);
        int last = all.size() - 1;
        Trailer found = last < 0 ? null : lastTrailer(all.get(last));
        if (found == null && last > 0) {
            found = lastTrailer(all.get(--last));
            if (found == null) { // A file is begun only when the one before it was synced.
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
     * What is read at the start is acted upon, and may be in the system's memory only: of a process that was killed, or one
     * whose last sync failed, after which the system takes it for written.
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

    /** Null if no sync of the file was ever done. */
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
        // An older one was durable before the newest was written: something durable is damaged.
        Trailer newest = readable.get(0);
        int sound = newest.soundLength(path(address));
        if (sound < newest.length()) {
            lostEnd = true;
            newest.cutAt(sound);
        }
        return newest;
    }

    /** True if the end of the log was durable and is damaged; Xodus goes on with what is before it. */
    boolean lostEnd() {
        return lostEnd;
    }

    // ---- what Xodus reads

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

    /** Where the files in the folder begin, in order. */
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

    // ---- damage

    void node(String name) {
        node = name;
    }

    private StorageException damaged(long address, long position) {
        try {
            Files.writeString(dir.resolve(DAMAGED), address + " " + position);
        } catch (IOException e) {
            // Then the next start finds it when it reads that far.
        }
        return damaged(path(address) + " is damaged near byte " + position);
    }

    /** Final, also for the thread that did not meet it. */
    StorageException damaged(String what) {
        StorageException damage = new StorageException(what + StorageException.copyFromOthers(node, dir));
        failure = damage;
        return damage;
    }

    /** A node that stopped at a damaged page must not start again to serve until it is read once more. */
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

    // ---- what Xodus writes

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
                file.setLength(FILE_BYTES + Trailer.BYTES); // takes no room before it is written
            }
            trailer = trailer(address);
            pageCrc.reset();
            pageCrc.update(tail(file, length));
            written = address + length;
        });
        block = new FileBlock(address);
        return block;
    }

    /** The bytes of the unfinished page; the next write goes behind them. */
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
        syncDirectory(); // Files behind it that were removed must not come back.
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
        return true; // the directory is locked by DirectoryLock
    }

    @Override
    public boolean release() {
        return true;
    }

    @Override
    public String lockInfo() {
        return "";
    }

    /** Ends reading; writing ends with {@link #close}, which both of Xodus's interfaces name the same. */
    void closeReaders() {
        openForRead.values().forEach(XodusFiles::closeQuietly);
        openForRead.clear();
    }

    private static void closeQuietly(AutoCloseable each) {
        if (each != null) {
            try {
                each.close();
            } catch (Exception e) {
                // Nothing was buffered in it.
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

    /** As after a failure, also where this is not to blame. */
    void abandon() {
        abandoned = true;
    }

    /** After a failure: lets Xodus close and free its memory; its calls do nothing any more. */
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
