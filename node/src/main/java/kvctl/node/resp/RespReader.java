package kvctl.node.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.buffer.ByteBuf;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.Limits;

/**
 * An incremental decoder for RESP commands, which are either arrays of bulk strings or inline commands as typed by a
 * person. It buffers one incomplete command, up to the memory {@link #grantBytes granted} to it. Oversized values are
 * skipped without being buffered (HAZARDS A1).
 */
final class RespReader {
    /** The number of bytes that a command may buffer without reserving memory. */
    static final int SMALL_BYTES = 16 << 10;

    /**
     * The maximum total size of one command. Arguments beyond this limit, or larger than the maximum value size, are
     * skipped.
     */
    static final int COMMAND_MAX_BYTES = 2 * Limits.MAX_VALUE_BYTES;

    /** The memory charged for each argument or value in addition to its length. */
    static final int OVERHEAD_BYTES = 32;

    private static final String TOO_LARGE = "ERR a value can have at most 4 MiB, and a command twice as much";
    private static final int WORDS_MAX = 1 << 20;
    private static final int LINE_MAX_BYTES = 64 << 10;

    /**
     * The same limit as in Redis. A larger declared length is not a plausible mistake, so it is treated as a protocol
     * error.
     */
    private static final long STRING_MAX_BYTES = 512L << 20;

    private final List<byte[]> words = new ArrayList<>();
    private int wordsLeft;

    /** The declared length of the argument being read, or -1 between arguments. */
    private int wordLength = -1;

    private byte[] word;
    private int wordSize;
    private long skip;
    private int bytes;
    private int allowed = SMALL_BYTES;
    private String problem;

    /** Returns the memory charged for a command with these arguments, including the overhead per argument. */
    static int bytes(byte[][] command) {
        int sum = 0;
        for (byte[] each : command) {
            sum += OVERHEAD_BYTES + each.length;
        }
        return sum;
    }

    /**
     * Returns the name and arguments of the next command, which are never empty. Returns null if more input is needed,
     * or if more memory must be {@link #grantBytes granted}.
     */
    byte[][] read(ByteBuf in) throws RespException {
        while (missing() == 0) {
            if (wordLength >= 0 && !readWord(in) || skip > 0 && !skip(in)) {
                return null;
            }
            if (wordsLeft == 0 && !words.isEmpty()) {
                byte[][] command = words.toArray(new byte[0][]);
                words.clear();
                return command;
            }
            String line = line(in);
            if (line == null) {
                return null;
            }
            if (wordsLeft > 0) {
                beginWord(line);
            } else if (line.startsWith("*")) {
                begin();
                wordsLeft = (int) Math.max(0, number(line, WORDS_MAX, "invalid multibulk length"));
            } else {
                begin();
                split(line);
            }
        }
        return null;
    }

    private void begin() {
        bytes = 0;
        allowed = SMALL_BYTES;
        problem = null;
    }

    private void beginWord(String line) throws RespException {
        if (!line.startsWith("$")) {
            throw new RespException("expected '$', got '" + (line.isEmpty() ? "" : line.charAt(0)) + "'");
        }
        long length = number(line, STRING_MAX_BYTES, "invalid bulk length");
        if (length < 0) {
            throw new RespException("invalid bulk length");
        }
        if (length > Limits.MAX_VALUE_BYTES || bytes + length + OVERHEAD_BYTES > COMMAND_MAX_BYTES) {
            problem = TOO_LARGE;
        }
        if (problem == null) {
            bytes += (int) length + OVERHEAD_BYTES;
            wordLength = (int) length;
        } else if (words.isEmpty()) {
            throw new RespException("invalid bulk length");
        } else {
            passOver(length);
        }
    }

    private void passOver(long length) {
        wordsLeft--;
        skip = length + 2;
    }

    private boolean readWord(ByteBuf in) throws RespException {
        if (word == null) {
            word = new byte[wordLength]; // Allocated only after the memory has been granted.
            wordSize = 0;
        }
        int length = Math.min(in.readableBytes(), wordLength - wordSize);
        in.readBytes(word, wordSize, length);
        wordSize += length;
        if (wordSize < wordLength || in.readableBytes() < 2) {
            return false;
        }
        if (in.readByte() != '\r' || in.readByte() != '\n') {
            throw new RespException("expected the end of a string");
        }
        words.add(word);
        word = null;
        wordLength = -1;
        wordsLeft--;
        return true;
    }

    private boolean skip(ByteBuf in) {
        int length = (int) Math.min(in.readableBytes(), skip);
        in.skipBytes(length);
        skip -= length;
        return skip == 0;
    }

    /** Returns how many bytes the current command needs beyond those granted to it. */
    int missing() {
        return Math.max(0, bytes - allowed);
    }

    /** Allows the current command to buffer {@code more} additional bytes. */
    void allow(int more) {
        allowed += more;
    }

    /**
     * Skips the rest of the current command because no more memory can be granted. {@link #skipReason} then returns the
     * given reason.
     */
    void giveUp(String why) {
        problem = why;
        bytes = allowed;
        passOver(wordLength);
        wordLength = -1;
    }

    /** Returns the reason why arguments of the last command were skipped, or null if the command is complete. */
    String problem() {
        return problem;
    }

    /** Returns true if a command has been partially read. */
    boolean midCommand() {
        return wordsLeft > 0;
    }

    private static String line(ByteBuf in) throws RespException {
        int end = in.indexOf(in.readerIndex(), in.writerIndex(), (byte) '\n');
        int length = end < 0 ? in.readableBytes() : end - in.readerIndex();
        if (length > LINE_MAX_BYTES) {
            throw new RespException("too big inline request");
        }
        if (end < 0) {
            return null;
        }
        String line = in.readCharSequence(length, ISO_8859_1).toString();
        in.skipBytes(1);
        return line.endsWith("\r") ? line.substring(0, length - 1) : line;
    }

    private static long number(String line, long most, String problem) throws RespException {
        try {
            long number = Long.parseLong(line, 1, line.length(), 10);
            if (number <= most) {
                return number;
            }
        } catch (NumberFormatException e) {
            // Reported by the exception below.
        }
        throw new RespException(problem);
    }

    /**
     * Splits an inline command into arguments at whitespace. Quoting works as in Redis: inside double quotes, a
     * backslash starts one of the escapes n, r, t, b, a or xHH.
     */
    private void split(String line) throws RespException {
        int at = 0;
        while (true) {
            while (at < line.length() && line.charAt(at) <= ' ') {
                at++;
            }
            if (at == line.length()) {
                return;
            }
            ByteArrayOutputStream one = new ByteArrayOutputStream();
            char quote = 0;
            while (at < line.length() && (quote != 0 || line.charAt(at) > ' ')) {
                char c = line.charAt(at++);
                if (quote == 0 && (c == '"' || c == '\'') && one.size() == 0) {
                    quote = c;
                } else if (quote != 0 && c == quote) {
                    if (at < line.length() && line.charAt(at) > ' ') {
                        throw new RespException("unbalanced quotes in request");
                    }
                    quote = 0;
                    break;
                } else if (quote != 0 && c == '\\' && at < line.length()) {
                    at = escape(line, at, quote, one);
                } else {
                    one.write(c);
                }
            }
            if (quote != 0) {
                throw new RespException("unbalanced quotes in request");
            }
            words.add(one.toByteArray());
        }
    }

    /**
     * Decodes the escape sequence after a backslash into {@code out}, and returns the index that follows the sequence.
     */
    private static int escape(String line, int at, char quote, ByteArrayOutputStream out) {
        char c = line.charAt(at);
        if (quote == '\'') {
            out.write(c == '\'' ? c : '\\');
            return c == '\'' ? at + 1 : at;
        }
        if (c == 'x' && at + 2 < line.length()) {
            int high = Character.digit(line.charAt(at + 1), 16);
            int low = Character.digit(line.charAt(at + 2), 16);
            if (high >= 0 && low >= 0) {
                out.write(high * 16 + low);
                return at + 3;
            }
        }
        int known = "nrtba".indexOf(c);
        out.write(known < 0 ? c : "\n\r\t\b\007".charAt(known));
        return at + 1;
    }
}
