package kvctl.ops.data;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.client.Scan;
import kvctl.ops.ClusterConnection;
import kvctl.ops.ConsistencyLevels;
import kvctl.ops.OperationContext;
import kvctl.ops.output.Column;
import kvctl.ops.output.KeyTextCodec;
import kvctl.ops.output.OutputFormat;
import kvctl.ops.output.ResultOutput;
import kvctl.ops.output.RowWriter;
import kvctl.protocol.Response;
import kvctl.text.Bytes;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** Lists or counts keys in key order. It prints each page as it arrives, because the result may exceed the memory. */
public record ScanPrinter(OperationContext context, ResultOutput output) {
    static final int MAX_TERMINAL_KEYS = 100;

    /**
     * The keys to scan.
     *
     * @param from the first key, or null to start at the prefix
     * @param limit the maximum number of keys, or null for the default
     * @param shard the only shard to scan, or null for all
     * @param reads the read mode, or null for the default of the cluster's topology
     */
    public record Request(
            String prefix,
            @Nullable String from,
            @Nullable Integer limit,
            @Nullable Integer shard,
            boolean keysOnly,
            @Nullable Reads reads) {
        public Request {
            if (limit != null && limit < 1) {
                throw UserException.usage("--limit must be 1 or more, not " + limit + ".", null);
            }
        }

        long limitOr(long defaultLimit) {
            return limit == null ? defaultLimit : limit;
        }
    }

    /** Prints a row for each key. */
    public void printRows(Request request) {
        String prefix = resolveTrailingWildcard(request.prefix(), request.reads());
        long maxKeys = request.limitOr(output.console().isStdoutTty() ? MAX_TERMINAL_KEYS : Long.MAX_VALUE);
        List<Column> columns = selectFields(
                request,
                Column.ofKeyOrValue("key"),
                Column.ofInteger("version"),
                Column.TTL,
                Column.ofKeyOrValue("value"));
        // The row writer is closed only after the last page of the scan, so that partial output does not look complete.
        RowWriter rows = output.openRowWriter("scan", columns.toArray(Column[]::new));
        ClusterConnection connection = context.keyValueConnection();
        // Request one extra key to find out whether more keys follow the limit.
        Scan scan = startScan(connection, request, prefix, maxKeys == Long.MAX_VALUE ? maxKeys : maxKeys + 1);
        byte[] nextKey = null;
        long count = 0;
        try {
            for (var page = connection.await(scan.next()); !page.isEmpty(); page = connection.await(scan.next())) {
                for (Response.Row row : page) {
                    if (count++ == maxKeys) {
                        nextKey = row.key();
                    } else {
                        writeRow(request, rows, row);
                    }
                }
            }
        } catch (RuntimeException e) {
            rows.abort();
            throw e;
        }
        rows.writeTrailingField("more", nextKey != null);
        if (nextKey != null) {
            rows.writeTrailingField("next", nextKey);
        }
        reportStaleness(scan.oldest(), rows);
        rows.close();
        if (request.shard() == null && request.from() == null) {
            new MissingKeyHints(context, output).printNoteIfListEmpty(count, prefix);
        } else if (count == 0 && output.console().isStdoutTty()) {
            output.printInfo("No keys match.");
        }
        if (nextKey != null && output.console().isStderrTty()) {
            printHowToContinue(prefix, nextKey, request.shard(), request.keysOnly());
            if (request.limit() == null && request.from() == null && !request.keysOnly()) {
                output.printInfo(MissingKeyHints.suggestValueSearch(prefix));
            }
        }
    }

    /** Prints only the number of keys. */
    public void printCount(Request request) {
        String prefix = resolveTrailingWildcard(request.prefix(), request.reads());
        output.rejectRawFormat("count");
        ClusterConnection connection = context.keyValueConnection();
        Scan scan = startScan(connection, request, prefix, request.limitOr(Long.MAX_VALUE));
        long count = connection.await(scan.count());
        printCount(count, scan.oldest());
        if (request.shard() == null) {
            new MissingKeyHints(context, output).printHintIfScanEmpty(count, prefix);
        }
    }

    void printCount(long count, @Nullable Result oldest) {
        if (output.options().format() == OutputFormat.AUTO) {
            output.console().println(Long.toString(count));
            output.console().flush();
            ConsistencyLevels.printReadFreshness(output, oldest);
        } else {
            RowWriter rows = output.openSingleRowWriter("count", Column.ofInteger("keys"));
            rows.writeRow(count);
            reportStaleness(oldest, rows);
            rows.close();
        }
    }

    private static Scan startScan(ClusterConnection connection, Request request, String prefix, long maxKeys) {
        byte[] first = Bytes.fromText(Objects.requireNonNullElse(request.from(), ""));
        return request.shard() == null
                ? connection.scan(Bytes.fromText(prefix), first, maxKeys, request.reads())
                : connection.scanShard(request.shard(), Bytes.fromText(prefix), first, maxKeys, request.reads());
    }

    private void writeRow(Request request, RowWriter rows, Response.Row row) {
        rows.writeRow(selectFields(request, row.key(), row.version(), Column.nullIfZero(row.ttlMs()), row.value())
                .toArray());
    }

    /** Returns the column definitions or the cells that a scan prints. Only some output formats include the TTL. */
    private <T> List<T> selectFields(Request request, T key, T version, T ttl, T value) {
        List<T> fields = new ArrayList<>(List.of(key, version));
        if (KeyReport.showsTtlColumn(output)) {
            fields.add(ttl);
        }
        if (!request.keysOnly()) {
            fields.add(value);
        }
        return fields;
    }

    private void printHowToContinue(String prefix, byte[] nextKey, @Nullable Integer shard, boolean keysOnly) {
        List<Object> options = new ArrayList<>(List.of("--from", Bytes.toText(nextKey)));
        if (shard != null) {
            options.addAll(List.of("--shard", shard));
        }
        if (keysOnly) {
            options.add("--keys-only");
        }
        Suggestion scan =
                prefix.isEmpty() ? Suggestion.of("scan", options) : Suggestion.ofOperand("scan", prefix, options);
        output.printInfo(Text.of("-- more: ", scan));
    }

    /**
     * Reports the read level and the staleness of the stalest page of a non-linearizable scan. Does nothing if
     * {@code oldest} is null, which means that all pages were linearizable.
     */
    private void reportStaleness(@Nullable Result oldest, RowWriter rows) {
        if (oldest != null) {
            rows.writeTrailingField(
                    "read", ConsistencyLevels.format(oldest.relaxed().level()));
            rows.writeTrailingField(
                    "heard_ms",
                    oldest.relaxed().heardMs() < 0 ? null : oldest.relaxed().heardMs());
            ConsistencyLevels.printReadFreshness(output, oldest);
        }
    }

    /**
     * Returns the prefix without its trailing {@code *} if no key begins with the literal text. Output for programs
     * always uses the literal text, because a script may delete the keys that it is given.
     */
    String resolveTrailingWildcard(String prefix, @Nullable Reads reads) {
        String start = KeyTextCodec.prefixBeforeWildcard(prefix);
        if (!output.console().isStdoutTty()
                || !output.isTableOutput()
                || start == null
                || !prefix.equals(start + "*")) {
            return prefix;
        }
        ClusterConnection connection = context.keyValueConnection();
        Scan literal = connection.scan(Bytes.fromText(prefix), new byte[0], 1, reads);
        return connection.await(literal.rest()).isEmpty() ? start : prefix;
    }
}
