package kvctl.text;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import kvctl.platform.PlatformFiles;

/**
 * Atomically replaces small files that other processes may read at any time. A reader sees either the old or the new
 * content, never a partial write.
 */
public final class AtomicFile {
    private AtomicFile() {}

    /** Replaces the file atomically but does not fsync it, so the update may be lost in a power failure. */
    public static void replace(Path file, String text) throws IOException {
        Path tempFile = Files.writeString(tempFileFor(file), text);
        PlatformFiles.rename(tempFile, file);
    }

    /** Replaces the file atomically and fsyncs it, so the update is durable when this method returns. */
    public static void replaceDurably(Path file, String text) throws IOException {
        replaceDurably(file, text.getBytes(StandardCharsets.UTF_8), tempFileFor(file));
    }

    /**
     * Replaces the file atomically and durably, using the given temporary file.
     *
     * @param tempFile a path in the same directory, which is written first and then renamed to {@code file}
     */
    public static void replaceDurably(Path file, byte[] content, Path tempFile) throws IOException {
        try (FileChannel channel = FileChannel.open(
                tempFile, StandardOpenOption.CREATE, StandardOpenOption.WRITE, StandardOpenOption.TRUNCATE_EXISTING)) {
            ByteBuffer buffer = ByteBuffer.wrap(content);
            while (buffer.hasRemaining()) {
                channel.write(buffer);
            }
            channel.force(true);
        }
        PlatformFiles.rename(tempFile, file);
        PlatformFiles.sync(file.toAbsolutePath().getParent());
    }

    private static Path tempFileFor(Path file) {
        return file.resolveSibling(file.getFileName() + ".new");
    }
}
