package kvctl.cluster.process;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Reads the last lines of a log file and then follows the lines appended to it, like {@code tail -F}. Handles log
 * rotation. Not thread-safe.
 */
public final class LogTail {
    private static final int BLOCK_BYTES = 16 << 10;
    private static final int MAX_READ_BYTES = 1 << 20;

    private final Path file;
    private long at;
    private Object identity;

    public LogTail(Path file) {
        this.file = file;
    }

    /**
     * Reads the last complete lines of the file. Later calls to {@link #readNewLines} continue after them.
     *
     * @return at most {@code count} lines, or an empty list if the file does not exist
     */
    public List<String> last(int count) throws IOException {
        if (!Files.exists(file)) {
            return List.of();
        }
        try (RandomAccessFile in = new RandomAccessFile(file.toFile(), "r")) {
            identity = identity();
            long end = in.length();
            long from = end;
            int breaks = 0;
            byte[] block = new byte[BLOCK_BYTES];
            // Look for count + 1 line breaks, including the one before the first line to return.
            while (from > 0 && breaks <= count && end - from < MAX_READ_BYTES) {
                int length = (int) Math.min(BLOCK_BYTES, from);
                from -= length;
                in.seek(from);
                in.readFully(block, 0, length);
                for (int i = 0; i < length; i++) {
                    breaks += block[i] == '\n' ? 1 : 0;
                }
            }
            at = from;
            List<String> lines = read(in);
            return lines.subList(Math.max(0, lines.size() - count), lines.size());
        }
    }

    /** Skips the file's current content, so that only lines appended from now on are read. */
    public void skipToEnd() throws IOException {
        at = Files.exists(file) ? Files.size(file) : 0;
        identity = identity();
    }

    /** Returns the complete lines that have been appended since the last read. */
    public List<String> more() throws IOException {
        if (!Files.exists(file)) {
            return List.of();
        }
        Object now = identity();
        if (identity != null && now != null && !identity.equals(now) || Files.size(file) < at) {
            at = 0;
        }
        identity = now;
        try (RandomAccessFile in = new RandomAccessFile(file.toFile(), "r")) {
            return read(in);
        }
    }

    private Object identity() throws IOException {
        return Files.exists(file)
                ? Files.readAttributes(file, java.nio.file.attribute.BasicFileAttributes.class)
                        .fileKey()
                : null;
    }

    private List<String> read(RandomAccessFile in) throws IOException {
        List<String> lines = new ArrayList<>();
        in.seek(at);
        int length = (int) Math.min(in.length() - at, MAX_READ_BYTES);
        if (length <= 0) {
            return lines;
        }
        byte[] bytes = new byte[length];
        in.readFully(bytes);
        int whole = length;
        while (whole > 0 && bytes[whole - 1] != '\n') {
            whole--;
        }
        // A line longer than the read limit is returned in parts, without waiting for its line break.
        int used = whole == 0 && length == MAX_READ_BYTES ? length : whole;
        at += used;
        if (used > 0) {
            new String(bytes, 0, used, StandardCharsets.UTF_8).lines().forEach(lines::add);
        }
        return lines;
    }
}
