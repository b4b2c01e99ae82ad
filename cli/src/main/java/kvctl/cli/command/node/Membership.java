package kvctl.cli.command.node;

import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import kvctl.cli.command.cluster.ClusterLock;
import kvctl.cli.command.cluster.DownCommand;
import kvctl.cli.command.cluster.NodeStarter;
import kvctl.cli.command.cluster.UpPlan;
import kvctl.cli.core.shell.Shell;
import kvctl.client.KvException;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Home;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.process.ProcessManager;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.Time;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.protocol.Change;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Supports membership changes in a local cluster by keeping the topology stored on this machine consistent with the
 * members that the controller has committed.
 */
final class Membership {
    /** How long to wait for replica placement before checking whether it is blocked by a node that is down. */
    private static final long LOOK_MS = 5_000;

    private final Shell shell;
    private final ClusterDir dir;
    private final long restoredMs;
    private Topology topology;

    Membership(Shell shell) {
        ClusterDir named = named(shell);
        this.shell = shell;
        this.dir = named != null
                ? named
                : ClusterDir.selected(
                        Home.of(shell.console().env()), shell.settings().cluster());
        this.restoredMs = dir.restoredMs();
        this.topology = StoredTopology.read(dir);
    }

    /** Returns whether the cluster was specified by addresses that belong to no running local cluster. */
    static boolean isElsewhere(Shell shell) {
        String cluster = shell.settings().cluster();
        return cluster != null && cluster.indexOf(':') >= 0 && named(shell) == null;
    }

    /**
     * Returns the local cluster that runs a node at one of the addresses given with {@code -c}, or null if there is
     * none.
     */
    private static ClusterDir named(Shell shell) {
        String cluster = shell.settings().cluster();
        String[] addresses = cluster == null || cluster.indexOf(':') < 0 ? new String[0] : cluster.split(",");
        return Arrays.stream(addresses)
                .map(address -> ClusterDir.running(Home.of(shell.console().env()), address))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    /**
     * Runs an action under the cluster lock, after reloading the stored topology, which other commands may have
     * changed. Fails if the cluster has been restored from a checkpoint since this object was created.
     */
    <T> T holding(ClusterLock.Work<T> work) throws IOException {
        return holding(0, work);
    }

    /**
     * Runs an action under the cluster lock with a freshly loaded topology, waiting up to {@code waitMs} for another
     * command to release the lock.
     */
    <T> T holding(long waitMs, ClusterLock.Work<T> work) throws IOException {
        return ClusterLock.holding(shell, dir, waitMs, () -> false, () -> {
            if (dir.restoredMs() != restoredMs) {
                throw new UserException(
                        ExitCode.CONFLICT,
                        "Cluster '" + dir.name() + "' was returned to a checkpoint meanwhile, so nothing was done.",
                        "check with kvctl status, then run the command again");
            }
            topology = StoredTopology.read(dir);
            return work.run();
        });
    }

    ClusterDir dir() {
        return dir;
    }

    Topology topology() {
        return topology;
    }

    /** Returns the named node from the stored topology, or null if it does not exist or has been removed. */
    Topology.Node present(String name) {
        return topology.present(name);
    }

    /**
     * Returns the controller's latest committed shard map. With a stale map, an existing node could be mistaken for a
     * removed one.
     */
    static ShardMap decidedMap(Shell shell) {
        return shell.connection().decidedMap(Time.FOREVER_MS);
    }

    static boolean isMember(Shell shell, String name) {
        return decidedMap(shell).nodes().stream().anyMatch(node -> node.name().equals(name));
    }

    /**
     * Returns whether this machine still has a topology entry or data for a node that is not a cluster member, which
     * happens when its removal was interrupted.
     */
    boolean hasLeftover(String name) {
        String[] folders = dir.root().resolve("nodes").toFile().list();
        boolean isHere = present(name) != null
                || folders != null && Arrays.asList(folders).contains(name);
        return isHere && !isMember(shell, name);
    }

    /**
     * Completes the local removal of a node that is no longer a member: stops its process, deletes its data and marks
     * its id as removed so that it is never reused.
     */
    void clearLeftover(String name) throws IOException {
        if (!hasLeftover(name)) {
            return;
        }
        Topology.Node node = present(name);
        if (node != null) {
            write(topology.removing(node.id()));
        }
        new ProcessManager(dir).stop(List.of(name), DownCommand.STOP_MS);
        dir.forgetNode(name);
    }

    /**
     * Appends to the stored topology any nodes that the controller has added but that are not yet recorded on this
     * machine. Node ids are positions in the topology's node list, so no id may be skipped.
     */
    void catchUp() throws IOException {
        List<ShardMap.Node> members = decidedMap(shell).nodes();
        int last = members.stream().mapToInt(ShardMap.Node::nodeId).max().orElse(0);
        Topology next = topology;
        for (int id = next.nodes().size() + 1; id <= last; id++) {
            next = adding(next, id, members);
        }
        if (!next.equals(topology)) {
            write(checked(next));
        }
    }

    /**
     * Validates a topology by serializing and parsing it, and returns the parsed copy.
     *
     * @throws UserException if the topology could not be read back
     */
    static Topology checked(Topology next) {
        try {
            return Topology.parse("topology", next.toYaml());
        } catch (TopologyException e) {
            throw UpPlan.invalid(e);
        }
    }

    private static Topology adding(Topology topology, int id, List<ShardMap.Node> members) {
        for (ShardMap.Node node : members) {
            if (node.nodeId() == id) {
                return topology.adding(id, node.name(), node.host(), node.port());
            }
        }
        // This node was added and removed again, and its name was never recorded on this machine.
        String gone = "removed-" + id;
        return topology.adding(id, gone, Topology.DEFAULT_HOST, Topology.DEFAULT_BASE_PORT)
                .removing(id);
    }

    /** Stores the topology and its endpoints. Each local node reads the new topology at its next start. */
    void write(Topology next) throws IOException {
        topology = next;
        StoredTopology.write(dir, next);
        dir.write(StoredTopology.endpoints(next, dir.endpoints().startedMs()));
    }

    /** Starts a node and waits until it has found the leaders of its groups. */
    void start(Topology.Node node, long waitMs) throws IOException {
        new NodeStarter(shell, dir, topology).join(List.of(node), waitMs);
    }

    /** Rebalances the replicas across all nodes except the excluded ones, and waits until they are in place. */
    static void spread(Shell shell, String what, List<Integer> without) {
        Response.Reconfigured done = shell.connection().reconfigure(what, new Change.Spread(without), 0);
        shell.note(done.why());
        boolean isTold = false;
        while (shell.connection().awaitReplicas(isTold ? Time.FOREVER_MS : LOOK_MS, left -> left == 0) > 0) {
            isTold = tellSilent(shell);
        }
    }

    /**
     * Reports the nodes that have replicas assigned but are down, because a new replica cannot copy data until its node
     * responds. Returns whether any were reported.
     */
    private static boolean tellSilent(Shell shell) {
        ClusterView view;
        try {
            view = shell.connection().viewForDecision();
        } catch (KvException e) {
            return false; // No node is responding at the moment.
        }
        List<String> silent = view.nodes().stream()
                .filter(node -> !node.isUp())
                .filter(node -> view.groups().stream()
                        .anyMatch(group -> group.nodeIds().contains(node.place().nodeId())))
                .map(node -> node.place().name())
                .toList();
        if (silent.isEmpty()) {
            return false;
        }
        shell.note("These nodes do not respond, so replicas can't move to them yet: " + String.join(", ", silent)
                + (isElsewhere(shell)
                        ? ". Start them with kvctl node run, on their machines"
                        : ". Start them: kvctl start " + String.join(" ", silent))
                + ". If they are lost: kvctl rebalance --without " + String.join(",", silent));
        return true;
    }
}
