package kvctl.check;

import java.io.IOException;
import java.io.Reader;
import java.util.Locale;
import kvctl.text.Confusables;

/**
 * A buffered character reader with lookahead that tracks the line and column for error messages. It also has the lexing
 * helpers that the history parsers share.
 */
final class SourceReader {
    static final int END = -1;

    /** The Unicode replacement character, which decoders substitute for malformed input. */
    private static final char UNREADABLE = '\ufffd';

    private static final int NAME_CHARS_MAX = 1000;

    private final Reader reader;
    private final int source;
    private final char[] buffer = new char[8192];
    private boolean begun;
    private int from;
    private int to;
    private int line = 1;
    private int column = 1;

    SourceReader(Reader reader) {
        this(reader, 0);
    }

    /**
     * Creates a reader for one of several input files.
     *
     * @param source the zero-based index of the file
     */
    SourceReader(Reader reader, int source) {
        this.reader = reader;
        this.source = source;
    }

    int source() {
        return source;
    }

    /** Returns whether reading from the underlying input has started. */
    boolean isBegun() {
        return begun;
    }

    int line() {
        return line;
    }

    int column() {
        return column;
    }

    int peek() throws IOException {
        return peek(0);
    }

    /**
     * Returns the character {@code ahead} positions after the current one without consuming it, or {@link #END} at the
     * end of the input. The lookahead must be less than half the buffer size.
     */
    int peek(int ahead) throws IOException {
        while (from + ahead >= to) {
            if (from > 0) {
                System.arraycopy(buffer, from, buffer, 0, to - from);
                to -= from;
                from = 0;
            }
            begun = true;
            int count = reader.read(buffer, to, buffer.length - to);
            if (count <= 0) {
                return END;
            }
            to += count;
        }
        return buffer[from + ahead];
    }

    int next() throws IOException {
        int c = peek(0);
        if (c == UNREADABLE) {
            throw error("this character is not UTF-8: save the text as UTF-8");
        }
        if (c != END) {
            from++;
            column++;
            if (c == '\n') {
                line++;
                column = 1;
            }
        }
        return c;
    }

    /** Consumes the expected character, or throws a {@link HistoryFormatException} if another character is next. */
    void expect(char wanted, String where) throws IOException {
        if (peek() != wanted) {
            if (Confusables.typed(peek()) != null) {
                throw error(Confusables.advice(peek()));
            }
            throw error("expected '" + wanted + "' " + where + ", not " + shown(peek()));
        }
        next();
    }

    /**
     * Consumes and returns the rest of the line. Both CR and LF terminate a line, and the terminator is consumed but
     * not returned.
     */
    String line(int charsMax) throws IOException {
        StringBuilder rest = new StringBuilder();
        while (peek() != END) {
            int end = from;
            while (end < to && buffer[end] != '\n' && buffer[end] != '\r' && buffer[end] != UNREADABLE) {
                end++;
            }
            rest.append(buffer, from, end - from);
            column += end - from;
            from = end;
            if (rest.length() > charsMax) {
                throw error("this line has more than " + charsMax + " characters");
            }
            if (end < to) {
                next();
                break;
            }
        }
        return rest.toString();
    }

    /**
     * Returns whether the reader is at the start of a Markdown code fence (a line that starts with three backticks).
     */
    boolean isAtFence() throws IOException {
        return column == 1 && peek() == '`' && peek(1) == '`' && peek(2) == '`';
    }

    /** Skips to the end of the current line. */
    void skipLine() throws IOException {
        while (peek() != '\n' && peek() != END) {
            next();
        }
    }

    /**
     * Reads a name or number up to the next whitespace or delimiter. Invisible and look-alike characters are rejected,
     * because a verdict must not depend on characters that an editor or a copy and paste inserted.
     */
    String name(String ends) throws IOException {
        int start = column;
        StringBuilder name = new StringBuilder();
        while (peek() != END && !Character.isWhitespace(peek()) && ends.indexOf(peek()) < 0) {
            name.append((char) next());
            if (name.length() > NAME_CHARS_MAX) {
                throw error("this name or number has more than " + NAME_CHARS_MAX + " characters");
            }
        }
        int odd = Confusables.indexIn(name.toString());
        if (odd >= 0) {
            throw odd(line, start + odd, name.charAt(odd));
        }
        return name.toString();
    }

    static HistoryFormatException odd(int line, int column, int character) {
        return new HistoryFormatException(
                line,
                column,
                Confusables.advice(character) + ", or put the whole value between two \" if it is part of the value");
    }

    /** Reads a double-quoted string. EDN and JSON use the same escape sequences. */
    String quoted() throws IOException {
        int startLine = line;
        int startColumn = column;
        expect('"', "at the beginning of a string");
        StringBuilder string = new StringBuilder();
        int missed = 0; // The first typographic quote, which looks like a closing quote but is not one.
        int missedLine = 0;
        int missedColumn = 0;
        int c = next();
        while (c != '"' && c != END) {
            if (missed == 0 && "\"".equals(Confusables.typed(c))) {
                missed = c;
                missedLine = line;
                missedColumn = column - 1;
            }
            string.append(c == '\\' ? escaped() : (char) c);
            c = next();
        }
        if (missed != 0 && (c == END || Character.isLetterOrDigit(peek()))) {
            // The quote that closed this string was really the opening quote of the next one.
            throw new HistoryFormatException(
                    missedLine, missedColumn, Confusables.named(missed) + " does not end a string: type \" instead");
        }
        if (c == END) {
            throw new HistoryFormatException(startLine, startColumn, "the string is never closed");
        }
        return string.toString();
    }

    private char escaped() throws IOException {
        int c = next();
        return switch (c) {
            case '"', '\\', '/' -> (char) c;
            case 'n' -> '\n';
            case 't' -> '\t';
            case 'r' -> '\r';
            case 'b' -> '\b';
            case 'f' -> '\f';
            case 'u' -> {
                int code = 0;
                for (int i = 0; i < 4; i++) {
                    int digit = Character.digit(next(), 16);
                    if (digit < 0) {
                        throw error("\\u needs four hexadecimal digits");
                    }
                    code = code * 16 + digit;
                }
                yield (char) code;
            }
            default -> throw error("\\" + (c == END ? "" : (char) c) + " has no meaning in a string");
        };
    }

    HistoryFormatException error(String message) {
        return new HistoryFormatException(line, column, message);
    }

    static String shown(int c) {
        return c == END ? "the end" : "'" + (char) c + "'";
    }

    /**
     * Returns the string as a quoted literal that is valid in both EDN and JSON. Characters outside printable ASCII are
     * escaped.
     */
    static String quote(String string) {
        StringBuilder out = new StringBuilder(string.length() + 2).append('"');
        for (int i = 0; i < string.length(); i++) {
            char c = string.charAt(i);
            switch (c) {
                case '"', '\\' -> out.append('\\').append(c);
                case '\n' -> out.append("\\n");
                default -> {
                    if (c >= ' ' && c < 0x7f) {
                        out.append(c);
                    } else {
                        out.append(String.format(Locale.ROOT, "\\u%04x", (int) c));
                    }
                }
            }
        }
        return out.append('"').toString();
    }
}
