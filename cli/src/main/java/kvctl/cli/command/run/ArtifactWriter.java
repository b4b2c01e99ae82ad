package kvctl.cli.command.run;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE_NEW;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import kvctl.cli.core.shell.CommandRunner;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.text.ExitCode;
import kvctl.text.FileErrorMessages;
import kvctl.text.UserException;

/**
 * Saves the evidence of a failed run in a new subdirectory, so that it overwrites nothing. It copies only logs, because
 * the cluster's other files include tokens, private keys and data.
 *
 * @param parent the directory that the user has named
 */
record ArtifactWriter(Shell shell, CommandRunner commands, Path parent, TemporaryShellFactory shells) {
    private static final Map<String, String> COMMANDS_BY_FILE = Map.of(
            "status.txt", "status -o table",
            "status.json", "status -o json",
            "faults.txt", "faults -o table",
            "timeline.txt", "timeline -o table -n " + Integer.MAX_VALUE);

    /** Rejects a directory that cannot be written or created, without creating it. */
    static void requireUsable(Path parent) {
        Path existing = parent.toAbsolutePath();
        while (existing.getParent() != null && !Files.exists(existing, NOFOLLOW_LINKS)) {
            existing = existing.getParent();
        }
        if (!Files.isDirectory(existing) || !Files.isWritable(existing)) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "Can't save artifacts in " + parent + ": " + existing + " is not a writable directory.",
                    "give --artifacts another directory");
        }
    }

    /** Saves the artifacts and says where. A failure is only a warning, so that the run keeps its exit code. */
    void save() {
        try {
            Path target = createSubdirectory();
            try {
                for (Map.Entry<String, String> report : COMMANDS_BY_FILE.entrySet()) {
                    writeReport(target.resolve(report.getKey()), report.getValue());
                }
            } finally {
                copyLogs(target);
            }
            shell.output().printWarning("The cluster's logs, status, timeline and faults are in " + target + ".");
        } catch (IOException e) {
            warnOfFailure(e);
        } catch (UncheckedIOException e) {
            warnOfFailure(e.getCause());
        }
    }

    private void warnOfFailure(IOException cause) {
        shell.output().printWarning("Can't save all artifacts in " + parent + ". " + FileErrorMessages.describe(cause));
    }

    private Path createSubdirectory() throws IOException {
        if (!Files.isDirectory(parent)) {
            Files.createDirectories(parent);
        }
        for (int number = 1; ; number++) {
            try {
                return Files.createDirectory(parent.resolve("run-" + number));
            } catch (FileAlreadyExistsException e) {
                continue; // An earlier or a concurrent run has this number.
            }
        }
    }

    /** Writes the output of a command, or its error if the cluster cannot answer. */
    private void writeReport(Path file, String command) throws IOException {
        try (OutputStream out = Files.newOutputStream(file, CREATE_NEW)) {
            OutputStream err = file.toString().endsWith(".json") ? OutputStream.nullOutputStream() : out;
            try (Shell captured = shells.create(out, err)) {
                commands.withShell(captured).run(command.split(" "));
            }
        }
    }

    private void copyLogs(Path target) throws IOException {
        ClusterDir cluster = shells.cluster();
        copyFiles(shells.home(), BackgroundNemesis.LOG_FILE, target);
        List<Endpoints.Node> nodes = cluster.exists() ? cluster.endpoints().nodes() : List.of();
        for (Endpoints.Node node : nodes) {
            // The pattern leaves out the JVM's crash reports and heap dumps, which contain the node's memory.
            copyFiles(cluster.logDir(node.name()), "node.*", target.resolve("logs", node.name()));
        }
    }

    /** Copies only the content, so that the copies get the user's default permissions. */
    private static void copyFiles(Path source, String glob, Path target) throws IOException {
        if (!Files.isDirectory(source)) {
            return;
        }
        try (DirectoryStream<Path> files = Files.newDirectoryStream(source, glob)) {
            for (Path file : files) {
                try (InputStream content = Files.newInputStream(file)) {
                    Files.copy(content, Files.createDirectories(target).resolve(file.getFileName()));
                }
            }
        }
    }
}
