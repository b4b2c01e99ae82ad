package kvctl.cli.command.backup;

import java.util.List;
import java.util.Map;
import kvctl.cli.core.shell.Connection;
import kvctl.cluster.view.ClusterView;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/** Nodes of older releases, which would not understand what these commands ask of them. */
final class VersionCheck {
    /** One that is busy has time; one that is too old refuses at once. */
    private static final long NODE_MS = 30_000;

    private VersionCheck() {}

    /** @throws UserException naming the nodes that answer and are too old */
    static void check(Connection connection, String command) {
        ClusterView view = connection.view(null);
        Map<Integer, String> releases = connection.ask(client -> view.versions(client, NODE_MS));
        List<String> old = view.nodes().stream()
                .filter(node ->
                        node.isUp() && !releases.containsKey(node.place().nodeId()))
                .map(node -> node.place().name())
                .toList();
        if (!old.isEmpty()) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    String.join(", ", old) + (old.size() == 1 ? " runs" : " run") + " a release without '" + command
                            + "'.",
                    "kvctl cluster restart restarts the nodes with this release");
        }
    }
}
