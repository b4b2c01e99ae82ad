package kvctl.cli.core.syntax;

import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.Limits;
import kvctl.protocol.SizeText;
import kvctl.text.Bytes;
import kvctl.text.Confusables;

/**
 * The one grammar of command lines in the REPL, in {@code -e}, in scripts and on stdin.
 *
 * <p>Words are separated by blanks. A bare word is literal: backslashes, {@code !}, {@code |}, {@code $} and quotes inside
 * it stand for themselves. A word that begins with {@code '} goes to the next {@code '} and everything in it is literal.
 * A word that begins with {@code "} knows {@code \n \t \r \0 \\ \" \xHH} (a byte) and backslash-u with four hex digits;
 * both kinds of quotes may also follow {@code --option=}, and one another as in a shell: {@code 'it'\''s'} is {@code it's}.
 * {@code #} at the beginning of a word starts a comment. A backslash at the end of a line, and an open quote, continue on the
 * next line. The bare word {@code \|} ends the command: the rest of the line is for the shell.
 *
 * <p>What is pasted from slides and mails has blanks of other widths, which are blanks here too, and fences around it, which
 * are no commands. Quotes and dashes that count for nothing, and invisible characters, are refused by name where they seem to
 * count for something; in quotes all of them are text.
 *
 * <p>A byte written as {@code \xHH} that is not ASCII becomes the lone surrogate U+DCHH, which {@link Bytes#of} turns
 * back into that byte.
 */
public final class Tokenizer {
    /** Twice the largest value, so that a value that is somewhat too large still gets the error that states its size. */
    private static final int MAX_WORD_CHARS = 2 * Limits.VALUE_MAX_BYTES;

    private static final int MAX_WORDS = 250_000;
    private static final String FENCE = "```";
    private static final String ODD_QUOTES = "\u2018\u2019\u201a\u201b\u201c\u201d\u201e\u201f\u00ab\u00bb\uff02\uff07";
    private static final String NO_OPTION = " does not begin an option: write - or --";
    private static final String ODD_QUOTE =
            " is not a quote here: write ' or \" instead; if it belongs to the word, put the word in quotes";

    /** Programs make them of {@code -} and {@code --}. */
    public static final String ODD_DASHES = "\u2010\u2011\u2012\u2013\u2014\u2015\u2212\uff0d";

    /**
     * One word.
     *
     * @param text what it stands for
     * @param start where it begins in the source, from 0
     * @param end where it ends, exclusive
     * @param quote the quote that it is written with, 0 if it is bare
     */
    public record Token(String text, int start, int end, char quote) {}

    /** Why more input is needed, or not. */
    public enum State {
        /** The command is whole. */
        COMPLETE,
        /** A quote is open. */
        OPEN_QUOTE,
        /** The last line ends with a backslash. */
        CONTINUED,
        /** There is an error; {@code problem} says which. */
        BAD
    }

    /**
     * @param problem what is wrong, null unless {@code BAD}
     * @param problemAt where, from 0
     * @param comment where the comment begins, -1 if there is none
     * @param pipe the shell's part behind {@code \|}, null if there is none
     */
    public record Line(State state, List<Token> tokens, String problem, int problemAt, int comment, String pipe) {
        /** What the words stand for. */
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

    /** Splits a command, which may hold line feeds where it was continued. Never throws. */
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

    /** The line in front of a piece of code or behind it, as {@code ```sh}. */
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

    /** A backslash at the end of a line. */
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
                bad(Confusables.named(c) + ODD_QUOTE, at);
            } else if (!refusesInvisible()) {
                word.append(c);
                at++;
            }
        }
    }

    private boolean refusesLongWord(int start) {
        boolean isTooLong = word.length() >= MAX_WORD_CHARS;
        if (isTooLong) {
            bad("this word is too long; the limit for a value is " + SizeText.of(Limits.VALUE_MAX_BYTES), start);
        }
        return isTooLong;
    }

    private void refuseOddDash() {
        int odd = oddDash(source, at);
        if (odd >= 0) {
            bad(Confusables.named(source.charAt(odd)) + NO_OPTION + ", or the word in quotes", odd);
        }
    }

    /**
     * The place of a long dash among those that a word begins with, if it seems to be an option; else -1. What no letter
     * follows may be a number.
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

    /** Why a word that had its quotes taken off by a shell is no option; null if it does not seem to be one. */
    public static String oddOption(String word) {
        int odd = oddDash(word, 0);
        boolean hadQuotes = word.chars().anyMatch(Tokenizer::isBlank);
        return odd < 0 || hadQuotes ? null : Confusables.named(word.charAt(odd)) + NO_OPTION;
    }

    private boolean refusesInvisible() {
        char c = source.charAt(at);
        boolean isInvisible = InvisibleCharacters.isInvisible(c);
        if (isInvisible) {
            bad("an invisible " + Confusables.named(c) + " is here: delete it, or write the word in quotes", at);
        }
        return isInvisible;
    }

    private boolean followsOption(int start) {
        return source.startsWith("--", start) && source.charAt(at - 1) == '=' && source.indexOf('=', start) == at - 1;
    }

    /** Reads pieces as long as one follows another. */
    private void readQuoted(char quote) {
        for (char next = quote; next != 0; ) {
            readPiece(next);
            next = state == State.COMPLETE ? nextPiece(next) : 0;
        }
    }

    /** The quote that begins the next piece; 0 if the word is whole. */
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
        if ((next == '\'' || next == '"') && next != before) { // In other languages two of a kind are one that is text.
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

    /** It is read as it stands, without quotes. */
    static boolean isBare(String word) {
        List<Token> tokens = split(word).tokens();
        return tokens.size() == 1 && tokens.get(0).text().equals(word);
    }

    /** What looks like the end of the quote that is opened there, and is none; null if nothing does. */
    public static String oddEnd(String text, int open) {
        for (int i = open; i < text.length(); i++) {
            if (ODD_QUOTES.indexOf(text.charAt(i)) >= 0) {
                return Confusables.named(text.charAt(i));
            }
        }
        return null;
    }
}
