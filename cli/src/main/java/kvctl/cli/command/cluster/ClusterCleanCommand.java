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
import kvctl.cli.command.launch.ClusterLock;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.ConfirmPrompt;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.Checkpoint;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.ForeignLaunch;
import kvctl.cluster.local.KvctlHome;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.process.DiscoveredNodeProcess;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.platform.PlatformFiles;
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
        header = "Remove what failed commands left behind, such as orphaned processes and records of dead ones.",
        description = "%nThe data of existing clusters is never touched; use 'cluster down --purge' for that.",
        footer = {
            "  Show what would be removed:",
            "    kvctl cluster clean --dry-run",
            "  Remove it without confirmation:",
            "    kvctl cluster clean --yes"
        })
final class ClusterCleanCommand implements Callable<Integer> {
    private final Shell shell;

    @Option(names = "--dry-run", description = "Only show what would be removed.")
    private boolean dryRun;

    @Option(
            names = {"-y", "--yes"},
            description = "Don't ask before stopping processes and deleting data that belongs to no cluster.")
    private boolean yes;

    /** A leftover process or file, with the action that removes it and whether the user must confirm that action. */
    private record LeftoverResource(
            String description, String location, CleanupAction cleanup, boolean needsConfirmation) {}

    /** An action that removes one leftover process or file. */
    private interface CleanupAction {
        void run() throws IOException;
    }

    ClusterCleanCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        Path home = KvctlHome.locate(shell.console().env());
        List<ClusterDir> foreignDirs = new ArrayList<>();
        List<ClusterDir> localDirs = new ArrayList<>();
        for (ClusterDir dir : ClusterDir.all(home)) {
            Optional<ForeignLaunch> foreign = ForeignLaunch.find(dir);
            foreign.ifPresent(launch -> shell.printInfo(launch.message() + " It is left unchanged."));
            (foreign.isPresent() ? foreignDirs : localDirs).add(dir);
        }
        List<LeftoverResource> leftovers = new ArrayList<>(findOrphanProcesses(home, foreignDirs));
        for (ClusterDir dir : localDirs) {
            leftovers.addAll(findStaleFiles(dir));
            leftovers.addAll(findUnfinishedCheckpoint(dir));
        }
        boolean mustConfirm = !dryRun && !yes && leftovers.stream().anyMatch(LeftoverResource::needsConfirmation);
        if (mustConfirm && !ConfirmPrompt.confirm(shell, confirmationPrompt(leftovers))) {
            throw new UserException(
                    ExitCode.UNSAFE,
                    "Not confirmed: nothing was removed.",
                    "kvctl cluster clean --dry-run lists the leftovers; --yes removes them without asking");
        }
        try (RowWriter rows = shell.openRowWriter(
                "cluster-clean", Column.ofText("what"), Column.ofText("where"), Column.ofBoolean("cleaned"))) {
            for (LeftoverResource leftover : leftovers) {
                if (!dryRun) {
                    leftover.cleanup().run();
                }
                rows.writeRow(leftover.description(), leftover.location(), !dryRun);
            }
        }
        if (leftovers.isEmpty()) {
            shell.printInfo("There is nothing to clean.");
        }
        return 0;
    }

    private static String confirmationPrompt(List<LeftoverResource> leftovers) {
        return "Remove these leftovers: "
                + leftovers.stream()
                        .filter(LeftoverResource::needsConfirmation)
                        .map(leftover -> leftover.description() + " (" + leftover.location() + ")")
                        .collect(Collectors.joining(", "))
                + "?";
    }

    /**
     * Finds orphaned node processes: those whose data directory is under {@code home} but whose pid is not in any run
     * file. The nodes of {@code foreignDirs} are excluded, because a container's processes have other pids on its host.
     */
    private static List<LeftoverResource> findOrphanProcesses(Path home, List<ClusterDir> foreignDirs) {
        Set<Long> recordedPids = new HashSet<>();
        for (ClusterDir dir : ClusterDir.all(home)) {
            if (dir.exists()) {
                NodeProcessManager manager = new NodeProcessManager(dir);
                dir.endpoints().nodes().forEach(node -> recordedPids.add(manager.pid(node.name())));
            }
        }
        return DiscoveredNodeProcess.findAll().stream()
                .filter(orphan -> orphan.dataDir().startsWith(home) && !recordedPids.contains(orphan.pid()))
                .filter(orphan ->
                        foreignDirs.stream().noneMatch(dir -> orphan.dataDir().startsWith(dir.root())))
                .map(orphan -> new LeftoverResource(
                        "process " + orphan.pid(), orphan.dataDir().toString(), () -> stopProcess(orphan.pid()), true))
                .toList();
    }

    private static void stopProcess(long pid) throws IOException {
        ProcessRef process = ProcessRef.of(pid).orElse(null);
        if (process != null) {
            NodeProcessManager.stopOrphanProcess(process, NodeProcessManager.STOP_TIMEOUT_MS);
        }
    }

    private static boolean hasData(ClusterDir dir) throws IOException {
        for (String directory : List.of("nodes", "checkpoints", "restoring")) {
            try (Stream<Path> paths = Files.walk(dir.root().resolve(directory))) {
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
    private List<LeftoverResource> findUnfinishedCheckpoint(ClusterDir dir) throws IOException {
        Path directory = Checkpoint.stagingPath(dir);
        if (!dir.exists() || !Files.exists(directory)) {
            return List.of();
        }
        Optional<ClusterLock> lock = ClusterLock.tryAcquire(dir);
        if (lock.isEmpty()) {
            return List.of();
        }
        lock.get().close();
        CleanupAction cleanup = () -> ClusterLock.withLock(shell, dir, () -> {
            ClusterDir.deleteTree(directory);
            return null;
        });
        return List.of(new LeftoverResource("half-written checkpoint", directory.toString(), cleanup, false));
    }

    private static List<LeftoverResource> findStaleFiles(ClusterDir dir) throws IOException {
        List<LeftoverResource> leftovers = new ArrayList<>();
        if (!dir.exists()) {
            // Data can be left over from an interrupted purge or from a cluster whose metadata is corrupt.
            boolean hasData = hasData(dir);
            leftovers.add(new LeftoverResource(
                    hasData ? "data without a cluster" : "directory without a cluster",
                    dir.root().toString(),
                    dir::delete,
                    hasData));
            return leftovers;
        }
        for (Endpoints.Node node : dir.endpoints().nodes()) {
            Path file = dir.runFile(node.name());
            if (dir.state(node.name()) == NodeRun.State.DIED) {
                leftovers.add(new LeftoverResource(
                        "record of a dead process", file.toString(), () -> dir.forgetRun(node.name()), false));
            }
        }
        for (Path directory : List.of(dir.root(), dir.root().resolve("run"))) {
            if (Files.isDirectory(directory)) {
                try (DirectoryStream<Path> temps = Files.newDirectoryStream(directory, ".*.tmp")) {
                    temps.forEach(temp -> leftovers.add(new LeftoverResource(
                            "half-written file", temp.toString(), () -> PlatformFiles.delete(temp), false)));
                }
            }
        }
        return leftovers;
    }
}
