package kvctl.cli.command.importexport;

import java.io.BufferedOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import kvctl.cli.core.options.ReadOptions;
import kvctl.cli.core.output.AtomicOutputStream;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.OutputFormat;
import kvctl.cli.core.output.OutputOptions;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.ClusterConnection;
import kvctl.cli.core.shell.KeyProgress;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CliText;
import kvctl.client.Scan;
import kvctl.protocol.Response;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.FileErrorMessages;
import kvctl.text.UserException;
import kvctl.text.Words;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code kvctl export}, which writes keys, values and TTLs in a format that {@code import} can read. */
@Command(
        name = "export",
        header = "Write keys and values in a format 'import' can read.",
        description = "%nWrites all keys, or those with a prefix, in order, to standard output or a file. The"
                + " format is TSV, unless -o or the file extension selects json, ndjson or csv. Each shard"
                + " is read linearizably; different shards may be read at different moments. The remaining"
                + " TTL of a key is written as ttl_ms, in milliseconds.",
        footer = {
            "  Save all keys to a file:",
            "    kvctl export --out all.tsv",
            "  Save the keys that begin with user:",
            "    kvctl export user: --out users.csv",
            "  Copy all keys to another cluster:",
            "    kvctl export | kvctl -c other import -"
        })
public final class ExportKeysCommand implements Callable<Integer> {
    /** Matches a PREFIX argument that looks like a file name, which suggests that the user meant {@code --out}. */
    private static final String FILE_NAME_REGEX = "-|(~|[.]{1,2})?/.*|.*[.][A-Za-z][A-Za-z0-9]{1,7}";

    private static final long RESTART_NEEDED = -1;

    /**
     * Determines how an export writes TTLs. A table without TTLs must have the same columns as in earlier releases, but
     * its header is written before it is known whether any key has a TTL.
     */
    private enum TtlOutputMode {
        COLUMN,
        /**
         * Appends an extra {@code ttl_ms=} cell to each row that has a TTL. Used when the output cannot be rewritten or
         * has no header.
         */
        EXTRA_CELL,
        /** Aborts the export at the first key with a TTL, so that the export can be restarted with a TTL column. */
        RESTART_ON_TTL
    }

    private final Shell shell;

    @Parameters(
            arity = "0..1",
            paramLabel = "PREFIX",
            description = "Write only keys that begin with this; all keys if omitted.")
    private String prefix = "";

    @Option(
            names = "--out",
            paramLabel = "FILE",
            description = "Write to this file. An existing file is replaced when the new one is complete.")
    private @Nullable String out;

    @Option(names = "--read", paramLabel = "LEVEL", description = ReadOptions.LEVEL_DESCRIPTION)
    private String level;

    @Option(names = "--from-node", paramLabel = "NODE", description = ReadOptions.NODE_DESCRIPTION)
    private String node;

    public ExportKeysCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        out = "-".equals(out) ? null : out;
        OutputFormat format = shell.settings().outputFormat();
        if (format == OutputFormat.AUTO) {
            shell.session().applySettings(shell.settings().withFormat(defaultFormat()));
        } else if (format == OutputFormat.TABLE) {
            throw UserException.usage(
                    "'import' can't read tables.", "choose -o tsv, csv, json or ndjson; kvctl scan shows a table");
        }
        OutputOptions output = shell.settings().output();
        boolean isJson = output.format().isJson();
        boolean canRestart = out != null && output.header() && !AtomicOutputStream.isWrittenInPlace(Path.of(out));
        TtlOutputMode ttlMode =
                isJson ? TtlOutputMode.COLUMN : canRestart ? TtlOutputMode.RESTART_ON_TTL : TtlOutputMode.EXTRA_CELL;
        long keys = out == null ? writeRows(ttlMode) : exportToFile(ttlMode);
        if (keys == RESTART_NEEDED) {
            keys = exportToFile(TtlOutputMode.COLUMN);
        }
        if (out != null) {
            shell.output().printInfo(String.format("%,d %s written to %s.", keys, Words.pluralize(keys, "key"), out));
        }
        if (keys == 0 && prefix.matches(FILE_NAME_REGEX)) {
            shell.output()
                    .printInfo("No key begins with '" + prefix + "'. To write a file: "
                            + shell.output().suggestedCommandPrefix() + " export --out "
                            + (prefix.equals("-") ? "FILE" : CliText.quoteForHint(prefix)));
        }
        return 0;
    }

    /** Returns the format that the output file's extension implies, or else TSV, which is the fastest to parse. */
    private OutputFormat defaultFormat() {
        for (OutputFormat each : List.of(OutputFormat.CSV, OutputFormat.NDJSON, OutputFormat.JSON)) {
            if (out != null && out.toLowerCase(Locale.ROOT).endsWith("." + each.optionValue())) {
                return each;
            }
        }
        return OutputFormat.TSV;
    }

    private long exportToFile(TtlOutputMode ttlMode) {
        Console console = shell.console();
        try (AtomicOutputStream file = AtomicOutputStream.open(Path.of(out))) {
            Console.OutputDestination previousTarget =
                    console.redirectOutput(new Console.OutputDestination(new BufferedOutputStream(file), false));
            long keys;
            try {
                keys = writeRows(ttlMode);
            } finally {
                console.restoreOutput(previousTarget);
            }
            if (keys != RESTART_NEEDED) {
                file.commit();
            }
            return keys;
        } catch (IOException e) {
            throw new UserException(
                    ExitCode.OUTPUT, "Cannot write " + out + ": " + FileErrorMessages.reason(e) + ".", null, e);
        }
    }

    /**
     * Writes all matching keys and returns their number, or {@code RESTART_NEEDED} if the export must be repeated with
     * a TTL column. Nothing is written before the first page arrives, and the output is closed only after the last
     * page, so that a partial result does not look complete.
     */
    private long writeRows(TtlOutputMode ttlMode) {
        ClusterConnection connection = shell.keyValueConnection();
        Scan scan = connection.scan(
                Bytes.fromText(prefix), new byte[0], Long.MAX_VALUE, ReadOptions.resolveReadMode(shell, level, node));
        List<Response.Row> page = connection.await(scan.next());
        Column[] columns = {
            Column.ofKeyOrValue("key"), Column.ofInteger("version"), Column.ofKeyOrValue("value"), Column.TTL
        };
        RowWriter rows =
                shell.output().openRowWriter("scan", Arrays.copyOf(columns, ttlMode == TtlOutputMode.COLUMN ? 4 : 3));
        long keys = 0;
        try (KeyProgress progress = new KeyProgress(shell, "exported")) {
            while (!page.isEmpty()) {
                if (ttlMode == TtlOutputMode.RESTART_ON_TTL && Response.Row.anyEnds(page)) {
                    return RESTART_NEEDED;
                }
                // The nodes read the next page while this one is formatted.
                CompletableFuture<List<Response.Row>> nextPage = scan.next();
                page.forEach(row -> writeRow(rows, row, ttlMode));
                keys += page.size();
                // A pipe may end on the same terminal, where the redrawn line would erase the other program's output.
                if (out != null) {
                    progress.updateOnTerminal(keys, KeyProgress.UNKNOWN_TOTAL);
                }
                page = connection.await(nextPage);
            }
        }
        rows.close();
        connection.missingKeys().printHintIfScanEmpty(keys, prefix);
        return keys;
    }

    private static void writeRow(RowWriter rows, Response.Row row, TtlOutputMode ttlMode) {
        if (ttlMode == TtlOutputMode.COLUMN) {
            rows.writeRow(row.key(), row.version(), row.value(), Column.ttlCellValue(row.ttlMs()));
        } else if (row.ttlMs() == 0) {
            rows.writeRow(row.key(), row.version(), row.value());
        } else {
            rows.writeRowWithExtraCells(
                    row.key(), row.version(), row.value(), ImportEntry.TTL_CELL_PREFIX + row.ttlMs());
        }
    }
}
