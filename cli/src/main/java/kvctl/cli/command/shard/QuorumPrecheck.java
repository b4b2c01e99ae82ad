package kvctl.cli.command.shard;

import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import kvctl.cli.command.status.GroupFaultTolerance;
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
import org.jspecify.annotations.Nullable;

/**
 * Checks, before a configuration change is submitted, that the source and target groups of its migrations have a
 * quorum. A group without a quorum can neither send nor receive shards, and the controller rejects every other change
 * until those shards have migrated.
 */
final class QuorumPrecheck {
    private static final long POLL_INTERVAL_MS = 100;

    private QuorumPrecheck() {}

    /**
     * Requires that all groups affected by the change can serve writes. Waits at least as long as an election may take
     * for groups that have no leader.
     *
     * @param change the change that is about to be submitted
     * @param expected the expected number of the newest configuration, or 0 for any
     * @throws UserException if an affected group is still unavailable after the wait
     */
    static void requireQuorums(Shell shell, Change change, long expected) {
        Response.Reconfigured plan = tryPlanChange(shell, change, expected);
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
        long timeoutMs = Math.max(ClusterView.ELECTION_WAIT_MS, shell.settings().requestTimeoutMs());
        List<GroupFaultTolerance> unavailable = shell.pollUntil(
                timeoutMs, POLL_INTERVAL_MS, () -> findUnavailableGroups(shell, groupIds), List::isEmpty);
        if (!unavailable.isEmpty()) {
            throw new UserException(
                    ExitCode.UNSAFE,
                    String.join(" ", GroupFaultTolerance.describe(unavailable))
                            + " Until that is fixed, these shards could not move, and every other change would be refused.",
                    "kvctl status shows the details, kvctl mend starts the nodes; --yes makes the change anyway");
        }
    }

    /**
     * Returns the controller's plan for the change, or null if the controller rejects it. Submitting the change then
     * reports the reason, or an authorization error, which takes precedence.
     */
    private static Response.@Nullable Reconfigured tryPlanChange(Shell shell, Change change, long expected) {
        try {
            return shell.connection().planReconfiguration(change, expected);
        } catch (UserException e) {
            return null;
        } catch (KvException e) {
            if (e.code() != KvException.Code.BAD_REQUEST) {
                throw e;
            }
            return null;
        }
    }

    /**
     * Returns those of the given groups that cannot serve writes now. Groups that have not joined yet are not in the
     * shard map and are therefore skipped.
     */
    private static List<GroupFaultTolerance> findUnavailableGroups(Shell shell, Set<Integer> groupIds) {
        ClusterView view =
                shell.connection().fetchClusterView(shell.connection().shardMap());
        return view.map().dataGroups().stream()
                .filter(group -> groupIds.contains(group.groupId()))
                .filter(group -> view.leader(group.groupId()) == null || !hasReplicaCatchingUp(view, group))
                .map(group -> GroupFaultTolerance.forGroup(view, group))
                .filter(group -> !group.quorum().isServing())
                .toList();
    }

    /**
     * Returns whether one of the group's assigned nodes is still copying its data. The shard map lists the target
     * membership, and until the new replicas have caught up, the old ones vote in their place.
     */
    private static boolean hasReplicaCatchingUp(ClusterView view, ShardMap.Group group) {
        return group.nodeIds().stream()
                .map(view::node)
                .filter(node -> node != null && node.isUp())
                .map(node -> node.replica(group.groupId()))
                .anyMatch(replica -> replica == null || replica.is(Role.LEARNER));
    }
}
