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
 * Reads a {@link MessageLog} from any place in either direction, while it is written. Its lines are in the order of their times, so a
 * time is found by halving, and no index is needed. A place is where a line begins: the number of its file, and the offset in it.
 */
public record MessageFiles(Path folder) {
    /** Behind all that is logged. */
    public static final long END = Long.MAX_VALUE;

    private static final int OFFSET_BITS = 36;

    /** Many times the longest line. */
    private static final int CHUNK = 1 << 16;

    private static final int PROBE = 1 << 12;

    /** Reads lines, but only those that are wanted: parsing all would make a search take several times as long. */
    private static final class Sieve {
        private static final int KNOWN_MOST = 10_000;

        /** Sender, receiver and type are the three fields behind this many. */
        private static final int FIELDS_BEFORE = 3;

        private final Predicate<LoggedMessage> chosen;
        private final Set<String> unwanted = new HashSet<>();

        Sieve(Predicate<LoggedMessage> chosen) {
            this.chosen = chosen;
        }

        /** Null: the line is damaged, or not wanted. */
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

    /** The reading below, with no upper bound. */
    public long forward(long from, Predicate<LoggedMessage> takes) {
        return forward(from, END, message -> true, takes);
    }

    /**
     * Hands over the messages between two places, until one is refused.
     *
     * @param chosen which ones, by sender, receiver and type alone: it is not asked again about those like one that it has refused
     * @return the place where it has stopped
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
                place +=
                        begin == 0 && bytes.length == CHUNK ? CHUNK : begin; // A power cut leaves zeros without an end.
                if (bytes.length < CHUNK) {
                    break;
                }
            }
        }
        return place;
    }

    /** The reading below, back to the first message. */
    public long backward(long before, Predicate<LoggedMessage> takes) {
        return backward(before, 0, message -> true, takes);
    }

    /**
     * Hands over the messages between two places, the latest first, until one is refused.
     *
     * @param chosen as for {@link #forward(long, long, Predicate, Predicate)}
     * @return the place behind the line where it has stopped; 0 if it came to the beginning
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
                int end = lineBegin(bytes, bytes.length) - 1; // What is behind it is still being written.
                while (end >= 0) {
                    int begin = lineBegin(bytes, end);
                    if (begin == 0 && offset > 0) {
                        break; // It begins in the chunk before.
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

    /** The position of the next message. */
    public long end() {
        return backward(END, message -> false);
    }

    /** The place of the first message that was logged at that time or later; {@link #end} if none was. */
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

    /** The oldest message that is kept; null if there is none. */
    public LoggedMessage first() {
        LoggedMessage[] found = {null};
        forward(0, message -> (found[0] = message) == null);
        return found[0];
    }

    /** The latest message; null if there is none. */
    public LoggedMessage last() {
        LoggedMessage[] found = {null};
        backward(END, message -> (found[0] = message) == null);
        return found[0];
    }

    private List<Path> files() {
        try {
            return MessageLog.files(folder);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static long base(Path file) {
        return MessageLog.block(file) << OFFSET_BITS;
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
            return new byte[0]; // It has just made room for a new one.
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** -1: the line has no end in these bytes. */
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
