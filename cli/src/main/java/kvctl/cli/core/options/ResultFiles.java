package kvctl.cli.core.options;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CliText;
import kvctl.platform.OperatingSystem;
import kvctl.platform.PlatformFiles;
import kvctl.protocol.SymbolicLinks;
import kvctl.text.FileErrorMessages;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Helpers for files that a command writes when it finishes, such as reports. The command may run for a long time, so it
 * checks in advance that the file is writable. Stateless.
 */
public final class ResultFiles {
    /** A callback that writes the contents of a result file. */
    public interface ContentWriter {
        void write(Path file) throws IOException;
    }

    private ResultFiles() {}

    /**
     * Checks that the file can be written, without changing its contents.
     *
     * @param file the file, or null if none was requested
     */
    public static void checkWritable(@Nullable Path file) {
        if (file == null) {
            return;
        }
        boolean existed = Files.exists(file);
        try {
            Files.newByteChannel(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)
                    .close();
            if (!existed) {
                PlatformFiles.delete(SymbolicLinks.resolve(file));
            }
        } catch (IOException e) {
            Path directory = file.toAbsolutePath().getParent();
            boolean missing = directory != null && !Files.exists(directory);
            throw UserException.usage(
                    formatWriteError(file, e),
                    missing
                            ? OperatingSystem.IS_WINDOWS
                                    ? "mkdir \"" + directory + "\""
                                    : "mkdir -p " + CliText.quoteForHint(directory.toString())
                            : null);
        }
    }

    /**
     * Writes the file, then prints its location or the reason why it could not be written.
     *
     * @param description the subject of the printed sentence, such as {@code The report}
     * @param file the file, or null if none was requested
     * @return false if the file could not be written
     */
    public static boolean write(Shell shell, String description, @Nullable Path file, ContentWriter content) {
        if (file == null) {
            return true;
        }
        try {
            content.write(file);
            shell.output().printInfo(description + " is in " + file + ".");
            return true;
        } catch (IOException e) {
            shell.console().printErr(formatWriteError(file, e));
            return false;
        }
    }

    private static String formatWriteError(Path file, IOException e) {
        String reason = e instanceof NoSuchFileException
                ? "there is no directory " + (file.getParent() == null ? "." : file.getParent())
                : FileErrorMessages.reason(e);
        return "Cannot write " + file + ": " + reason + ".";
    }
}
