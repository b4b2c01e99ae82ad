package kvctl.cli.command.importexport;

import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import kvctl.text.UserException;

/**
 * Determines the format of an import file and creates the matching {@link EntryReader}. Command-line options take
 * precedence; without them, the format is inferred from the file name and the first lines.
 */
final class FormatDetector {
    /** The valid values of {@code --format}. */
    static final List<String> FORMATS = List.of("lines", "csv", "tsv", "json", "env", "properties");

    private static final String KEY = "key";
    private static final String VALUE = "value";
    private static final String TABLE = ",;|";

    private final SourceReader text;
    private final Choice choice;
    private final Set<String> remarks;

    /**
     * The user's input that affects format detection: {@code --format}, {@code --separator} and the file name.
     *
     * @param format one of {@link #FORMATS}, or null if the option was not given
     * @param separator the cell separator, or null if the option was not given
     * @param file the file name, whose extension may suggest a format
     */
    record Choice(String format, Character separator, String file) {
        /**
         * Validates and normalizes the values of {@code --format} and {@code --separator}.
         *
         * @throws UserException if the format or the separator is invalid, or if they cannot be combined
         */
        static Choice of(String format, String separator, String file) {
            String word = format == null ? null : format.toLowerCase(Locale.ROOT);
            word = "ndjson".equals(word) || "jsonl".equals(word) ? "json" : word;
            if (word != null && !FORMATS.contains(word)) {
                throw UserException.usage(
                        "'" + format + "' is not one of " + String.join(", ", FORMATS) + ".", "kvctl help import");
            }
            if (separator == null) {
                return new Choice(word, null, file);
            }
            String one = separator.equalsIgnoreCase("tab") || separator.equals("\\t") ? "\t" : separator;
            if (one.length() != 1 || "\"\r\n".contains(one)) {
                throw UserException.usage(
                        "A separator must be one character, not '" + separator + "'.",
                        "--separator ';' or --separator tab");
            }
            if (word != null && !word.equals("csv")) {
                throw UserException.usage(
                        "--separator works with tables that use quotes, not with --format " + word + ".", null);
            }
            return new Choice(word, one.charAt(0), file);
        }

        boolean isOpen() {
            return format == null && separator == null;
        }

        boolean is(String word) {
            return word.equals(format);
        }

        /** Returns whether the file's name, in lower case and without its directory, matches a regular expression. */
        boolean hasName(String regex) {
            return new File(file).getName().toLowerCase(Locale.ROOT).matches(regex);
        }

        /** Returns whether the only option is {@code --separator =}, which is commonly given for configuration files. */
        boolean separatesAtEquals() {
            return format == null && separator != null && separator == '=';
        }

        /** Returns whether the options or the file's name select the properties format. */
        boolean isProperties() {
            return is("properties")
                    || format == null
                            && (separator == null || separator == '=' || separator == ':')
                            && hasName(".*[.]properties");
        }

        /** Returns the characters that may be the cell separator, given the options and the file extension. */
        private String separators() {
            String name = file.toLowerCase(Locale.ROOT);
            if (separator != null) {
                return separator.toString();
            } else if (is("tsv") || isOpen() && (name.endsWith(".tsv") || name.endsWith(".tab"))) {
                return "\t";
            }
            return is("csv") ? TABLE : "\t" + TABLE + (name.endsWith(".csv") ? "" : " ");
        }
    }

    private FormatDetector(SourceReader text, Choice choice, Set<String> remarks) {
        this.text = text;
        this.choice = choice;
        this.remarks = remarks;
    }

    /**
     * Detects the format of the input and returns a reader for its entries.
     *
     * @param warnings receives notes for the user about how the input is interpreted
     */
    static Entries read(SourceReader text, Choice choice, Set<String> remarks) throws IOException {
        return new FormatDetector(text, choice, remarks).entries();
    }

    private Entries entries() throws IOException {
        if (choice.format() == null) {
            text.skipFences();
        }
        text.skipLineEnds();
        if (text.peek() == SourceReader.END) {
            return () -> null;
        }
        if (choice.is("json") || choice.isOpen() && isJson()) {
            return new JsonEntries(text, remarks);
        }
        if (choice.is("lines")) {
            return new LineEntries(text, true, remarks);
        }
        Entries config = ConfigFormats.open(text, choice, remarks);
        return config != null ? config : tableOrLines();
    }

    private Entries tableOrLines() throws IOException {
        String separators = choice.separators();
        String first = blanks(text.restAhead());
        if (first.length() == 5 && first.toLowerCase(Locale.ROOT).startsWith("sep=")) {
            // Spreadsheets may declare the separator in a first line such as {@code sep=;}.
            separators = choice.separator() == null ? first.substring(4) : separators;
            text.rest();
            text.skipLineEnds();
            first = blanks(text.restAhead());
        }
        if (choice.format() == null && first.startsWith("+-") && CsvEntryReader.isDrawn(first)) {
            text.rest();
            text.skipLineEnds();
        }
        TitleRows.skip(text, choice, separators, remarks);
        first = blanks(text.restAhead());
        if (choice.isOpen()) {
            String[] words = (first.strip() + " ").split(" +", 2);
            LineEntries.refuseMarks(text, text.place(), words[0], words[1]);
        }
        for (char separator : separators.toCharArray()) {
            List<String> names = names(first, separator);
            if (isHeader(names)) {
                return belowHeader(first, separator, names);
            }
        }
        char separator = separators.length() == 1 ? separators.charAt(0) : separator(text.restAhead(), separators);
        Entries entries = separator == ' ' && choice.isOpen()
                ? new LineEntries(text, false, remarks)
                : withoutHeader(first, separator);
        if (choice.separatesAtEquals()) {
            return ConfigFormats.rejectConfigSyntax(text, isPadded(first, separator), entries);
        }
        return choice.isOpen() ? TitleRows.rejectLateHeader(text, entries) : entries;
    }

    static boolean isHeader(List<String> names) {
        return names.contains(KEY) && names.contains(VALUE);
    }

    /** Returns the line with every Unicode space replaced by an ASCII space. Tabs are kept. */
    private static String blanks(String line) {
        StringBuilder plain = new StringBuilder(line);
        for (int i = 0; i < line.length(); i++) {
            if (line.charAt(i) != '\t' && SourceReader.isBlank(line.charAt(i))) {
                plain.setCharAt(i, ' ');
            }
        }
        return plain.toString();
    }

    /**
     * Returns whether the input starts like a JSON object or an array of objects. Two characters are inspected, because
     * a plain key may also start with a bracket.
     */
    private boolean isJson() throws IOException {
        int first = text.peek();
        int ahead = 1;
        while (Character.isWhitespace(text.peek(ahead)) || SourceReader.isBlank(text.peek(ahead))) {
            ahead++;
        }
        int second = text.peek(ahead);
        return first == '{' && second != SourceReader.END && "\"'}\u201c".indexOf(second) >= 0
                || first == '[' && second != SourceReader.END && "{]".indexOf(second) >= 0;
    }

    private Entries belowHeader(String first, char separator, List<String> names) throws IOException {
        SourceReader.Place start = text.place();
        for (String name : List.of(KEY, VALUE)) {
            if (names.indexOf(name) != names.lastIndexOf(name)) {
                throw text.error(start, "The header has two columns '" + name + "'.", null);
            }
        }
        text.rest();
        FormulaEscapes escapes = formulaEscapes(separator, names.contains("version"), text.peek() == '\r');
        // CRLF suggests that a spreadsheet saved the TSV file again, and spreadsheets add quotes to text.
        boolean isResaved = separator == '\t' && text.peek() == '\r';
        if (separator == ' ' && choice.isOpen()) {
            if (!first.strip().toLowerCase(Locale.ROOT).matches("key +value")) {
                throw text.error(
                        start,
                        "Are these column names? With only blanks between them, it is unclear where each one ends.",
                        "kvctl export writes what import can read; --format lines reads this line as a key and its "
                                + "value");
            }
            return new LineEntries(text, false, remarks);
        }
        text.skipLineEnds();
        boolean isDrawn = separator == '|' && choice.format() == null && CsvEntryReader.isDrawn(text.restAhead());
        for (String name : names) {
            if (!name.equals(KEY)
                    && !name.equals(VALUE)
                    && !name.equals(Entry.TTL)
                    && !JsonEntries.OURS.contains(name)) {
                remarks.add("Only key and value were read, not '" + name + "'.");
            }
        }
        String ours = "key" + separator + "version" + separator + "value";
        boolean isOurs = first.equals(ours) || first.equals(ours + separator + Entry.TTL);
        boolean isSure = !choice.isOpen() || isOurs && !isResaved || first.indexOf('"') >= 0;
        var style = new CsvEntryReader.Style(
                separator,
                choice.is("tsv") || choice.isOpen() && isOurs && separator == '\t',
                isDrawn || isPadded(first, separator),
                isDrawn,
                isSure);
        return new CsvEntryReader(
                text,
                style,
                new CsvEntryReader.Columns(
                        names.indexOf(KEY), names.indexOf(VALUE), names.indexOf(Entry.TTL), names.size()),
                escapes);
    }

    /**
     * Decides whether leading apostrophes in cells are formula escapes. The decision relies on kvctl's own CSV of keys
     * and values always having a version column, commas and LF line endings.
     */
    private FormulaEscapes formulaEscapes(char separator, boolean hasVersions, boolean hasCarriageReturn) {
        FormulaEscapes.Origin origin;
        if (!hasVersions || separator != ',' && separator != ';') {
            origin = FormulaEscapes.Origin.FOREIGN;
        } else if (separator == ';' || choice.separator() != null) {
            origin = FormulaEscapes.Origin.SPREADSHEET;
        } else {
            origin = hasCarriageReturn && choice.isOpen() ? FormulaEscapes.Origin.UNKNOWN : FormulaEscapes.Origin.KVCTL;
        }
        return new FormulaEscapes(text, origin, remarks);
    }

    private Entries withoutHeader(String first, char separator) throws IOException {
        SourceReader.Place start = text.place();
        List<String> cells = names(first, separator);
        while (cells.size() > 2 && cells.get(cells.size() - 1).isEmpty()) {
            cells.remove(cells.size() - 1);
        }
        if (cells.size() == 4 && cells.get(3).startsWith(Entry.TTL_CELL)) {
            cells.remove(3);
        }
        if (choice.isOpen() && (cells.contains(KEY) || cells.contains(VALUE))) {
            throw text.missing(
                    start,
                    text.restAhead(),
                    "Is this a header? It has no column '" + (cells.contains(KEY) ? VALUE : KEY) + "'.",
                    "name the two columns key and value; --format csv reads the line as data");
        }
        boolean isVersioned =
                !choice.isOpen() && cells.size() == 3 && cells.get(1).matches("[0-9]+");
        if (cells.size() > 2 && !isVersioned) {
            // A Markdown row starts with a vertical bar, which yields an empty first cell.
            boolean isFramed = cells.get(0).isEmpty();
            throw text.error(
                    start,
                    "The line has " + (cells.size() - (isFramed ? 1 : 0)) + " cells. Which ones are the key and its "
                            + "value?",
                    isFramed
                            ? "name the columns in the first line: | key | value |"
                            : "name the columns in a line above it: key" + separator + "value" + separator + "other");
        }
        if (choice.isOpen()) {
            remarks.add("There is no header, so the first line was read as data.");
        }
        var style = new CsvEntryReader.Style(
                separator, choice.is("tsv"), isPadded(first, separator), false, !choice.isOpen());
        return new CsvEntryReader(
                text,
                style,
                new CsvEntryReader.Columns(0, isVersioned ? 2 : 1, -1, isVersioned ? 3 : 2),
                formulaEscapes(separator, isVersioned, false));
    }

    /**
     * Returns whether the first line has spaces around its cells, as in a hand-written {@code key, value}, and adds a
     * warning if so. In a generated file, a space after a separator is part of the data.
     */
    private boolean isPadded(String first, char separator) {
        boolean isPadded = choice.format() == null
                && separator != '\t'
                && separator != ' '
                && split(first, separator).stream().anyMatch(cell -> !cell.equals(cell.strip()));
        if (isPadded) {
            remarks.add("Blanks around cells were removed, as the first line suggests.");
        }
        return isPadded;
    }

    /**
     * Returns the candidate separator that occurs in the line. A tab takes precedence, and the line is rejected if it
     * has no separator or is ambiguous.
     */
    private char separator(String line, String separators) {
        StringBuilder found = new StringBuilder();
        for (char each : separators.toCharArray()) {
            if (separates(line, each)) {
                found.append(each);
            }
        }
        if (found.indexOf("\t") >= 0) {
            return '\t';
        }
        if (found.length() > 1 && found.indexOf("|") >= 0) {
            found.deleteCharAt(found.indexOf("|"));
        }
        if (found.length() == 1) {
            return found.charAt(0);
        }
        if (found.isEmpty() && separators.indexOf(' ') >= 0 && separates(blanks(line), ' ')) {
            return ' ';
        }
        if (found.isEmpty()) {
            throw text.missing(
                    text.place(),
                    line,
                    "Nothing separates the key from its value here.",
                    "use a blank, a comma, a semicolon or a tab; --separator = names another character");
        }
        List<String> names = new ArrayList<>();
        found.chars().forEach(c -> names.add(SourceReader.shown(c)));
        throw text.error(
                text.place(),
                "Where does the key end: at " + String.join(" or ", names) + "?",
                (found.indexOf(" ") < 0 ? "" : "--format lines: at the first blank; ") + "--separator '"
                        + found.charAt(0) + "': " + found.charAt(0));
    }

    /**
     * Returns whether the separator occurs in the line outside quotes. Spaces next to another separator count as
     * padding and are ignored.
     */
    private static boolean separates(String line, char separator) {
        String plain = line.strip().replaceAll("\"[^\"]*\"", "x");
        return (separator == ' ' ? plain.replaceAll(" *[,;|] *", ",") : plain).indexOf(separator) >= 0;
    }

    /**
     * Splits a line into cells and normalizes them for comparison with column names: unquoted, trimmed and in lower
     * case.
     */
    static List<String> names(String line, char separator) {
        List<String> names = new ArrayList<>();
        for (String cell : split(line, separator)) {
            String plain = cell.strip();
            boolean isQuoted = plain.length() > 1 && plain.startsWith("\"") && plain.endsWith("\"");
            names.add((isQuoted ? plain.substring(1, plain.length() - 1) : plain)
                    .strip()
                    .toLowerCase(Locale.ROOT));
        }
        return names;
    }

    /** Splits a line at the separators that are outside double quotes. */
    private static List<String> split(String line, char separator) {
        List<String> cells = new ArrayList<>();
        boolean isQuoted = false;
        int start = 0;
        for (int i = 0; i < line.length(); i++) {
            isQuoted ^= line.charAt(i) == '"';
            if (line.charAt(i) == separator && !isQuoted) {
                cells.add(line.substring(start, i));
                start = i + 1;
            }
        }
        cells.add(line.substring(start));
        return cells;
    }
}
