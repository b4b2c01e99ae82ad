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

/** Files that a command writes when its work is done, which may take long: so they are tried before. Stateless. */
public final class ResultFile {
    /** Writes what belongs into a file. */
    public interface Content {
        void write(Path file) throws IOException;
    }

    private ResultFile() {}

    /** Opens the file, and leaves what is in it. @param file null: none is wanted */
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
     * Writes the file and says where it is, or why it is not there.
     *
     * @param what {@code The report}
     * @param file null: none is wanted
     * @return false if it could not be written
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
                : FileError.why(e);
        return "Cannot write " + file + ": " + why + ".";
    }
}
