package kvctl.platform;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.AclEntry;
import java.nio.file.attribute.AclEntryFlag;
import java.nio.file.attribute.AclEntryPermission;
import java.nio.file.attribute.AclEntryType;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;

/**
 * The file operations that differ between operating systems. Windows refuses to rename, delete or open a file while another
 * program, such as a virus scanner, has it open without sharing it. These operations therefore retry there.
 */
public final class PlatformFiles {
    /** True if a write to a file opened with {@code O_DSYNC} also flushes the drive's cache. */
    public static final boolean IS_DSYNC_DURABLE = OperatingSystem.CURRENT == OperatingSystem.LINUX;

    /** True if writes may not show in a file's modification time until the writer has closed the file. */
    public static final boolean DEFERS_MODIFICATION_TIMES = OperatingSystem.IS_WINDOWS;

    private static final long MAX_RETRY_NS = 10_000_000_000L;
    private static final long RETRY_INTERVAL_NS = 5_000_000;

    private interface FileOperation<T> {
        T run() throws IOException;
    }

    private PlatformFiles() {}

    /** Renames a file or directory atomically, replacing an existing file. */
    public static void rename(Path source, Path target) throws IOException {
        assert !Files.isDirectory(source) || !ProcFileSystem.hasOpenFilesBelow(source)
                : "Windows could not rename " + source;
        retryWhileInUse(source, () -> Files.move(source, target, StandardCopyOption.ATOMIC_MOVE));
    }

    /** Deletes a file or an empty directory, and returns false if it did not exist. */
    public static boolean delete(Path path) throws IOException {
        return retryWhileInUse(path, () -> Files.deleteIfExists(path));
    }

    /** Deletes a file or an empty directory if it exists, and returns false instead of waiting if it is in use. */
    public static boolean tryDelete(Path path) throws IOException {
        try {
            Files.deleteIfExists(path);
            return true;
        } catch (IOException e) {
            if (!mayBeInUse(path, e)) {
                throw e;
            }
            return false;
        }
    }

    /** Opens or creates a file in one of the modes of {@link RandomAccessFile}. */
    public static RandomAccessFile open(Path file, String mode) throws IOException {
        return retryWhileInUse(file, () -> new RandomAccessFile(file.toFile(), mode));
    }

    private static <T> T retryWhileInUse(Path path, FileOperation<T> operation) throws IOException {
        for (long startNs = System.nanoTime(); ; LockSupport.parkNanos(RETRY_INTERVAL_NS)) {
            try {
                return operation.run();
            } catch (IOException e) {
                if (!mayBeInUse(path, e) || System.nanoTime() - startNs > MAX_RETRY_NS) {
                    throw e;
                }
            }
        }
    }

    /** The JDK has no exception for a sharing violation, and the system's message is localized. */
    private static boolean mayBeInUse(Path path, IOException error) {
        return isWindows(path)
                && (error instanceof FileNotFoundException
                        ? Files.isRegularFile(path)
                        : error instanceof FileSystemException && !(error instanceof NoSuchFileException));
    }

    /** Makes a file's content or a directory's entries durable (HAZARDS D9). On Windows, the JDK cannot sync a directory. */
    public static void sync(Path path) throws IOException {
        if (isWindows(path) && Files.isDirectory(path)) {
            return;
        }
        StandardOpenOption mode = isWindows(path) ? StandardOpenOption.WRITE : StandardOpenOption.READ;
        try (FileChannel channel = retryWhileInUse(path, () -> FileChannel.open(path, mode))) {
            channel.force(true);
        }
    }

    /** Makes an open file durable, even if the thread is interrupted (HAZARDS D3). */
    public static void sync(RandomAccessFile file, Path path) throws IOException {
        file.getFD().sync();
        if (OperatingSystem.CURRENT == OperatingSystem.POSIX) {
            // On macOS, only a channel flushes the drive's cache (F_FULLFSYNC). An interrupt would close a FileChannel.
            try (AsynchronousFileChannel channel = AsynchronousFileChannel.open(path, StandardOpenOption.WRITE)) {
                channel.force(true);
            }
        }
    }

    /** Creates a directory and any missing parents, accessible only to the current user. */
    public static void createPrivateDirectories(Path dir) throws IOException {
        if (!Files.isDirectory(dir)) {
            Files.createDirectories(dir, permissions(dir, "rwx------"));
            restrictAcl(dir, AclEntryFlag.FILE_INHERIT, AclEntryFlag.DIRECTORY_INHERIT);
        }
    }

    /** Makes a file accessible only to the current user, and creates it if it does not exist. */
    public static void createPrivateFile(Path file) throws IOException {
        try {
            Files.createFile(file, permissions(file, "rw-------"));
        } catch (FileAlreadyExistsException e) {
            if (isPosix(file)) {
                Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
            }
        }
        restrictAcl(file);
    }

    /** Creates a file with a unique name that is accessible only to the current user. */
    public static Path createPrivateTempFile(Path dir, String prefix, String suffix) throws IOException {
        // Files.createTempFile would initialize SecureRandom, which is slow. Creation fails if the name is taken.
        String name = prefix + Long.toUnsignedString(ThreadLocalRandom.current().nextLong()) + suffix;
        Path file = Files.createFile(dir.resolve(name), permissions(dir, "rw-------"));
        restrictAcl(file);
        return file;
    }

    /** Replaces the access control list that a file has inherited on Windows with one entry for the current user. */
    private static void restrictAcl(Path path, AclEntryFlag... flags) throws IOException {
        if (!isWindows(path)) {
            return;
        }
        try {
            AclEntry entry = AclEntry.newBuilder()
                    .setType(AclEntryType.ALLOW)
                    .setPrincipal(findCurrentUser(path))
                    .setPermissions(AclEntryPermission.values())
                    .setFlags(flags)
                    .build();
            Files.setAttribute(path, "acl:acl", List.of(entry));
        } catch (IOException e) {
            if (Files.getFileStore(path).supportsFileAttributeView("acl")) {
                throw e; // FAT has no such lists.
            }
        }
    }

    /** Prefers the user's account to the owner of a new file, which in an elevated shell is the group of administrators. */
    private static UserPrincipal findCurrentUser(Path newFile) throws IOException {
        try {
            return newFile.getFileSystem()
                    .getUserPrincipalLookupService()
                    .lookupPrincipalByName(System.getenv("USERDOMAIN") + "\\" + System.getProperty("user.name"));
        } catch (IOException e) {
            return Files.getOwner(newFile);
        }
    }

    /** Returns whether a name cannot be used in the directory, because Windows takes it for a device or drops its last dot. */
    public static boolean isReservedName(Path dir, String name) {
        return isWindows(dir) && name.matches("(?i)(con|prn|aux|nul|com\\d|lpt\\d)(\\..*)?|.*\\.");
    }

    /** Returns whether POSIX permissions let every user read a file, whose path must be free of symbolic links. */
    public static boolean isWorldReadable(Path file) throws IOException {
        boolean isReadable =
                isPosix(file) && Files.getPosixFilePermissions(file).contains(PosixFilePermission.OTHERS_READ);
        for (Path ancestor = file.getParent(); isReadable && ancestor != null; ancestor = ancestor.getParent()) {
            isReadable = Files.getPosixFilePermissions(ancestor).contains(PosixFilePermission.OTHERS_EXECUTE);
        }
        return isReadable;
    }

    /** Returns whether a path names an open file descriptor, and therefore a different file in each process. */
    public static boolean isDescriptorPath(String path) {
        return path.matches("/dev/std(in|out|err)|/(dev|proc/[^/]+)/fd/[0-9]+");
    }

    /** Returns the first path that does not exist among those with {@code -1}, {@code -2} and so on before the extension. */
    public static Path findUnusedNumberedPath(Path path) {
        String name = path.getFileName().toString();
        int dot = name.indexOf('.', 1) < 0 ? name.length() : name.lastIndexOf('.');
        for (int number = 1; ; number++) {
            Path numbered = path.resolveSibling(name.substring(0, dot) + "-" + number + name.substring(dot));
            if (!Files.exists(numbered, LinkOption.NOFOLLOW_LINKS)) {
                return numbered;
            }
        }
    }

    private static FileAttribute<?>[] permissions(Path path, String mode) {
        return isPosix(path)
                ? new FileAttribute<?>[] {PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(mode))}
                : new FileAttribute<?>[0];
    }

    private static boolean isPosix(Path path) {
        return path.getFileSystem().supportedFileAttributeViews().contains("posix");
    }

    private static boolean isWindows(Path path) {
        return path.getFileSystem().getSeparator().equals("\\");
    }
}
