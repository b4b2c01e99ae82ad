package kvctl.swarm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import kvctl.cli.BuildArtifacts;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.process.NodeLauncher;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.e2e.KvctlRunner;
import kvctl.protocol.Tls;
import org.jspecify.annotations.Nullable;

/** The node processes of one seed, with their files and metrics. */
final class SwarmCluster {
    private static final String HOST = "127.0.0.1";
    private static final String NAME = "swarm";
    private static final int MAX_LOG_LINES_PER_NODE = 8;

    /** Matches the log lines about failures, and about a node that starts an election after the first one. */
    private static final Pattern RELEVANT_LOG_LINE =
            Pattern.compile("WARN|ERROR|OutOfMemory|Exception| starts an election in term (?!1\\b)");

    private final Scenario.Layout layout;
    private final Path home;
    private final KvctlRunner kvctl;
    private final ClusterDir dir;
    private final Set<String> exitedNodes = ConcurrentHashMap.newKeySet();
    private final Credentials credentials;
    private List<String> restartingNodes = List.of();

    SwarmCluster(Scenario.Layout layout, Path home, Path executable) throws IOException {
        this.layout = layout;
        this.home = Files.createDirectories(home);
        this.kvctl = new KvctlRunner(home, executable, BuildArtifacts.cdsCacheDir());
        this.dir = kvctl.clusterDir(NAME);
        this.credentials = layout.usesTls() ? new Credentials("", home.resolve("certs")) : Credentials.NONE;
    }

    void start() throws IOException, InterruptedException {
        List<String> topology = List.of(
                "cluster: " + NAME,
                "base_port: " + kvctl.basePort(),
                "nodes: " + layout.nodes(),
                "groups: " + layout.groups(),
                "shards: " + layout.shards(),
                "storage: " + (layout.isInMemory() ? "memory" : "xodus"),
                "answer_within: " + Connection.GATEWAY_TIMEOUT.toSeconds() + "s",
                "node: { " + String.join(", ", nodeSettings()) + " }");
        Path file = Files.write(home.resolve("topology.yaml"), topology);
        if (layout.usesTls()) {
            runSetupCommand(List.of("cluster", "certs", "-f", file.toString()));
            Files.writeString(file, "tls: certs\n", StandardOpenOption.APPEND);
        }
        List<String> up = new ArrayList<>(List.of("cluster", "up", "-f", file.toString(), "--detach", "--wait", "60s"));
        HeapChecker.JVM_OPTIONS.forEach(option -> up.add("--jvm-arg=" + option));
        runSetupCommand(up);
    }

    private List<String> nodeSettings() {
        List<String> settings = new ArrayList<>();
        if (layout.heapMib() != Scenario.Layout.DEFAULT_HEAP_MIB) {
            settings.add("heap: " + layout.heapMib() + "m");
        }
        if (layout.usesTls()) {
            // Heartbeats are queued behind large entries, which a new JVM encrypts slowly.
            settings.add("election: 2s");
        }
        return settings;
    }

    private void runSetupCommand(List<String> arguments) throws IOException, InterruptedException {
        KvctlRunner.CommandResult result = kvctl.run(arguments.toArray(String[]::new));
        if (result.code() != 0) {
            throw new IOException("The cluster did not start: " + result.err());
        }
    }

    List<String> nodes() {
        return IntStream.rangeClosed(1, layout.nodes()).mapToObj(id -> "n" + id).toList();
    }

    /** Returns the address of a node. An index beyond the last node wraps around. */
    InetSocketAddress address(int nodeIndex) {
        return new InetSocketAddress(HOST, kvctl.basePort() + nodeIndex % layout.nodes());
    }

    /** Returns the TLS context of clients, or null if the cluster does not use TLS. */
    @Nullable
    Tls tls() {
        return credentials.open();
    }

    /** Connects the socket to a node, and returns either that socket or the TLS socket on top of it. */
    Socket connect(Socket socket, int nodeIndex, Duration timeout) throws IOException {
        socket.setSoTimeout((int) timeout.toMillis());
        socket.connect(address(nodeIndex), (int) timeout.toMillis());
        Tls tls = tls();
        return tls == null ? socket : tls.over(socket, HOST, socket.getPort());
    }

    long pid(String node) {
        return new NodeProcessManager(dir).pid(node);
    }

    Path home() {
        return home;
    }

    Path dataDir(String node) {
        return dir.dataDir(node);
    }

    Path nodesDir() {
        return dir.root().resolve("nodes");
    }

    Path outputFile() {
        return home.resolve("output");
    }

    KvClient newClient() {
        return newClient(Connection.CLIENT_TIMEOUT);
    }

    KvClient newClient(Duration requestTimeout) {
        return KvClient.builder()
                .endpoints(IntStream.range(0, layout.nodes())
                        .mapToObj(index -> HOST + ":" + address(index).getPort())
                        .toList())
                .credentials(credentials)
                .requestTimeout(requestTimeout)
                .zeroCopy(true)
                .build();
    }

    KvctlRunner.RunningCommand startCommand(List<String> arguments) throws IOException {
        return kvctl.startCommand(arguments.toArray(String[]::new));
    }

    /** Names the nodes that the test is restarting and that may therefore be down. */
    synchronized void setRestartingNodes(List<String> nodes) {
        restartingNodes = nodes;
    }

    /** Returns the nodes that have exited unexpectedly since the previous call. */
    synchronized List<String> pollExitedNodes() {
        List<String> exited = nodes().stream()
                .filter(node -> !restartingNodes.contains(node) && !exitedNodes.contains(node) && pid(node) == 0)
                .toList();
        exitedNodes.addAll(exited);
        return exited;
    }

    boolean hasNodeExited() {
        return !exitedNodes.isEmpty();
    }

    /** Fetches the node's metrics over a new connection, as a monitoring system that has just started would. */
    Metrics fetchMetrics(String node, Duration timeout) {
        try (Socket socket = new Socket(Proxy.NO_PROXY);
                Socket connected = connect(socket, nodes().indexOf(node), timeout)) {
            String request = "GET /metrics HTTP/1.1\r\nHost: " + HOST + "\r\nConnection: close\r\n\r\n";
            connected.getOutputStream().write(request.getBytes(ISO_8859_1));
            return Metrics.parse(new String(connected.getInputStream().readAllBytes(), ISO_8859_1));
        } catch (IOException e) {
            return Metrics.unavailable(e.toString());
        }
    }

    /** Returns the node's log, followed by the output of its JVM. */
    List<String> readLog(String node) {
        List<String> lines = new ArrayList<>();
        for (Path file : List.of(NodeLauncher.logFile(dir, node), NodeLauncher.jvmOutputFile(dir, node))) {
            try {
                lines.addAll(Files.exists(file) ? Files.readAllLines(file, ISO_8859_1) : List.of());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        return lines;
    }

    /** Returns the first and the last relevant lines of each node's log, indented. */
    String describeLogs() {
        StringBuilder text = new StringBuilder();
        for (String node : nodes()) {
            List<String> lines = new ArrayList<>(readLog(node).stream()
                    .filter(RELEVANT_LOG_LINE.asPredicate())
                    .toList());
            if (lines.size() > MAX_LOG_LINES_PER_NODE) {
                lines.subList(MAX_LOG_LINES_PER_NODE / 2, lines.size() - MAX_LOG_LINES_PER_NODE / 2)
                        .clear();
            }
            lines.forEach(line -> text.append("  " + node + "| " + line + "\n"));
        }
        return text.toString();
    }

    /** Kills the nodes and deletes their data. The logs remain. */
    void destroy() throws IOException {
        kvctl.killNodes();
        Files.deleteIfExists(outputFile());
        for (String node : nodes()) {
            if (Files.exists(dataDir(node))) {
                ClusterDir.deleteTree(dataDir(node));
            }
        }
    }
}
