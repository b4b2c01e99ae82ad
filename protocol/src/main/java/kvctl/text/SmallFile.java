package kvctl.text;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/** A file of a few lines that another process may read at any time, and that a power cut may take: it is not synced. */
public final class SmallFile {
    private SmallFile() {}

    /** A reader finds the old text or the new one, never a part. */
    public static void replace(Path file, String text) throws IOException {
        Path next = Files.writeString(file.resolveSibling(file.getFileName() + ".new"), text);
        Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
    }
}
