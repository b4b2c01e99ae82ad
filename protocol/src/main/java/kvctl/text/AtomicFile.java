package kvctl.text;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;

/** A file of a few lines that another process may read at any time: it finds the old text or the new one, never a part. */
public final class AtomicFile {
    private AtomicFile() {}

    /** Not synced: a power cut may take it. */
    public static void replace(Path file, String text) throws IOException {
        Path next = Files.writeString(next(file), text);
        Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
    }

    /** Durable on return. */
    public static void replaceDurably(Path file, String text) throws IOException {
        replaceDurably(file, text.getBytes(StandardCharsets.UTF_8), next(file));
    }

    /** @param next in the same folder; is written first, and becomes the file */
    public static void replaceDurably(Path file, byte[] content, Path next) throws IOException {
        try (FileChannel channel = FileChannel.open(
                next, StandardOpenOption.CREATE, StandardOpenOption.WRITE, StandardOpenOption.TRUNCATE_EXISTING)) {
            ByteBuffer rest = ByteBuffer.wrap(content);
            while (rest.hasRemaining()) {
                channel.write(rest);
            }
            channel.force(true);
        }
        Files.move(next, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        sync(file.toAbsolutePath().getParent());
    }

    /** Makes a file's content, or which files a folder has, outlast a power cut. */
    public static void sync(Path path) throws IOException {
        if (FileSystems.getDefault()
                .supportedFileAttributeViews()
                .contains("posix")) { // Elsewhere no folder can be opened.
            try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
                channel.force(true);
            }
        }
    }

    private static Path next(Path file) {
        return file.resolveSibling(file.getFileName() + ".new");
    }
}
