package kvctl.cli.command.data;

import java.util.List;
import java.util.function.ToIntFunction;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.ConfirmPrompt;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Keys;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.RequestPipeline;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Write;
import kvctl.client.Result;
import kvctl.client.Scan;
import kvctl.protocol.Ack;
import kvctl.protocol.Op;
import kvctl.protocol.Response;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Deletes a list of keys or all keys with a prefix. The requests are pipelined, and the numbers of deleted and missing
 * keys are reported at the end.
 */
final class DeleteSeveral {
    private final Shell shell;
    private final Ack ack;
    private final boolean mustExist;
    private final Connection connection;
    private final RequestPipeline<byte[]> ahead;
    private long deleted;
    private long missing;
    private int code;

    private DeleteSeveral(Shell shell, Ack ack, boolean mustExist) {
        this.shell = shell;
        this.ack = ack;
        this.mustExist = mustExist;
        this.connection = shell.client();
        this.ahead = new RequestPipeline<>(connection, this::count);
    }

    /**
     * Runs {@code action} on a new instance and returns its exit code. If the user cancels the command, the error
     * states what is known about the outcome of the deletes.
     */
    static int run(Shell shell, Ack ack, boolean mustExist, ToIntFunction<DeleteSeveral> work) {
        shell.underWay("delete of several keys");
        try {
            return work.applyAsInt(new DeleteSeveral(shell, ack, mustExist));
        } catch (Shell.Cancelled e) {
            throw Connection.cancelled(shell.underWay(), null, e);
        } finally {
            shell.underWay(null);
        }
    }

    int keys(List<String> words) {
        List<byte[]> keys = words.stream().map(Keys::of).toList();
        keys.forEach(this::send);
        return end(shell.console().outIsTty());
    }

    int prefix(List<String> words, boolean yes) {
        byte[] prefix = Bytes.of(words.get(0));
        if (words.size() > 1) {
            throw UserException.usage("--prefix takes one prefix, not " + words.size() + ".", null);
        }
        if (prefix.length == 0) {
            throw UserException.usage("An empty prefix would match every key.", "kvctl keys lists them all");
        }
        String what = " that begin with " + Keys.name(prefix);
        long count = connection.await(scan(prefix).count());
        if (count == 0 && mustExist) {
            throw new UserException(ExitCode.NOT_FOUND, "There are no keys" + what + ".", null);
        }
        connection.tellNone(count, words.get(0));
        boolean asks = count > 0 && !yes && shell.console().interactive();
        if (asks && !ConfirmPrompt.yes(shell.console(), "Delete " + number(count) + what + "?")) {
            throw new UserException(
                    ExitCode.UNSAFE, "Not confirmed: nothing was deleted.", "--yes deletes without asking");
        }
        Scan scan = scan(prefix);
        for (var page = connection.await(scan.next()); !page.isEmpty(); page = connection.await(scan.next())) {
            for (Response.Row row : page) {
                send(row.key());
            }
        }
        return end(true);
    }

    private Scan scan(byte[] prefix) {
        return connection.scan(prefix, new byte[0], Long.MAX_VALUE, null);
    }

    private void send(byte[] key) {
        ahead.send(key, key, 0, () -> connection.send(new Write(Op.DELETE, key, 0, null, null, ack)));
    }

    private void count(byte[] key, Result result) {
        if (result.done()) {
            deleted++;
            return;
        }
        missing++;
        if (mustExist) {
            code = shell.errors().report(connection.notFound(key, result));
        }
    }

    private int end(boolean tells) {
        ahead.end();
        if (ahead.failure() != null && deleted > 0) {
            UserException known = shell.errors().known(ahead.failure());
            throw new UserException(
                            known.code(),
                            known.getMessage(),
                            number(deleted) + " deleted before that; the same again deletes the rest",
                            known)
                    .partlyDone(true);
        } else if (ahead.failure() != null) {
            throw ahead.failure();
        }
        Format format = shell.settings().format();
        if (format != Format.AUTO && format != Format.RAW) {
            try (Rows rows = shell.row("deleted", Column.number("deleted"), Column.number("missing"))) {
                rows.row(deleted, missing);
            }
        } else if (tells) {
            shell.note(number(deleted) + " deleted" + (missing == 0 ? "." : ", " + missing + " not found."));
        }
        return code;
    }

    private static String number(long keys) {
        return String.format("%,d %s", keys, keys == 1 ? "key" : "keys");
    }
}
