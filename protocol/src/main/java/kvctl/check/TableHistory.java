package kvctl.check;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.text.Confusables;

/**
 * Histories with an event a line, as Jepsen's {@code history.txt} and its log have them: process, type, operation and value
 * with tabs between them, and behind them an error. A first line with the names of the columns may say otherwise. What
 * has no tab may have commas, semicolons or blanks. Values are written as in EDN, or just as they are.
 */
final class TableHistory {
    private static final int LINE_CHARS_MAX = 10_000_000;
    private static final int CELLS_MIN = 3;
    private static final String LOOKS_SPLIT = "[\\h\uff0c\uff1b]+";
    private static final List<String> COLUMNS = List.of("process", "type", "f", "value", "error");
    private static final List<String> WITH_KEY = List.of("process", "type", "f", "key", "value");
    static final String NAME_THEM = " name them in the first line, 'process type f key value' or the like";

    /** Columns that may have blanks in them. */
    private static final Set<String> OPEN = Set.of("value", "error");

    /** What a verdict stands on. */
    private static final Set<String> COUNTED =
            Set.of("process", "type", "f", "key", "value", "time", "version", "expected-version");

    private static final String LOGGER = "jepsen.util";

    /** Also with the blanks and dashes that other programs make of it: or the line would be passed over. */
    private static final Pattern LOGGED =
            Pattern.compile("\\bjepsen\\.util(?:[\\s\\h]*[-:\u2013\u2014][\\s\\h]*|[\\s\\h]+(?=[0-9:]))");

    private List<String> columns;
    private boolean named;
    private char separator;

    private TableHistory() {}

    record Row(String text, int line, int column, int source) {
        /** Nothing but what a keyboard has. */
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

    /** @param isLog it has values as EDN has them, and errors behind them */
    private List<Event> events(List<Row> rows, boolean isLog) throws IOException {
        int first = 0;
        while (first < rows.size() && !begins(rows.get(first))) {
            first++; // A title.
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
                columns = names(row); // Here begins the next file.
            } else {
                events.add(event);
            }
        }
        return events;
    }

    /** Looks how the first line is made that has enough cells. */
    private boolean begins(Row row) throws HistoryFormatException {
        separator = ' ';
        boolean isSpaced = hasType(TableTokenizer.of(row.text, separator)); // Then a value may have commas.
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

    /** Outside of quotes a program may have put such a character there, and the verdict would stand on it. */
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
