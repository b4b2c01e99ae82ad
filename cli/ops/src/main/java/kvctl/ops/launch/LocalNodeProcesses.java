package kvctl.ops.launch;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.KvctlHome;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.LostDisks;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.process.NodeLauncher;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.cluster.process.NodeProcesses;
import kvctl.cluster.process.NodeStartupCoordinator;
import kvctl.cluster.view.ClusterState;
import kvctl.cluster.view.StatusProbe;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.ops.ClusterWait;
import kvctl.ops.OperationContext;
import kvctl.ops.TopologyFiles;
import kvctl.ops.certs.NodeSecurityCheck;
import kvctl.text.Durations;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** The node processes of an existing local cluster. Started nodes reuse their data directories and ports. */
public final class LocalNodeProcesses extends NodeProcessManager implements NodeProcesses {
    private static final long DEFAULT_START_TIMEOUT_MS = 30_000;

    private final OperationContext context;
    private final Topology topology;

    public LocalNodeProcesses(OperationContext context, ClusterDir dir, Topology topology) {
        super(dir);
        this.context = context;
        this.topology = topology;
    }

    public OperationContext context() {
        return context;
    }

    @Override
    public Topology topology() {
        return topology;
    }

    public static LocalNodeProcesses of(OperationContext context, ClusterDir dir) {
        return new LocalNodeProcesses(context, dir, readTopology(dir));
    }

    public static Topology readTopology(ClusterDir dir) {
        try {
            return StoredTopology.read(dir);
        } catch (TopologyException e) {
            throw TopologyFiles.toConfigError(e);
        }
    }

    /**
     * Returns how long to wait for nodes to start: the value of {@code --wait} if given, or else the larger of 30
     * seconds and the request timeout.
     */
    public static long startTimeoutMs(OperationContext context, @Nullable String wait) {
        return wait == null ? Math.max(DEFAULT_START_TIMEOUT_MS, context.requestTimeoutMs()) : Durations.parseMs(wait);
    }

    /**
     * Starts nodes and waits up to {@code waitMs} for them to become ready. If the {@code cluster up} process that
     * launched the cluster is still alive, the new processes exit when it does. A node counts as started once it
     * responds; anything that keeps it from reaching the leaders of its groups is reported as a note, not as an error.
     */
    @Override
    public void start(Collection<String> nodes, long waitMs) {
        unchecked(() -> {
            NodeStartupCoordinator boot = launchWithoutWaiting(resolve(nodes), new StartupProgressPrinter(context));
            if (waitMs > 0 && boot.awaitReady(waitMs, context.cancellation()::isCancelled)) {
                boot.leaderElectionBlockers()
                        .forEach(each -> context.listener().note(Text.of("The nodes have started, but ", each, ".")));
            } else if (waitMs > 0) {
                context.cancellation().throwIfCancelled();
            }
        });
    }

    /**
     * Starts nodes like {@link #start}, but fails if a leader is unreachable, because the caller is waiting for the
     * nodes to copy data from their leaders.
     */
    public void startAndRequireLeaders(List<Topology.Node> nodes, long waitMs) throws IOException {
        NodeStartupCoordinator boot = launchWithoutWaiting(nodes, new StartupProgressPrinter(context));
        if (waitMs > 0
                && boot.awaitReady(waitMs, context.cancellation()::isCancelled)
                && boot.readinessError() != null) {
            throw boot.readinessError();
        }
        context.cancellation().throwIfCancelled();
    }

    /** Launches the node processes and returns without waiting for them to become ready. */
    public NodeStartupCoordinator launchWithoutWaiting(List<Topology.Node> nodes, StartupProgressPrinter progress)
            throws IOException {
        if (filterAlive(topology.present().stream().map(Topology.Node::name).toList())
                .isEmpty()) {
            // Creates an access token if the cluster comes from a release that had no tokens. All nodes must be down,
            // so that they all start using the token together.
            dir.makeToken();
        }
        Launch launch = dir.launch().map(Launch::now).orElse(Launch.PLAIN);
        ClusterStartPlan.checkPortsAndDataDirsAvailable(dir, topology, nodes, launch);
        LostDisks.requireSurvivor(dir, topology, nodes);
        Topology current = resetStoppedInMemoryCluster(
                topology,
                () -> context.listener()
                        .note("All nodes were down and had their data in memory, so the cluster starts again empty."));
        if (!current.equals(topology)) {
            StoredTopology.replace(dir, current);
        }
        dir.write(launch);
        NodeStartupCoordinator boot =
                new NodeStartupCoordinator(dir, current, new NodeLauncher(dir, launch, context.env()), progress);
        boot.start(nodes.stream().map(node -> current.node(node.name())).toList());
        return boot;
    }

    /**
     * Gracefully stops those of the given nodes that are running, runs {@code whileStopped}, and then starts all the
     * given nodes together. No node is stopped if the certificate or the tokens of one are unusable, if no JVM
     * can be started, or if the cluster would come back empty.
     */
    @Override
    public void restart(Collection<String> nodes, Runnable whileStopped, long waitMs) {
        NodeLauncher.requireUsableJava(dir);
        requireStartable(nodes);
        LostDisks.requireSurvivor(dir, topology, resolve(nodes));
        stop(filterAlive(List.copyOf(nodes)));
        if (nodes.size() == topology.present().size()) {
            // The user may have replaced their external program, so stop the process that hosts it and discard the
            // state that the previous program reported.
            unchecked(this::stopProgramHost);
        }
        whileStopped.run();
        start(nodes, waitMs);
    }

    @Override
    public void requireStartable(Collection<String> nodes) {
        NodeSecurityCheck.run(dir, topology, resolve(nodes));
    }

    @Override
    public void requireAnyRunning(UserException cause) {
        if (!dir.running()) {
            throw ClusterDir.noneRuns(KvctlHome.locate(context.env()), dir.name(), cause);
        }
    }

    /** Kills all node processes of a cluster, including those that kvctl did not record. */
    public static void killAll(ClusterDir dir) throws IOException {
        List<String> nodes =
                dir.endpoints().nodes().stream().map(Endpoints.Node::name).toList();
        NodeProcessManager manager = new NodeProcessManager(dir);
        manager.kill(nodes);
        // The program host remembers the state that external programs have reported, and would flag an earlier state
        // as a safety violation.
        manager.stopProgramHost();
        NodeProcessManager.killProcessesIn(dir.root());
    }

    /** Polls the nodes within the request timeout, and announces a slow poll. A paused node is not waited for. */
    public static ClusterState pollNodes(OperationContext context, ClusterDir dir) {
        return new ClusterWait(context, "the nodes to respond")
                .during(() -> poll(context, dir, state -> state != NodeRun.State.PAUSED, context.requestTimeoutMs()));
    }

    @Override
    public ClusterState pollRunningNodes(long timeoutMs) {
        return poll(context, dir, NodeRun.State.RUNNING::equals, timeoutMs);
    }

    private static ClusterState poll(
            OperationContext context, ClusterDir dir, Predicate<NodeRun.State> states, long timeoutMs) {
        return StatusProbe.poll(
                dir,
                new NodeProcessManager(dir).nodesIn(states),
                timeoutMs,
                context.maxWaitMs(context.requestTimeoutMs()),
                context::reportStarvation);
    }

    /** Stops nodes gracefully, which takes long on a slow disk, and returns those that had to be killed. */
    public static List<String> stopOrKill(OperationContext context, ClusterDir dir, List<String> names)
            throws IOException {
        return new ClusterWait(context, String.join(", ", names) + " to stop")
                .during(() -> new NodeProcessManager(dir).stop(names, NodeProcessManager.STOP_TIMEOUT_MS));
    }

    @Override
    public void stop(Collection<String> nodes) {
        unchecked(() -> {
            List<String> killed = stopOrKill(context, dir, List.copyOf(nodes));
            if (!killed.isEmpty()) {
                context.listener().warning(String.join(", ", killed) + " did not stop in time and had to be killed.");
            }
        });
    }

    @Override
    public <T> T withLock(Supplier<T> action) {
        try {
            return ClusterLock.withLock(context, dir, action::get);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private List<Topology.Node> resolve(Collection<String> nodes) {
        return nodes.stream().map(topology::node).toList();
    }
}
