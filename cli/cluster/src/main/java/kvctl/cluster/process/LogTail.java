package kvctl.cluster.process;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads the last lines of a log file and then follows the lines appended to it, like {@code tail -F}. Handles log
 * rotation. Not thread-safe.
 */
public final class LogTail {
    private static final int BLOCK_BYTES = 16 << 10;
    private static final int MAX_READ_BYTES = 1 << 20;

    private final Path file;
    private long position;
    private @Nullable Object fileKey;

    public LogTail(Path file) {
        this.file = file;
    }

    /**
     * Reads the last complete lines of the file. Later calls to {@link #readNewLines} continue after them.
     *
     * @return at most {@code count} lines, or an empty list if the file does not exist
     */
    public List<String> readLastLines(int count) throws IOException {
        if (!Files.exists(file)) {
            return List.of();
        }
        try (RandomAccessFile in = new RandomAccessFile(file.toFile(), "r")) {
            fileKey = readFileIdentity();
            long end = in.length();
            long from = end;
            int lineBreaks = 0;
            byte[] block = new byte[BLOCK_BYTES];
            // Look for count + 1 line breaks, including the one before the first line to return.
            while (from > 0 && lineBreaks <= count && end - from < MAX_READ_BYTES) {
                int length = (int) Math.min(BLOCK_BYTES, from);
                from -= length;
                in.seek(from);
                in.readFully(block, 0, length);
                for (int i = 0; i < length; i++) {
                    lineBreaks += block[i] == '\n' ? 1 : 0;
                }
            }
            position = from;
            List<String> lines = readLines(in);
            return lines.subList(Math.max(0, lines.size() - count), lines.size());
        }
    }

    /** Skips the file's current content, so that only lines appended from now on are read. */
    public void skipToEnd() throws IOException {
        position = Files.exists(file) ? Files.size(file) : 0;
        fileKey = readFileIdentity();
    }

    /** Returns the complete lines that have been appended since the last read. */
    public List<String> readNewLines() throws IOException {
        if (!Files.exists(file)) {
            return List.of();
        }
        Object currentKey = readFileIdentity();
        if (fileKey != null && currentKey != null && !fileKey.equals(currentKey) || Files.size(file) < position) {
            position = 0;
        }
        fileKey = currentKey;
        try (RandomAccessFile in = new RandomAccessFile(file.toFile(), "r")) {
            return readLines(in);
        }
    }

    private @Nullable Object readFileIdentity() throws IOException {
        return Files.exists(file)
                ? Files.readAttributes(file, java.nio.file.attribute.BasicFileAttributes.class)
                        .fileKey()
                : null;
    }

    private List<String> readLines(RandomAccessFile in) throws IOException {
        List<String> lines = new ArrayList<>();
        in.seek(position);
        int length = (int) Math.min(in.length() - position, MAX_READ_BYTES);
        if (length <= 0) {
            return lines;
        }
        byte[] bytes = new byte[length];
        in.readFully(bytes);
        int completeBytes = length;
        while (completeBytes > 0 && bytes[completeBytes - 1] != '\n') {
            completeBytes--;
        }
        // A line longer than the read limit is returned in parts, without waiting for its line break.
        int used = completeBytes == 0 && length == MAX_READ_BYTES ? length : completeBytes;
        position += used;
        if (used > 0) {
            new String(bytes, 0, used, StandardCharsets.UTF_8).lines().forEach(lines::add);
        }
        return lines;
    }
}
