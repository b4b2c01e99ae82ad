package kvctl.cluster.process;

import java.io.UncheckedIOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;

/**
 * Detects state changes of a local cluster's node processes, whatever causes them. A background thread polls the nodes'
 * small run files four times per second.
 */
public final class NodeWatcher {
    private static final long POLL_INTERVAL_MS = 250;

    /** Receives node state changes. It is called on the watcher's thread. */
    public interface Listener {
        /**
         * Reports that the state of a node has changed.
         *
         * @param pid the id of the node's current process, or of the process that exited
         */
        void onStateChange(String node, State from, State to, long pid);
    }

    private final ClusterDir dir;
    private final Listener listener;
    private final Map<String, State> lastStates = new LinkedHashMap<>();
    private final Thread thread;
    private volatile boolean closed;

    /**
     * Starts watching the given nodes.
     *
     * @param nodes nodes that are assumed to be running; any that is not is reported immediately
     */
    public NodeWatcher(ClusterDir dir, List<String> nodes, Listener listener) {
        this.dir = dir;
        this.listener = listener;
        nodes.forEach(node -> lastStates.put(node, State.RUNNING));
        thread = new Thread(this::run, "kvctl-watch");
        thread.setDaemon(true);
        thread.start();
    }

    private void run() {
        Poll.until(Time.FOREVER_MS, POLL_INTERVAL_MS, () -> {
            lastStates.replaceAll(this::pollNode);
            return closed;
        });
    }

    private State pollNode(String node, State before) {
        try {
            Optional<NodeRun> run = dir.run(node);
            State now = run.map(NodeRun::now).orElse(State.NEW);
            if (now != before && !closed) {
                listener.onStateChange(
                        node, before, now, run.map(r -> r.process().pid()).orElse(0L));
            }
            return now;
        } catch (UncheckedIOException e) {
            return before;
        }
    }

    public void close() {
        closed = true;
        thread.interrupt();
    }
}
