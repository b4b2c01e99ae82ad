package kvctl.cli.command.launch;

import java.io.IOException;
import java.util.Collection;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.RunningCluster;
import kvctl.cluster.local.ClusterDir;

/**
 * Kills and starts the node processes of the shell's local cluster. It behaves like the {@code kill} and {@code start}
 * commands and reports the same errors.
 */
public record LocalNodeProcessControl(Shell shell) implements RunningCluster.Processes {
    @Override
    public void kill(Collection<String> nodes) {
        withClusterLock(processes -> processes.kill(nodes));
    }

    @Override
    public void start(Collection<String> nodes) {
        withClusterLock(processes -> processes.start(
                nodes.stream()
                        .filter(node -> !processes.stateOf(node).alive())
                        .map(processes.topology()::node)
                        .toList(),
                0));
    }

    private interface ProcessAction {
        void run(NodeProcesses processes) throws IOException;
    }

    private void withClusterLock(ProcessAction action) {
        try {
            ClusterDir dir = shell.selection().localCluster();
            ClusterLock.withLock(shell, dir, () -> {
                action.run(LocalNodeProcesses.of(shell, dir));
                return null;
            });
        } catch (IOException | RuntimeException e) {
            throw shell.errorReporter().toUserException(e);
        }
    }
}
