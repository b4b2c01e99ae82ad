package kvctl.cli.command.node;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import kvctl.cli.core.shell.FaultReporter;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.process.NodeProcesses;
import kvctl.ops.launch.LocalNodeProcesses;
import kvctl.ops.node.ChangeProcesses;
import kvctl.ops.node.ProcessAction;
import kvctl.ops.node.ProcessReport;
import kvctl.ops.syntax.CommandInfo;
import kvctl.ops.topology.UnappliedChanges;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * Implements the {@code kill}, {@code stop}, {@code start}, {@code restart}, {@code pause} and {@code resume} commands,
 * each of which applies one {@link ProcessAction} to selected nodes of a local cluster.
 */
@Command
public final class NodeProcessCommand implements Callable<Integer> {

    private final Shell shell;
    private final ProcessAction action;

    /**
     * The options that choose between a rolling and a simultaneous restart. Only the {@code restart} command uses them.
     */
    private final RestartOptions restartOptions = new RestartOptions();

    @Parameters(
            paramLabel = "NODE",
            arity = "1..*",
            description = "Nodes by name, zone:NAME, all, or random; "
                    + "leader, if one node leads all groups that store keys; "
                    + "leader:GROUP or follower:GROUP, where GROUP is a group's name or "
                    + "a shard's number; leader-of:KEY or follower-of:KEY.")
    private List<String> selectors;

    @Option(
            names = "--wait",
            paramLabel = "TIME",
            description = "How long to wait until a started node has joined its groups (default 30s); 0 does not wait.")
    private String wait;

    public NodeProcessCommand(Shell shell, CommandInfo row) {
        this.shell = shell;
        this.action = ProcessAction.valueOf(row.fullName().toUpperCase(Locale.ROOT));
    }

    @Spec
    void configureOptionsAndHelp(CommandSpec spec) {
        if (action == ProcessAction.RESTART) {
            spec.addMixin("manner", CommandSpec.forAnnotatedObject(restartOptions));
        }
        spec.usageMessage().header(helpSummary()).footer(helpExamples().toArray(String[]::new));
        if (action == ProcessAction.START) {
            spec.usageMessage()
                    .description(
                            "%nFaults and paused nodes are not affected; to undo everything that was broken, use 'mend'.");
        }
    }

    @Override
    public Integer call() {
        long waitMs = LocalNodeProcesses.startTimeoutMs(shell, wait);
        return run(
                shell, new ChangeProcesses.Request(action, selectors, waitMs, restartOptions.shouldRestartAllAtOnce()));
    }

    static int run(Shell shell, ChangeProcesses.Request request) {
        NodeProcesses processes = shell.processes();
        boolean isRestart = request.action() == ProcessAction.RESTART;
        boolean startsNodes = isRestart || request.action() == ProcessAction.START;
        if (startsNodes && processes instanceof LocalNodeProcesses local) {
            UnappliedChanges.requireProtection(local.dir());
        }
        ChangeProcesses.Result result = new ChangeProcesses(shell, processes).run(request);
        new ProcessReport(shell, shell.output()).print(result);
        if (result.isRepair() && request.waitMs() > 0 && shell.output().isTableOutput()) {
            new FaultReporter(shell).printRemainingProblems();
        }
        if (startsNodes && !result.nodes().isEmpty() && processes instanceof LocalNodeProcesses local) {
            UnappliedChanges.warnIfAny(
                    shell.output(),
                    local.dir(),
                    isRestart && request.selectors().contains("all"));
        }
        return 0;
    }

    private String helpSummary() {
        return switch (action) {
            case KILL -> "Kill nodes at once (SIGKILL), as in a process crash.";
            case STOP -> "Stop nodes cleanly; after 10 seconds they are killed.";
            case START -> "Start nodes that are not running, keeping their data.";
            case RESTART -> "Restart nodes cleanly, one after the other.";
            case PAUSE -> "Pause nodes (SIGSTOP): they stay connected but do not respond.";
            case RESUME -> "Resume paused nodes (SIGCONT).";
        };
    }

    private List<String> helpExamples() {
        String verb = helpSummary().split(" ", 2)[0];
        List<String> lines =
                new ArrayList<>(List.of("  " + verb + " one node:", "    kvctl " + action.commandName() + " n2"));
        if (action.isDisruptive()) {
            lines.addAll(List.of(
                    "  " + verb + " the leader of a group:",
                    "    kvctl " + action.commandName() + " leader:g1",
                    "  " + verb + " the leader of the group that stores a key:",
                    "    kvctl " + action.commandName() + " leader-of:city"));
        }
        lines.addAll(List.of("  " + verb + " all nodes:", "    kvctl " + action.commandName() + " all"));
        return lines;
    }
}
