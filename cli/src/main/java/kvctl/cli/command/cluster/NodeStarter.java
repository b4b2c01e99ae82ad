package kvctl.cli.command.cluster;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.List;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.InitialTopology;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.process.Boot;
import kvctl.cluster.process.NodeLauncher;
import kvctl.cluster.process.ProcessManager;
import kvctl.node.topology.Topology;
import kvctl.text.Durations;

/** Starts nodes of a cluster that was started before, on the data and ports that they have. */
public record NodeStarter(Shell shell, ClusterDir dir, Topology topology) {
    private static final long WAIT_MS = 30_000;

    /** Most time until nodes are there: what the user said of that, or half a minute, or as long as a request may take. */
    public static long waitMs(Shell shell, String wait) {
        return wait == null ? Math.max(WAIT_MS, shell.settings().requestMs()) : Durations.parseMs(wait);
    }

    /**
     * The launcher that watched over the nodes before watches over the new processes, if it still lives. A node that
     * answers is started: what keeps it from its leaders is told, and no error.
     */
    public void start(List<Topology.Node> nodes, long waitMs) throws IOException {
        Boot boot = begin(nodes, new BootProgress(shell));
        if (waitMs > 0 && boot.await(waitMs, shell::isCancelled)) {
            boot.obstacles().forEach(each -> shell.note("The nodes have started, but " + each + "."));
        }
    }

    /** As above, but a leader out of reach is an error, too: somebody waits for what the nodes copy from there. */
    public void join(List<Topology.Node> nodes, long waitMs) throws IOException {
        Boot boot = begin(nodes, new BootProgress(shell));
        if (waitMs > 0 && boot.await(waitMs, shell::isCancelled) && boot.lack() != null) {
            throw boot.lack();
        }
    }

    /** As above, and does not wait. */
    public Boot begin(List<Topology.Node> nodes, BootProgress progress) throws IOException {
        ProcessManager fleet = new ProcessManager(dir);
        if (fleet.alive(names(topology.present())).isEmpty()) {
            dir.makeToken(); // A cluster that was made before there were tokens gets one, but not half of it.
        }
        Launch launch = dir.launch().map(Launch::now).orElse(Launch.PLAIN);
        for (Topology.Node node : nodes) {
            UpPlan.checkFree(dir, topology, node, launch);
        }
        Topology now = forget(
                shell,
                dir,
                topology,
                "All nodes were down and had their data in memory, so the cluster starts again empty.");
        if (!now.equals(topology)) {
            StoredTopology.write(dir, now);
            dir.write(StoredTopology.endpoints(now, dir.endpoints().startedMs()));
        }
        dir.write(launch);
        Boot boot =
                new Boot(dir, now, new NodeLauncher(dir, launch, shell.console().env()), progress);
        boot.start(nodes.stream().map(node -> now.node(node.name())).toList());
        return boot;
    }

    /**
     * Empties a cluster whose data was in memory, if all its nodes are down. A controller that begins anew would not know
     * the nodes that came since, and would wait for those that went; so all that there are begin the cluster.
     *
     * @param text for the user, if there was any data
     * @return the topology that it has from now on, to be written down; the same if nothing is forgotten
     */
    static Topology forget(Shell shell, ClusterDir dir, Topology topology, String text) throws IOException {
        ProcessManager fleet = new ProcessManager(dir);
        if (!topology.isInMemory() || !fleet.alive(names(topology.present())).isEmpty()) {
            return topology;
        }
        Topology anew = InitialTopology.of(topology);
        if (!anew.equals(topology) && Files.notExists(dir.appliedFile())) {
            // The file that it was made from goes on being its file.
            ClusterDir.writeAtomically(dir.appliedFile(), topology.toYaml().getBytes(StandardCharsets.UTF_8));
        }
        if (fleet.forget(topology)) {
            shell.note(text);
        }
        return anew;
    }

    /** What is done while nodes are down. */
    public interface Between {
        void run() throws IOException;
    }

    /** Stops in order those that run, and starts all, at the same time. */
    public void restart(List<Topology.Node> nodes, Between between, long waitMs) throws IOException {
        stop(new ProcessManager(dir).alive(names(nodes)));
        if (nodes.size() == topology.present().size()) {
            new ProcessManager(dir)
                    .endStage(); // The program may be another one now, which knows nothing of what the last one said.
        }
        between.run();
        start(nodes, waitMs);
    }

    public void stop(List<String> names) throws IOException {
        List<String> killed = new ProcessManager(dir).stop(names, DownCommand.STOP_MS);
        if (!killed.isEmpty()) {
            shell.console().note(String.join(", ", killed) + " did not stop in time and had to be killed.");
        }
    }

    private static List<String> names(List<Topology.Node> nodes) {
        return nodes.stream().map(Topology.Node::name).toList();
    }
}
