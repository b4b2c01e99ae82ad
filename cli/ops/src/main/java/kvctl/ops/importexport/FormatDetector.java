package kvctl.ops.importexport;

import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.IntStream;
import kvctl.ops.importexport.CsvEntryReader.Base64Cells;
import kvctl.text.SourceReader;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Determines the format of an import file and creates the matching {@link EntryReader}. Command-line options take
 * precedence; without them, the format is inferred from the file name and the first lines.
 */
public final class FormatDetector {
    /** The valid values of {@code --format}. */
    public static final List<String> FORMATS = List.of("lines", "csv", "tsv", "json", "env", "properties");

    static final String KEY_COLUMN = "key";
    static final String VALUE_COLUMN = "value";
    private static final String VERSION_COLUMN = "version";
    private static final List<String> EXPORT_COLUMNS = List.of(KEY_COLUMN, VERSION_COLUMN, VALUE_COLUMN);
    private static final String CSV_SEPARATORS = ",;|";

    private final ImportLexer text;
    private final FormatOptions options;
    private final Set<String> warnings;

    /**
     * The user's input that affects how a file is read: the options and the file name.
     *
     * @param format one of {@link #FORMATS}, or null if the option was not given
     * @param separator the cell separator, or null if the option was not given
     * @param hasHeader whether the first row is a header, or null if the option was not given
     * @param file the file name, whose extension may suggest a format
     */
    public record FormatOptions(
            @Nullable String format,
            @Nullable Character separator,
            @Nullable Boolean hasHeader,
            String file,
            ImportOverrides overrides) {
        /**
         * Validates and normalizes the values of {@code --format} and {@code --separator}.
         *
         * @throws UserException if the format or the separator is invalid, or if they cannot be combined
         */
        public static FormatOptions parse(@Nullable String format, @Nullable String separator, String file) {
            String formatName = format == null ? null : format.toLowerCase(Locale.ROOT);
            formatName = "ndjson".equals(formatName) || "jsonl".equals(formatName) ? "json" : formatName;
            if (formatName != null && !FORMATS.contains(formatName)) {
                throw UserException.usage(
                        "'" + format + "' is not one of " + String.join(", ", FORMATS) + ".",
                        Suggestion.of("help import"));
            }
            if (separator == null) {
                return new FormatOptions(formatName, null, null, file, ImportOverrides.NONE);
            }
            String normalized = separator.equalsIgnoreCase("tab") || separator.equals("\\t") ? "\t" : separator;
            if (normalized.length() != 1 || "\"\r\n".contains(normalized)) {
                throw UserException.usage(
                        "A separator must be one character, not '" + separator + "'.",
                        "--separator ';' or --separator tab");
            }
            if (formatName != null && !formatName.equals("csv")) {
                throw UserException.usage(
                        "--separator works with tables that use quotes, not with --format " + formatName + ".", null);
            }
            return new FormatOptions(formatName, normalized.charAt(0), null, file, ImportOverrides.NONE);
        }

        /** Returns these options with the value of {@code --header}, which is null if the option was not given. */
        public FormatOptions withHeader(@Nullable String answer) {
            if (answer != null && !answer.matches("yes|no")) {
                throw UserException.usage("--header must be yes or no, not '" + answer + "'.", null);
            }
            return answer == null ? this : new FormatOptions(format, separator, answer.equals("yes"), file, overrides);
        }

        public FormatOptions withOverrides(ImportOverrides newOverrides) {
            return new FormatOptions(format, separator, hasHeader, file, newOverrides);
        }

        boolean isHeaderConfirmed() {
            return Boolean.TRUE.equals(hasHeader);
        }

        boolean isHeaderRuledOut() {
            return Boolean.FALSE.equals(hasHeader);
        }

        /** Returns whether no option says if there is a header. With {@code --format}, only key and value form one. */
        boolean isHeaderUndecided() {
            return hasHeader == null && format == null;
        }

        boolean isAutoDetect() {
            return format == null && separator == null;
        }

        boolean isFormatNamed(String formatName) {
            return formatName.equals(format);
        }

        /** Returns whether the file's name, in lower case and without its directory, matches a regular expression. */
        boolean fileNameMatches(String regex) {
            return new File(file).getName().toLowerCase(Locale.ROOT).matches(regex);
        }

        /** Returns whether the only option is {@code --separator =}, which is commonly given for configuration files. */
        boolean hasOnlyEqualsSeparatorOption() {
            return format == null && separator != null && separator == '=';
        }

        /** Returns whether the options or the file's name select the properties format. */
        public boolean isPropertiesFormat() {
            return isFormatNamed("properties")
                    || format == null
                            && (separator == null || separator == '=' || separator == ':')
                            && fileNameMatches(".*[.]properties");
        }

        /** Returns the characters that may be the cell separator, given the options and the file extension. */
        private String candidateSeparators() {
            String name = file.toLowerCase(Locale.ROOT);
            if (separator != null) {
                return separator.toString();
            } else if (isFormatNamed("tsv") || isAutoDetect() && (name.endsWith(".tsv") || name.endsWith(".tab"))) {
                return "\t";
            }
            return isFormatNamed("csv") ? CSV_SEPARATORS : "\t" + CSV_SEPARATORS + (name.endsWith(".csv") ? "" : " ");
        }
    }

    private FormatDetector(ImportLexer text, FormatOptions options, Set<String> warnings) {
        this.text = text;
        this.options = options;
        this.warnings = warnings;
    }

    /**
     * Detects the format of the input and returns a reader for its entries.
     *
     * @param warnings receives notes for the user about how the input is interpreted
     */
    static EntryReader openReader(ImportLexer text, FormatOptions options, Set<String> warnings) throws IOException {
        return new FormatDetector(text, options, warnings).selectReader();
    }

    private EntryReader selectReader() throws IOException {
        if (options.format() == null) {
            text.skipCodeFences();
        }
        text.skipEmptyLinesAndCodeFences();
        if (text.peek() == SourceReader.EOF) {
            return () -> null;
        }
        if (options.isFormatNamed("lines")) {
            return openLineReader();
        }
        EntryReader entries = options.isFormatNamed("json")
                        || options.isAutoDetect() && (hasJsonFileName() || JsonInput.looksLikeJson(text))
                ? new JsonEntryReader(text, options.overrides(), warnings)
                : ConfigFormatDetector.openReader(text, options);
        if (text.hasUndecodedBytes() && !(entries instanceof PropertiesEntryReader)) {
            throw text.syntaxError(
                    text.position(),
                    "The file is named .properties, but begins like JSON or a table.",
                    "name its format with --format");
        }
        if (entries != null && options.isHeaderConfirmed()) {
            throw UserException.usage(
                    "--header works only with tables and lines.", "if the file is a table, add --format csv");
        }
        return entries != null ? entries : openTableOrLineReader();
    }

    /** Returns whether the file's name says JSON, unless the file starts with the header of an exported table. */
    private boolean hasJsonFileName() throws IOException {
        return options.fileNameMatches(".*[.](json[lc5]?|ndjson)")
                && !ConfigFormatDetector.TABLE_HEADER
                        .matcher(text.peekRestOfLine())
                        .matches();
    }

    private EntryReader openLineReader() throws IOException {
        List<String> tokens =
                List.of(normalizeSpaces(text.peekRestOfLine()).strip().split(" +"));
        if (options.isHeaderConfirmed()) {
            text.readRestOfLine();
        } else if (options.isHeaderUndecided() && HeaderDetector.hasOnlyCommonNames(tokens)) {
            throw text.syntaxError(text.position(), "Is this a header?", HeaderDetector.OPTION_HINT);
        }
        return new LineEntryReader(text, !options.isAutoDetect(), warnings);
    }

    private EntryReader openTableOrLineReader() throws IOException {
        String separators = options.candidateSeparators();
        String first = normalizeSpaces(text.peekRestOfLine());
        if (first.length() == 5 && first.toLowerCase(Locale.ROOT).startsWith("sep=")) {
            // Spreadsheets may declare the separator in a first line such as {@code sep=;}.
            separators = options.separator() == null ? first.substring(4) : separators;
            text.readRestOfLine();
            text.skipEmptyLinesAndCodeFences();
            first = normalizeSpaces(text.peekRestOfLine());
        }
        if (options.format() == null && first.startsWith("+-") && CsvEntryReader.isBorderLine(first)) {
            text.readRestOfLine();
            text.skipEmptyLinesAndCodeFences();
        }
        if (!options.isHeaderRuledOut()) {
            TitleRowSkipper.skipToHeader(text, options, separators, warnings);
        }
        first = normalizeSpaces(text.peekRestOfLine());
        if (options.isAutoDetect()) {
            String[] tokens = (first.strip() + " ").split(" +", 2);
            LineEntryReader.rejectPromptOrListMarker(text, text.position(), tokens[0], tokens[1]);
        }
        for (char separator : separators.toCharArray()) {
            List<String> names = parseColumnNames(first, separator);
            if (isHeader(names) && !options.isHeaderRuledOut()) {
                return openTableWithHeader(first, separator, names);
            }
        }
        char separator =
                separators.length() == 1 ? separators.charAt(0) : detectSeparator(text.peekRestOfLine(), separators);
        EntryReader entries = separator == ' ' && options.isAutoDetect()
                ? openLineReader()
                : openTableWithUnnamedColumns(first, separator);
        if (options.hasOnlyEqualsSeparatorOption()) {
            return ConfigFormatDetector.withConfigSyntaxCheck(text, detectCellPadding(first, separator), entries);
        }
        return options.isAutoDetect() && !options.isHeaderRuledOut()
                ? TitleRowSkipper.withLateHeaderCheck(text, entries)
                : entries;
    }

    static boolean isHeader(List<String> names) {
        return names.contains(KEY_COLUMN) && names.contains(VALUE_COLUMN);
    }

    /** Returns the line with every Unicode space replaced by an ASCII space. Tabs are kept. */
    static String normalizeSpaces(String line) {
        StringBuilder plain = new StringBuilder(line);
        for (int i = 0; i < line.length(); i++) {
            if (line.charAt(i) != '\t' && ImportLexer.isSpace(line.charAt(i))) {
                plain.setCharAt(i, ' ');
            }
        }
        return plain.toString();
    }

    private EntryReader openTableWithHeader(String first, char separator, List<String> names) throws IOException {
        SourceReader.Position start = text.position();
        for (String name : List.of(KEY_COLUMN, VALUE_COLUMN, ImportEntry.TTL_FIELD, ImportEntry.EXPIRES_AT_FIELD)) {
            if (names.indexOf(name) != names.lastIndexOf(name)) {
                throw text.syntaxError(start, "The header has two columns '" + name + "'.", null);
            }
        }
        text.readRestOfLine();
        // CRLF suggests that a spreadsheet saved the TSV file again, and spreadsheets add quotes to text.
        boolean isResaved = separator == '\t' && text.peek() == '\r';
        if (separator == ' ' && options.isAutoDetect()) {
            if (!first.strip().toLowerCase(Locale.ROOT).matches("key +value")) {
                throw text.syntaxError(
                        start,
                        "Are these column names? With only spaces between them, it is unclear where each"
                                + " one ends.",
                        Text.of(
                                Suggestion.of("export"),
                                " writes what import can read; --format lines reads this line as a key and its value"));
            }
            return new LineEntryReader(text, false, warnings);
        }
        text.skipEmptyLinesAndCodeFences();
        boolean hasBorders =
                separator == '|' && options.format() == null && CsvEntryReader.isBorderLine(text.peekRestOfLine());
        CsvEntryReader.ColumnLayout columns = createLayout(start, names);
        boolean hasVersions =
                names.contains(VERSION_COLUMN) && !options.overrides().isIgnored(VERSION_COLUMN);
        String exportHeader = "key" + separator + "version" + separator + "value";
        String ttlHeader = exportHeader + separator + ImportEntry.TTL_FIELD;
        boolean isExportHeader = List.of(exportHeader, ttlHeader, ttlHeader + separator + ImportEntry.EXPIRES_AT_FIELD)
                .contains(first);
        if (isExportHeader) {
            text.markAsExport();
        }
        boolean isExplicit = !options.isAutoDetect() || isExportHeader && !isResaved || first.indexOf('"') >= 0;
        var dialect = new CsvEntryReader.Dialect(
                separator,
                options.isFormatNamed("tsv") || options.isAutoDetect() && isExportHeader && separator == '\t',
                hasBorders || detectCellPadding(first, separator),
                hasBorders,
                isExplicit,
                chooseBase64Cells(
                        hasVersions, separator != '\t' && Collections.indexOfSubList(names, EXPORT_COLUMNS) == 0));
        return new CsvEntryReader(text, dialect, columns, createFormulaUnescaper(separator, hasVersions));
    }

    /**
     * Returns the layout of a table with a header. Fails if a named column would be lost. A column without a name is
     * often only the result of a trailing separator, so it is refused at its first cell that is not empty.
     */
    private CsvEntryReader.ColumnLayout createLayout(SourceReader.Position start, List<String> names) {
        List<String> unknown = names.stream()
                .filter(name -> !name.isEmpty() && !EXPORT_COLUMNS.contains(name))
                .filter(name -> !name.equals(ImportEntry.TTL_FIELD) && !name.equals(ImportEntry.EXPIRES_AT_FIELD))
                .toList();
        options.overrides().requireIgnored(text, start, "column", unknown);
        List<Integer> unnamed = IntStream.range(0, names.size())
                .filter(i -> names.get(i).isEmpty() && !options.overrides().isIgnored(""))
                .boxed()
                .toList();
        return new CsvEntryReader.ColumnLayout(
                names.indexOf(KEY_COLUMN),
                names.indexOf(VALUE_COLUMN),
                names.indexOf(ImportEntry.TTL_FIELD),
                names.indexOf(ImportEntry.EXPIRES_AT_FIELD),
                names.size(),
                unnamed);
    }

    /**
     * Decides what the prefix {@code base64:} means. Only kvctl's own CSV uses it for binary data.
     *
     * @param hasExportColumns whether the table is CSV whose header begins with the columns of an export
     */
    private Base64Cells chooseBase64Cells(boolean hasVersions, boolean hasExportColumns) {
        if (hasVersions && hasExportColumns || options.isFormatNamed("csv") && options.separator() == null) {
            return Base64Cells.ENCODED;
        }
        return hasVersions ? Base64Cells.AMBIGUOUS : Base64Cells.TEXT;
    }

    /**
     * Decides whether leading apostrophes in cells are escapes that stop a spreadsheet from evaluating a formula. The
     * decision relies on the CSV that kvctl exports always having a version column and commas.
     */
    private FormulaUnescaper createFormulaUnescaper(char separator, boolean hasVersions) {
        FormulaUnescaper.CsvProducer origin;
        if (!hasVersions || separator != ',' && separator != ';') {
            origin = FormulaUnescaper.CsvProducer.FOREIGN;
        } else if (separator == ';' || options.separator() != null) {
            origin = FormulaUnescaper.CsvProducer.SPREADSHEET;
        } else {
            origin = options.isAutoDetect() ? FormulaUnescaper.CsvProducer.UNKNOWN : FormulaUnescaper.CsvProducer.KVCTL;
        }
        return new FormulaUnescaper(text, origin);
    }

    /** Opens a table that has no header, or a header that does not name the columns key and value. */
    private EntryReader openTableWithUnnamedColumns(String first, char separator) throws IOException {
        CsvEntryReader.ColumnLayout columns =
                new UnnamedColumnDetector(text, options, separator).detectLayout(warnings);
        boolean isPadded = detectCellPadding(first, separator);
        if (isPadded && !options.isHeaderConfirmed() && CSV_SEPARATORS.indexOf(separator) >= 0) {
            throw text.syntaxError(
                    text.position(),
                    "Are the spaces around the cells part of the text?",
                    "if so, add --format csv --separator '" + separator
                            + "'; if not, add a first line with a space: key" + separator + " value");
        }
        boolean hasVersions = columns.count() == EXPORT_COLUMNS.size();
        if (hasVersions) {
            text.markAsExport();
        }
        var dialect = new CsvEntryReader.Dialect(
                separator,
                options.isFormatNamed("tsv"),
                isPadded,
                false,
                !options.isAutoDetect(),
                chooseBase64Cells(hasVersions, false));
        return new CsvEntryReader(text, dialect, columns, createFormulaUnescaper(separator, hasVersions));
    }

    /**
     * Returns whether the first line has spaces around its cells, as in a hand-written {@code key, value}, and adds a
     * warning if so. In a generated file, a space after a separator is part of the data.
     */
    private boolean detectCellPadding(String first, char separator) {
        boolean isPadded = options.format() == null
                && separator != '\t'
                && separator != ' '
                && splitCells(first, separator).stream().anyMatch(cell -> !cell.equals(cell.strip()));
        if (isPadded) {
            warnings.add("Spaces around cells were removed, as the first line suggests.");
        }
        return isPadded;
    }

    /**
     * Returns the candidate separator that occurs in the line. A tab takes precedence, and the line is rejected if it
     * has no separator or is ambiguous.
     */
    private char detectSeparator(String line, String separators) {
        StringBuilder found = new StringBuilder();
        for (char each : separators.toCharArray()) {
            if (containsSeparator(line, each)) {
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
        if (found.isEmpty() && separators.indexOf(' ') >= 0 && containsSeparator(normalizeSpaces(line), ' ')) {
            return ' ';
        }
        if (found.isEmpty()) {
            throw text.missingSeparatorError(
                    text.position(),
                    line,
                    "Nothing separates the key from its value here.",
                    "use a space, a comma, a semicolon or a tab; --separator = selects another character");
        }
        List<String> names = new ArrayList<>();
        found.chars().forEach(c -> names.add(ImportLexer.describeChar(c)));
        throw text.syntaxError(
                text.position(),
                "Where does the key end: at " + String.join(" or ", names) + "?",
                (found.indexOf(" ") < 0 ? "" : "--format lines: at the first space; ") + "--separator '"
                        + found.charAt(0) + "': " + found.charAt(0));
    }

    /**
     * Returns whether the separator occurs in the line outside quotes. Spaces next to another separator count as
     * padding and are ignored.
     */
    private static boolean containsSeparator(String line, char separator) {
        String plain = line.strip().replaceAll("\"[^\"]*\"", "x");
        return (separator == ' ' ? plain.replaceAll(" *[,;|] *", ",") : plain).indexOf(separator) >= 0;
    }

    /**
     * Splits a line into cells and normalizes them for comparison with column names: unquoted, trimmed and in lower
     * case.
     */
    static List<String> parseColumnNames(String line, char separator) {
        return parseCells(line, separator).stream()
                .map(cell -> cell.toLowerCase(Locale.ROOT))
                .toList();
    }

    /** Splits a line into cells without their quotes and surrounding spaces. */
    static List<String> parseCells(String line, char separator) {
        List<String> cells = new ArrayList<>();
        for (String cell : splitCells(line, separator)) {
            String plain = cell.strip();
            boolean isQuoted = plain.length() > 1 && plain.startsWith("\"") && plain.endsWith("\"");
            cells.add((isQuoted ? plain.substring(1, plain.length() - 1) : plain).strip());
        }
        return cells;
    }

    /** Splits a line at the separators that are outside double quotes. */
    private static List<String> splitCells(String line, char separator) {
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
