package kvctl.cli.command.fault;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.core.options.LiveClusterInfo;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CliText;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The {@code heal} command, which removes all injected faults or only those with the given ids. */
@Command(
        name = "heal",
        header = "Remove faults: all of them, or only those named.",
        description = "%nFaults injected from other terminals are removed, too. Nodes that were killed or paused are"
                + " not affected; to undo everything that was broken, use 'mend'.",
        footer = {"  Remove all faults:", "    kvctl heal", "  Remove a single one:", "    kvctl heal f3"})
public final class HealFaultsCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(
            arity = "0..*",
            paramLabel = "ID",
            description = "The ids of the faults, as 'faults' shows them (default: all faults).")
    private List<String> ids = List.of();

    public HealFaultsCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        LiveClusterInfo resolver = new LiveClusterInfo(shell);
        ActiveFaults before = ActiveFaults.fetch(resolver);
        List<ActiveFaults.Entry> healed = new ArrayList<>(before.entries());
        boolean healAll = ids.isEmpty() || ids.equals(List.of("all"));
        if (!healAll) {
            healed.removeIf(entry -> !ids.contains(entry.id()));
            for (String id : ids) {
                if (before.paused().isEmpty()
                        && healed.stream().noneMatch(entry -> entry.id().equals(id))
                        && !FaultIdAllocator.wasAllocated(shell, id)) {
                    throw new UserException(ExitCode.CONFLICT, "There is no fault '" + id + "'.", "kvctl faults");
                }
            }
        }
        List<String> unresponsive = resolver.faultController().heal(healAll ? List.of("") : ids);
        try (RowWriter rows = shell.openRowWriter(
                "healed", Column.ofText("id"), Column.ofText("fault"), Column.ofDurationMs("age_ms", "AGE"))) {
            healed.forEach(entry -> rows.writeRow(entry.id(), entry.command(), entry.ageMs()));
        }
        if (!unresponsive.isEmpty()) {
            throw ActiveFaults.nodesTimedOutError(unresponsive, "kvctl heal");
        }
        if (shell.console().isStdoutTty()) {
            shell.printInfo(
                    healed.isEmpty()
                            ? "There were no active faults. If nodes are down, 'mend' starts them."
                            : "Healed " + CliText.formatCount(healed.size(), "fault") + ".");
        }
        return 0;
    }
}
