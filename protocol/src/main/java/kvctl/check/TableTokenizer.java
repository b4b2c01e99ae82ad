package kvctl.check;

import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.List;
import kvctl.text.Confusables;

/** The cells of a line of a table: where they end, and what stands in them. Stateless. */
final class TableTokenizer {
    private TableTokenizer() {}

    /** Cuts a line at separators that are in no string, list or map; a tab is in none. */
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
        if (separator != ' ' || !cell.isEmpty()) { // Blanks at the end separate nothing.
            cells.add(cell.toString().strip());
        }
        return cells;
    }

    /** At most so many cells: what is behind the last separator belongs to the last one, as it stands. */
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

    /** Without the quotes that spreadsheets put around a cell. */
    static String unquoted(String cell) {
        boolean quoted = cell.length() > 1 && cell.startsWith("\"") && cell.endsWith("\"");
        return quoted ? cell.substring(1, cell.length() - 1).replace("\"\"", "\"") : cell;
    }

    /** Quotes around all cells of a line say nothing about the value. */
    static List<String> unquotedIfAll(List<String> cells) {
        for (String cell : cells) {
            if (!cell.startsWith("\"")) {
                return cells;
            }
        }
        return cells.stream().map(TableTokenizer::unquoted).toList();
    }

    /** A list, a set or a map. */
    static boolean isForm(String cell) {
        return !cell.isEmpty() && "[({#".indexOf(cell.charAt(0)) >= 0;
    }

    /** Words that stand for no value. */
    static boolean isNothing(String cell) {
        return cell.isEmpty() || cell.equals("nil") || cell.equalsIgnoreCase("null") || cell.equalsIgnoreCase("none");
    }

    /** The cell's meaning, as {@link Edn} has it; text if it is no form. */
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
            return text.peek() == SourceReader.END ? value : plain; // A comma or a semicolon belongs to the text.
        } catch (HistoryFormatException e) {
            return plain; // It is no form, so it is text.
        }
    }

    /** Most are, and need no parser. */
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

    /** Where a character stands that a program may have put there; -1: nowhere. What is in quotes or in a word counts. */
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

    /** As in O’Brien: there it is a letter's neighbour, and seen. */
    private static boolean isInWord(String cell, int at) {
        return at > 0
                && at + 1 < cell.length()
                && Character.isLetter(cell.charAt(at - 1))
                && Character.isLetter(cell.charAt(at + 1))
                && !Confusables.typed(cell.charAt(at)).isBlank();
    }

    /** Where the quote is closed that is opened there; -1: nowhere, so it is text. */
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
