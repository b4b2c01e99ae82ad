package kvctl.cli.command.cluster;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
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
import kvctl.cluster.local.RecoveryDir;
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
public final class ClusterCleanCommand implements Callable<Integer> {
    private final Shell shell;

    @Option(names = "--dry-run", description = "Only show what would be removed.")
    private boolean dryRun;

    @Option(
            names = {"-y", "--yes"},
            description = "Don't ask before stopping processes and deleting data that belongs to no cluster.")
    private boolean yes;

    /** A leftover process or file, with the action that removes it and whether the user must confirm that action. */
    private record LeftoverResource(
            String description, Path location, CleanupAction cleanup, boolean needsConfirmation) {}

    /** An action that removes one leftover process or file. */
    private interface CleanupAction {
        void run() throws IOException;
    }

    public ClusterCleanCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        Map<Path, ClusterLock> locks = new HashMap<>();
        try {
            List<LeftoverResource> leftovers = findLeftovers(locks);
            // The confirmation prompt must not block the commands of clusters that have no leftovers.
            for (Path root : List.copyOf(locks.keySet())) {
                if (leftovers.stream().noneMatch(leftover -> leftover.location().startsWith(root))) {
                    locks.remove(root).close();
                }
            }
            remove(leftovers);
            return 0;
        } finally {
            for (ClusterLock lock : locks.values()) {
                lock.close();
            }
        }
    }

    /** Finds the leftovers of all idle clusters, and adds the locks of these clusters to {@code locks}. */
    private List<LeftoverResource> findLeftovers(Map<Path, ClusterLock> locks) throws IOException {
        Path home = KvctlHome.locate(shell.console().env());
        List<ClusterDir> idleDirs = new ArrayList<>();
        for (ClusterDir dir : ClusterDir.all(home)) {
            if (lockIfIdle(dir, locks)) {
                idleDirs.add(dir);
            }
        }
        List<LeftoverResource> leftovers = new ArrayList<>(findOrphanProcesses(home, idleDirs));
        for (ClusterDir dir : idleDirs) {
            leftovers.addAll(findStaleFiles(dir));
        }
        return leftovers;
    }

    /**
     * Returns false if the cluster is in use by another machine or another command. The files and processes of a
     * running command cannot be distinguished from those of a failed one.
     */
    private boolean lockIfIdle(ClusterDir dir, Map<Path, ClusterLock> locks) throws IOException {
        Optional<ForeignLaunch> foreign = ForeignLaunch.find(dir);
        if (foreign.isPresent()) {
            shell.output().printInfo(foreign.get().message() + " It is left unchanged.");
            return false;
        }
        if (!Files.isWritable(dir.root()) && Files.exists(dir.root())) {
            return true; // A read-only directory cannot be locked, but its leftovers can be listed.
        }
        Optional<ClusterLock> lock = ClusterLock.tryAcquire(dir);
        lock.ifPresentOrElse(
                acquired -> locks.put(dir.root(), acquired),
                () -> shell.output()
                        .printInfo("Another command is changing cluster '" + dir.name() + "', so it is skipped."));
        return lock.isPresent();
    }

    private void remove(List<LeftoverResource> leftovers) throws IOException {
        boolean mustConfirm = !dryRun && !yes && leftovers.stream().anyMatch(LeftoverResource::needsConfirmation);
        if (mustConfirm && !ConfirmPrompt.confirm(shell, confirmationPrompt(leftovers))) {
            throw new UserException(
                    ExitCode.UNSAFE,
                    "Not confirmed: nothing was removed.",
                    "kvctl cluster clean --dry-run lists the leftovers; --yes removes them without asking");
        }
        try (RowWriter rows = shell.output()
                .openRowWriter(
                        "cluster-clean", Column.ofText("what"), Column.ofText("where"), Column.ofBoolean("cleaned"))) {
            for (LeftoverResource leftover : leftovers) {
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
     * file. The nodes of clusters other than {@code idleDirs} are excluded, because a node that is starting has no run
     * file yet, and a container's processes have other pids on its host.
     */
    private static List<LeftoverResource> findOrphanProcesses(Path home, List<ClusterDir> idleDirs) {
        List<DiscoveredNodeProcess> processes = DiscoveredNodeProcess.findAll();
        // The directories are listed after the processes, so that they include a cluster that was just created.
        List<ClusterDir> skippedDirs = new ArrayList<>(ClusterDir.all(home));
        skippedDirs.removeAll(idleDirs);
        Set<Long> recordedPids = new HashSet<>();
        for (ClusterDir dir : idleDirs) {
            if (dir.exists()) {
                NodeProcessManager manager = new NodeProcessManager(dir);
                dir.endpoints().nodes().forEach(node -> recordedPids.add(manager.pid(node.name())));
            }
        }
        return processes.stream()
                .filter(orphan -> orphan.dataDir().startsWith(home) && !recordedPids.contains(orphan.pid()))
                .filter(orphan ->
                        skippedDirs.stream().noneMatch(dir -> orphan.dataDir().startsWith(dir.root())))
                .map(orphan -> new LeftoverResource(
                        "process " + orphan.pid(), orphan.dataDir(), () -> stopProcess(orphan.pid()), true))
                .toList();
    }

    private static void stopProcess(long pid) throws IOException {
        ProcessRef process = ProcessRef.of(pid).orElse(null);
        if (process != null) {
            NodeProcessManager.stopOrphanProcess(process, NodeProcessManager.STOP_TIMEOUT_MS);
        }
    }

    private static boolean hasData(ClusterDir dir) throws IOException {
        for (String directory : List.of("nodes", "checkpoints", "restoring", "recovering", "recovered-1")) {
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

    private static List<LeftoverResource> findStaleFiles(ClusterDir dir) throws IOException {
        List<LeftoverResource> leftovers = new ArrayList<>();
        if (!dir.exists()) {
            // Data can be left over from an interrupted purge or from a cluster whose metadata is corrupt.
            boolean hasData = hasData(dir);
            leftovers.add(new LeftoverResource(
                    hasData ? "data without a cluster" : "directory without a cluster",
                    dir.root(),
                    dir::delete,
                    hasData));
            return leftovers;
        }
        for (Endpoints.Node node : dir.endpoints().nodes()) {
            Path file = dir.runFile(node.name());
            if (dir.state(node.name()) == NodeRun.State.DIED) {
                leftovers.add(new LeftoverResource(
                        "record of a dead process", file, () -> dir.forgetRun(node.name()), false));
            }
        }
        for (Path directory : List.of(dir.root(), dir.root().resolve("run"))) {
            if (Files.isDirectory(directory)) {
                try (DirectoryStream<Path> temps = Files.newDirectoryStream(directory, ".*.tmp")) {
                    temps.forEach(temp -> leftovers.add(
                            new LeftoverResource("half-written file", temp, () -> PlatformFiles.delete(temp), false)));
                }
            }
        }
        Path staging = Checkpoint.stagingPath(dir);
        if (Files.exists(staging)) {
            leftovers.add(new LeftoverResource(
                    "half-written checkpoint", staging, () -> ClusterDir.deleteTree(staging), false));
        }
        Path recovery = RecoveryDir.unfinished(dir).root();
        if (Files.exists(recovery)) {
            leftovers.add(new LeftoverResource(
                    "unfinished recovery", recovery, () -> ClusterDir.deleteTree(recovery), false));
        }
        return leftovers;
    }
}
