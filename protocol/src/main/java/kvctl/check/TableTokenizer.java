package kvctl.check;

import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.List;
import kvctl.text.Confusables;

/** Splits a row of a history table into cells and parses their values. Stateless. */
final class TableTokenizer {
    private TableTokenizer() {}

    /**
     * Splits a row into cells. A tab separator always splits; other separators are ignored inside strings, lists and
     * maps.
     */
    static List<String> of(String row, char separator) {
        return separator == '\t' ? betweenTabs(row) : outsideOfForms(row, separator);
    }

    private static List<String> betweenTabs(String row) {
        List<String> cells = new ArrayList<>();
        int from = 0;
        for (int tab = row.indexOf('\t'); tab >= 0; tab = row.indexOf('\t', from)) {
            cells.add(row.substring(from, tab).strip());
            from = tab + 1;
        }
        cells.add(row.substring(from).strip());
        return cells;
    }

    private static List<String> outsideOfForms(String row, char separator) {
        List<String> cells = new ArrayList<>();
        StringBuilder cell = new StringBuilder();
        boolean quoted = false;
        int depth = 0;
        for (int i = 0; i < row.length(); i++) {
            char c = row.charAt(i);
            boolean blank = separator == ' ' && Character.isWhitespace(c);
            if (!quoted && depth <= 0 && (c == separator || blank)) {
                if (!blank || !cell.isEmpty()) {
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
    static List<String> atMost(int count, String row, List<String> cells) {
        if (cells.size() <= count) {
            return cells;
        }
        List<String> fewer = new ArrayList<>(cells.subList(0, count - 1));
        int from = 0;
        for (String cell : fewer) {
            from = row.indexOf(cell, from) + cell.length();
        }
        fewer.add(row.substring(from).strip());
        return fewer;
    }

    /** Removes the quotes that spreadsheets put around a cell, and unescapes doubled quotes. */
    static String unquoted(String cell) {
        boolean quoted = cell.length() > 1 && cell.startsWith("\"") && cell.endsWith("\"");
        return quoted ? cell.substring(1, cell.length() - 1).replace("\"\"", "\"") : cell;
    }

    /**
     * Unquotes the cells if every cell of the row is quoted, because the quotes then say nothing about the type of a
     * value.
     */
    static List<String> unquotedIfAll(List<String> cells) {
        for (String cell : cells) {
            if (!cell.startsWith("\"")) {
                return cells;
            }
        }
        return cells.stream().map(TableTokenizer::unquoted).toList();
    }

    /** Returns whether a cell starts like an EDN list, vector, set or map. */
    static boolean isForm(String cell) {
        return !cell.isEmpty() && "[({#".indexOf(cell.charAt(0)) >= 0;
    }

    /**
     * Returns whether a cell denotes the absence of a value: it is empty, {@code nil}, {@code null} or {@code none}.
     */
    static boolean isNothing(String cell) {
        return cell.isEmpty() || cell.equals("nil") || cell.equalsIgnoreCase("null") || cell.equalsIgnoreCase("none");
    }

    /**
     * Parses a cell into a value as {@link EdnParser} represents it. A cell that is not a single EDN form is returned
     * as text.
     */
    static Object value(String cell) throws IOException {
        if (isNothing(cell)) {
            return null;
        }
        if (isWord(cell)) {
            try {
                return Edn.word(cell);
            } catch (NumberFormatException e) {
                return cell;
            }
        }
        String plain = unquoted(cell);
        boolean list = plain.startsWith("[") && plain.endsWith("]");
        String form = (list ? plain : cell).strip();
        try {
            SourceReader text = new SourceReader(new StringReader(form));
            Object value = new Edn(text).form();
            // Trailing input, such as a comma or semicolon, means that the whole cell is text.
            return text.peek() == SourceReader.END ? value : plain;
        } catch (HistoryFormatException e) {
            return plain; // The cell is not valid EDN, so treat it as text.
        }
    }

    /** Returns whether a cell is a simple token. Most cells are, and they do not need the EDN parser. */
    private static boolean isWord(String cell) {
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
    static int oddOutsideOfQuotes(String cell) {
        for (int i = 0; i < cell.length(); i++) {
            boolean opens = cell.charAt(i) == '"' && (i == 0 || !Character.isLetterOrDigit(cell.charAt(i - 1)));
            int end = opens ? closing(cell, i) : -1;
            if (end >= 0) {
                i = end;
            } else if (Confusables.isOdd(cell, i) && !isInWord(cell, i)) {
                return i;
            }
        }
        return -1;
    }

    /**
     * Returns whether a typographic character is visible and lies between two letters, like the apostrophe in O’Brien.
     */
    private static boolean isInWord(String cell, int at) {
        return at > 0
                && at + 1 < cell.length()
                && Character.isLetter(cell.charAt(at - 1))
                && Character.isLetter(cell.charAt(at + 1))
                && !Confusables.typed(cell.charAt(at)).isBlank();
    }

    /**
     * Returns the index of the quote that closes the one at {@code open}, or -1 if there is none and the quote is
     * ordinary text.
     */
    private static int closing(String cell, int open) {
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
