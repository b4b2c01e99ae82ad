package kvctl.cli.command.node;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import kvctl.cli.command.cluster.ClusterLock;
import kvctl.cli.command.cluster.NodeStarter;
import kvctl.cli.core.options.NodeResolver;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.client.KvException;
import kvctl.cluster.RunningFaults;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.process.ProcessManager;
import kvctl.node.topology.Topology;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Implements {@code kvctl mend}, which returns a cluster to a healthy state by removing all injected faults, resuming
 * paused nodes and starting stopped ones.
 */
@Command(
        name = "mend",
        header = "Set everything right: end all faults, resume and start all nodes.",
        description =
                "%nReturns when the cluster is healthy. Keys, groups and shards stay as they are. Nodes of other machines "
                        + "can't be resumed or started from here; only their faults end.",
        footer = {"  After an experiment, or when somebody else has left the cluster broken:", "    kvctl mend"})
public final class MendCommand implements Callable<Integer> {
    private static final long STEP_MS = 50;

    private final Shell shell;

    @Option(
            names = "--wait",
            paramLabel = "TIME",
            description = "How long to wait until the cluster is healthy (default 30s); 0 does not wait.")
    private String wait;

    /** One row of the output: the affected node or fault id, the action taken and, for a fault, its description. */
    private record Mended(String what, String done, String fault) {}

    public MendCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        long waitMs = NodeStarter.waitMs(shell, wait);
        ClusterDir dir = shell.connection().target().dir();
        List<Mended> mended = new ArrayList<>();
        if (dir == null) {
            heal(mended);
        } else {
            ClusterLock.holding(shell, dir, () -> {
                mend(dir, mended, waitMs);
                return null;
            });
        }
        try (Rows rows = shell.rows("mend", Column.text("what"), Column.text("done"), Column.text("fault"))) {
            mended.forEach(each -> rows.row(each.what(), each.done(), each.fault()));
        }
        String missing = waitMs == 0 ? null : shell.poll(waitMs, STEP_MS, this::missing, Objects::isNull);
        if (missing != null) {
            throw new UserException(
                    ExitCode.EXPECTATION,
                    "The cluster is not healthy after " + Durations.format(waitMs) + ": " + missing,
                    "kvctl status");
        }
        if (waitMs > 0) {
            shell.note(mended.isEmpty() ? "Nothing was broken." : "The cluster is healthy.");
        }
        return 0;
    }

    /**
     * Resumes paused nodes, removes all faults and then starts the nodes that are down. The order matters: a paused
     * node cannot remove its faults, and a starting node needs working links to the others.
     */
    private void mend(ClusterDir dir, List<Mended> mended, long waitMs) throws IOException {
        Topology topology = ProcessCommand.topology(dir);
        ProcessManager fleet = new ProcessManager(dir);
        List<Topology.Node> down = new ArrayList<>();
        for (Topology.Node node : topology.present()) {
            if (fleet.state(node.name()) == State.PAUSED) {
                fleet.resume(node.name());
                mended.add(new Mended(node.name(), "resumed", null));
            } else if (!fleet.state(node.name()).alive()) {
                down.add(node);
                mended.add(new Mended(node.name(), "started", null));
            }
        }
        if (down.size() < topology.present().size()) {
            heal(mended);
        }
        if (!down.isEmpty()) {
            new NodeStarter(shell, dir, topology).start(down, waitMs);
        }
    }

    private void heal(List<Mended> mended) {
        RunningFaults faults = new NodeResolver(shell).faults();
        Map<String, String> texts = new LinkedHashMap<>();
        faults.inForce().forEach(fault -> texts.putIfAbsent(fault.id(), fault.description()));
        List<String> silent = faults.heal(List.of(""));
        if (!silent.isEmpty()) {
            throw new UserException(
                    ExitCode.UNREACHABLE,
                    String.join(", ", silent) + (silent.size() == 1 ? " does" : " do")
                            + " not respond and may still have faults.",
                    "kvctl restart " + String.join(" ", silent) + " --at-once");
        }
        texts.forEach((id, text) -> mended.add(new Mended(id, "healed", text)));
    }

    /** Returns a description of the first reason why the cluster is unhealthy, or null if it is healthy. */
    private String missing() {
        try {
            return shell.connection().view(null).unhealthy();
        } catch (KvException | UserException e) {
            return e.getMessage();
        }
    }
}
