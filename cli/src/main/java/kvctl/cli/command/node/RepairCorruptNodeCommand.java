package kvctl.cli.command.node;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.command.launch.ClusterLock;
import kvctl.cli.command.launch.LocalNodeProcesses;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CliText;
import kvctl.cluster.local.ClusterDir;
import kvctl.node.topology.Topology;
import kvctl.platform.PlatformFiles;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code kvctl cluster repair}, which moves a node's corrupt data aside and restarts the node so that it
 * copies the data again from the other replicas.
 */
@Command(
        name = "repair",
        header = "Rebuild the data of a node on this machine from the other nodes.",
        description = {
            "%nUse it for a node with corrupt data: a node stops when it reads a corrupt row, and"
                    + " 'cluster verify' finds other",
            "corruption. The old data is moved aside, not deleted. The command is refused unless the"
                    + " other nodes have all data."
        },
        footer = {"  Repair the data of n2:", "    kvctl cluster repair n2"})
public final class RepairCorruptNodeCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(paramLabel = "NODE", description = "The name of the node.")
    private String name;

    @Option(
            names = "--wait",
            paramLabel = "TIME",
            defaultValue = "5m",
            description = "How long to wait until the node has copied everything (default 5m).")
    private String wait;

    public RepairCorruptNodeCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        long startNs = System.nanoTime();
        ClusterDir dir = shell.selection().localCluster();
        Topology topology = LocalNodeProcesses.readTopology(dir);
        Topology.Node node = topology.present(name);
        if (node == null) {
            List<String> names =
                    topology.present().stream().map(Topology.Node::name).toList();
            throw UserException.usage(CliText.unknownNodeMessage(name, names), CliText.formatNodeList(names));
        }
        if (topology.isInMemory()) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    name + " keeps its data in memory.",
                    "kvctl restart " + name + " copies it again from the others");
        }
        Path data = dir.dataDir(name).resolve("env");
        Path quarantineDir = nextQuarantineDir(data);
        ClusterLock.withLock(shell, dir, () -> {
            try (RollingRestart restart = new RollingRestart(shell, new LocalNodeProcesses(shell, dir, topology))) {
                restart.restartForRepair(
                        node, () -> PlatformFiles.rename(data, quarantineDir), Durations.parseMs(wait));
            }
            return null;
        });
        try (RowWriter rows = shell.output()
                .openSingleRowWriter(
                        "cluster-repair",
                        Column.ofText("node"),
                        Column.ofText("set_aside"),
                        Column.ofDurationMs("took_ms", "TIME"))) {
            rows.writeRow(name, quarantineDir.toString(), (System.nanoTime() - startNs) / 1_000_000);
        }
        shell.output()
                .printInfo(name + " has copied everything from the others. The old data is in " + quarantineDir
                        + "; delete it when you no longer need it.");
        return 0;
    }

    private static Path nextQuarantineDir(Path data) {
        int number = 1;
        while (Files.exists(data.resolveSibling("env.damaged-" + number))) {
            number++;
        }
        return data.resolveSibling("env.damaged-" + number);
    }
}
