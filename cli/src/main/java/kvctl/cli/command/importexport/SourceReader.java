package kvctl.cli.command.importexport;

import java.io.Closeable;
import java.io.IOException;
import java.io.Reader;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import kvctl.protocol.Limits;
import kvctl.text.Confusables;
import kvctl.text.UserException;

/** A text, character by character, and where in it one is. Lines end as any system ends them. */
final class SourceReader implements Closeable {
    static final int END = -1;

    /** What a value can need in any form. */
    private static final int CELL_CHARS_MOST = 2 * Limits.VALUE_MAX_BYTES;

    private static final int AHEAD_CHARS_MOST = 1 << 16;

    private final String name;
    private final Reader reader;
    private char[] buffer = new char[1 << 13];
    private int from;
    private int to;
    private int line = 1;
    private int column = 1;
    private boolean isFenced;

    /** Both from 1. */
    record Place(int line, int column) {}

    /** @param name of the file, for messages */
    SourceReader(String name, Reader reader) {
        this.name = name;
        this.reader = reader;
    }

    Place place() {
        return new Place(line, column);
    }

    int peek() throws IOException {
        return peek(0);
    }

    /** The character so far ahead, or {@link #END}. */
    int peek(int ahead) throws IOException {
        while (from + ahead >= to) {
            System.arraycopy(buffer, from, buffer, 0, to - from);
            to -= from;
            from = 0;
            buffer = to == buffer.length ? Arrays.copyOf(buffer, 2 * to) : buffer;
            int count = reader.read(buffer, to, buffer.length - to);
            if (count <= 0) {
                return END;
            }
            to += count;
        }
        return buffer[from + ahead];
    }

    int next() throws IOException {
        int c = peek();
        if (c == END) {
            return END;
        }
        boolean endsLine = c == '\n' || c == '\r' && peek(1) != '\n';
        from++;
        line += endsLine ? 1 : 0;
        column = endsLine ? 1 : column + 1;
        return c;
    }

    boolean isAtLineEnd() throws IOException {
        int c = peek();
        return c == END || c == '\n' || c == '\r';
    }

    /** Consumes the one line terminator at the current position. */
    void skipLineEnd() throws IOException {
        if (next() == '\r' && peek() == '\n') {
            next();
        }
    }

    /** Goes to the next line that is not empty. */
    void skipLineEnds() throws IOException {
        while (isFenced && isAtFence() ? !rest().isEmpty() : isAtLineEnd() && next() != END) {
            // Both characters of an end, and empty lines.
        }
    }

    /** From here on the lines are passed over that Markdown has before and behind a text, if one stands here. */
    void skipFences() throws IOException {
        skipLineEnds();
        isFenced = isAtFence();
        skipLineEnds();
    }

    private boolean isAtFence() throws IOException {
        return column == 1 && peek() == '`' && peek(1) == '`' && peek(2) == '`';
    }

    /** Of any width. */
    static boolean isBlank(int c) {
        return c == ' ' || c == '\t' || " ".equals(Confusables.typed(c));
    }

    /** The text without blanks of any width around it. */
    static String stripped(String text) {
        int start = 0;
        int end = text.length();
        while (start < end && isBlank(text.charAt(start))) {
            start++;
        }
        while (start < end && isBlank(text.charAt(end - 1))) {
            end--;
        }
        return text.substring(start, end);
    }

    /** Takes what is left of the line, without its end. */
    String rest() throws IOException {
        Place start = place();
        StringBuilder rest = new StringBuilder();
        while (!isAtLineEnd()) {
            add(rest, next(), start);
        }
        return rest.toString();
    }

    /** What is left of the line, which stays; of a very long one the beginning. */
    String restAhead() throws IOException {
        StringBuilder rest = new StringBuilder();
        int c = peek();
        while (c != END && c != '\n' && c != '\r' && rest.length() < AHEAD_CHARS_MOST) {
            rest.append((char) c);
            c = peek(rest.length());
        }
        return rest.toString();
    }

    /**
     * Returns the next lines without consuming them: the current one, and those that have already arrived. The total length is limited.
     *
     * @param needsNext tells for a line whether to wait for the following one
     */
    List<String> linesAhead(Predicate<String> needsNext) throws IOException {
        List<String> lines = new ArrayList<>();
        int at = 0;
        do {
            int start = at;
            while (at < AHEAD_CHARS_MOST && peek(at) != END && peek(at) != '\n' && peek(at) != '\r') {
                at++;
            }
            lines.add(new String(buffer, from + start, at - start));
            at += peek(at) == '\r' && peek(at + 1) == '\n' ? 2 : 1;
        } while (at < AHEAD_CHARS_MOST
                && (from + at < to || needsNext.test(lines.get(lines.size() - 1)))
                && peek(at) != END);
        return lines;
    }

    /** Adds a character to what began there, unless that is longer than any value: then its end was missed. */
    void add(StringBuilder cell, int c, Place start) {
        if (cell.length() == CELL_CHARS_MOST) {
            throw error(start, "What begins here is longer than any value can be. Is its end missing?", null);
        }
        cell.append((char) c);
    }

    UserException error(Place place, String sentence, String hint) {
        return UserException.usage(name + ":" + place.line() + ":" + place.column() + ": " + sentence, hint);
    }

    /** A separator is missing in a cell or line. If something looks like one and is none, that is the mistake. */
    UserException missing(Place start, String cell, String sentence, String hint) {
        int at = lookalike(cell);
        return at < 0 ? error(start, sentence, hint) : odd(start, cell, at, null);
    }

    /** Where something looks like the end of a key and is none; -1: nowhere. */
    static int lookalike(String cell) {
        for (int i = 0; i < cell.length(); i++) {
            String typed = Confusables.typed(cell.charAt(i));
            if (typed != null && typed.length() == 1 && " ,;|:=".contains(typed)) {
                return i;
            }
        }
        return -1;
    }

    /** Names an odd character of a cell that begins there. */
    UserException odd(Place start, String cell, int at, String hint) {
        return error(new Place(start.line(), start.column() + at), Confusables.advice(cell.charAt(at)) + ".", hint);
    }

    /**
     * Refuses what nobody can see, and so can't have meant: in a key, at the ends of a value, and line ends of other
     * programs, behind which the next key may stand.
     */
    void refuseUnseen(Place start, String cell, boolean isKey, String keeps) {
        for (int i = unseen(cell, 0); i >= 0; i = unseen(cell, i + 1)) {
            char c = cell.charAt(i);
            boolean isInside = !isKey && i > 0 && i < cell.length() - 1 && !"\n".equals(Confusables.typed(c));
            if (!isInside) {
                throw error(
                        new Place(start.line(), start.column() + i),
                        "Does " + Confusables.called(c) + " belong to the " + (isKey ? "key" : "value")
                                + "? It is invisible.",
                        "if not, delete it; " + keeps);
            }
        }
    }

    /** Where the next character stands that looks like a usual blank, or like nothing; -1: nowhere. */
    static int unseen(String cell, int from) {
        for (int i = from; i < cell.length(); i++) {
            if (Confusables.isOdd(cell, i) && Confusables.typed(cell.charAt(i)).isBlank()) {
                return i;
            }
        }
        return -1;
    }

    /** For the message that a quote is never closed: what seems to close it. */
    static String seemingEnd(CharSequence quoted) {
        return quoted.chars()
                .filter(c -> "\"".equals(Confusables.typed(c)))
                .mapToObj(c -> " " + Confusables.named(c) + " does not close it.")
                .findFirst()
                .orElse("");
    }

    /** Quotes of any language stand around the text, or those of Markdown. */
    static boolean isQuoted(String text) {
        return text.length() > 1 && isQuote(text.charAt(0)) && isQuote(text.charAt(text.length() - 1));
    }

    private static boolean isQuote(char c) {
        String typed = Confusables.typed(c);
        return "\"'`".indexOf(c) >= 0 || "\"".equals(typed) || "'".equals(typed);
    }

    /** For messages. */
    static String shown(int c) {
        return switch (c) {
            case END -> "the end of the file";
            case '\n', '\r' -> "the end of the line";
            case '\t' -> "a tab";
            case ' ' -> "a blank";
            case ',' -> "a comma";
            case ';' -> "a semicolon";
            default -> c > ' ' && c < 0x7f ? "" + (char) c : Confusables.named(c);
        };
    }

    @Override
    public void close() throws IOException {
        reader.close();
    }
}
