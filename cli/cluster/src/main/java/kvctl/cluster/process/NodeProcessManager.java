package kvctl.cluster.process;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import kvctl.client.InternalClientBuilder;
import kvctl.client.KvClient;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.InitialTopologyFactory;
import kvctl.cluster.local.LocalNodeVerifier;
import kvctl.cluster.local.LostDisks;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.local.StarvationDetector;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.platform.ProcessId;
import kvctl.cluster.view.ClusterState;
import kvctl.cluster.view.Deadline;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.StatusProbe;
import kvctl.cluster.view.Time;
import kvctl.node.topology.Topology;

/**
 * Inspects and signals the node processes of a local cluster, regardless of which command started them. Each action is
 * recorded in the node's run file before the signal is sent, so that an observer can distinguish a requested exit from
 * a crash.
 *
 * <p>Subclasses become {@link NodeProcesses} by adding their way of starting nodes.
 */
public class NodeProcessManager {
    /** How long commands wait for a node to stop gracefully before they kill it. */
    public static final long STOP_TIMEOUT_MS = 10_000;

    private static final long POLL_INTERVAL_MS = 10;

    /**
     * How long to wait for a signal to take effect. Even a killed process does not exit until its pending disk I/O
     * completes.
     */
    private static final long SIGNAL_TIMEOUT_MS = 30_000;

    protected final ClusterDir dir;

    public NodeProcessManager(ClusterDir dir) {
        this.dir = dir;
    }

    public ClusterDir dir() {
        return dir;
    }

    public State stateOf(String node) {
        return dir.state(node);
    }

    public boolean hasLostData(String node) {
        return LostDisks.hasLostData(dir, node);
    }

    /** Returns the nodes whose processes are in one of the given states. */
    public List<Endpoints.Node> nodesIn(Predicate<State> states) {
        return dir.endpoints().nodes().stream()
                .filter(node -> states.test(stateOf(node.name())))
                .toList();
    }

    public ClusterState pollRunningNodes(long timeoutMs) {
        return StatusProbe.poll(dir, nodesIn(State.RUNNING::equals), timeoutMs);
    }

    public KvClient openClient() {
        return new InternalClientBuilder(
                        LocalNodeVerifier.clientBuilder(dir).name("kvctl").logging(false))
                .starvationMonitor(new StarvationDetector(dir))
                .giveUpWhenAllRefuse()
                .build();
    }

    /** Returns the pid of the node's process, or 0 if the node has no live process. */
    public long pid(String node) {
        return dir.run(node)
                .filter(run -> run.now().alive())
                .map(run -> run.process().pid())
                .orElse(0L);
    }

    public List<String> filterAlive(List<String> nodes) {
        return nodes.stream().filter(node -> stateOf(node).alive()).toList();
    }

    /** Kills the nodes (SIGKILL) and waits until their processes have exited. */
    public void kill(Collection<String> nodes) {
        unchecked(() -> killAndAwaitExit(nodes));
    }

    private void killAndAwaitExit(Collection<String> nodes) throws IOException {
        Map<String, NodeRun> runs = recordRequestedState(nodes, State.KILLED);
        for (NodeRun run : runs.values()) {
            signalProgramProcessGroup(run, "KILL");
            run.process().kill();
        }
        List<NodeRun> survivors = awaitExit(runs.values(), SIGNAL_TIMEOUT_MS);
        if (!survivors.isEmpty()) {
            throw new IOException("process " + survivors.get(0).process().pid() + " did not exit after it was killed");
        }
        awaitProgramHost(runs);
    }

    public void stop(Collection<String> nodes) {
        unchecked(() -> stop(List.copyOf(nodes), STOP_TIMEOUT_MS));
    }

    /**
     * Stops the nodes gracefully (SIGTERM) and kills those that have not exited within {@code waitMs}, or longer
     * while they are starved of CPU time.
     *
     * @return the names of the nodes that had to be killed
     */
    public List<String> stop(List<String> nodes, long waitMs) throws IOException {
        Map<String, NodeRun> runs = recordRequestedState(nodes, State.STOPPED);
        for (NodeRun run : runs.values()) {
            if (!signalProgramProcessGroup(run, "TERM")) {
                run.process().terminate();
            }
            if (run.process().life() == ProcessRef.Life.PAUSED && !signalProgramProcessGroup(run, "CONT")) {
                run.process().resume();
            }
        }
        StarvationDetector detector = new StarvationDetector(dir);
        Deadline deadline =
                new Deadline(Time.REAL, waitMs, Time.FOREVER_MS, () -> detector.isStarved(nodes, 1), () -> {});
        Poll.until(
                Time.FOREVER_MS,
                POLL_INTERVAL_MS,
                () -> findSurvivors(runs.values()).isEmpty() || deadline.hasPassed());
        List<String> survivors = nodes.stream()
                .filter(node -> findUnfinishedRun(node).isPresent())
                .toList();
        killAndAwaitExit(survivors);
        awaitProgramHost(runs);
        return survivors;
    }

    /**
     * Waits until the program host, if there is one, has noticed that the processes have exited. Until then it would
     * keep the nodes' ports open and report messages to them as delivered.
     */
    private void awaitProgramHost(Map<String, NodeRun> exited) throws IOException {
        if (!ProgramHostDir.existsIn(dir)) {
            return; // The test kit does not include the classes for external programs.
        }
        for (Map.Entry<String, NodeRun> run : exited.entrySet()) {
            new ProgramHostLauncher(dir)
                    .awaitRecordedExit(run.getKey(), run.getValue().process().pid());
        }
    }

    /**
     * Signals the whole process group if the node runs an external program, which may be a script that starts other
     * processes.
     *
     * @return false if the node does not run an external program, in which case no signal is sent
     */
    private boolean signalProgramProcessGroup(NodeRun run, String name) throws IOException {
        if (ProgramHostDir.existsIn(dir)) {
            run.process().signalGroup(name);
        }
        return ProgramHostDir.existsIn(dir);
    }

    /**
     * Stops the program host, the process that runs a user's external programs, and with it any programs that are still
     * running. The next node start launches a new host.
     */
    public void stopProgramHost() throws IOException {
        Optional<ProcessRef> host = ProgramHostDir.forCluster(dir).findRunningHostProcess();
        if (host.isPresent()) {
            stopOrphanProcess(host.get(), SIGNAL_TIMEOUT_MS);
        }
    }

    /**
     * Returns the processes that use the node's data directory but are not the node's recorded process (the one in its
     * run file).
     *
     * @param running all node processes on this machine
     */
    public List<ProcessRef> findOrphanProcesses(String node, List<DiscoveredNodeProcess> running) {
        return running.stream()
                .filter(found -> found.dataDir().equals(dir.dataDir(node)) && found.pid() != pid(node))
                .flatMap(found -> ProcessRef.of(found.pid()).stream())
                .toList();
    }

    /** Kills the node processes whose data directory is below the given one, whether or not they are recorded. */
    public static void killProcessesIn(Path directory) throws IOException {
        for (DiscoveredNodeProcess node : DiscoveredNodeProcess.findAll()) {
            ProcessRef process = node.dataDir().startsWith(directory)
                    ? ProcessRef.of(node.pid()).orElse(null)
                    : null;
            if (process != null) {
                stopOrphanProcess(process, 0);
            }
        }
    }

    /** Stops a process that has no run file with SIGTERM, and kills it if it has not exited within {@code waitMs}. */
    public static void stopOrphanProcess(ProcessRef process, long waitMs) throws IOException {
        NodeRun run = new NodeRun(process, State.STOPPED, 0);
        process.terminate();
        if (process.life() == ProcessRef.Life.PAUSED) {
            process.resume();
        }
        if (!awaitExit(List.of(run), waitMs).isEmpty()) {
            process.kill();
            awaitExit(List.of(run), SIGNAL_TIMEOUT_MS);
        }
    }

    /**
     * Clears the node directories of an in-memory cluster if none of its nodes is running. The directories then hold
     * only the Raft hard state for data that no longer exists on any node, and nodes that started with that state would
     * never vote again (HAZARDS D4).
     *
     * <p>A controller that starts from scratch would not know the nodes added since the cluster was created and would
     * wait for those removed, so the current nodes become the initial members.
     *
     * @return the topology that the caller must store and use from now on; unchanged if the cluster was not reset
     */
    public Topology resetStoppedInMemoryCluster(Topology topology, Runnable onDataDeleted) throws IOException {
        List<String> nodes =
                topology.present().stream().map(Topology.Node::name).toList();
        if (!topology.isInMemory() || !filterAlive(nodes).isEmpty()) {
            return topology;
        }
        Topology initial = InitialTopologyFactory.fromTopology(topology);
        StoredTopology.keepAcceptingLayout(dir, topology, initial);
        boolean deleted = false;
        for (String node : nodes) {
            deleted |= dir.forgetData(node);
        }
        if (deleted) {
            onDataDeleted.run();
        }
        return initial;
    }

    public void pause(Collection<String> nodes) {
        nodes.forEach(node -> unchecked(() -> pause(node)));
    }

    public void resume(Collection<String> nodes) {
        nodes.forEach(node -> unchecked(() -> resume(node)));
    }

    public void pause(String node) throws IOException {
        pauseOrResume(node, State.PAUSED, ProcessRef.Life.PAUSED);
    }

    public void resume(String node) throws IOException {
        pauseOrResume(node, State.RUNNING, ProcessRef.Life.RUNNING);
    }

    private void pauseOrResume(String node, State targetState, ProcessRef.Life life) throws IOException {
        for (NodeRun run : recordRequestedState(List.of(node), targetState).values()) {
            if (ProgramHostDir.existsIn(dir)) {
                signalProgramAndDescendants(run.process(), targetState == State.PAUSED ? "STOP" : "CONT");
            } else if (targetState == State.PAUSED) {
                run.process().pause();
            } else {
                run.process().resume();
            }
            // Signals take effect asynchronously, so poll for the new state.
            List<ProcessRef.Life> finalStates = List.of(life, ProcessRef.Life.GONE);
            Poll.until(SIGNAL_TIMEOUT_MS, POLL_INTERVAL_MS, run.process()::life, finalStates::contains);
        }
    }

    /** Signals an external program, including descendants in other process groups, such as {@code timeout} creates. */
    private static void signalProgramAndDescendants(ProcessRef program, String name) throws IOException {
        program.signalGroup(name);
        if (program.life() != ProcessRef.Life.GONE) {
            List<ProcessRef> descendants = ProcessHandle.of(program.pid()).stream()
                    .flatMap(ProcessId::listDescendants)
                    .flatMap(descendant -> ProcessRef.of(descendant.pid()).stream())
                    .toList();
            for (ProcessRef descendant : descendants) {
                descendant.signalGroup(name);
            }
        }
    }

    private Map<String, NodeRun> recordRequestedState(Collection<String> nodes, State state) throws IOException {
        Map<String, NodeRun> runs = new LinkedHashMap<>();
        for (String node : nodes) {
            Optional<NodeRun> run = findUnfinishedRun(node);
            if (run.isPresent()) {
                runs.put(node, run.get());
                dir.write(node, run.get().with(state, System.currentTimeMillis()));
            }
        }
        return runs;
    }

    /** An action that may throw an {@link IOException}. */
    public interface IoAction {
        void run() throws IOException;
    }

    /** Runs an action where no checked exception is allowed. */
    public static void unchecked(IoAction action) {
        try {
            action.run();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Optional<NodeRun> findUnfinishedRun(String node) {
        return dir.run(node).filter(run -> !run.process().id().hasExited());
    }

    private static List<NodeRun> awaitExit(Collection<NodeRun> runs, long waitMs) {
        return Poll.until(waitMs, POLL_INTERVAL_MS, () -> findSurvivors(runs), List::isEmpty);
    }

    private static List<NodeRun> findSurvivors(Collection<NodeRun> runs) {
        return runs.stream().filter(run -> !run.process().id().hasExited()).toList();
    }
}
