package kvctl.text;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;

/**
 * Turns file I/O exceptions into readable error messages, because the messages of the JDK's exceptions often contain
 * only the file name. Stateless.
 */
public final class FileErrorMessages {
    private FileErrorMessages() {}

    /** Returns a complete sentence that describes the error and includes the file name, if the exception has one. */
    public static String describe(IOException e) {
        String file = e instanceof FileSystemException fileException ? fileException.getFile() : null;
        return (file == null ? "" : "Cannot use " + file + ": ") + reason(e) + ".";
    }

    /** Returns the reason for the error as a clause that can end a sentence, without a final period. */
    public static String reason(IOException e) {
        if (e instanceof NoSuchFileException) {
            return "no such file or directory";
        }
        if (e instanceof AccessDeniedException) {
            return "permission denied";
        }
        if (e instanceof FileAlreadyExistsException) {
            return "a file exists where a directory is expected";
        }
        if (e instanceof NotDirectoryException) {
            return "it is not a directory";
        }
        String reason = e instanceof FileSystemException fileException && fileException.getReason() != null
                ? fileException.getReason()
                : e.getMessage();
        if ("Is a directory".equals(reason)) {
            return "it is a directory";
        }
        return reason == null
                ? e.getClass().getSimpleName()
                : reason.lines().findFirst().orElse(reason);
    }
}
