package kvctl.ops.importexport;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import kvctl.ops.output.RowWriter;
import kvctl.text.Bytes;
import kvctl.text.SourceReader;
import org.jspecify.annotations.Nullable;

/**
 * Reads entries from a delimited table in which one column holds the keys and another the values. It supports CSV as
 * spreadsheets write it, TSV as {@code scan} writes it, and Markdown tables.
 */
final class CsvEntryReader implements EntryReader {
    private static final String BASE64_PREFIX = "base64:";

    private final ImportLexer text;
    private final Dialect dialect;
    private final ColumnLayout columns;
    private final FormulaUnescaper escapes;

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
    record Dialect(
            char separator,
            boolean usesBackslashEscapes,
            boolean isPadded,
            boolean hasBorders,
            boolean isExplicit,
            Base64Cells base64Cells) {}

    /** The meaning of a cell that begins with {@code base64:}. */
    enum Base64Cells {
        /** The table is kvctl's own CSV, in which such a cell holds encoded bytes. */
        ENCODED,
        TEXT,
        /** The table has some of the columns of kvctl's own CSV, so such a cell is refused. */
        AMBIGUOUS
    }

    /**
     * The zero-based indexes of the key, value and TTL columns of a table, and its number of columns.
     *
     * @param ttl the index of the TTL column, or -1 if there is none
     * @param expiresAt the index of the column for absolute expiry times, or -1 if there is none
     * @param unnamed the indexes of the columns whose cells must be empty, because they have no name
     */
    record ColumnLayout(int key, int value, int ttl, int expiresAt, int count, List<Integer> unnamed) {}

    CsvEntryReader(ImportLexer text, Dialect dialect, ColumnLayout columns, FormulaUnescaper escapes) {
        this.text = text;
        this.dialect = dialect;
        this.columns = columns;
        this.escapes = escapes;
    }

    @Override
    public @Nullable ImportEntry next() throws IOException {
        while (true) {
            text.skipEmptyLinesAndCodeFences();
            if (text.peek() == SourceReader.EOF) {
                return null;
            }
            SourceReader.Position start = text.position();
            if (dialect.hasBorders() && isBorderLine(text.peekRestOfLine())) {
                text.readRestOfLine();
                continue;
            }
            List<String> cells = readRow();
            text.rejectTruncatedExport();
            if (cells.getFirst().isBlank() && cells.stream().allMatch(String::isBlank)) {
                continue; // Spreadsheets often write rows that contain only empty cells.
            }
            String ttl = extractCell(cells, columns.ttl(), RowWriter.TTL_CELL_PREFIX);
            String expiresAt = extractCell(cells, columns.expiresAt(), RowWriter.EXPIRES_AT_CELL_PREFIX);
            checkCellCount(start, cells);
            for (int column : columns.unnamed()) {
                if (column < cells.size() && !cells.get(column).isBlank()) {
                    ImportOverrides.NONE.requireIgnored(text, start, "column", List.of(""));
                }
            }
            return ImportEntry.createValidated(
                    text,
                    start,
                    decodeCell(start, cells.get(columns.key())),
                    decodeCell(start, cells.get(columns.value())),
                    ttl,
                    expiresAt);
        }
    }

    /**
     * Returns the text of an optional cell, or an empty string if the row has none. Without such a column, it is the first
     * extra cell if that has the prefix, and is removed from {@code cells}.
     */
    private String extractCell(List<String> cells, int column, String prefix) {
        if (column >= 0) {
            return column < cells.size() ? cells.get(column).strip() : "";
        }
        boolean hasCell =
                cells.size() > columns.count() && cells.get(columns.count()).startsWith(prefix);
        return hasCell ? cells.remove(columns.count()).substring(prefix.length()) : "";
    }

    /** Returns whether the line is a table border, such as {@code |---|---|}, and not a row of cells. */
    static boolean isBorderLine(String line) {
        return line.matches("(?=.*(--|[|+]-))[-|+:= \\t]++");
    }

    private void checkCellCount(SourceReader.Position start, List<String> cells) {
        if (cells.size() <= Math.max(columns.key(), columns.value())) {
            throw text.missingSeparatorError(
                    start,
                    cells.getLast(),
                    columns.count() == 2
                            ? "The line has no value: the key is not followed by a " + separatorName() + "."
                            : "The line has " + cells.size() + " of " + columns.count() + " cells.",
                    null);
        }
        for (int i = columns.count(); i < cells.size(); i++) {
            if (!cells.get(i).isEmpty()) {
                throw text.syntaxError(
                        start,
                        "The line has " + cells.size() + " cells where " + columns.count() + " are expected.",
                        "a " + separatorName() + " inside a value "
                                + (dialect.usesBackslashEscapes() ? "is written as \\t" : "must be in quotes"));
            }
        }
    }

    private String separatorName() {
        return ImportLexer.describeChar(dialect.separator()).replaceFirst("^a ", "");
    }

    private List<String> readRow() throws IOException {
        List<String> cells = new ArrayList<>();
        cells.add(readCell(columns.key() == 0));
        while (text.peek() == dialect.separator()) {
            text.next();
            cells.add(readCell(columns.key() == cells.size()));
        }
        return cells;
    }

    private String readCell(boolean isKey) throws IOException {
        if (dialect.usesBackslashEscapes() && (dialect.isExplicit() || text.peek() != '"')) {
            return readEscapedCell();
        }
        skipPadding();
        SourceReader.Position start = text.position();
        if (text.peek() == '"' && !dialect.hasBorders()) {
            return escapes.unescape(start, readQuotedCell(), true);
        }
        StringBuilder cell = new StringBuilder();
        while (!text.isAtLineEnd() && text.peek() != dialect.separator()) {
            int c = text.next();
            text.appendToCell(cell, dialect.hasBorders() && c == '\\' && text.peek() == '|' ? text.next() : c, start);
            text.appendPlainRunToCell(cell, dialect.separator());
        }
        String plain = dialect.isPadded() ? ImportLexer.stripSpaces(cell.toString()) : cell.toString();
        if (plain.stripLeading().startsWith("\"") && !dialect.hasBorders()) {
            throw text.syntaxError(start, "A quote must follow the separator directly.", "remove the space before it");
        }
        plain = escapes.unescape(start, plain, false);
        if (!dialect.isExplicit()) {
            rejectAmbiguousCell(start, plain);
            text.rejectInvisibleCharacters(start, plain, isKey, formatSeparatorOptionHint() + " reads it as it is");
        }
        return plain;
    }

    private void skipPadding() throws IOException {
        while (dialect.isPadded() && ImportLexer.isSpace(text.peek()) && text.peek() != dialect.separator()) {
            text.next();
        }
    }

    private void rejectAmbiguousCell(SourceReader.Position start, String cell) {
        if (ImportLexer.isQuoted(cell)) {
            throw text.syntaxError(
                    start,
                    "Does " + ImportLexer.describeChar(cell.charAt(0)) + " belong to the text?"
                            + (dialect.hasBorders() ? "" : " Only \" can enclose a cell."),
                    formatSeparatorOptionHint() + " reads it as it is");
        }
        if (cell.startsWith("# ")) {
            throw text.syntaxError(
                    start,
                    "Is this a comment? Tables can't have any.",
                    formatSeparatorOptionHint() + " reads it as a key");
        }
        if (dialect.separator() == '\t' && cell.indexOf('\\') >= 0) {
            throw text.syntaxError(
                    start,
                    "Is this backslash a plain character, or does it begin an escape such as \\t?",
                    "--separator tab reads it as a plain character, as spreadsheets write it; --format tsv reads \\\\ "
                            + "\\t \\n \\r \\xHH as escapes, as scan and databases write them");
        }
    }

    /** Returns the {@code --separator} option that would confirm the guessed separator, for use in hints. */
    private String formatSeparatorOptionHint() {
        return "--separator " + (dialect.separator() == '\t' ? "tab" : "'" + dialect.separator() + "'");
    }

    private String readQuotedCell() throws IOException {
        SourceReader.Position start = text.position();
        StringBuilder cell = new StringBuilder();
        boolean needsQuotes = false;
        text.next();
        while (true) {
            int c = text.next();
            if (c == SourceReader.EOF) {
                throw text.syntaxError(
                        start,
                        "The quote that begins here is never closed." + ImportLexer.describeLookalikeQuote(cell),
                        null);
            }
            if (c == '"') {
                if (text.peek() != '"') {
                    break;
                }
                text.next();
            }
            needsQuotes |= c == '"' || c == dialect.separator() || c == '\n' || c == '\r';
            text.appendToCell(cell, c, start);
            text.appendPlainRunToCell(cell, '"'); // It stops at a tab, the only separator that matters below.
        }
        skipPadding();
        if (!text.isAtLineEnd() && text.peek() != dialect.separator()) {
            throw text.syntaxError(
                    text.position(),
                    "The quote that closes the one in line " + start.line() + " is followed by "
                            + ImportLexer.describeChar(text.peek()) + ".",
                    "to put a quote inside the text, write it twice: \"5\"\" pipe\"");
        }
        if (dialect.separator() == '\t' && !dialect.isExplicit() && !needsQuotes) {
            throw text.syntaxError(
                    start,
                    "Are the quotes part of the text?",
                    "--separator tab removes them, as spreadsheets do; --format tsv keeps them");
        }
        return cell.toString();
    }

    private String readEscapedCell() throws IOException {
        SourceReader.Position start = text.position();
        StringBuilder cell = new StringBuilder();
        while (!text.isAtLineEnd() && text.peek() != dialect.separator()) {
            SourceReader.Position position = text.position();
            int c = text.next();
            if (c == '\\') {
                int kind = text.isAtLineEnd() ? SourceReader.EOF : text.next();
                c = switch (kind) {
                    case '\\' -> '\\';
                    case 't' -> '\t';
                    case 'n' -> '\n';
                    case 'r' -> '\r';
                    case 'x' -> readHexByte(position);
                    default ->
                        throw text.syntaxError(
                                position,
                                "A backslash before " + ImportLexer.describeChar(kind) + " has no meaning.",
                                "the valid escapes are \\\\ \\t \\n \\r \\xHH; --separator tab reads"
                                        + " backslashes as plain characters");
                };
            }
            text.appendToCell(cell, c, start);
            text.appendPlainRunToCell(cell, dialect.separator());
        }
        return cell.toString();
    }

    /**
     * Reads the two hexadecimal digits of an escaped byte. A non-ASCII byte is returned as the unpaired surrogate
     * U+DC00 plus its value, which is how the command-line tokenizer represents raw bytes.
     */
    private int readHexByte(SourceReader.Position position) throws IOException {
        int value = 0;
        for (int i = 0; i < 2; i++) {
            int digit = text.isAtLineEnd() ? -1 : Character.digit(text.next(), 16);
            if (digit < 0) {
                throw text.syntaxError(position, "\\x needs two hexadecimal digits.", null);
            }
            value = value * 16 + digit;
        }
        return value < 0x80 ? value : 0xdc00 + value;
    }

    private byte[] decodeCell(SourceReader.Position start, String cell) {
        if (dialect.usesBackslashEscapes()
                || dialect.base64Cells() == Base64Cells.TEXT
                || !cell.startsWith(BASE64_PREFIX)) {
            return toBytes(cell);
        }
        if (dialect.base64Cells() == Base64Cells.AMBIGUOUS) {
            throw text.syntaxError(
                    start,
                    "Is 'base64:' part of the text, or does it mark binary data, as in kvctl's own CSV?",
                    "--format csv decodes it; if it is text, name the columns in a header and add --ignore version");
        }
        return decodeBase64(text, start, cell.substring(BASE64_PREFIX.length()));
    }

    static byte[] toBytes(String cell) {
        return Bytes.fromText(cell);
    }

    static byte[] decodeBase64(ImportLexer text, SourceReader.Position start, String digits) {
        try {
            return Base64.getDecoder().decode(digits);
        } catch (IllegalArgumentException e) {
            throw text.syntaxError(
                    start,
                    "This is marked as base64, but it is not valid base64.",
                    "to store text that begins with 'base64:', encode all of it in base64");
        }
    }
}
