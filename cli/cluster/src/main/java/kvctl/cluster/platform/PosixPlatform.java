package kvctl.cluster.platform;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import kvctl.platform.ProcFileSystem;

/** The platform for macOS and other POSIX systems. It relies on the shell and on {@code ps}. */
public class PosixPlatform implements Platform {
    /** Defines the shell function {@code is_reused}, which succeeds if another process has the pid of {@code PID:TICK}. */
    public static final String IS_REUSED_FUNCTION = """
            is_reused() {
                tick=${1#*:}
                [ -n "$tick" ] && stat=$(cat "/proc/${1%:*}/stat" 2>/dev/null) || return 1
                set -- ${stat##*) }
                [ "${20}" != "$tick" ]
            }
            """;

    static final String SHELL = "/bin/sh";

    /** Signals that are ignored when a JVM starts stay ignored. */
    private static final String IGNORE_TERMINAL_SIGNALS = "trap '' INT HUP TSTP; ";

    /** The suspender's script. Its first argument is a hyphen to signal process groups, and the others are processes. */
    private static final String SUSPENDER_SCRIPT = IS_REUSED_FUNCTION + """
            trap '' PIPE
            prefix=$1
            shift
            processes=$*
            send() {
                targets=
                for process in $processes; do is_reused "$process" || targets="$targets $prefix${process%:*}"; done
                kill -s "$1" -- $targets 2>/dev/null
            }
            send STOP
            echo
            read -r end
            send CONT
            """;

    /** The name in the command line of a shell that only waits for a daemon. */
    public static final String WAITER_NAME = "kvctl-waiter";

    private final List<Process> waiters = new ArrayList<>();

    PosixPlatform() {}

    @Override
    public ProcessId.State readState(long pid) {
        try {
            String state = readOutput("ps", "-o", "state=", "-p", Long.toString(pid));
            return state.isEmpty() ? ProcessId.State.GONE : parseState(state.charAt(0));
        } catch (IOException e) {
            return ProcessId.State.RUNNING;
        }
    }

    static ProcessId.State parseState(char state) {
        return switch (state) {
            case 'Z', 'X', 'x' -> ProcessId.State.GONE;
            case 'T', 't' -> ProcessId.State.PAUSED;
            default -> ProcessId.State.RUNNING;
        };
    }

    @Override
    public Optional<String[]> readCommandLine(long pid) {
        return ProcessHandle.of(pid).flatMap(handle -> handle.info().arguments());
    }

    @Override
    public long readBootTimeMs() {
        return ProcessHandle.of(1).map(init -> ProcessId.of(init).startMs()).orElse(0L);
    }

    private static String readOutput(String... command) throws IOException {
        try (InputStream output = new ProcessBuilder(command).start().getInputStream()) {
            return new String(output.readAllBytes(), StandardCharsets.UTF_8).strip();
        }
    }

    @Override
    public void terminate(ProcessHandle process) {
        process.destroy();
    }

    /** Uses the shell's built-in {@code kill}, because a minimal system may have no such executable. */
    @Override
    public void signal(long pid, String name, boolean toGroup) throws IOException {
        // The process may not lead a process group yet.
        String script = (toGroup ? "kill -s \"$1\" -- \"-$2\" 2>/dev/null || " : "") + "kill -s \"$1\" -- \"$2\"";
        Process shell = new ProcessBuilder(SHELL, "-c", script, "sh", name, Long.toString(pid))
                .redirectErrorStream(true)
                .start();
        String output = new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
        if (Platform.awaitExitCode(shell) != 0) {
            throw new IOException("signal " + name + " to process " + pid + " failed: " + output);
        }
    }

    /** Wraps the command in a shell, whose pid it keeps. */
    @Override
    public ProcessBuilder isolate(Isolation isolation, List<String> command) {
        String script = switch (isolation) {
            case IGNORES_TERMINAL -> "exec \"$@\"";
            case BACKGROUND -> "exec nice -n 19 \"$@\"";
            case DETACHED -> newSessionScript();
        };
        ProcessBuilder builder = new ProcessBuilder(SHELL, "-c", IGNORE_TERMINAL_SIGNALS + script, "sh");
        builder.command().addAll(command);
        return builder.redirectInput(new File("/dev/null"));
    }

    /** Adds an intermediate shell that {@link #prepareExit} can kill, because a JVM with a live child takes 300 ms to exit. */
    @Override
    public synchronized Child startDaemon(ProcessBuilder builder) throws IOException {
        String script = IGNORE_TERMINAL_SIGNALS + "\"$@\" >&2 & exec 2>/dev/null; echo $!; wait $!";
        builder.command().addAll(0, List.of(SHELL, "-c", script, WAITER_NAME));
        Process waiter = builder.redirectErrorStream(false)
                .redirectError(builder.redirectOutput())
                .redirectOutput(ProcessBuilder.Redirect.PIPE)
                .start();
        waiters.removeIf(each -> !each.isAlive());
        waiters.add(waiter);
        try (BufferedReader output = waiter.inputReader()) {
            return new Child(Long.parseLong(output.readLine()), waiter);
        } catch (NumberFormatException e) {
            throw new IOException(SHELL + " could not start a process", e);
        }
    }

    @Override
    public synchronized void prepareExit() {
        for (Process waiter : waiters) {
            waiter.destroyForcibly();
        }
    }

    /** Returns a script that runs its arguments in a new session. macOS has no {@code setsid} command. */
    String newSessionScript() {
        return "command -v perl >/dev/null && exec perl -MPOSIX -e 'POSIX::setsid(); exec @ARGV' \"$@\"; exec \"$@\"";
    }

    /** Returns a builder that runs a script of kvctl in a new session. The arguments begin with {@code $0}. */
    static ProcessBuilder detachScript(String script, String... arguments) {
        ProcessBuilder builder =
                CURRENT.isolate(Isolation.DETACHED, List.of(SHELL, "-c", script.replace("/proc", ProcFileSystem.ROOT)));
        builder.command().addAll(List.of(arguments));
        return builder.redirectInput(ProcessBuilder.Redirect.PIPE);
    }

    @Override
    public ProcessBuilder shell(String line) {
        return new ProcessBuilder(SHELL, "-c", line);
    }

    /** Like bash, ends the line only if its program has died of SIGINT. Without the trap, dash ends it in any case. */
    @Override
    public ProcessBuilder interactiveShell(String line) {
        return shell("trap '[ $? -ne 130 ] || exit 130' INT; " + line);
    }

    @Override
    public String quote(String value) {
        return value.matches("[A-Za-z0-9_./:=,+@-]+") ? value : "'" + value.replace("'", "'\\''") + "'";
    }

    @Override
    public List<String> prepareCommand(List<String> command) {
        PosixCommandLine.validate(command);
        return command;
    }

    @Override
    public Process startSuspender(List<ProcessId> processes, boolean areGroups) throws IOException {
        ProcessBuilder builder = detachScript(SUSPENDER_SCRIPT, "sh", areGroups ? "-" : "");
        processes.forEach(process -> builder.command().add(process.toShellArgument()));
        return builder.start();
    }

    @Override
    public ProgramTree startProgram(ProcessBuilder builder, String line, String workingDir) throws IOException {
        return new PosixProgramTree(builder, line, workingDir);
    }

    @Override
    public Path createKvctlScript(Path directory, Path java, Path jar) throws IOException {
        Path file = Files.writeString(
                directory.resolve("kvctl"),
                "#!" + SHELL + "\nKVCTL_JAVA=" + quote(java.toString()) + " exec " + SHELL + " " + quote(jar.toString())
                        + " \"$@\"\n");
        if (!file.toFile().setExecutable(true) || !Files.isExecutable(file)) {
            // The file system is mounted with noexec. A link works there, but starts without the CDS archive.
            Files.delete(file);
            Files.createSymbolicLink(file, jar);
        }
        return file;
    }

    @Override
    public CommandTree newCommandTree(CommandTree.Kind kind, String variable, String value) throws IOException {
        return new PosixCommandTree(kind, variable, value);
    }

    @Override
    public Optional<Process> startDirectoryWatchdog(Path directory, String variable) throws IOException {
        return Optional.of(PosixDirectoryWatchdog.start(directory, variable));
    }

    /** Relies on {@link System#console}, which cannot distinguish between the streams. */
    @Override
    public boolean isTerminal(int descriptor) {
        java.io.Console console = System.console();
        return console != null && console.isTerminal();
    }

    @Override
    public boolean isStdoutPipe() {
        return System.getProperty("kvctl.tty", "p").contains("p");
    }
}
