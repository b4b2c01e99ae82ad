package kvctl.cli.command.cluster;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import kvctl.cli.core.shell.DryRun;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.KvctlHome;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Implements {@code kvctl cluster use}, which selects the cluster that commands use when none is named. */
@Command(
        header = "Choose the cluster that commands use if you name none.",
        description = "%nThe choice applies until you choose or start another cluster. -c NAME and"
                + " KVCTL_CLUSTER override it.",
        footer = {
            "  Use the cluster lab from now on:",
            "    kvctl cluster use lab",
            "  Show all clusters:",
            "    kvctl cluster list"
        })
public final class ClusterUseCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(paramLabel = "NAME", description = "A cluster on this machine; it need not be running.")
    private String name;

    public ClusterUseCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        Path home = KvctlHome.locate(shell.console().env());
        DryRun dryRun = shell.session().dryRun();
        boolean mayBeMissing = dryRun != null && dryRun.mayHaveCreatedCluster();
        ClusterDir dir = mayBeMissing ? ClusterDir.of(home, name) : ClusterDir.known(home, name);
        shell.session().stopIfDryRun();
        CurrentCluster.selectStarted(shell, dir);
        String scriptCluster = shell.session().baseSettings().cluster();
        if (scriptCluster == null) {
            // A co-location with a node of the previous cluster must end.
            shell.selection().disconnect();
        }
        Text note = Text.of("Commands without -c now go to '" + name + "'.");
        shell.output()
                .printInfo(
                        dir.running()
                                ? note
                                : note.append(
                                        " It is not running; ", Suggestion.of("cluster up", name), " starts it."));
        String envCluster = shell.console().env().getOrDefault("KVCTL_CLUSTER", "");
        if (!shell.session().isRepl() && !envCluster.isEmpty() && !envCluster.equals(name)) {
            shell.output()
                    .printInfo("In this shell they still go to '" + envCluster + "', because KVCTL_CLUSTER is set.");
        } else if (scriptCluster != null && !scriptCluster.equals(name)) {
            shell.output()
                    .printInfo("In this script they still go to '" + scriptCluster
                            + "', which the script named or started; -c " + name
                            + " sends a command to the chosen cluster.");
        }
        return 0;
    }
}
