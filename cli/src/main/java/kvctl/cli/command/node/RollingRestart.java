package kvctl.cli.command.node;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import kvctl.cli.command.cluster.NodeStarter;
import kvctl.cli.core.shell.Shell;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.view.ClusterView;
import kvctl.node.topology.Topology;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Restarts nodes one after the other, so that clients hardly notice. A node that is to stop leads nothing any more, and
 * is not touched before all others have what was written without them: while one is away, each write waits for all
 * others.
 */
final class RollingRestart implements AutoCloseable {
    private static final long STEP_MS = 20;

    /** Least time that a request has. */
    private static final long ASK_MS = 2_000;

    /** Least time for a node to come back before the next one is stopped. */
    private static final long BACK_MS = 60_000;

    /** Longest that one group is handed over. After that the node tries it once more by itself while it stops. */
    private static final long HAND_OVER_MS = 2_000;

    private final NodeStarter starts;
    private final Shell shell;
    private final KvClient client;
    private final Set<Integer> restarted = new HashSet<>();

    RollingRestart(NodeStarter starts) {
        this.starts = starts;
        this.shell = starts.shell();
        Endpoints endpoints = starts.dir().endpoints();
        this.client = KvClient.builder()
                .endpoints(
                        endpoints.nodes().stream().map(Endpoints.Node::address).toList())
                .clusterId(endpoints.clusterId())
                .credentials(starts.dir().credentials(endpoints))
                .name("kvctl restart")
                .giveUpWhenAllRefuse(true)
                .build();
    }

    /** @param waitMs for the last one; 0: it is started and not waited for */
    void run(List<Topology.Node> nodes, long waitMs) throws IOException {
        List<Topology.Node> left = new ArrayList<>(nodes);
        List<Topology.Node> down = nodes.stream().filter(this::isAway).toList();
        left.removeAll(down);
        if (!down.isEmpty()) {
            starts.restart(down, () -> {}, left.isEmpty() ? waitMs : Math.max(waitMs, BACK_MS)); // Nobody misses them.
            down.forEach(node -> restarted.add(node.id()));
        }
        if (left.size() > 1) {
            // Who leads most comes last: its groups go to nodes that need not give them away again.
            ClusterView view = look();
            left.sort(Comparator.comparingInt(node -> led(view, node.id())));
        }
        for (Topology.Node node : left) {
            awaitOthers(node, nodes, Math.max(waitMs, BACK_MS));
            handOver(node.id());
            boolean isLast = node.equals(left.get(left.size() - 1));
            starts.restart(List.of(node), () -> {}, isLast ? waitMs : Math.max(waitMs, BACK_MS));
            restarted.add(node.id());
        }
    }

    /**
     * Restarts one node and has something done to its files in between.
     *
     * @throws UserException if a group of it could not go on without it, or has nobody to copy from, and that does not
     *     pass soon: nothing was done
     */
    void repair(Topology.Node node, NodeStarter.Between between, long waitMs) throws IOException {
        ShardMap.Group group = RemovalSafetyCheck.awaitWithout(shell, starts.dir(), this::look, node.id())
                .needing(node.id());
        if (group != null) {
            throw new UserException(
                    ExitCode.UNSAFE,
                    node.name() + " may have the last good copy of " + group.name()
                            + ": too few of the group's other nodes are up to date. Nothing was done.",
                    "kvctl status");
        }
        handOver(node.id());
        starts.restart(List.of(node), between, waitMs);
    }

    /** What a paused node has in memory is still there. */
    private boolean isAway(Topology.Node node) {
        State state = starts.dir().state(node.name());
        return starts.topology().isInMemory() ? !state.alive() : state != State.RUNNING;
    }

    private ClusterView look() {
        return look(ClusterView.NODE_MS);
    }

    /** If nobody answers, the groups are those of the topology. */
    private ClusterView look(long nodeMs) {
        client.setRequestTimeoutMs(Math.max(nodeMs, ASK_MS));
        return client.await(ClusterView.ask(client, starts.topology().shardMap(), nodeMs));
    }

    private static int led(ClusterView view, int nodeId) {
        return (int) view.groups().stream()
                .filter(group -> view.leaderId(group.groupId()) == nodeId)
                .count();
    }

    // --- before a node stops ---

    /**
     * Until the others have all that they need to go on without the node.
     *
     * @param nodes all that are restarted; others that do not run stay so
     * @throws UserException if one does not have it in time; the node runs on as it was
     */
    private void awaitOthers(Topology.Node next, List<Topology.Node> nodes, long waitMs) {
        Set<Integer> down = starts.topology().present().stream()
                .filter(node -> !nodes.contains(node) && isAway(node))
                .map(Topology.Node::id)
                .collect(Collectors.toSet());
        boolean forgets = starts.topology().isInMemory();
        boolean mayCure = nodes.size() == 1 && !forgets; // It may be what the others lack; its data is on its disk.
        RemovalSafetyCheck safe =
                RemovalSafetyCheck.await(shell, this::look, mayCure ? ClusterView.ELECTION_MS : waitMs, each -> {
                    RemovalSafetyCheck.Gap gap = each.gap(next.id(), down, forgets);
                    return gap == null || down.contains(gap.nodeId());
                });
        RemovalSafetyCheck.Gap gap = safe.gap(next.id(), down, forgets);
        if (gap == null || mayCure) {
            return;
        }
        String name = safe.now().map().nodeName(gap.nodeId());
        String rest = ": " + gap.why() + ". " + next.name() + " was not restarted.";
        if (down.contains(gap.nodeId())) {
            throw new UserException(ExitCode.UNSAFE, name + " is not running" + rest, "kvctl start " + name);
        }
        if (safe.now().up() == 0) {
            throw new UserException(
                    ExitCode.NO_QUORUM,
                    "No node responds. " + next.name() + " was not restarted.",
                    "kvctl status says why; --at-once restarts nodes without asking them, as after their certificates have ended");
        }
        boolean wasRestarted = restarted.contains(gap.nodeId());
        throw new UserException(
                ExitCode.NO_QUORUM,
                name
                        + (wasRestarted ? " was restarted, but has not caught up after " : " has not caught up after ")
                        + Durations.text(waitMs)
                        + rest,
                "kvctl status" + (wasRestarted ? "; kvctl restart " + next.name() + " continues" : ""));
    }

    /** One group after the other: no two are without a leader at the same moment. */
    private void handOver(int nodeId) {
        ClusterView view = look();
        for (ShardMap.Group group : view.groups()) {
            if (view.leaderId(group.groupId()) == nodeId) {
                view = handOver(view, group, nodeId);
            }
        }
    }

    /** Returns what the nodes say then. */
    private ClusterView handOver(ClusterView before, ShardMap.Group group, int nodeId) {
        ClusterView.Node next = successor(before, group, nodeId);
        if (next == null) {
            return before;
        }
        try {
            client.await(client.transferAsync(group.groupId(), next.place().nodeId()));
        } catch (KvException e) {
            return look(); // It does not lead any more, or will try by itself.
        }
        List<Integer> notYet = List.of(0, nodeId);
        ClusterView view = shell.poll(
                Math.max(HAND_OVER_MS, shell.settings().requestMs()),
                STEP_MS,
                this::look,
                now -> !notYet.contains(now.leaderId(group.groupId())));
        int leaderId = view.leaderId(group.groupId());
        if (!notYet.contains(leaderId)) {
            shell.note(group.name() + ": " + view.node(leaderId).place().name() + " now leads instead of "
                    + before.node(nodeId).place().name());
        }
        return view;
    }

    /** The follower that need not give it away again, and of those who leads most, as nodes of one machine do best; null: none. */
    private ClusterView.Node successor(ClusterView view, ShardMap.Group group, int nodeId) {
        return group.nodeIds().stream()
                .filter(id -> id != nodeId)
                .map(view::node)
                .filter(node -> node != null && follows(node, group.groupId(), nodeId))
                .min(Comparator.comparing((ClusterView.Node node) ->
                                !restarted.contains(node.place().nodeId()))
                        .thenComparing(node -> -led(view, node.place().nodeId())))
                .orElse(null);
    }

    private static boolean follows(ClusterView.Node node, int groupId, int leaderId) {
        NodeStatus.Replica replica = node.replica(groupId);
        return replica != null
                && replica.leaderId() == leaderId
                && Role.of(replica.role()).votes()
                && !node.status().store().isFull();
    }

    @Override
    public void close() {
        client.close();
    }
}
