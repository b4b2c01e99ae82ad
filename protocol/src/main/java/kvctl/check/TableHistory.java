package kvctl.check;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.text.Confusables;

/**
 * Reads histories with one event per line, as in Jepsen's {@code history.txt} and its log. By default the columns are
 * process, type, operation, value and an optional error, separated by tabs. A header line can name other columns.
 * Tables without tabs may use commas, semicolons or spaces. Values are written in EDN or as plain text.
 */
final class TableHistory {
    private static final int LINE_CHARS_MAX = 10_000_000;
    private static final int CELLS_MIN = 3;
    private static final String LOOKS_SPLIT = "[\\h\uff0c\uff1b]+";
    private static final List<String> COLUMNS = List.of("process", "type", "f", "value", "error");
    private static final List<String> WITH_KEY = List.of("process", "type", "f", "key", "value");
    static final String NAME_THEM = " name them in the first line, 'process type f key value' or the like";

    /** The columns that may contain spaces when they are the last column of a space-separated table. */
    private static final Set<String> OPEN = Set.of("value", "error");

    /** The columns that can affect the verdict. */
    private static final Set<String> COUNTED =
            Set.of("process", "type", "f", "key", "value", "time", "version", "expected-version");

    private static final String LOGGER = "jepsen.util";

    /**
     * Matches the prefix of an event in a Jepsen log. Also accepts the typographic spaces and dashes that other
     * programs substitute, because the line would otherwise be ignored.
     */
    private static final Pattern LOGGED =
            Pattern.compile("\\bjepsen\\.util(?:[\\s\\h]*[-:\u2013\u2014][\\s\\h]*|[\\s\\h]+(?=[0-9:]))");

    private List<String> columns;
    private boolean named;
    private char separator;

    private TableHistory() {}

    record Row(String text, int line, int column, int source) {
        /** Returns whether the row contains only printable ASCII characters and tabs. */
        boolean isPlain() {
            for (int i = 0; i < text.length(); i++) {
                char c = text.charAt(i);
                if (c > '~' || c < ' ' && c != '\t') {
                    return false;
                }
            }
            return true;
        }
    }

    static HistoryFormat.Reading read(List<SourceReader> texts) throws IOException {
        List<Row> rows = new ArrayList<>();
        List<Row> logged = new ArrayList<>();
        for (SourceReader text : texts) {
            while (text.peek() != SourceReader.END) {
                int line = text.line();
                int column = text.column();
                String row = text.line(LINE_CHARS_MAX);
                Matcher log = row.contains(LOGGER) ? LOGGED.matcher(row) : null;
                if (log != null && log.find()) {
                    logged.add(new Row(row.substring(log.end()), line, column + log.end(), text.source()));
                } else if (!row.isBlank() && !row.startsWith("#") && !row.startsWith("```")) {
                    rows.add(new Row(row, line, column, text.source()));
                }
            }
        }
        TableHistory table = new TableHistory();
        return EventHistory.of(logged.isEmpty() ? table.events(rows, false) : table.events(logged, true));
    }

    /**
     * Converts table rows to events.
     *
     * @param isLog whether the rows come from a Jepsen log, where values are in EDN and may be followed by an error
     */
    private List<Event> events(List<Row> rows, boolean isLog) throws IOException {
        int first = 0;
        while (first < rows.size() && !begins(rows.get(first))) {
            first++; // Skip title lines before the table.
        }
        if (columns == null && !rows.isEmpty()) {
            throw new HistoryFormatException(
                            rows.get(0).line,
                            rows.get(0).column,
                            "an event must be a map, such as {:type :invoke, " + "...}")
                    .in(rows.get(0).source);
        }
        List<Row> left = rows.subList(named ? first + 1 : first, rows.size());
        if (separator == ' ' && !named && !isLog) {
            columns = KeyColumn.isIn(left) ? WITH_KEY : COLUMNS.subList(0, COLUMNS.size() - 1);
        }
        List<Event> events = new ArrayList<>(left.size());
        for (Row row : left) {
            Event event = event(row);
            if (named && !EventHistory.TYPES.contains(event.word("type")) && areNamed(names(row))) {
                columns = names(row); // Another header line marks the start of a concatenated file.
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
    private boolean begins(Row row) throws HistoryFormatException {
        separator = ' ';
        // In a space-separated row, a value may contain commas.
        boolean isSpaced = hasType(TableTokenizer.of(row.text, separator));
        for (char candidate : new char[] {';', ',', '\t'}) {
            List<String> cells = TableTokenizer.of(row.text, candidate);
            separator = cells.size() >= CELLS_MIN && (!isSpaced || hasType(cells)) ? candidate : separator;
        }
        List<String> names = names(row);
        named = areNamed(names);
        boolean isSplit = named || names.size() < CELLS_MIN && row.text.split(LOOKS_SPLIT).length >= CELLS_MIN;
        int odd = isSplit ? Confusables.indexIn(row.text) : -1;
        if (odd >= 0) {
            throw new HistoryFormatException(row.line, row.column + odd, Confusables.advice(row.text.charAt(odd)))
                    .in(row.source);
        }
        if (names.size() >= CELLS_MIN) {
            columns = named ? names : COLUMNS;
        }
        return columns != null;
    }

    private List<String> names(Row row) {
        return TableTokenizer.of(row.text, separator).stream()
                .map(cell -> Event.name(TableTokenizer.unquoted(cell)))
                .toList();
    }

    private static boolean areNamed(List<String> names) {
        return names.contains("process") && names.contains("type");
    }

    private static boolean hasType(List<String> cells) {
        return cells.size() >= CELLS_MIN
                && EventHistory.TYPES.contains(Event.plain(TableTokenizer.unquoted(cells.get(1))));
    }

    private Event event(Row row) throws IOException {
        List<String> cells = TableTokenizer.of(row.text, separator);
        if (separator == ' ' && OPEN.contains(columns.get(columns.size() - 1))) {
            cells = TableTokenizer.atMost(columns.size(), row.text, cells);
        }
        if (!row.isPlain()) {
            refuseOdd(row, cells);
        }
        cells = TableTokenizer.unquotedIfAll(cells);
        int known = Math.min(cells.size(), columns.size());
        List<Object> values = new ArrayList<>(known);
        for (String cell : cells.subList(0, known)) {
            values.add(TableTokenizer.value(cell));
        }
        Event event = new Event(columns, values, row.line, row.column, row.source);
        boolean called = event.word("type").equals("invoke");
        boolean tooMany = cells.size() > known
                && !String.join("", cells.subList(known, cells.size())).isEmpty();
        if (tooMany || called && !named && event.get("error") != null) {
            throw event.error("there are more columns than process, type, operation and value:" + NAME_THEM);
        }
        return event;
    }

    /**
     * Rejects invisible and look-alike characters outside quotes. An editor may have inserted them, and they would
     * affect the verdict.
     */
    private void refuseOdd(Row row, List<String> cells) throws HistoryFormatException {
        int from = 0;
        for (int i = 0; i < Math.min(cells.size(), columns.size()); i++) {
            String cell = cells.get(i);
            from = row.text.indexOf(cell, from);
            int odd = COUNTED.contains(columns.get(i)) ? TableTokenizer.oddOutsideOfQuotes(cell) : -1;
            if (odd >= 0) {
                throw SourceReader.odd(row.line, row.column + from + odd, cell.charAt(odd))
                        .in(row.source);
            }
            from += cell.length();
        }
    }
}
