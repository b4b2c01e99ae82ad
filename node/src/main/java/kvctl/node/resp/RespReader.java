package kvctl.node.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.buffer.ByteBuf;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntSupplier;
import kvctl.protocol.Limits;
import org.jspecify.annotations.Nullable;

/**
 * An incremental decoder for RESP commands, which are either arrays of bulk strings or inline commands as typed by a
 * person. It buffers one incomplete command, up to the memory {@link #grantBufferBytes granted} to it. Oversized values are
 * skipped without being buffered (HAZARDS A1).
 */
final class RespReader {
    /** The number of bytes that a command may buffer without reserving memory, unless there are many connections. */
    static final int INITIAL_GRANT_BYTES = 16 << 10;

    /**
     * The maximum total size of one command. Arguments beyond this limit, or larger than the maximum value size, are
     * skipped.
     */
    static final int MAX_COMMAND_BYTES = 2 * Limits.MAX_VALUE_BYTES;

    /** The memory charged for each argument or value in addition to its length. */
    static final int ARG_OVERHEAD_BYTES = 32;

    private static final String TOO_LARGE_ERROR = "ERR a value can have at most 4 MiB, and a command twice as much";
    private static final int MAX_ARGS = 1 << 20;
    private static final int MAX_LINE_BYTES = 64 << 10;

    /**
     * The limit on a length declared in RESP input, the same as in Redis. A larger length is not a plausible mistake,
     * so it is treated as a protocol error.
     */
    private static final long MAX_BULK_BYTES = 512L << 20;

    private final IntSupplier initialGrantBytes;
    private List<byte[]> args = new ArrayList<>();
    private int remainingArgs;

    /** The declared length of the argument being read, or -1 between arguments. */
    private int argLength = -1;

    private byte @Nullable [] arg;
    private int argBytesRead;
    private long bytesToSkip;
    private int commandBytes;
    private int initiallyGrantedBytes;
    private int grantedBytes = INITIAL_GRANT_BYTES;
    private @Nullable String skipReason;

    RespReader() {
        this(() -> INITIAL_GRANT_BYTES);
    }

    /** Creates a reader that asks at the start of each command how much of it may be buffered without a grant. */
    RespReader(IntSupplier initialGrantBytes) {
        this.initialGrantBytes = initialGrantBytes;
    }

    /** Returns the memory charged for a command with these arguments, including the overhead per argument. */
    static int commandMemoryBytes(byte[][] command) {
        int sum = 0;
        for (byte[] each : command) {
            sum += ARG_OVERHEAD_BYTES + each.length;
        }
        return sum;
    }

    /**
     * Returns the name and arguments of the next command as an array with at least one element. Returns null if more
     * input is needed, or if more memory must be {@link #grantBufferBytes granted}.
     */
    byte @Nullable [][] read(ByteBuf in) throws RespException {
        while (additionalBytesNeeded() == 0) {
            if (argLength >= 0 && !readArgument(in) || bytesToSkip > 0 && !skipInput(in)) {
                return null;
            }
            if (remainingArgs == 0 && !args.isEmpty()) {
                byte[][] command = args.toArray(new byte[0][]);
                args = new ArrayList<>(); // Clearing the list would keep the array of the longest command.
                return command;
            }
            String line = readLine(in);
            if (line == null) {
                return null;
            }
            if (remainingArgs > 0) {
                startArgument(line);
            } else if (line.startsWith("*")) {
                startCommand();
                remainingArgs = (int) Math.max(0, parseLength(line, MAX_ARGS, "invalid multibulk length"));
            } else {
                startCommand();
                parseInlineCommand(line);
            }
        }
        return null;
    }

    private void startCommand() {
        commandBytes = 0;
        grantedBytes = initialGrantBytes.getAsInt();
        initiallyGrantedBytes = grantedBytes;
        skipReason = null;
    }

    private void startArgument(String line) throws RespException {
        if (!line.startsWith("$")) {
            throw new RespException("expected '$', got '" + (line.isEmpty() ? "" : line.charAt(0)) + "'");
        }
        long length = parseLength(line, MAX_BULK_BYTES, "invalid bulk length");
        if (length < 0) {
            throw new RespException("invalid bulk length");
        }
        if (length > Limits.MAX_VALUE_BYTES || commandBytes + length + ARG_OVERHEAD_BYTES > MAX_COMMAND_BYTES) {
            skipReason = TOO_LARGE_ERROR;
        }
        if (skipReason == null) {
            commandBytes += (int) length + ARG_OVERHEAD_BYTES;
            argLength = (int) length;
        } else if (args.isEmpty()) {
            throw new RespException("invalid bulk length");
        } else {
            skipArgument(length);
        }
    }

    private void skipArgument(long length) {
        remainingArgs--;
        bytesToSkip = length + 2;
    }

    private boolean readArgument(ByteBuf in) throws RespException {
        if (arg == null) {
            arg = new byte[argLength]; // The argument's buffer is allocated only after its memory has been reserved.
            argBytesRead = 0;
        }
        int length = Math.min(in.readableBytes(), argLength - argBytesRead);
        in.readBytes(arg, argBytesRead, length);
        argBytesRead += length;
        if (argBytesRead < argLength || in.readableBytes() < 2) {
            return false;
        }
        if (in.readByte() != '\r' || in.readByte() != '\n') {
            throw new RespException("expected the end of a string");
        }
        args.add(arg);
        arg = null;
        argLength = -1;
        remainingArgs--;
        return true;
    }

    private boolean skipInput(ByteBuf in) {
        int length = (int) Math.min(in.readableBytes(), bytesToSkip);
        in.skipBytes(length);
        bytesToSkip -= length;
        return bytesToSkip == 0;
    }

    /** Returns how many bytes the current command needs beyond those granted to it. */
    int additionalBytesNeeded() {
        return Math.max(0, commandBytes - grantedBytes);
    }

    /** Allows the current command to buffer {@code more} additional bytes. */
    void grantBufferBytes(int more) {
        grantedBytes += more;
    }

    /**
     * Skips the rest of the current command because no more memory can be granted. {@link #skipReason} then returns the
     * given reason.
     */
    void skipCommand(String reason) {
        skipReason = reason;
        commandBytes = grantedBytes;
        skipArgument(argLength);
        argLength = -1;
    }

    /** Returns the reason why arguments of the last command were skipped, or null if the command is complete. */
    @Nullable
    String commandSkipReason() {
        return skipReason;
    }

    /** Returns the memory of the partial command for which no reservation has been granted. */
    int unreservedBytes() {
        return hasPartialCommand() ? Math.min(commandBytes, initiallyGrantedBytes) : 0;
    }

    /** Returns true if a command has been partially read. */
    boolean hasPartialCommand() {
        return remainingArgs > 0;
    }

    private static @Nullable String readLine(ByteBuf in) throws RespException {
        int end = in.indexOf(in.readerIndex(), in.writerIndex(), (byte) '\n');
        int length = end < 0 ? in.readableBytes() : end - in.readerIndex();
        if (length > MAX_LINE_BYTES) {
            throw new RespException("too big inline request");
        }
        if (end < 0) {
            return null;
        }
        String line = in.readCharSequence(length, ISO_8859_1).toString();
        in.skipBytes(1);
        return line.endsWith("\r") ? line.substring(0, length - 1) : line;
    }

    private static long parseLength(String line, long max, String errorMessage) throws RespException {
        try {
            long number = Long.parseLong(line, 1, line.length(), 10);
            if (number <= max) {
                return number;
            }
        } catch (NumberFormatException e) {
            // The RespException below reports the invalid number.
        }
        throw new RespException(errorMessage);
    }

    /**
     * Splits an inline command into arguments at whitespace. Quoting works as in Redis: inside double quotes, a
     * backslash starts one of the escapes n, r, t, b, a or xHH.
     */
    private void parseInlineCommand(String line) throws RespException {
        int at = 0;
        while (true) {
            while (at < line.length() && line.charAt(at) <= ' ') {
                at++;
            }
            if (at == line.length()) {
                return;
            }
            ByteArrayOutputStream token = new ByteArrayOutputStream();
            char quote = 0;
            while (at < line.length() && (quote != 0 || line.charAt(at) > ' ')) {
                char c = line.charAt(at++);
                if (quote == 0 && (c == '"' || c == '\'') && token.size() == 0) {
                    quote = c;
                } else if (quote != 0 && c == quote) {
                    if (at < line.length() && line.charAt(at) > ' ') {
                        throw new RespException("unbalanced quotes in request");
                    }
                    quote = 0;
                    break;
                } else if (quote != 0 && c == '\\' && at < line.length()) {
                    at = decodeEscape(line, at, quote, token);
                } else {
                    token.write(c);
                }
            }
            if (quote != 0) {
                throw new RespException("unbalanced quotes in request");
            }
            args.add(token.toByteArray());
        }
    }

    /**
     * Decodes the escape sequence after a backslash into {@code out}, and returns the index that follows the sequence.
     */
    private static int decodeEscape(String line, int at, char quote, ByteArrayOutputStream out) {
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
