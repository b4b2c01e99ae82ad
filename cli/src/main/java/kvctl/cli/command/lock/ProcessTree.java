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
import kvctl.cluster.local.ProcessRef;

/**
 * A running command and its descendants. The command stays in kvctl's process group so that it can use the terminal,
 * and its descendants are therefore found by their parents. They are recorded before each signal, which may orphan
 * them. This class is thread-safe.
 *
 * <p>A watchdog shell kills the recorded processes and their descendants when its pipe from this JVM is closed. The
 * operating system closes that pipe however the JVM exits, even after SIGKILL.
 */
final class ProcessTree implements AutoCloseable {
    /**
     * Each line of input replaces the list of processes. A process is suspended before its children are listed, so that
     * it cannot start another one unnoticed.
     */
    private static final String WATCHDOG_SCRIPT = ProcessRef.IS_REUSED_FUNCTION + """
            trap '' HUP INT QUIT TERM TSTP
            kill_tree() {
              kill -s STOP "$1" || return
              for child in $(cat /proc/"$1"/task/*/children || pgrep -P "$1"); do kill_tree "$child"; done
              kill -s KILL "$1"
            }
            processes=
            while read -r line; do processes=$line; done
            for process in $processes; do is_reused "$process" || kill_tree "${process%:*}"; done
            """;

    private static final long WATCHDOG_TIMEOUT_MS = 100;

    private final Process watchdog;
    private final PrintStream watchdogInput;
    private final Process command;
    private final Set<ProcessRef> recorded = new LinkedHashSet<>();

    /** Starts the watchdog and the command. */
    ProcessTree(ProcessBuilder builder) throws IOException {
        watchdog = new ProcessBuilder("/bin/sh", "-c", WATCHDOG_SCRIPT, "kvctl-lock-watchdog")
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        watchdogInput = new PrintStream(watchdog.getOutputStream(), true, StandardCharsets.US_ASCII);
        try {
            command = builder.start();
        } catch (IOException e) {
            watchdogInput.close();
            throw e;
        }
        watchdogInput.println(command.pid() + ":"); // Reading the start time takes a moment, in which the JVM may die.
        ProcessRef.of(command.pid()).ifPresent(recorded::add);
        updateWatchdog();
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

    /** Returns whether the command or one of its recorded descendants is still running. */
    synchronized boolean isAlive() {
        if (recorded.removeIf(process -> process.life() == ProcessRef.Life.GONE)) {
            updateWatchdog();
        }
        return !recorded.isEmpty();
    }

    /** Records the current descendants, so that {@link #terminate} and {@link #kill} reach them even as orphans. */
    synchronized void recordDescendants() {
        if (isAlive()) {
            for (ProcessRef process : List.copyOf(recorded)) {
                ProcessHandle.of(process.pid()).stream()
                        .flatMap(ProcessHandle::descendants)
                        .forEach(descendant -> ProcessRef.of(descendant.pid()).ifPresent(recorded::add));
            }
            updateWatchdog();
        }
    }

    private void updateWatchdog() {
        watchdogInput.println(recorded.stream().map(ProcessRef::toShellArgument).collect(Collectors.joining(" ")));
    }

    /**
     * Sends a signal to the command.
     *
     * @param name the name of the signal, such as {@code TERM}
     */
    synchronized void signal(String name) {
        try {
            for (ProcessRef process : recorded) {
                if (process.pid() == command.pid()) {
                    process.signalGroup(name);
                }
            }
        } catch (IOException e) {
            // The command belongs to another user, as with sudo. It keeps the lock until it exits.
        }
    }

    /** Sends SIGTERM to the command and its descendants. */
    synchronized void terminate() {
        recordDescendants();
        recorded.forEach(ProcessRef::terminate);
    }

    /** Sends SIGKILL to the command and its descendants. */
    synchronized void kill() throws InterruptedException {
        if (isAlive()) {
            watchdogInput.close();
            if (!watchdog.waitFor(WATCHDOG_TIMEOUT_MS, TimeUnit.MILLISECONDS)) {
                recordDescendants();
            }
            recorded.forEach(ProcessRef::kill);
        }
    }

    /** Ends the watchdog, which kills any recorded process that is still running. */
    @Override
    public synchronized void close() {
        watchdogInput.close();
    }
}
