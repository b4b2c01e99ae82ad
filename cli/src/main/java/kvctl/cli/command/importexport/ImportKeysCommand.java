package kvctl.cli.command.importexport;

import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import kvctl.cli.core.shell.Shell;
import kvctl.client.KvException;
import kvctl.ops.CancellableInputStream;
import kvctl.ops.CancelledException;
import kvctl.ops.KeyProgress;
import kvctl.ops.importexport.FormatDetector;
import kvctl.ops.importexport.ImportEntry;
import kvctl.ops.importexport.ImportOverrides;
import kvctl.ops.importexport.ImportParser;
import kvctl.ops.importexport.ImportWriter;
import kvctl.ops.output.Column;
import kvctl.ops.output.OutputFormat;
import kvctl.ops.output.ResultRow;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.TextDecoder;
import kvctl.text.UserException;
import kvctl.text.Words;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code kvctl import}, which stores the entries of a text file with pipelined writes. A regular file is
 * validated completely before the first write; a stream is written as it is read.
 */
@Command(
        header = "Import keys and values from a file.",
        description =
                "%nReads CSV, TSV and JSON as 'export' and spreadsheets write them, Markdown tables, .env and"
                        + " .properties files, and lines with a key, a space and a value. A table with more than two"
                        + " columns needs a header that names the columns key and value. A regular file is"
                        + " checked first: if any line is invalid, nothing is written. Standard input and pipes are imported"
                        + " as they are read, up to the first invalid line. It is safe to import a file again. A"
                        + " column or field ttl_ms sets a TTL: the key expires that many milliseconds after the import. With"
                        + " expires_at_ms, it expires at that Unix time instead. Input that is incomplete, or whose meaning would be lost, is refused.",
        footer = {
            "  Import a table:",
            "    kvctl import users.csv",
            "  Only check it:",
            "    kvctl import users.csv --dry-run",
            "  Import lines from another command:",
            "    printf 'city Delhi\\ncolor red\\n' | kvctl import -",
            "  Import the fields of a JSON object:",
            "    jq -c 'to_entries[]' settings.json | kvctl import -",
            "  Import lines such as NAME=value:",
            "    kvctl import .env"
        })
public final class ImportKeysCommand implements Callable<Integer> {
    /** The default timeout of each write. It is long enough that a leader election does not abort the import. */
    private static final long DEFAULT_REQUEST_TIMEOUT_MS = 30_000;

    private final Shell shell;

    @Parameters(arity = "0..1", paramLabel = "FILE", description = "The file to read; - is standard input.")
    private @Nullable String file;

    @Option(
            names = "--format",
            paramLabel = "TYPE",
            completionCandidates = FormatCompletions.class,
            description =
                    "lines, env, properties, or csv, tsv or json exactly as 'export' writes them. Needed only if the "
                            + "file is ambiguous.")
    private String format;

    @Option(
            names = "--separator",
            paramLabel = "CHARACTER",
            description = "The character between cells, for tables that may use quotes, such as CSV; write tab for a"
                    + " tab.")
    private String separator;

    @Option(
            names = "--header",
            paramLabel = "yes|no",
            description =
                    "Whether the first row is a header. Needed only if it does not name the columns key and value.")
    private @Nullable String header;

    @Option(
            names = "--ignore",
            paramLabel = "NAME",
            description = "Leave out this column or field, such as an expiry time. Can be repeated.")
    private List<String> ignoredNames = new ArrayList<>();

    @Option(names = "--partial", description = "Import the input although it says that it does not have all keys.")
    private boolean allowsPartial;

    @Option(names = "--keep-last", description = "If a key occurs with several values, store the last one.")
    private boolean keepsLast;

    @Option(names = "--keep-variables", description = "Store variables such as $HOME in a .env file as text.")
    private boolean keepsVariables;

    @Option(names = "--dry-run", description = "Check the file and write nothing.")
    private boolean dryRun;

    private ImportParser parser;
    private long written;
    private boolean isTtlSupportChecked;

    public ImportKeysCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        shell.output().rejectRawFormat("import");
        parser = new ImportParser(keepsLast);
        written = 0;
        isTtlSupportChecked = false;
        boolean isStdin = file == null || file.equals("-");
        if (isStdin && shell.session().isStdinReservedForCommands()) {
            throw UserException.usage(
                    "Standard input is already used for the commands, so it can't supply the data, too.",
                    "import FILE");
        }
        if (file == null && shell.console().isStdinTty()) {
            throw UserException.usage("'import' needs FILE; - is standard input.", Suggestion.of("help import"));
        }
        FormatDetector.FormatOptions options = FormatDetector.FormatOptions.parse(
                        format, separator, isStdin ? "stdin" : file)
                .withHeader(header)
                .withOverrides(new ImportOverrides(allowsPartial, ignoredNames, keepsVariables));
        boolean isFile = !isStdin && Files.isRegularFile(Path.of(file));
        long found = 0;
        if (isFile || dryRun) {
            found = readEntries(options, UnaryOperator.identity(), entry -> true);
        }
        if (!dryRun) {
            parser = new ImportParser(keepsLast || isFile); // A file has been checked for duplicate keys.
            writeEntries(options, isFile ? found : KeyProgress.UNKNOWN_TOTAL);
        }
        printSummary(dryRun ? found : written);
        return 0;
    }

    private void printSummary(long keys) {
        parser.warnings().forEach(shell.output()::printInfo);
        if (shell.settings().outputFormat() != OutputFormat.AUTO) {
            ResultRow row = new ResultRow().integer("keys", keys).add(Column.ofBoolean("written"), !dryRun);
            shell.output().printRow("import", row);
            return;
        }
        shell.output()
                .printInfo(String.format(
                        "%,d %s %s.", keys, Words.pluralize(keys, "key"), dryRun ? "can be written" : "written"));
    }

    /**
     * Reads the input and writes its entries to the cluster.
     *
     * @param totalKeys the number of entries if the input has already been parsed once, so that no syntax error can
     *     interrupt the writes, and otherwise {@link KeyProgress#UNKNOWN_TOTAL}
     */
    private void writeEntries(FormatDetector.FormatOptions options, long totalKeys) throws IOException {
        shell.session()
                .applySettings(
                        shell.settings().withTimeout(shell.settings().timeoutOrDefault(DEFAULT_REQUEST_TIMEOUT_MS)));
        ImportWriter writer = new ImportWriter(shell, shell.settings().ack());
        shell.cancellation().setInFlightWrite("import of " + options.file());
        try (KeyProgress progress = new KeyProgress(shell, "written")) {
            readEntries(options, writer::sendWhenIdle, entry -> {
                progress.updateOnTerminal(writer.writtenEntries(), totalKeys);
                return writer.add(entry);
            });
            writer.finish();
        } catch (KvException | UserException e) {
            writer.finish();
            written = writer.writtenEntries();
            if (writer.failure() == null) { // Otherwise an earlier line has failed, which is reported below.
                UserException error = shell.errorReporter().toUserException(e);
                throw totalKeys != KeyProgress.UNKNOWN_TOTAL
                        ? error
                        : new UserException(
                                error.code(), error.messageText(), appendPartialImportHint(error.hintText()), e);
            }
        } catch (CancelledException e) {
            String hint = String.format(
                    "at least %,d %s written so far; it is safe to import the same input again",
                    writer.writtenEntries(), Words.pluralize(writer.writtenEntries(), "key"));
            throw shell.cancellation().cancelledWriteError("import of " + options.file(), hint, e);
        } finally {
            written = writer.writtenEntries();
            shell.cancellation().setInFlightWrite(null);
            shell.errorReporter().setMayHaveTakenEffect(writer.mayHaveWritten());
        }
        if (writer.failure() != null) {
            throw addImportProgressToError(options, writer.failedLine(), writer.failure());
        }
    }

    private RuntimeException addImportProgressToError(
            FormatDetector.FormatOptions options, int line, RuntimeException failure) {
        if (written == 0) {
            return failure;
        }
        UserException error = shell.errorReporter().toUserException(failure);
        return new UserException(
                error.code(),
                Text.of(options.file(), ":", line, ": ", error.messageText()),
                appendPartialImportHint(error.hintText()),
                failure);
    }

    private @Nullable Text appendPartialImportHint(@Nullable Text hint) {
        if (written == 0) {
            return hint;
        }
        String done = "everything before that line was written; it is safe to import the file again";
        return hint == null ? Text.of(done) : hint.append("\n", done);
    }

    /** Parses the input, passes each entry to {@code consumer} until it returns false, and returns the number accepted. */
    private long readEntries(
            FormatDetector.FormatOptions options, UnaryOperator<InputStream> filter, Predicate<ImportEntry> consumer) {
        return parser.parse(() -> openInput(options, filter), options, entry -> {
            checkTtlSupported(entry);
            return consumer.test(entry);
        });
    }

    /**
     * Rejects an entry with a TTL if the cluster's nodes run a user-supplied program instead of the built-in store.
     * Such programs do not support TTLs.
     */
    private void checkTtlSupported(ImportEntry entry) {
        if (entry.encodedExpiry() != 0 && !isTtlSupportChecked) {
            shell.requireBuiltInStore(ImportEntry.TTL_FIELD);
            isTtlSupportChecked = true;
        }
    }

    private Reader openInput(FormatDetector.FormatOptions options, UnaryOperator<InputStream> filter)
            throws IOException {
        Charset charset = options.isPropertiesFormat() ? StandardCharsets.ISO_8859_1 : StandardCharsets.UTF_8;
        boolean isStdin = file == null || file.equals("-");
        InputStream input = isStdin ? shell.console().in() : CancellableInputStream.open(shell, Path.of(file));
        return new TextDecoder(filter.apply(input), charset);
    }

    /** Supplies the values of {@code --format} for tab completion. */
    static final class FormatCompletions implements Iterable<String> {
        @Override
        public Iterator<String> iterator() {
            return FormatDetector.FORMATS.iterator();
        }
    }
}
