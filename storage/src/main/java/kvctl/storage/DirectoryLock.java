package kvctl.storage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import kvctl.storage.common.StorageException;
import org.jspecify.annotations.Nullable;

/**
 * Ensures that only one process uses a data directory (HAZARDS D15). It holds an operating system lock on the file
 * {@code lock}, which contains the owner's process id.
 *
 * <p>On POSIX systems, a process loses its locks on a file when it closes any descriptor of that file, so no other code
 * in the owner may open it. In case some code does, a background thread keeps renewing a second lock on the same file.
 * A second file would not help, because code that walks the directory would open both.
 */
public final class DirectoryLock implements AutoCloseable {
    /**
     * The directories that this process has locked. The set is checked before the lock file is opened, because on POSIX
     * systems closing a second handle to a locked file releases the lock held through the first.
     */
    private static final Set<Path> LOCKED_DIRS = ConcurrentHashMap.newKeySet();

    private static final long POLL_INTERVAL_MS = 20;

    /** The position of the lock. It is far beyond the pid, because Windows lets no other process read a locked range. */
    private static final long LOCKED_BYTE = 1 << 30;

    /** The first of the two bytes between which the renewed lock alternates, because a JVM cannot lock a byte twice. */
    private static final long FIRST_RENEWED_BYTE = LOCKED_BYTE + 1;

    private static final long RENEWAL_INTERVAL_MS = 250;

    private final Path dir;
    private final FileChannel channel;
    private @Nullable FileLock renewedLock;

    private DirectoryLock(Path dir, FileChannel channel) {
        this.dir = dir;
        this.channel = channel;
    }

    /**
     * Locks the directory, waiting up to {@code waitMs} for the current owner to release it.
     *
     * @throws StorageException if the directory is still locked after {@code waitMs}
     */
    public static DirectoryLock acquire(Path directory, int waitMs) throws IOException {
        Path dir = directory.toRealPath();
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(waitMs);
        while (true) {
            DirectoryLock lock = tryAcquire(dir);
            if (lock != null) {
                Thread thread = new Thread(lock::renewUntilClosed, "lock-renewal");
                thread.setDaemon(true);
                thread.start();
                return lock;
            }
            if (System.nanoTime() >= deadline) {
                throw new StorageException(directory + " is in use by process " + readOwnerPid(dir));
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(POLL_INTERVAL_MS));
        }
    }

    private static @Nullable DirectoryLock tryAcquire(Path dir) throws IOException {
        if (!LOCKED_DIRS.add(dir)) {
            return null;
        }
        FileChannel channel = null;
        boolean acquired = false;
        try {
            channel = FileChannel.open(dir.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            FileLock lock = channel.tryLock(LOCKED_BYTE, 1, false);
            FileLock probe = lock == null ? null : channel.tryLock(FIRST_RENEWED_BYTE, 2, false);
            if (probe == null) {
                return null;
            }
            probe.release();
            channel.truncate(0);
            channel.write(ByteBuffer.wrap(currentPid().getBytes(StandardCharsets.US_ASCII)));
            acquired = true;
            return new DirectoryLock(dir, channel);
        } finally {
            if (!acquired) {
                if (channel != null) {
                    channel.close();
                }
                LOCKED_DIRS.remove(dir);
            }
        }
    }

    private void renewUntilClosed() {
        while (channel.isOpen()) {
            renew();
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(RENEWAL_INTERVAL_MS));
        }
    }

    /** Moves the renewed lock to its other byte, without a moment in which both are free. */
    private synchronized void renew() {
        FileLock previous = renewedLock;
        boolean holdsFirst = previous != null && previous.position() == FIRST_RENEWED_BYTE;
        try {
            FileLock next = channel.tryLock(FIRST_RENEWED_BYTE + (holdsFirst ? 1 : 0), 1, false);
            if (next != null) {
                renewedLock = next;
                if (previous != null) {
                    previous.release();
                }
            }
        } catch (IOException e) {
            // The lock has been closed, or the next renewal tries again.
        }
    }

    private static String currentPid() {
        return Long.toString(ProcessHandle.current().pid());
    }

    private static String readOwnerPid(Path dir) {
        if (LOCKED_DIRS.contains(dir)) {
            return currentPid();
        }
        try {
            String text = Files.readString(dir.resolve("lock"), StandardCharsets.US_ASCII)
                    .strip();
            return text.isEmpty() ? "unknown" : text;
        } catch (IOException e) {
            return "unknown";
        }
    }

    @Override
    public synchronized void close() {
        try {
            channel.close();
        } catch (IOException e) {
            // The lock is released when the process exits, at the latest.
        }
        LOCKED_DIRS.remove(dir);
    }
}
