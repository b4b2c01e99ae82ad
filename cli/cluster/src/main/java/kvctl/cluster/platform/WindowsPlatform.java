package kvctl.cluster.platform;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The platform for 64-bit Windows. A process and its descendants take the place of a process group. */
final class WindowsPlatform implements Platform {

    /**
     * Avoids a temporary directory whose name is not in the system's code page, from which the JVM cannot load a library.
     * In the system's own directory, users have no access to each other's files.
     */
    WindowsPlatform() {
        String temp = System.getProperty("java.io.tmpdir");
        boolean isUsable = Charset.forName(System.getProperty("sun.jnu.encoding"))
                        .newEncoder()
                        .canEncode(temp)
                && new File(temp).isDirectory();
        if (!isUsable && System.getProperty("jna.tmpdir") == null) {
            System.setProperty("jna.tmpdir", System.getenv("SystemRoot") + "\\Temp");
        }
    }

    @Override
    public ProcessId.State readState(long pid) {
        return Win32.isSuspended(pid) ? ProcessId.State.PAUSED : ProcessId.State.RUNNING;
    }

    /** Reads only Java processes, because security software distrusts a program that reads the memory of all. */
    @Override
    public Optional<String[]> readCommandLine(long pid) {
        return ProcessHandle.of(pid)
                .flatMap(process -> process.info().command())
                .filter(executable -> executable.endsWith("\\java.exe"))
                .map(executable ->
                        WindowsCommandLine.split(Win32.readCommandLine(pid)).toArray(String[]::new));
    }

    @Override
    public long readBootTimeMs() {
        return System.currentTimeMillis() - Win32.readUptimeMs();
    }

    /** Waits for a named event, because Windows has no SIGTERM. */
    @Override
    public void acceptTerminationRequests() {
        Thread listener = new Thread(
                () -> {
                    if (Win32.awaitEvent(terminationEvent(ProcessHandle.current()))) {
                        Runtime.getRuntime().exit(0);
                    }
                },
                "termination-listener");
        listener.setDaemon(true);
        listener.start();
    }

    @Override
    public void terminate(ProcessHandle process) {
        if (!Win32.setEvent(terminationEvent(process))) {
            process.destroyForcibly();
        }
    }

    private static String terminationEvent(ProcessHandle process) {
        return "Global\\kvctl-terminate-" + ProcessId.of(process).startMs() + "-" + process.pid();
    }

    @Override
    public void signal(long pid, String name, boolean toGroup) throws IOException {
        if (pid == ProcessHandle.current().pid()) {
            return; // Only an exit code can report a signal.
        }
        List<ProcessHandle> processes = ProcessHandle.of(pid)
                .map(root -> ProcessId.of(root).findHandles(toGroup))
                .orElse(List.of());
        switch (name) {
            case "STOP", "CONT" -> WindowsSuspender.setSuspended(processes, name.equals("STOP"));
            case "TERM" -> processes.forEach(this::terminate);
            case "KILL" -> processes.forEach(ProcessHandle::destroyForcibly);
            default -> throw new IOException("Windows has no signal " + name);
        }
    }

    /** Needs no wrapper, because the JDK gives a child that inherits no stream a hidden console of its own. */
    @Override
    public ProcessBuilder isolate(Isolation isolation, List<String> command) {
        return new ProcessBuilder(new ArrayList<>(command)).redirectInput(new File("NUL"));
    }

    @Override
    public ProcessBuilder shell(String line) {
        // In a program such as ./my-raft, cmd would take the slash for an option.
        String program = line.split(" ", 2)[0];
        String command = program.replace('/', '\\') + line.substring(program.length());
        // The JDK passes a quoted argument unchanged, and /s makes cmd remove exactly these quotes.
        return new ProcessBuilder("cmd.exe", "/d", "/s", "/c", '"' + command + (command.endsWith("\\") ? " \"" : "\""));
    }

    @Override
    public String defaultEditor() {
        return "notepad";
    }

    @Override
    public String quote(String value) {
        return WindowsCommandLine.quote(value);
    }

    @Override
    public List<String> prepareCommand(List<String> command) {
        return WindowsCommandLine.prepare(command);
    }

    @Override
    public Process startSuspender(List<ProcessId> processes, boolean areGroups) throws IOException {
        return WindowsSuspender.start(processes, areGroups);
    }

    @Override
    public ProgramTree startProgram(ProcessBuilder builder, String line, String workingDir) throws IOException {
        boolean hasDirectory =
                new File(workingDir).isDirectory(); // Otherwise the exit is diagnosed, as on other systems.
        WindowsJob job = new WindowsJob(CommandTree.Kind.SUPERVISED);
        job.start(builder.command(shell(hasDirectory ? line : "exit 1").command())
                .directory(hasDirectory ? new File(workingDir) : null));
        return job;
    }

    @Override
    public Path createKvctlScript(Path directory, Path java, Path jar) throws IOException {
        String line = "@\"" + java + "\" -jar \"" + jar + "\"";
        return Files.writeString(directory.resolve("kvctl.cmd"), line.replace("%", "%%") + " %*\r\n");
    }

    @Override
    public CommandTree newCommandTree(CommandTree.Kind kind, String variable, String value) {
        return new WindowsJob(kind);
    }

    /** Bypasses {@code java.exe}, which reduces arguments to the ANSI code page and expands wildcards. */
    @Override
    public String[] recoverArguments(Class<?> mainClass, String[] args) {
        return WindowsCommandLine.findMainArguments(Win32.readOwnCommandLine(), mainClass.getName(), args);
    }

    @Override
    public boolean isTerminal(int descriptor) {
        return WindowsConsole.isConsole(descriptor);
    }

    @Override
    public boolean isStdoutPipe() {
        return !WindowsConsole.isStdoutFile();
    }

    @Override
    public int openConsole() {
        return WindowsConsole.open();
    }

    @Override
    public void enableInterruptKey() {
        WindowsConsole.enableProcessedInput();
    }

    @Override
    public Path nativeLibraryDir() {
        return Path.of(System.getProperty("jna.tmpdir", System.getProperty("java.io.tmpdir")));
    }

    @Override
    public void prepareExit() {
        WindowsConsole.restore();
    }

    @Override
    public InputStream openStdin() {
        return isTerminal(0) ? new WindowsConsole() : Platform.super.openStdin();
    }
}
