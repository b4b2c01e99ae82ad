package kvctl.cluster;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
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
import kvctl.cluster.process.NodeLauncher;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.cluster.process.NodeStartupCoordinator;
import kvctl.cluster.process.ProcessFreezer;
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
    private static final String TEMP_DIR_PREFIX = "kvctl-test-";
    private static final String CLUSTER_NAME = "test";
    /** JVM options that limit JIT compilation, because test nodes exit before most of it would pay off. */
    private static final List<String> SHORT_LIVED_JVM_ARGS =
            List.of("-XX:TieredStopAtLevel=1", "-XX:CompileThresholdScaling=10");

    private static final int MAX_START_ATTEMPTS = 3;
    private static final long WAIT_TIMEOUT_MS = 120_000;
    private static final long REQUEST_TIMEOUT_MS = 30_000;
    private static final long POLL_INTERVAL_MS = 20;

    private final Path home;
    private final ClusterDir dir;
    private final Topology topology;
    private final NodeProcessManager processManager;
    private final Thread shutdownHook = new Thread(this::destroy, "kvctl-test-end");
    private final List<Cluster.ActiveFault> faults = new ArrayList<>();

    /**
     * The paused nodes. If this JVM is killed, each node is resumed, so that it can notice the JVM's exit and exit too.
     */
    private final Map<String, ProcessFreezer> paused = new ConcurrentHashMap<>();

    private final KvClient client;
    private final RunningCluster running;
    private volatile boolean closed;

    private LocalCluster(Path home, Topology topology) throws IOException {
        this.home = home;
        this.topology = topology;
        this.dir = ClusterDir.of(home, CLUSTER_NAME);
        this.processManager = new NodeProcessManager(dir);
        Runtime.getRuntime().addShutdownHook(shutdownHook);
        StoredTopology.write(dir, topology);
        dir.makeToken();
        dir.write(StoredTopology.toEndpoints(topology, System.currentTimeMillis()));
        dir.write(new Launch(Optional.of(ProcessRef.self()), SHORT_LIVED_JVM_ARGS, false));
        try {
            startNodes(topology.nodes());
        } catch (IOException | RuntimeException e) {
            destroy();
            Runtime.getRuntime().removeShutdownHook(shutdownHook);
            throw e;
        }
        this.client = client();
        this.running = new RunningCluster(
                topology.shardMap(), credentials(), this::createClient, new LocalProcessController());
    }

    /** Implements {@link Cluster#start}. */
    static LocalCluster start(int nodes) {
        deleteStaleDirectories();
        for (int attempt = 1; ; attempt++) {
            try {
                Topology topology = createTopology(nodes);
                return new LocalCluster(Files.createTempDirectory(TEMP_DIR_PREFIX), topology);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            } catch (UserException e) {
                if (attempt == MAX_START_ATTEMPTS) {
                    // Startup is retried, because another process may have taken a port that was chosen as free.
                    throw e;
                }
            }
        }
    }

    private static Topology createTopology(int nodes) throws IOException {
        String nodeNames =
                IntStream.rangeClosed(1, nodes).mapToObj(id -> "n" + id).collect(Collectors.joining(", "));
        StringBuilder text =
                new StringBuilder("cluster: " + CLUSTER_NAME + "\ngroups: { g1: [" + nodeNames + "] }\nnodes:\n");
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
        return Topology.parse(CLUSTER_NAME, text.toString());
    }

    /** Deletes the directories of test clusters whose JVM was killed before it could clean up. */
    private static void deleteStaleDirectories() {
        try (Stream<Path> paths = Files.list(Path.of(System.getProperty("java.io.tmpdir")))) {
            paths.filter(home -> home.getFileName().toString().startsWith(TEMP_DIR_PREFIX))
                    .filter(home -> ClusterDir.of(home, CLUSTER_NAME)
                            .launch()
                            .flatMap(Launch::launcher)
                            .filter(launcher -> launcher.life() == ProcessRef.Life.GONE)
                            .isPresent())
                    .forEach(home -> runUninterruptibly(() -> ClusterDir.deleteTree(home)));
        } catch (IOException | UncheckedIOException e) {
            return; // The directory belongs to another user or is being deleted concurrently.
        }
    }

    private void startNodes(List<Topology.Node> nodes) throws IOException {
        NodeStartupCoordinator startup = new NodeStartupCoordinator(
                dir,
                topology,
                new NodeLauncher(dir, dir.launch().orElseThrow(), System.getenv()),
                new NoOpProgressListener());
        startup.start(nodes);
        startup.awaitReady(WAIT_TIMEOUT_MS, () -> false);
    }

    private static final class NoOpProgressListener implements NodeStartupCoordinator.ProgressListener {
        private final long startNs = System.nanoTime();

        @Override
        public long elapsedMs() {
            return (System.nanoTime() - startNs) / 1_000_000;
        }

        @Override
        public void onStartupStep(String who, String step) {
            // Startup progress is not displayed.
        }

        @Override
        public void onMessage(String text) {
            // Startup messages are ignored, because a failed startup is reported by an exception.
        }
    }

    private final class LocalProcessController implements RunningCluster.Processes {
        @Override
        public void kill(Collection<String> nodes) {
            killNodes(List.copyOf(nodes));
        }

        @Override
        public void start(Collection<String> nodes) {
            runUninterruptibly(
                    () -> startNodes(nodes.stream().map(topology::node).toList()));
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
        return createClient(0, REQUEST_TIMEOUT_MS);
    }

    /**
     * Creates a client that is co-located with the given node: while that node is isolated, the client cannot reach any
     * other node. The caller must close it.
     */
    public KvClient clientBeside(String node) {
        return createClient(nodeId(node), REQUEST_TIMEOUT_MS);
    }

    private KvClient createClient(int colocatedNodeId, long timeoutMs) {
        return KvClient.builder()
                .at(colocatedNodeId)
                .credentials(credentials())
                .endpoints(addresses())
                .clusterId(CLUSTER_NAME)
                .requestTimeout(Duration.ofMillis(timeoutMs))
                .build();
    }

    private Credentials credentials() {
        return dir.credentials(dir.endpoints());
    }

    private int nodeId(String node) {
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
        return awaitCondition("a leader for '" + key + "'", view -> {
            ShardMap map = view.map();
            int shard = Shards.forKey(key.getBytes(StandardCharsets.UTF_8), map.shardGroups().length);
            ClusterView.Node leader = view.leader(map.shardGroups()[shard]);
            return leader == null ? null : leader.info().name();
        });
    }

    /** Waits until every node responds and every group has a leader that all of its replicas follow. */
    public void awaitHealthy() {
        awaitCondition("a healthy cluster", view -> view.isHealthy() ? view : null);
    }

    private <T> T awaitCondition(String description, Function<ClusterView, T> condition) {
        T result = Poll.until(
                WAIT_TIMEOUT_MS,
                POLL_INTERVAL_MS,
                () -> condition.apply(client.await(ClusterView.fetch(client, topology.shardMap()))),
                Objects::nonNull);
        if (result == null) {
            throw new UserException(ExitCode.UNREACHABLE, "Timed out waiting for " + description + ".", null);
        }
        return result;
    }

    // --- processes ---

    /**
     * Kills nodes immediately with SIGKILL. This simulates a process crash, not a power failure: unsynced writes
     * survive in the operating system's page cache. Nodes that are already down are skipped.
     */
    public void kill(String... nodes) {
        running.kill(validateNodeNames(nodes));
    }

    /**
     * Starts nodes again with their data, and waits until they follow their leaders. A node that is running or paused is killed
     * first.
     */
    public void restart(String... nodes) {
        kill(nodes);
        running.start(validateNodeNames(nodes));
    }

    /**
     * Pauses nodes (SIGSTOP): they keep their connections but do not respond. Nodes that are already paused are skipped.
     *
     * @throws UserException if one of the nodes is down; none is paused then
     */
    public void pause(String... nodes) {
        for (String node : requireNodesAlive("pause", nodes)) {
            if (!paused.containsKey(node)) {
                ProcessRef process = dir.run(node).orElseThrow().process();
                runUninterruptibly(() -> paused.put(node, new ProcessFreezer(List.of(process))));
            }
        }
    }

    /**
     * Resumes paused nodes (SIGCONT). Nodes that are running are skipped.
     *
     * @throws UserException if one of the nodes is down; none is resumed then
     */
    public void resume(String... nodes) {
        releasePausedProcesses(requireNodesAlive("resume", nodes));
    }

    private void killNodes(List<String> nodes) {
        runUninterruptibly(() -> processManager.kill(nodes));
        releasePausedProcesses(nodes);
    }

    private void releasePausedProcesses(List<String> nodes) {
        for (String node : nodes) {
            ProcessFreezer freezer = paused.remove(node);
            if (freezer != null) {
                runUninterruptibly(freezer::close);
            }
        }
    }

    private List<String> requireNodesAlive(String verb, String... nodes) {
        List<String> names = validateNodeNames(nodes);
        for (String node : names) {
            if (!processManager.state(node).alive()) {
                throw new UserException(
                        ExitCode.CONFLICT, "Cannot " + verb + " " + node + ": it is down. Restart it first.", null);
            }
        }
        return names;
    }

    private List<String> validateNodeNames(String... nodes) {
        if (closed) {
            throw new IllegalStateException("The cluster is closed.");
        }
        // The lookup throws for an unknown node name, with a message that lists the valid names.
        Arrays.stream(nodes).forEach(topology::node);
        return Arrays.stream(nodes).distinct().toList();
    }

    // --- links ---

    /** Cuts the network link between two nodes in both directions. */
    public void cut(String one, String other) {
        cutLinks(new FaultSpec.Links(validateNodeNames(one), validateNodeNames(other)));
    }

    /** Isolates each of the given nodes by cutting its links to all other nodes. */
    public void isolate(String... nodes) {
        cutLinks(new FaultSpec.Links(validateNodeNames(nodes), nodes()));
    }

    private void cutLinks(FaultSpec.Links links) {
        faults.add(running.make(FaultSpec.of("cut", List.of(links), "", Fault.Cut::new, this::nodeId), 0));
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
        destroy();
        Runtime.getRuntime().removeShutdownHook(shutdownHook);
    }

    private void destroy() {
        killNodes(nodes());
        runUninterruptibly(() -> ClusterDir.deleteTree(home));
    }

    private interface IoAction {
        void run() throws IOException;
    }

    /**
     * Runs an action to completion even on an interrupted thread, such as that of a test that timed out. The thread's
     * interrupt status is preserved.
     */
    private static void runUninterruptibly(IoAction action) {
        boolean wasInterrupted = Thread.interrupted();
        try {
            action.run();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
