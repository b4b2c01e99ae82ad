package kvctl.cli.core.child;

import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;
import kvctl.cluster.platform.CommandTree;
import kvctl.cluster.platform.Platform;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;

/**
 * A user's program that runs as a child process, and its descendants. The program shares kvctl's terminal and receives
 * each signal once. No signal ends a wait for it, because it would then compete with the user's shell for the keyboard.
 */
public final class ChildProcess implements AutoCloseable {
    /** The time between two searches for the descendants of the running program. */
    private static final long SEARCH_INTERVAL_MS = 1_000;

    /** The longest time between SIGTERM and SIGKILL. */
    private static final long MAX_GRACE_PERIOD_MS = 10_000;

    private static final long KILL_TIMEOUT_MS = 1_000;
    private static final long POLL_INTERVAL_MS = 10;

    private final SignalForwarder signals;
    private final CommandTree processes;
    private final String variable;
    private final String value;
    private Process process;

    /** Prepares a child, whose descendants are recognized by an environment variable with a unique value. */
    public ChildProcess(SignalForwarder signals, CommandTree.Kind kind, String variable, String value)
            throws IOException {
        this.signals = signals;
        this.processes = Platform.CURRENT.newCommandTree(kind, variable, value);
        this.variable = variable;
        this.value = value;
    }

    /** Starts the program. Signals are held back until {@link #forwardSignals} or a wait for the program. */
    public Process start(ProcessBuilder builder) throws IOException {
        builder.environment().put(variable, value);
        process = processes.start(builder);
        return process;
    }

    void forwardSignals() {
        signals.forwardTo(processes);
    }

    /** Waits for the program, and returns its exit code. */
    public int waitFor() {
        waitFor(new CompletableFuture<>(), () -> Time.FOREVER_MS);
        return process.exitValue();
    }

    /** Waits until the program exits, the future completes, or no time remains. Interrupts are discarded. */
    public void waitFor(CompletableFuture<?> alternative, LongSupplier remainingMs) {
        forwardSignals();
        CompletableFuture<?> either = CompletableFuture.anyOf(process.onExit(), alternative);
        while (!await(either, Math.clamp(remainingMs.getAsLong(), 0, SEARCH_INTERVAL_MS))
                && remainingMs.getAsLong() > 0) {
            processes.recordDescendants();
        }
    }

    private static boolean await(CompletableFuture<?> future, long timeoutMs) {
        try {
            return Time.REAL.await(future, timeoutMs);
        } catch (InterruptedException e) {
            return false; // The REPL sends an interrupt only after it has cancelled the command.
        }
    }

    /** Returns whether a signal has asked the program to stop. */
    public boolean wasAskedToStop() {
        return signals.stopScope() != SignalForwarder.StopScope.NONE;
    }

    /** Excludes descendants from the waits and from SIGTERM. */
    public void spare(LongPredicate pids) {
        processes.spare(pids);
    }

    /** Waits for the descendants if they have all received a signal, because many skip their cleanup after a second one. */
    public void awaitSignalledProcesses(BooleanSupplier isTooLate) {
        if (signals.stopScope() == SignalForwarder.StopScope.GROUP) {
            awaitAll(MAX_GRACE_PERIOD_MS, isTooLate);
        }
    }

    /** Sends SIGTERM to the processes that are still running, and SIGKILL to those that outlast the grace period. */
    public void terminate(BooleanSupplier isTooLate) throws InterruptedException {
        if (!isTooLate.getAsBoolean()) {
            processes.terminate();
            awaitAll(MAX_GRACE_PERIOD_MS, isTooLate);
        }
        processes.kill();
        awaitAll(KILL_TIMEOUT_MS, () -> false);
    }

    private void awaitAll(long timeoutMs, BooleanSupplier isTooLate) {
        Poll.until(timeoutMs, POLL_INTERVAL_MS, () -> isTooLate.getAsBoolean() || !processes.isAlive());
    }

    /** Lets the remaining descendants outlive kvctl. */
    public void detach() {
        processes.detach();
    }

    @Override
    public void close() {
        processes.close();
    }
}
