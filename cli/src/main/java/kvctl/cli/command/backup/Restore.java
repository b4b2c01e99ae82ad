package kvctl.cli.command.backup;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Shell;
import kvctl.client.KvException;
import kvctl.client.Reads;
import kvctl.client.RequestId;
import kvctl.node.VersionFloor;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.text.ExitCode;
import kvctl.text.FileError;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code kvctl restore}, which verifies a backup file and then loads its keys in batches, each for one
 * shard.
 */
@Command(
        name = "restore",
        header = "Load the keys of a backup.",
        description =
                "%nThe cluster must be empty; it may have other groups, nodes and shards than the one that was saved. "
                        + "The whole file is checked before anything is written. Restored keys and later writes get "
                        + "higher versions than any before the restore, and running watches end with exit code 7. A key with an end gets the time that it had left when it was saved.",
        footer = {
            "  Load a backup into an empty cluster:",
            "    kvctl restore cities.backup",
            "  Continue after an interrupted restore:",
            "    kvctl restore cities.backup --missing",
            "  Load a compressed backup:",
            "    zcat cities.backup.gz | kvctl restore -"
        })
public final class Restore implements Callable<Integer> {
    /**
     * The approximate size limit of a restore batch. A batch is one Raft log entry, which must be small enough to be
     * applied between two heartbeats.
     */
    private static final int BATCH_BYTES = 256 << 10;

    /** The limit on buffered bytes across all shards. When it is exceeded, all pending batches are sent. */
    private static final long WAITING_BYTES = 32 << 20;

    private static final long PATIENCE_MS = 60_000;
    private static final long AGAIN_MS = 200;

    private final Shell shell;

    @Parameters(paramLabel = "FILE", description = "A file that 'backup' wrote; - is standard input.")
    private String file;

    @Option(
            names = "--missing",
            description = "Restore into a cluster that has keys: existing keys stay as they are, and only missing "
                    + "ones are added.")
    private boolean missing;

    private Connection connection;
    private BackupProgress progress;
    private BackupSummary content;
    private int shards;
    private long versionFloor;
    private long sent;
    private long restored;

    /** The batches that have not been sent yet, by shard id. */
    private final Map<Integer, Batch> waiting = new HashMap<>();

    private long waitingBytes;

    /** The rows of one shard that will be written in a single Raft log entry. */
    private static final class Batch {
        final List<Response.Row> rows = new ArrayList<>();
        int bytes;
    }

    public Restore(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        long startNs = System.nanoTime();
        Path given = Path.of(file);
        boolean isStream =
                file.equals("-") || Files.exists(given) && !Files.isRegularFile(given) && !Files.isDirectory(given);
        Path input = isStream ? spooled() : given;
        try {
            content = BackupSummary.check(input, file);
            connection = shell.connection();
            VersionCheck.check(connection, "restore");
            shards = connection.freshMap().shardGroups().length;
            checkCluster();
            versionFloor = VersionFloor.computeForRestore(content.version(), System.currentTimeMillis());
            raiseVersions();
            progress = new BackupProgress(shell, "restored");
            sent = 0;
            restored = 0;
            waiting.clear(); // An earlier run of this command object may have been interrupted.
            waitingBytes = 0;
            content.read(input, file, this::put);
            for (int shard : List.copyOf(waiting.keySet())) {
                send(shard);
            }
        } finally {
            if (isStream) {
                Files.delete(input);
            }
        }
        try (Rows rows = shell.done(
                "restore",
                Column.text("file"),
                Column.number("shards"),
                Column.number("keys"),
                Column.ms("took_ms", "TIME"))) {
            rows.row(file, shards, restored, (System.nanoTime() - startNs) / 1_000_000);
        }
        return 0;
    }

    /**
     * Copies the backup from standard input or a pipe to a temporary file, because it must be read twice: once to
     * verify it and once to restore it.
     */
    private Path spooled() throws IOException {
        boolean isInput = file.equals("-");
        if (isInput && shell.inputIsTaken()) {
            throw UserException.usage(
                    "Standard input already holds the commands, so it can't hold a backup, too.", null);
        }
        Path copy = Files.createTempFile("kvctl-restore", ".backup");
        try (InputStream in = isInput ? shell.console().in() : Files.newInputStream(Path.of(file))) {
            Files.copy(in, copy, StandardCopyOption.REPLACE_EXISTING);
            return copy;
        } catch (IOException e) {
            Files.deleteIfExists(copy);
            throw new UserException(
                    ExitCode.CONFIG,
                    "Cannot copy " + (isInput ? "standard input" : file) + " to " + copy + ": " + FileError.reason(e)
                            + ".",
                    "kvctl restore FILE reads the file without a copy",
                    e);
        }
    }

    /**
     * Raises the version of every shard to the version floor, including shards that receive no keys. This terminates
     * all watches.
     */
    private void raiseVersions() {
        try {
            connection.ask(client -> CompletableFuture.allOf(IntStream.range(0, shards)
                    .mapToObj(shard -> client.restoreAsync(shard, versionFloor, List.of(), null))
                    .toArray(CompletableFuture<?>[]::new)));
        } catch (KvException e) {
            throw new UserException(
                    ExitCode.of(e.code().exitCode()),
                    "No key was restored, but the watches of some shards may have ended. " + e.getMessage(),
                    "run the restore again once all groups accept writes",
                    e);
        }
    }

    /**
     * Checks that all shards are available and, unless {@code --missing} is given, empty. The check only reads, so a
     * rejected restore changes nothing.
     */
    private void checkCluster() {
        byte[] all = new byte[0];
        long keys = connection.ask(client ->
                client.with(Reads.LINEARIZABLE).scan(all, all, Long.MAX_VALUE).count());
        if (keys > 0 && !missing) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "This cluster has " + keys + " keys, but a restore needs an empty one. Nothing was restored.",
                    "kvctl cluster up --name NEW starts an empty one; --missing keeps these keys and adds only the "
                            + "missing ones");
        }
    }

    private void put(Response.Row row) {
        int shard = Shards.forKey(row.key(), shards);
        int bytes = row.key().length + row.value().length;
        Batch batch = waiting.computeIfAbsent(shard, none -> new Batch());
        if (batch.bytes > 0 && batch.bytes + bytes > BATCH_BYTES) {
            send(shard);
            batch = new Batch();
            waiting.put(shard, batch);
        }
        batch.rows.add(row);
        batch.bytes += bytes;
        waitingBytes += bytes;
        if (waitingBytes > WAITING_BYTES) {
            List.copyOf(waiting.keySet()).forEach(this::send);
        }
    }

    private void send(int shard) {
        Batch batch = waiting.remove(shard);
        waitingBytes -= batch.bytes;
        try {
            restored += shell.retry(PATIENCE_MS, AGAIN_MS, Connection::mayPass, last -> {
                RequestId unanswered =
                        last instanceof KvException e ? e.requestId().orElse(null) : null;
                return connection
                        .ask(client -> client.restoreAsync(shard, versionFloor, batch.rows, unanswered))
                        .valueBytes();
            });
        } catch (KvException e) {
            throw new UserException(
                            ExitCode.of(e.code().exitCode()),
                            sent + " of " + content.keys() + " keys were restored. " + e.getMessage(),
                            "kvctl restore FILE --missing continues",
                            e)
                    .partlyDone(sent > 0);
        }
        sent += batch.rows.size();
        progress.at(sent, content.keys());
    }
}
