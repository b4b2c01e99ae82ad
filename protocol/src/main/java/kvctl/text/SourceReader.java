package kvctl.text;

import java.io.Closeable;
import java.io.IOException;
import java.io.Reader;
import java.util.Arrays;

/**
 * A buffered character reader with lookahead that tracks the line and column for error messages. LF, CRLF and CR each
 * end a line. Lexers extend it with the tokens, limits and errors of their formats. Not thread-safe.
 *
 * <p>This class is internal to kvctl and is not part of the released API.
 */
public class SourceReader implements Closeable {
    public static final int EOF = -1;

    private final Reader reader;
    private char[] buffer = new char[1 << 13];
    private int from;
    private int to;
    private int line = 1;
    private int column = 1;
    private boolean hasStarted;

    /** A position in the input. Lines and columns are counted from 1. */
    public record Position(int line, int column) {}

    protected SourceReader(Reader reader) {
        this.reader = reader;
    }

    public final int line() {
        return line;
    }

    public final int column() {
        return column;
    }

    public final Position position() {
        return new Position(line, column);
    }

    /** Returns whether reading from the underlying input has started. */
    public final boolean hasStartedReading() {
        return hasStarted;
    }

    public final int peek() throws IOException {
        return peek(0);
    }

    /**
     * Returns the character {@code offset} positions ahead without consuming anything, or {@link #EOF} if the input
     * ends before it. The buffer grows as needed, so callers must limit their lookahead.
     */
    public final int peek(int offset) throws IOException {
        while (!isLookaheadBuffered(offset)) {
            System.arraycopy(buffer, from, buffer, 0, to - from);
            to -= from;
            from = 0;
            buffer = to == buffer.length ? Arrays.copyOf(buffer, 2 * to) : buffer;
            hasStarted = true;
            int count = reader.read(buffer, to, buffer.length - to);
            if (count <= 0) {
                return EOF;
            }
            to += count;
        }
        return buffer[from + offset];
    }

    /** Returns whether the character {@code offset} positions ahead is available without reading more input. */
    protected final boolean isLookaheadBuffered(int offset) {
        return from + offset < to;
    }

    /** Consumes and returns the next character, or returns {@link #EOF} at the end of the input. */
    public int next() throws IOException {
        int c = peek();
        if (c == EOF) {
            return EOF;
        }
        boolean endsLine = c == '\n' || c == '\r' && peek(1) != '\n';
        from++;
        line += endsLine ? 1 : 0;
        column = endsLine ? 1 : column + 1;
        return c;
    }

    /**
     * Consumes the buffered characters up to the next control character, backslash or delimiter, and appends at most
     * {@code maxChars} of them. This is faster than {@link #next}, but may stop early.
     */
    protected final void appendPlainCharacters(StringBuilder target, char delimiter, int maxChars) {
        int limit = from + Math.min(to - from, maxChars);
        int end = from;
        while (end < limit && buffer[end] >= ' ' && buffer[end] != delimiter && buffer[end] != '\\') {
            end++;
        }
        target.append(buffer, from, end - from);
        column += end - from;
        from = end;
    }

    /** Returns whether a line terminator or the end of the input is next. */
    public final boolean isAtLineEnd() throws IOException {
        int c = peek();
        return c == EOF || c == '\n' || c == '\r';
    }

    /** Returns whether a Markdown code fence (a line that starts with three backticks) is next. */
    public final boolean isAtCodeFence() throws IOException {
        return column == 1 && peek() == '`' && peek(1) == '`' && peek(2) == '`';
    }

    @Override
    public final void close() throws IOException {
        reader.close();
    }
}
