package kvctl.ops.output;

import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import kvctl.text.Bytes;
import kvctl.text.Quoting;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Writes a tabular result in the output format that the user selected. Rows are streamed, except that a table buffers
 * up to {@value #TABLE_PAGE_ROWS} rows to compute its column widths.
 */
public final class RowWriter implements AutoCloseable {
    /** The prefix of the extra cell that holds a row's TTL, in an export in CSV or TSV without a header. */
    public static final String TTL_CELL_PREFIX = Column.TTL.name() + "=";

    /** The prefix of the cell that follows the TTL's cell if the expiry time is absolute. */
    public static final String EXPIRES_AT_CELL_PREFIX = Column.EXPIRES_AT.name() + "=";

    static final int TABLE_PAGE_ROWS = 500;

    private static final String BASE64_PREFIX = "base64:";

    private final Console console;
    private final OutputOptions output;
    private final OutputFormat format;
    private final String kind;
    private final boolean isSingleRow;
    private final List<Column> columns;
    private final @Nullable Table table;
    private final JsonWriter json;
    private boolean started;
    private boolean ended;

    private RowWriter(Console console, OutputOptions output, String kind, boolean isSingleRow, List<Column> columns) {
        this.console = console;
        this.json = new JsonWriter(console);
        this.output = output;
        this.format = resolveFormat(console, output.format(), kind);
        this.kind = kind;
        this.isSingleRow = isSingleRow;
        this.columns = columns;
        this.table = format == OutputFormat.TABLE ? new Table(console, columns, output.vertical()) : null;
    }

    /**
     * Creates a writer for a result with any number of rows.
     *
     * @param kind the name of the result, which appears in the JSON schema name {@code kvctl/<kind>/1}
     */
    public static RowWriter forRows(Console console, OutputOptions output, String kind, Column... columns) {
        return new RowWriter(console, output, kind, false, List.of(columns));
    }

    /** Returns a writer that discards all rows. */
    public static RowWriter nullWriter() {
        OutputStream sink = OutputStream.nullOutputStream();
        OutputOptions output = new OutputOptions(OutputFormat.TSV, false, false, "never", false, true, false);
        return forSingleRow(Console.withCapturedOutput(sink, sink, Map.of()), output, "nothing");
    }

    /**
     * Creates a writer for a result with exactly one row. In JSON, its columns are top-level fields of the document.
     */
    public static RowWriter forSingleRow(Console console, OutputOptions output, String kind, Column... columns) {
        return new RowWriter(console, output, kind, true, List.of(columns));
    }

    private static OutputFormat resolveFormat(Console console, OutputFormat format, String kind) {
        if (format == OutputFormat.RAW) {
            throw UserException.usage(
                    "'" + kind + "' cannot be written as raw.", "it can be table, json, ndjson, csv or tsv");
        }
        if (format != OutputFormat.AUTO) {
            return format;
        }
        return console.isStdoutTty() ? OutputFormat.TABLE : OutputFormat.TSV;
    }

    /**
     * Writes one row, with the cells in column order. A cell may also be null (no value), a list, or a map with numeric
     * values.
     */
    public void writeRow(Object... cells) {
        writeRow(List.of(), cells);
    }

    /**
     * Writes one row with a colour for each cell, which only tables use. A null or missing colour leaves the cell
     * uncoloured.
     */
    public void writeRow(List<Color> colors, Object... cells) {
        writeHeaderOnce();
        switch (format) {
            case TABLE -> table.addRow(colors, cells);
            case JSON -> writeJsonRow(cells);
            case NDJSON -> writeNdjsonRow(cells);
            case CSV -> writeDelimitedRow(cells, columns.size(), ',');
            default -> writeDelimitedRow(cells, columns.size(), '\t');
        }
    }

    /** Writes a row of CSV or TSV without a header, which may have more cells than there are columns. */
    public void writeRowWithExtraCells(Object... cells) {
        writeDelimitedRow(cells, cells.length, format == OutputFormat.CSV ? ',' : '\t');
    }

    private void writeHeaderOnce() {
        if (started) {
            return;
        }
        started = true;
        if (format == OutputFormat.JSON) {
            json.beginContainer('{').writeField("schema", "kvctl/" + kind + "/1");
            if (!isSingleRow) {
                json.beginContainer("rows", '[');
            }
        } else if ((format == OutputFormat.CSV || format == OutputFormat.TSV) && output.header()) {
            List<String> names = columns.stream().map(Column::name).toList();
            console.println(String.join(format == OutputFormat.CSV ? "," : "\t", names));
        }
    }

    private void writeJsonRow(Object[] cells) {
        if (!isSingleRow) {
            json.beginContainer('{');
        }
        writeJsonFields(cells);
        if (!isSingleRow) {
            json.endContainer('}');
        }
        console.print(json.takeBufferedText());
    }

    private void writeNdjsonRow(Object[] cells) {
        json.beginContainer('{').writeField("schema", "kvctl/" + kind + "/1");
        writeJsonFields(cells);
        console.println(json.endContainer('}').takeBufferedText());
        json.startNewDocument();
    }

    private void writeJsonFields(Object[] cells) {
        for (int i = 0; i < columns.size(); i++) {
            String name = columns.get(i).name();
            if (cells[i] != null || !name.equals(Column.TTL.name()) && !name.equals(Column.EXPIRES_AT.name())) {
                writeJsonField(name, cells[i]);
            }
        }
    }

    private void writeJsonField(String name, @Nullable Object cell) {
        if (cell instanceof byte[] bytes) {
            json.writeBytesField(name, bytes);
        } else if (cell instanceof Double ratio) {
            json.writeField(name, ratio);
        } else if (cell instanceof Number number) {
            json.writeField(name, number.longValue());
        } else if (cell instanceof Boolean flag) {
            json.writeField(name, flag);
        } else if (cell instanceof List<?> list) {
            json.beginContainer(name, '[');
            list.forEach(item -> json.writeString(item.toString()));
            json.endContainer(']');
        } else if (cell instanceof Map<?, ?> map) {
            json.beginContainer(name, '{');
            map.forEach((key, value) -> json.writeField(key.toString(), ((Number) value).longValue()));
            json.endContainer('}');
        } else {
            json.writeField(name, Objects.toString(cell, null));
        }
    }

    private void writeDelimitedRow(Object[] cells, int count, char separator) {
        StringBuilder line = new StringBuilder();
        for (int i = 0; i < count; i++) {
            if (i > 0) {
                line.append(separator);
            }
            if (separator == ',') {
                appendCsvCell(line, cells[i]);
            } else if (cells[i] instanceof byte[] bytes) {
                for (byte[] slice : LargeValues.slices(bytes)) {
                    appendOrPrint(line, formatTsvCell(slice, console.isStdoutTty()));
                }
            } else {
                appendOrPrint(line, formatTsvCell(cells[i], console.isStdoutTty()));
            }
        }
        console.println(line.toString());
    }

    /**
     * Appends text to the buffered output line. If the line would become too large, prints the line and the text
     * instead.
     */
    private void appendOrPrint(StringBuilder line, String text) {
        if (line.length() + text.length() <= LargeValues.SLICE_BYTES) {
            line.append(text);
            return;
        }
        console.print(line.toString());
        console.print(text);
        line.setLength(0);
    }

    /**
     * Appends a CSV cell according to RFC 4180. Bytes are written as {@code base64:...} if they are not valid UTF-8 or
     * if they themselves start with that prefix.
     */
    private void appendCsvCell(StringBuilder line, Object cell) {
        String text;
        if (cell instanceof byte[] bytes) {
            String utf8 = Bytes.decodeUtf8OrNull(bytes);
            text = utf8 != null && !utf8.startsWith(BASE64_PREFIX)
                    ? utf8
                    : BASE64_PREFIX + Base64.getEncoder().encodeToString(bytes);
        } else {
            text = toPlainText(cell);
        }
        if (CsvFormulaEscaping.needsEscape(text)) {
            // Always quote an escaped formula: the quotes let import distinguish the escape from an apostrophe in the
            // data.
            appendQuoted(line, "'", text);
        } else if (text.chars().anyMatch(c -> c == ',' || c == '"' || c == '\n' || c == '\r')
                || CsvFormulaEscaping.hasEmbeddedFormula(text)) {
            appendQuoted(line, "", text);
        } else {
            appendOrPrint(line, text);
        }
    }

    /** Appends a quoted CSV cell. A large one is printed in slices, because its escaped form may not fit in the heap. */
    private void appendQuoted(StringBuilder line, String prefix, String text) {
        line.append('"').append(prefix);
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            line.append(c);
            if (c == '"') {
                line.append(c);
            }
            if (line.length() >= LargeValues.SLICE_BYTES && !Character.isHighSurrogate(c)) {
                console.print(line.toString());
                line.setLength(0);
            }
        }
        line.append('"');
    }

    /**
     * Formats a TSV cell with reversible escapes. Backslash, tab, line feed and carriage return are escaped, and bytes
     * that are not valid UTF-8 become {@code \xHH}.
     *
     * @param isTerminal whether to also escape all other control characters, which a terminal would interpret
     */
    private static String formatTsvCell(Object cell, boolean isTerminal) {
        if (cell instanceof byte[] bytes && needsNoEscaping(bytes)) {
            return new String(bytes, StandardCharsets.ISO_8859_1);
        }
        String text = cell instanceof byte[] bytes ? Bytes.toText(bytes) : toPlainText(cell);
        StringBuilder out = new StringBuilder(text.length());
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            switch (c) {
                case '\\' -> out.append("\\\\");
                case '\t' -> out.append("\\t");
                case '\n' -> out.append("\\n");
                case '\r' -> out.append("\\r");
                default -> {
                    if (Quoting.isInvalidUtf8ByteAt(text, i)) {
                        Bytes.appendHexEscape(out, (byte) (c - 0xdc00));
                    } else if (isTerminal && Character.isISOControl(c)) {
                        for (byte each : Character.toString(c).getBytes(StandardCharsets.UTF_8)) {
                            Bytes.appendHexEscape(out, each);
                        }
                    } else {
                        out.append(c);
                    }
                }
            }
        }
        return out.toString();
    }

    /** Returns whether the bytes are printable ASCII without a backslash, as most keys and values are. */
    private static boolean needsNoEscaping(byte[] bytes) {
        for (byte each : bytes) {
            if (each < ' ' || each > '~' || each == '\\') {
                return false;
            }
        }
        return true;
    }

    private static String toPlainText(@Nullable Object cell) {
        if (cell instanceof List<?> list) {
            return String.join(" ", list.stream().map(Object::toString).toList());
        } else if (cell instanceof Map<?, ?> map) {
            return formatMap(map);
        }
        return cell == null ? "" : cell.toString();
    }

    /** Formats a map as a single cell of space-separated {@code name=number} pairs. */
    static String formatMap(Map<?, ?> map) {
        return String.join(
                " ",
                map.entrySet().stream()
                        .map(each -> each.getKey() + "=" + each.getValue())
                        .toList());
    }

    /** Adds fields after the rows of a JSON document. Other formats ignore them. */
    public void writeTrailing(Consumer<JsonWriter> fields) {
        if (format == OutputFormat.JSON) {
            finishRows();
            fields.accept(json);
        }
    }

    /** Adds a trailing field, whose value may be anything that a cell can be. */
    public void writeTrailingField(String name, @Nullable Object value) {
        writeTrailing(unused -> writeJsonField(name, value));
    }

    public <T> void writeTrailingArray(String name, List<T> items, BiConsumer<JsonWriter, T> itemWriter) {
        writeTrailing(unused -> {
            json.beginContainer(name, '[');
            items.forEach(item -> itemWriter.accept(json, item));
            json.endContainer(']');
        });
    }

    private void finishRows() {
        writeHeaderOnce();
        if (!ended && format == OutputFormat.JSON && !isSingleRow) {
            json.endContainer(']');
        }
        ended = true;
    }

    /**
     * Aborts an incomplete result. A table prints the rows that it has buffered, and a JSON document is left
     * unterminated.
     */
    public void abort() {
        if (format == OutputFormat.TABLE) {
            table.finish(false);
        }
    }

    /** Writes any buffered rows, terminates the document and flushes the console. */
    @Override
    public void close() {
        finishRows();
        if (format == OutputFormat.TABLE) {
            table.finish(output.pager());
        } else if (format == OutputFormat.JSON) {
            console.println(json.endContainer('}').takeBufferedText());
        }
        console.flush();
    }
}
