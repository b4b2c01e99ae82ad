package kvctl.ops.recovery;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import kvctl.client.KvException;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.KvctlHome;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.RecoveryDir;
import kvctl.cluster.process.NodeLauncher;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.cluster.process.NodeStartupCoordinator;
import kvctl.node.topology.Topology;
import kvctl.ops.ClusterConnection;
import kvctl.ops.OperationContext;
import kvctl.ops.backup.BackupLoader;
import kvctl.ops.backup.BackupSummary;
import kvctl.ops.launch.BasePort;
import kvctl.ops.launch.ClusterStartPlan;
import kvctl.ops.launch.PortReservation;
import kvctl.ops.launch.SupersededDisks;
import kvctl.text.ExitCode;
import kvctl.text.Text;
import kvctl.text.UserException;

/**
 * Creates the data directories of the new cluster. Its nodes run on other ports while the keys are loaded, so that no
 * client of the old cluster sees a part of them, and they exit with this process.
 */
final class NewClusterBuilder implements NodeStartupCoordinator.ProgressListener {
    private final OperationContext context;
    private final LocalRecovery.Host host;
    private final RecoveryDir recovery;
    private final long startNs = System.nanoTime();

    NewClusterBuilder(OperationContext context, LocalRecovery.Host host, RecoveryDir recovery) {
        this.context = context;
        this.host = host;
        this.recovery = recovery;
    }

    /** Starts the nodes, places the shards, loads the keys and stops the nodes. Returns the new lifetime id. */
    long build(Topology topology, ShardPlacement placement, BackupSummary summary, long waitMs) throws IOException {
        ClusterDir dir = recovery.newCluster();
        List<String> nodes =
                topology.present().stream().map(Topology.Node::name).toList();
        try {
            start(topology, waitMs);
            try (ClusterConnection connection = host.connect(dir, waitMs)) {
                placement.apply(context, connection, topology.shardMap(), waitMs);
                new BackupLoader(context, connection, summary)
                        .load(recovery.backupFile(), recovery.backupFile().toString());
            }
        } catch (UserException | KvException e) {
            UserException error = host.toUserException(e);
            throw new UserException(
                    error.code() == ExitCode.UNKNOWN_OUTCOME ? ExitCode.NO_QUORUM : error.code(),
                    Text.of("The new cluster could not be built. ", error.messageText()),
                    "the old data is unchanged, so you can run the command again; the new nodes' logs are in "
                            + dir.logDir("NODE"),
                    e);
        } finally {
            new NodeProcessManager(dir).stop(nodes, NodeProcessManager.STOP_TIMEOUT_MS);
        }
        return SupersededDisks.readLifetimeId(dir, nodes.get(0));
    }

    private void start(Topology topology, long waitMs) throws IOException {
        ClusterDir dir = recovery.newCluster();
        Launch old = recovery.cluster().launch().orElse(Launch.PLAIN);
        Launch launch = new Launch(Optional.of(ProcessRef.self()), old.jvmArgs(), old.insecure());
        try (PortReservation ports = new PortReservation()) {
            int basePort = ports.reserveRange(KvctlHome.locate(context.env()), topology.present());
            Topology moved = BasePort.apply(topology, basePort);
            new ClusterStartPlan(dir, moved, false).persist(launch);
            NodeStartupCoordinator boot =
                    new NodeStartupCoordinator(dir, moved, new NodeLauncher(dir, launch, context.env()), this);
            boot.start(moved.present());
            boot.awaitReady(waitMs, context.cancellation()::isCancelled);
            context.cancellation().throwIfCancelled();
        }
    }

    @Override
    public long elapsedMs() {
        return (System.nanoTime() - startNs) / 1_000_000;
    }

    @Override
    public void onStartupStep(String subject, String step) {
        // The temporary ports and processes would only confuse the user.
    }

    @Override
    public void onMessage(String text) {
        context.listener().warning(text);
    }

    @Override
    public long maxWaitMs(long limitMs) {
        return context.maxWaitMs(limitMs);
    }
}
