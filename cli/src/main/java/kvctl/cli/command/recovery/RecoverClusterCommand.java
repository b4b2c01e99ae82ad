package kvctl.cli.command.recovery;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.core.shell.ConfirmPrompt;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.ShellConnection;
import kvctl.client.KvException;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.view.ClusterState;
import kvctl.ops.ClusterConnection;
import kvctl.ops.backup.BackupSummary;
import kvctl.ops.launch.ClusterLock;
import kvctl.ops.launch.LocalNodeProcesses;
import kvctl.ops.output.Column;
import kvctl.ops.output.RowWriter;
import kvctl.ops.output.ShardRanges;
import kvctl.ops.recovery.DeployedRecovery;
import kvctl.ops.recovery.FallbackBackup;
import kvctl.ops.recovery.LocalRecovery;
import kvctl.ops.recovery.RemainingData;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import kvctl.text.Words;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code kvctl cluster recover}. The package documentation explains the method. */
@Command(
        header = "Bring back a cluster in which a group has lost most of its disks.",
        description =
                "%nFinds the newest copy of each shard and shows what may be lost. After a confirmation, a cluster on"
                        + " this machine starts again with that data, and with the same name, addresses and credentials. The old"
                        + " data is kept. If the command is interrupted, run it again. For a cluster on other machines, it saves"
                        + " the data to a file, prints the remaining steps and exits with 10.",
        footer = {
            "  Recover the current cluster, whether or not it is running:",
            "    kvctl cluster recover",
            "  Take the shards that no disk has from a backup:",
            "    kvctl cluster recover --backup cities.backup"
        })
public final class RecoverClusterCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(paramLabel = "NAME", arity = "0..1", description = "The cluster (default: the current one).")
    private @Nullable String name;

    @Option(
            names = "--backup",
            paramLabel = "FILE",
            description = "Take the keys that the nodes have lost from this backup.")
    private @Nullable Path backup;

    @Option(
            names = {"-y", "--yes"},
            description = "Don't ask, although the latest writes may be lost.")
    private boolean yes;

    @Option(
            names = "--partial",
            description =
                    "Recover even if some shards or keys have no readable copy, or if --backup is a partial backup.")
    private boolean allowsPartial;

    @Option(
            names = "--foreign-backup",
            description = "Take missing shards from --backup even if it is from another cluster.")
    private boolean allowsForeignBackup;

    @Option(names = "--force", description = "Recover even if every group seems to have most of its disks.")
    private boolean force;

    @Option(
            names = "--wait",
            paramLabel = "TIME",
            description = "How long to wait until the new nodes are ready (default 30s).")
    private @Nullable String wait;

    public RecoverClusterCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        shell.output().rejectRawFormat("cluster-recover");
        if (name != null) {
            shell.session().applySettings(shell.settings().withCluster(name));
            shell.requireBuiltInStore("cluster recover");
        }
        long waitMs = LocalNodeProcesses.startTimeoutMs(shell, wait);
        if (waitMs == 0) {
            throw UserException.usage("--wait must be more than 0, because the new nodes load the keys.", null);
        }
        RemainingData data = new RemainingData(
                shell,
                backup == null ? null : FallbackBackup.read(shell, backup, allowsPartial, allowsForeignBackup),
                shell.settings().timeoutOrDefault(ClusterState.ELECTION_WAIT_MS));
        if (shell.selection().isRemote()) {
            return saveDeployedCluster(shell.connection().fetchClusterStateWithFullTimeout(), data);
        }
        ClusterDir dir = shell.selection().localCluster();
        shell.session().applySettings(shell.settings().withCluster(dir.name()));
        LocalRecovery.Options options = new LocalRecovery.Options(force, allowsPartial, waitMs);
        return ClusterLock.withLockForRecovery(shell, dir, () -> recoverLocalCluster(dir, data, options));
    }

    private int recoverLocalCluster(ClusterDir dir, RemainingData data, LocalRecovery.Options options)
            throws IOException {
        LocalRecovery recovery = new LocalRecovery(shell, new ShellHost(shell), dir, data, options);
        ClusterState view = fetchViewIfRunning(dir);
        LocalRecovery.Result result = recovery.resume(view);
        if (result != null) {
            result.summary().warnings().forEach(shell.output()::printWarning);
        } else {
            if (view != null && recovery.hasRemoteNodes(view.map())) {
                return saveDeployedCluster(view, data);
            }
            if (view != null && view.isSettled() && !force) {
                reportHealthyCluster(dir);
                return 0;
            }
            result = confirmAndExecute(recovery, recovery.prepare(view), dir);
        }
        shell.output().printInfo("Cluster '" + dir.name() + "' is running again.");
        printResult(result.summary(), result.kept().backupFile());
        shell.output()
                .printInfo("The old files and the saved keys stay here until you delete them:\n"
                        + result.kept().root());
        return 0;
    }

    private LocalRecovery.Result confirmAndExecute(LocalRecovery recovery, LocalRecovery.Plan plan, ClusterDir dir)
            throws IOException {
        String question = "Rebuild '" + dir.name() + "' with "
                + Words.formatLargeCount(plan.summary().keys(), "key") + "?";
        try {
            if (!yes && !ConfirmPrompt.confirm(shell, question)) {
                throw new UserException(
                        ExitCode.UNSAFE, "Not confirmed: no data was changed.", "--yes recovers without asking");
            }
        } catch (RuntimeException e) {
            recovery.abandon(e);
            throw e;
        }
        return switch (recovery.execute(plan)) {
            case LocalRecovery.Result result -> result;
            case LocalRecovery.Plan revised -> confirmAndExecute(recovery, revised, dir);
        };
    }

    private record ShellHost(Shell shell) implements LocalRecovery.Host {
        @Override
        public ClusterConnection connect(ClusterDir dir, long timeoutMs) {
            return ShellConnection.open(shell, dir, timeoutMs);
        }

        @Override
        public void disconnect() {
            shell.selection().disconnect();
        }

        @Override
        public UserException toUserException(Exception failure) {
            return shell.errorReporter().toUserException(failure);
        }
    }

    private void reportHealthyCluster(ClusterDir dir) {
        String message = "Cluster '" + dir.name() + "' is healthy, so there is nothing to recover.";
        if (backup != null) {
            Suggestion restore = Suggestion.of("restore", backup, "--missing");
            throw new UserException(
                    ExitCode.CONFLICT,
                    message,
                    Text.of(
                            "this adds the keys of the backup that the cluster does not have, even deleted ones:\n  ",
                            allowsPartial ? restore.with("--partial") : restore));
        }
        shell.output().printInfo(message);
        openResult().close();
    }

    private @Nullable ClusterState fetchViewIfRunning(ClusterDir dir) {
        try {
            return dir.running() ? shell.connection().fetchClusterStateWithFullTimeout() : null;
        } catch (KvException e) {
            return null; // The disks can be read without the nodes.
        }
    }

    /**
     * Saves the data of the responding nodes, and prints the steps that need the other machines. Returns an exit code
     * that is not retryable, because the cluster is not recovered until the user has taken them.
     */
    private int saveDeployedCluster(ClusterState view, RemainingData data) throws IOException {
        DeployedRecovery recovery = new DeployedRecovery(shell, view);
        DeployedRecovery.SavedKeys saved = recovery.save(data, force);
        printResult(saved.summary(), saved.file());
        List<Text> steps = recovery.prepareSteps(saved);
        shell.output()
                .printWarning(
                        "The keys are saved in " + saved.file() + ", but the cluster is not recovered yet. To finish:");
        for (int i = 0; i < steps.size(); i++) {
            shell.output().printWarning(Text.of(i + 1, ". ", steps.get(i)));
        }
        return ExitCode.EXPECTATION.code();
    }

    private RowWriter openResult() {
        return shell.output()
                .openRowWriter(
                        "cluster-recover",
                        Column.ofText("cluster"),
                        Column.ofInteger("keys"),
                        Column.ofText("incomplete"),
                        Column.ofText("missing"));
    }

    private void printResult(BackupSummary summary, Path file) {
        try (RowWriter rows = openResult()) {
            rows.writeRow(
                    summary.header().cluster(),
                    summary.keys(),
                    ShardRanges.formatRanges(summary.incompleteShards()),
                    ShardRanges.formatRanges(summary.missingShards()));
            rows.writeTrailingField("backup", file.toString());
        }
    }
}
