package kvctl.storage;

import java.io.IOException;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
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
 * <p>Users delete lock files that they believe to be stale, so the owner also locks data files without which the
 * directory cannot be used. A background thread renews all locks, and restores a deleted {@code lock} for older releases
 * and the cluster commands, which check only that file.
 */
public final class DirectoryLock implements AutoCloseable {
    /**
     * The directories that this process has locked. The set is checked before the lock file is opened, because on POSIX
     * systems closing a second handle to a locked file releases the lock held through the first.
     */
    private static final Set<Path> LOCKED_DIRS = ConcurrentHashMap.newKeySet();

    private static final long POLL_INTERVAL_MS = 20;

    private static final long RENEWAL_INTERVAL_MS = 250;

    private final Path dir;
    private final List<LockedFile> dataFiles = new ArrayList<>();

    /** The file {@code lock}, or null if the directory is not locked. */
    private @Nullable LockedFile pidFile;

    private boolean wasPidFileUnlinked;

    private DirectoryLock(Path dir) {
        this.dir = dir;
    }

    /**
     * Locks the directory, waiting up to {@code waitMs} for the current owner to release it.
     *
     * @param dataFileNames the files to lock in addition to {@code lock}; a missing one is created empty
     * @throws StorageException if the directory is still locked after {@code waitMs}
     */
    public static DirectoryLock acquire(Path directory, int waitMs, String... dataFileNames) throws IOException {
        Path dir = directory.toRealPath();
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(waitMs);
        while (true) {
            DirectoryLock lock = tryAcquire(dir, dataFileNames);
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

    private static @Nullable DirectoryLock tryAcquire(Path dir, String[] dataFileNames) throws IOException {
        if (!LOCKED_DIRS.add(dir)) {
            return null;
        }
        DirectoryLock lock = new DirectoryLock(dir);
        boolean acquired = false;
        try {
            for (String name : dataFileNames) {
                LockedFile file = LockedFile.tryLock(dir.resolve(name));
                if (file == null) {
                    return null;
                }
                lock.dataFiles.add(file);
            }
            acquired = lock.tryLockPidFile();
            return acquired ? lock : null;
        } finally {
            if (!acquired) {
                lock.close();
            }
        }
    }

    private boolean tryLockPidFile() throws IOException {
        LockedFile file = LockedFile.tryLock(dir.resolve("lock"));
        if (file == null) {
            return false;
        }
        if (pidFile != null) {
            pidFile.close();
        }
        pidFile = file;
        file.replaceContent(currentPid());
        return true;
    }

    private void renewUntilClosed() {
        while (renew()) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(RENEWAL_INTERVAL_MS));
        }
    }

    /** Renews the locks, or returns false if they have been closed. */
    private synchronized boolean renew() {
        if (pidFile == null) {
            return false;
        }
        try {
            for (LockedFile file : dataFiles) {
                file.renew();
            }
            pidFile.renew();
            // Wait for one interval, because a new file would make the deletion of the whole directory fail.
            boolean isUnlinked = pidFile.isUnlinked();
            boolean isRestored = isUnlinked && wasPidFileUnlinked && tryLockPidFile();
            wasPidFileUnlinked = isUnlinked && !isRestored;
        } catch (IOException | OverlappingFileLockException e) {
            // The next renewal tries again.
        }
        return true;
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
        dataFiles.forEach(LockedFile::close);
        if (pidFile != null) {
            pidFile.close();
            pidFile = null;
        }
        LOCKED_DIRS.remove(dir);
    }
}
