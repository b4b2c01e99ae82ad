package kvctl.storage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A file on which this process holds an exclusive operating system lock. This class is not thread-safe.
 *
 * <p>On POSIX systems, a process loses its locks on a file when it closes any descriptor of that file, so no other code
 * in the owner should open it. In case some code does, {@link #renew} takes a second lock on the same file.
 */
final class LockedFile implements AutoCloseable {
    /** The position of the lock. It is far beyond the content, because Windows blocks reads of a locked range. */
    private static final long LOCKED_BYTE = 1 << 30;

    /** The first of the two bytes between which the renewed lock alternates, because a JVM cannot lock a byte twice. */
    private static final long FIRST_RENEWED_BYTE = LOCKED_BYTE + 1;

    private final Path path;
    private final FileChannel channel;
    private final @Nullable Object fileKey;
    private @Nullable FileLock renewedLock;

    private LockedFile(Path path, FileChannel channel) throws IOException {
        this.path = path;
        this.channel = channel;
        this.fileKey = readFileKey(path);
    }

    /** Locks a file, creating it if necessary. Returns null if another process has locked it. */
    static @Nullable LockedFile tryLock(Path path) throws IOException {
        FileChannel channel = FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        LockedFile file = null;
        try {
            FileLock lock = channel.tryLock(LOCKED_BYTE, 1, false);
            FileLock probe = lock == null ? null : channel.tryLock(FIRST_RENEWED_BYTE, 2, false);
            if (probe != null) {
                probe.release();
                file = new LockedFile(path, channel);
            }
            return file;
        } finally {
            if (file == null) {
                channel.close();
            }
        }
    }

    void replaceContent(String text) throws IOException {
        channel.truncate(0);
        channel.write(ByteBuffer.wrap(text.getBytes(StandardCharsets.US_ASCII)));
    }

    /** Moves the renewed lock to its other byte, without a moment in which both are free. */
    void renew() throws IOException {
        FileLock previous = renewedLock;
        boolean holdsFirst = previous != null && previous.position() == FIRST_RENEWED_BYTE;
        FileLock next = channel.tryLock(FIRST_RENEWED_BYTE + (holdsFirst ? 1 : 0), 1, false);
        if (next != null) {
            renewedLock = next;
            if (previous != null) {
                previous.release();
            }
        }
    }

    /** Returns true if the file has been deleted or replaced, so that its lock no longer excludes other processes. */
    boolean isUnlinked() throws IOException {
        try {
            return !Objects.equals(fileKey, readFileKey(path));
        } catch (NoSuchFileException e) {
            return true;
        }
    }

    private static @Nullable Object readFileKey(Path path) throws IOException {
        return Files.readAttributes(path, BasicFileAttributes.class).fileKey();
    }

    @Override
    public void close() {
        try {
            channel.close();
        } catch (IOException e) {
            // The lock is released when the process exits, at the latest.
        }
    }
}
