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
 * The processes of one cluster, as anyone on this machine can see and signal them, whoever started them. What was done
 * is recorded before it is done: a watcher knows a wanted end from an accident.
 */
public final class ProcessManager {
    private static final long STEP_MS = 10;

    /** The system ends a process only when the disk has answered it. */
    private static final long KILL_WAIT_MS = 30_000;

    private final ClusterDir dir;

    public ProcessManager(ClusterDir dir) {
        this.dir = dir;
    }

    public State state(String node) {
        return dir.state(node);
    }

    /** The pid of the node's process; 0 if none exists. */
    public long pid(String node) {
        return dir.run(node)
                .filter(run -> run.now().alive())
                .map(run -> run.process().pid())
                .orElse(0L);
    }

    public List<String> alive(List<String> nodes) {
        return nodes.stream().filter(node -> state(node).alive()).toList();
    }

    /** Ends the nodes at once (SIGKILL) and waits until they are gone. */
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
     * Asks the nodes to stop (SIGTERM), waits, and kills those that are not gone in time.
     *
     * @return the names of those that had to be killed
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

    /** A program may be a script that starts others. @return false if the node is none, and nothing was sent */
    private boolean signalProgram(NodeRun run, String name) throws IOException {
        if (ProgramHostDir.isIn(dir)) {
            run.process().signalGroup(name);
        }
        return ProgramHostDir.isIn(dir);
    }

    /** Ends the process that runs a cluster's programs, and with it those that still run. The next start of a node begins a new one. */
    public void endStage() throws IOException {
        Optional<ProcessRef> stage = ProgramHostDir.of(dir).process();
        if (stage.isPresent()) {
            end(stage.get(), KILL_WAIT_MS);
        }
    }

    /**
     * Processes that run on the node's data, and are not the one that was written down.
     *
     * @param running all node processes of this machine
     */
    public List<ProcessRef> unrecorded(String node, List<OrphanProcess> running) {
        return running.stream()
                .filter(found -> found.dataDir().equals(dir.dataDir(node)) && found.pid() != pid(node))
                .flatMap(found -> ProcessRef.of(found.pid()).stream())
                .toList();
    }

    /** Asks a process that nobody recorded to end, waits, and kills it if it is not gone in time. */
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
     * Empties the directories of a cluster whose data was in memory, if none of its nodes runs. What is left there are
     * the promises of data that nobody has any more; nodes that remember them would never vote again (HAZARDS D4).
     *
     * @return false if there was nothing to empty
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
            List<ProcessRef.Life> ends = List.of(life, ProcessRef.Life.GONE); // A signal takes its time to be felt.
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
