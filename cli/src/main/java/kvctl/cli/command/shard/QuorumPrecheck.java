package kvctl.cli.command.shard;

import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import kvctl.cli.command.status.FaultTolerance;
import kvctl.cli.core.shell.Shell;
import kvctl.client.KvException;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.Response;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * The groups that give or take shards in a change. One that has lost its majority can do neither, and until its shards have
 * moved the controller refuses every other change.
 */
final class QuorumPrecheck {
    private static final long STEP_MS = 100;

    private QuorumPrecheck() {}

    /**
     * Waits for those that have no leader, as long as an election may take.
     *
     * @param change what is to be done
     * @param expected number of the newest configuration; 0: any
     * @throws UserException if one still has none
     */
    static void require(Shell shell, Change change, long expected) {
        Response.Reconfigured plan = plan(shell, change, expected);
        if (plan == null) {
            return;
        }
        Set<Integer> groupIds = new TreeSet<>();
        for (Configuration.Move move : plan.before().movesTo(plan.after())) {
            groupIds.add(move.fromGroupId());
            groupIds.add(move.toGroupId());
        }
        groupIds.remove(ShardMap.NO_GROUP);
        if (groupIds.isEmpty()) {
            return;
        }
        long limitMs = Math.max(ClusterView.ELECTION_MS, shell.settings().requestMs());
        List<FaultTolerance> waiting = shell.poll(limitMs, STEP_MS, () -> waiting(shell, groupIds), List::isEmpty);
        if (!waiting.isEmpty()) {
            throw new UserException(
                    ExitCode.UNSAFE,
                    String.join(" ", FaultTolerance.sentences(waiting))
                            + " Until that is fixed, these shards could not move, and every other change would be refused.",
                    "kvctl status shows the details, kvctl start all starts the nodes; --yes makes the change anyway");
        }
    }

    /** Null if it is refused: the change itself says why then, or first that its sender may not ask for it. */
    private static Response.Reconfigured plan(Shell shell, Change change, long expected) {
        try {
            return shell.connection().plan(change, expected);
        } catch (UserException e) {
            return null;
        } catch (KvException e) {
            if (e.code() != KvException.Code.BAD_REQUEST) {
                throw e;
            }
            return null;
        }
    }

    /** Those that can't write now. Groups that are yet to join are not in the map. */
    private static List<FaultTolerance> waiting(Shell shell, Set<Integer> groupIds) {
        ClusterView view = shell.connection().view(shell.connection().map());
        return view.map().dataGroups().stream()
                .filter(group -> groupIds.contains(group.groupId()))
                .filter(group -> view.leader(group.groupId()) == null || !isCopying(view, group))
                .map(group -> FaultTolerance.of(view, group))
                .filter(group -> !group.quorum().isServing())
                .toList();
    }

    /** Its nodes are those that it is to have. Until they have everything, others vote in their place. */
    private static boolean isCopying(ClusterView view, ShardMap.Group group) {
        return group.nodeIds().stream()
                .map(view::node)
                .filter(node -> node != null && node.isUp())
                .map(node -> node.replica(group.groupId()))
                .anyMatch(replica -> replica == null || replica.is(Role.LEARNER));
    }
}
