package kvctl.ops.importexport;

import java.io.IOException;
import java.io.Reader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import kvctl.protocol.Limits;
import kvctl.text.Confusables;
import kvctl.text.SourceReader;
import kvctl.text.TextDecoder;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** The lexer that the readers of all import formats share. It reports errors as {@link UserException}. */
public final class ImportLexer extends SourceReader {
    /** The maximum number of characters in a cell or line, which is enough for the largest value in any format. */
    public static final int MAX_CELL_CHARS = 2 * Limits.MAX_VALUE_BYTES;

    private static final int MAX_LOOKAHEAD_CHARS = 1 << 16;

    private final String fileName;
    private final Reader reader;
    private boolean isInCodeFence;
    private boolean isExport;

    /**
     * Creates a lexer that is positioned at the start of the input.
     *
     * @param fileName the name to use in error messages
     */
    ImportLexer(String fileName, Reader reader) {
        super(reader);
        this.fileName = fileName;
        this.reader = reader;
    }

    /** Returns whether each character is one byte of the input, as in a properties file without a byte order mark. */
    boolean hasUndecodedBytes() {
        return reader instanceof TextDecoder decoder && decoder.charset().equals(StandardCharsets.ISO_8859_1);
    }

    /** Records that the input has the columns of {@code export}, which ends every line with a line feed. */
    void markAsExport() {
        isExport = true;
    }

    /** Fails if the input is an export that ends within the current line, whose value or TTL may then be cut off. */
    void rejectTruncatedExport() throws IOException {
        if (isExport && column() > 1 && peek() == EOF) {
            throw syntaxError(
                    position(),
                    "The export ends within this line, so it is incomplete.",
                    "export the keys again; if the line is complete, add a line break after it");
        }
    }

    /** Consumes one line terminator (LF, CRLF or CR) at the current position. */
    void skipLineEnd() throws IOException {
        if (next() == '\r' && peek() == '\n') {
            next();
        }
    }

    /** Skips line terminators and empty lines, and also Markdown code fences if the input started with one. */
    void skipEmptyLinesAndCodeFences() throws IOException {
        while (isInCodeFence && isAtCodeFence() ? !readRestOfLine().isEmpty() : isAtLineEnd() && next() != EOF) {
            // The loop condition consumes both characters of a CRLF, empty lines and fence lines.
        }
    }

    /** Skips a Markdown code fence at the current position. If there is one, later fence lines are skipped, too. */
    void skipCodeFences() throws IOException {
        skipEmptyLinesAndCodeFences();
        isInCodeFence = isAtCodeFence();
        skipEmptyLinesAndCodeFences();
    }

    /** Returns whether the character is a tab or any kind of Unicode space. */
    static boolean isSpace(int c) {
        return c == ' ' || c == '\t' || " ".equals(Confusables.asciiReplacement(c));
    }

    /** Returns the text without leading and trailing tabs and Unicode spaces. */
    static String stripSpaces(String text) {
        int start = 0;
        int end = text.length();
        while (start < end && isSpace(text.charAt(start))) {
            start++;
        }
        while (start < end && isSpace(text.charAt(end - 1))) {
            end--;
        }
        return text.substring(start, end);
    }

    /** Consumes and returns the rest of the current line, excluding its terminator. */
    String readRestOfLine() throws IOException {
        Position start = position();
        StringBuilder rest = new StringBuilder();
        while (!isAtLineEnd()) {
            appendToCell(rest, next(), start);
            appendPlainRunToCell(rest, '\n');
        }
        return rest.toString();
    }

    /**
     * Returns the rest of the current line without consuming it. A very long line is truncated to
     * {@code MAX_LOOKAHEAD_CHARS}.
     */
    String peekRestOfLine() throws IOException {
        StringBuilder rest = new StringBuilder();
        int c = peek();
        while (c != EOF && c != '\n' && c != '\r' && rest.length() < MAX_LOOKAHEAD_CHARS) {
            rest.append((char) c);
            c = peek(rest.length());
        }
        return rest.toString();
    }

    /**
     * Returns the current line and the following lines that are already buffered, without consuming them. Their total
     * length is limited to {@code MAX_LOOKAHEAD_CHARS}.
     *
     * @param needsNext decides for each line whether to block until the following line has arrived
     */
    List<String> peekLines(Predicate<String> needsNext) throws IOException {
        List<String> lines = new ArrayList<>();
        int offset = 0;
        do {
            StringBuilder line = new StringBuilder();
            while (offset < MAX_LOOKAHEAD_CHARS
                    && peek(offset) != EOF
                    && peek(offset) != '\n'
                    && peek(offset) != '\r') {
                line.append((char) peek(offset++));
            }
            lines.add(line.toString());
            offset += peek(offset) == '\r' && peek(offset + 1) == '\n' ? 2 : 1;
        } while (offset < MAX_LOOKAHEAD_CHARS
                && (isLookaheadBuffered(offset) || needsNext.test(lines.getLast()))
                && peek(offset) != EOF);
        return lines;
    }

    /**
     * Appends a character to the cell that starts at {@code start}. Fails if the cell grows longer than any value can
     * be, which suggests a missing closing quote or delimiter.
     */
    void appendToCell(StringBuilder cell, int c, Position start) {
        if (cell.length() == MAX_CELL_CHARS) {
            throw syntaxError(
                    start,
                    "The text that begins here is longer than any value can be. Is a closing quote or line break"
                            + " missing?",
                    null);
        }
        cell.append((char) c);
    }

    /** Appends some or all of the following characters that have no special meaning in a cell. */
    void appendPlainRunToCell(StringBuilder cell, char separator) {
        appendPlainCharacters(cell, separator, MAX_CELL_CHARS - cell.length());
    }

    UserException syntaxError(Position position, String message, @Nullable CharSequence hint) {
        return UserException.usage(fileName + ":" + position.line() + ":" + position.column() + ": " + message, hint);
    }

    /**
     * Creates the error for a missing separator. If the text contains a character that only looks like a separator,
     * such as a fullwidth comma, the error reports that character instead.
     */
    UserException missingSeparatorError(Position start, String cell, String message, @Nullable CharSequence hint) {
        int index = indexOfSeparatorLookalike(cell);
        return index < 0 ? syntaxError(start, message, hint) : confusableCharacterError(start, cell, index, null);
    }

    /**
     * Returns the index of the first character that looks like a separator but is not one, such as a fullwidth comma,
     * or -1 if there is none.
     */
    static int indexOfSeparatorLookalike(String cell) {
        for (int i = 0; i < cell.length(); i++) {
            String typed = Confusables.asciiReplacement(cell.charAt(i));
            if (typed != null && typed.length() == 1 && " ,;|:=".contains(typed)) {
                return i;
            }
        }
        return -1;
    }

    /** Creates the error for a confusable character at {@code index} in the cell that starts at {@code start}. */
    UserException confusableCharacterError(Position start, String cell, int index, @Nullable CharSequence hint) {
        return syntaxError(
                new Position(start.line(), start.column() + index),
                Confusables.formatCorrectionHint(cell.charAt(index)) + ".",
                hint);
    }

    /**
     * Rejects invisible characters that are unlikely to be intended: any in a key, any at the start or end of a value,
     * and unusual line separators anywhere, because another key may follow them.
     */
    void rejectInvisibleCharacters(Position start, String cell, boolean isKey, String literalHint) {
        for (int i = indexOfInvisibleCharacter(cell, 0); i >= 0; i = indexOfInvisibleCharacter(cell, i + 1)) {
            char c = cell.charAt(i);
            boolean isInside =
                    !isKey && i > 0 && i < cell.length() - 1 && !"\n".equals(Confusables.asciiReplacement(c));
            if (!isInside) {
                throw syntaxError(
                        new Position(start.line(), start.column() + i),
                        "Does " + Confusables.describeCharacter(c) + " belong to the " + (isKey ? "key" : "value")
                                + "? It is invisible.",
                        "if not, delete it; " + literalHint);
            }
        }
    }

    /**
     * Returns the index of the next character that is invisible or looks like an ordinary space, or -1 if there is
     * none.
     */
    static int indexOfInvisibleCharacter(String cell, int from) {
        for (int i = from; i < cell.length(); i++) {
            char c = cell.charAt(i);
            if ((c < ' ' || c > '~')
                    && Confusables.isConfusableAt(cell, i)
                    && Confusables.asciiReplacement(c).isBlank()) {
                return i;
            }
        }
        return -1;
    }

    /**
     * Returns a sentence to append to an unclosed-quote error if the text contains a typographic quote that only
     * appears to close it. Returns an empty string otherwise.
     */
    static String describeLookalikeQuote(CharSequence quoted) {
        return quoted.chars()
                .filter(c -> "\"".equals(Confusables.asciiReplacement(c)))
                .mapToObj(c -> " " + Confusables.formatCodePoint(c) + " does not close it.")
                .findFirst()
                .orElse("");
    }

    /** Returns whether the text is enclosed in ASCII quotes, typographic quotes or Markdown backticks. */
    static boolean isQuoted(String text) {
        return text.length() > 1 && isQuote(text.charAt(0)) && isQuote(text.charAt(text.length() - 1));
    }

    private static boolean isQuote(char c) {
        String typed = Confusables.asciiReplacement(c);
        return "\"'`".indexOf(c) >= 0 || "\"".equals(typed) || "'".equals(typed);
    }

    /** Returns the name of a character for error messages, such as "a tab" or "the end of the line". */
    static String describeChar(int c) {
        return switch (c) {
            case EOF -> "the end of the file";
            case '\n', '\r' -> "the end of the line";
            case '\t' -> "a tab";
            case ' ' -> "a space";
            case ',' -> "a comma";
            case ';' -> "a semicolon";
            default -> c > ' ' && c < 0x7f ? "" + (char) c : Confusables.formatCodePoint(c);
        };
    }
}
