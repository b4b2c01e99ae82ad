package kvctl.ops.launch;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.InitialTopologyFactory;
import kvctl.cluster.local.KvctlHome;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.process.LocalNodes;
import kvctl.cluster.process.NodeStartupCoordinator;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.node.topology.TopologyFile;
import kvctl.ops.OperationContext;
import kvctl.ops.StopRequest;
import kvctl.ops.TopologyFiles;
import kvctl.ops.certs.NodeCertificates;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * The cluster of {@code cluster run}, in a {@link TemporaryHome}. It has the nodes, groups and settings of a user's
 * topology, but shares nothing with another cluster from the same file: it gets free ports on the loopback interface, and
 * its own certificates and tokens. The ports stay reserved until it is closed, so that a killed node can start again.
 */
public final class TemporaryCluster implements AutoCloseable {
    private final Path home;
    private final ClusterDir dir;
    private final Topology requested;
    private final PortReservation ports = new PortReservation();

    public TemporaryCluster(TemporaryHome home, Topology requested) {
        this.home = home.path();
        this.dir = ClusterDir.of(home.path(), requested.cluster());
        this.requested = requested;
    }

    /** Returns the topology in a user's file, or the default one if the file is null. */
    public static Topology parseTopology(@Nullable TopologyFile file) {
        if (file == null) {
            return Topology.defaults(
                    ClusterStartPlan.DEFAULT_NAME,
                    ClusterStartPlan.DEFAULT_NODES,
                    Topology.DEFAULT_GROUPS,
                    Topology.DEFAULT_BASE_PORT);
        }
        try {
            Topology topology = file.parse();
            TopologyFiles.requireDistinctNames(null, topology);
            boolean hasChanged = topology.nodes().stream().anyMatch(node -> node.added() || node.removed());
            return hasChanged ? InitialTopologyFactory.fromTopology(topology) : topology;
        } catch (TopologyException e) {
            throw TopologyFiles.toConfigError(e);
        }
    }

    public ClusterDir dir() {
        return dir;
    }

    /**
     * Starts the nodes, and waits until every group has a leader or a stop is requested.
     *
     * @throws UserException if the cluster does not become ready; its nodes can be queried until the home is closed
     */
    public void start(OperationContext context, StopRequest stop) throws IOException {
        List<Topology.Node> nodes =
                requested.nodes().stream().map(TemporaryCluster::toLocalNode).toList();
        Path userHome = KvctlHome.locate(context.env());
        int basePort = ports.reserveRange(Files.isReadable(userHome) ? userHome : home, nodes);
        Topology.Service service = requested.service();
        Topology topology = BasePort.apply(
                new Topology(
                        requested.cluster(),
                        requested.shards(),
                        nodes,
                        requested.controller(),
                        requested.groups(),
                        service.guardedBy(replace(service.tls()), replace(service.tokens())),
                        requested.placement()),
                basePort);
        createCredentials(topology);
        StartCluster startup = new StartCluster(
                context,
                new ClusterStartPlan.ClusterUpOptions(null, dir.name(), null, null, null, null, null),
                new Launch(Optional.of(ProcessRef.self()), List.of(), false));
        startup.keepNodesAfterFailure();
        NodeStartupCoordinator boot = startup.run(
                new ClusterStartPlan(dir, topology, false),
                "run the command again to use other ports",
                LocalNodes.WAIT_TIMEOUT_MS,
                stop,
                new StartupProgressPrinter(context));
        UserException error = boot == null ? null : boot.readinessError();
        if (error != null) {
            throw error;
        }
        dir.choose();
    }

    /** Returns the node on the loopback interface, where it also accepts faults. */
    private static Topology.Node toLocalNode(Topology.Node node) {
        Topology.Settings old = node.settings();
        return new Topology.Node(
                node.id(),
                node.name(),
                node.isOnLoopback() ? node.host() : Topology.DEFAULT_HOST,
                node.port(),
                new Topology.Settings(
                        old.heapBytes(),
                        old.snapshotEntries(),
                        old.snapshotBytes(),
                        old.heartbeatMs(),
                        old.electionMs(),
                        /* faults= */ true,
                        old.zone()));
    }

    /** Returns the private directory that replaces a user's directory of credentials, unless that setting is empty. */
    private String replace(String directory) {
        return directory.isEmpty() ? "" : credentialsDir().toString();
    }

    private Path credentialsDir() {
        return home.resolve("certs");
    }

    private void createCredentials(Topology topology) throws IOException {
        if (!topology.service().tokens().isEmpty()) {
            for (String file :
                    List.of(NodeFiles.ADMIN_TOKEN_FILE, NodeFiles.DATA_TOKEN_FILE, NodeFiles.READ_TOKEN_FILE)) {
                ClusterDir.makeToken(credentialsDir().resolve(file));
            }
        }
        if (!topology.service().tls().isEmpty()) {
            ClusterDir.createDirectories(credentialsDir());
            NodeCertificates.createAll(topology);
        }
    }

    /** Changes an environment so that kvctl and other clients find this cluster instead of any other one. */
    public void configureEnvironment(Map<String, String> env) {
        Endpoints endpoints = dir.endpoints();
        List<String> addresses =
                endpoints.nodes().stream().map(Endpoints.Node::address).toList();
        env.keySet().removeAll(List.of("KVCTL_CLUSTER", "KVCTL_TLS", "KVCTL_TOKEN", "KVCTL_TOKENS"));
        String secure = "";
        if (!endpoints.tls().isEmpty()) {
            env.put("KVCTL_TLS", endpoints.tls());
            secure = "s";
        }
        String user = "";
        if (!endpoints.tokens().isEmpty()) {
            String token = ClusterDir.token(credentialsDir(), /* admin= */ false);
            env.put("KVCTL_TOKEN", token);
            user = "default:" + token + "@";
        }
        String scheme = "http" + secure + "://";
        env.put(TemporaryHome.VARIABLE, home.toString());
        env.put("KVCTL_HOME", home.toString());
        env.put("KVCTL_ENDPOINTS", String.join(",", addresses));
        env.put("KVCTL_URL", scheme + addresses.getFirst());
        env.put("KVCTL_URLS", addresses.stream().map(scheme::concat).collect(Collectors.joining(",")));
        env.put("REDIS_URL", "redis" + secure + "://" + user + addresses.getFirst());
    }

    @Override
    public void close() {
        ports.close();
    }
}
