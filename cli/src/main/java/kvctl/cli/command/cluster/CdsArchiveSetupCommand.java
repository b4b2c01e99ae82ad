package kvctl.cli.command.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.process.CdsArchive;
import kvctl.cluster.process.NodeJar;
import kvctl.ops.output.Column;
import kvctl.ops.output.RowWriter;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;

/** Implements {@code kvctl setup}, which builds the class data sharing (CDS) archives that speed up JVM startup. */
@Command(
        header = "Prepare kvctl for this version of Java, so that nodes and commands start faster.",
        description = {
            "%nWrites class data sharing archives to $XDG_CACHE_HOME/kvctl or ~/.cache/kvctl (about 80"
                    + " MB). install.sh runs",
            "this; after a Java or kvctl update, it runs in the background when a cluster is next"
                    + " stopped. Deleting them is",
            "harmless."
        },
        footer = {"  Prepare it now:", "    kvctl setup"})
public final class CdsArchiveSetupCommand implements Callable<Integer> {
    private final Shell shell;

    public CdsArchiveSetupCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        shell.output().rejectRawFormat("setup");
        shell.session().stopIfDryRun();
        CdsArchive archive = new CdsArchive(shell.console().env(), NodeJar.current());
        try {
            shell.cancellation().callInterruptibly(() -> {
                archive.build();
                return archive;
            });
        } catch (IOException e) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "The archives could not be created: " + e.getMessage() + ".",
                    "kvctl works without them, but starts more slowly",
                    e);
        }
        try (RowWriter rows =
                shell.output().openRowWriter("setup", Column.ofText("file"), Column.ofByteSize("size_bytes", "SIZE"))) {
            for (Path file : List.of(
                    archive.nodeArchivePath(), archive.cliArchivePath(), archive.singleKeyCommandArchivePath())) {
                rows.writeRow(file.toString(), Files.size(file));
            }
        }
        return 0;
    }
}
