package kvctl.cli.command.node;

import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.LostQuorums;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Whether the other nodes can do without one, by two looks at all of them; a single look serves as both.
 *
 * <p>Who votes in a group is what each replica reads in its own log. While that changes, a majority of the voters before
 * is needed, too, and the change may still come to nothing (HAZARDS M3, M8). So a replica counts only once everything
 * is committed that its log held at the first look.
 */
record RemovalSafetyCheck(ClusterView before, ClusterView now) {
    private static final long PAUSE_MS = 20;

    /** The looks move apart up to this: what is written all the time is committed later, on slow disks by seconds. */
    private static final long PAUSE_MAX_MS = 3_000;

    /** Asks all nodes, and gives each at most so long. */
    interface Look {
        ClusterView at(long nodeMs);
    }

    /** A node that does not count, and why. */
    record Gap(int nodeId, String why) {}

    /** Looks until that holds or the time is over. Who is busy gets more time by and by, up to that of a request. */
    static RemovalSafetyCheck await(Shell shell, Look look, long limitMs, Predicate<RemovalSafetyCheck> isEnough) {
        long endNs = shell.time().nowNs() + limitMs * 1_000_000;
        long nodeMs = ClusterView.NODE_MS;
        long pauseMs = PAUSE_MS;
        ClusterView first = look.at(nodeMs);
        RemovalSafetyCheck safe = new RemovalSafetyCheck(first, first);
        while (!isEnough.test(safe) && shell.time().nowNs() - endNs < 0) {
            shell.pause(pauseMs);
            pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS);
            nodeMs = Math.max(nodeMs, Math.min(4 * nodeMs, shell.settings().requestMs()));
            safe = new RemovalSafetyCheck(safe.now, look.at(nodeMs));
        }
        return safe;
    }

    /** Gives the others as long as an election may take, unless too few of them run. */
    static RemovalSafetyCheck awaitWithout(Shell shell, ClusterDir dir, Look look, int nodeId) {
        return await(
                shell, look, Math.max(ClusterView.ELECTION_MS, shell.settings().requestMs()), safe -> {
                    ShardMap.Group group = safe.needing(nodeId);
                    return group == null || !safe.mayDoWithout(dir, group, nodeId);
                });
    }

    /** @throws UserException if a group has what this node has nowhere else, or could not go on */
    static void check(Shell shell, ClusterDir dir, ShardMap.Node node) {
        RemovalSafetyCheck safe = awaitWithout(shell, dir, look(shell), node.nodeId());
        ShardMap.Group group = safe.needing(node.nodeId());
        if (group == null) {
            return;
        }
        String who = group.nodeIds().stream()
                .filter(id -> id != node.nodeId() && safe.lacks(group, id) != null)
                .map(id -> " " + safe.now.map().nodeName(id) + " is not ready yet: " + safe.lacks(group, id) + ".")
                .findFirst()
                .orElse("");
        LostQuorums lost = safe.now.lost();
        if (!lost.isNothing()) {
            throw new UserException(
                    ExitCode.UNSAFE,
                    node.name() + " can't be spared: " + lost.text(),
                    lost.wayOut(shell.connection().target().name()));
        }
        throw new UserException(
                ExitCode.UNSAFE,
                group.name() + " has no majority without " + node.name() + ": what only that node has would be lost."
                        + who,
                safe.mayDoWithout(dir, group, node.nodeId())
                        ? "kvctl wait healthy, then run the same command again"
                        : "kvctl start all, or kvctl replica add " + group.name() + " NODE");
    }

    /** By the connection of the commands. */
    static Look look(Shell shell) {
        return nodeMs -> shell.connection().ask(client -> ClusterView.ask(client, null, nodeMs));
    }

    /** A group that could not go on without the node, or has nobody to copy from; null if there is none. */
    ShardMap.Group needing(int nodeId) {
        return now.groups().stream()
                .filter(group ->
                        group.nodeIds().contains(nodeId) || voters(group).contains(nodeId))
                .filter(group -> !canSpare(group, nodeId))
                .findFirst()
                .orElse(null);
    }

    /** Enough of the group's other nodes run: they may only be busy, copy, or be about to elect a leader. */
    private boolean mayDoWithout(ClusterDir dir, ShardMap.Group group, int nodeId) {
        long running = group.nodeIds().stream()
                .filter(id -> id != nodeId && dir.state(now.map().nodeName(id)) == State.RUNNING)
                .count();
        return running >= group.majority();
    }

    /** A majority of the group's voters counts, and the node is none of them. */
    private boolean canSpare(ShardMap.Group group, int nodeId) {
        Set<Integer> voters = voters(group);
        long whole = voters.stream()
                .filter(id -> id != nodeId && lacks(group, id) == null)
                .count();
        return whole > voters.size() / 2;
    }

    /** Those of the group as its leader has it now, not as it is to be. Who does not answer may be one. */
    private Set<Integer> voters(ShardMap.Group group) {
        ClusterView.Node leader = now.leader(group.groupId());
        if (leader == null) {
            return Set.copyOf(group.nodeIds());
        }
        Set<Integer> voters = new TreeSet<>();
        voters.add(leader.place().nodeId());
        leader.replica(group.groupId()).peers().forEach(peer -> voters.add(peer.nodeId()));
        voters.removeIf(id -> {
            NodeStatus.Replica replica = replica(now, group.groupId(), id);
            return replica != null && replica.is(Role.LEARNER);
        });
        return voters;
    }

    /**
     * Another node that does not count in a group of this one, which is to stop for a moment; null if there is none.
     *
     * @param down nodes that do not run, and will not soon: nobody waits for them
     * @param forgets a node that stops loses what it has, so that a majority has to have it without those that are down
     */
    Gap gap(int nodeId, Set<Integer> down, boolean forgets) {
        for (ShardMap.Group group : now.groups()) {
            List<Integer> missed =
                    group.nodeIds().stream().filter(down::contains).toList();
            boolean isLost = missed.size() * 2 >= group.nodeIds().size(); // Also with this node: it changes nothing.
            if (isLost || !group.nodeIds().contains(nodeId)) {
                continue;
            }
            for (int other : group.nodeIds()) {
                String why = other == nodeId || missed.contains(other) ? null : lacks(group, other);
                if (why != null) {
                    return new Gap(other, why);
                }
            }
            if (forgets && !missed.isEmpty() && !canSpare(group, nodeId)) {
                String without = "without " + now.map().nodeName(nodeId) + " as well, no majority has what ";
                return new Gap(missed.get(0), without + group.name() + " keeps in memory");
            }
        }
        return null;
    }

    /** Every group that is to have a replica on the node counts on it. */
    boolean isWhole(int nodeId) {
        return now.groups().stream()
                .filter(group -> group.nodeIds().contains(nodeId))
                .allMatch(group -> lacks(group, nodeId) == null);
    }

    /** Why the node does not count in the group; null if it votes there and has everything. */
    private String lacks(ShardMap.Group group, int nodeId) {
        ClusterView.Node leader = now.leader(group.groupId());
        if (leader == null) {
            return now.up() == 0 ? "no node responds" : group.name() + " has no leader";
        }
        ClusterView.Node node = now.node(nodeId);
        if (node == null || !node.isUp()) {
            return "it does not respond";
        }
        NodeStatus.Replica replica = node.replica(group.groupId());
        if (replica == null || !Role.of(replica.role()).votes()) {
            return "it is still copying " + group.name();
        }
        if (replica.leaderId() != leader.place().nodeId()) {
            return "it does not follow " + leader.place().name() + " in " + group.name();
        }
        return hasAll(leader, replica, nodeId) ? null : "it is still copying " + group.name();
    }

    /** It voted at the first look, too, has all that was committed by then, and all that it had is committed. */
    private boolean hasAll(ClusterView.Node leader, NodeStatus.Replica replica, int nodeId) {
        int groupId = replica.groupId();
        ClusterView.Node first = before.leader(groupId);
        NodeStatus.Replica then = replica(before, groupId, nodeId);
        if (first == null || then == null || !Role.of(then.role()).votes()) {
            return false;
        }
        long committed = Math.max(first.replica(groupId).commitIndex(), then.commitIndex());
        return replica.lastLogIndex() >= committed
                && copied(leader, groupId, nodeId) >= committed
                && leader.replica(groupId).commitIndex() >= Math.min(then.lastLogIndex(), replica.lastLogIndex());
    }

    /** Up to where the node's log is known to be equal to the leader's. */
    private static long copied(ClusterView.Node leader, int groupId, int nodeId) {
        if (leader.place().nodeId() == nodeId) {
            return Long.MAX_VALUE;
        }
        return leader.replica(groupId).peers().stream()
                .filter(peer -> peer.nodeId() == nodeId && peer.alive())
                .mapToLong(NodeStatus.Peer::matchIndex)
                .findFirst()
                .orElse(-1);
    }

    private static NodeStatus.Replica replica(ClusterView view, int groupId, int nodeId) {
        ClusterView.Node node = view.node(nodeId);
        return node == null ? null : node.replica(groupId);
    }
}
