package kvctl.ops.data;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import kvctl.ops.ConsistencyLevels;
import kvctl.ops.OperationContext;
import kvctl.ops.output.Column;
import kvctl.ops.output.Console;
import kvctl.ops.output.KeyTextCodec;
import kvctl.ops.output.OutputFormat;
import kvctl.ops.output.Pager;
import kvctl.ops.output.ResultOutput;
import kvctl.ops.output.RowWriter;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.Glob;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import kvctl.text.Words;
import org.jspecify.annotations.Nullable;

/** Lists, counts or summarizes the keys that have a prefix and match a pattern, without their values. */
public final class KeyListPrinter {
    /** A longer list is printed as it arrives, without a pager. */
    private static final int MAX_PAGED_CHARS = 4 << 20;

    private final OperationContext context;
    private final ResultOutput output;
    private final ScanPrinter scans;
    private final ScanPrinter.Request request;
    private final @Nullable String pattern;
    private final String prefix;

    /**
     * Prepares a listing of the request's prefix, with its limit and read mode.
     *
     * @param pattern a {@link Glob} that whole keys must match, or null
     */
    public KeyListPrinter(
            OperationContext context, ResultOutput output, ScanPrinter.Request request, @Nullable String pattern) {
        if (pattern != null && Bytes.fromText(pattern).length > Glob.MAX_BYTES) {
            throw UserException.usage("A pattern can have at most " + Glob.MAX_BYTES + " bytes.", null);
        }
        this.context = context;
        this.output = output;
        this.scans = new ScanPrinter(context, output);
        this.request = request;
        this.pattern = pattern;
        this.prefix = scans.resolveTrailingWildcard(request.prefix(), request.reads());
    }

    /** Prints the keys, one per line unless an output format was requested. */
    public void printKeys(boolean isNullTerminated) {
        OutputFormat format = output.options().format();
        boolean isForTerminal = format == OutputFormat.AUTO
                && !isNullTerminated
                && output.console().isStdoutTty();
        long limit = request.limitOr(isForTerminal ? ScanPrinter.MAX_TERMINAL_KEYS : Long.MAX_VALUE);
        // On a terminal, one extra key shows whether more keys follow the limit.
        KeyCursor keys = openCursor(isForTerminal ? limit + 1 : limit);
        if (format.requiresRows()) {
            printRows(keys, limit);
        } else if (isForTerminal) {
            printForTerminal(keys, limit);
        } else {
            printExactBytes(keys, limit, isNullTerminated);
        }
        printNotes(keys);
    }

    /** Prints the number of keys. The nodes count them, unless there is a pattern. */
    public void printCount() {
        if (pattern == null) {
            scans.printCount(request);
            return;
        }
        output.rejectRawFormat("count");
        KeyCursor keys = openCursor(Long.MAX_VALUE);
        long count = 0;
        while (next(keys, request.limitOr(Long.MAX_VALUE)) != null) {
            count++;
        }
        scans.printCount(count, keys.oldest());
    }

    /**
     * Prints each prefix of the next level with its number of keys. A last row, which has the requested prefix itself,
     * counts the keys that have no further separator.
     */
    public void printSummary() {
        boolean isForTerminal = output.isTableOutput() && output.console().isStdoutTty();
        long limit = request.limitOr(isForTerminal ? ScanPrinter.MAX_TERMINAL_KEYS : Long.MAX_VALUE);
        RowWriter rows = output.openRowWriter("prefixes", Column.ofKeyOrValue("prefix"), Column.ofInteger("keys"));
        KeyCursor keys = openCursor(Long.MAX_VALUE);
        boolean isComplete;
        try {
            isComplete = writeSummaryRows(keys, rows, limit);
        } catch (RuntimeException e) {
            rows.abort();
            throw e;
        }
        rows.writeTrailingField("more", !isComplete);
        rows.close();
        if (!isComplete && output.console().isStderrTty()) {
            output.printInfo("There are more prefixes; --limit N shows the first N.");
        }
        printNotes(keys);
    }

    /** Returns false if the limit has cut the summary short. */
    private boolean writeSummaryRows(KeyCursor keys, RowWriter rows, long limit) {
        byte[] parent = Bytes.fromText(prefix);
        long rowCount = 0;
        long otherKeys = 0;
        byte[] key = keys.next();
        while (key != null && rowCount < limit) {
            byte[] level = KeyPrefixes.nextLevel(key, parent.length);
            long count = 0;
            while (key != null && Arrays.equals(level, KeyPrefixes.nextLevel(key, parent.length))) {
                count++;
                key = keys.next();
            }
            if (level == null) {
                otherKeys += count;
            } else {
                rows.writeRow(level, count);
                rowCount++;
            }
        }
        if (otherKeys > 0 && rowCount < limit) {
            rows.writeRow(output.isTableOutput() ? Bytes.fromText("(no further prefix)") : parent, otherKeys);
        }
        return rowCount < limit || key == null && otherKeys == 0;
    }

    private KeyCursor openCursor(long maxKeys) {
        Glob glob = pattern == null ? null : new Glob(Bytes.fromText(pattern));
        return new KeyCursor(context.keyValueConnection(), Bytes.fromText(prefix), glob, maxKeys, request.reads());
    }

    private static byte @Nullable [] next(KeyCursor keys, long limit) {
        return keys.count() < limit ? keys.next() : null;
    }

    private void printRows(KeyCursor keys, long limit) {
        RowWriter rows = output.openRowWriter("keys", Column.ofKeyOrValue("key"));
        try {
            for (byte[] key = next(keys, limit); key != null; key = next(keys, limit)) {
                rows.writeRow((Object) key);
            }
        } catch (RuntimeException e) {
            rows.abort();
            throw e;
        }
        rows.close();
    }

    private void printForTerminal(KeyCursor keys, long limit) {
        StringBuilder text = new StringBuilder();
        boolean mayUsePager = output.options().pager();
        for (byte[] key = next(keys, limit); key != null; key = next(keys, limit)) {
            text.append(Bytes.toPrintable(key, false)).append('\n');
            mayUsePager = mayUsePager && text.length() <= MAX_PAGED_CHARS;
            if (!mayUsePager) {
                output.console().print(text.toString());
                text.setLength(0);
            }
        }
        boolean hasMore = keys.next() != null;
        Pager.print(output.console(), mayUsePager, List.of(text.toString()));
        if (hasMore) {
            output.printInfo("There are more keys; --limit N shows the first N, --match PATTERN selects some, and"
                    + " --summary counts them by prefix.");
        }
    }

    private void printExactBytes(KeyCursor keys, long limit, boolean isNullTerminated) {
        Console console = output.console();
        byte terminator = (byte) (isNullTerminated ? 0 : '\n');
        int skipped = 0;
        for (byte[] key = next(keys, limit); key != null; key = next(keys, limit)) {
            if (new String(key, StandardCharsets.ISO_8859_1).indexOf(terminator) >= 0) {
                skipped++;
            } else {
                console.write(key);
                console.write(new byte[] {terminator});
            }
        }
        console.flush();
        if (skipped > 0) {
            throw new UserException(
                    ExitCode.OUTPUT,
                    Words.formatCount(skipped, "key") + " with a " + (isNullTerminated ? "zero byte" : "line feed")
                            + " left out.",
                    (isNullTerminated ? "" : "-0 ends keys with a zero byte; ") + "-o json lists them all");
        }
    }

    private void printNotes(KeyCursor keys) {
        ConsistencyLevels.printReadFreshness(output, keys.oldest());
        if (pattern == null) {
            new MissingKeyHints(context, output).printNoteIfListEmpty(keys.count(), prefix);
        } else if (keys.count() == 0 && output.console().isStdoutTty()) {
            Text note = Text.of("No key matches " + KeyTextCodec.formatForMessage(Bytes.fromText(pattern)) + ".");
            String anywhere = (pattern.startsWith("*") ? "" : "*") + pattern + (pattern.endsWith("*") ? "" : "*");
            Suggestion wider = Suggestion.of("keys --match", anywhere);
            output.printInfo(
                    anywhere.equals(pattern) ? note : note.append(" A pattern must match the whole key: ", wider));
            output.printInfo(MissingKeyHints.suggestValueSearch(prefix));
        }
    }
}
