package kvctl.cli.command.importexport;

import java.io.IOException;
import java.io.Reader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Keys;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.RequestPipeline;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Write;
import kvctl.protocol.Ack;
import kvctl.protocol.Op;
import kvctl.text.FileError;
import kvctl.text.TextDecoder;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code kvctl import}, which stores the entries of a text file with pipelined puts. A regular file is
 * validated completely before the first write; a stream is written as it is read.
 */
@Command(
        name = "import",
        header = "Store the keys and values of a file.",
        description = "%nReads CSV, TSV and JSON as 'export' and spreadsheets write them, Markdown tables, .env and "
                + ".properties files, and lines with a key, a blank and its value. "
                + "A header must name the columns key and value; without a "
                + "header there may be only these two. The whole file is checked first: if one line is "
                + "wrong, nothing is written. It is safe to import a file again. A column or field ttl_ms lets "
                + "a key end so many milliseconds after the import.",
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
public final class Import implements Callable<Integer> {
    /** The default timeout of each write. It is long enough that a leader election does not abort the import. */
    private static final long REQUEST_MS = 30_000;

    /** The maximum number of keys whose line numbers are remembered in order to warn about duplicates. */
    private static final int KNOWN_MOST = 100_000;

    private final Shell shell;

    @Parameters(arity = "0..1", paramLabel = "FILE", description = "The file to read; - is standard input.")
    private String file;

    @Option(
            names = "--format",
            paramLabel = "FORM",
            completionCandidates = Formats.class,
            description =
                    "lines, env, properties, or csv, tsv or json exactly as 'scan -o' writes them. Needed only if the "
                            + "file is ambiguous.")
    private String format;

    @Option(
            names = "--separator",
            paramLabel = "CHARACTER",
            description = "The character between cells, for tables that may use quotes, such as CSV; tab is allowed, "
                    + "too.")
    private String separator;

    @Option(names = "--dry-run", description = "Check the file and write nothing.")
    private boolean dryRun;

    private final Set<String> remarks = new LinkedHashSet<>();
    private long written;
    private boolean hasEnds;

    public Import(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        shell.refuseRaw("import");
        written = 0;
        hasEnds = false;
        boolean isInput = file == null || file.equals("-");
        if (isInput && shell.inputIsTaken()) {
            throw UserException.usage(
                    "Standard input already holds the commands, so it can't hold the data, too.", "import FILE");
        }
        if (file == null && shell.console().inIsTty()) {
            throw UserException.usage("'import' needs FILE; - is standard input.", "kvctl help import");
        }
        FormatDetector.Choice choice = FormatDetector.Choice.of(format, separator, isInput ? "stdin" : file);
        boolean isFile = !isInput && Files.isRegularFile(Path.of(file));
        long found = 0;
        if (isFile || dryRun) {
            found = read(choice, entry -> true);
        }
        if (!dryRun) {
            write(choice, isFile);
        }
        tell(dryRun ? found : written);
        return 0;
    }

    private void tell(long keys) {
        remarks.forEach(shell::note);
        if (shell.settings().format() != Format.AUTO) {
            try (Rows rows = shell.row("import", Column.number("keys"), Column.flag("written"))) {
                rows.row(keys, !dryRun);
            }
            return;
        }
        shell.note(
                String.format("%,d %s %s.", keys, keys == 1 ? "key" : "keys", dryRun ? "can be written" : "written"));
    }

    /**
     * Reads the input and writes its entries to the cluster.
     *
     * @param isValidated whether the input has already been parsed once, so that no syntax error can interrupt the
     *     writes
     */
    private void write(FormatDetector.Choice choice, boolean isChecked) throws IOException {
        shell.apply(shell.settings().withTimeout(shell.settings().timeoutOr(REQUEST_MS)));
        Connection connection = shell.client();
        RequestPipeline<Integer> ahead = new RequestPipeline<>(connection, (line, result) -> written++);
        Ack ack = shell.settings().ack();
        shell.underWay("import of " + choice.file());
        try {
            read(choice, entry -> {
                Write write = new Write(Op.PUT, entry.key(), 0, entry.value(), null, ack, entry.ttlMs());
                return ahead.send(entry.line(), entry.key(), entry.value().length, () -> connection.send(write));
            });
            ahead.end();
        } catch (UserException e) {
            ahead.end();
            throw isChecked
                    ? e
                    : new UserException(e.code(), e.getMessage(), soFar(e.hint()), e).partlyDone(written > 0);
        } catch (Shell.Cancelled e) {
            throw Connection.cancelled("import of " + choice.file(), null, e);
        } finally {
            shell.underWay(null);
        }
        if (ahead.failure() != null) {
            throw failed(choice, ahead.failed(), ahead.failure());
        }
    }

    private RuntimeException failed(FormatDetector.Choice choice, int line, RuntimeException failure) {
        if (written == 0) {
            return failure;
        }
        UserException known = shell.errors().known(failure);
        return new UserException(
                        known.code(),
                        choice.file() + ":" + line + ": " + known.getMessage(),
                        soFar(known.hint()),
                        failure)
                .partlyDone(true);
    }

    private String soFar(String hint) {
        String done = "everything before that line was written; it is safe to import the file again";
        return written == 0 ? hint : hint == null ? done : hint + "\n" + done;
    }

    /**
     * Parses the input and passes each entry to {@code consumer} until it returns false.
     *
     * @return the number of entries that the consumer accepted
     */
    private long read(FormatDetector.Choice choice, Predicate<Entry> taker) throws IOException {
        remarks.clear();
        Map<ByteBuffer, Integer> known = new HashMap<>();
        long count = 0;
        try (SourceReader text = new SourceReader(choice.file(), openText(choice))) {
            Entries entries = FormatDetector.read(text, choice, remarks);
            for (Entry entry = entries.next(); entry != null; entry = entries.next()) {
                checkEnd(entry);
                if (!taker.test(entry)) {
                    break;
                }
                count++;
                Integer before =
                        known.size() < KNOWN_MOST ? known.put(ByteBuffer.wrap(entry.key()), entry.line()) : null;
                if (before != null) {
                    remarkOnce(
                            "Key ",
                            Keys.name(entry.key()) + " is in line " + before + " and again in line " + entry.line()
                                    + ": if a key occurs several times, its last value counts.");
                }
                if (isBlank(entry.key()[0]) || isBlank(entry.key()[entry.key().length - 1])) {
                    remarkOnce("The blanks ", "around the key in line " + entry.line() + " are part of it.");
                }
            }
            return count;
        } catch (TextDecoder.UnreadableTextException e) {
            throw UserException.usage(
                    choice.file() + ":" + e.line() + ":" + e.column() + ": "
                            + Character.toUpperCase(e.getMessage().charAt(0))
                            + e.getMessage().substring(1) + ".",
                    null);
        } catch (IOException e) {
            throw UserException.usage("Cannot read " + choice.file() + ": " + FileError.reason(e) + ".", null);
        }
    }

    /** Rejects an entry with a TTL if the cluster runs an external program, which does not support TTLs. */
    private void checkEnd(Entry entry) {
        if (entry.ttlMs() != 0 && !hasEnds) {
            shell.requireStore(Entry.TTL);
            hasEnds = true;
        }
    }

    /** Adds a warning unless one with the same prefix has already been added. */
    private void remarkOnce(String kind, String rest) {
        if (remarks.stream().noneMatch(each -> each.startsWith(kind))) {
            remarks.add(kind + rest);
        }
    }

    private static boolean isBlank(byte character) {
        return character == ' ' || character == '\t';
    }

    private Reader openText(FormatDetector.Choice choice) throws IOException {
        if (choice.file().equals("stdin") && !"stdin".equals(file)) {
            return new TextDecoder(shell.console().in());
        }
        Path path = Path.of(file);
        if (choice.isProperties() && Files.isRegularFile(path) && Latin1File.matches(path)) {
            remarks.add("The file is not UTF-8, so it was read as ISO 8859-1.");
            return Files.newBufferedReader(path, StandardCharsets.ISO_8859_1);
        }
        return new TextDecoder(Files.newInputStream(path));
    }

    /** Supplies the values of {@code --format} for tab completion. */
    static final class Formats implements Iterable<String> {
        @Override
        public Iterator<String> iterator() {
            return FormatDetector.FORMATS.iterator();
        }
    }
}
