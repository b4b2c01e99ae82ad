package kvctl.check;

import java.io.IOException;
import java.io.Reader;
import java.util.Locale;
import kvctl.text.Confusables;
import kvctl.text.SourceReader;

/** The lexer that the history parsers share. It reports errors as {@link HistoryFormatException}. */
final class HistoryLexer extends SourceReader {
    /** The Unicode replacement character, which decoders substitute for malformed input. */
    private static final char REPLACEMENT_CHAR = '\ufffd';

    private static final int MAX_TOKEN_CHARS = 1000;

    private final int source;

    HistoryLexer(Reader reader) {
        this(reader, 0);
    }

    /**
     * Creates a lexer for one of several input files.
     *
     * @param source the zero-based index of the file
     */
    HistoryLexer(Reader reader, int source) {
        super(reader);
        this.source = source;
    }

    int fileIndex() {
        return source;
    }

    @Override
    public int next() throws IOException {
        if (peek() == REPLACEMENT_CHAR) {
            throw createFormatException("this character is not UTF-8: save the text as UTF-8");
        }
        return super.next();
    }

    /** Consumes the expected character, or throws a {@link HistoryFormatException} if another character is next. */
    void expect(char expected, String context) throws IOException {
        if (peek() != expected) {
            if (Confusables.asciiReplacement(peek()) != null) {
                throw createFormatException(Confusables.formatCorrectionHint(peek()));
            }
            throw createFormatException("expected '" + expected + "' " + context + ", not " + describeChar(peek()));
        }
        next();
    }

    /**
     * Consumes and returns the rest of the line. Both CR and LF terminate a line, and the terminator is consumed but
     * not returned.
     */
    String readLine(int maxChars) throws IOException {
        StringBuilder rest = new StringBuilder();
        while (peek() != EOF) {
            while (isLookaheadBuffered(0) && !isAtLineEnd() && peek() != REPLACEMENT_CHAR) {
                rest.append((char) next());
            }
            if (rest.length() > maxChars) {
                throw createFormatException("this line has more than " + maxChars + " characters");
            }
            if (isLookaheadBuffered(0)) {
                next();
                break;
            }
        }
        return rest.toString();
    }

    /** Skips to the end of the current line. */
    void skipLine() throws IOException {
        while (!isAtLineEnd()) {
            next();
        }
    }

    /**
     * Reads a name or number up to the next whitespace or delimiter. Invisible and look-alike characters are rejected,
     * because a verdict must not depend on characters that an editor or a copy and paste inserted.
     */
    String readToken(String delimiters) throws IOException {
        int start = column();
        StringBuilder token = new StringBuilder();
        while (peek() != EOF && !Character.isWhitespace(peek()) && delimiters.indexOf(peek()) < 0) {
            token.append((char) next());
            if (token.length() > MAX_TOKEN_CHARS) {
                throw createFormatException("this name or number has more than " + MAX_TOKEN_CHARS + " characters");
            }
        }
        int confusableIndex = Confusables.indexOfConfusable(token.toString());
        if (confusableIndex >= 0) {
            throw confusableCharError(line(), start + confusableIndex, token.charAt(confusableIndex));
        }
        return token.toString();
    }

    static HistoryFormatException confusableCharError(int line, int column, int character) {
        return new HistoryFormatException(
                line,
                column,
                Confusables.formatCorrectionHint(character)
                        + ", or put the whole value between two \" if it is part of the value");
    }

    /** Reads a double-quoted string. EDN and JSON use the same escape sequences. */
    String readQuotedString() throws IOException {
        int startLine = line();
        int startColumn = column();
        expect('"', "at the beginning of a string");
        StringBuilder string = new StringBuilder();
        int smartQuote = 0; // The first typographic (curly) quote in the string, or 0. It does not end the string.
        int smartQuoteLine = 0;
        int smartQuoteColumn = 0;
        int c = next();
        while (c != '"' && c != EOF) {
            if (smartQuote == 0 && "\"".equals(Confusables.asciiReplacement(c))) {
                smartQuote = c;
                smartQuoteLine = line();
                smartQuoteColumn = column() - 1;
            }
            string.append(c == '\\' ? readEscapeSequence() : (char) c);
            c = next();
        }
        if (smartQuote != 0 && (c == EOF || Character.isLetterOrDigit(peek()))) {
            // The user meant a typographic (curly) quote to end this string, so the parser ran on to the next string's
            // opening quote or to the end of the input.
            throw new HistoryFormatException(
                    smartQuoteLine,
                    smartQuoteColumn,
                    Confusables.formatCodePoint(smartQuote) + " does not end a string: type \" instead");
        }
        if (c == EOF) {
            throw new HistoryFormatException(startLine, startColumn, "the string is never closed");
        }
        return string.toString();
    }

    private char readEscapeSequence() throws IOException {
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
                        throw createFormatException("\\u needs four hexadecimal digits");
                    }
                    code = code * 16 + digit;
                }
                yield (char) code;
            }
            default -> throw createFormatException("\\" + (c == EOF ? "" : (char) c) + " has no meaning in a string");
        };
    }

    HistoryFormatException createFormatException(String message) {
        return new HistoryFormatException(line(), column(), message);
    }

    static String describeChar(int c) {
        return c == EOF ? "the end of the input" : "'" + (char) c + "'";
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
