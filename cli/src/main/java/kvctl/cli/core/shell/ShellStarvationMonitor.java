package kvctl.cli.core.shell;

import java.util.List;
import kvctl.client.KvClient;
import kvctl.client.StarvationMonitor;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.StarvationDetector;
import kvctl.node.health.GroupDiagnosis;
import kvctl.ops.diagnosis.ClusterDiagnoser;
import kvctl.ops.diagnosis.Diagnosis;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/** Extends the requests of one {@link ShellConnection} within the limits that the user has set, and reports that. */
final class ShellStarvationMonitor implements StarvationMonitor {
    private final Shell shell;
    private final ClusterDir dir;

    /** Null until a request is slow, which keeps a short-lived command from loading the class. */
    private @Nullable StarvationDetector detector;

    private volatile @Nullable KvClient client;
    private volatile long maxRequestMs;

    ShellStarvationMonitor(Shell shell, ClusterDir dir) {
        this.shell = shell;
        this.dir = dir;
    }

    /** Adopts the running command's limits. The command's thread calls this before it sends requests. */
    void beforeRequests(KvClient sender) {
        client = sender;
        maxRequestMs = shell.maxWaitMs(shell.requestTimeoutMs());
    }

    @Override
    public long maxRequestMs() {
        return maxRequestMs;
    }

    @Override
    public boolean isStarved(List<String> nodes, int quorum) {
        if (detector == null) {
            detector = new StarvationDetector(dir);
        }
        return detector.isStarved(nodes, quorum);
    }

    @Override
    public void onTimeoutExtended(List<String> nodes) {
        shell.reportStarvation(nodes);
        if (nodes.size() > 1) {
            // Members that faults keep apart are starved like the others, but waiting for them is pointless.
            ClusterDiagnoser.of(dir).diagnose(client, (ShardMap) null).thenAccept(diagnosis -> {
                if (isControllerSplit(diagnosis)) {
                    maxRequestMs = 0;
                }
            });
        }
    }

    private static boolean isControllerSplit(Diagnosis diagnosis) {
        GroupDiagnosis controller = diagnosis.group(ShardMap.CONTROLLER);
        return controller != null
                && controller.needsRepair()
                && !diagnosis.faults().isEmpty();
    }
}
