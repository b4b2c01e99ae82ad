package kvctl.cli.command.backup;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import kvctl.cli.core.diagnosis.DiagnosisText;
import kvctl.cli.core.options.ReadOptions;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.ClusterConnection;
import kvctl.cli.core.shell.KeyProgress;
import kvctl.cli.core.shell.Shell;
import kvctl.client.KvException;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.QuorumLoss;
import kvctl.protocol.BuildInfo;
import kvctl.protocol.ByteSizeFormat;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Response;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.FileErrorMessages;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code kvctl backup}, which writes a point-in-time snapshot of each shard to a file or to standard output.
 */
@Command(
        name = "backup",
        header = "Save all keys with their values to a file.",
        description = "%nEach shard is saved as a point-in-time snapshot; reads and writes continue meanwhile."
                + " The file has checksums, and an existing file is replaced only when the new one is"
                + " complete. 'restore' loads it into an empty cluster, which may have different groups,"
                + " nodes or shards. Keys are saved with their remaining TTL.",
        footer = {
            "  Save all keys:",
            "    kvctl backup cities.backup",
            "  Compress the backup:",
            "    kvctl backup - | gzip > cities.backup.gz",
            "  Save what n1 still has after the other nodes lost their disks:",
            "    kvctl backup rest.backup --from n1",
            "  Save the other shards after a group lost all its disks:",
            "    kvctl backup rest.backup --partial"
        })
public final class BackupCommand implements Callable<Integer> {
    private static final byte[] FIRST_KEY = new byte[0];

    /** The maximum number of attempts to back up one shard. Attempts are {@code RETRY_DELAY_MS} apart. */
    private static final int MAX_SHARD_ATTEMPTS = 20;

    private static final long RETRY_DELAY_MS = 500;

    private static final Duration NOTIFY_TIMEOUT = Duration.ofSeconds(3);

    private final Shell shell;

    @Parameters(paramLabel = "FILE", description = "The file to write; - is standard output.")
    private String file;

    @Option(
            names = {"--from", "--from-node"},
            paramLabel = "NODE",
            description = "Save the data of these nodes (n1,n5), even for groups that lost most of their disks.")
    private @Nullable String from;

    @Option(
            names = "--partial",
            description = "Leave out the shards of which no responding node has a copy. The file records them.")
    private boolean allowsPartial;

    private ClusterConnection connection;
    private List<Integer> fromNodeIds;

    /** Null in an ordinary backup, which reads each shard from its leader. */
    private @Nullable BackupSources sources;

    /** The source of the latest request for each shard. */
    private final Map<Integer, BackupSources.Source> sourceByShard = new TreeMap<>();

    private final List<Integer> missingShards = new ArrayList<>();
    private SnapshotPrefetcher snapshots;
    private KeyProgress progress;
    private long totalKeys;
    private long savedKeys;

    public BackupCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        boolean piped = file.equals("-");
        if (piped && shell.console().isStdoutTty()) {
            throw UserException.usage("A backup can't be shown on a terminal.", "kvctl backup FILE");
        }
        if (!piped) {
            shell.rejectRawFormat("backup");
        }
        long startNs = System.nanoTime();
        connection = shell.connection();
        NodeVersionChecker.requireNodesSupportCommand(connection, "backup");
        boolean isRescue = from != null || allowsPartial;
        ClusterView view = isRescue ? connection.fetchClusterViewWithFullTimeout() : connection.fetchClusterView(null);
        fromNodeIds = from == null ? List.of() : ReadOptions.selectorToNodeIds(shell, from);
        sources = isRescue ? findSources(view) : null;
        sourceByShard.clear();
        missingShards.clear();
        totalKeys = view.nodes().stream()
                .filter(ClusterView.Node::isUp)
                .flatMap(node -> node.status().replicas().stream())
                .collect(Collectors.toMap(NodeStatus.Replica::groupId, NodeStatus.Replica::keys, Math::max))
                .values()
                .stream()
                .mapToLong(keys -> keys)
                .sum();
        warnAboutUnappliedEntries();
        progress = new KeyProgress(shell, "saved");
        savedKeys = 0;
        long bytes;
        try (BackupWriter out = piped ? new BackupWriter(openStdout()) : BackupWriter.forFile(Path.of(file))) {
            saveAllShards(out);
            bytes = out.bytesWritten();
        } catch (IOException e) {
            throw new UserException(
                    ExitCode.OUTPUT, "Cannot write " + file + ": " + FileErrorMessages.reason(e) + ".", null, e);
        } catch (KvException e) {
            throw withRecoveryHint(e, view);
        }
        long ms = (System.nanoTime() - startNs) / 1_000_000;
        warnAboutLostTargets();
        if (missingShards.isEmpty()) {
            notifyNodesOfBackup(view);
        } else {
            printWarning(BackupSummary.describeMissingShards(missingShards));
        }
        if (piped) {
            shell.printInfo(savedKeys + " keys saved, " + ByteSizeFormat.format(bytes) + " in " + Durations.format(ms));
        } else {
            printResult(bytes, ms);
        }
        return 0;
    }

    private void printResult(long bytes, long ms) {
        List<Column> columns = new ArrayList<>(List.of(
                Column.ofText("file"),
                Column.ofInteger("shards"),
                Column.ofInteger("keys"),
                Column.ofByteSize("file_bytes", "SIZE"),
                Column.ofDurationMs("took_ms", "TIME")));
        int savedShards = connection.shardMap().shardGroups().length - missingShards.size();
        List<Object> cells = new ArrayList<>(List.of(file, savedShards, savedKeys, bytes, ms));
        if (allowsPartial) {
            columns.add(Column.ofInteger("missing_shards"));
            cells.add(missingShards.size());
        }
        try (RowWriter rows = shell.openConfirmationRowWriter("backup", columns.toArray(Column[]::new))) {
            rows.writeRow(cells.toArray());
        }
    }

    private BackupSources findSources(ClusterView view) {
        return new BackupSources(
                view,
                fromNodeIds,
                id -> connection.sendAndAwait(client -> client.admin().shardsAsync(id)));
    }

    private void warnAboutLostTargets() {
        Map<String, List<Integer>> shardsByTarget = new TreeMap<>();
        sourceByShard.forEach((shard, source) -> {
            if (source.lostTarget() != null && !missingShards.contains(shard)) {
                shardsByTarget
                        .computeIfAbsent(source.lostTarget(), name -> new ArrayList<>())
                        .add(shard);
            }
        });
        shardsByTarget.forEach((target, shards) -> printWarning("Saved " + DiagnosisText.shardNumbers(shards)
                + " from the copy that was frozen for the move to " + target + ". " + target
                + " is unavailable and may have accepted later writes, which are not in the backup."));
    }

    /** Prints a warning about missing data, which {@code --quiet} does not suppress. */
    private void printWarning(String text) {
        shell.console().printErr(shell.formatInfo(text));
    }

    /** Replaces the hint of a failure with the way to save the data of groups that have lost their majority. */
    private RuntimeException withRecoveryHint(KvException failure, ClusterView view) {
        QuorumLoss lost = view.detectPossibleQuorumLoss(id -> true);
        if (lost.hasNoAffectedGroups() || !failure.code().retryable()) {
            return failure;
        }
        String hint = from == null || !List.of(from.split(",")).containsAll(lost.survivors())
                ? lost.recoveryHint(
                        connection.targetCluster().name(), shell.settings().commandPrefix())
                : "no node that responds has this shard; start one that has it, or "
                        + (allowsPartial
                                ? "restore your latest backup into a new cluster"
                                : "add --partial to save the other shards");
        String message = "The backup failed, because there is no majority in " + String.join(", ", lost.groups()) + ".";
        return new UserException(ExitCode.of(failure.code().exitCode()), message, hint, failure);
    }

    /**
     * Notifies all nodes that a backup has completed, so that they can publish its time in their metrics. A node that
     * is down or too old for this request does not fail the backup.
     */
    private void notifyNodesOfBackup(ClusterView view) {
        try {
            connection.sendAndAwait(
                    client -> view.queryEachNode(id -> client.admin().recordBackupAsync(id, NOTIFY_TIMEOUT)));
        } catch (Shell.CancelledException e) {
            // The file is already complete, so the backup has succeeded.
        }
    }

    /**
     * Warns if a source replica has unapplied log entries, which are not backed up. They may have been committed, but
     * there is no leader to confirm that.
     */
    private void warnAboutUnappliedEntries() {
        long entries = sources == null ? 0 : sources.countUnappliedEntries();
        if (entries > 0) {
            shell.printInfo(from + " can't tell whether the last " + entries
                    + " entries of its logs were acknowledged, so they are not saved.");
        }
    }

    /** Returns a stream that writes to standard output through the console, which reports any write errors. */
    private OutputStream openStdout() {
        return new OutputStream() {
            @Override
            public void write(int b) {
                shell.console().write(new byte[] {(byte) b});
            }

            @Override
            public void write(byte[] bytes) {
                shell.console().write(bytes);
            }

            @Override
            public void flush() {
                shell.console().flush();
            }
        };
    }

    private void saveAllShards(BackupWriter out) throws IOException {
        int shards = connection.fetchShardMap().shardGroups().length;
        String cluster = connection.shardMap().clusterId();
        out.write(new BackupBlock.FileHeader(cluster, BuildInfo.CURRENT.version(), System.currentTimeMillis(), shards));
        snapshots = new SnapshotPrefetcher(
                connection,
                shards,
                this::isOmitted,
                this::requestFirstPage,
                () -> shell.clock().nowNs() / 1_000_000);
        for (int shard = 0; shard < shards; shard++) {
            savedKeys += saveShardWithRetries(shard, out);
        }
        if (missingShards.size() == shards) {
            throw new UserException(
                    ExitCode.NO_QUORUM,
                    "The backup failed, because no responding node has a copy of any shard.",
                    "start a node that has data, or restore your latest backup into a new cluster");
        }
        out.finish();
    }

    /**
     * Backs up one shard and returns the number of its keys. If the node that holds the shard's snapshot fails, the
     * shard is backed up again from its first key.
     */
    private long saveShardWithRetries(int shard, BackupWriter out) throws IOException {
        for (int attempt = 1; ; attempt++) {
            Result firstPage = openSnapshot(shard);
            if (firstPage == null) {
                out.write(new BackupBlock.MissingShard(shard));
                missingShards.add(shard);
                return 0;
            }
            try {
                return saveShard(shard, firstPage, out);
            } catch (KvException e) {
                if (!e.code().retryable() || attempt == MAX_SHARD_ATTEMPTS) {
                    throw e;
                } else if (e.code() == KvException.Code.CONFLICT) {
                    shell.printInfo("Saving shard " + shard + " again. " + e.getMessage());
                }
            }
            shell.sleep(RETRY_DELAY_MS);
        }
    }

    private boolean isOmitted(int shard) {
        return allowsPartial && sources.isLost(shard);
    }

    /**
     * Returns the first page of a shard's snapshot, or null if the shard is left out. Without --timeout, this waits for
     * an election.
     */
    private @Nullable Result openSnapshot(int shard) {
        return shell.retry(
                shell.settings().timeoutOrDefault(ClusterView.ELECTION_WAIT_MS),
                RETRY_DELAY_MS,
                ClusterConnection::isRetryable,
                last -> tryOpenSnapshot(shard));
    }

    private @Nullable Result tryOpenSnapshot(int shard) {
        try {
            return isOmitted(shard) ? null : snapshots.awaitFirstPage(shard);
        } catch (KvException e) {
            if (sources == null || !e.code().retryable()) {
                throw e;
            }
            // The shard may have moved, or its node may have failed, since the sources were chosen.
            sources = findSources(connection.fetchClusterViewWithFullTimeout());
            BackupSources.Source source = sources.select(shard);
            if (isOmitted(shard)) {
                return null;
            } else if (!source.equals(sourceByShard.get(shard))) {
                return snapshots.awaitFirstPage(shard);
            } else if (source.lostTarget() == null || e.code() != KvException.Code.NO_LEADER) {
                throw e;
            }
            reportRefusedFrozenCopy(shard, connection.shardMap().nodeName(source.nodeId()), e);
            return null;
        }
    }

    /** Fails because a node refuses to read the only copy of a shard, or only warns if the backup may be partial. */
    private void reportRefusedFrozenCopy(int shard, String node, KvException refusal) {
        String problem = node + " cannot read its frozen copy of shard " + shard
                + ": it runs an older release, or it has begun to delete the copy.";
        if (!allowsPartial) {
            throw new UserException(
                    ExitCode.of(refusal.code().exitCode()),
                    problem,
                    "restart " + node + " with this release, or add --partial to save the other shards",
                    refusal);
        }
        printWarning(problem);
    }

    private CompletableFuture<Result> requestFirstPage(int shard) {
        BackupSources.Source source = sources == null ? BackupSources.Source.LEADER : sources.select(shard);
        sourceByShard.put(shard, source);
        Reads reads = source.isStale() ? Reads.STALE : null;
        return connection.send(
                client -> client.with(reads).admin().snapshotPageAsync(shard, source.nodeId(), 0, FIRST_KEY));
    }

    private long saveShard(int shard, Result first, BackupWriter out) throws IOException {
        Response.ViewPage view = (Response.ViewPage) first.response();
        out.write(new BackupBlock.ShardStart(shard, view.page().shardVersion()));
        long keys = 0;
        while (true) {
            List<Response.Row> rows = view.page().rows();
            out.write(new BackupBlock.Rows(rows));
            keys += rows.size();
            progress.update(savedKeys + keys, totalKeys);
            if (!view.page().more()) {
                return keys;
            }
            long viewId = view.viewId();
            byte[] last = rows.get(rows.size() - 1).key();
            byte[] next = Arrays.copyOf(last, last.length + 1);
            view = (Response.ViewPage) connection
                    .sendAndAwait(client -> client.admin().snapshotPageAsync(shard, first.nodeId(), viewId, next))
                    .response();
        }
    }
}
