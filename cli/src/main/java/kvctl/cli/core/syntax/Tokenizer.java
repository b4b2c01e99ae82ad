package kvctl.cli.core.syntax;

import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.Limits;
import kvctl.protocol.SizeText;
import kvctl.text.Bytes;
import kvctl.text.Confusables;

/**
 * Splits command lines into tokens. The same grammar applies in the REPL, to {@code -e}, in scripts and on standard
 * input.
 *
 * <p>Tokens are separated by whitespace. An unquoted token is literal: backslashes, {@code !}, {@code |}, {@code $} and
 * quotes inside it have no special meaning. A token that starts with {@code '} extends to the next {@code '} and is
 * also literal. A token that starts with {@code "} supports the escapes {@code \n \t \r \0 \\ \" \xHH} (one byte) and
 * backslash-u with four hex digits. Both kinds of quotes may also follow {@code --option=}, and may be concatenated as
 * in a POSIX shell: {@code 'it'\''s'} is {@code it's}. A {@code #} at the start of a token begins a comment. A trailing
 * backslash or an open quote continues the command on the next line. The unquoted token {@code \|} ends the command,
 * and the rest of the line is passed to the system shell.
 *
 * <p>Text pasted from slides and emails gets special treatment. Unicode spaces count as whitespace, and Markdown code
 * fences are ignored. Typographic quotes, typographic dashes and invisible characters are rejected, with an error that
 * names the character, where they could be mistaken for syntax. Inside quotes they are all ordinary text.
 *
 * <p>A non-ASCII byte written as {@code \xHH} is represented by the unpaired surrogate U+DCHH, which {@link Bytes#of}
 * converts back to that byte.
 */
public final class Tokenizer {
    /**
     * The length limit for a token. It is twice the maximum value size, so that a value that is somewhat too large
     * still gets the error that states its size.
     */
    private static final int MAX_WORD_CHARS = 2 * Limits.MAX_VALUE_BYTES;

    private static final int MAX_WORDS = 250_000;
    private static final String FENCE = "```";
    private static final String ODD_QUOTES = "\u2018\u2019\u201a\u201b\u201c\u201d\u201e\u201f\u00ab\u00bb\uff02\uff07";
    private static final String NO_OPTION = " does not begin an option: write - or --";
    private static final String ODD_QUOTE =
            " is not a quote here: write ' or \" instead; if it belongs to the word, put the word in quotes";

    /** The Unicode dashes that word processors substitute for {@code -} and {@code --}. */
    public static final String ODD_DASHES = "\u2010\u2011\u2012\u2013\u2014\u2015\u2212\uff0d";

    /**
     * One token of a command line.
     *
     * @param text the token's value, with quotes and escapes resolved
     * @param start the zero-based offset at which the token starts in the source
     * @param end the offset at which the token ends, exclusive
     * @param quote the token's opening quote character, or 0 if it is unquoted
     */
    public record Token(String text, int start, int end, char quote) {}

    /** Indicates whether a command line is complete, needs more input or is invalid. */
    public enum State {
        /** The command is complete. */
        COMPLETE,
        /** A quote has not been closed. */
        OPEN_QUOTE,
        /** The last line ends with a backslash. */
        CONTINUED,
        /** The line has a syntax error, which {@code Line.error} describes. */
        BAD
    }

    /**
     * A tokenized command line.
     *
     * @param error the description of the syntax error; null unless the state is {@code INVALID}
     * @param errorOffset the zero-based offset of the syntax error or the unclosed quote
     * @param commentOffset the offset at which a comment starts, or -1 if there is none
     * @param pipe the system shell command after {@code \|}, or null if there is none
     */
    public record Line(State state, List<Token> tokens, String problem, int problemAt, int comment, String pipe) {
        /** Returns the values of the tokens as an argument array. */
        public String[] words() {
            String[] words = new String[tokens.size()];
            for (int i = 0; i < words.length; i++) {
                words[i] = tokens.get(i).text();
            }
            return words;
        }
    }

    private final String source;
    private final List<Token> tokens = new ArrayList<>();
    private final StringBuilder word = new StringBuilder();
    private int at;
    private State state = State.COMPLETE;
    private String problem;
    private int problemAt = -1;
    private int comment = -1;
    private String pipe;

    private Tokenizer(String source) {
        this.source = source;
    }

    /**
     * Tokenizes a command, which may contain line feeds where it was continued. Never throws; syntax errors are
     * reported in the result.
     */
    public static Line split(String source) {
        Tokenizer tokenizer = new Tokenizer(source);
        tokenizer.run();
        return new Line(
                tokenizer.state,
                List.copyOf(tokenizer.tokens),
                tokenizer.problem,
                tokenizer.problemAt,
                tokenizer.comment,
                tokenizer.pipe);
    }

    private void run() {
        while (state == State.COMPLETE) {
            skipBlanks();
            if (at == source.length() || state != State.COMPLETE) {
                return;
            }
            if (source.charAt(at) == '#' || isFence()) {
                comment = at;
                int end = source.indexOf('\n', at);
                at = end < 0 ? source.length() : end;
                continue;
            }
            if (isPipe()) {
                pipe = source.substring(at + 2).strip();
                if (pipe.isEmpty()) {
                    bad("a shell command is missing after \\|", at);
                }
                return;
            }
            if (tokens.size() == MAX_WORDS) {
                bad("the line is too long: a command can have " + MAX_WORDS + " words", at);
                return;
            }
            readWord();
        }
    }

    /** Returns whether the current line is a Markdown code fence, such as {@code ```sh}. */
    private boolean isFence() {
        if (!tokens.isEmpty() || !source.startsWith(FENCE, at)) {
            return false;
        }
        int end = at + FENCE.length();
        while (end < source.length() && Character.isLetterOrDigit(source.charAt(end))) {
            end++;
        }
        while (end < source.length() && source.charAt(end) != '\n' && isBlank(source.charAt(end))) {
            end++;
        }
        return end == source.length() || source.charAt(end) == '\n';
    }

    private boolean isPipe() {
        return source.startsWith("\\|", at) && (at + 2 == source.length() || isBlank(source.charAt(at + 2)));
    }

    private void skipBlanks() {
        while (at < source.length()) {
            char c = source.charAt(at);
            if (isBlank(c) || c == '\u200b' || c == '\ufeff') {
                at++;
            } else if (isContinuation()) {
                continueLine();
            } else {
                return;
            }
        }
    }

    /** Returns whether the current character is a backslash at the end of a line. */
    private boolean isContinuation() {
        return source.charAt(at) == '\\' && (at + 1 == source.length() || source.charAt(at + 1) == '\n');
    }

    private void continueLine() {
        if (at + 1 == source.length()) {
            state = State.CONTINUED;
        }
        at = Math.min(source.length(), at + 2);
    }

    private void readWord() {
        int start = at;
        word.setLength(0);
        char quote = source.charAt(at);
        if (quote == '\'' || quote == '"') {
            readQuoted(quote);
        } else {
            quote = 0;
            refuseOddDash();
            readBare();
        }
        if (state == State.COMPLETE || state == State.CONTINUED || state == State.OPEN_QUOTE) {
            tokens.add(new Token(word.toString(), start, Math.min(at, source.length()), quote));
        }
    }

    private void readBare() {
        int start = at;
        while (at < source.length()
                && !isBlank(source.charAt(at))
                && state == State.COMPLETE
                && !refusesLongWord(start)) {
            char c = source.charAt(at);
            if (isContinuation()) {
                continueLine();
            } else if ((c == '\'' || c == '"') && followsOption(start)) {
                readQuoted(c);
            } else if (ODD_QUOTES.indexOf(c) >= 0 && (at == start || followsOption(start))) {
                bad(Confusables.formatCodePoint(c) + ODD_QUOTE, at);
            } else if (!refusesInvisible()) {
                word.append(c);
                at++;
            }
        }
    }

    private boolean refusesLongWord(int start) {
        boolean isTooLong = word.length() >= MAX_WORD_CHARS;
        if (isTooLong) {
            bad("this word is too long; the limit for a value is " + SizeText.format(Limits.MAX_VALUE_BYTES), start);
        }
        return isTooLong;
    }

    private void refuseOddDash() {
        int odd = oddDash(source, at);
        if (odd >= 0) {
            bad(Confusables.formatCodePoint(source.charAt(odd)) + NO_OPTION + ", or the word in quotes", odd);
        }
    }

    /**
     * Returns the index of the first typographic dash among a token's leading dashes if the token looks like an option,
     * and -1 otherwise. Dashes that are not followed by a letter are accepted, because they may be the sign of a
     * number.
     */
    private static int oddDash(String text, int start) {
        int end = start;
        int odd = -1;
        while (end < text.length() && (text.charAt(end) == '-' || ODD_DASHES.indexOf(text.charAt(end)) >= 0)) {
            odd = odd < 0 && text.charAt(end) != '-' ? end : odd;
            end++;
        }
        return end < text.length() && Character.isLetter(text.charAt(end)) ? odd : -1;
    }

    /**
     * Returns an error message if an argument from the system shell looks like an option but starts with a typographic
     * dash, and null otherwise. An argument that contains whitespace must have been quoted, so it is accepted.
     */
    public static String oddOption(String word) {
        int odd = oddDash(word, 0);
        boolean hadQuotes = word.chars().anyMatch(Tokenizer::isBlank);
        return odd < 0 || hadQuotes ? null : Confusables.formatCodePoint(word.charAt(odd)) + NO_OPTION;
    }

    private boolean refusesInvisible() {
        char c = source.charAt(at);
        boolean isInvisible = InvisibleCharacters.isInvisible(c);
        if (isInvisible) {
            bad(
                    "an invisible " + Confusables.formatCodePoint(c)
                            + " is here: delete it, or write the word in quotes",
                    at);
        }
        return isInvisible;
    }

    private boolean followsOption(int start) {
        return source.startsWith("--", start) && source.charAt(at - 1) == '=' && source.indexOf('=', start) == at - 1;
    }

    /** Reads a sequence of adjacent quoted segments into the current token. */
    private void readQuoted(char quote) {
        for (char next = quote; next != 0; ) {
            readPiece(next);
            next = state == State.COMPLETE ? nextPiece(next) : 0;
        }
    }

    /** Returns the quote character that opens the next segment of the token, or 0 if the token is complete. */
    private char nextPiece(char closed) {
        char before = closed;
        while (source.startsWith("\\'", at)) {
            word.append('\'');
            at += 2;
            before = 0;
        }
        if (at == source.length() || isBlank(source.charAt(at)) || refusesInvisible()) {
            return 0;
        }
        char next = source.charAt(at);
        if ((next == '\'' || next == '"') && next != before) {
            // A doubled quote is rejected, because in other languages it is an escape for a literal quote.
            return next;
        }
        bad("a space is missing after the closing quote", at);
        return 0;
    }

    private void readPiece(char quote) {
        int open = at++;
        while (at < source.length()) {
            char c = source.charAt(at);
            if (c == quote) {
                at++;
                return;
            }
            if (refusesLongWord(open)) {
                return;
            }
            if (c == '\\' && quote == '"') {
                if (!readEscape(open)) {
                    return;
                }
            } else {
                word.append(c);
                at++;
            }
        }
        state = State.OPEN_QUOTE;
        problemAt = open;
    }

    private boolean readEscape(int open) {
        if (at + 1 == source.length()) {
            at++;
            state = State.OPEN_QUOTE;
            problemAt = open;
            return false;
        }
        char kind = source.charAt(at + 1);
        switch (kind) {
            case 'n' -> word.append('\n');
            case 't' -> word.append('\t');
            case 'r' -> word.append('\r');
            case '0' -> word.append('\0');
            case '\\', '"' -> word.append(kind);
            case '\n' -> {}
            case 'x' -> {
                return readHex(2);
            }
            case 'u' -> {
                return readHex(4);
            }
            default -> {
                bad("unknown escape \\" + kind + " (known: \\n \\t \\r \\0 \\\\ \\\" \\xHH \\uHHHH)", at);
                return false;
            }
        }
        at += 2;
        return true;
    }

    private boolean readHex(int digits) {
        int value = 0;
        for (int i = 0; i < digits; i++) {
            int place = at + 2 + i;
            int digit = place < source.length() ? Character.digit(source.charAt(place), 16) : -1;
            if (digit < 0 || source.charAt(place) > 'f') {
                bad("\\" + source.charAt(at + 1) + " needs " + digits + " hex digits", at);
                return false;
            }
            value = value * 16 + digit;
        }
        if (digits == 4 && Character.isLowSurrogate((char) value) != endsWithHighSurrogate()) {
            bad("half a character: \\u" + Integer.toHexString(value) + " and its neighbour are no pair", at);
            return false;
        }
        word.append(digits == 2 && value >= 0x80 ? (char) (0xdc00 + value) : (char) value);
        at += 2 + digits;
        if (digits == 4 && Character.isHighSurrogate((char) value) && !source.startsWith("\\u", at)) {
            bad("half a character: the other half must follow", at - 2 - digits);
            return false;
        }
        return true;
    }

    private boolean endsWithHighSurrogate() {
        return word.length() > 0 && Character.isHighSurrogate(word.charAt(word.length() - 1));
    }

    private void bad(String what, int where) {
        state = State.BAD;
        problem = what;
        problemAt = where;
    }

    private static boolean isBlank(int c) {
        return Character.isWhitespace(c) || Character.isSpaceChar(c);
    }

    /** Returns whether the text is tokenized as a single, unchanged token without being quoted. */
    static boolean isBare(String word) {
        List<Token> tokens = split(word).tokens();
        return tokens.size() == 1 && tokens.get(0).text().equals(word);
    }

    /**
     * Returns the name of the first typographic quote after the unclosed quote at index {@code open}, or null if there
     * is none. The user probably meant it as the closing quote.
     */
    public static String oddEnd(String text, int open) {
        for (int i = open; i < text.length(); i++) {
            if (ODD_QUOTES.indexOf(text.charAt(i)) >= 0) {
                return Confusables.formatCodePoint(text.charAt(i));
            }
        }
        return null;
    }
}
