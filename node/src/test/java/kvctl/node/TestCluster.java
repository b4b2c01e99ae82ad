package kvctl.node;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.lang.reflect.Field;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.node.gateway.Gateway;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.topology.Topology;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.storage.common.OpenFileLimit;

/** A test fixture that runs the nodes of a cluster inside the test's JVM, on real sockets and disks. */
public final class TestCluster implements AutoCloseable {
    /**
     * Node settings with a long election timeout, so that leaders survive pauses of several seconds on a busy machine.
     * They are for tests that rely on the leader staying the same.
     */
    static final String STABLE_LEADER_SETTINGS = "{ heartbeat: 50ms, election: 4s }";

    /**
     * The timeout for a graceful shutdown. It is generous enough for a busy machine, because a node that fails to stop
     * still holds its port and files.
     */
    static final long STOP_TIMEOUT_MS = 60_000;

    private static final long DEFAULT_STALL_TIMEOUT_MS = 30_000;

    final Topology topology;
    final ConcurrentLinkedQueue<Throwable> fatalErrors = new ConcurrentLinkedQueue<>();
    private final Path directory;
    private final TreeMap<Integer, Node> running = new TreeMap<>();
    private long stallTimeoutMs = DEFAULT_STALL_TIMEOUT_MS;
    private long openFileLimit = OpenFileLimit.ofProcess();
    private IntFunction<Topology> topologyByNode;
    private Credentials credentials = Credentials.NONE;

    /**
     * Creates a cluster on free ports without starting its nodes.
     *
     * @param groups the YAML value of {@code groups:} in the topology, for example <code>{ g1: [n1, n2] }</code>
     * @param settings the YAML value of {@code node:} in the topology
     */
    public TestCluster(Path directory, int nodes, String groups, String settings) throws IOException {
        this.directory = directory;
        StringBuilder yaml = new StringBuilder("cluster: test\nshards: 8\nnodes:\n");
        List<Integer> ports = findFreePorts(nodes);
        for (int i = 0; i < nodes; i++) {
            yaml.append("  n%d: { port: %d }%n".formatted(i + 1, ports.get(i)));
        }
        // Unless the test sets a request timeout, use one that is long enough for a busy machine.
        yaml.append("groups: ")
                .append(groups)
                .append("\nnode: ")
                .append(settings)
                .append(settings.contains("answer_within") ? "\n" : "\nanswer_within: 5s\n");
        topology = Topology.parse("test.yaml", yaml.toString());
        topologyByNode = nodeId -> topology;
    }

    /** Creates a cluster of three nodes and two groups, with a replica of each group on every node. */
    static TestCluster ofThreeNodes(Path directory) throws IOException {
        return ofThreeNodes(directory, "{ heartbeat: 50ms, election: 300ms }");
    }

    static TestCluster ofThreeNodes(Path directory, String settings) throws IOException {
        return new TestCluster(directory, 3, "{ g1: [n1, n2, n3], g2: [n1, n2, n3] }", settings);
    }

    /** Creates a cluster with fault injection enabled and a single group, g1, that has a replica on every node. */
    static TestCluster withFaultsEnabled(Path directory, int nodes) throws IOException {
        return withFaultsEnabled(directory, nodes, "500ms");
    }

    static TestCluster withFaultsEnabled(Path directory, int nodes, String electionTimeout) throws IOException {
        String members =
                IntStream.rangeClosed(1, nodes).mapToObj(id -> "n" + id).collect(Collectors.joining(", "));
        return new TestCluster(
                directory,
                nodes,
                "{ g1: [" + members + "] }",
                "{ heartbeat: 50ms, election: " + electionTimeout + ", faults: true }");
    }

    /**
     * Routes all connections between the nodes through the given proxy. This applies to nodes that are started
     * afterwards.
     */
    TestCluster withProxy(PeerTrafficProxy proxy) {
        topologyByNode = nodeId -> proxy.topologyFor(nodeId, topology);
        return this;
    }

    /**
     * Returns free ports below the operating system's ephemeral port range. In that range, a client that keeps
     * reconnecting to a stopped node could be assigned the node's port and connect to itself. Test JVMs that run in
     * parallel use separate ranges.
     */
    static List<Integer> findFreePorts(int count) throws IOException {
        int firstPort = 10_000 + (Integer.getInteger("kvctl.fork", 1) - 1) % 5 * 4_400;
        List<Integer> ports = new ArrayList<>();
        while (ports.size() < count) {
            int port = ThreadLocalRandom.current().nextInt(firstPort, firstPort + 4_400);
            try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getByName("127.0.0.1"))) {
                if (!ports.contains(socket.getLocalPort())) {
                    ports.add(port);
                }
            } catch (BindException e) {
                // The port is in use, so try another one.
            }
        }
        return ports;
    }

    /** Sets the credentials that clients created from now on use. */
    TestCluster withClientCredentials(Credentials newCredentials) {
        credentials = newCredentials;
        return this;
    }

    /**
     * Sets how long the nodes wait for a client that stalls in the middle of a request. The default is longer than any
     * pause that a busy machine causes.
     */
    TestCluster withClientStallTimeout(long stallTimeoutMs) {
        this.stallTimeoutMs = stallTimeoutMs;
        return this;
    }

    /** Sets the limit on open files from which the nodes derive their limit on connections. */
    TestCluster withOpenFileLimit(long openFileLimit) {
        this.openFileLimit = openFileLimit;
        return this;
    }

    public TestCluster startAll() {
        topology.nodes().forEach(node -> start(node.id()));
        return this;
    }

    void start(int nodeId) {
        Topology.Node node = topology.node(nodeId);
        Topology nodeTopology = topologyByNode.apply(nodeId);
        running.put(
                nodeId,
                Node.start(
                        nodeTopology,
                        node.name(),
                        dataDirectory(nodeId),
                        fatalErrors::add,
                        stallTimeoutMs,
                        openFileLimit));
    }

    public Path dataDirectory(int nodeId) {
        return directory.resolve(topology.node(nodeId).name());
    }

    boolean stop(int nodeId) {
        return stop(nodeId, STOP_TIMEOUT_MS);
    }

    boolean stop(int nodeId, long timeoutMs) {
        return running.remove(nodeId).stop(timeoutMs);
    }

    Set<Integer> runningNodeIds() {
        return Set.copyOf(running.keySet());
    }

    public Topology.Node node(int nodeId) {
        return topology.node(nodeId);
    }

    long queuedResponseBytes(int nodeId) {
        return memoryBudget(nodeId).share(MemoryBudget.Share.RESPONSES).usedBytes();
    }

    NetworkThreads networkThreads(int nodeId) {
        return running.get(nodeId).networkThreads();
    }

    /** Runs a task on the event loop of a node's gateway, and returns its result. */
    public <T> T callOnGateway(int nodeId, Function<Gateway, T> task) {
        Gateway gateway = (Gateway) readField(readField(running.get(nodeId), "server"), "gateway");
        return CompletableFuture.supplyAsync(
                        () -> task.apply(gateway), networkThreads(nodeId).clients())
                .join();
    }

    private static Object readField(Object owner, String name) {
        try {
            Field field = owner.getClass().getDeclaredField(name);
            field.setAccessible(true);
            return field.get(owner);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError(e.getMessage(), e);
        }
    }

    MemoryBudget memoryBudget(int nodeId) {
        return running.get(nodeId).memoryBudget();
    }

    /** Returns the number of connections to the node that have not authenticated yet. */
    int unauthenticatedConnectionCount(int nodeId) {
        return running.get(nodeId).unauthenticatedConnectionCount();
    }

    /** Creates a client that is configured with the addresses of all nodes. */
    KvClient createClient(long timeoutMs) {
        List<String> endpoints =
                topology.nodes().stream().map(Topology.Node::address).toList();
        return KvClient.builder()
                .endpoints(endpoints)
                .credentials(credentials)
                .clusterId("test")
                .requestTimeout(Duration.ofMillis(timeoutMs))
                .build();
    }

    NodeStatus status(int nodeId) throws IOException, ProtocolException {
        try (RawClient client = RawClient.connect(node(nodeId), credentials)) {
            return ((Response.StatusReply) client.call(new Request.GetStatus())).status();
        }
    }

    NodeStatus.Replica replicaStatus(int nodeId, int groupId) throws IOException, ProtocolException {
        return status(nodeId).replicas().stream()
                .filter(replica -> replica.groupId() == groupId)
                .findFirst()
                .orElseThrow();
    }

    /**
     * Waits until a running node leads the group and has committed an entry in its term, and returns that node's id.
     */
    public int awaitLeader(int groupId) {
        int[] leader = new int[1];
        await().atMost(Duration.ofSeconds(40))
                .pollInterval(Duration.ofMillis(20))
                .ignoreExceptions()
                .until(() -> {
                    for (int nodeId : running.keySet()) {
                        for (NodeStatus.Replica replica : status(nodeId).replicas()) {
                            if (replica.groupId() == groupId
                                    && replica.role().equals("leader")
                                    && replica.commitIndex() == replica.lastLogIndex()) {
                                leader[0] = nodeId;
                                return true;
                            }
                        }
                    }
                    return false;
                });
        return leader[0];
    }

    static byte[] utf8Bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    @Override
    public void close() {
        List.copyOf(running.keySet()).forEach(this::stop);
    }
}
