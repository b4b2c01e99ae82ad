package kvctl.cli.ui.browser;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import kvctl.cli.core.output.JsonWriter;

/**
 * Formats the results of commands in the simulation, with the column names of the CLI. A cell is a number, a string or
 * null.
 */
record CommandOutput(boolean isJson) {
    /** Removes the output options from the arguments. Text output is tab-separated, and never has a header. */
    static CommandOutput takeFrom(CommandArguments args) {
        args.takeFlag("--no-header");
        return new CommandOutput(args.takeChoice("-o", "json", "tsv"));
    }

    /** Formats a result that has one row. Its text form names each column. */
    String formatRow(List<String> columns, Object... cells) {
        if (isJson) {
            return writeRow(new JsonWriter(), columns, cells).toString();
        }
        return IntStream.range(0, cells.length)
                .filter(i -> cells[i] != null)
                .mapToObj(i -> columns.get(i) + " " + cells[i])
                .collect(Collectors.joining(", "));
    }

    String formatRows(List<String> columns, List<Object[]> rows) {
        if (isJson) {
            return beginRows(columns, rows).endContainer('}').toString();
        }
        return rows.stream()
                .map(row -> IntStream.range(0, row.length)
                        .mapToObj(i -> row[i] == null ? "" : row[i].toString())
                        .collect(Collectors.joining("\t")))
                .collect(Collectors.joining("\n"));
    }

    /** Begins a JSON object with the field {@code rows}. The caller may add fields, and must end the object. */
    static JsonWriter beginRows(List<String> columns, List<Object[]> rows) {
        JsonWriter json = new JsonWriter().beginContainer('{').beginContainer("rows", '[');
        rows.forEach(row -> writeRow(json, columns, row));
        return json.endContainer(']');
    }

    private static JsonWriter writeRow(JsonWriter json, List<String> columns, Object[] cells) {
        json.beginContainer('{');
        for (int i = 0; i < cells.length; i++) {
            json.writeFieldName(columns.get(i));
            if (cells[i] instanceof Number number) {
                json.writeNumber(number.longValue());
            } else {
                json.writeString((String) cells[i]);
            }
        }
        return json.endContainer('}');
    }
}
