package kvctl.cli.command.data;

import java.util.concurrent.Callable;
import kvctl.cli.core.options.TtlOption;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Keys;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Consistency;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Write;
import kvctl.client.Result;
import kvctl.protocol.Txn;
import kvctl.text.Durations;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Implements {@code kvctl ttl}, which shows or sets the time to live of a key. */
@Command(
        name = "ttl",
        header = "Show or set the time until a key ends (its time to live).",
        description =
                "%nPiped, it prints the seconds that are left, rounded up, or none; -o json has the milliseconds. A new "
                        + "end gives the key a new version. A key never ends early, but an outage can make it end late. "
                        + "If the key does not exist, the exit code is 3.",
        footer = {
            "  Show how long a key has left:",
            "    kvctl ttl session:ann",
            "  Let it end in half an hour:",
            "    kvctl ttl session:ann 30m"
        })
public final class Ttl implements Callable<Integer> {
    private final Shell shell;

    @Parameters(index = "0", paramLabel = "KEY", description = "The key, 1 to 1024 bytes.")
    private String key;

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "TIME",
            description = "Let the key end this long from now, such as 500ms, 30s, 2h or 7d.")
    private String time;

    @Mixin
    private final RequestOption request = new RequestOption();

    public Ttl(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        byte[] k = Keys.of(key);
        if (time != null) {
            Txn txn = Txn.when(Txn.Condition.exists(k)).then(Txn.Write.expire(k, TtlOption.parseMs(time)));
            return change(shell, "expire", txn, request);
        }
        if (request.id() != null) {
            throw UserException.usage("--request-id repeats a write, but 'ttl' without TIME only reads.", null);
        }
        Result found = shell.client().get(k, shell.settings().reads());
        if (!found.done()) {
            throw shell.client().notFound(k, found);
        }
        show(k, found);
        Consistency.tell(shell, found);
        return 0;
    }

    private void show(byte[] k, Result found) {
        long ms = found.ttlMs();
        Format format = shell.settings().format();
        if (format == Format.AUTO || format == Format.RAW) {
            boolean isForPerson = format == Format.AUTO && shell.console().outIsTty();
            shell.console().line(ms == 0 ? "none" : isForPerson ? Durations.format(ms) : "" + (ms + 999) / 1000);
            shell.console().flush();
            return;
        }
        try (Rows rows = shell.row("ttl", Column.bytes("key"), Column.TTL, Column.number("version"))) {
            rows.row(k, Column.ttl(ms), found.version());
        }
    }

    /**
     * Returns whether {@code get} and {@code scan} print the remaining TTL. It is printed only in tables and JSON,
     * because scripts rely on the released columns of CSV and TSV.
     */
    static boolean isShown(Shell shell) {
        return shell.writesTable() || shell.settings().format().isJson();
    }

    private static int change(Shell shell, String verb, Txn txn, RequestOption request) {
        Result result = shell.client().transact(verb, txn, request.id());
        if (!result.done() && result.version() == 0) {
            throw shell.client().notFound(txn.firstKey(), result);
        }
        return Write.report(shell, verb, txn.firstKey(), result);
    }

    /** Implements {@code kvctl persist}, which removes the TTL of a key. */
    @Command(
            name = "persist",
            header = "Take a key's end away, so that it stays.",
            description = "%nA key without an end stays as it is. If the key does not exist, the exit code is 3.",
            footer = {"  Keep a key that was stored with --ttl:", "    kvctl persist session:ann"})
    static final class Persist implements Callable<Integer> {
        private final Shell shell;

        @Parameters(paramLabel = "KEY", description = "The key, 1 to 1024 bytes.")
        private String key;

        @Mixin
        private final RequestOption request = new RequestOption();

        Persist(Shell shell) {
            this.shell = shell;
        }

        @Override
        public Integer call() {
            byte[] k = Keys.of(key);
            return change(shell, "persist", Txn.when(Txn.Condition.hasTtl(k)).then(Txn.Write.persist(k)), request);
        }
    }
}
