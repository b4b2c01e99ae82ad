package kvctl.ops.launch;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import kvctl.client.KvClient;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.process.NodeLauncher;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.cluster.process.NodeStartupCoordinator;
import kvctl.node.topology.Program;
import kvctl.node.topology.Topology;
import kvctl.ops.OperationContext;
import kvctl.ops.StopRequest;
import kvctl.ops.certs.NodeCertificates;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** Starts all nodes of a new or stopped local cluster, and stops them again if the startup fails. */
public final class StartCluster {
    private static final String ALL_STOPPED_MESSAGE = "All its nodes were stopped.";

    /** Nodes that were starved of CPU time for less than this during their start serve their first write in time. */
    private static final long MIN_STARVED_MS_FOR_WARM_UP = 10_000;

    private static final long MAX_WARM_UP_MS = 60_000;

    private final OperationContext context;
    private final ClusterStartPlan.ClusterUpOptions options;
    private final Launch launch;

    /** The plan whose nodes must be killed if a second signal forces this process to exit, or null. */
    private volatile @Nullable ClusterStartPlan ownedPlan;

    private boolean keepsNodesAfterFailure;

    /**
     * Creates the operation.
     *
     * @param launch the options of the node processes, which are detached if it has no launcher
     */
    public StartCluster(OperationContext context, ClusterStartPlan.ClusterUpOptions options, Launch launch) {
        this.context = context;
        this.options = options;
        this.launch = launch;
    }

    /** Leaves it to the caller to stop the nodes before it reports a failure, so that it can query them first. */
    void keepNodesAfterFailure() {
        keepsNodesAfterFailure = true;
    }

    private boolean isDetached() {
        return launch.launcher().isEmpty();
    }

    /**
     * Starts the nodes and waits until they are ready. The caller holds the cluster lock.
     *
     * @param portHint the hint for a port that is in use
     * @return null if a signal interrupted the startup
     */
    public @Nullable NodeStartupCoordinator run(
            ClusterStartPlan requestedPlan,
            CharSequence portHint,
            long waitMs,
            StopRequest stop,
            StartupProgressPrinter progress)
            throws IOException {
        NodeProcessManager manager = new NodeProcessManager(requestedPlan.dir());
        Path file = options.file() == null ? null : options.file().path();
        // Stop any program host (the process that runs a user's external programs) left over from an earlier run: it
        // has no live programs and may be configured with a different command.
        manager.stopProgramHost();
        NodeCertificates.update(context, requestedPlan.dir(), requestedPlan.topology(), file);
        requestedPlan.checkPortsAndDataDirsAvailable(launch, file, portHint);
        Program program = requestedPlan.topology().program();
        if (program != null) {
            context.listener()
                    .note("Starting '" + program.command() + "' in " + program.folder()
                            + ". It runs with your privileges: kvctl does not sandbox it.");
        }
        String name = requestedPlan.dir().name();
        Topology topology = manager.resetStoppedInMemoryCluster(
                requestedPlan.topology(),
                () -> context.listener()
                        .note("Cluster '" + name + "' had its data in memory, so it starts again empty."));
        ClusterStartPlan plan = new ClusterStartPlan(requestedPlan.dir(), topology, requestedPlan.existing());
        plan.persist(launch);
        if (file != null) {
            StoredTopology.writeSource(plan.dir(), options.file());
        }
        if (options.basePort() != null) {
            StoredTopology.writeBasePort(plan.dir(), plan.topology());
        }
        return startOrRollBack(plan, waitMs, stop, progress);
    }

    private @Nullable NodeStartupCoordinator startOrRollBack(
            ClusterStartPlan plan, long waitMs, StopRequest stop, StartupProgressPrinter progress) throws IOException {
        NodeStartupCoordinator boot = new NodeStartupCoordinator(
                plan.dir(), plan.topology(), new NodeLauncher(plan.dir(), launch, context.env()), progress);
        boolean ready = false;
        ownedPlan = plan;
        try {
            boot.start(plan.topology().present());
            ready = awaitStartup(boot, waitMs, stop);
            if (ready && boot.starvedMs() >= MIN_STARVED_MS_FOR_WARM_UP) {
                warmUp(plan, boot, context.maxWaitMs(waitMs) - progress.elapsedMs(), stop, progress);
                ready = !stop.isStopRequested();
            }
            return ready ? boot : null;
        } catch (UserException e) {
            if (plan.topology().program() != null) {
                // The error message may end with the output of the user's external program, so the note that all nodes
                // were stopped is not appended.
                throw e;
            }
            String separator = e.getMessage().endsWith(".") ? " " : "; ";
            throw new UserException(
                    e.code(), Text.of(e.messageText(), separator, ALL_STOPPED_MESSAGE), e.hintText(), e);
        } finally {
            if (!ready && (!keepsNodesAfterFailure || stop.isStopRequested())) {
                NodeProcessManager manager = new NodeProcessManager(plan.dir());
                manager.stop(plan.nodeNames());
                manager.stopProgramHost();
                plan.dir().forgetLaunch();
                if (stop.isStopRequested()) {
                    context.listener().note("Interrupted. " + ALL_STOPPED_MESSAGE);
                }
            }
            ownedPlan = isDetached() ? null : plan; // From here on, a forced exit must not kill detached nodes.
        }
    }

    private void warmUp(
            ClusterStartPlan plan,
            NodeStartupCoordinator boot,
            long leftMs,
            StopRequest stop,
            StartupProgressPrinter progress) {
        if (leftMs > 0 && boot.readinessError() == null && boot.reportedMap() != null) {
            progress.onStartupStep("machine", "overloaded, so waiting for prompt writes");
            try (KvClient client = new NodeProcessManager(plan.dir()).openClient()) {
                new WriteWarmUp(client, boot.reportedMap())
                        .await(Math.min(leftMs, MAX_WARM_UP_MS), stop::isStopRequested);
            }
        }
    }

    private boolean awaitStartup(NodeStartupCoordinator boot, long waitMs, StopRequest stop) throws IOException {
        if (waitMs > 0) {
            return boot.awaitReady(waitMs, stop::isStopRequested);
        }
        // Chosen ports must stay reserved until the nodes listen.
        return !BasePort.AUTO.equals(options.basePort())
                || boot.awaitAllNodesResponding(
                        LocalNodeProcesses.startTimeoutMs(context, null), stop::isStopRequested);
    }

    /**
     * Returns true if the cluster is already running as requested, and false if none of its nodes is running.
     *
     * @param jvmArgs the requested JVM arguments, or null if any will do
     * @throws UserException if the cluster is running in a different way than requested
     */
    public boolean isAlreadyRunning(ClusterStartPlan plan, @Nullable List<String> jvmArgs) {
        List<String> alive = new NodeProcessManager(plan.dir()).filterAlive(plan.nodeNames());
        if (alive.isEmpty()) {
            return false;
        }
        boolean allAlive = alive.size() == plan.nodeNames().size();
        boolean detached =
                plan.dir().launch().map(running -> running.launcher().isEmpty()).orElse(false);
        boolean hasSameJvmArgs =
                jvmArgs == null || plan.dir().launch().map(Launch::jvmArgs).equals(Optional.of(jvmArgs));
        if (allAlive && isDetached() && detached && hasSameJvmArgs && plan.matchesStoredTopology()) {
            return true;
        }
        Text hint = plan.nodeNames().stream()
                .filter(node -> !alive.contains(node))
                .findFirst()
                .map(node ->
                        Text.of(Suggestion.of("start", node, "-c", plan.dir().name())))
                .orElse(Text.of(Suggestion.of("-c", plan.dir().name()).verbatim(), " connects to it"));
        throw new UserException(
                ExitCode.CONFIG,
                "Cluster '" + plan.dir().name() + "' is already running (" + alive.size() + " of "
                        + plan.nodeNames().size() + " nodes)" + (hasSameJvmArgs ? "." : ", with other JVM arguments."),
                hint.append(
                        "; ",
                        Suggestion.of("cluster down", plan.dir().name()),
                        " stops it; --name NAME with --base-port auto starts a second cluster"));
    }

    /** Kills the nodes that must not outlive a forced exit of this process. Any thread may call this. */
    public void abort() {
        ClusterStartPlan plan = ownedPlan;
        if (plan == null) {
            return;
        }
        try {
            new NodeProcessManager(plan.dir()).kill(plan.nodeNames());
            if (plan.topology().program() != null) {
                // Delete the file that records the cluster's launch, which makes the process that hosts the user's
                // external programs exit.
                plan.dir().forgetLaunch();
            }
        } catch (IOException | UncheckedIOException e) {
            // Ignore the failure: this process is exiting anyway, and non-detached nodes exit with it.
        }
    }
}
