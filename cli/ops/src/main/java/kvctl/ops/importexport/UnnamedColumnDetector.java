package kvctl.ops.importexport;

import static kvctl.ops.importexport.FormatDetector.KEY_COLUMN;
import static kvctl.ops.importexport.FormatDetector.VALUE_COLUMN;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import kvctl.ops.importexport.CsvEntryReader.ColumnLayout;
import kvctl.ops.output.RowWriter;
import kvctl.text.UserException;

/**
 * Determines the columns of a table that has no header, or a header that does not name the columns {@code key} and
 * {@code value}. It inspects only the rows that have already arrived, so that it does not wait for a pipe.
 */
final class UnnamedColumnDetector {
    private static final int MAX_SAMPLE_ROWS = 100;
    private static final ColumnLayout KEY_VALUE = new ColumnLayout(0, 1, -1, -1, 2, List.of());
    private static final ColumnLayout VALUE_KEY = new ColumnLayout(1, 0, -1, -1, 2, List.of());
    private static final ColumnLayout KEY_VERSION_VALUE = new ColumnLayout(0, 2, -1, -1, 3, List.of());

    private final ImportLexer text;
    private final FormatDetector.FormatOptions options;
    private final char separator;

    /** The cells of the first rows, up to the first row that continues in another line. */
    private final List<List<String>> rows = new ArrayList<>();

    UnnamedColumnDetector(ImportLexer text, FormatDetector.FormatOptions options, char separator) throws IOException {
        this.text = text;
        this.options = options;
        this.separator = separator;
        List<String> lines = text.peekLines(line -> false);
        for (String line : lines.subList(0, Math.min(lines.size(), MAX_SAMPLE_ROWS))) {
            // Quotes are ordinary characters in the TSV that kvctl writes.
            String row = FormatDetector.normalizeSpaces(options.isFormatNamed("tsv") ? line.replace('"', '\'') : line);
            if (!row.isEmpty() || rows.isEmpty()) {
                rows.add(FormatDetector.parseCells(row, separator));
            }
            if (row.chars().filter(c -> c == '"').count() % 2 != 0) {
                break;
            }
        }
    }

    /**
     * Returns the layout of the columns, and advances the input to the first row of data.
     *
     * @throws UserException if the options do not decide between several plausible readings of the table
     */
    ColumnLayout detectLayout(Set<String> warnings) throws IOException {
        int likelyHeader = indexOfLikelyHeader();
        int firstRow = options.isHeaderConfirmed() ? Math.max(0, likelyHeader) : 0;
        List<String> cells = trimRow(rows.get(firstRow)).stream()
                .map(cell -> cell.toLowerCase(Locale.ROOT))
                .toList();
        if (options.isHeaderUndecided()) {
            rejectLikelyHeader(cells, likelyHeader);
        }
        if (!options.isHeaderConfirmed() && hasVersionColumn()) {
            return KEY_VERSION_VALUE;
        }
        if (cells.size() > 2) {
            throw tooManyCellsError(cells);
        }
        if (options.isHeaderConfirmed()) {
            for (int i = 0; i <= firstRow; i++) {
                text.readRestOfLine();
                text.skipEmptyLinesAndCodeFences();
            }
            return cells.indexOf(KEY_COLUMN) == 1 || cells.indexOf(VALUE_COLUMN) == 0 ? VALUE_KEY : KEY_VALUE;
        }
        if (options.isAutoDetect() && options.isHeaderUndecided()) {
            warnings.add("The first line was read as data. If it is a header, add --header yes.");
        }
        return KEY_VALUE;
    }

    /** Returns the index of the first row with several cells if it is probably a header, and otherwise -1. */
    private int indexOfLikelyHeader() {
        List<List<String>> belowTitles = rows.stream()
                .dropWhile(row -> TitleRowSkipper.countNonEmptyCells(row) < 2)
                .map(UnnamedColumnDetector::trimRow)
                .toList();
        return !belowTitles.isEmpty() && HeaderDetector.isLikelyHeader(belowTitles)
                ? rows.size() - belowTitles.size()
                : -1;
    }

    /** Returns a row without the empty cells after its second one, and without the expiry cells of an export. */
    private static List<String> trimRow(List<String> row) {
        int size = row.size();
        while (size > 2 && row.get(size - 1).isEmpty()) {
            size--;
        }
        return row.subList(0, size >= 4 && row.get(3).startsWith(RowWriter.TTL_CELL_PREFIX) ? 3 : size);
    }

    private void rejectLikelyHeader(List<String> firstCells, int likelyHeader) throws IOException {
        if (options.isAutoDetect() && (firstCells.contains(KEY_COLUMN) || firstCells.contains(VALUE_COLUMN))) {
            String missing = firstCells.contains(KEY_COLUMN) ? VALUE_COLUMN : KEY_COLUMN;
            throw text.missingSeparatorError(
                    text.position(),
                    text.peekRestOfLine(),
                    "Is this a header? It has no column '" + missing + "'.",
                    firstCells.size() == 2 ? HeaderDetector.OPTION_HINT : "name two of the columns key and value");
        }
        // Lines such as NAME=value have no header.
        if (likelyHeader >= 0 && separator != '=') {
            String question = likelyHeader == 0 ? "Is this a header?" : "Is this a title, with a header below it?";
            throw text.syntaxError(text.position(), question, HeaderDetector.OPTION_HINT);
        }
    }

    /**
     * Returns whether the table is an export without its header, whose columns are the key, the version and the value.
     *
     * @throws UserException if the rows may also be keys and numbers that are followed by an empty column
     */
    private boolean hasVersionColumn() {
        List<String> first = trimRow(rows.get(0));
        if (first.size() != 2) {
            return !options.isAutoDetect() && first.size() == 3 && isVersionedRow(first);
        }
        // A row with one cell may be the start of a key that continues after the sample.
        boolean isExport = (separator == ',' || separator == '\t')
                && rows.get(0).size() == 3
                && rows.stream().allMatch(row -> row.size() == 1 || isVersionedRow(row));
        if (isExport && options.format() == null) {
            throw text.syntaxError(
                    text.position(),
                    "Are the numbers values, or the versions of empty values?",
                    "if versions, add --format " + (separator == ',' ? "csv" : "tsv")
                            + "; if values, add a first line: key" + separator + "value");
        }
        return isExport;
    }

    private static boolean isVersionedRow(List<String> row) {
        return row.size() >= 3 && row.get(1).matches("[0-9]+");
    }

    private UserException tooManyCellsError(List<String> cells) {
        // A Markdown row starts with a vertical bar, which yields an empty first cell.
        boolean hasLeadingBar = cells.get(0).isEmpty();
        return text.syntaxError(
                text.position(),
                "The line has " + (cells.size() - (hasLeadingBar ? 1 : 0))
                        + " cells. Which ones are the key and its value?",
                "name the columns in the first line: "
                        + (hasLeadingBar ? "| key | value |" : "key" + separator + "value" + separator + "other"));
    }
}
