package kvctl.cli.command.cluster;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.ConfirmPrompt;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.Checkpoint;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.Home;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.process.OrphanProcess;
import kvctl.cluster.process.ProcessManager;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Implements {@code kvctl cluster clean}, which removes orphaned node processes and stale files that failed commands
 * left behind.
 */
@Command(
        name = "clean",
        header = "Remove what failed commands left behind, such as unknown processes and records of dead ones.",
        description = "%nThe data of existing clusters is never touched; use 'cluster down --purge' for that.",
        footer = {
            "  Show what would be removed:",
            "    kvctl cluster clean --dry-run",
            "  Remove it without a question:",
            "    kvctl cluster clean --yes"
        })
final class CleanCommand implements Callable<Integer> {
    private final Shell shell;

    @Option(names = "--dry-run", description = "Only show what would be removed.")
    private boolean dryRun;

    @Option(
            names = {"-y", "--yes"},
            description = "Don't ask before ending processes and deleting data that belongs to no cluster.")
    private boolean yes;

    /** A leftover process or file, with the action that removes it and whether the user must confirm that action. */
    private record Find(String what, String where, Cleaning cleaning, boolean asks) {}

    /** An action that removes one leftover process or file. */
    private interface Cleaning {
        void run() throws IOException;
    }

    CleanCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        Path home = Home.of(shell.console().env());
        List<Find> finds = new ArrayList<>(processes(home));
        for (ClusterDir dir : ClusterDir.all(home)) {
            finds.addAll(files(dir));
            finds.addAll(unfinished(dir));
        }
        boolean ask = !dryRun && !yes && finds.stream().anyMatch(Find::asks);
        if (ask && !ConfirmPrompt.yes(shell.console(), question(finds))) {
            throw new UserException(
                    ExitCode.UNSAFE,
                    "Not confirmed: nothing was removed.",
                    "kvctl cluster clean --dry-run shows what " + "there is; --yes removes it without asking");
        }
        try (Rows rows =
                shell.rows("cluster-clean", Column.text("what"), Column.text("where"), Column.flag("cleaned"))) {
            for (Find find : finds) {
                if (!dryRun) {
                    find.cleaning().run();
                }
                rows.row(find.what(), find.where(), !dryRun);
            }
        }
        if (finds.isEmpty()) {
            shell.note("There is nothing to clean.");
        }
        return 0;
    }

    private static String question(List<Find> finds) {
        return "Remove these leftovers: "
                + finds.stream()
                        .filter(Find::asks)
                        .map(find -> find.what() + " (" + find.where() + ")")
                        .collect(Collectors.joining(", "))
                + "?";
    }

    /**
     * Finds orphaned node processes: those whose data directory is under {@code home} but whose pid is not in any run
     * file.
     */
    private static List<Find> processes(Path home) {
        Set<Long> known = new HashSet<>();
        for (ClusterDir dir : ClusterDir.all(home)) {
            if (dir.exists()) {
                ProcessManager fleet = new ProcessManager(dir);
                dir.endpoints().nodes().forEach(node -> known.add(fleet.pid(node.name())));
            }
        }
        return OrphanProcess.all().stream()
                .filter(found -> found.dataDir().startsWith(home) && !known.contains(found.pid()))
                .map(found ->
                        new Find("process " + found.pid(), found.dataDir().toString(), () -> end(found.pid()), true))
                .toList();
    }

    private static void end(long pid) throws IOException {
        ProcessRef process = ProcessRef.of(pid).orElse(null);
        if (process != null) {
            ProcessManager.end(process, DownCommand.STOP_MS);
        }
    }

    private static boolean hasData(ClusterDir dir) throws IOException {
        for (String folder : List.of("nodes", "checkpoints", "restoring")) {
            try (Stream<Path> paths = Files.walk(dir.root().resolve(folder))) {
                if (paths.anyMatch(Files::isRegularFile)) {
                    return true;
                }
            } catch (NoSuchFileException e) {
                continue;
            }
        }
        return false;
    }

    /**
     * Finds the files of an interrupted {@code checkpoint save}. A save that is still in progress holds the cluster
     * lock, so its files are not reported.
     */
    private List<Find> unfinished(ClusterDir dir) throws IOException {
        Path folder = Checkpoint.unfinished(dir);
        if (!dir.exists() || !Files.exists(folder)) {
            return List.of();
        }
        Optional<ClusterLock> lock = ClusterLock.take(dir);
        if (lock.isEmpty()) {
            return List.of();
        }
        lock.get().close();
        Cleaning cleaning = () -> ClusterLock.holding(shell, dir, () -> {
            ClusterDir.deleteTree(folder);
            return null;
        });
        return List.of(new Find("half-written checkpoint", folder.toString(), cleaning, false));
    }

    private static List<Find> files(ClusterDir dir) throws IOException {
        List<Find> finds = new ArrayList<>();
        if (!dir.exists()) {
            // Data can be left over from an interrupted purge or from a cluster whose metadata is corrupt.
            boolean hasData = hasData(dir);
            finds.add(new Find(
                    hasData ? "data without a cluster" : "directory without a cluster",
                    dir.root().toString(),
                    dir::delete,
                    hasData));
            return finds;
        }
        for (Endpoints.Node node : dir.endpoints().nodes()) {
            Path file = dir.runFile(node.name());
            if (dir.state(node.name()) == NodeRun.State.DIED) {
                finds.add(
                        new Find("record of a dead process", file.toString(), () -> dir.forgetRun(node.name()), false));
            }
        }
        for (Path folder : List.of(dir.root(), dir.root().resolve("run"))) {
            if (Files.isDirectory(folder)) {
                try (DirectoryStream<Path> temps = Files.newDirectoryStream(folder, ".*.tmp")) {
                    temps.forEach(temp -> finds.add(
                            new Find("half-written file", temp.toString(), () -> Files.deleteIfExists(temp), false)));
                }
            }
        }
        return finds;
    }
}
