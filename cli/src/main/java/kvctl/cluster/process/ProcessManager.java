package kvctl.cluster.process;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.view.Poll;
import kvctl.node.topology.Topology;

/**
 * Inspects and signals the node processes of a local cluster, regardless of which command started them. Each action is
 * recorded in the node's run file before the signal is sent, so that an observer can distinguish a requested exit from
 * a crash.
 */
public final class ProcessManager {
    private static final long STEP_MS = 10;

    /**
     * How long to wait for a signal to take effect. Even a killed process does not exit until its pending disk I/O
     * completes.
     */
    private static final long KILL_WAIT_MS = 30_000;

    private final ClusterDir dir;

    public ProcessManager(ClusterDir dir) {
        this.dir = dir;
    }

    public State state(String node) {
        return dir.state(node);
    }

    /** Returns the pid of the node's process, or 0 if the node has no live process. */
    public long pid(String node) {
        return dir.run(node)
                .filter(run -> run.now().alive())
                .map(run -> run.process().pid())
                .orElse(0L);
    }

    public List<String> alive(List<String> nodes) {
        return nodes.stream().filter(node -> state(node).alive()).toList();
    }

    /** Kills the nodes (SIGKILL) and waits until their processes have exited. */
    public void kill(List<String> nodes) throws IOException {
        List<NodeRun> runs = record(nodes, State.KILLED);
        for (NodeRun run : runs) {
            signalProgram(run, "KILL");
            run.process().kill();
        }
        List<NodeRun> left = awaitGone(runs, KILL_WAIT_MS);
        if (!left.isEmpty()) {
            throw new IOException("process " + left.get(0).process().pid() + " did not end although it was killed");
        }
    }

    /**
     * Stops the nodes gracefully (SIGTERM) and kills those that have not exited within {@code waitMs}.
     *
     * @return the names of the nodes that had to be killed
     */
    public List<String> stop(List<String> nodes, long waitMs) throws IOException {
        List<NodeRun> runs = record(nodes, State.STOPPED);
        for (NodeRun run : runs) {
            if (!signalProgram(run, "TERM")) {
                run.process().terminate();
            }
            if (run.process().life() == ProcessRef.Life.PAUSED && !signalProgram(run, "CONT")) {
                run.process().resume();
            }
        }
        awaitGone(runs, waitMs);
        List<String> stubborn = alive(nodes);
        kill(stubborn);
        return stubborn;
    }

    /**
     * Signals the whole process group if the node runs an external program, which may be a script that starts other
     * processes.
     *
     * @return false if the node does not run an external program, in which case no signal is sent
     */
    private boolean signalProgram(NodeRun run, String name) throws IOException {
        if (ProgramHostDir.isIn(dir)) {
            run.process().signalGroup(name);
        }
        return ProgramHostDir.isIn(dir);
    }

    /**
     * Stops the program host, and with it any external programs that are still running. The next node start launches a
     * new host.
     */
    public void endStage() throws IOException {
        Optional<ProcessRef> stage = ProgramHostDir.of(dir).process();
        if (stage.isPresent()) {
            end(stage.get(), KILL_WAIT_MS);
        }
    }

    /**
     * Returns the processes that use the node's data directory but are not the process recorded in its run file.
     *
     * @param running all node processes on this machine
     */
    public List<ProcessRef> unrecorded(String node, List<OrphanProcess> running) {
        return running.stream()
                .filter(found -> found.dataDir().equals(dir.dataDir(node)) && found.pid() != pid(node))
                .flatMap(found -> ProcessRef.of(found.pid()).stream())
                .toList();
    }

    /** Stops a process that has no run file with SIGTERM, and kills it if it has not exited within {@code waitMs}. */
    public static void end(ProcessRef process, long waitMs) throws IOException {
        NodeRun run = new NodeRun(process, State.STOPPED, 0);
        process.terminate();
        if (process.life() == ProcessRef.Life.PAUSED) {
            process.resume();
        }
        if (!awaitGone(List.of(run), waitMs).isEmpty()) {
            process.kill();
            awaitGone(List.of(run), KILL_WAIT_MS);
        }
    }

    /**
     * Clears the node directories of an in-memory cluster if none of its nodes is running. The directories then hold
     * only the Raft hard state for data that no longer exists on any node, and nodes that started with that state would
     * never vote again (HAZARDS D4).
     *
     * @return false if nothing was deleted
     */
    public boolean forget(Topology topology) throws IOException {
        List<String> nodes =
                topology.present().stream().map(Topology.Node::name).toList();
        if (!topology.isInMemory() || !alive(nodes).isEmpty()) {
            return false;
        }
        boolean found = false;
        for (String node : nodes) {
            found |= dir.forgetData(node);
        }
        return found;
    }

    public void pause(String node) throws IOException {
        signal(node, State.PAUSED, ProcessRef.Life.PAUSED);
    }

    public void resume(String node) throws IOException {
        signal(node, State.RUNNING, ProcessRef.Life.RUNNING);
    }

    private void signal(String node, State wanted, ProcessRef.Life life) throws IOException {
        for (NodeRun run : record(List.of(node), wanted)) {
            if (ProgramHostDir.isIn(dir)) {
                run.process().signalGroup(wanted == State.PAUSED ? "STOP" : "CONT");
            } else if (wanted == State.PAUSED) {
                run.process().pause();
            } else {
                run.process().resume();
            }
            List<ProcessRef.Life> ends = List.of(life, ProcessRef.Life.GONE); // Signals take effect asynchronously.
            Poll.until(KILL_WAIT_MS, STEP_MS, run.process()::life, ends::contains);
        }
    }

    private List<NodeRun> record(List<String> nodes, State state) throws IOException {
        List<NodeRun> runs = new ArrayList<>();
        for (String node : nodes) {
            Optional<NodeRun> run = dir.run(node);
            if (run.isPresent() && run.get().now().alive()) {
                runs.add(run.get());
                dir.write(node, run.get().with(state, System.currentTimeMillis()));
            }
        }
        return runs;
    }

    private static List<NodeRun> awaitGone(List<NodeRun> runs, long waitMs) {
        return Poll.until(
                waitMs,
                STEP_MS,
                () -> runs.stream()
                        .filter(run -> run.process().life() != ProcessRef.Life.GONE)
                        .toList(),
                List::isEmpty);
    }
}
