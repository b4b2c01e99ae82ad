package kvctl.platform;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;

/** The file operations that differ between operating systems. */
public final class PlatformFiles {
    private PlatformFiles() {}

    /** Renames a file or directory atomically, replacing an existing file. */
    public static void rename(Path source, Path target) throws IOException {
        Files.move(source, target, StandardCopyOption.ATOMIC_MOVE);
    }

    /** Deletes a file or an empty directory, and returns false if it did not exist. */
    public static boolean delete(Path path) throws IOException {
        return Files.deleteIfExists(path);
    }

    /** Makes a file's content or a directory's entries durable (HAZARDS D9). */
    public static void sync(Path path) throws IOException {
        try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }

    /** Creates a directory and any missing parents, accessible only to the current user. */
    public static void createPrivateDirectories(Path dir) throws IOException {
        if (!Files.isDirectory(dir)) {
            Files.createDirectories(dir, permissions(dir, "rwx------"));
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
    }

    /** Creates a file with a unique name that is accessible only to the current user. */
    public static Path createPrivateTempFile(Path dir, String prefix, String suffix) throws IOException {
        return Files.createTempFile(dir, prefix, suffix, permissions(dir, "rw-------"));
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

    private static FileAttribute<?>[] permissions(Path path, String mode) {
        return isPosix(path)
                ? new FileAttribute<?>[] {PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(mode))}
                : new FileAttribute<?>[0];
    }

    private static boolean isPosix(Path path) {
        return path.getFileSystem().supportedFileAttributeViews().contains("posix");
    }
}
