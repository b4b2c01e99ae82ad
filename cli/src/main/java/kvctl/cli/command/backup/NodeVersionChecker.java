package kvctl.cli.command.backup;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import kvctl.cli.core.shell.ClusterConnection;
import kvctl.client.KvClient;
import kvctl.client.KvException;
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
        // An older release closes the connection, whereas a stalled node lets the request time out.
        Map<Integer, Boolean> isOutdated = connection.sendAndAwait(client -> view.queryEachNode(id -> client.admin()
                .versionAsync(id, Duration.ofMillis(VERSION_REQUEST_TIMEOUT_MS))
                .handle((version, failure) ->
                        failure != null && KvClient.failure(failure).code() != KvException.Code.TIMED_OUT)));
        List<String> outdatedNodes = view.nodes().stream()
                .filter(node -> isOutdated.getOrDefault(node.info().nodeId(), false))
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
