package kvctl.cluster.local;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import kvctl.platform.OperatingSystem;
import org.jspecify.annotations.Nullable;

/** Locates and creates the directory in which kvctl stores its state on this machine. */
public final class KvctlHome {
    private static final String ROOT_USER = "root";

    /** Matches the system's error texts for a full disk and an exceeded quota. */
    private static final String NO_SPACE_PATTERN = "(?i).*(no space left|quota exceeded).*";

    /** Matches the system's error texts for other failures of a whole file system. */
    private static final String FILE_SYSTEM_FAILURE_PATTERN =
            "(?i).*(no locks available|read-only file system|stale (nfs )?file handle|file too large).*";

    private KvctlHome() {}

    /**
     * Returns kvctl's state directory: {@code $KVCTL_HOME} if set, otherwise {@code $XDG_STATE_HOME/kvctl}, otherwise
     * {@code ~/.local/state/kvctl}. On Windows, {@code %LOCALAPPDATA%} replaces {@code $XDG_STATE_HOME}.
     * The directory may not exist.
     */
    public static Path locate(Map<String, String> env) {
        String home = env.getOrDefault("KVCTL_HOME", "");
        if (!home.isEmpty()) {
            return Path.of(home).toAbsolutePath();
        }
        String state = env.getOrDefault(OperatingSystem.IS_WINDOWS ? "LOCALAPPDATA" : "XDG_STATE_HOME", "");
        return state.isEmpty()
                ? userHome(env).resolve(Path.of(".local", "state", "kvctl"))
                : Path.of(state).toAbsolutePath().resolve("kvctl");
    }

    /**
     * Returns the user's home directory. {@code $HOME}, which the shell uses, takes precedence over Java's
     * {@code user.home}, which comes from the system's user database. A user without an entry there gets the root
     * directory, as is conventional in containers, so that the result does not depend on the working directory.
     */
    public static Path userHome(Map<String, String> env) {
        String home = env.getOrDefault("HOME", "");
        String javaUserHome = System.getProperty("user.home");
        return Path.of(!home.isEmpty() ? home : javaUserHome.equals("?") ? "/" : javaUserHome)
                .toAbsolutePath();
    }

    /**
     * Returns a hint on how to fix a file system error in the state directory {@code home}, or null if the error is
     * unrelated to that directory or there is no useful hint.
     */
    public static @Nullable String hintForError(Path home, IOException error) {
        if (!(error instanceof FileSystemException fileError) || fileError.getFile() == null) {
            // The error of a failed write does not say which file was being written.
            String text = String.valueOf(error.getMessage());
            return text.matches(NO_SPACE_PATTERN) || text.matches(FILE_SYSTEM_FAILURE_PATTERN)
                    ? "clusters and history are stored in " + home
                            + "; the environment variable KVCTL_HOME stores them in another directory"
                    : null;
        }
        Path file = Path.of(fileError.getFile());
        if (!file.startsWith(home) && !home.startsWith(file)) {
            return null;
        }
        String reason = String.valueOf(fileError.getReason());
        if (reason.matches(NO_SPACE_PATTERN)) {
            return "free some space in " + home
                    + "; or the environment variable KVCTL_HOME stores clusters and history in another directory";
        } else if (reason.contains("No locks")) {
            return "kvctl needs a file system with locks; the environment variable KVCTL_HOME stores clusters and history in another"
                    + " directory, such as one on a local disk";
        }
        String ownershipHint = error instanceof AccessDeniedException ? chownHint(home, file) : null;
        return ownershipHint == null
                ? "the environment variable KVCTL_HOME stores clusters and history in another directory"
                : ownershipHint;
    }

    /** Returns the error with the name of the file, which the JDK omits when a write, sync or lock fails. */
    public static IOException withFile(IOException error, Path file) {
        if (error.getClass() != IOException.class) {
            return error;
        }
        IOException named = new FileSystemException(file.toString(), null, error.getMessage());
        named.initCause(error);
        return named;
    }

    /**
     * Returns a hint with a {@code chown} command if the denied path passes through a root-owned entry inside another
     * user's directory, as left by running kvctl with {@code sudo}. Returns null otherwise.
     */
    private static @Nullable String chownHint(Path home, Path denied) {
        String user = ROOT_USER;
        Path current = denied.getRoot();
        try {
            for (Path name : denied) {
                current = current.resolve(name);
                String owner = Files.getOwner(current).getName();
                if (owner.equals(ROOT_USER) && !user.equals(ROOT_USER)) {
                    Path chownTarget = current.startsWith(home) ? home : current;
                    return current + " belongs to root; to give it back: sudo chown -R " + user + " "
                            + chownTarget.toString().replaceAll("[^\\w/.,:@%+=-]", "\\\\$0");
                }
                user = owner;
            }
        } catch (IOException | UnsupportedOperationException e) {
            return null;
        }
        return null;
    }
}
