package kvctl.protocol;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import kvctl.platform.PlatformFiles;

/**
 * A permission problem: a file or directory that has the wrong owner or the wrong permissions.
 *
 * @param isOpen true if every user on the host can read the file; false if the problem is that {@code user} cannot both
 *     read and write it
 * @param user the user who runs the process that performed the check
 */
public record FileFlaw(boolean isOpen, String path, String owner, String user) {
    private static final int MAX_FILES_PER_DIRECTORY = 10_000;

    /**
     * Returns the permission problems of a data directory, at most one of each kind, or an empty list if the directory
     * does not exist. May block on disk I/O.
     */
    public static List<FileFlaw> ofData(Path directory) {
        List<FileFlaw> flaws = new ArrayList<>();
        findInaccessiblePath(directory).ifPresent(path -> flaws.add(describePermissionProblem(false, path)));
        flaws.addAll(ofSecret(directory));
        return flaws;
    }

    /**
     * Checks a file or directory that should be private. Returns one problem if it is world-readable, and an empty list
     * if it is private or does not exist.
     */
    public static List<FileFlaw> ofSecret(Path secret) {
        try {
            Path real = secret.toRealPath();
            return PlatformFiles.isWorldReadable(real) ? List.of(describePermissionProblem(true, real)) : List.of();
        } catch (IOException | UnsupportedOperationException e) {
            return List.of(); // The file does not exist, or the file system has no POSIX permissions.
        }
    }

    private static Optional<Path> findInaccessiblePath(Path root) {
        if (!isReadableAndWritable(root)) {
            return Optional.of(root);
        }
        if (!Files.isDirectory(root)) {
            // Listing a file opens and closes it, which releases this process's POSIX locks on it (HAZARDS D15).
            return Optional.empty();
        }
        try (Stream<Path> children = Files.list(root)) {
            // Skip lost+found, which exists at the top of a file system and is owned by the root user.
            return children.limit(MAX_FILES_PER_DIRECTORY)
                    .filter(path -> !path.endsWith("lost+found") && !Files.isSymbolicLink(path))
                    .flatMap(path -> findInaccessiblePath(path).stream())
                    .findFirst();
        } catch (IOException | UncheckedIOException e) {
            return Optional.empty(); // The directory has just been deleted.
        }
    }

    /**
     * Returns whether this process can read and write the path. Read-only Xodus data files ({@code .xd}) and missing
     * files also pass, because Xodus removes write permission from finished files and may delete files at any time.
     */
    private static boolean isReadableAndWritable(Path path) {
        boolean isWritable = Files.isWritable(path) || path.toString().endsWith(".xd");
        return Files.isReadable(path) && isWritable || Files.notExists(path);
    }

    private static FileFlaw describePermissionProblem(boolean isOpen, Path path) {
        String owner;
        try {
            owner = Files.getOwner(path).getName();
        } catch (IOException | UnsupportedOperationException e) {
            owner = "";
        }
        return new FileFlaw(isOpen, path.toAbsolutePath().toString(), owner, System.getProperty("user.name"));
    }
}
