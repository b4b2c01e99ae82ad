package kvctl.cli.command.fault;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.core.options.NodeResolver;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Words;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The {@code heal} command, which removes all injected faults or only those with the given ids. */
@Command(
        name = "heal",
        header = "End faults: all of them, or only those named.",
        description = "%nFaults that were made in other terminals end, too. Nodes that were killed or "
                + "paused are not affected; use 'start' and 'resume' for them.",
        footer = {"  End all faults:", "    kvctl heal", "  End a single one:", "    kvctl heal f3"})
public final class HealCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(
            arity = "0..*",
            paramLabel = "ID",
            description = "The ids of the faults, as 'faults' shows them; all " + "faults if missing.")
    private List<String> ids = List.of();

    public HealCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        NodeResolver cluster = new NodeResolver(shell);
        FaultList before = FaultList.of(cluster);
        List<FaultList.Item> healed = new ArrayList<>(before.items());
        if (!ids.isEmpty()) {
            healed.removeIf(item -> !ids.contains(item.id()));
            for (String id : ids) {
                if (before.paused().isEmpty()
                        && healed.stream().noneMatch(item -> item.id().equals(id))
                        && !FaultIds.wasGiven(shell, id)) {
                    throw new UserException(ExitCode.CONFLICT, "There is no fault '" + id + "'.", "kvctl faults");
                }
            }
        }
        List<String> silent = cluster.faults().heal(ids.isEmpty() ? List.of("") : ids);
        try (Rows rows = shell.rows("healed", Column.text("id"), Column.text("fault"), Column.ms("age_ms", "AGE"))) {
            healed.forEach(item -> rows.row(item.id(), item.text(), item.ageMs()));
        }
        if (!silent.isEmpty()) {
            throw FaultList.incomplete(silent, "kvctl heal");
        }
        if (shell.console().outIsTty()) {
            shell.note(
                    healed.isEmpty()
                            ? "There were no active faults. Nodes that are down: 'start all' starts them."
                            : "Healed " + Words.count(healed.size(), "fault") + ".");
        }
        return 0;
    }
}
