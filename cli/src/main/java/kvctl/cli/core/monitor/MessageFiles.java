package kvctl.cli.core.monitor;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.SeekableByteChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import kvctl.node.external.LoggedMessage;
import kvctl.node.external.MessageLog;

/**
 * Reads a {@link MessageLog} forwards or backwards from any position, even while the log is being written. The lines
 * are sorted by time, so a timestamp is found by binary search and no index is needed. A position identifies the start
 * of a line; it combines the file number with the offset in that file.
 */
public record MessageFiles(Path folder) {
    /** A position after the last logged message. */
    public static final long END = Long.MAX_VALUE;

    private static final int OFFSET_BITS = 36;

    /** The read buffer size, which is many times the length of the longest line. */
    private static final int CHUNK = 1 << 16;

    private static final int PROBE = 1 << 12;

    /**
     * Parses only the log lines that match a filter. It caches rejected combinations of sender, receiver and type,
     * because parsing every line would make a search several times slower.
     */
    private static final class Sieve {
        private static final int KNOWN_MOST = 10_000;

        /** The number of tab-separated fields that precede the sender, receiver and type. */
        private static final int FIELDS_BEFORE = 3;

        private final Predicate<LoggedMessage> chosen;
        private final Set<String> unwanted = new HashSet<>();

        Sieve(Predicate<LoggedMessage> chosen) {
            this.chosen = chosen;
        }

        /** Parses a log line, or returns null if the line is corrupt or does not match the filter. */
        LoggedMessage message(byte[] bytes, int begin, int end) {
            int from = behindFields(bytes, begin, end, FIELDS_BEFORE);
            String way = new String(bytes, from, behindFields(bytes, from, end, 3) - from, StandardCharsets.ISO_8859_1);
            LoggedMessage message = unwanted.contains(way) ? null : parse(bytes, begin, end);
            if (message == null || chosen.test(message)) {
                return message;
            }
            if (unwanted.size() == KNOWN_MOST) {
                unwanted.clear();
            }
            unwanted.add(way);
            return null;
        }

        private static int behindFields(byte[] bytes, int begin, int end, int count) {
            int at = begin;
            for (int left = count; left > 0 && at < end; at++) {
                left -= bytes[at] == '\t' ? 1 : 0;
            }
            return at;
        }
    }

    /** Passes every message from the given position onwards to the visitor, until the visitor returns false. */
    public long forward(long from, Predicate<LoggedMessage> takes) {
        return forward(from, END, message -> true, takes);
    }

    /**
     * Passes the messages between two positions to the visitor, oldest first, until the visitor returns false.
     *
     * @param filter selects the messages. It must depend only on sender, receiver and type, because its rejections are
     *     cached.
     * @return the position at which reading stopped
     */
    public long forward(long from, long to, Predicate<LoggedMessage> chosen, Predicate<LoggedMessage> takes) {
        Sieve sieve = new Sieve(chosen);
        long place = from;
        for (Path file : files()) {
            long base = base(file);
            if (base >> OFFSET_BITS < from >> OFFSET_BITS) {
                continue;
            }
            place = Math.max(place, base);
            for (byte[] bytes; (bytes = read(file, place - base, CHUNK)).length > 0; ) {
                int begin = 0;
                for (int end; (end = lineEnd(bytes, begin)) >= 0; begin = end + 1) {
                    LoggedMessage message = sieve.message(bytes, begin, end);
                    if (place + begin >= to || message != null && !takes.test(message)) {
                        return place + begin;
                    }
                }
                // Skip a full chunk without a line break: a power failure can leave a long run of zeros.
                place += begin == 0 && bytes.length == CHUNK ? CHUNK : begin;
                if (bytes.length < CHUNK) {
                    break;
                }
            }
        }
        return place;
    }

    /** Passes every message before the given position to the visitor, newest first, until the visitor returns false. */
    public long backward(long before, Predicate<LoggedMessage> takes) {
        return backward(before, 0, message -> true, takes);
    }

    /**
     * Passes the messages between two positions to the visitor, newest first, until the visitor returns false.
     *
     * @param filter selects the messages; see {@link #readForward(long, long, Predicate, Predicate)}
     * @return the position after the line at which reading stopped, or 0 if it reached the start of the log
     */
    public long backward(long before, long to, Predicate<LoggedMessage> chosen, Predicate<LoggedMessage> takes) {
        Sieve sieve = new Sieve(chosen);
        List<Path> files = files();
        for (int i = files.size() - 1; i >= 0; i--) {
            Path file = files.get(i);
            long base = base(file);
            for (long top = Math.min(before - base, file.toFile().length()); top > 0; ) {
                long offset = Math.max(0, top - CHUNK);
                byte[] bytes = read(file, offset, (int) (top - offset));
                // Ignore the text after the last line break, which is still being written.
                int end = lineBegin(bytes, bytes.length) - 1;
                while (end >= 0) {
                    int begin = lineBegin(bytes, end);
                    if (begin == 0 && offset > 0) {
                        break; // This line starts in the previous chunk.
                    }
                    LoggedMessage message = sieve.message(bytes, begin, end);
                    if (base + offset + begin < to || message != null && !takes.test(message)) {
                        return base + offset + end + 1;
                    }
                    end = begin - 1;
                }
                top = offset + end + 1 < top ? offset + end + 1 : offset;
            }
        }
        return 0;
    }

    /** Returns the position at which the next message will be logged. */
    public long end() {
        return backward(END, message -> false);
    }

    /**
     * Returns the position of the first message logged at or after the given time, or {@link #endPosition} if there is
     * none.
     */
    public long at(long atUs) {
        long near = 0;
        for (Path file : files()) {
            long low = 0;
            long high = file.toFile().length();
            while (high - low > PROBE) {
                long middle = (low + high) / 2;
                byte[] bytes = read(file, middle, PROBE);
                int begin = lineEnd(bytes, 0) + 1;
                int end = lineEnd(bytes, begin);
                LoggedMessage message = end < 0 ? null : parse(bytes, begin, end);
                if (message != null && message.loggedUs() < atUs) {
                    low = middle + begin;
                    near = base(file) + low;
                } else {
                    high = middle;
                }
            }
        }
        return forward(near, message -> message.loggedUs() < atUs);
    }

    /** Returns the oldest retained message, or null if the log is empty. */
    public LoggedMessage first() {
        LoggedMessage[] found = {null};
        forward(0, message -> (found[0] = message) == null);
        return found[0];
    }

    /** Returns the newest message, or null if the log is empty. */
    public LoggedMessage last() {
        LoggedMessage[] found = {null};
        backward(END, message -> (found[0] = message) == null);
        return found[0];
    }

    private List<Path> files() {
        try {
            return MessageLog.listFiles(folder);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static long base(Path file) {
        return MessageLog.parseBlockNumber(file) << OFFSET_BITS;
    }

    private static byte[] read(Path file, long offset, int most) {
        try (SeekableByteChannel in = Files.newByteChannel(file)) {
            ByteBuffer bytes = ByteBuffer.allocate((int) Math.max(0, Math.min(most, in.size() - offset)));
            in.position(offset);
            for (int count = 0; count >= 0 && bytes.hasRemaining(); ) {
                count = in.read(bytes);
            }
            return bytes.array();
        } catch (NoSuchFileException e) {
            return new byte[0]; // Log rotation has just deleted the file.
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the index of the next line feed, or -1 if the buffer contains no further one. */
    private static int lineEnd(byte[] bytes, int from) {
        for (int i = from; i < bytes.length; i++) {
            if (bytes[i] == '\n') {
                return i;
            }
        }
        return -1;
    }

    private static int lineBegin(byte[] bytes, int end) {
        int begin = end;
        while (begin > 0 && bytes[begin - 1] != '\n') {
            begin--;
        }
        return begin;
    }

    private static LoggedMessage parse(byte[] bytes, int begin, int end) {
        return LoggedMessage.parse(new String(bytes, begin, end - begin, StandardCharsets.UTF_8));
    }
}
