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

/** A local cluster whose nodes come and go: what the controller has decided, and what this machine has written down. */
final class Membership {
    /** Replicas that are not in place by then may wait for a node that is down. */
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

    /** The nodes were named by addresses, and run elsewhere. */
    static boolean isElsewhere(Shell shell) {
        String cluster = shell.settings().cluster();
        return cluster != null && cluster.indexOf(':') >= 0 && named(shell) == null;
    }

    /** The cluster of this machine that runs a node at one of the addresses that were named; null: there is none. */
    private static ClusterDir named(Shell shell) {
        String cluster = shell.settings().cluster();
        String[] addresses = cluster == null || cluster.indexOf(':') < 0 ? new String[0] : cluster.split(",");
        return Arrays.stream(addresses)
                .map(address -> ClusterDir.running(Home.of(shell.console().env()), address))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    /** Does it under the cluster's lock, on the topology as others have left it, unless the cluster was put back. */
    <T> T holding(ClusterLock.Work<T> work) throws IOException {
        return holding(0, work);
    }

    /** As above, where another command may hold the lock for so long. */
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

    /** The node of that name as it is written down here; null: there is none, or it was removed. */
    Topology.Node present(String name) {
        return topology.present(name);
    }

    /** The map as the controller has it: with an older one a node that is there would pass for one that is gone. */
    static ShardMap decidedMap(Shell shell) {
        return shell.connection().decidedMap(Time.FOREVER_MS);
    }

    static boolean isMember(Shell shell, String name) {
        return decidedMap(shell).nodes().stream().anyMatch(node -> node.name().equals(name));
    }

    /** Something of a node of that name is here, though the cluster has none: its removal was cut short. */
    boolean hasLeftover(String name) {
        String[] folders = dir.root().resolve("nodes").toFile().list();
        boolean isHere = present(name) != null
                || folders != null && Arrays.asList(folders).contains(name);
        return isHere && !isMember(shell, name);
    }

    /** Stops it, deletes its data, and keeps its id from being used again. */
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

    /** Writes down the nodes that the cluster has, and nobody could write down: ids are places in the topology. */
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

    /** @throws UserException if it could not be read again */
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
        String gone = "removed-" + id; // It came and went, and nobody here knows its name.
        return topology.adding(id, gone, Topology.DEFAULT_HOST, Topology.DEFAULT_BASE_PORT)
                .removing(id);
    }

    /** Every node of this machine reads it at its next start. */
    void write(Topology next) throws IOException {
        topology = next;
        StoredTopology.write(dir, next);
        dir.write(StoredTopology.endpoints(next, dir.endpoints().startedMs()));
    }

    /** Starts a node, and waits until it has found its leaders. */
    void start(Topology.Node node, long waitMs) throws IOException {
        new NodeStarter(shell, dir, topology).join(List.of(node), waitMs);
    }

    /** Spreads the replicas, and waits until they are in place. */
    static void spread(Shell shell, String what, List<Integer> without) {
        Response.Reconfigured done = shell.connection().reconfigure(what, new Change.Spread(without), 0);
        shell.note(done.why());
        boolean isTold = false;
        while (shell.connection().awaitReplicas(isTold ? Time.FOREVER_MS : LOOK_MS, left -> left == 0) > 0) {
            isTold = tellSilent(shell);
        }
    }

    /** Says which nodes with replicas are down: a new one can't copy anything until its node answers. */
    private static boolean tellSilent(Shell shell) {
        ClusterView view;
        try {
            view = shell.connection().viewForDecision();
        } catch (KvException e) {
            return false; // Nobody answers at the moment.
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
