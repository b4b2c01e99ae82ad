package kvctl.check;

import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.List;
import kvctl.text.Confusables;
import kvctl.text.SourceReader;
import org.jspecify.annotations.Nullable;

/** Splits a row of a history table into cells and parses their values. Stateless. */
final class TableTokenizer {
    private TableTokenizer() {}

    /**
     * Splits a row into cells. A tab separator always splits; other separators are ignored inside strings, lists and
     * maps.
     */
    static List<String> split(String row, char separator) {
        return separator == '\t' ? splitOnTabs(row) : splitOutsideBrackets(row, separator);
    }

    private static List<String> splitOnTabs(String row) {
        List<String> cells = new ArrayList<>();
        int from = 0;
        for (int tab = row.indexOf('\t'); tab >= 0; tab = row.indexOf('\t', from)) {
            cells.add(row.substring(from, tab).strip());
            from = tab + 1;
        }
        cells.add(row.substring(from).strip());
        return cells;
    }

    private static List<String> splitOutsideBrackets(String row, char separator) {
        List<String> cells = new ArrayList<>();
        StringBuilder cell = new StringBuilder();
        boolean quoted = false;
        int depth = 0;
        for (int i = 0; i < row.length(); i++) {
            char c = row.charAt(i);
            boolean isSpace = separator == ' ' && Character.isWhitespace(c);
            if (!quoted && depth <= 0 && (c == separator || isSpace)) {
                if (!isSpace || !cell.isEmpty()) {
                    cells.add(cell.toString().strip());
                }
                cell.setLength(0);
                continue;
            }
            if (quoted && c == '\\' && i + 1 < row.length()) {
                cell.append(c);
                c = row.charAt(++i);
            } else if (c == '"') {
                quoted = !quoted;
            } else if (!quoted) {
                depth += "[{(".indexOf(c) >= 0 ? 1 : "]})".indexOf(c) >= 0 ? -1 : 0;
            }
            cell.append(c);
        }
        if (separator != ' ' || !cell.isEmpty()) { // Trailing spaces do not start another cell.
            cells.add(cell.toString().strip());
        }
        return cells;
    }

    /**
     * Limits a row to {@code count} cells. The last cell receives the rest of the row verbatim, including any
     * separators.
     */
    static List<String> mergeExcessCellsIntoLast(int count, String row, List<String> cells) {
        if (cells.size() <= count) {
            return cells;
        }
        List<String> limited = new ArrayList<>(cells.subList(0, count - 1));
        int from = 0;
        for (String cell : limited) {
            from = row.indexOf(cell, from) + cell.length();
        }
        limited.add(row.substring(from).strip());
        return limited;
    }

    /** Removes the quotes that spreadsheets put around a cell, and unescapes doubled quotes. */
    static String unquote(String cell) {
        boolean quoted = cell.length() > 1 && cell.startsWith("\"") && cell.endsWith("\"");
        return quoted ? cell.substring(1, cell.length() - 1).replace("\"\"", "\"") : cell;
    }

    /**
     * Removes the quotes from the cells if every cell of the row is quoted, because the quotes then do not distinguish
     * strings from other values.
     */
    static List<String> unquoteIfAllQuoted(List<String> cells) {
        for (String cell : cells) {
            if (!cell.startsWith("\"")) {
                return cells;
            }
        }
        return cells.stream().map(TableTokenizer::unquote).toList();
    }

    /** Returns whether a cell starts like an EDN list, vector, set or map. */
    static boolean isCollection(String cell) {
        return !cell.isEmpty() && "[({#".indexOf(cell.charAt(0)) >= 0;
    }

    /**
     * Returns whether a cell denotes the absence of a value: it is empty, {@code nil}, {@code null} or {@code none}.
     */
    static boolean isNullLiteral(String cell) {
        return cell.isEmpty() || cell.equals("nil") || cell.equalsIgnoreCase("null") || cell.equalsIgnoreCase("none");
    }

    /**
     * Parses a cell into a value as {@link EdnParser} represents it. A cell that is not a single EDN form is returned
     * as text.
     */
    static @Nullable Object parseValue(String cell) throws IOException {
        if (isNullLiteral(cell)) {
            return null;
        }
        if (isSimpleToken(cell)) {
            try {
                return EdnParser.parseAtom(cell);
            } catch (NumberFormatException e) {
                return cell;
            }
        }
        String unquoted = unquote(cell);
        boolean list = unquoted.startsWith("[") && unquoted.endsWith("]");
        String form = (list ? unquoted : cell).strip();
        try {
            HistoryLexer text = new HistoryLexer(new StringReader(form));
            Object value = new EdnParser(text).readForm();
            // Trailing input, such as a comma or semicolon, means that the whole cell is text.
            return text.peek() == SourceReader.EOF ? value : unquoted;
        } catch (HistoryFormatException e) {
            return unquoted; // The cell is not valid EDN, so treat it as text.
        }
    }

    /**
     * Returns whether a table cell is a single plain word or number. Most cells are, and they do not need the EDN
     * parser.
     */
    private static boolean isSimpleToken(String cell) {
        for (int i = 0; i < cell.length(); i++) {
            char c = cell.charAt(i);
            boolean simple = c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == ':';
            if (!simple && c != '-' && c != '_' && c != '.') {
                return false;
            }
        }
        return true;
    }

    /**
     * Returns the index of the first invisible or look-alike character in a cell, or -1 if there is none. Characters
     * inside quotes or within a word are treated as part of the value and are not reported.
     */
    static int indexOfUnquotedConfusable(String cell) {
        for (int i = 0; i < cell.length(); i++) {
            boolean opens = cell.charAt(i) == '"' && (i == 0 || !Character.isLetterOrDigit(cell.charAt(i - 1)));
            int end = opens ? findClosingQuote(cell, i) : -1;
            if (end >= 0) {
                i = end;
            } else if (Confusables.isConfusableAt(cell, i) && !isBetweenLetters(cell, i)) {
                return i;
            }
        }
        return -1;
    }

    /**
     * Returns whether a typographic character is visible and lies between two letters, like the apostrophe in O’Brien.
     */
    private static boolean isBetweenLetters(String cell, int index) {
        return index > 0
                && index + 1 < cell.length()
                && Character.isLetter(cell.charAt(index - 1))
                && Character.isLetter(cell.charAt(index + 1))
                && !Confusables.asciiReplacement(cell.charAt(index)).isBlank();
    }

    /**
     * Returns the index of the quote that closes the one at {@code open}, or -1 if there is none and the quote is
     * ordinary text.
     */
    private static int findClosingQuote(String cell, int open) {
        for (int i = open + 1; i < cell.length(); i++) {
            boolean isDoubled = cell.startsWith("\"\"", i);
            if (cell.charAt(i) == '\\' || isDoubled) {
                i++;
            } else if (cell.charAt(i) == '"') {
                return i;
            }
        }
        return -1;
    }
}
