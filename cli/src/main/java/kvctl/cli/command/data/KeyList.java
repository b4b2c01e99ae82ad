package kvctl.cli.command.data;

import java.util.concurrent.Callable;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Keys;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Consistency;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Words;
import kvctl.client.Scan;
import kvctl.protocol.Response;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code kvctl keys}, which lists the keys with a prefix, without their values. */
@Command(
        name = "keys",
        header = "List keys by prefix, one per line.",
        description =
                "%nKeys come in order, as their exact bytes. On a terminal only the first 100 are shown; piped, all "
                        + "of them. A key that contains a line feed can't be printed on one line: it is left out, "
                        + "and the exit code is 13.",
        footer = {
            "  List the keys that begin with user:",
            "    kvctl keys user:",
            "  Print the value of each:",
            "    kvctl keys user: | while read -r key; do kvctl get \"$key\"; done",
            "  The same, also for keys that contain line feeds:",
            "    kvctl keys user: -0 | xargs -0 kvctl get"
        })
public final class KeyList implements Callable<Integer> {
    private static final int TERMINAL_LIMIT = 100;

    private final Shell shell;

    @Parameters(
            arity = "0..1",
            paramLabel = "PREFIX",
            description = "List only keys that begin with this; all keys " + "if missing.")
    private String prefix = "";

    @Option(
            names = {"-0", "--null"},
            description = "End each key with a zero byte instead of a line feed.")
    private boolean isNull;

    public KeyList(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        Connection connection = shell.client();
        Scan scan = connection.scan(
                Bytes.of(prefix), new byte[0], Long.MAX_VALUE, shell.settings().reads());
        Format format = shell.settings().format();
        long keys = 0;
        if (format == Format.AUTO || format == Format.RAW) {
            keys = lines(
                    connection,
                    scan,
                    format == Format.AUTO && !isNull && shell.console().outIsTty());
        } else {
            // Closed only after the last page, so that a partial result does not look complete.
            Rows rows = shell.rows("keys", Column.bytes("key"));
            try {
                for (var page = connection.await(scan.next()); !page.isEmpty(); page = connection.await(scan.next())) {
                    page.forEach(row -> rows.row((Object) row.key()));
                    keys += page.size();
                }
            } catch (RuntimeException e) {
                rows.breakOff();
                throw e;
            }
            rows.close();
        }
        Consistency.tell(shell, scan.oldest());
        connection.tellNone(keys, prefix);
        return 0;
    }

    /**
     * Prints one key per line and returns the number of keys that were scanned, including any that were not printed.
     */
    private long lines(Connection connection, Scan scan, boolean isShown) {
        Console console = shell.console();
        byte end = (byte) (isNull ? 0 : '\n');
        long count = 0;
        int unfit = 0;
        for (var page = connection.await(scan.next()); !page.isEmpty(); page = connection.await(scan.next())) {
            for (Response.Row row : page) {
                count++;
                if (isShown && count > TERMINAL_LIMIT) {
                    shell.note("-- more: kvctl scan " + (prefix.isEmpty() ? "" : Words.quoted(prefix) + " ") + "--from "
                            + Keys.word(row.key()) + " --keys-only");
                    return count;
                } else if (isShown) {
                    console.line(Bytes.toPrintable(row.key(), false));
                } else if (has(row.key(), end)) {
                    unfit++;
                } else {
                    console.write(row.key());
                    console.write(new byte[] {end});
                }
            }
        }
        console.flush();
        if (unfit > 0) {
            throw new UserException(
                    ExitCode.OUTPUT,
                    Words.count(unfit, "key") + " with a " + (isNull ? "zero byte" : "line feed") + " left out.",
                    (isNull ? "" : "-0 ends keys with a zero byte; ") + "-o json lists them all");
        }
        return count;
    }

    private static boolean has(byte[] key, byte wanted) {
        for (byte each : key) {
            if (each == wanted) {
                return true;
            }
        }
        return false;
    }
}
