package kvctl.cli.command.cluster;

import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.Home;
import kvctl.cluster.local.Launch;
import kvctl.cluster.process.ProcessManager;
import kvctl.text.FileError;
import picocli.CommandLine.Command;

/** Implements {@code kvctl cluster list}, which lists the user's local clusters and marks the current one. */
@Command(
        name = "list",
        header = "List your clusters on this machine.",
        description = "%nA '*' marks the current cluster, which commands use if you name none.",
        footer = {"  List the clusters:", "    kvctl cluster list", "  As JSON:", "    kvctl cluster list -o json"})
final class ListCommand implements Callable<Integer> {
    private final Shell shell;

    ListCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        Path home = Home.of(shell.console().env());
        ClusterDir current = CurrentCluster.of(shell).orElse(null);
        try (Rows rows = shell.rows(
                "cluster-list",
                Column.text("current").as(""),
                Column.text("cluster"),
                Column.number("nodes"),
                Column.number("running"),
                Column.text("mode"),
                Column.text("started"),
                Column.text("dir"))) {
            for (ClusterDir dir : ClusterDir.all(home)) {
                if (dir.exists()) {
                    show(dir, dir.equals(current), rows);
                }
            }
        }
        return 0;
    }

    private void show(ClusterDir dir, boolean current, Rows rows) {
        try {
            Endpoints endpoints = dir.endpoints();
            List<String> names =
                    endpoints.nodes().stream().map(Endpoints.Node::name).toList();
            int running = new ProcessManager(dir).alive(names).size();
            String mode = running == 0
                    ? "down"
                    : dir.launch().flatMap(Launch::launcher).isPresent() ? "foreground" : "detached";
            rows.row(
                    current ? "*" : "",
                    dir.name(),
                    names.size(),
                    running,
                    mode,
                    Instant.ofEpochMilli(endpoints.startedMs()).toString(),
                    dir.root().toString());
        } catch (UncheckedIOException e) {
            shell.console().note(FileError.describe(e.getCause()));
        }
    }
}
