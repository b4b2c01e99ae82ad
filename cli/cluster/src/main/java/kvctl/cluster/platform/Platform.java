package kvctl.cluster.platform;

import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import kvctl.platform.OperatingSystem;
import kvctl.platform.ProcFileSystem;

/**
 * The operations on processes and the console that differ between operating systems. {@link kvctl.platform.PlatformFiles}
 * has those on files. Implementations are thread-safe.
 */
public interface Platform {
    Platform CURRENT = OperatingSystem.IS_WINDOWS
            ? new WindowsPlatform()
            : ProcFileSystem.IS_AVAILABLE ? new LinuxPlatform() : new PosixPlatform();

    /** How far a child process is shielded from its parent's terminal. */
    enum Isolation {
        /** The child ignores Ctrl-C, Ctrl-Z and hang-up. */
        IGNORES_TERMINAL,
        /** The child also runs at the lowest priority. */
        BACKGROUND,
        /** The child ignores the terminal, and survives a signal to its parent's whole process group. */
        DETACHED
    }

    /** A started process, and the child of this JVM that exits with its exit code, which may be the same process. */
    record Child(long pid, Process waiter) {
        public Child(Process process) {
            this(process.pid(), process);
        }
    }

    /** Returns the boot id and start tick of a process, or an empty string if the system does not provide them. */
    default String readStartId(long pid) {
        return "";
    }

    /** Returns the state of whichever process has the pid. */
    ProcessId.State readState(long pid);

    /** Returns true if all threads of whichever process has the pid have exited. */
    default boolean hasExited(long pid) {
        return readState(pid) == ProcessId.State.GONE;
    }

    /** Returns true if no thread of the process is running. */
    default boolean isStill(ProcessId process) {
        return process.state() != ProcessId.State.RUNNING;
    }

    /** Returns the arguments of a process, or empty if it has exited or belongs to another user. */
    Optional<String[]> readCommandLine(long pid);

    /** Returns the time of the last boot in milliseconds since the epoch, or 0 if it is unknown. */
    long readBootTimeMs();

    /** Makes this JVM run its shutdown hooks when another process calls {@link #terminate}. */
    default void acceptTerminationRequests() {}

    /** Requests a graceful shutdown. A process that does not handle the request is killed. */
    void terminate(ProcessHandle process);

    /**
     * Sends a signal such as {@code STOP} to a process.
     *
     * @param toGroup whether the other members of the process group that the process leads receive the signal too
     */
    void signal(long pid, String name, boolean toGroup) throws IOException;

    /** Returns a builder for a process that has no standard input and does not react to the terminal. */
    ProcessBuilder isolate(Isolation isolation, List<String> command);

    /** Starts a process that is meant to outlive this JVM. Its output and errors must be redirected to one file. */
    default Child startDaemon(ProcessBuilder builder) throws IOException {
        return new Child(builder.start());
    }

    /** Returns a builder that runs a line in the system shell. */
    ProcessBuilder shell(String line);

    /** Returns a builder like {@link #shell}, whose exit code is that of a program that has handled Ctrl-C itself. */
    default ProcessBuilder interactiveShell(String line) {
        return shell(line);
    }

    default String defaultEditor() {
        return "vi";
    }

    /** Quotes a string, if necessary, so that the system shell reads it literally as one argument. */
    String quote(String value);

    /**
     * Returns the command line that runs a user's program with exactly the given arguments.
     *
     * @throws kvctl.text.UserException if the program does not exist, or an argument cannot be passed unchanged
     */
    List<String> prepareCommand(List<String> command);

    /**
     * Starts a helper process that suspends the processes, prints a line, and resumes them at the end of its input.
     *
     * @param areGroups true if each process leads a process group, all of whose members are to be suspended
     */
    Process startSuspender(List<ProcessId> processes, boolean areGroups) throws IOException;

    /** Runs a line of shell code with the environment and the streams that the builder specifies. */
    ProgramTree startProgram(ProcessBuilder builder, String line, String workingDir) throws IOException;

    /** Creates a script in the directory that runs the jar as the command {@code kvctl}, and returns its file. */
    Path createKvctlScript(Path directory, Path java, Path jar) throws IOException;

    /** Creates the tree of a command whose environment has a variable with a unique value. */
    CommandTree newCommandTree(CommandTree.Kind kind, String variable, String value) throws IOException;

    /**
     * Starts a helper process that waits for the end of its input, and then kills the nodes in a directory and deletes
     * the directory. Returns empty on a system that has no such helper.
     *
     * @param variable the environment variable that names the directory in other processes that may write to it
     */
    default Optional<Process> startDirectoryWatchdog(Path directory, String variable) throws IOException {
        return Optional.empty();
    }

    /** Returns the arguments of {@code main} as the caller passed them, because the JVM's decoding may change them. */
    default String[] recoverArguments(Class<?> mainClass, String[] args) {
        return args;
    }

    /**
     * Waits for a process that is about to exit, and returns its exit code. The thread's interrupt status is preserved.
     * {@link Process#onExit} would need a thread of the common pool, which the application may be occupying.
     */
    static int awaitExitCode(Process process) {
        boolean wasInterrupted = false;
        while (process.isAlive()) {
            try {
                process.waitFor();
            } catch (InterruptedException e) {
                wasInterrupted = true;
            }
        }
        if (wasInterrupted) {
            Thread.currentThread().interrupt();
        }
        return process.exitValue();
    }

    /** Returns whether a standard stream, numbered from 0 to 2, is a terminal. */
    boolean isTerminal(int descriptor);

    /** Returns whether standard output is a pipe or socket, whose reader may exit early, or true if that is unknown. */
    boolean isStdoutPipe();

    /** Makes the terminal accept UTF-8 and escape sequences, and returns its width, or 0 if that is unknown. */
    default int openConsole() {
        return 0;
    }

    /** Makes Ctrl-C send an interrupt, instead of a character, until the line editor takes over the terminal again. */
    default void enableInterruptKey() {}

    /** Returns the directory into which libraries should extract their native code. */
    default Path nativeLibraryDir() {
        return Path.of(System.getProperty("java.io.tmpdir"));
    }

    /** Restores the console, and releases whatever would delay the exit of this JVM. */
    void prepareExit();

    /** Returns standard input, in which typed text is UTF-8. */
    default InputStream openStdin() {
        return new FileInputStream(FileDescriptor.in);
    }
}
