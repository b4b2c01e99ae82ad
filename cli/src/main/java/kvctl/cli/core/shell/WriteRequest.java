package kvctl.cli.core.shell;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.KeyTextCodec;
import kvctl.cli.core.output.OutputFormat;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.syntax.InvisibleCharacters;
import kvctl.client.RequestId;
import kvctl.client.Result;
import kvctl.protocol.Ack;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import kvctl.text.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * A write to a single key, shared by all commands that write, together with the code that prints its result.
 *
 * @param version the expected version; see {@link kvctl.client.KeyValueOperations#writeAsync}
 * @param value the value, or null for a delete
 * @param id the request id of an earlier write to retry, or null for a new request
 * @param ack the acknowledgement mode, or null for the default of the cluster's topology
 * @param ttlMs the TTL for a put or CAS, or 0 if the key does not expire
 */
public record WriteRequest(
        Op op,
        byte[] key,
        long version,
        byte @Nullable [] value,
        @Nullable RequestId id,
        @Nullable Ack ack,
        long ttlMs) {
    /** Creates a write request without a TTL. */
    public WriteRequest(Op op, byte[] key, long version, byte @Nullable [] value, @Nullable RequestId id, Ack ack) {
        this(op, key, version, value, id, ack, 0);
    }

    /**
     * Recognizes {@code put KEY VALUE}, {@code append KEY VALUE} and {@code delete KEY} without the argument parser,
     * which would take longer than the write itself.
     *
     * @return the write, or null if the arguments are another command or need the full command's validation
     */
    public static @Nullable WriteRequest tryParseSimpleWrite(Shell shell, String... args) {
        Op op = args.length == 3 ? Op.PUT : Op.DELETE;
        op = args.length == 3 && args[0].equals("append") ? Op.APPEND : op;
        if (args.length < 2 || args.length > 3 || !args[0].equals(op.word())) {
            return null;
        }
        byte[] key = Bytes.fromText(args[1]);
        byte[] value = op == Op.DELETE ? null : Bytes.fromText(args[2]);
        boolean needsFullParser = args[1].startsWith("-")
                || Limits.validateKey(key) != null
                || InvisibleCharacters.describeIfPresent(args[1]) != null
                || op == Op.DELETE && KeyTextCodec.notFoundHint(key) != null
                || value != null && (args[2].startsWith("-") || args[2].endsWith("\r"))
                || value != null && Limits.validateValueSize(value.length) != null;
        return needsFullParser
                ? null
                : new WriteRequest(op, key, 0, value, null, shell.settings().ack());
    }

    /** Converts the put or CAS to a transaction, because only transactions can set a TTL. */
    Txn toTransaction() {
        Txn.Write put = Txn.Write.put(key, value, ttlMs);
        return op == Op.CAS ? Txn.when(Txn.Condition.version(key, version)).then(put) : Txn.of(put);
    }

    /** Sends the write, waits for the response and prints the result. */
    public int executeAndPrint(Shell shell) {
        return printResult(shell, op.word(), shell.keyValueConnection().write(this));
    }

    public int printResult(Shell shell, String verb, Result result) {
        return printResult(shell, verb, key, result);
    }

    public static int printResult(Shell shell, String verb, byte[] key, Result result) {
        OutputFormat format = shell.settings().outputFormat();
        if (format == OutputFormat.AUTO || format == OutputFormat.RAW) {
            // A write has no value to print in the raw output format (-o raw).
            printOk(shell, describeResult(result));
            return 0;
        }
        List<Column> columns = new ArrayList<>(List.of(
                Column.ofKeyOrValue("key"),
                Column.ofBoolean("changed"),
                Column.ofInteger("version"),
                Column.ofInteger("shard"),
                Column.ofText("group"),
                Column.ofInteger("index")));
        List<Object> cells = new ArrayList<>(Arrays.asList(
                key,
                result.done(),
                result.done() && !result.mayBeLost() ? result.version() : null,
                result.shardId(),
                shell.connection().groupName(result.groupId()),
                result.index()));
        if (result.response() instanceof Response.Accepted accepted) {
            columns.addAll(List.of(
                    Column.ofText("ack"),
                    Column.ofText("node"),
                    Column.ofInteger("term"),
                    Column.ofBoolean("may_be_lost")));
            cells.addAll(List.of("leader", result.node(), accepted.term(), true));
        }
        try (RowWriter rows = shell.output().openSingleRowWriter(verb, columns.toArray(Column[]::new))) {
            rows.writeRow(cells.toArray());
        }
        return 0;
    }

    /**
     * Prints the "ok" line of a write, but only on a terminal. Scripts do not need it, and can request an output format
     * to get the result.
     */
    public static void printOk(Shell shell, String detail) {
        if (shell.console().isStdoutTty() && !shell.settings().isQuiet()) {
            shell.console().println((shell.console().colorize(Color.GREEN, "ok") + "  " + detail).stripTrailing());
        }
    }

    private static String describeResult(Result result) {
        if (result.mayBeLost()) {
            return "on the disk of " + result.node() + " alone (index " + result.index()
                    + "): it is lost if another node takes over before it is replicated";
        }
        if (!result.done()) {
            return result.version() == 0 ? "there was no such key" : "nothing to change";
        }
        return result.version() == 0 ? "" : "version " + result.version();
    }
}
