package kvctl.cli.command.data;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Keys;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Consistency;
import kvctl.cli.core.shell.RequestPipeline;
import kvctl.cli.core.shell.Shell;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.protocol.Limits;

/**
 * Reads several keys for {@code kvctl get}. The requests are pipelined, and the results are printed in argument order,
 * including those for keys that do not exist.
 */
final class GetSeveral {
    /**
     * The response size that is assumed for pipeline backpressure, because the real size is not known in advance. It is
     * chosen so that the responses in flight, at most eight values of the maximum size, fit into the heap of a
     * short-lived command.
     */
    private static final int ANSWER_BYTES = Limits.MAX_VALUE_BYTES / 4;

    private final Shell shell;
    private final Connection connection;
    private final Format format;
    private final List<Column> columns = new ArrayList<>();
    private Rows rows;
    private int code;

    private GetSeveral(Shell shell) {
        this.shell = shell;
        this.connection = shell.client();
        this.format = shell.settings().format();
    }

    static int run(Shell shell, List<String> words, Reads reads) {
        List<byte[]> keys = words.stream().map(Keys::of).toList();
        return new GetSeveral(shell).run(keys, reads);
    }

    private int run(List<byte[]> keys, Reads reads) {
        RequestPipeline<byte[]> ahead = new RequestPipeline<>(connection, this::tell);
        for (byte[] key : keys) {
            ahead.send(key, key, ANSWER_BYTES, () -> connection.getAsync(key, reads));
        }
        ahead.end();
        if (rows != null && ahead.failure() != null) {
            rows.breakOff();
        } else if (rows != null) {
            rows.close();
        }
        shell.console().flush();
        if (ahead.failure() != null) {
            throw ahead.failure();
        }
        return code;
    }

    private void tell(byte[] key, Result found) {
        if (!found.done()) {
            code = shell.errors().report(connection.notFound(key, found));
        }
        Console console = shell.console();
        if (format != Format.AUTO && format != Format.RAW) {
            row(key, found);
        } else if (format == Format.RAW) {
            console.write(found.done() ? found.value() : new byte[0]);
        } else if (!console.outIsTty()) {
            line(found.done() ? found.value() : new byte[0]);
        } else if (found.done()) {
            Get.show(shell, found);
            Consistency.tell(shell, found);
        }
    }

    private void row(byte[] key, Result found) {
        List<Column> described = new ArrayList<>();
        List<Object> cells = Get.cells(shell, key, found, described);
        if (rows == null) {
            columns.addAll(described);
            rows = shell.rows("get", columns.toArray(Column[]::new));
        }
        rows.row(Arrays.copyOf(cells.toArray(), columns.size()));
    }

    /** Prints a value, followed by a line feed unless the value already ends with one. */
    private void line(byte[] value) {
        shell.console().write(value);
        if (value.length == 0 || value[value.length - 1] != '\n') {
            shell.console().print("\n");
        }
    }
}
