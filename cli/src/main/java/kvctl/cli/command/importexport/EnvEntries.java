package kvctl.cli.command.importexport;

import java.io.IOException;
import java.util.Set;
import java.util.regex.Pattern;
import kvctl.text.Bytes;

/**
 * Reads a {@code .env} file: lines of {@code [export] NAME=value} with comments and quotes. The format has no specification, so this class
 * accepts what the common dotenv libraries agree on and rejects most of the rest. Variables are not expanded.
 *
 * <p>If the format was only guessed from the content, the text may be a properties file instead. Syntax that differs between the two
 * formats is then rejected, until a line shows that the text is a {@code .env} file.
 */
final class EnvEntries implements Entries {
    private static final Pattern CONVENTIONAL_NAME = Pattern.compile("[A-Z_][A-Z0-9_]*");
    private static final Pattern VARIABLE = Pattern.compile("[$][{(A-Za-z_]");
    private static final Pattern SECOND_ASSIGNMENT = Pattern.compile("\\s\\w+=");

    /**
     * Matches the start of a new assignment: a name that {@link #readName} accepts, followed by {@code =}. A name that
     * begins with a dash is excluded, because it is an option that continues the previous line.
     */
    private static final Pattern NEW_ASSIGNMENT = Pattern.compile("\\h*+(export\\h++)?(?!-)[^\\h=#'\"\\\\]++\\h*+=");

    private static final String QUOTE_HINT = "put the value in single quotes to store it as it is";

    private final SourceReader text;
    private final Set<String> remarks;
    private boolean isGuessed;
    private boolean hasWarnedOfVariables;

    EnvEntries(SourceReader text, boolean isGuessed, Set<String> remarks) {
        this.text = text;
        this.isGuessed = isGuessed;
        this.remarks = remarks;
    }

    @Override
    public Entry next() throws IOException {
        while (true) {
            text.skipLineEnds();
            skipSpaces();
            if (text.peek() == SourceReader.END) {
                return null;
            } else if (text.isAtLineEnd() || text.peek() == '#' || isGuessed && text.peek() == '!') {
                text.rest();
            } else {
                return readAssignment();
            }
        }
    }

    /** Skips spaces and tabs, and returns whether there were any. */
    private boolean skipSpaces() throws IOException {
        boolean hasSpaces = SourceReader.isBlank(text.peek());
        while (SourceReader.isBlank(text.peek())) {
            text.next();
        }
        return hasSpaces;
    }

    private Entry readAssignment() throws IOException {
        SourceReader.Place start = text.place();
        String name = readName();
        boolean isSpaced = skipSpaces();
        boolean isExported = name.equals("export") && text.peek() != '=';
        if (isExported) {
            name = readName();
            skipSpaces();
        }
        if (text.peek() != '=') {
            throw text.missing(
                    start,
                    name,
                    "Expected NAME=value or a comment that begins with #.",
                    isGuessed ? ConfigFormats.FORMAT_HINT : "a value with several lines must be in quotes");
        }
        text.next();
        boolean followsSpace = skipSpaces();
        SourceReader.Place valueStart = text.place();
        boolean isQuoted = text.peek() == '"' || text.peek() == '\'';
        if (isGuessed) {
            boolean isShellStyle = !isSpaced && CONVENTIONAL_NAME.matcher(name).matches();
            checkGuess(isExported, isShellStyle, isQuoted, followsSpace);
        }
        String value = isQuoted ? readQuoted() : readUnquoted(followsSpace);
        if (isExported && !isQuoted && SECOND_ASSIGNMENT.matcher(value).find()) {
            throw text.error(
                    valueStart, "Does this line set several variables?", "write one per line, or " + QUOTE_HINT);
        }
        return Entry.of(text, start, Bytes.of(name), Bytes.of(value));
    }

    private String readName() throws IOException {
        SourceReader.Place start = text.place();
        StringBuilder name = new StringBuilder();
        while (!text.isAtLineEnd() && !SourceReader.isBlank(text.peek()) && "=#'\"\\".indexOf(text.peek()) < 0) {
            text.add(name, text.next(), start);
        }
        text.refuseUnseen(start, name.toString(), true, "a name in a .env file cannot contain it");
        return name.toString();
    }

    /**
     * Checks the guess that the input is a {@code .env} file. A line that is typical of the format confirms the guess;
     * otherwise a value that a properties file would read differently is rejected.
     */
    private void checkGuess(boolean isExported, boolean isShellStyle, boolean isQuoted, boolean followsSpace)
            throws IOException {
        String value = text.restAhead();
        boolean usesEnvSyntax = isQuoted || commentStart(value, followsSpace) < value.length();
        if (isExported || isShellStyle && usesEnvSyntax) {
            isGuessed = false;
        } else if (usesEnvSyntax || value.contains("\\")) {
            throw text.error(
                    text.place(),
                    "Is this a .env or a .properties file? They treat quotes, # and backslashes differently.",
                    ConfigFormats.FORMAT_HINT);
        }
    }

    /** Returns the index of the first {@code #} that follows a space, or the length of the line. */
    private static int commentStart(String line, boolean followsSpace) {
        for (int i = line.indexOf('#'); i >= 0; i = line.indexOf('#', i + 1)) {
            if (i == 0 ? followsSpace : SourceReader.isBlank(line.charAt(i - 1))) {
                return i;
            }
        }
        return line.length();
    }

    private String readUnquoted(boolean followsSpace) throws IOException {
        SourceReader.Place start = text.place();
        StringBuilder joined = new StringBuilder();
        boolean isContinued = true;
        while (isContinued) {
            String line = text.rest();
            int end = commentStart(line, followsSpace && joined.isEmpty());
            isContinued = end == line.length() && line.endsWith("\\") && startContinuationLine(start, line);
            line.chars().limit(isContinued ? end - 1 : end).forEach(c -> text.add(joined, c, start));
        }
        String value = SourceReader.stripped(joined.toString());
        if (SourceReader.isQuoted(value)) {
            throw text.error(start, "Are the quotes part of the value?", "only ' and \" quote a value; " + QUOTE_HINT);
        }
        warnOfVariables(start, value);
        return value;
    }

    /**
     * Moves past a line that ends with a backslash, and returns whether the next line continues it. A shell always joins the two, whereas
     * dotenv libraries keep the backslash, as in {@code DIR=C:\temp\}.
     */
    private boolean startContinuationLine(SourceReader.Place start, String line) throws IOException {
        text.skipLineEnd();
        String next = text.restAhead();
        if (!NEW_ASSIGNMENT.matcher(next).lookingAt()) {
            return !ConfigFormats.isCommentOrEmpty(next);
        }
        if (line.indexOf('\\') == line.length() - 1) {
            throw text.error(start, "Does the backslash at the end continue the line?", QUOTE_HINT);
        }
        return false;
    }

    private String readQuoted() throws IOException {
        SourceReader.Place start = text.place();
        int quote = text.next();
        StringBuilder value = new StringBuilder();
        while (text.peek() != quote) {
            if (text.peek() == SourceReader.END) {
                throw text.error(
                        start, "The quote that begins here is never closed." + SourceReader.seemingEnd(value), null);
            } else if (text.isAtLineEnd()) {
                text.skipLineEnd();
                text.add(value, '\n', start);
            } else if (quote == '"' && text.peek() == '\\') {
                readEscape(value, start);
            } else {
                text.add(value, text.next(), start);
            }
        }
        text.next();
        skipSpaces();
        if (!text.isAtLineEnd() && text.peek() != '#') {
            throw text.error(
                    text.place(),
                    "Unexpected text after the closing quote of the value that begins in line " + start.line() + ".",
                    "put the whole value in double quotes, and write \\\" for a double quote inside it");
        }
        text.rest();
        if (quote == '"') {
            warnOfVariables(start, value);
        }
        return value.toString();
    }

    /** Reads a backslash in double quotes. The backslash is kept unless it begins an escape sequence or continues the line. */
    private void readEscape(StringBuilder value, SourceReader.Place start) throws IOException {
        text.next();
        int index = "nrt\"\\$`".indexOf(text.peek());
        if (index >= 0) {
            text.next();
            text.add(value, "\n\r\t\"\\$`".charAt(index), start);
        } else if (text.isAtLineEnd()) {
            text.skipLineEnd();
        } else {
            text.add(value, '\\', start);
        }
    }

    private void warnOfVariables(SourceReader.Place start, CharSequence value) {
        if (!hasWarnedOfVariables && VARIABLE.matcher(value).find()) {
            hasWarnedOfVariables = true;
            remarks.add("The $ in line " + start.line() + " was kept: variables are not expanded.");
        }
    }
}
