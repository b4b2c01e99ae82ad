package kvctl.cli.command.backup;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.output.TemporaryFiles;
import kvctl.cli.core.shell.CancellableInputStream;
import kvctl.cli.core.shell.ClusterConnection;
import kvctl.cli.core.shell.CongestionWindow;
import kvctl.cli.core.shell.KeyProgress;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CliText;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Reads;
import kvctl.client.RequestId;
import kvctl.client.Result;
import kvctl.node.topology.KeyVersionFloor;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.text.ExitCode;
import kvctl.text.FileErrorMessages;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code kvctl restore}, which verifies a backup file and then loads its keys in batches, each for one
 * shard. Several batches are in flight at a time.
 */
@Command(
        name = "restore",
        header = "Load the keys of a backup.",
        description = "%nThe cluster must be empty; it may have different groups, nodes and shards than the one"
                + " that was backed up. The whole file is checked before anything is written. Restored keys"
                + " and later writes get higher versions than any before the restore, and running watches"
                + " stop with exit code 7. A key with a TTL gets the TTL that remained when the backup was taken.",
        footer = {
            "  Load a backup into an empty cluster:",
            "    kvctl restore cities.backup",
            "  Continue after an interrupted restore:",
            "    kvctl restore cities.backup --missing",
            "  Load a compressed backup:",
            "    kvctl restore cities.backup.gz"
        })
public final class RestoreBackupCommand implements Callable<Integer> {
    /**
     * The approximate size limit of a restore batch. A batch is one Raft log entry, which must be small enough to be
     * applied between two heartbeats.
     */
    private static final int MAX_BATCH_BYTES = 256 << 10;

    /** Batches shrink with the window down to this size, because other clients wait while a node applies a batch. */
    private static final int MIN_BATCH_BYTES = 32 << 10;

    /** The limit on buffered bytes across all shards. When it is exceeded, all pending batches are sent. */
    private static final long MAX_PENDING_BYTES = 32 << 20;

    /** The largest window of batches. A node may have to apply all of them in one event-loop iteration. */
    private static final long MAX_IN_FLIGHT_COST_BYTES = 4 << 20;

    private static final int MIN_IN_FLIGHT_BATCHES = 6;
    private static final int MAX_IN_FLIGHT_BATCHES = 64;

    /** The fixed cost of applying a row, expressed in bytes. */
    private static final int ROW_COST_BYTES = 100;

    private static final long RETRY_TIMEOUT_MS = 60_000;
    private static final long RETRY_DELAY_MS = 200;

    private final Shell shell;

    @Parameters(
            paramLabel = "FILE",
            description = "A file that 'backup' wrote, which may be compressed with gzip; - is standard input.")
    private String file;

    @Option(
            names = "--missing",
            description = "Restore into a cluster that has keys: existing keys stay as they are, and only missing "
                    + "ones are added.")
    private boolean onlyMissing;

    private ClusterConnection connection;
    private CongestionWindow window;
    private KeyProgress progress;
    private BackupSummary summary;
    private int shards;
    private long versionFloor;
    private long sentKeys;
    private long restoredKeys;

    /** The number of keys in all batches sent so far, including those without a response. */
    private long submittedKeys;

    /** The batches that have not been sent yet, by shard id. */
    private final Map<Integer, Batch> pendingBatches = new HashMap<>();

    private long pendingBytes;

    /** The batches whose responses have not been processed yet, oldest first. */
    private final Deque<SentBatch> sentBatches = new ArrayDeque<>();

    private record SentBatch(int shard, Batch batch, CompletableFuture<Result> response) {}

    /** The rows of one shard that will be written in a single Raft log entry. */
    private static final class Batch {
        final List<Response.Row> rows = new ArrayList<>();
        int bytes;

        long costBytes() {
            return bytes + (long) ROW_COST_BYTES * rows.size();
        }
    }

    public RestoreBackupCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        long startNs = System.nanoTime();
        Path path = Path.of(file);
        boolean isStream =
                file.equals("-") || Files.exists(path) && !Files.isRegularFile(path) && !Files.isDirectory(path);
        submittedKeys = 0;
        try {
            restoreFrom(isStream ? spoolToTempFile() : path, isStream);
        } catch (Shell.CancelledException e) {
            throw cancelledError(isStream, e);
        }
        List<Column> columns = new ArrayList<>(List.of(
                Column.ofText("file"),
                Column.ofInteger("shards"),
                Column.ofInteger("keys"),
                Column.ofDurationMs("took_ms", "TIME")));
        List<Object> cells =
                new ArrayList<>(List.of(file, shards, restoredKeys, (System.nanoTime() - startNs) / 1_000_000));
        if (!summary.missingShards().isEmpty()) {
            shell.console().printErr(shell.formatInfo(BackupSummary.describeMissingShards(summary.missingShards())));
            columns.add(Column.ofInteger("missing_shards"));
            cells.add(summary.missingShards().size());
        }
        try (RowWriter rows = shell.openConfirmationRowWriter("restore", columns.toArray(Column[]::new))) {
            rows.writeRow(cells.toArray());
        }
        return 0;
    }

    private void restoreFrom(Path input, boolean isTempFile) throws IOException {
        try {
            summary = shell.callCancellably(() -> BackupSummary.verifyAndSummarize(input, file));
            connection = shell.connection();
            NodeVersionChecker.requireNodesSupportCommand(connection, "restore");
            shards = connection.fetchShardMap().shardGroups().length;
            checkClusterReadyForRestore();
            versionFloor = KeyVersionFloor.computeForRestore(summary.maxVersion(), System.currentTimeMillis());
            raiseShardVersions();
            progress = new KeyProgress(shell, "restored");
            sentKeys = 0;
            restoredKeys = 0;
            pendingBatches.clear(); // Discard batches left over from an interrupted earlier run of this command object.
            sentBatches.clear();
            window = new CongestionWindow(MIN_IN_FLIGHT_BATCHES, MAX_IN_FLIGHT_BATCHES, MAX_IN_FLIGHT_COST_BYTES);
            pendingBytes = 0;
            summary.forEachRow(input, file, this::addToBatch);
            for (int shard : List.copyOf(pendingBatches.keySet())) {
                sendBatch(shard);
            }
            while (!sentBatches.isEmpty()) {
                awaitOldestBatch();
            }
        } finally {
            if (isTempFile) {
                TemporaryFiles.delete(input);
            }
        }
    }

    private UserException cancelledError(boolean isStream, Shell.CancelledException cause) {
        if (submittedKeys == 0) {
            return new UserException(
                    ExitCode.INTERRUPTED,
                    "Cancelled: no key was restored.",
                    "run the command again to start over",
                    cause);
        }
        return new UserException(
                ExitCode.INTERRUPTED,
                "Cancelled: between " + sentKeys + " and " + submittedKeys + " of " + summary.keys()
                        + " keys were restored.",
                isStream
                        ? "to restore the rest, run the command again with --missing"
                        : "to restore the rest: " + shell.settings().commandPrefix() + " restore " + CliText.quote(file)
                                + " --missing",
                cause);
    }

    /**
     * Copies the backup from standard input or a pipe to a temporary file, because it must be read twice: once to
     * verify it and once to restore it.
     */
    private Path spoolToTempFile() throws IOException {
        boolean isStdin = file.equals("-");
        if (isStdin && shell.isStdinReservedForCommands()) {
            throw UserException.usage(
                    "Standard input is already used for the commands, so it can't supply a backup, too.", null);
        }
        Path copy = Files.createTempFile("kvctl-restore", ".backup");
        TemporaryFiles.register(copy);
        try (InputStream in = isStdin ? shell.console().in() : CancellableInputStream.open(shell, Path.of(file))) {
            Files.copy(in, copy, StandardCopyOption.REPLACE_EXISTING);
            return copy;
        } catch (Shell.CancelledException e) {
            TemporaryFiles.delete(copy);
            throw e;
        } catch (IOException e) {
            TemporaryFiles.delete(copy);
            throw new UserException(
                    ExitCode.CONFIG,
                    "Cannot copy " + (isStdin ? "standard input" : file) + " to " + copy + ": "
                            + FileErrorMessages.reason(e) + ".",
                    "kvctl restore FILE reads the file without a copy",
                    e);
        }
    }

    /**
     * Raises the version of every shard to the version floor (the lowest key version that may be assigned after the
     * restore), including shards that receive no keys. This terminates all watches.
     */
    private void raiseShardVersions() {
        List<CompletableFuture<Result>> responses = IntStream.range(0, shards)
                .mapToObj(shard -> requestRestore(shard, new Batch(), null))
                .toList();
        shell.errorReporter().setMayHaveTakenEffect(true);
        try {
            connection.await(CompletableFuture.allOf(responses.toArray(CompletableFuture<?>[]::new)));
        } catch (KvException e) {
            shell.errorReporter()
                    .setMayHaveTakenEffect(!responses.stream().allMatch(RestoreBackupCommand::wasNotApplied));
            if (e.code() == KvException.Code.FORBIDDEN) {
                throw e;
            }
            throw new UserException(
                    ExitCode.of(e.code().exitCode()),
                    "No key was restored, but watches on some shards may have been stopped. " + e.getMessage(),
                    "run the restore again once all groups accept writes",
                    e);
        }
    }

    /** Returns whether a completed request has failed without effect. */
    private static boolean wasNotApplied(CompletableFuture<Result> response) {
        return response.handle((result, thrown) ->
                        thrown != null && KvClient.failure(thrown).outcome() == KvException.Outcome.NOT_APPLIED)
                .join();
    }

    /**
     * Checks that all shards are available and, unless {@code --missing} is given, empty. The check only reads, so a
     * rejected restore changes nothing.
     */
    private void checkClusterReadyForRestore() {
        byte[] all = new byte[0];
        long keys = connection.sendAndAwait(client ->
                client.with(Reads.LINEARIZABLE).scan(all, all, Long.MAX_VALUE).count());
        if (keys > 0 && !onlyMissing) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "This cluster has " + keys + " keys, but a restore needs an empty one. Nothing was restored.",
                    "kvctl cluster up --name NEW starts an empty one; --missing keeps these keys and adds only the "
                            + "missing ones");
        }
    }

    private void addToBatch(Response.Row row) {
        int shard = Shards.forKey(row.key(), shards);
        int bytes = row.key().length + row.value().length;
        Batch batch = pendingBatches.computeIfAbsent(shard, none -> new Batch());
        int limitBytes = Math.max(MIN_BATCH_BYTES, MAX_BATCH_BYTES / MAX_IN_FLIGHT_BATCHES * window.sizeInRequests());
        if (batch.bytes > 0 && batch.bytes + bytes > limitBytes) {
            sendBatch(shard);
            batch = new Batch();
            pendingBatches.put(shard, batch);
        }
        batch.rows.add(row);
        batch.bytes += bytes;
        pendingBytes += bytes;
        if (pendingBytes > MAX_PENDING_BYTES) {
            List.copyOf(pendingBatches.keySet()).forEach(this::sendBatch);
        }
    }

    /** Sends the pending batch of a shard, after waiting for earlier ones if the window is full. */
    private void sendBatch(int shard) {
        Batch batch = pendingBatches.remove(shard);
        pendingBytes -= batch.bytes;
        while (!window.canSend(batch.costBytes())) {
            awaitOldestBatch();
        }
        shell.throwIfCancelled();
        submittedKeys += batch.rows.size();
        sentBatches.add(new SentBatch(shard, batch, requestRestore(shard, batch, null)));
        window.recordRequest(batch.costBytes(), shell.clock().nowNs());
    }

    private CompletableFuture<Result> requestRestore(int shard, Batch batch, @Nullable RequestId id) {
        return connection.send(client -> client.admin().restoreAsync(shard, versionFloor, batch.rows, id));
    }

    private void awaitOldestBatch() {
        SentBatch sent = sentBatches.remove();
        try {
            recordRestored(
                    sent,
                    shell.retry(
                            RETRY_TIMEOUT_MS,
                            RETRY_DELAY_MS,
                            ClusterConnection::isRetryable,
                            lastFailure -> connection.await(
                                    lastFailure instanceof KvException e
                                            ? requestRestore(
                                                    sent.shard,
                                                    sent.batch,
                                                    e.requestId().orElse(null))
                                            : sent.response)));
        } catch (KvException e) {
            countRemainingBatches();
            throw new UserException(
                    ExitCode.of(e.code().exitCode()),
                    "At least " + sentKeys + " of " + summary.keys() + " keys were restored. " + e.getMessage(),
                    "kvctl restore FILE --missing restores the rest",
                    e);
        }
    }

    /** Waits for the batches that were sent after one that has failed, and counts those that succeed. */
    private void countRemainingBatches() {
        for (SentBatch sent : sentBatches) {
            Result result = connection.await(sent.response.exceptionally(thrown -> null));
            if (result != null) {
                recordRestored(sent, result);
            }
        }
    }

    private void recordRestored(SentBatch sent, Result result) {
        long nowNs = shell.clock().nowNs();
        window.recordWrite(sent.shard, result.version(), result.valueBytes(), nowNs);
        window.recordResponse(result.groupId(), nowNs);
        restoredKeys += result.valueBytes();
        sentKeys += sent.batch.rows.size();
        progress.update(sentKeys, summary.keys());
    }
}
