package kvctl.cluster;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.process.Boot;
import kvctl.cluster.process.NodeLauncher;
import kvctl.cluster.process.ProcessFreezer;
import kvctl.cluster.process.ProcessManager;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.Poll;
import kvctl.node.topology.Topology;
import kvctl.protocol.Fault;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * A temporary cluster for an application's own tests, created by {@link Cluster#start}. Each node is a local process
 * with a free port and its own directory. Closing the cluster kills the nodes and deletes their files. The nodes also
 * exit when the application's JVM terminates for any reason.
 *
 * <p>Operations block until they are complete and throw a {@link UserException} if they fail. The nodes are named n1,
 * n2 and so on.
 */
public final class LocalCluster implements AutoCloseable {
    private static final String PREFIX = "kvctl-test-";
    private static final String NAME = "test";
    /** JVM options that limit JIT compilation, because test nodes exit before most of it would pay off. */
    private static final List<String> SHORT_LIVED =
            List.of("-XX:TieredStopAtLevel=1", "-XX:CompileThresholdScaling=10");

    private static final int TRIES = 3;
    private static final long START_MS = 120_000;
    private static final long REQUEST_MS = 30_000;
    private static final long STEP_MS = 20;

    private final Path home;
    private final ClusterDir dir;
    private final Topology topology;
    private final ProcessManager fleet;
    private final Thread atExit = new Thread(this::remove, "kvctl-test-end");
    private final List<Cluster.ActiveFault> faults = new ArrayList<>();

    /** The paused nodes. Each resumes if this JVM is killed, so that it can notice that and exit. */
    private final Map<String, ProcessFreezer> paused = new ConcurrentHashMap<>();

    private final KvClient client;
    private final RunningCluster running;
    private volatile boolean closed;

    private LocalCluster(Path home, Topology topology) throws IOException {
        this.home = home;
        this.topology = topology;
        this.dir = ClusterDir.of(home, NAME);
        this.fleet = new ProcessManager(dir);
        Runtime.getRuntime().addShutdownHook(atExit);
        StoredTopology.write(dir, topology);
        dir.makeToken();
        dir.write(StoredTopology.endpoints(topology, System.currentTimeMillis()));
        dir.write(new Launch(Optional.of(ProcessRef.self()), SHORT_LIVED, false));
        try {
            boot(topology.nodes());
        } catch (IOException | RuntimeException e) {
            remove();
            Runtime.getRuntime().removeShutdownHook(atExit);
            throw e;
        }
        this.client = client();
        this.running = new RunningCluster(topology.shardMap(), credentials(), this::connect, new Processes());
    }

    /** Implements {@link Cluster#start}. */
    static LocalCluster start(int nodes) {
        removeOld();
        for (int attempt = 1; ; attempt++) {
            try {
                Topology topology = topology(nodes);
                return new LocalCluster(Files.createTempDirectory(PREFIX), topology);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            } catch (UserException e) {
                if (attempt == TRIES) { // Another process may have taken a port that was free.
                    throw e;
                }
            }
        }
    }

    private static Topology topology(int nodes) throws IOException {
        String all = IntStream.rangeClosed(1, nodes).mapToObj(id -> "n" + id).collect(Collectors.joining(", "));
        StringBuilder text = new StringBuilder("cluster: " + NAME + "\ngroups: { g1: [" + all + "] }\nnodes:\n");
        List<ServerSocket> sockets = new ArrayList<>();
        try {
            for (int id = 1; id <= nodes; id++) {
                ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                sockets.add(socket);
                text.append("  n" + id + ": { port: " + socket.getLocalPort() + " }\n");
            }
        } finally {
            for (ServerSocket socket : sockets) {
                socket.close();
            }
        }
        return Topology.parse(NAME, text.toString());
    }

    /** Deletes the directories of test clusters whose JVM was killed before it could clean up. */
    private static void removeOld() {
        try (Stream<Path> found = Files.list(Path.of(System.getProperty("java.io.tmpdir")))) {
            found.filter(home -> home.getFileName().toString().startsWith(PREFIX))
                    .filter(home -> ClusterDir.of(home, NAME)
                            .launch()
                            .flatMap(Launch::launcher)
                            .filter(launcher -> launcher.life() == ProcessRef.Life.GONE)
                            .isPresent())
                    .forEach(home -> act(() -> ClusterDir.deleteTree(home)));
        } catch (IOException | UncheckedIOException e) {
            return; // The directory belongs to another user or is being deleted concurrently.
        }
    }

    private void boot(List<Topology.Node> nodes) throws IOException {
        Boot boot = new Boot(
                dir, topology, new NodeLauncher(dir, dir.launch().orElseThrow(), System.getenv()), new Silence());
        boot.start(nodes);
        boot.await(START_MS, () -> false);
    }

    private static final class Silence implements Boot.Progress {
        private final long startNs = System.nanoTime();

        @Override
        public long elapsedMs() {
            return (System.nanoTime() - startNs) / 1_000_000;
        }

        @Override
        public void say(String who, String step) {
            // Startup progress is not displayed.
        }

        @Override
        public void tell(String text) {
            // A failed startup is reported by an exception instead.
        }
    }

    private final class Processes implements RunningCluster.Processes {
        @Override
        public void kill(Collection<String> nodes) {
            killNodes(List.copyOf(nodes));
        }

        @Override
        public void start(Collection<String> nodes) {
            act(() -> boot(nodes.stream().map(topology::node).toList()));
        }
    }

    // --- clients ---

    /**
     * Returns the addresses of all nodes, such as {@code 127.0.0.1:40123}. HTTP and Redis clients use the same
     * addresses.
     */
    public List<String> addresses() {
        return topology.nodes().stream().map(Topology.Node::address).toList();
    }

    /** Creates a client that knows the addresses of all nodes. The caller must close it. */
    public KvClient client() {
        return connect(0, REQUEST_MS);
    }

    /**
     * Creates a client that is co-located with the given node: while that node is isolated, the client cannot reach any
     * other node. The caller must close it.
     */
    public KvClient clientBeside(String node) {
        return connect(id(node), REQUEST_MS);
    }

    private KvClient connect(int place, long timeoutMs) {
        return KvClient.builder()
                .at(place)
                .credentials(credentials())
                .endpoints(addresses())
                .clusterId(NAME)
                .requestTimeoutMs(timeoutMs)
                .build();
    }

    private Credentials credentials() {
        return dir.credentials(dir.endpoints());
    }

    private int id(String node) {
        return topology.node(node).id();
    }

    // --- cluster state ---

    public List<String> nodes() {
        return topology.nodes().stream().map(Topology.Node::name).toList();
    }

    /**
     * Returns the name of the node that leads the group that owns the key. If the group has no leader, waits until one
     * is elected.
     */
    public String leaderOf(String key) {
        return await("a leader for '" + key + "'", view -> {
            ShardMap map = view.map();
            int shard = Shards.forKey(key.getBytes(StandardCharsets.UTF_8), map.shardGroups().length);
            ClusterView.Node leader = view.leader(map.shardGroups()[shard]);
            return leader == null ? null : leader.place().name();
        });
    }

    /** Waits until every node responds and every group has a leader that all of its replicas follow. */
    public void awaitHealthy() {
        await("a healthy cluster", view -> view.isHealthy() ? view : null);
    }

    private <T> T await(String what, Function<ClusterView, T> found) {
        T result = Poll.until(
                START_MS,
                STEP_MS,
                () -> found.apply(client.await(ClusterView.ask(client, topology.shardMap()))),
                Objects::nonNull);
        if (result == null) {
            throw new UserException(ExitCode.UNREACHABLE, "There was not " + what + " in time.", null);
        }
        return result;
    }

    // --- processes ---

    /**
     * Kills nodes immediately with SIGKILL. This simulates a process crash, not a power failure: unsynced writes
     * survive in the operating system's page cache. Nodes that are already down are skipped.
     */
    public void kill(String... nodes) {
        running.kill(named(nodes));
    }

    /**
     * Starts nodes again with their data, and waits until they follow their leaders. A node that is running or paused is killed
     * first.
     */
    public void restart(String... nodes) {
        kill(nodes);
        running.start(named(nodes));
    }

    /**
     * Pauses nodes (SIGSTOP): they keep their connections but do not respond. Nodes that are already paused are skipped.
     *
     * @throws UserException if one of the nodes is down; none is paused then
     */
    public void pause(String... nodes) {
        for (String node : requireAlive("pause", nodes)) {
            if (!paused.containsKey(node)) {
                ProcessRef process = dir.run(node).orElseThrow().process();
                act(() -> paused.put(node, new ProcessFreezer(List.of(process))));
            }
        }
    }

    /**
     * Resumes paused nodes (SIGCONT). Nodes that are running are skipped.
     *
     * @throws UserException if one of the nodes is down; none is resumed then
     */
    public void resume(String... nodes) {
        endPauses(requireAlive("resume", nodes));
    }

    private void killNodes(List<String> nodes) {
        act(() -> fleet.kill(nodes));
        endPauses(nodes);
    }

    private void endPauses(List<String> nodes) {
        for (String node : nodes) {
            ProcessFreezer pause = paused.remove(node);
            if (pause != null) {
                act(pause::close);
            }
        }
    }

    private List<String> requireAlive(String verb, String... nodes) {
        List<String> names = named(nodes);
        for (String node : names) {
            if (!fleet.state(node).alive()) {
                throw new UserException(
                        ExitCode.CONFLICT, "Cannot " + verb + " " + node + ": it is down. Restart it first.", null);
            }
        }
        return names;
    }

    private List<String> named(String... nodes) {
        if (closed) {
            throw new IllegalStateException("The cluster is closed.");
        }
        Arrays.stream(nodes).forEach(topology::node); // Throws for an unknown name, listing the valid ones.
        return Arrays.stream(nodes).distinct().toList();
    }

    // --- links ---

    /** Cuts the network link between two nodes in both directions. */
    public void cut(String one, String other) {
        cut(new FaultSpec.Links(named(one), named(other)));
    }

    /** Isolates each of the given nodes by cutting its links to all other nodes. */
    public void isolate(String... nodes) {
        cut(new FaultSpec.Links(named(nodes), nodes()));
    }

    private void cut(FaultSpec.Links links) {
        faults.add(running.make(FaultSpec.of("cut", List.of(links), "", Fault.Cut::new, this::id), 0));
    }

    /** Restores all links that were cut by {@link #cut(String, String)} or {@link #isolate}. */
    public void heal() {
        faults.forEach(Cluster.ActiveFault::heal);
        faults.clear();
    }

    // --- shutdown ---

    @Override
    public void close() {
        closed = true;
        running.close();
        client.close();
        remove();
        Runtime.getRuntime().removeShutdownHook(atExit);
    }

    private void remove() {
        killNodes(nodes());
        act(() -> ClusterDir.deleteTree(home));
    }

    private interface Deed {
        void run() throws IOException;
    }

    /**
     * Runs an action to completion even on an interrupted thread, such as that of a test that timed out. The thread's
     * interrupt status is preserved.
     */
    private static void act(Deed deed) {
        boolean wasInterrupted = Thread.interrupted();
        try {
            deed.run();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
