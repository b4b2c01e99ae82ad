package kvctl.cli.core.shell;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import kvctl.cli.core.child.ShellProcess;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.platform.Platform;
import kvctl.platform.PlatformFiles;
import kvctl.program.process.CallerEnvironment;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Lets the user edit a text in their editor, which is a command line of the system shell and may have arguments. The file
 * has a private directory of its own, which also receives the editor's backup and swap files.
 */
public final class ExternalEditor {
    /** The advice for an editor that has exited without saving. */
    public static final String WAIT_HINT = "an editor that opens a window must wait for it, as in EDITOR='code --wait'";

    /** A person needs at least this long to look at a text and leave the editor. */
    private static final long MIN_SESSION_NS = TimeUnit.SECONDS.toNanos(1);

    private final Shell shell;
    private final String command;
    private final Path dir;
    private final Path file;
    private final byte[] original;
    private final FileTime unsavedTime;
    private long sessionNs;

    /** Writes the text to a file with the given name, in a new subdirectory of {@code parent}. */
    public ExternalEditor(Shell shell, Path parent, String name, byte[] text) throws IOException {
        this.shell = shell;
        this.command = Stream.of("VISUAL", "EDITOR")
                .map(variable -> shell.env().getOrDefault(variable, ""))
                .filter(line -> !line.isBlank())
                .findFirst()
                .orElse(Platform.CURRENT.defaultEditor());
        this.dir = Files.createTempDirectory(parent, "kvctl-").toAbsolutePath();
        this.file = dir.resolve(name);
        this.original = text;
        PlatformFiles.createPrivateFile(file);
        Files.write(file, text);
        // An old timestamp reveals a save within the resolution of the file system's clock, even of unchanged text.
        Files.setLastModifiedTime(file, FileTime.from(Instant.now().minusSeconds(60)));
        this.unsavedTime = Files.getLastModifiedTime(file);
    }

    public Path file() {
        return file;
    }

    /**
     * Runs the editor, and returns whether it has saved the file. If this fails, the file remains only if the user may
     * have typed something.
     *
     * @throws UserException if the editor fails
     */
    public boolean run() throws IOException {
        boolean hasSucceeded = false;
        boolean isSaved;
        try (ShellProcess editor = new ShellProcess(shell.cancellation(), ShellProcess.Role.FOREGROUND)) {
            shell.console().flush();
            String line = command + " " + Platform.CURRENT.quote(file.toString());
            editor.start(CallerEnvironment.restore(Platform.CURRENT.interactiveShell(line))
                    .inheritIO());
            long startNs = shell.clock().nowNs();
            int exitCode = editor.waitFor();
            sessionNs = shell.clock().nowNs() - startNs;
            shell.cancellation().throwIfCancelled();
            if (exitCode != 0) {
                throw new UserException(
                        ExitCode.CONFIG,
                        "The editor '" + command + "' exited with code " + exitCode + ", so nothing was changed.",
                        "VISUAL or EDITOR selects the editor, as in EDITOR=nano");
            }
            isSaved = !Files.getLastModifiedTime(file).equals(unsavedTime) || isChanged();
            hasSucceeded = true;
        } finally {
            if (!hasSucceeded && listOtherFiles().isEmpty() && !isChanged()) {
                delete();
            }
        }
        if (isSaved) {
            for (Path backup : listOtherFiles()) {
                ClusterDir.deleteTree(backup);
            }
        }
        return isSaved;
    }

    /** Rejects an editor that has left the file to a window, where the user may yet save it. */
    public void requireEditorHasWaited() {
        if (sessionNs < MIN_SESSION_NS) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "The editor '" + command + "' returned at once, so nothing was changed.",
                    WAIT_HINT);
        }
    }

    private boolean isChanged() throws IOException {
        return Files.exists(file)
                && (Files.size(file) != original.length || !Arrays.equals(Files.readAllBytes(file), original));
    }

    private List<Path> listOtherFiles() throws IOException {
        try (Stream<Path> files = Files.list(dir)) {
            return files.filter(each -> !each.equals(file)).toList();
        }
    }

    /** Returns a sentence with a leading space that says where the text is, or an empty string if it was deleted. */
    public String describeKeptFile() {
        String[] names = dir.toFile().list();
        if (names == null) {
            return "";
        }
        return names.length == 1 ? " Your text is in " + dir.resolve(names[0]) : " The editor's files are in " + dir;
    }

    /** Deletes the file and all copies that the editor has made in its directory. */
    public void delete() {
        try {
            ClusterDir.deleteTree(dir);
        } catch (IOException e) {
            shell.output().printWarning("A copy of the text remains in " + dir + ", which could not be deleted.");
        }
    }
}
