package kvctl.cli.command.cluster;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.process.OrphanProcess;
import kvctl.cluster.process.PortHolder;
import kvctl.cluster.view.Poll;
import kvctl.node.auth.BindSafetyCheck;
import kvctl.node.topology.Program;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * What {@code cluster up} would start: found and checked without changing anything.
 *
 * @param known the cluster has been up before, with the same members: its data is used again
 */
public record UpPlan(ClusterDir dir, Topology topology, boolean known) {
    static final String DEFAULT_NAME = "demo";
    static final int DEFAULT_NODES = 3;
    static final int DEFAULT_GROUPS = 2;

    /** A cluster of programs has a name and ports of its own, so that it can run beside kvctl's. */
    static final String PROGRAM_NAME = "program";

    static final int PROGRAM_BASE_PORT = 7901;

    /** A killed process keeps its port for a moment after nobody can see it any more. */
    private static final long DYING_MS = 5_000;

    /**
     * What the user asked for; null where nothing was said.
     *
     * @param name of the cluster, over the one in the file
     * @param program that the nodes are to run, without a file
     */
    record UpRequest(Path file, String name, Integer nodes, Integer groups, Integer basePort, Program program) {
        boolean nothingOfTheShape() {
            return file == null && nodes == null && groups == null && basePort == null && program == null;
        }
    }

    /** @throws UserException if the wish contradicts itself, the file, or the data that the cluster already has */
    static UpPlan of(Path home, UpRequest wish) {
        if (wish.file() != null && (wish.nodes() != null || wish.groups() != null || wish.basePort() != null)) {
            throw UserException.usage(
                    "--nodes, --groups and --base-port can't be combined with a topology file.", null);
        }
        if (wish.program() != null && (wish.file() != null || wish.groups() != null)) {
            throw UserException.usage(
                    "--program can't be combined with --groups or a topology file.",
                    "a topology names its program itself: program: ./my-raft");
        }
        try {
            String usual = wish.program() == null ? DEFAULT_NAME : PROGRAM_NAME;
            Topology asked = wish.file() == null ? null : Topology.read(wish.file());
            String name = wish.name() != null
                    ? wish.name()
                    : asked != null ? asked.cluster() : wish.nothingOfTheShape() ? current(home) : usual;
            ClusterDir dir = ClusterDir.of(home, name);
            boolean known = dir.exists();
            Topology recorded = known ? StoredTopology.read(dir) : null;
            if (known && wish.nothingOfTheShape()) {
                return new UpPlan(dir, recorded, true);
            }
            Topology topology = asked != null ? asked.withCluster(name) : defaults(name, wish, recorded);
            if (known && topology.program() != null && recorded.program() != null && !hasData(dir, recorded)) {
                return new UpPlan(dir, topology, true); // Nothing is lost if it gets other nodes.
            }
            if (known && !sameMembers(topology, recorded) && !TopologyDiff.isDone(dir, topology)) {
                throw new TopologyMismatch(home, dir, recorded, topology).error(wish);
            }
            return new UpPlan(dir, known ? grown(recorded, topology) : topology, known);
        } catch (TopologyException e) {
            throw invalid(e);
        }
    }

    private static boolean hasData(ClusterDir dir, Topology recorded) {
        for (Topology.Node node : recorded.nodes()) {
            try (Stream<Path> files = Files.list(dir.dataDir(node.name()))) {
                if (files.findAny().isPresent()) {
                    return true;
                }
            } catch (IOException e) {
                continue; // It has none.
            }
        }
        return dir.running();
    }

    private static String current(Path home) {
        try {
            return ClusterDir.current(home).map(ClusterDir::name).orElse(DEFAULT_NAME);
        } catch (UncheckedIOException e) {
            if (e.getCause() instanceof FileSystemException) {
                throw e; // No cluster can be there, whatever its name.
            }
            throw new UserException(
                    ExitCode.CONFIG, e.getCause().getMessage() + ".", "name the cluster: kvctl cluster up NAME", e);
        }
    }

    private static Topology defaults(String name, UpRequest wish, Topology recorded) {
        int basePort = wish.basePort() != null
                ? wish.basePort()
                : recorded != null
                        ? recorded.nodes().get(0).port()
                        : wish.program() != null ? PROGRAM_BASE_PORT : Topology.DEFAULT_BASE_PORT;
        int nodes = wish.nodes() != null
                ? wish.nodes()
                : recorded != null ? founders(recorded).size() : DEFAULT_NODES;
        int groups = wish.groups() != null
                ? wish.groups()
                : recorded != null ? recorded.groups().size() : DEFAULT_GROUPS;
        Topology topology = Topology.defaults(name, nodes, groups, basePort);
        return wish.program() == null ? topology : topology.running(wish.program());
    }

    public static UserException invalid(TopologyException e) {
        return new UserException(ExitCode.CONFIG, e.getMessage(), null, e);
    }

    /** Ports, heaps and the like may change between two starts; which node holds which data may not. */
    static boolean sameMembers(Topology a, Topology b) {
        return a.shards() == b.shards()
                && a.service().storage() == b.service().storage()
                && a.groups().equals(b.groups())
                && a.controller().equals(b.controller())
                && founders(a).equals(founders(b));
    }

    /** Names of the nodes that the cluster began with, or is to begin with. */
    private static List<String> founders(Topology topology) {
        return topology.nodes().stream()
                .filter(node -> !node.added())
                .map(Topology.Node::firstName)
                .toList();
    }

    /**
     * The nodes that the cluster has come to have, each as the file wants it. Where an added one listens the cluster has
     * written down.
     */
    public static Topology grown(Topology recorded, Topology asked) {
        List<Topology.Node> nodes = new ArrayList<>();
        for (Topology.Node node : recorded.nodes()) {
            Topology.Node as = asked.nodes().stream()
                    .filter(each -> each.name().equals(node.name()))
                    .findFirst()
                    .orElse(node);
            Topology.Node there = node.added() ? node : as;
            nodes.add(new Topology.Node(
                    node.id(), node.name(), there.host(), there.port(), as.settings(), node.added(), node.removed()));
        }
        return new Topology(
                asked.cluster(), recorded.shards(), nodes, recorded.controller(), recorded.groups(), asked.service());
    }

    boolean sameAsRecorded() {
        return known && StoredTopology.read(dir).equals(topology);
    }

    /** Writes down what is about to be started, for every other command. */
    void record(Launch launch) throws IOException {
        StoredTopology.write(dir, topology);
        dir.makeToken();
        dir.write(StoredTopology.endpoints(topology, System.currentTimeMillis()));
        dir.write(launch);
    }

    List<String> names() {
        return topology.present().stream().map(Topology.Node::name).toList();
    }

    /** @throws UserException if a node could not listen or could not have its data for itself */
    public void checkFree(Launch launch) {
        for (Topology.Node node : topology.present()) {
            checkFree(dir, topology, node, launch);
        }
    }

    public static void checkFree(ClusterDir dir, Topology topology, Topology.Node node, Launch launch) {
        String exposed = launch.insecure() ? null : BindSafetyCheck.problem(topology, node);
        if (exposed != null) {
            throw new UserException(ExitCode.CONFIG, exposed, null);
        }
        Path data = dir.dataDir(node.name());
        Optional<OrphanProcess> owner = OrphanProcess.of(data);
        if (owner.isPresent()) {
            throw new UserException(
                    ExitCode.CONFIG,
                    data + " is in use by process " + owner.get().pid() + ".",
                    "kvctl cluster clean");
        }
        if (!isOnStage(dir)) {
            checkPort(node);
        }
    }

    /** A stage closes a node's port a moment after the program has ended, and says itself if it can't have it again. */
    private static boolean isOnStage(ClusterDir dir) {
        try {
            return ProgramHostDir.of(dir).process().isPresent();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void checkPort(Topology.Node node) {
        String holder; // Null: the port is free.
        try {
            holder = Poll.until(
                    DYING_MS,
                    DYING_MS / 100,
                    () -> PortHolder.free(node.host(), node.port()) ? null : holder(node.port()),
                    found -> found == null || !found.isEmpty());
        } catch (IOException e) {
            throw new UserException(
                    ExitCode.CONFIG,
                    node.name() + " cannot listen on " + node.address() + ": " + e.getMessage() + ".",
                    "if the node belongs on another machine, start it there: kvctl node run --topology FILE --node "
                            + node.name(),
                    e);
        }
        if (holder != null) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "Port " + node.port() + " for " + node.name() + " is in use" + holder + ".",
                    "kvctl cluster status --all shows running clusters; or choose other ports with --base-port, or "
                            + "base_port in the file");
        }
    }

    private static String holder(int port) {
        return PortHolder.of(port)
                .map(process -> " by pid " + process.pid() + " (" + process.command() + ")")
                .orElse("");
    }
}
