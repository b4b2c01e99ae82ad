package kvctl.cli.core.output;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Detects which standard streams are terminals, without using native code. */
public final class TtyDetector {
    public static final boolean IS_WINDOWS = System.getProperty("os.name", "").startsWith("Windows");

    private TtyDetector() {}

    /**
     * Detects the terminals from the first available of three sources: the system property {@code kvctl.tty}, in which
     * the launcher script lists the descriptors that are terminals (such as "012"); {@code /proc/self/fd}; and
     * {@link System#console}, which cannot distinguish between the streams.
     */
    static Console.TtyFlags detect() {
        String property = System.getProperty("kvctl.tty");
        if (property != null) {
            return new Console.TtyFlags(property.contains("0"), property.contains("1"), property.contains("2"));
        }
        Path fdDirectory = Path.of("/proc/self/fd");
        if (Files.isDirectory(fdDirectory)) {
            return new Console.TtyFlags(
                    isTerminalDescriptor(fdDirectory, "0"),
                    isTerminalDescriptor(fdDirectory, "1"),
                    isTerminalDescriptor(fdDirectory, "2"));
        }
        boolean all = isJvmConsoleTerminal();
        return new Console.TtyFlags(all, all, all);
    }

    /**
     * Returns whether standard output is a pipe or socket, whose reader may exit early. Returns true if this cannot be
     * determined.
     */
    static boolean isStdoutPipe() {
        try {
            String target = Files.readSymbolicLink(Path.of("/proc/self/fd/1")).toString();
            return target.startsWith("pipe:") || target.startsWith("socket:");
        } catch (IOException e) {
            return System.getProperty("kvctl.tty", "p").contains("p");
        }
    }

    private static boolean isTerminalDescriptor(Path fdDirectory, String descriptor) {
        try {
            String target =
                    Files.readSymbolicLink(fdDirectory.resolve(descriptor)).toString();
            return target.startsWith("/dev/pts/") || target.startsWith("/dev/tty") || target.equals("/dev/console");
        } catch (IOException e) {
            return false;
        }
    }

    private static boolean isJvmConsoleTerminal() {
        java.io.Console console = System.console();
        if (console == null) {
            return false;
        }
        try { // Since JDK 22 a console always exists, and isTerminal() reports whether it is a terminal.
            return (boolean) java.io.Console.class.getMethod("isTerminal").invoke(console);
        } catch (ReflectiveOperationException e) {
            return true;
        }
    }
}
