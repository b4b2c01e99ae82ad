package kvctl.cluster.process;

import static kvctl.client.StarvationMonitor.MAX_SLOWDOWN;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.LostDisks;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.local.StarvationDetector;
import kvctl.cluster.view.ClusterState;
import kvctl.cluster.view.Deadline;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.StatusProbe;
import kvctl.cluster.view.Time;
import kvctl.node.health.GroupDiagnosis;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** Starts local nodes in parallel and waits until they are ready to serve requests. */
public final class NodeStartupCoordinator {
    private static final long POLL_INTERVAL_MS = 25;
    private static final long MAX_POLL_INTERVAL_MS = 1_000;
    private static final long POLL_INTERVAL_PER_NODE_MS = 8;
    private static final int MIN_STATUS_TIMEOUT_MS = 300;
    private static final String LOGS_COMMAND = "cluster logs";
    private static final Duration LIST_FAULTS_TIMEOUT = Duration.ofSeconds(1);
    private static final int TAIL_LINES = 10;
    private static final long DIAGNOSIS_GRACE_MS = 10_000;

    /**
     * How long to wait for an external program to elect a leader. A program that elects none is left running, so that
     * its author can find out why.
     */
    private static final long PROGRAM_ELECTION_WAIT_MS = 3_000;

    /** Receives progress reports while nodes start. */
    public interface ProgressListener {
        /** Returns the time since the startup began, in milliseconds. */
        long elapsedMs();

        /** Reports that a node or group has reached a startup step. The same step may be reported more than once. */
        void onStartupStep(String subject, String step);

        /** Reports a message that is not a startup step, such as a log line of a failed node. */
        void onMessage(String text);

        /** Returns how long a wait with this limit may last while the nodes are starved of CPU time. */
        default long maxWaitMs(long limitMs) {
            return limitMs;
        }
    }

    private final ClusterDir dir;
    private final NodeProcessManager manager;
    private final NodeLauncher launcher;
    private final ProgressListener progress;
    private final Map<Topology.Node, StartedProcess> processes = new LinkedHashMap<>();
    private final Map<Topology.Node, LogTail> outputTails = new LinkedHashMap<>();

    private final Topology topology;
    private @Nullable ShardMap reportedMap;

    /** The elapsed time at which all started nodes had first responded, or a negative value if they have not yet. */
    private long allRespondedAtMs = -1;

    /** The elapsed time at which all started nodes first knew their leaders, or a negative value until then. */
    private long leadersKnownAtMs = -1;

    private long starvedMs;
    private List<Text> obstacles = List.of();
    private UserException readinessError;

    /**
     * The cached details of the active faults. They are valid as long as the nodes report the fault ids in
     * {@code faultIdsByNode}.
     */
    private List<FaultStatus> cachedFaults = List.of();

    private Map<Integer, List<String>> faultIdsByNode = Map.of();

    public NodeStartupCoordinator(ClusterDir dir, Topology topology, NodeLauncher launcher, ProgressListener progress) {
        this.dir = dir;
        this.manager = new NodeProcessManager(dir);
        this.topology = topology;
        this.launcher = launcher;
        this.progress = progress;
    }

    public Topology topology() {
        return topology;
    }

    /** Returns the processes that {@link #start} launched, by node. */
    public Map<Topology.Node, StartedProcess> startedProcesses() {
        return processes;
    }

    /**
     * Returns the number of groups, excluding the controller. After waiting for the nodes, this is the number that they
     * reported rather than the one in the topology.
     */
    public int dataGroupCount() {
        return reportedMap == null
                ? topology.groups().size()
                : reportedMap.dataGroups().size();
    }

    /** Returns the shard map that the nodes reported during the wait, or null if there was none. */
    public @Nullable ShardMap reportedMap() {
        return reportedMap;
    }

    public void start(List<Topology.Node> nodes) throws IOException {
        for (Topology.Node node : nodes) {
            LogTail out = new LogTail(NodeLauncher.jvmOutputFile(dir, node.name()));
            out.skipToEnd();
            outputTails.put(node, out);
            StartedProcess process = launcher.start(topology, node);
            processes.put(node, process);
            progress.onStartupStep(node.name(), "started, pid " + process.pid());
        }
    }

    /** Returns for how long the nodes were starved of CPU time during the last wait. */
    public long starvedMs() {
        return starvedMs;
    }

    /** Returns short descriptions of what prevents a leader election, if that made startup stop waiting for leaders. */
    public List<Text> leaderElectionBlockers() {
        return obstacles;
    }

    /**
     * Returns the error to report if all started nodes respond but {@link #obstacles} leave a group without a reachable
     * leader. Returns null otherwise.
     */
    public @Nullable UserException readinessError() {
        return readinessError;
    }

    /**
     * Waits until every started node responds and follows a leader in each of its groups. The set of groups is taken
     * from the nodes, because groups may have joined or left since the topology was written. If a group cannot get a
     * leader because too few nodes are running or a fault is active, the wait ends after one election timeout.
     *
     * @param cancelled checked between polls; the wait ends when it returns true
     * @return false if the wait was cancelled
     * @throws UserException if a started node exits or does not respond in time, or if a group still has no leader at
     *     the timeout and the cause is unknown
     */
    public boolean awaitReady(long waitMs, BooleanSupplier cancelled) throws IOException {
        return pollUntil(this::canStopWaiting, waitMs, cancelled);
    }

    /**
     * Waits until every started node responds, whether or not it has found its peers. Cancellation and node failures
     * are handled as in {@link #awaitReady}.
     */
    public boolean awaitAllNodesResponding(long waitMs, BooleanSupplier cancelled) throws IOException {
        return pollUntil((poll, limitMs) -> unresponsiveNodes(poll).isEmpty(), waitMs, cancelled);
    }

    private boolean pollUntil(BiPredicate<ClusterState, Long> isDone, long limitMs, BooleanSupplier cancelled)
            throws IOException {
        Deadline deadline = createDeadline(limitMs);
        List<Topology.Node> notListening = new ArrayList<>(processes.keySet());
        Poll.CheckedSupplier<Boolean, IOException> isReady = () -> {
            throwIfAnyNodeExited();
            // A status poll costs far more CPU time than a connection attempt, and the starting nodes need that time.
            while (!notListening.isEmpty() && isListening(notListening.get(0))) {
                notListening.remove(0);
            }
            long waitMs = limitMs + deadline.extensionMs();
            starvedMs = deadline.starvedMs();
            if (progress.elapsedMs() < waitMs && !notListening.isEmpty()) {
                return false;
            }
            ClusterState poll = StatusProbe.pollOnce(
                    dir,
                    manager.nodesIn(state -> state != State.PAUSED),
                    Poll.probeTimeoutMs(MIN_STATUS_TIMEOUT_MS, progress.elapsedMs(), waitMs));
            reportProgress(poll);
            waitMs = limitMs + deadline.extensionMs();
            if (isDone.test(poll, waitMs)) {
                return true;
            }
            List<String> unresponsive = unresponsiveNodes(poll);
            if (progress.elapsedMs() > Math.max(waitMs, programDiagnosisTimeoutMs()) && !unresponsive.isEmpty()) {
                throw new UserException(
                        ExitCode.UNREACHABLE,
                        notReadyMessagePrefix(waitMs) + "no response from " + String.join(", ", unresponsive) + ".",
                        logsHint(unresponsive.get(0)));
            }
            return false;
        };
        long intervalMs = Math.max(
                POLL_INTERVAL_MS, POLL_INTERVAL_PER_NODE_MS * topology.present().size());
        // Every poll takes CPU time from starved nodes.
        LongPredicate pause = ms -> Poll.sleep(Math.max(ms, Math.min(MAX_POLL_INTERVAL_MS, starvedMs / MAX_SLOWDOWN)));
        return Poll.until(
                        Time.REAL,
                        Time.FOREVER_MS,
                        intervalMs,
                        () -> cancelled.getAsBoolean() || isReady.get(),
                        Boolean::booleanValue,
                        pause)
                && !cancelled.getAsBoolean();
    }

    /** Creates the deadline of a wait whose limit counts from the beginning of the startup. */
    private Deadline createDeadline(long limitMs) {
        StarvationDetector detector = new StarvationDetector(dir);
        long elapsedMs = Math.min(limitMs, progress.elapsedMs());
        return new Deadline(
                Time.REAL,
                limitMs - elapsedMs,
                progress.maxWaitMs(limitMs) - elapsedMs,
                () -> detector.isStarved(startedNodeNames(), 1),
                () -> progress.onStartupStep("machine", "overloaded, so the nodes get more time"));
    }

    /**
     * Returns how long the program host (the process that runs external programs) may need to diagnose an unresponsive
     * program, or 0 for ordinary nodes. The startup wait lasts at least this long, because the diagnosis is more useful
     * than a plain timeout.
     */
    private long programDiagnosisTimeoutMs() {
        return topology.program() == null ? 0 : topology.program().startMs() + DIAGNOSIS_GRACE_MS;
    }

    private static boolean isListening(Topology.Node node) {
        return ListeningProcess.acceptsConnections(new InetSocketAddress(node.host(), node.port()));
    }

    private List<String> startedNodeNames() {
        return processes.keySet().stream().map(Topology.Node::name).toList();
    }

    private List<String> unresponsiveNodes(ClusterState poll) {
        return startedNodeNames().stream()
                .filter(name -> !poll.answers().containsKey(name))
                .toList();
    }

    /**
     * Returns true if the wait can end: all started nodes respond, and each of their groups either has a leader or
     * cannot get one in time.
     */
    private boolean canStopWaiting(ClusterState poll, long waitMs) {
        ShardMap map = poll.mapOr(topology);
        reportedMap = poll.polledMap();
        for (ShardMap.Group group : map.dataGroups()) {
            String leader = poll.leaderName(group.name());
            if (leader != null) {
                progress.onStartupStep(group.name(), "leader " + leader);
            }
        }
        if (!unresponsiveNodes(poll).isEmpty()) {
            return false;
        }
        StartupReadinessCheck readiness =
                new StartupReadinessCheck(poll, map, Set.copyOf(startedNodeNames()), runningNodes(map));
        long nowMs = progress.elapsedMs();
        if (readiness.groupsNotYetReady().isEmpty()) {
            // Wait for a short backlog, so that the next command finds a healthy cluster. A long copy continues
            // unattended.
            leadersKnownAtMs = leadersKnownAtMs < 0 ? nowMs : leadersKnownAtMs;
            return readiness.haveStartedNodesCaughtUp()
                    || nowMs > Math.min(waitMs, leadersKnownAtMs + maxElectionTimeoutMs());
        }
        allRespondedAtMs = allRespondedAtMs < 0 ? nowMs : allRespondedAtMs;
        if (topology.program() != null) {
            return nowMs - allRespondedAtMs > PROGRAM_ELECTION_WAIT_MS;
        }
        boolean timedOut = nowMs > waitMs;
        if (!timedOut && nowMs - allRespondedAtMs <= maxElectionTimeoutMs()) {
            return false;
        }
        obstacles = readiness.findElectionBlockers(fetchActiveFaults(poll), timedOut);
        if (!timedOut && obstacles.isEmpty()) {
            return false;
        }
        if (obstacles.isEmpty()) {
            throw new UserException(
                    ExitCode.NO_QUORUM,
                    notReadyMessagePrefix(waitMs) + readiness.describeUnmetConditions() + ".",
                    logsHint());
        }
        readinessError = new UserException(
                ExitCode.NO_QUORUM,
                Text.of(notReadyMessagePrefix(nowMs), Text.join("; ", obstacles), "."),
                hasLostMostDisks(poll, map)
                        ? Text.of(
                                "this recovers the remaining data:\n  ",
                                Suggestion.of("cluster recover").on(dir.name()))
                        : Text.of(Suggestion.of("status").on(dir.name()), " shows more"));
        return true;
    }

    /** Returns whether so many nodes have started with a new disk that a group cannot get a majority again. */
    private static boolean hasLostMostDisks(ClusterState poll, ShardMap map) {
        Set<Integer> wiped = poll.answers().values().stream()
                .filter(status -> status.replicas().stream().anyMatch(replica -> replica.is(Role.WIPED)))
                .map(NodeStatus::nodeId)
                .collect(Collectors.toSet());
        return map.groups().stream().anyMatch(group -> !GroupDiagnosis.isMajority(group, id -> !wiped.contains(id)));
    }

    private Set<String> runningNodes(ShardMap map) {
        return map.nodes().stream()
                .map(ShardMap.Node::name)
                .filter(name -> dir.state(name) == State.RUNNING)
                .collect(Collectors.toSet());
    }

    private int maxElectionTimeoutMs() {
        return topology.present().stream()
                .mapToInt(node -> node.settings().electionMaxMs())
                .max()
                .orElse(0);
    }

    /**
     * Returns the faults that the nodes enforce. The details are cached and fetched again only when the reported fault
     * ids change.
     */
    private List<FaultStatus> fetchActiveFaults(ClusterState poll) {
        Map<Integer, List<String>> reportedIds = new TreeMap<>();
        poll.answers().values().stream()
                .filter(status -> !status.faults().isEmpty())
                .forEach(status -> reportedIds.put(status.nodeId(), status.faults()));
        if (reportedIds.equals(faultIdsByNode)) {
            return cachedFaults;
        }
        List<FaultStatus> fetched = new ArrayList<>();
        try (KvClient client = manager.openClient()) {
            for (int nodeId : reportedIds.keySet()) {
                Response response =
                        client.await(client.admin().faultsAsync(nodeId, new Request.ListFaults(), LIST_FAULTS_TIMEOUT));
                fetched.addAll(((Response.FaultsReply) response).faults());
            }
        } catch (KvException e) {
            return fetched; // Do not cache a partial result, so that the next poll retries.
        }
        faultIdsByNode = reportedIds;
        cachedFaults = fetched;
        return cachedFaults;
    }

    private void reportProgress(ClusterState poll) {
        for (Topology.Node node : processes.keySet()) {
            if (poll.joined(node.name())) {
                progress.onStartupStep(node.name(), "joined");
            } else if (poll.answers().containsKey(node.name())) {
                progress.onStartupStep(node.name(), "listening on " + node.address());
            }
        }
    }

    private void throwIfAnyNodeExited() throws IOException {
        for (Map.Entry<Topology.Node, StartedProcess> started : processes.entrySet()) {
            OptionalInt code = started.getValue().awaitExitCode(0);
            if (code.isPresent()) {
                throw createStartupError(started.getKey(), code.getAsInt(), outputTails.get(started.getKey()));
            }
        }
    }

    /**
     * Creates the error for a node that exited during startup. A node that refuses to start prints the reason as a
     * single line, which becomes the error message. Otherwise the last lines of its output are shown.
     */
    private UserException createStartupError(Topology.Node exited, int exitCode, LogTail out) throws IOException {
        String node = exited.name();
        UserException lostMajority =
                NodeFiles.hasLostData(dir.dataDir(node)) ? LostDisks.findLostMajority(dir, ExitCode.CONFIG) : null;
        if (lostMajority != null) {
            return lostMajority;
        }
        List<String> output = out.readNewLines();
        if (topology.program() != null && !output.isEmpty()) {
            UserException fileProblem = ExternalProgramCommand.forNode(dir, topology, exited, Map.of())
                    .describeExit(node, exitCode, false, List.of());
            boolean hasLog = NodeLauncher.logFile(dir, node).toFile().length() > 0;
            Suggestion logsCommand = hasLog ? suggestLogs(node) : null;
            return fileProblem.hint() != null
                    ? fileProblem
                    : new UserException(ExitCode.CONFIG, String.join("\n", output), logsCommand);
        } else if (output.size() == 1) {
            String line = output.get(0);
            return new UserException(
                    ExitCode.CONFIG, node + " did not start: " + line, hintToStartRemainingNodes(node));
        }
        List<String> lines = new ArrayList<>(output);
        if (lines.isEmpty()) {
            lines.addAll(new LogTail(NodeLauncher.logFile(dir, node)).readLastLines(TAIL_LINES));
        }
        lines.subList(Math.max(0, lines.size() - TAIL_LINES), lines.size())
                .forEach(line -> progress.onMessage(node + " | " + line));
        return new UserException(
                ExitCode.CONFIG, node + " stopped with exit code " + exitCode + " while starting.", suggestLogs(node));
    }

    /**
     * Returns a hint on how to start the other nodes without the failed one, because a command that starts all nodes
     * stops them all if one fails. Returns null if only some nodes were being started, or if no group has a majority
     * without the node.
     */
    private @Nullable Text hintToStartRemainingNodes(String node) {
        List<String> others = topology.present().stream()
                .map(Topology.Node::name)
                .filter(name -> !name.equals(node) && !NodeFiles.hasLostData(dir.dataDir(name)))
                .toList();
        boolean isStartingAll = processes.size() == topology.present().size();
        boolean hasMajority = topology.shardMap().dataGroups().stream()
                .anyMatch(group -> GroupDiagnosis.isMajority(
                        group, id -> others.contains(topology.node(id).name())));
        return isStartingAll && hasMajority
                ? Text.of(Suggestion.of("start", others, "-c", dir.name()), " starts the others without it")
                : null;
    }

    /** Returns whether a failure to start advises reading a node's log. */
    public static boolean refersToLog(UserException failure) {
        return failure.hint() != null
                && failure.hintText().suggestions().stream()
                        .anyMatch(each -> each.command().equals(LOGS_COMMAND));
    }

    private Suggestion suggestLogs(String... node) {
        return Suggestion.of(LOGS_COMMAND, List.of(node), "-c", dir.name());
    }

    private String notReadyMessagePrefix(long waitedMs) {
        return "Cluster '" + dir.name() + "' is not ready after " + Durations.format(waitedMs) + ": ";
    }

    /**
     * Returns a hint that suggests reading the logs or waiting longer.
     *
     * @param node a node name, or nothing for the logs of all nodes
     */
    private Text logsHint(String... node) {
        return Text.of(suggestLogs(node), " may show why; --wait 5m waits longer");
    }
}
