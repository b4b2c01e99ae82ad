package kvctl.cli.core.output;

import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import kvctl.cli.core.syntax.Words;
import kvctl.text.Bytes;
import kvctl.text.UserException;

/**
 * Writes a result of rows and columns in the format that the user chose. Rows are written as they come; only a table
 * waits, for its widths, and at most for {@value #TABLE_PAGE} rows.
 */
public final class Rows implements AutoCloseable {
    static final int TABLE_PAGE = 500;

    private static final String BASE64 = "base64:";

    private final Console console;
    private final Output output;
    private final Format format;
    private final String kind;
    private final boolean single;
    private final List<Column> columns;
    private final Table table;
    private final Json json;
    private boolean begun;
    private boolean ended;

    private Rows(Console console, Output output, String kind, boolean single, List<Column> columns) {
        this.console = console;
        this.json = new Json(console);
        this.output = output;
        this.format = formatOf(console, output.format(), kind);
        this.kind = kind;
        this.single = single;
        this.columns = columns;
        this.table = format == Format.TABLE ? new Table(console, columns, output.vertical()) : null;
    }

    /** @param kind names the result; JSON carries {@code kvctl/<kind>/1} */
    public static Rows many(Console console, Output output, String kind, Column... columns) {
        return new Rows(console, output, kind, false, List.of(columns));
    }

    /** Drops what is written. */
    public static Rows nowhere() {
        OutputStream nobody = OutputStream.nullOutputStream();
        Output output = new Output(Format.TSV, false, false, "never", false, true, false);
        return one(Console.caught(nobody, nobody, Map.of()), output, "nothing");
    }

    /** For a result of exactly one row, whose columns stand at the top of the JSON document. */
    public static Rows one(Console console, Output output, String kind, Column... columns) {
        return new Rows(console, output, kind, true, List.of(columns));
    }

    private static Format formatOf(Console console, Format format, String kind) {
        if (format == Format.RAW) {
            throw UserException.usage(
                    "'" + kind + "' cannot be written as raw.", "it can be table, json, ndjson, csv or tsv");
        }
        if (format != Format.AUTO) {
            return format;
        }
        return console.outIsTty() ? Format.TABLE : Format.TSV;
    }

    /**
     * Writes one row; cells in the order of the columns, null where there is nothing, lists and maps to numbers too.
     */
    public void row(Object... cells) {
        row(List.of(), cells);
    }

    /** As above; inks colour the cells of a table, null or absent for none. */
    public void row(List<Color> inks, Object... cells) {
        begin();
        switch (format) {
            case TABLE -> table.row(inks, cells);
            case JSON -> jsonRow(cells);
            case NDJSON -> ndjsonRow(cells);
            case CSV -> separated(cells, columns.size(), ',');
            default -> separated(cells, columns.size(), '\t');
        }
    }

    /** Writes a row of CSV or TSV that has more cells than there are columns. */
    public void longerRow(Object... cells) {
        begin();
        separated(cells, cells.length, format == Format.CSV ? ',' : '\t');
    }

    private void begin() {
        if (begun) {
            return;
        }
        begun = true;
        if (format == Format.JSON) {
            json.open('{').name("schema").text("kvctl/" + kind + "/1");
            if (!single) {
                json.name("rows").open('[');
            }
        } else if ((format == Format.CSV || format == Format.TSV) && output.header()) {
            StringBuilder line = new StringBuilder();
            for (Column column : columns) {
                line.append(line.isEmpty() ? "" : format == Format.CSV ? "," : "\t")
                        .append(column.name());
            }
            console.line(line.toString());
        }
    }

    private void jsonRow(Object[] cells) {
        if (!single) {
            json.open('{');
        }
        fields(cells);
        if (!single) {
            json.close('}');
        }
        console.print(json.take());
    }

    private void ndjsonRow(Object[] cells) {
        json.open('{').name("schema").text("kvctl/" + kind + "/1");
        fields(cells);
        console.line(json.close('}').take());
        json.restart();
    }

    private void fields(Object[] cells) {
        for (int i = 0; i < columns.size(); i++) {
            String name = columns.get(i).name();
            if (cells[i] == null && name.equals(Column.TTL.name())) {
                continue;
            }
            if (cells[i] instanceof byte[] bytes) {
                json.bytes(name, bytes);
            } else if (cells[i] instanceof Double ratio) {
                json.name(name).number(ratio);
            } else if (cells[i] instanceof Number number) {
                json.name(name).number(number.longValue());
            } else if (cells[i] instanceof Boolean flag) {
                json.name(name).bool(flag);
            } else if (cells[i] instanceof List<?> list) {
                json.name(name).open('[');
                list.forEach(item -> json.text(item.toString()));
                json.close(']');
            } else if (cells[i] instanceof Map<?, ?> map) {
                json.name(name).open('{');
                map.forEach((key, value) -> json.name(key.toString()).number(((Number) value).longValue()));
                json.close('}');
            } else {
                json.name(name).text(cells[i] == null ? null : cells[i].toString());
            }
        }
    }

    private void separated(Object[] cells, int count, char separator) {
        StringBuilder line = new StringBuilder();
        for (int i = 0; i < count; i++) {
            if (i > 0) {
                line.append(separator);
            }
            if (separator == ',') {
                append(line, csv(cells[i]));
            } else if (cells[i] instanceof byte[] bytes) {
                for (byte[] slice : LargeText.slices(bytes)) {
                    append(line, tsv(slice, console.outIsTty()));
                }
            } else {
                append(line, tsv(cells[i], console.outIsTty()));
            }
        }
        console.line(line.toString());
    }

    /** Appends text to the line, or prints both if the line would become large. */
    private void append(StringBuilder line, String text) {
        if (line.length() + text.length() <= LargeText.SLICE_BYTES) {
            line.append(text);
            return;
        }
        console.print(line.toString());
        console.print(text);
        line.setLength(0);
    }

    /** RFC 4180; bytes that are not UTF-8, and those that would be taken for it, as {@code base64:...}. */
    private static String csv(Object cell) {
        String text;
        if (cell instanceof byte[] bytes) {
            String utf8 = Bytes.utf8OrNull(bytes);
            text = utf8 != null && !utf8.startsWith(BASE64)
                    ? utf8
                    : BASE64 + Base64.getEncoder().encodeToString(bytes);
        } else {
            text = plain(cell);
        }
        if (CsvFormulas.needsEscape(text)) {
            // Always quoted: this is how import tells an escape from an apostrophe that is data.
            return "\"'" + text.replace("\"", "\"\"") + '"';
        }
        boolean quote = text.chars().anyMatch(c -> c == ',' || c == '"' || c == '\n' || c == '\r')
                || CsvFormulas.hasEmbeddedFormula(text);
        return quote ? '"' + text.replace("\"", "\"\"") + '"' : text;
    }

    /**
     * Backslash, tab, line feed and carriage return are escaped, bytes that are not UTF-8 are {@code \xHH}: reversible.
     *
     * @param isShown on a terminal, which would obey other control characters
     */
    private static String tsv(Object cell, boolean isShown) {
        String text = cell instanceof byte[] bytes ? Bytes.text(bytes) : plain(cell);
        StringBuilder out = new StringBuilder(text.length());
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            switch (c) {
                case '\\' -> out.append("\\\\");
                case '\t' -> out.append("\\t");
                case '\n' -> out.append("\\n");
                case '\r' -> out.append("\\r");
                default -> {
                    if (Words.isByte(text, i)) {
                        Bytes.escape(out, (byte) (c - 0xdc00));
                    } else if (isShown && Character.isISOControl(c)) {
                        for (byte each : Character.toString(c).getBytes(StandardCharsets.UTF_8)) {
                            Bytes.escape(out, each);
                        }
                    } else {
                        out.append(c);
                    }
                }
            }
        }
        return out.toString();
    }

    private static String plain(Object cell) {
        if (cell instanceof List<?> list) {
            return String.join(" ", list.stream().map(Object::toString).toList());
        } else if (cell instanceof Map<?, ?> map) {
            return map(map);
        }
        return cell == null ? "" : cell.toString();
    }

    /** Names and numbers in one cell. */
    static String map(Map<?, ?> map) {
        return String.join(
                " ",
                map.entrySet().stream()
                        .map(each -> each.getKey() + "=" + each.getValue())
                        .toList());
    }

    /**
     * Adds a field to the end of a JSON document; other formats have no place for it.
     *
     * @param value a number, a flag, bytes or text
     */
    public void after(String name, Object value) {
        if (format != Format.JSON) {
            return;
        }
        end();
        if (value instanceof byte[] bytes) {
            json.bytes(name, bytes);
        } else if (value instanceof Number number) {
            json.name(name).number(number.longValue());
        } else if (value instanceof Boolean flag) {
            json.name(name).bool(flag);
        } else {
            json.name(name).text(value == null ? null : value.toString());
        }
    }

    private void end() {
        begin();
        if (!ended && format == Format.JSON && !single) {
            json.close(']');
        }
        ended = true;
    }

    /** Nothing more comes, and something is missing: shows the rows of a table that are there, and gives a document no end. */
    public void breakOff() {
        if (format == Format.TABLE) {
            table.finish(false);
        }
    }

    /** Writes what is left. */
    @Override
    public void close() {
        end();
        if (format == Format.TABLE) {
            table.finish(output.pager());
        } else if (format == Format.JSON) {
            console.line(json.close('}').take());
        }
        console.flush();
    }
}
