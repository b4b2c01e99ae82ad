package kvctl.cli.core.options;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Words;
import kvctl.protocol.SymbolicLinks;
import kvctl.text.FileError;
import kvctl.text.UserException;

/**
 * Helpers for files that a command writes when it finishes, such as reports. The command may run for a long time, so it
 * checks in advance that the file is writable. Stateless.
 */
public final class ResultFile {
    /** A callback that writes the contents of a result file. */
    public interface Content {
        void write(Path file) throws IOException;
    }

    private ResultFile() {}

    /**
     * Checks that the file can be written, without changing its contents.
     *
     * @param file the file, or null if none was requested
     */
    public static void tryOut(Path file) {
        if (file == null) {
            return;
        }
        boolean isThere = Files.exists(file);
        try {
            Files.newByteChannel(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)
                    .close();
            if (!isThere) {
                Files.delete(SymbolicLinks.resolve(file));
            }
        } catch (IOException e) {
            Path folder = file.toAbsolutePath().getParent();
            boolean missing = folder != null && !Files.exists(folder);
            throw UserException.usage(problem(file, e), missing ? "mkdir -p " + Words.quoted(folder.toString()) : null);
        }
    }

    /**
     * Writes the file, then prints its location or the reason why it could not be written.
     *
     * @param description the subject of the printed sentence, such as {@code The report}
     * @param file the file, or null if none was requested
     * @return false if the file could not be written
     */
    public static boolean write(Shell shell, String what, Path file, Content content) {
        if (file == null) {
            return true;
        }
        try {
            content.write(file);
            shell.note(what + " is in " + file + ".");
            return true;
        } catch (IOException e) {
            shell.console().note(problem(file, e));
            return false;
        }
    }

    private static String problem(Path file, IOException e) {
        String why = e instanceof NoSuchFileException
                ? "there is no folder " + (file.getParent() == null ? "." : file.getParent())
                : FileError.reason(e);
        return "Cannot write " + file + ": " + why + ".";
    }
}
