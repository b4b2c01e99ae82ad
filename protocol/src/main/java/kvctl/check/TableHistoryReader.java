package kvctl.check;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.text.Confusables;
import kvctl.text.SourceReader;
import org.jspecify.annotations.Nullable;

/**
 * Reads histories with one event per line, as in Jepsen's {@code history.txt} and its log. By default the columns are
 * process, type, operation, value and an optional error, separated by tabs. A header line can name other columns.
 * Tables without tabs may use commas, semicolons or spaces. Values are written in EDN or as plain text.
 */
final class TableHistoryReader {
    private static final int MAX_LINE_CHARS = 10_000_000;
    private static final int MIN_CELLS = 3;
    private static final String APPARENT_SEPARATORS = "[\\h\uff0c\uff1b]+";
    private static final List<String> DEFAULT_COLUMNS = List.of("process", "type", "f", "value", "error");
    private static final List<String> COLUMNS_WITH_KEY = List.of("process", "type", "f", "key", "value");
    static final String HEADER_HINT = " name them in a header line, such as 'process type f key value'";

    /** The columns whose cells may contain spaces when they are the last column of a space-separated history table. */
    private static final Set<String> FREE_TEXT_COLUMNS = Set.of("value", "error");

    /** The columns of a history table that can affect the result of the linearizability check. */
    private static final Set<String> SIGNIFICANT_COLUMNS =
            Set.of("process", "type", "f", "key", "value", "time", "version", "expected-version");

    private static final String JEPSEN_LOGGER_NAME = "jepsen.util";

    /**
     * Matches the prefix of an event in a Jepsen log. Also accepts the typographic spaces and dashes that other
     * programs substitute, because the line would otherwise be ignored.
     */
    private static final Pattern JEPSEN_LOG_PREFIX =
            Pattern.compile("\\bjepsen\\.util(?:[\\s\\h]*[-:\u2013\u2014][\\s\\h]*|[\\s\\h]+(?=[0-9:]))");

    private @Nullable List<String> columns;
    private boolean hasHeader;
    private char separator;

    private TableHistoryReader() {}

    record Row(String text, int line, int column, int source) {
        /** Returns whether the row contains only printable ASCII characters and tabs. */
        boolean isPrintableAscii() {
            for (int i = 0; i < text.length(); i++) {
                char c = text.charAt(i);
                if (c > '~' || c < ' ' && c != '\t') {
                    return false;
                }
            }
            return true;
        }
    }

    static HistoryFormat.Reading read(List<HistoryLexer> sources) throws IOException {
        List<Row> rows = new ArrayList<>();
        List<Row> logRows = new ArrayList<>();
        for (HistoryLexer text : sources) {
            while (text.peek() != SourceReader.EOF) {
                int line = text.line();
                int column = text.column();
                String row = text.readLine(MAX_LINE_CHARS);
                Matcher log = row.contains(JEPSEN_LOGGER_NAME) ? JEPSEN_LOG_PREFIX.matcher(row) : null;
                if (log != null && log.find()) {
                    logRows.add(new Row(row.substring(log.end()), line, column + log.end(), text.fileIndex()));
                } else if (!row.isBlank() && !row.startsWith("#") && !row.startsWith("```")) {
                    rows.add(new Row(row, line, column, text.fileIndex()));
                }
            }
        }
        TableHistoryReader table = new TableHistoryReader();
        return EventHistoryBuilder.buildHistory(
                logRows.isEmpty() ? table.parseEvents(rows, false) : table.parseEvents(logRows, true));
    }

    /**
     * Converts table rows to events.
     *
     * @param isLog whether the rows come from a Jepsen log, where values are in EDN and may be followed by an error
     */
    private List<HistoryEvent> parseEvents(List<Row> rows, boolean isLog) throws IOException {
        int first = 0;
        while (first < rows.size() && !detectLayout(rows.get(first))) {
            first++; // Skip title lines before the table.
        }
        if (columns == null && !rows.isEmpty()) {
            throw new HistoryFormatException(
                            rows.get(0).line,
                            rows.get(0).column,
                            "an event must be a map, such as {:type :invoke, " + "...}")
                    .attachFileIndex(rows.get(0).source);
        }
        List<Row> dataRows = rows.subList(hasHeader ? first + 1 : first, rows.size());
        if (separator == ' ' && !hasHeader && !isLog) {
            columns = KeyColumnDetector.hasKeyColumn(dataRows)
                    ? COLUMNS_WITH_KEY
                    : DEFAULT_COLUMNS.subList(0, DEFAULT_COLUMNS.size() - 1);
        }
        List<HistoryEvent> events = new ArrayList<>(dataRows.size());
        for (Row row : dataRows) {
            HistoryEvent event = parseEvent(row);
            if (hasHeader
                    && !EventHistoryBuilder.EVENT_TYPES.contains(event.requireKeyword("type"))
                    && isHeader(parseColumnNames(row))) {
                columns = parseColumnNames(row); // Another header line marks the start of a concatenated file.
            } else {
                events.add(event);
            }
        }
        return events;
    }

    /**
     * Detects the separator and the columns from a row. Returns false if the row has too few cells to be the first row
     * of the table.
     */
    private boolean detectLayout(Row row) throws HistoryFormatException {
        separator = ' ';
        // In a space-separated row, a value may contain commas.
        boolean isSpaced = hasEventTypeCell(TableTokenizer.split(row.text, separator));
        for (char candidate : new char[] {';', ',', '\t'}) {
            List<String> cells = TableTokenizer.split(row.text, candidate);
            separator = cells.size() >= MIN_CELLS && (!isSpaced || hasEventTypeCell(cells)) ? candidate : separator;
        }
        List<String> names = parseColumnNames(row);
        hasHeader = isHeader(names);
        boolean looksLikeTableRow =
                hasHeader || names.size() < MIN_CELLS && row.text.split(APPARENT_SEPARATORS).length >= MIN_CELLS;
        int confusableIndex = looksLikeTableRow ? Confusables.indexOfConfusable(row.text) : -1;
        if (confusableIndex >= 0) {
            throw new HistoryFormatException(
                            row.line,
                            row.column + confusableIndex,
                            Confusables.formatCorrectionHint(row.text.charAt(confusableIndex)))
                    .attachFileIndex(row.source);
        }
        if (names.size() >= MIN_CELLS) {
            columns = hasHeader ? names : DEFAULT_COLUMNS;
        }
        return columns != null;
    }

    private List<String> parseColumnNames(Row row) {
        return TableTokenizer.split(row.text, separator).stream()
                .map(cell -> HistoryEvent.normalizeFieldName(TableTokenizer.unquote(cell)))
                .toList();
    }

    private static boolean isHeader(List<String> names) {
        return names.contains("process") && names.contains("type");
    }

    private static boolean hasEventTypeCell(List<String> cells) {
        return cells.size() >= MIN_CELLS
                && EventHistoryBuilder.EVENT_TYPES.contains(
                        HistoryEvent.normalizeKeyword(TableTokenizer.unquote(cells.get(1))));
    }

    private HistoryEvent parseEvent(Row row) throws IOException {
        List<String> cells = TableTokenizer.split(row.text, separator);
        if (separator == ' ' && FREE_TEXT_COLUMNS.contains(columns.getLast())) {
            cells = TableTokenizer.mergeExcessCellsIntoLast(columns.size(), row.text, cells);
        }
        if (!row.isPrintableAscii()) {
            rejectConfusableChars(row, cells);
        }
        cells = TableTokenizer.unquoteIfAllQuoted(cells);
        int cellCount = Math.min(cells.size(), columns.size());
        List<Object> values = new ArrayList<>(cellCount);
        for (String cell : cells.subList(0, cellCount)) {
            values.add(TableTokenizer.parseValue(cell));
        }
        HistoryEvent event = new HistoryEvent(columns, values, row.line, row.column, row.source);
        boolean isInvocation = event.requireKeyword("type").equals("invoke");
        boolean tooMany = cells.size() > cellCount
                && !String.join("", cells.subList(cellCount, cells.size())).isEmpty();
        if (tooMany || isInvocation && !hasHeader && event.getField("error") != null) {
            throw event.createFormatException(
                    "there are more columns than process, type, operation and value:" + HEADER_HINT);
        }
        return event;
    }

    /**
     * Rejects invisible and look-alike characters outside quotes. An editor may have inserted them, and they would
     * affect the verdict.
     */
    private void rejectConfusableChars(Row row, List<String> cells) throws HistoryFormatException {
        int from = 0;
        for (int i = 0; i < Math.min(cells.size(), columns.size()); i++) {
            String cell = cells.get(i);
            from = row.text.indexOf(cell, from);
            int confusableIndex =
                    SIGNIFICANT_COLUMNS.contains(columns.get(i)) ? TableTokenizer.indexOfUnquotedConfusable(cell) : -1;
            if (confusableIndex >= 0) {
                throw HistoryLexer.confusableCharError(
                                row.line, row.column + from + confusableIndex, cell.charAt(confusableIndex))
                        .attachFileIndex(row.source);
            }
            from += cell.length();
        }
    }
}
