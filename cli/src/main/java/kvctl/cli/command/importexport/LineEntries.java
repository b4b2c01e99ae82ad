package kvctl.cli.command.importexport;

import java.io.IOException;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.text.Confusables;

/** Reads entries from lines that consist of a key, whitespace and a value that extends to the end of the line. */
final class LineEntries implements Entries {
    private static final String KEEPS = "--format lines reads every line as it is";
    private static final String RUNS = "to run commands such as 'put city Delhi': kvctl -f FILE; ";

    /** Command names that start lines copied from a terminal or from a Redis script. */
    private static final Set<String> COMMANDS = Set.of("kvctl", "set", "del");

    /** Matches a marker at the start of a line: a list bullet or number, an email quote marker or a shell prompt. */
    private static final Pattern MARK =
            Pattern.compile("[0-9]+[.)]|[-*+>$%\u2022\u2023\u25aa\u25cb\u25cf\u25e6\u00b7\u00bb\u2013\u2014]+");

    private final SourceReader text;
    private final boolean isSure;
    private final Set<String> remarks;
    private boolean hasToldOdd;

    /**
     * Creates a reader for lines of keys and values.
     *
     * @param isExplicit whether the user gave {@code --format lines}, so that ambiguous lines are read literally
     *     instead of being rejected
     */
    LineEntries(SourceReader text, boolean isSure, Set<String> remarks) {
        this.text = text;
        this.isSure = isSure;
        this.remarks = remarks;
    }

    @Override
    public Entry next() throws IOException {
        while (true) {
            text.skipLineEnds();
            skipBlanks();
            if (text.peek() == SourceReader.END) {
                return null;
            }
            if (text.isAtLineEnd()) {
                continue;
            }
            SourceReader.Place start = text.place();
            if (!isSure && text.peek() == '#') {
                text.rest();
                remarks.add("Lines that begin with # were skipped as comments.");
                continue;
            }
            return entry(start);
        }
    }

    /**
     * Returns whether the character separates a key from its value. If the format was guessed, every Unicode space
     * does, because they all look alike on screen.
     */
    private boolean isBlank(int c) {
        return isSure ? c == ' ' || c == '\t' : SourceReader.isBlank(c);
    }

    private void skipBlanks() throws IOException {
        while (isBlank(text.peek())) {
            text.next();
        }
    }

    private Entry entry(SourceReader.Place start) throws IOException {
        StringBuilder key = new StringBuilder();
        while (!text.isAtLineEnd() && !isBlank(text.peek())) {
            text.add(key, text.next(), start);
        }
        skipBlanks();
        SourceReader.Place valueStart = text.place();
        String value = text.rest();
        if (value.isEmpty()) {
            String hint = "in CSV a value may be empty: key,value";
            throw text.missing(start, key.toString(), "There is no value after the key.", hint);
        }
        if (!isSure) {
            refuseMarks(text, start, key.toString(), value);
            refuseDoubt(start, key.toString(), value);
            text.refuseUnseen(start, key.toString(), true, KEEPS);
            text.refuseUnseen(valueStart, value, false, KEEPS);
            tellOdd(start, value);
        }
        return Entry.of(text, start, CsvEntryReader.bytes(key.toString()), CsvEntryReader.bytes(value));
    }

    /**
     * Rejects a line that starts with a shell prompt, a list marker or a quote marker. The marker would otherwise
     * become the key of every line, and each line would overwrite the previous one.
     *
     * @param first the first token of the line
     * @param rest the remainder of the line
     */
    static void refuseMarks(SourceReader text, SourceReader.Place start, String first, String rest) {
        if (isCommand(rest.split("[ \t]", 2)[0]) && first.matches(".*[$%>]|.+#")) {
            throw text.error(start, "Is '" + first + "' the prompt of a terminal, or a key?", RUNS + KEEPS);
        } else if (MARK.matcher(first).matches()) {
            throw text.error(
                    start,
                    "Is '" + first + "' a key, or a mark in front of the line, as in lists, mails and terminals?",
                    "remove it if it is only a mark; --format lines, csv or tsv reads every line as it is");
        }
    }

    /**
     * Returns whether the token names a command that reads or writes keys, which suggests that the file is a script and
     * not data.
     */
    private static boolean isCommand(String word) {
        String name = word.toLowerCase(Locale.ROOT);
        CommandTable.Row row = CommandTable.of(name);
        return COMMANDS.contains(name)
                || row != null && row.isForPage() && !row.effect().takesTime();
    }

    /**
     * Warns once about an invisible character inside a value. It may be intended, like a no-break space before a unit,
     * but the user could not otherwise discover it.
     */
    private void tellOdd(SourceReader.Place start, String value) {
        int odd = hasToldOdd ? -1 : SourceReader.unseen(value, 0);
        if (odd >= 0) {
            hasToldOdd = true;
            remarks.add("The value in line " + start.line() + " contains "
                    + Confusables.describeCharacter(value.charAt(odd)) + ", which was kept.");
        }
    }

    private void refuseDoubt(SourceReader.Place start, String key, String value) {
        int odd = SourceReader.lookalike(key);
        if (key.equals("export") && value.contains("=")
                || key.endsWith("\\") && value.contains("=")
                || value.matches("(?s)[=:]\\h.*")) {
            throw ConfigFormats.unexpectedConfigLine(text, start, KEEPS);
        } else if (isCommand(key)) {
            throw text.error(start, "Is '" + key + "' a command or a key?", RUNS + KEEPS);
        } else if (key.equals("|")) {
            String hint = "name the columns in the first line of the file: | key | value |; " + KEEPS;
            throw text.error(start, "Is this a row of a table?", hint);
        } else if (odd >= 0) {
            throw text.odd(start, key, odd, KEEPS);
        } else if (key.indexOf('=') >= 0) {
            throw text.error(
                    start, "Does the key end at the = or at the blank?", "if at the =, add --separator =; " + KEEPS);
        } else if (key.endsWith(":")) {
            throw text.error(start, "Is the colon part of the key?", "--separator : leaves it out; " + KEEPS);
        } else if (SourceReader.isQuoted(value) || SourceReader.isQuoted(key)) {
            String what = SourceReader.isQuoted(value) ? "value" : "key";
            String off = value.startsWith("\"") ? "--separator ' ' removes them; " : "remove them if not; ";
            throw text.error(start, "Are the quotes part of the " + what + "?", off + KEEPS);
        }
    }
}
