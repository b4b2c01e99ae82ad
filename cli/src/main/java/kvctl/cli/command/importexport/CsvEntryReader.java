package kvctl.cli.command.importexport;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import kvctl.text.Bytes;

/**
 * Reads entries from a delimited table in which one column holds the keys and another the values. It supports CSV as
 * spreadsheets write it, TSV as {@code scan} writes it, and Markdown tables.
 */
final class CsvEntryReader implements Entries {
    private static final String BASE64 = "base64:";

    private final SourceReader text;
    private final Style style;
    private final Columns columns;
    private final FormulaEscapes escapes;

    /**
     * The CSV dialect of a table: how its cells are separated, quoted and escaped.
     *
     * @param usesBackslashEscapes whether special characters are escaped with backslashes, in which case quotes are
     *     literal text
     * @param isPadded whether spaces around a cell are padding and must be removed
     * @param hasBorders whether the table has border lines, as in Markdown and terminal output, in which case quotes
     *     are literal text
     * @param isExplicit whether the options or the header identify the dialect, so that ambiguous cells need not be
     *     rejected
     */
    record Style(char separator, boolean isEscaped, boolean isPadded, boolean isDrawn, boolean isSure) {}

    /**
     * The zero-based indexes of the key, value and TTL columns of a table, and its number of columns.
     *
     * @param ttl the index of the TTL column, or -1 if there is none
     */
    record Columns(int key, int value, int ttl, int count) {}

    CsvEntryReader(SourceReader text, Style style, Columns columns, FormulaEscapes escapes) {
        this.text = text;
        this.style = style;
        this.columns = columns;
        this.escapes = escapes;
    }

    @Override
    public Entry next() throws IOException {
        while (true) {
            text.skipLineEnds();
            if (text.peek() == SourceReader.END) {
                return null;
            }
            SourceReader.Place start = text.place();
            if (style.isDrawn() && isDrawn(text.restAhead())) {
                text.rest();
                continue;
            }
            List<String> cells = row();
            if (cells.stream().allMatch(String::isBlank)) {
                continue; // Spreadsheets often write rows that contain only empty cells.
            }
            String ttl = takeTtl(cells);
            check(start, cells);
            return Entry.of(
                    text, start, value(start, cells.get(columns.key())), value(start, cells.get(columns.value())), ttl);
        }
    }

    /**
     * Returns the TTL of a row as text, or an empty string if it has none. The TTL comes from the TTL column or from an
     * extra {@code ttl_ms=} cell, which is removed from {@code cells}.
     */
    private String takeTtl(List<String> cells) {
        if (columns.ttl() >= 0) {
            return columns.ttl() < cells.size() ? cells.get(columns.ttl()).strip() : "";
        }
        boolean hasCell = cells.size() == columns.count() + 1
                && cells.get(columns.count()).startsWith(Entry.TTL_CELL);
        return hasCell ? cells.remove(columns.count()).substring(Entry.TTL_CELL.length()) : "";
    }

    /** Returns whether the line is a table border, such as {@code |---|---|}, and not a row of cells. */
    static boolean isDrawn(String line) {
        return line.matches("(?=.*(--|[|+]-))[-|+:= \\t]++");
    }

    private void check(SourceReader.Place start, List<String> cells) {
        if (cells.size() <= Math.max(columns.key(), columns.value())) {
            throw text.missing(
                    start,
                    cells.get(cells.size() - 1),
                    columns.count() == 2
                            ? "The line has no value: the key is not followed by a " + separator() + "."
                            : "The line has " + cells.size() + " of " + columns.count() + " cells.",
                    null);
        }
        for (int i = columns.count(); i < cells.size(); i++) {
            if (!cells.get(i).isEmpty()) {
                throw text.error(
                        start,
                        "The line has " + cells.size() + " cells where " + columns.count() + " are expected.",
                        "a " + separator() + " inside a value "
                                + (style.isEscaped() ? "is written as \\t" : "must be in quotes"));
            }
        }
    }

    private String separator() {
        return SourceReader.shown(style.separator()).replaceFirst("^a ", "");
    }

    private List<String> row() throws IOException {
        List<String> cells = new ArrayList<>();
        cells.add(cell(columns.key() == 0));
        while (text.peek() == style.separator()) {
            text.next();
            cells.add(cell(columns.key() == cells.size()));
        }
        return cells;
    }

    private String cell(boolean isKey) throws IOException {
        if (style.isEscaped() && (style.isSure() || text.peek() != '"')) {
            return escaped();
        }
        skipPadding();
        SourceReader.Place start = text.place();
        if (text.peek() == '"' && !style.isDrawn()) {
            return escapes.unescape(start, quoted(), true);
        }
        StringBuilder cell = new StringBuilder();
        while (!text.isAtLineEnd() && text.peek() != style.separator()) {
            int c = text.next();
            text.add(cell, style.isDrawn() && c == '\\' && text.peek() == '|' ? text.next() : c, start);
        }
        String plain = style.isPadded() ? SourceReader.stripped(cell.toString()) : cell.toString();
        if (plain.stripLeading().startsWith("\"") && !style.isDrawn()) {
            throw text.error(start, "A quote must follow the separator directly.", "remove the blank before it");
        }
        plain = escapes.unescape(start, plain, false);
        if (!style.isSure()) {
            refuseDoubt(start, plain);
            text.refuseUnseen(start, plain, isKey, said() + " reads it as it is");
        }
        return plain;
    }

    private void skipPadding() throws IOException {
        while (style.isPadded() && SourceReader.isBlank(text.peek()) && text.peek() != style.separator()) {
            text.next();
        }
    }

    private void refuseDoubt(SourceReader.Place start, String cell) {
        if (SourceReader.isQuoted(cell)) {
            throw text.error(
                    start,
                    "Does " + SourceReader.shown(cell.charAt(0)) + " belong to the text?"
                            + (style.isDrawn() ? "" : " Only \" can stand around a cell."),
                    said() + " reads it as it is");
        }
        if (cell.startsWith("# ")) {
            throw text.error(start, "Is this a comment? Tables can't have any.", said() + " reads it as a key");
        }
        if (style.separator() == '\t' && cell.indexOf('\\') >= 0) {
            throw text.error(
                    start,
                    "Is this backslash a plain character, or does it begin an escape such as \\t?",
                    "--separator tab reads it as a plain character, as spreadsheets write it; --format tsv reads \\\\ "
                            + "\\t \\n \\r \\xHH as escapes, as scan and databases write them");
        }
    }

    /** Returns the {@code --separator} option that would confirm the guessed separator, for use in hints. */
    private String said() {
        return "--separator " + (style.separator() == '\t' ? "tab" : "'" + style.separator() + "'");
    }

    private String quoted() throws IOException {
        SourceReader.Place start = text.place();
        StringBuilder cell = new StringBuilder();
        boolean isNeeded = false;
        text.next();
        while (true) {
            int c = text.next();
            if (c == SourceReader.END) {
                throw text.error(
                        start, "The quote that begins here is never closed." + SourceReader.seemingEnd(cell), null);
            }
            if (c == '"') {
                if (text.peek() != '"') {
                    break;
                }
                text.next();
            }
            isNeeded |= c == '"' || c == style.separator() || c == '\n' || c == '\r';
            text.add(cell, c, start);
        }
        skipPadding();
        if (!text.isAtLineEnd() && text.peek() != style.separator()) {
            throw text.error(
                    text.place(),
                    "The quote that closes the one in line " + start.line() + " is followed by "
                            + SourceReader.shown(text.peek()) + ".",
                    "to put a quote inside the text, write it twice: \"5\"\" pipe\"");
        }
        if (style.separator() == '\t' && !style.isSure() && !isNeeded) {
            throw text.error(
                    start,
                    "Are the quotes part of the text?",
                    "--separator tab removes them, as spreadsheets do; --format tsv keeps them");
        }
        return cell.toString();
    }

    private String escaped() throws IOException {
        SourceReader.Place start = text.place();
        StringBuilder cell = new StringBuilder();
        while (!text.isAtLineEnd() && text.peek() != style.separator()) {
            SourceReader.Place at = text.place();
            int c = text.next();
            if (c == '\\') {
                int kind = text.isAtLineEnd() ? SourceReader.END : text.next();
                c = switch (kind) {
                    case '\\' -> '\\';
                    case 't' -> '\t';
                    case 'n' -> '\n';
                    case 'r' -> '\r';
                    case 'x' -> hex(at);
                    default ->
                        throw text.error(
                                at,
                                "A backslash before " + SourceReader.shown(kind) + " has no meaning.",
                                "known are \\\\ \\t \\n \\r \\xHH; --separator tab reads backslashes as plain "
                                        + "characters");
                };
            }
            text.add(cell, c, start);
        }
        return cell.toString();
    }

    /**
     * Reads the two hexadecimal digits of an escaped byte. A non-ASCII byte is returned as the unpaired surrogate
     * U+DC00 plus its value, which is how the command-line tokenizer represents raw bytes.
     */
    private int hex(SourceReader.Place at) throws IOException {
        int value = 0;
        for (int i = 0; i < 2; i++) {
            int digit = text.isAtLineEnd() ? -1 : Character.digit(text.next(), 16);
            if (digit < 0) {
                throw text.error(at, "\\x needs two hexadecimal digits.", null);
            }
            value = value * 16 + digit;
        }
        return value < 0x80 ? value : 0xdc00 + value;
    }

    private byte[] value(SourceReader.Place start, String cell) {
        if (style.isEscaped() || !cell.startsWith(BASE64)) {
            return bytes(cell);
        }
        return base64(text, start, cell.substring(BASE64.length()));
    }

    static byte[] bytes(String cell) {
        return Bytes.of(cell);
    }

    static byte[] base64(SourceReader text, SourceReader.Place start, String digits) {
        try {
            return Base64.getDecoder().decode(digits);
        } catch (IllegalArgumentException e) {
            throw text.error(
                    start,
                    "This is marked as base64, but it is not valid base64.",
                    "to store text that begins with 'base64:', encode all of it in base64");
        }
    }
}
