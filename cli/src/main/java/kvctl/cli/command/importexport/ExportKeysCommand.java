package kvctl.cli.command.importexport;

import java.io.BufferedOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import kvctl.cli.core.options.ReadOptions;
import kvctl.cli.core.shell.Shell;
import kvctl.client.Reads;
import kvctl.ops.ClusterConnection;
import kvctl.ops.ResultFiles;
import kvctl.ops.backup.ExistingFileGuard;
import kvctl.ops.importexport.KeyExport;
import kvctl.ops.importexport.RowSpool;
import kvctl.ops.output.AtomicOutputStream;
import kvctl.ops.output.Column;
import kvctl.ops.output.Console;
import kvctl.ops.output.OutputFormat;
import kvctl.ops.output.RowWriter;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.SymbolicLinks;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.FileErrorMessages;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import kvctl.text.Words;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code kvctl export}, which writes keys, values and TTLs in a format that {@code import} can read. */
@Command(
        header = "Write keys and values in a format 'import' can read.",
        description = "%nWrites all keys, or those with a prefix, in order, to standard output or a file. The"
                + " format is TSV, unless -o or the file extension selects json, ndjson or csv. Each shard"
                + " is read as it was at one moment, so no transaction is split; different shards may be read at"
                + " different moments. The remaining"
                + " TTL of a key is written as ttl_ms, in milliseconds, and an absolute expiry time also as"
                + " expires_at_ms.",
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

    /** Matches the start of an export in any format that has a header or a schema. */
    private static final String EXPORT_START_REGEX = "(key[\t,]version[\t,]value|\\{\"schema\":\"kvctl/scan/1\")";

    /** Matches the start of an export in CSV or TSV without a header, which is a key and a version. */
    private static final String FIRST_ROW_REGEX = "([^\t\n]++\t[0-9]++\t|((\"[^\"]*+\")++|[^,\n]++),[0-9]++,)";

    /** Matches the whole of an export without keys, which is only a header or an empty array. */
    private static final String EMPTY_EXPORT_REGEX =
            "(key[\t,]version[\t,]value|\\{\"schema\":\"kvctl/scan/1\",\"rows\":\\[]})\\s*\\z";

    private final Shell shell;

    @Parameters(
            arity = "0..1",
            paramLabel = "PREFIX",
            description = "Write only keys that begin with this; all keys if omitted.")
    private String prefix = "";

    @Option(
            names = "--out",
            paramLabel = "FILE",
            description =
                    "Write to this file. An earlier export is replaced when the new one is complete, or renamed if the new one is empty; any other file is kept.")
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
                    "'import' can't read tables.",
                    Text.of("choose -o tsv, csv, json or ndjson; ", Suggestion.of("scan"), " shows a table"));
        }
        long keys = out == null ? exportKeys(temporaryDirectory()) : exportToFile(Path.of(out));
        if (out != null) {
            shell.output().printInfo(String.format("%,d %s written to %s.", keys, Words.pluralize(keys, "key"), out));
        }
        if (keys == 0 && prefix.matches(FILE_NAME_REGEX)) {
            shell.output()
                    .printInfo(Text.of(
                            "No key begins with '",
                            prefix,
                            "'. To write a file: ",
                            Suggestion.of("export --out", prefix.equals("-") ? "FILE" : prefix)));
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

    private Path temporaryDirectory() {
        String configured = shell.console().env().getOrDefault("TMPDIR", "");
        return Path.of(configured.isEmpty() ? System.getProperty("java.io.tmpdir") : configured);
    }

    private long exportToFile(Path path) {
        Console console = shell.console();
        boolean isInPlace = AtomicOutputStream.isWrittenInPlace(path);
        try (AtomicOutputStream file = AtomicOutputStream.open(path)) {
            requireReplaceable(path);
            Path spoolDirectory = isInPlace
                    ? temporaryDirectory()
                    : SymbolicLinks.resolve(path).toAbsolutePath().getParent();
            Console.OutputDestination previousTarget =
                    console.redirectOutput(new Console.OutputDestination(new BufferedOutputStream(file), false));
            long keys;
            try {
                keys = exportKeys(spoolDirectory);
            } finally {
                console.restoreOutput(previousTarget);
            }
            if (keys == 0 && !ResultFiles.isReplaceable(path, EMPTY_EXPORT_REGEX)) {
                ExistingFileGuard.keep(shell, path, "has keys and this export has none");
            }
            file.commit();
            return keys;
        } catch (IOException e) {
            throw new UserException(
                    ExitCode.OUTPUT, "Cannot write " + out + ": " + FileErrorMessages.reason(e) + ".", null, e);
        }
    }

    /**
     * Fails unless the file is missing, empty or an export. Other tables may look like an export without a header, so
     * only another export without a header replaces one.
     */
    private void requireReplaceable(Path path) {
        boolean hasHeader = shell.settings().output().header();
        if (!ResultFiles.isReplaceable(path, EXPORT_START_REGEX + (hasHeader ? "" : "|" + FIRST_ROW_REGEX))) {
            throw UserException.usage(
                    out + " exists and is not an export, so it was not replaced.",
                    "choose another name, or delete the file first");
        }
    }

    /** Writes all matching keys and returns their number. Nothing is written before all shards have been read. */
    private long exportKeys(Path spoolDirectory) {
        ClusterConnection connection = shell.keyValueConnection();
        try (RowSpool spool = new RowSpool(spoolDirectory)) {
            Reads reads = ReadOptions.resolveReadMode(shell, level, node);
            // A pipe may end on the same terminal, where the redrawn line would erase the other program's output.
            new KeyExport(shell, connection).read(Bytes.fromText(prefix), reads, spool, out != null);
            long keys = spool.rowCount();
            writeRows(spool);
            shell.missingKeys().printHintIfScanEmpty(keys, prefix);
            return keys;
        } catch (IOException e) {
            shell.cancellation().throwIfCancelled();
            throw new UserException(
                    ExitCode.OUTPUT,
                    "Cannot write a temporary file in " + spoolDirectory + ": " + FileErrorMessages.reason(e) + ".",
                    out == null ? "name another directory in TMPDIR, or write a file with --out" : null,
                    e);
        }
    }

    /**
     * Writes the rows, with the columns for expiry that some key needs. Without a header, cells name their own meaning
     * instead. The output is closed only after the last row, so that a partial result does not look complete.
     */
    private void writeRows(RowSpool spool) throws IOException {
        boolean namesColumns = shell.settings().outputFormat().isJson()
                || shell.settings().output().header();
        List<Column> columns = new ArrayList<>(
                List.of(Column.ofKeyOrValue("key"), Column.ofInteger("version"), Column.ofKeyOrValue("value")));
        if (spool.hasTtls()) {
            columns.add(Column.TTL);
        }
        if (spool.hasAbsoluteExpiry()) {
            columns.add(Column.EXPIRES_AT);
        }
        RowWriter rows = shell.output().openRowWriter("scan", columns.toArray(Column[]::new));
        long nowMs = System.currentTimeMillis();
        spool.drainInKeyOrder(row -> {
            shell.cancellation().throwIfCancelled();
            long ttlMs = AbsoluteExpiry.toTtlMs(row.ttlMs(), nowMs);
            Long expiresAtMs = AbsoluteExpiry.isAbsolute(row.ttlMs()) ? AbsoluteExpiry.decode(row.ttlMs()) : null;
            if (namesColumns) {
                rows.writeRow(row.key(), row.version(), row.value(), Column.nullIfZero(ttlMs), expiresAtMs);
                return;
            }
            List<Object> cells = new ArrayList<>(List.of(row.key(), row.version(), row.value()));
            if (ttlMs != 0) {
                cells.add(RowWriter.TTL_CELL_PREFIX + ttlMs);
            }
            if (expiresAtMs != null) {
                cells.add(RowWriter.EXPIRES_AT_CELL_PREFIX + expiresAtMs);
            }
            rows.writeRowWithExtraCells(cells.toArray());
        });
        rows.close();
    }
}
