package kvctl.cli.command.backup;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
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
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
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
            "    kvctl backup rest.backup --from n1"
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

    private ClusterConnection connection;

    /**
     * Maps a group id to the id of the node from which the group's shards are read. Groups without an entry are read
     * from their leader.
     */
    private Map<Integer, Integer> sourceNodeByGroup;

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
        ClusterView view =
                from == null ? connection.fetchClusterView(null) : connection.fetchClusterViewWithFullTimeout();
        sourceNodeByGroup =
                from == null ? Map.of() : selectSourceNodes(view, ReadOptions.selectorToNodeIds(shell, from));
        totalKeys = view.nodes().stream()
                .filter(ClusterView.Node::isUp)
                .flatMap(node -> node.status().replicas().stream())
                .collect(Collectors.toMap(NodeStatus.Replica::groupId, NodeStatus.Replica::keys, Math::max))
                .values()
                .stream()
                .mapToLong(keys -> keys)
                .sum();
        warnAboutUnappliedEntries(view);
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
        notifyNodesOfBackup(view);
        if (piped) {
            shell.printInfo(savedKeys + " keys saved, " + ByteSizeFormat.format(bytes) + " in " + Durations.format(ms));
            return 0;
        }
        try (RowWriter rows = shell.openConfirmationRowWriter(
                "backup",
                Column.ofText("file"),
                Column.ofInteger("shards"),
                Column.ofInteger("keys"),
                Column.ofByteSize("file_bytes", "SIZE"),
                Column.ofDurationMs("took_ms", "TIME"))) {
            rows.writeRow(file, connection.shardMap().shardGroups().length, savedKeys, bytes, ms);
        }
        return 0;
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
                : "no node that responds has this shard; start one that has it, or restore your latest backup into a new cluster";
        String message = "The backup failed, because there is no majority in " + String.join(", ", lost.groups()) + ".";
        return new UserException(ExitCode.of(failure.code().exitCode()), message, hint, failure);
    }

    /**
     * Chooses the groups to read from one of the nodes given with {@code --from}, and returns the source node id by
     * group id. A given node is used only if it may have data that no leader has: either the group has no leader, or
     * the node's replica has diverged by committing different entries. All other groups are read from their leader,
     * which has all committed data.
     *
     * @throws KvException if one of the given nodes does not respond, because it may be the only one that has the data
     */
    static Map<Integer, Integer> selectSourceNodes(ClusterView view, List<Integer> nodeIds) {
        List<ClusterView.Node> requestedNodes = nodeIds.stream().map(view::node).toList();
        for (ClusterView.Node node : requestedNodes) {
            if (!node.isUp()) {
                throw node.problem();
            }
        }
        Map<Integer, Integer> sourceNodeByGroup = new HashMap<>();
        for (ShardMap.Group group : view.groups()) {
            int groupId = group.groupId();
            List<ClusterView.Node> candidates = requestedNodes.stream()
                    .filter(node -> node.replica(groupId) != null)
                    .filter(node -> view.leader(groupId) == null
                            || node.replica(groupId).is(Role.DIVERGED))
                    .toList();
            QuorumLoss.findMostUpToDateNode(candidates, groupId)
                    .ifPresent(
                            node -> sourceNodeByGroup.put(groupId, node.info().nodeId()));
        }
        return sourceNodeByGroup;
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
    private void warnAboutUnappliedEntries(ClusterView view) {
        long entries = sourceNodeByGroup.entrySet().stream()
                .map(source -> view.node(source.getValue()).replica(source.getKey()))
                .mapToLong(replica -> replica.lastLogIndex() - replica.lastApplied())
                .sum();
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
                connection, shards, this::requestFirstPage, () -> shell.clock().nowNs() / 1_000_000);
        for (int shard = 0; shard < shards; shard++) {
            savedKeys += saveShardWithRetries(shard, out);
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

    /** Returns the first page of a shard's snapshot. Without --timeout, this waits for an election. */
    private Result openSnapshot(int shard) {
        return shell.retry(
                shell.settings().timeoutOrDefault(ClusterView.ELECTION_WAIT_MS),
                RETRY_DELAY_MS,
                ClusterConnection::isRetryable,
                last -> snapshots.awaitFirstPage(shard));
    }

    private CompletableFuture<Result> requestFirstPage(int shard) {
        ShardMap.Group owner = connection.shardMap().owner(shard);
        int source = owner == null ? 0 : sourceNodeByGroup.getOrDefault(owner.groupId(), 0);
        Reads reads = source == 0 ? null : Reads.STALE;
        return connection.send(client -> client.with(reads).admin().snapshotPageAsync(shard, source, 0, FIRST_KEY));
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
