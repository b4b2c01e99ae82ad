package kvctl.protocol;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** Resolves symbolic links for operations that would otherwise act on the link itself, such as a rename or a delete. */
public final class SymbolicLinks {
    private SymbolicLinks() {}

    /** Returns the file that opening the path would write to. Unlike with {@link Path#toRealPath}, the file need not exist. */
    public static Path resolve(Path path) throws IOException {
        Path target = path;
        while (Files.isSymbolicLink(target)) {
            try {
                // Accessing the file makes the operating system reject symbolic link loops, and links that this user
                // may not follow.
                Files.size(target);
            } catch (NoSuchFileException e) {
                // The symbolic link is dangling, which is allowed because the caller will create its target.
            }
            // The path is deliberately not normalized, because ".." in a link's target is relative to the link's real
            // directory.
            target = target.resolveSibling(Files.readSymbolicLink(target));
        }
        return target;
    }
}
