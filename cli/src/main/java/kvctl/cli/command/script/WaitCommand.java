package kvctl.cli.command.script;

import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.view.ClusterState;
import kvctl.cluster.view.QuorumLoss;
import kvctl.cluster.view.WipedNodeDetector;
import kvctl.ops.NodeSelector;
import kvctl.ops.StateWait;
import kvctl.ops.Target;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The {@code wait} command, which polls the cluster until it reaches a given state or the timeout expires. */
@Command(
        header = "Wait until the cluster reaches a state; exit with 10 if that takes longer than --timeout.",
        description = "%nwritable: every shard accepts writes. healthy: in addition, every node responds, every "
                + "group has a leader that all its replicas follow, and no fault makes requests fail. "
                + "leader:GROUP: the group has a leader; GROUP is its name or the number of one of its shards. "
                + "leader-of:KEY: the group that stores the key has a leader. ready:NODE: the node responds, knows "
                + "the leaders of its groups and has caught up with them. migrated: no shard and no replica is "
                + "moving. The default --timeout is 30s. The command fails at once if waiting can't help.",
        footer = {
            "  Wait until every shard accepts writes:",
            "    kvctl wait writable",
            "  Wait until all nodes and groups are healthy:",
            "    kvctl wait healthy",
            "  Wait until g1 has a leader, for 5 seconds at most:",
            "    kvctl wait leader:g1 --timeout 5s",
            "  Wait until n1 has caught up:",
            "    kvctl wait ready:n1",
            "  Wait until all shards have moved:",
            "    kvctl wait migrated --timeout 5m"
        })
public final class WaitCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(
            paramLabel = "STATE",
            description = "writable, healthy, migrated, ready:NODE, leader:GROUP or leader-of:KEY.")
    private String state;

    public WaitCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        new StateWait(shell, state, this::failIfWaitingCannotSucceed)
                .await(shell.settings().timeoutOrDefault(StateWait.DEFAULT_TIMEOUT_MS));
        return 0;
    }

    /**
     * Fails early if the requested state cannot be reached, because a group has permanently lost its quorum or a node
     * has lost its data.
     *
     * @throws UserException if further waiting cannot help
     */
    private void failIfWaitingCannotSucceed(ClusterState view) {
        Target target = shell.connection().targetCluster();
        QuorumLoss lost = QuorumLoss.detect(view, target.dir());
        boolean isAffected = state.equals(StateWait.HEALTHY)
                || lost.groups()
                        .contains(NodeSelector.resolveGroupOfSelector(view.map(), state)
                                .name());
        if (lost.isPermanent() && isAffected) {
            throw new UserException(ExitCode.EXPECTATION, lost.describe(), lost.recoveryHint());
        }
        List<String> wiped = WipedNodeDetector.findWipedNodes(view, target.dir());
        if (state.equals(StateWait.HEALTHY) && !wiped.isEmpty()) {
            throw WipedNodeDetector.dataLossException(ExitCode.EXPECTATION, wiped.get(0));
        }
    }
}
