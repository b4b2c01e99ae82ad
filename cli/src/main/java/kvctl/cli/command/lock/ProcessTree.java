package kvctl.cli.command.lock;

import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import kvctl.cli.program.process.ProcessTable;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.process.NodeLauncher;

/**
 * A running command and its descendants. The command stays in kvctl's process group so that it can use the terminal.
 * Its descendants are found by their parents and, on Linux, by the holder id in their environment. This class is
 * thread-safe.
 *
 * <p>A watchdog shell kills these processes when its pipe from this JVM is closed. The operating system closes that
 * pipe however the JVM exits. The watchdog has its own session, so it survives SIGKILL to kvctl's process group.
 */
final class ProcessTree implements AutoCloseable {
    static final String HOLDER_VARIABLE = "KVCTL_LOCK_HOLDER";

    /**
     * The argument is the holder's environment entry, and each line of input replaces the list of known processes. A
     * process is suspended before its children are listed, so that it cannot start another one unnoticed.
     */
    private static final String WATCHDOG_SCRIPT = ProcessRef.IS_REUSED_FUNCTION + """
            trap '' HUP INT QUIT TERM TSTP USR1 USR2 PIPE
            kill_tree() {
              kill -s STOP "$1" || return
              for child in $(cat /proc/"$1"/task/*/children || pgrep -P "$1"); do kill_tree "$child"; done
              kill -s KILL "$1"
            }
            echo
            processes=
            while read -r line; do processes=$line; done
            for process in $processes; do is_reused "$process" || kill_tree "${process%:*}"; done
            for attempt in 1 2 3 4 5 6 7 8 9 10; do
              files=$(grep -lF "$1" /proc/[0-9]*/environ)
              [ -n "$files" ] || break
              for file in $files; do file=${file#/proc/}; kill_tree "${file%/*}"; done
            done
            """;

    private static final long WATCHDOG_TIMEOUT_MS = 100;

    private final ProcessTable processTable = new ProcessTable(HOLDER_VARIABLE);
    private final String holder;
    private final Process watchdog;
    private final PrintStream watchdogInput;
    private final Set<ProcessHandle> members = new LinkedHashSet<>();
    private volatile Process command;
    private List<ProcessRef> running = List.of();

    /** Starts the watchdog and waits until it is ready. */
    ProcessTree(String holder) throws IOException {
        this.holder = holder;
        ProcessBuilder shell = new ProcessBuilder("/bin/sh", "-c", NodeLauncher.NEW_SESSION_SCRIPT, "sh");
        shell.command()
                .addAll(List.of(
                        "/bin/sh", "-c", WATCHDOG_SCRIPT, "kvctl-lock-watchdog", HOLDER_VARIABLE + "=" + holder));
        watchdog = shell.redirectError(ProcessBuilder.Redirect.DISCARD).start();
        watchdogInput = new PrintStream(watchdog.getOutputStream(), true, StandardCharsets.US_ASCII);
        if (watchdog.getInputStream().read() < 0) {
            throw new IOException("its watchdog has exited");
        }
    }

    /** Starts the command, whose environment must have the holder id in {@link #HOLDER_VARIABLE}. */
    synchronized void start(ProcessBuilder builder) throws IOException {
        command = builder.start();
        watchdogInput.println(command.pid() + ":"); // Reading the start time takes a moment, in which the JVM may die.
        members.add(command.toHandle());
        updateRunning();
    }

    CompletableFuture<?> onExit() {
        return command.onExit();
    }

    boolean isCommandAlive() {
        return command.isAlive();
    }

    /** Waits for the command and returns its exit code, which is 128 plus the signal's number if a signal ended it. */
    int exitCode() throws InterruptedException {
        return command.waitFor();
    }

    /** Returns whether the command or one of its descendants is still running. */
    synchronized boolean isAlive() {
        if (running.stream().allMatch(process -> process.life() == ProcessRef.Life.GONE)) {
            recordDescendants();
        }
        return !running.isEmpty();
    }

    /** Records the current descendants, so that they are still known as orphans that have cleared their environment. */
    synchronized void recordDescendants() {
        members.removeIf(member -> !member.isAlive());
        processTable.addDescendants(members, holder);
        updateRunning();
    }

    private void updateRunning() {
        running = members.stream()
                .flatMap(member -> ProcessRef.of(member.pid()).filter(process -> member.isAlive()).stream())
                .filter(process -> process.life() != ProcessRef.Life.GONE)
                .toList();
        watchdogInput.println(running.stream().map(ProcessRef::toShellArgument).collect(Collectors.joining(" ")));
    }

    /** Sends a signal such as {@code TERM} to the command alone. */
    void signalCommand(String name) {
        sendSignal(name, command.pid());
    }

    /** Sends a signal to the process group that the command leads, and returns false if it leads none. */
    boolean signalCommandGroup(String name) {
        return sendSignal(name, -command.pid());
    }

    /** Returns false also if the command belongs to another user, as with sudo. It keeps the lock until it exits. */
    private boolean sendSignal(String name, long target) {
        try {
            return command.isAlive()
                    && new ProcessBuilder("/bin/sh", "-c", "kill -s " + name + " -- " + target)
                                    .start()
                                    .onExit()
                                    .join()
                                    .exitValue()
                            == 0;
        } catch (IOException e) {
            return false;
        }
    }

    /** Sends SIGTERM to the command and its descendants. */
    synchronized void terminate() {
        recordDescendants();
        running.forEach(ProcessRef::terminate);
    }

    /** Sends SIGKILL to the command and its descendants. */
    synchronized void kill() throws InterruptedException {
        if (isAlive()) {
            watchdogInput.close();
            watchdog.waitFor(WATCHDOG_TIMEOUT_MS, TimeUnit.MILLISECONDS);
            recordDescendants();
            running.forEach(ProcessRef::kill);
        }
    }

    /** Lets the remaining descendants outlive kvctl. */
    void detach() {
        watchdog.toHandle().destroyForcibly();
    }

    /** Ends the watchdog, which kills the processes that are still running unless they have been detached. */
    @Override
    public synchronized void close() {
        watchdogInput.close();
    }
}
