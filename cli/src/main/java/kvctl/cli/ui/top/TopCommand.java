package kvctl.cli.ui.top;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.core.monitor.LiveCluster;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Target;
import kvctl.cli.core.syntax.Words;
import kvctl.protocol.ShardMap;
import kvctl.text.UserException;
import org.jline.terminal.Size;
import picocli.CommandLine.Command;

/**
 * The {@code top} command, which shows a live full-screen view of the cluster and lets the user inject and remove
 * faults with single keys.
 */
@Command(
        name = "top",
        header = "Watch the cluster live on the terminal, with keys to break it.",
        description =
                "%nUp and Down choose a node. Then p pauses or resumes it, k kills it, s starts it, and c cuts it off from all "
                        + "others. h heals all faults. For each key, the screen shows the command that does the same. q, Esc and "
                        + "Ctrl-C quit.",
        footer = {"  Watch your cluster:", "    kvctl top", "  Watch the cluster called demo:", "    kvctl -c demo top"
        })
public final class TopCommand implements Callable<Integer> {
    private static final long REDRAW_MS = 200;

    /**
     * The cluster is shown as unresponsive if no snapshot has arrived for this long. Normally ten snapshots arrive in
     * this time.
     */
    private static final long LOST_MS = 1_000;

    private final Shell shell;
    private final Runner commands;

    /** The latest cluster snapshot and the time at which it was received. */
    private volatile Heard heard;

    /**
     * The id of the selected node. It is reset to 0 when that node is removed, so that a key press does not affect the
     * node that takes its place on the screen.
     */
    private int chosen;

    private boolean isInterrupted;
    private int firstGroup;

    private record Heard(ClusterSnapshot moment, long atNs) {}

    /**
     * Creates the {@code top} command.
     *
     * @param commands runs the commands that are triggered by key presses
     */
    public TopCommand(Shell shell, Runner commands) {
        this.shell = shell;
        this.commands = commands;
    }

    @Override
    public Integer call() throws IOException {
        Console console = shell.console();
        Format format = shell.settings().format();
        if (format != Format.AUTO && format != Format.TABLE) {
            throw UserException.usage(
                    "'top' draws on the terminal and has no " + format.word() + " output.", instead());
        }
        if (!console.inIsTty() || !console.outIsTty()) {
            throw needsTerminal();
        }
        shell.connection().freshMap(); // Fails with a descriptive error if no node responds.
        Target target = shell.connection().target();
        Settings settings = shell.settings().withCluster(target.name()).withFormat(Format.AUTO);
        heard = null;
        try (LiveCluster cluster = new LiveCluster(() -> Target.find(console.env(), settings));
                Keystrokes keys = new Keystrokes(shell, commands, settings, kvctl(console.env(), target))) {
            cluster.watch(moment -> heard = new Heard(moment, System.nanoTime()));
            while (heard == null) {
                shell.pause(REDRAW_MS / 10);
            }
            chosen = heard.moment().map().nodes().get(0).nodeId();
            isInterrupted = false;
            try (FullScreen screen = FullScreen.open(console)) {
                if (screen == null) {
                    throw needsTerminal();
                }
                show(screen, keys);
            }
        }
        if (isInterrupted) {
            // Ctrl-C also cancels an enclosing script or \watch, but only after the submitted commands have finished.
            shell.cancel();
        }
        return 0;
    }

    private static UserException needsTerminal() {
        return UserException.usage("'top' needs a terminal that can be drawn on.", instead());
    }

    private static String instead() {
        return "kvctl status; kvctl timeline --follow";
    }

    /**
     * Returns the start of a command that addresses the same cluster from another shell: {@code "kvctl"} for the
     * default cluster, and otherwise {@code "kvctl -c NAME"}.
     */
    private static String kvctl(Map<String, String> env, Target target) {
        try {
            if (Target.find(env, Settings.of(env)).name().equals(target.name())) {
                return "kvctl";
            }
        } catch (UserException e) {
            // There is no default cluster, so the command has to name the cluster.
        }
        return "kvctl -c " + Words.quoted(target.name());
    }

    private void show(FullScreen screen, Keystrokes keys) throws IOException {
        WriteRates pace = new WriteRates();
        while (!shell.isCancelled()) {
            Heard last = heard;
            ClusterSnapshot now = last.moment();
            pace.note(now);
            List<ShardMap.Node> nodes = now.map().nodes();
            if (at(nodes) < 0) {
                chosen = 0;
            }
            boolean isLost = (System.nanoTime() - last.atNs()) / 1_000_000 > LOST_MS;
            Size size = screen.size();
            TopDrawing.Look look = new TopDrawing.Look(chosen, firstGroup, keys.deeds(), isLost);
            screen.draw(size, TopDrawing.draw(shell.console(), now, pace, look, size.getColumns(), size.getRows()));
            if (!press(screen.key(REDRAW_MS), keys, now)) {
                return;
            }
        }
    }

    /** Pauses, resumes, kills, starts or isolates the selected node, depending on the key. */
    private void change(String key, Keystrokes keys, ClusterSnapshot now) {
        if (chosen == 0) {
            return;
        }
        String node = now.map().nodeName(chosen);
        switch (key) {
            case "p" -> keys.run(now.node(chosen).state().equals("paused") ? "resume" : "pause", node);
            case "k" -> keys.run("kill", node);
            // There is no need to wait, because the screen shows when the node is up again.
            case "s" -> keys.run("start", node, "--wait", "0");
            default -> keys.run("isolate", node);
        }
    }

    /** Returns the index of the selected node in the list, or -1 if it is not in the list. */
    private int at(List<ShardMap.Node> nodes) {
        return nodes.stream().map(ShardMap.Node::nodeId).toList().indexOf(chosen);
    }

    private void choose(List<ShardMap.Node> nodes, int by) {
        int next = Math.max(0, Math.min(at(nodes) + by, nodes.size() - 1));
        chosen = nodes.get(next).nodeId();
    }

    /** Handles a key press. Returns false if {@code top} should exit. */
    private boolean press(String key, Keystrokes keys, ClusterSnapshot now) {
        switch (key) {
            case "up" -> choose(now.map().nodes(), -1);
            case "down" -> choose(now.map().nodes(), 1);
            case "left" -> firstGroup = Math.max(0, firstGroup - 1);
            case "right" ->
                firstGroup = Math.min(firstGroup + 1, now.map().groups().size() - 1);
            case "p", "k", "s", "c" -> change(key, keys, now);
            case "h" -> keys.run("heal");
            case "ctrl-c", "q", "esc", "end" -> {
                isInterrupted = key.equals("ctrl-c");
                return false;
            }
            default -> {}
        }
        return true;
    }
}
