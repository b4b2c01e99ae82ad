package kvctl.cluster.process;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Survey;
import kvctl.cluster.view.Time;
import kvctl.node.NodeMain;
import kvctl.node.topology.Topology;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/** Starts local nodes in parallel and waits until they are ready to serve requests. */
public final class Boot {
    private static final long STEP_MS = 25;
    private static final int ASK_MS = 300;
    private static final int FAULTS_MS = 1_000;
    private static final int TAIL_LINES = 10;
    private static final long VERDICT_MS = 10_000;

    /**
     * How long to wait for an external program to elect a leader. A program that elects none is left running, so that
     * its author can find out why.
     */
    private static final long PROGRAM_ELECTION_MS = 3_000;

    /** Receives progress reports while nodes start. */
    public interface Progress {
        /** Returns the time since the startup began, in milliseconds. */
        long elapsedMs();

        /** Reports that a node or group has reached a startup step. The same step may be reported more than once. */
        void say(String who, String step);

        /** Reports a message that is not a startup step, such as a log line of a failed node. */
        void tell(String text);
    }

    private final ClusterDir dir;
    private final NodeLauncher launcher;
    private final Progress progress;
    private final Map<Topology.Node, Started> processes = new LinkedHashMap<>();
    private final Map<Topology.Node, LogTail> outs = new LinkedHashMap<>();

    private final Topology topology;
    private int groups;

    /** The elapsed time at which all started nodes had first responded, or a negative value if they have not yet. */
    private long answeredMs = -1;

    private List<String> obstacles = List.of();
    private UserException lack;

    /**
     * The cached details of the active faults. They are valid as long as the nodes report the fault ids in
     * {@code faultIdsByNode}.
     */
    private List<FaultStatus> faults = List.of();

    private Map<Integer, List<String>> enforced = Map.of();

    public Boot(ClusterDir dir, Topology topology, NodeLauncher launcher, Progress progress) {
        this.dir = dir;
        this.topology = topology;
        this.groups = topology.groups().size();
        this.launcher = launcher;
        this.progress = progress;
    }

    /** Returns the processes that {@link #start} launched, by node. */
    public Map<Topology.Node, Started> processes() {
        return processes;
    }

    /**
     * Returns the number of groups, excluding the controller. After waiting for the nodes, this is the number that they
     * reported rather than the one in the topology.
     */
    public int groups() {
        return groups;
    }

    public void start(List<Topology.Node> nodes) throws IOException {
        for (Topology.Node node : nodes) {
            LogTail out = new LogTail(NodeLauncher.outFile(dir, node.name()));
            out.skipToEnd();
            outs.put(node, out);
            Started process = launcher.start(topology, node);
            processes.put(node, process);
            progress.say(node.name(), "started, pid " + process.pid());
        }
    }

    /** Returns short descriptions of what prevents a leader election, if the wait for leaders was abandoned. */
    public List<String> obstacles() {
        return obstacles;
    }

    /**
     * Returns the error to report if all started nodes respond but {@link #obstacles} leave a group without a reachable
     * leader. Returns null otherwise.
     */
    public UserException lack() {
        return lack;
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
    public boolean await(long waitMs, BooleanSupplier cancelled) throws IOException {
        return await(survey -> isOver(survey, waitMs), waitMs, cancelled);
    }

    /**
     * Waits until every started node responds, whether or not it has found its peers. Cancellation and node failures
     * are handled as in {@link #awaitReady}.
     */
    public boolean awaitAnswers(long waitMs, BooleanSupplier cancelled) throws IOException {
        return await(survey -> silent(survey).isEmpty(), waitMs, cancelled);
    }

    private boolean await(Predicate<Survey> isOver, long waitMs, BooleanSupplier cancelled) throws IOException {
        Endpoints endpoints = dir.endpoints();
        Credentials credentials = dir.credentials(endpoints);
        Poll.Look<Boolean, IOException> look = () -> {
            checkAlive();
            Survey survey = Survey.of(credentials, endpoints.clusterId(), endpoints.nodes(), ASK_MS);
            report(survey);
            if (isOver.test(survey)) {
                return true;
            }
            List<String> silent = silent(survey);
            if (progress.elapsedMs() > Math.max(waitMs, verdictMs()) && !silent.isEmpty()) {
                throw new UserException(
                        ExitCode.UNREACHABLE,
                        notReady(waitMs) + "no response from " + String.join(", ", silent) + ".",
                        logs(silent.get(0) + " "));
            }
            return false;
        };
        return Poll.until(Time.FOREVER_MS, STEP_MS, () -> cancelled.getAsBoolean() || look.look())
                && !cancelled.getAsBoolean();
    }

    /**
     * Returns how long the program host may need to diagnose an unresponsive external program, or 0 for ordinary nodes.
     * The wait lasts at least this long, because the diagnosis is more useful than a plain timeout.
     */
    private long verdictMs() {
        return topology.program() == null ? 0 : topology.program().startMs() + VERDICT_MS;
    }

    private List<String> started() {
        return processes.keySet().stream().map(Topology.Node::name).toList();
    }

    private List<String> silent(Survey survey) {
        return started().stream()
                .filter(name -> !survey.answers().containsKey(name))
                .toList();
    }

    /**
     * Returns true if the wait can end: all started nodes respond, and each of their groups either has a leader or
     * cannot get one in time.
     */
    private boolean isOver(Survey survey, long waitMs) {
        ShardMap map = survey.mapOr(topology);
        groups = map.dataGroups().size();
        for (ShardMap.Group group : map.dataGroups()) {
            String leader = survey.leader(group.name());
            if (leader != null) {
                progress.say(group.name(), "leader " + leader);
            }
        }
        if (!silent(survey).isEmpty()) {
            return false;
        }
        ReadinessTracker awaited = new ReadinessTracker(survey, map, Set.copyOf(started()), running(map));
        if (awaited.open().isEmpty()) {
            return true;
        }
        long nowMs = progress.elapsedMs();
        answeredMs = answeredMs < 0 ? nowMs : answeredMs;
        if (topology.program() != null) {
            return nowMs - answeredMs > PROGRAM_ELECTION_MS;
        }
        boolean isLate = nowMs > waitMs;
        if (!isLate && nowMs - answeredMs <= electionMs()) {
            return false;
        }
        obstacles = awaited.obstacles(faults(survey), isLate);
        if (!isLate && obstacles.isEmpty()) {
            return false;
        }
        if (obstacles.isEmpty()) {
            throw new UserException(ExitCode.NO_QUORUM, notReady(waitMs) + awaited.missing() + ".", logs(""));
        }
        lack = new UserException(
                ExitCode.NO_QUORUM,
                notReady(nowMs) + String.join("; ", obstacles) + ".",
                "kvctl -c " + dir.name() + " status shows more");
        return true;
    }

    private Set<String> running(ShardMap map) {
        return map.nodes().stream()
                .map(ShardMap.Node::name)
                .filter(name -> dir.state(name) == State.RUNNING)
                .collect(Collectors.toSet());
    }

    private int electionMs() {
        return topology.present().stream()
                .mapToInt(node -> node.settings().electionMaxMs())
                .max()
                .orElse(0);
    }

    /**
     * Returns the faults that the nodes enforce. The details are cached and fetched again only when the reported fault
     * ids change.
     */
    private List<FaultStatus> faults(Survey survey) {
        Map<Integer, List<String>> found = new TreeMap<>();
        survey.answers().values().stream()
                .filter(status -> !status.faults().isEmpty())
                .forEach(status -> found.put(status.nodeId(), status.faults()));
        if (found.equals(enforced)) {
            return faults;
        }
        Endpoints endpoints = dir.endpoints();
        List<FaultStatus> told = new ArrayList<>();
        try (KvClient client = KvClient.builder()
                .endpoints(
                        endpoints.nodes().stream().map(Endpoints.Node::address).toList())
                .clusterId(endpoints.clusterId())
                .credentials(dir.credentials(endpoints))
                .name("kvctl start")
                .giveUpWhenAllRefuse(true)
                .build()) {
            for (int nodeId : found.keySet()) {
                Response response = client.await(client.faultsAsync(nodeId, new Request.ListFaults(), FAULTS_MS));
                told.addAll(((Response.FaultsReply) response).faults());
            }
        } catch (KvException e) {
            return told; // Do not cache a partial result, so that the next poll retries.
        }
        enforced = found;
        faults = told;
        return faults;
    }

    private void report(Survey survey) {
        for (Topology.Node node : processes.keySet()) {
            if (survey.joined(node.name())) {
                progress.say(node.name(), "joined");
            } else if (survey.answers().containsKey(node.name())) {
                progress.say(node.name(), "listening on " + node.address());
            }
        }
    }

    private void checkAlive() throws IOException {
        for (Map.Entry<Topology.Node, Started> started : processes.entrySet()) {
            OptionalInt code = started.getValue().exitCode(0);
            if (code.isPresent()) {
                throw ended(started.getKey().name(), code.getAsInt(), outs.get(started.getKey()));
            }
        }
    }

    /**
     * Creates the error for a node that exited during startup. A node that refuses to start prints the reason as a
     * single line, which becomes the error message. Otherwise the last lines of its output are shown.
     */
    private UserException ended(String node, int exitCode, LogTail out) throws IOException {
        List<String> said = out.more();
        if (topology.program() != null && !said.isEmpty()) {
            String[] why = String.join("\n", said).split(ProgramCommand.HINT, 2);
            boolean hasLog = NodeLauncher.logFile(dir, node).toFile().length() > 0;
            String logs = hasLog ? "kvctl cluster logs " + node + " -c " + dir.name() : null;
            return new UserException(ExitCode.CONFIG, why[0], why.length > 1 ? why[1] : logs);
        } else if (said.size() == 1) {
            String line = said.get(0);
            return new UserException(ExitCode.CONFIG, node + " did not start: " + line, without(node));
        }
        List<String> lines = new ArrayList<>(said);
        if (lines.isEmpty()) {
            lines.addAll(new LogTail(NodeLauncher.logFile(dir, node)).last(TAIL_LINES));
        }
        lines.subList(Math.max(0, lines.size() - TAIL_LINES), lines.size())
                .forEach(line -> progress.tell(node + " | " + line));
        return new UserException(
                ExitCode.CONFIG,
                node + " stopped with exit code " + exitCode + " while starting.",
                "kvctl cluster logs " + node + " -c " + dir.name());
    }

    /**
     * Returns a hint on how to start the other nodes without the failed one, because a command that starts all nodes
     * stops them all if one fails. Returns null if only some nodes were being started, or if no group has a majority
     * without the node.
     */
    private String without(String node) {
        List<String> others = topology.present().stream()
                .map(Topology.Node::name)
                .filter(name -> !name.equals(node) && !NodeMain.hasLostData(dir.dataDir(name)))
                .toList();
        boolean all = processes.size() == topology.present().size();
        boolean isOfUse = topology.shardMap().dataGroups().stream()
                .anyMatch(group -> group.nodeIds().stream()
                                .filter(id -> others.contains(topology.node(id).name()))
                                .count()
                        >= group.majority());
        return all && isOfUse
                ? "kvctl start " + String.join(" ", others) + " -c " + dir.name() + " starts the others without it"
                : null;
    }

    private String notReady(long waitedMs) {
        return "Cluster '" + dir.name() + "' is not ready after " + Durations.format(waitedMs) + ": ";
    }

    /**
     * Returns a hint that suggests reading the logs or waiting longer.
     *
     * @param nodeArg a node name followed by a space, or an empty string for the logs of all nodes
     */
    private String logs(String whose) {
        return "kvctl cluster logs " + whose + "-c " + dir.name() + " may show why; --wait 5m waits longer";
    }
}
