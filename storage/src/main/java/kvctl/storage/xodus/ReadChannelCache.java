package kvctl.storage.xodus;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.IntSupplier;
import java.util.function.LongFunction;
import kvctl.storage.common.OpenFileLimit;

/**
 * Reads table files through a bounded LRU cache of open channels, so that the number of file descriptors does not grow
 * with the data (HAZARDS D23). A file is identified by its start address in the Xodus log. Thread-safe.
 */
final class ReadChannelCache {
    /** The cache may always keep this many files open. */
    static final int MIN_OPEN_FILES = 16;

    private final LongFunction<Path> paths;
    private final IntSupplier maxOpenFiles;
    private final Map<Long, FileChannel> channels = new LinkedHashMap<>(MIN_OPEN_FILES, 0.75f, true);

    /** Creates a cache whose size follows the process's limit on open files. */
    ReadChannelCache(LongFunction<Path> paths) {
        this(paths, () -> OpenFileLimit.maxTableFiles(OpenFileLimit.ofProcess()));
    }

    ReadChannelCache(LongFunction<Path> paths, IntSupplier maxOpenFiles) {
        this.paths = paths;
        this.maxOpenFiles = maxOpenFiles;
    }

    /**
     * Reads until {@code count} bytes or the end of the file, and returns the number of bytes read. An eviction or an
     * interrupt closes a channel for all threads, so the read is then repeated on a new one. The interrupt status is
     * restored afterwards (HAZARDS D3).
     */
    int read(long address, long position, byte[] output, int offset, int count) throws IOException {
        boolean wasInterrupted = false;
        try {
            while (true) {
                wasInterrupted |= Thread.interrupted();
                FileChannel channel = getOrOpen(address);
                try {
                    return readFully(channel, position, ByteBuffer.wrap(output, offset, count));
                } catch (ClosedChannelException e) {
                    // The next attempt opens the file again.
                }
            }
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private static int readFully(FileChannel channel, long position, ByteBuffer target) throws IOException {
        int bytesRead = 0;
        while (target.hasRemaining()) {
            int n = channel.read(target, position + bytesRead);
            if (n < 0) {
                break;
            }
            bytesRead += n;
        }
        return bytesRead;
    }

    private synchronized FileChannel getOrOpen(long address) throws IOException {
        FileChannel channel = channels.get(address);
        if (channel != null && channel.isOpen()) {
            return channel;
        }
        channels.remove(address);
        if (channels.size() >= MIN_OPEN_FILES && channels.size() >= maxOpenFiles.getAsInt()) {
            close(channels.keySet().iterator().next());
        }
        channel = new RandomAccessFile(paths.apply(address).toFile(), "r").getChannel();
        channels.put(address, channel);
        return channel;
    }

    /** Closes a file if it is open. */
    synchronized void close(long address) {
        XodusLogFiles.closeQuietly(channels.remove(address));
    }

    synchronized void closeAll() {
        channels.values().forEach(XodusLogFiles::closeQuietly);
        channels.clear();
    }
}
