package kvctl.cli.command.launch;

import java.io.IOException;
import java.util.Collection;
import java.util.List;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.RunningCluster;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.node.topology.Topology;

/**
 * Kills and starts the node processes of the shell's local cluster. It behaves like the {@code kill} and {@code start}
 * commands and reports the same errors.
 */
public record LocalNodeProcessControl(Shell shell) implements RunningCluster.Processes {
    @Override
    public void kill(Collection<String> nodes) {
        withClusterLock(dir -> new NodeProcessManager(dir).kill(List.copyOf(nodes)));
    }

    @Override
    public void start(Collection<String> nodes) {
        withClusterLock(dir -> {
            Topology topology = StoredTopology.read(dir);
            List<Topology.Node> down = nodes.stream()
                    .filter(node -> !dir.state(node).alive())
                    .map(topology::node)
                    .toList();
            new LocalNodeProcesses(shell, dir, topology).start(down, 0);
        });
    }

    private interface ClusterDirAction {
        void run(ClusterDir dir) throws IOException;
    }

    private void withClusterLock(ClusterDirAction action) {
        try {
            ClusterDir dir = shell.selection().localCluster();
            ClusterLock.withLock(shell, dir, () -> {
                action.run(dir);
                return null;
            });
        } catch (IOException | RuntimeException e) {
            throw shell.errorReporter().toUserException(e);
        }
    }
}
