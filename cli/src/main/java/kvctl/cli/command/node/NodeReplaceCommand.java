package kvctl.cli.command.node;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import kvctl.cli.command.certs.NodeSecurityCheck;
import kvctl.cli.command.launch.LocalNodeStarter;
import kvctl.cli.core.options.NodeSelector;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.ConfirmPrompt;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.node.topology.NodeFiles;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code kvctl node replace}, which deletes a node's data, restarts the node and waits until it has caught
 * up from the other replicas.
 */
@Command(
        name = "replace",
        header = "Restart a node with an empty disk, because its disk was lost or can't be trusted.",
        description =
                "%nAll data on the node is deleted. The node then copies everything from the others, and votes again "
                        + "when it has done so. This needs a majority of the other nodes in each of its groups.",
        footer = {"  Wipe the disk of n2, and reset it from the other nodes:", "    kvctl node replace n2"})
final class NodeReplaceCommand implements Callable<Integer> {
    /**
     * An effectively unlimited timeout, because copying a large data set can take a long time. The user can stop
     * waiting with Ctrl-C.
     */
    private static final long CATCH_UP_TIMEOUT_MS = TimeUnit.DAYS.toMillis(365);

    private final Shell shell;

    @Parameters(paramLabel = "NAME", description = "The name of the node.")
    private String name;

    @Option(names = "--wait", paramLabel = "TIME", description = "How long to wait until the node responds.")
    private String wait;

    @Option(
            names = {"-y", "--yes"},
            description = "Delete the node's data without asking.")
    private boolean yes;

    NodeReplaceCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        long waitMs = LocalNodeStarter.startTimeoutMs(shell, wait);
        LocalMembershipManager cluster = new LocalMembershipManager(shell);
        ShardMap.Node node = NodeSelector.requireNode(shell.connection().fetchShardMap(), name);
        boolean needsConfirmation = !yes
                && shell.console().isInteractive()
                && !NodeFiles.hasLostData(cluster.dir().dataDir(name));
        if (needsConfirmation && !ConfirmPrompt.confirm(shell, "Delete all data on " + name + "?")) {
            throw new UserException(
                    ExitCode.UNSAFE, "Not confirmed: nothing was deleted.", "--yes deletes without asking");
        }
        cluster.withLock(() -> {
            // Check under the cluster lock that the node's data can be deleted: if two nodes were replaced
            // concurrently, each check would rely on the other node's data.
            NodeRemovalSafetyCheck.requireNodeDataDiscardable(shell, cluster.dir(), node);
            NodeSecurityCheck.run(
                    cluster.dir(),
                    cluster.topology(),
                    List.of(cluster.topology().node(node.nodeId())));
            new NodeProcessManager(cluster.dir()).stop(List.of(name), NodeProcessManager.STOP_TIMEOUT_MS);
            cluster.dir().forgetNode(name);
            cluster.startNode(cluster.topology().node(node.nodeId()), waitMs);
            return 0;
        });
        NodeRemovalSafetyCheck.awaitCondition(
                shell,
                NodeRemovalSafetyCheck.createPoller(shell),
                CATCH_UP_TIMEOUT_MS,
                check -> check.isCaughtUpInAllGroups(node.nodeId()));
        try (RowWriter rows =
                shell.openSingleRowWriter("node-replace", Column.ofText("node"), Column.ofInteger("pid"))) {
            rows.writeRow(name, new NodeProcessManager(cluster.dir()).pid(name));
        }
        return 0;
    }
}
