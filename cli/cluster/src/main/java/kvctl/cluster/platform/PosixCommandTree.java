package kvctl.cluster.platform;

import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A running command and its descendants. The command stays in kvctl's process group so that it can use the terminal.
 * Its descendants are found by their parents and, on Linux, by a variable in their environment. This class is
 * thread-safe.
 *
 * <p>A watchdog shell kills the processes of a supervised tree when its pipe from this JVM is closed. The operating system closes that
 * pipe however the JVM exits. The watchdog has its own session, so it survives SIGKILL to kvctl's process group.
 */
final class PosixCommandTree implements CommandTree {

    /**
     * The argument is the tree's environment entry, and each line of input replaces the list of known processes. A
     * process is suspended before its children are listed, so that it cannot start another one unnoticed.
     */
    private static final String WATCHDOG_SCRIPT = PosixPlatform.IS_REUSED_FUNCTION + """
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

    /** Limits the search for new processes, because those of another user cannot be suspended. */
    private static final int MAX_SUSPEND_ROUNDS = 10;

    private final Kind kind;
    private final ProcessTable processTable;
    private final String value;
    private final @Nullable Process watchdog;
    private final GroupSignalDetector groupSignals;
    private final PrintStream watchdogInput;
    private final Set<ProcessHandle> members = new LinkedHashSet<>();
    private volatile Process command;
    private List<ProcessId> running = List.of();
    private LongPredicate isSpared;

    PosixCommandTree(Kind kind, String variable, String value) throws IOException {
        this.kind = kind;
        this.processTable = new ProcessTable(variable);
        this.value = value;
        isSpared = kind == Kind.SHELL_LINE ? processTable::isInOtherSession : pid -> false;
        watchdog = kind == Kind.SUPERVISED ? startWatchdog(variable + "=" + value) : null;
        watchdogInput = openInput(watchdog);
        groupSignals = new GroupSignalDetector();
    }

    /** Starts the watchdog and waits until it is ready. */
    private static Process startWatchdog(String environmentEntry) throws IOException {
        Process watchdog = PosixPlatform.detachScript(WATCHDOG_SCRIPT, "kvctl-lock-watchdog", environmentEntry)
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        if (watchdog.getInputStream().read() < 0) {
            throw new IOException("its watchdog has exited");
        }
        return watchdog;
    }

    /** Returns a stream that ignores errors, because a helper may have been killed. */
    private static PrintStream openInput(@Nullable Process helper) {
        OutputStream input = helper == null ? OutputStream.nullOutputStream() : helper.getOutputStream();
        return new PrintStream(input, true, StandardCharsets.US_ASCII);
    }

    @Override
    public synchronized Process start(ProcessBuilder builder) throws IOException {
        command = builder.start();
        watchdogInput.println(command.pid() + ":"); // Reading the start time takes a moment, in which the JVM may die.
        members.add(command.toHandle());
        updateRunning();
        return command;
    }

    @Override
    public synchronized boolean isAlive() {
        if (running.stream().allMatch(ProcessId::hasExited)) {
            recordDescendants();
        }
        return !running.isEmpty();
    }

    @Override
    public synchronized void spare(LongPredicate pids) {
        isSpared = isSpared.or(pids);
        updateRunning();
    }

    @Override
    public synchronized void recordDescendants() {
        members.removeIf(member -> !member.isAlive());
        processTable.addDescendants(members, value);
        updateRunning();
    }

    private void updateRunning() {
        running = members.stream()
                .flatMap(member -> Stream.of(ProcessId.of(member)).filter(process -> member.isAlive()))
                .filter(process -> !process.hasExited() && !isSpared.test(process.pid()))
                .toList();
        watchdogInput.println(running.stream().map(ProcessId::toShellArgument).collect(Collectors.joining(" ")));
    }

    @Override
    public synchronized void signalCommand(String name) {
        if (kind == Kind.SHELL_LINE && name.equals("INT")) { // A shell would only wait for its program.
            running.forEach(process -> sendSignal(name, process.pid()));
        } else {
            sendSignal(name, command.pid());
        }
    }

    @Override
    public boolean signalCommandGroup(String name) {
        return sendSignal(name, -command.pid());
    }

    @Override
    public Set<String> takeGroupSignals() {
        return groupSignals.takeSignals();
    }

    /** Returns false also if the command belongs to another user, as with sudo. It keeps the lock until it exits. */
    private boolean sendSignal(String name, long target) {
        try {
            if (Math.abs(target) == command.pid() && !command.isAlive()) {
                return false;
            }
            Platform.CURRENT.signal(target, name, false);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** Suspends the processes until all have the signal, so that none can start another one unnoticed. */
    @Override
    public synchronized void terminate() {
        Set<ProcessId> suspended = new HashSet<>();
        List<PrintStream> suspenderInputs = new ArrayList<>();
        try {
            recordDescendants();
            while (suspended.addAll(running) && suspenderInputs.size() < MAX_SUSPEND_ROUNDS) {
                Process suspender = Platform.CURRENT.startSuspender(running, false);
                suspenderInputs.add(openInput(suspender));
                suspender.getInputStream().read();
                recordDescendants();
            }
        } catch (IOException e) {
            // No process can be started. The known ones still get the signal, and kill() finds the others.
        } finally {
            running.forEach(ProcessId::terminate);
            suspenderInputs.forEach(PrintStream::close);
        }
    }

    @Override
    public synchronized void kill() throws InterruptedException {
        if (isAlive()) {
            watchdogInput.close();
            if (watchdog != null) {
                watchdog.waitFor(WATCHDOG_TIMEOUT_MS, TimeUnit.MILLISECONDS);
            }
            recordDescendants();
            running.forEach(ProcessId::kill);
        }
    }

    @Override
    public void detach() {
        if (watchdog != null) {
            watchdog.toHandle().destroyForcibly();
        }
    }

    @Override
    public synchronized void close() {
        groupSignals.close();
        watchdogInput.close();
    }
}
