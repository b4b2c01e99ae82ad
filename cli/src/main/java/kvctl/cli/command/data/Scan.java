package kvctl.cli.command.data;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.core.options.ReadOptions;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Keys;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Consistency;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Words;
import kvctl.client.Result;
import kvctl.protocol.Response;
import kvctl.text.Bytes;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code kvctl scan}, which lists or counts the keys with a prefix, in key order. */
@Command(
        name = "scan",
        header = "List keys and values by prefix, in key order.",
        description = "%nEach shard is read linearizably, unless --read relaxes that; different shards may be read at "
                + "different moments. On a terminal 100 keys are shown, unless --limit is given; piped, all "
                + "of them.",
        footer = {
            "  List the keys and values that begin with user:",
            "    kvctl scan user:",
            "  Count them:",
            "    kvctl scan user: --count",
            "  List 20 keys from a given key on:",
            "    kvctl scan log: --from log:2024 --limit 20 -o json",
            "  Read from the replicas on n3; the values may be old:",
            "    kvctl scan user: --read stale --from-node n3"
        })
public final class Scan implements Callable<Integer> {
    private static final int TERMINAL_LIMIT = 100;

    private final Shell shell;

    @Parameters(
            arity = "0..1",
            paramLabel = "PREFIX",
            description = "List only keys that begin with this; all keys " + "if missing.")
    private String prefix = "";

    @Option(names = "--from", paramLabel = "KEY", description = "Start at this key.")
    private String from;

    @Option(names = "--limit", paramLabel = "N", description = "List at most N keys.")
    private Integer limit;

    @Option(names = "--keys-only", description = "Leave out the values.")
    private boolean keysOnly;

    @Option(names = "--count", description = "Print only the number of keys.")
    private boolean count;

    @Option(names = "--read", paramLabel = "LEVEL", description = ReadOptions.LEVEL)
    private String level;

    @Option(names = "--from-node", paramLabel = "NODE", description = ReadOptions.NODE)
    private String node;

    public Scan(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        if (limit != null && limit < 1) {
            throw UserException.usage("--limit must be 1 or more, not " + limit + ".", null);
        }
        if (count) {
            return count();
        }
        long most = limit != null ? limit : shell.console().outIsTty() ? TERMINAL_LIMIT : Long.MAX_VALUE;
        byte[] next = null;
        Column[] columns = shown(Column.bytes("key"), Column.number("version"), Column.TTL, Column.bytes("value"))
                .toArray(Column[]::new);
        // Closed only after the last page, so that a partial result does not look complete.
        Rows rows = shell.rows("scan", columns);
        Connection connection = shell.client();
        // Request one extra key to find out whether more keys follow the limit.
        long asked = most == Long.MAX_VALUE ? most : most + 1;
        kvctl.client.Scan scan = scan(connection, asked);
        long left = most;
        try {
            for (var page = connection.await(scan.next()); !page.isEmpty(); page = connection.await(scan.next())) {
                for (Response.Row row : page) {
                    if (left-- == 0) {
                        next = row.key();
                    } else {
                        rows.row(shown(row.key(), row.version(), Column.ttl(row.ttlMs()), row.value())
                                .toArray());
                    }
                }
            }
        } catch (RuntimeException e) {
            rows.breakOff();
            throw e;
        }
        rows.after("more", next != null);
        if (next != null) {
            rows.after("next", next);
        }
        tell(scan.oldest(), rows);
        rows.close();
        connection.tellNone(most - left, prefix);
        if (next != null && shell.console().errIsTty()) {
            shell.note("-- more: kvctl scan " + (prefix.isEmpty() ? "" : Words.quoted(prefix) + " ") + "--from "
                    + Keys.word(next) + (keysOnly ? " --keys-only" : ""));
        }
        return 0;
    }

    /**
     * Returns the column definitions or the cells that this scan prints. The TTL is included only in some output
     * formats, and the value is omitted with {@code --keys-only}.
     */
    private <T> List<T> shown(T key, T version, T ttl, T value) {
        List<T> shown = new ArrayList<>(List.of(key, version));
        if (Ttl.isShown(shell)) {
            shown.add(ttl);
        }
        if (!keysOnly) {
            shown.add(value);
        }
        return shown;
    }

    private int count() {
        Format format = shell.settings().format();
        Rows rows = format == Format.AUTO ? null : shell.row("count", Column.number("keys"));
        Connection connection = shell.client();
        kvctl.client.Scan scan = scan(connection, limit == null ? Long.MAX_VALUE : limit);
        long keys = connection.await(scan.count());
        if (rows == null) {
            shell.console().line("" + keys);
            shell.console().flush();
            Consistency.tell(shell, scan.oldest());
        } else {
            rows.row(keys);
            tell(scan.oldest(), rows);
            rows.close();
        }
        connection.tellNone(keys, prefix);
        return 0;
    }

    /**
     * Reports the read level and the staleness of the stalest page of a non-linearizable scan. Does nothing if
     * {@code oldest} is null, which means that all pages were linearizable.
     */
    private void tell(Result oldest, Rows rows) {
        if (oldest != null) {
            rows.after("read", Consistency.word(oldest.relaxed().level()));
            rows.after(
                    "heard_ms",
                    oldest.relaxed().heardMs() < 0 ? null : oldest.relaxed().heardMs());
            Consistency.tell(shell, oldest);
        }
    }

    private kvctl.client.Scan scan(Connection connection, long most) {
        byte[] first = from == null ? new byte[0] : Bytes.of(from);
        return connection.scan(Bytes.of(prefix), first, most, ReadOptions.of(shell, level, node));
    }
}
