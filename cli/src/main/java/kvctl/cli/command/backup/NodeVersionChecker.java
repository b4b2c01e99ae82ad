package kvctl.cli.command.backup;

import java.util.List;
import java.util.Map;
import kvctl.cli.core.shell.ClusterConnection;
import kvctl.cluster.view.ClusterView;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Detects nodes that run a release too old to support the requests of {@code backup}, {@code restore} and
 * {@code cluster verify}.
 */
final class NodeVersionChecker {
    /**
     * The timeout of the version request to each node. It is long so that a busy node is not mistaken for an old one,
     * which rejects the request immediately.
     */
    private static final long VERSION_REQUEST_TIMEOUT_MS = 30_000;

    private NodeVersionChecker() {}

    /**
     * Checks that every reachable node supports the command.
     *
     * @throws UserException listing the nodes that respond but run a release that is too old
     */
    static void requireNodesSupportCommand(ClusterConnection connection, String command) {
        ClusterView view = connection.fetchClusterView(null);
        Map<Integer, String> releases =
                connection.sendAndAwait(client -> view.fetchReleaseVersions(client, VERSION_REQUEST_TIMEOUT_MS));
        List<String> outdatedNodes = view.nodes().stream()
                .filter(node -> node.isUp() && !releases.containsKey(node.info().nodeId()))
                .map(node -> node.info().name())
                .toList();
        if (!outdatedNodes.isEmpty()) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    String.join(", ", outdatedNodes) + (outdatedNodes.size() == 1 ? " runs" : " run")
                            + " an older release that does not support '" + command + "'.",
                    "kvctl cluster restart restarts the nodes with this release");
        }
    }
}
