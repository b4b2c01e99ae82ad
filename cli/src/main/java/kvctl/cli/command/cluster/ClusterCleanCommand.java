package kvctl.cli.command.cluster;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import kvctl.cli.core.shell.ConfirmPrompt;
import kvctl.cli.core.shell.Shell;
import kvctl.ops.launch.Leftovers;
import kvctl.ops.output.Column;
import kvctl.ops.output.RowWriter;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Implements {@code kvctl cluster clean}, which removes orphaned node processes and stale files that failed commands
 * left behind.
 */
@Command(
        header = "Remove what failed commands left behind, such as orphaned processes and records of dead ones.",
        description = "%nThe data of existing clusters is never touched; use 'cluster down --purge' for that.",
        footer = {
            "  Show what would be removed:",
            "    kvctl cluster clean --dry-run",
            "  Remove it without confirmation:",
            "    kvctl cluster clean --yes"
        })
public final class ClusterCleanCommand implements Callable<Integer> {
    private final Shell shell;

    @Option(names = "--dry-run", description = "Only show what would be removed.")
    private boolean dryRun;

    @Option(
            names = {"-y", "--yes"},
            description = "Don't ask before stopping processes and deleting data that belongs to no cluster.")
    private boolean yes;

    public ClusterCleanCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        shell.session().stopIfDryRun();
        try (Leftovers leftovers = new Leftovers(shell)) {
            remove(leftovers.find());
            return 0;
        }
    }

    private void remove(List<Leftovers.Leftover> leftovers) throws IOException {
        boolean mustConfirm = !dryRun && !yes && leftovers.stream().anyMatch(Leftovers.Leftover::needsConfirmation);
        if (mustConfirm && !ConfirmPrompt.confirm(shell, confirmationPrompt(leftovers))) {
            throw new UserException(
                    ExitCode.UNSAFE,
                    "Not confirmed: nothing was removed.",
                    Text.of(
                            Suggestion.of("cluster clean --dry-run"),
                            " lists the leftovers; --yes removes them without asking"));
        }
        try (RowWriter rows = shell.output()
                .openRowWriter(
                        "cluster-clean", Column.ofText("what"), Column.ofText("where"), Column.ofBoolean("cleaned"))) {
            for (Leftovers.Leftover leftover : leftovers) {
                if (!dryRun) {
                    leftover.cleanup().run();
                }
                rows.writeRow(leftover.description(), leftover.location().toString(), !dryRun);
            }
        }
        if (leftovers.isEmpty()) {
            shell.output().printInfo("There is nothing to clean.");
        }
    }

    private static String confirmationPrompt(List<Leftovers.Leftover> leftovers) {
        return "Remove these leftovers: "
                + leftovers.stream()
                        .filter(Leftovers.Leftover::needsConfirmation)
                        .map(leftover -> leftover.description() + " (" + leftover.location() + ")")
                        .collect(Collectors.joining(", "))
                + "?";
    }
}
