package kvctl.check;

import java.io.IOException;
import java.io.Reader;
import java.util.Locale;
import kvctl.text.Confusables;

/** A text, character by character, and where in it one is. */
final class SourceReader {
    static final int END = -1;

    /** What decoders put where they can't read. */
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

    /** @param source number of the file, from 0 */
    SourceReader(Reader reader, int source) {
        this.reader = reader;
        this.source = source;
    }

    int source() {
        return source;
    }

    /** Something was looked at. */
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

    /** The character so far ahead, less than half a buffer; {@link #END}. */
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

    /** Takes this character, or complains. */
    void expect(char wanted, String where) throws IOException {
        if (peek() != wanted) {
            if (Confusables.typed(peek()) != null) {
                throw error(Confusables.advice(peek()));
            }
            throw error("expected '" + wanted + "' " + where + ", not " + shown(peek()));
        }
        next();
    }

    /** Takes what is left of the line, and its end, whichever system wrote it. */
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

    /** The line that Markdown has before and behind a text. */
    boolean isAtFence() throws IOException {
        return column == 1 && peek() == '`' && peek(1) == '`' && peek(2) == '`';
    }

    /** Goes to the end of the line. */
    void skipLine() throws IOException {
        while (peek() != '\n' && peek() != END) {
            next();
        }
    }

    /**
     * Takes characters up to one that ends a name or number. Odd ones are refused: no verdict may rest on what a program
     * put there.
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

    /** Takes a string in quotes; both formats have the same escapes. */
    String quoted() throws IOException {
        int startLine = line;
        int startColumn = column;
        expect('"', "at the beginning of a string");
        StringBuilder string = new StringBuilder();
        int missed = 0; // What looks like the end of the string, and is none.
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
        if (missed != 0 && (c == END || Character.isLetterOrDigit(peek()))) { // What ended it began the next string.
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

    /** The string in quotes, for both formats; what is not plain ASCII is escaped. */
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
