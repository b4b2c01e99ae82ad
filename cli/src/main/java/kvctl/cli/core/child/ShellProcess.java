package kvctl.cli.core.child;

import java.io.IOException;
import java.util.UUID;
import kvctl.cluster.platform.CommandTree;
import kvctl.cluster.view.Poll;
import kvctl.ops.Cancellation;
import kvctl.ops.SignalDispatcher;
import kvctl.text.ExitCode;
import org.jspecify.annotations.Nullable;

/**
 * A line of the system shell that runs as a {@link ChildProcess} in the course of a command. A signal that terminates kvctl
 * also ends the line's processes, and kvctl exits only after them. This class is thread-safe.
 */
public final class ShellProcess implements AutoCloseable {
    /** How the line relates to kvctl's own command. */
    public enum Role {
        /** The user works with the program, as with an editor. Ctrl-C cancels the command only if it kills the program. */
        FOREGROUND,
        /** The program reads the command's output. Ctrl-C stops both, and other signals reach the command first. */
        PIPE
    }

    private static final String VARIABLE = "KVCTL_CHILD_ID";

    /** How long kvctl waits for its own copy of a signal that the program has already received. */
    private static final long DISPATCH_TIMEOUT_MS = 2_000;

    private final Cancellation cancellation;
    private final Role role;
    private final SignalForwarder signals;
    private final SignalDispatcher.Registration awaitBeforeExit;
    private @Nullable ChildProcess child;
    private @Nullable Process process;
    private boolean isFinished;
    private boolean wasAskedToStop;
    private volatile boolean isTerminating;

    public ShellProcess(Cancellation cancellation, Role role) {
        this.cancellation = cancellation;
        this.role = role;
        this.signals = new SignalForwarder(this::isOnlyForProgram);
        this.awaitBeforeExit = SignalDispatcher.on(SignalDispatcher.Event.AWAIT_CHILD, this::finish);
    }

    private boolean isOnlyForProgram(String signal) {
        if (signal.equals("INT")) {
            return role == Role.FOREGROUND;
        }
        isTerminating = true;
        return false;
    }

    /** Starts the line, unless the command has been cancelled. */
    public synchronized Process start(ProcessBuilder builder) throws IOException {
        child = new ChildProcess(
                signals,
                CommandTree.Kind.SHELL_LINE,
                VARIABLE,
                UUID.randomUUID().toString());
        cancellation.throwIfCancelled();
        process = child.start(builder);
        if (role == Role.FOREGROUND) {
            child.forwardSignals();
        }
        return process;
    }

    /** Waits for the started line, and returns its exit code. Only the command's thread may call this method. */
    public synchronized int waitFor() {
        finish();
        int exitCode = process.exitValue();
        if (role == Role.FOREGROUND) {
            if (isTerminating || wasAskedToStop && exitCode == ExitCode.INTERRUPTED.code()) {
                cancellation.cancel();
            } else {
                cancellation.clear(); // The REPL has its own handler, which cancels the command at every Ctrl-C.
            }
        }
        return exitCode;
    }

    /** Returns whether the line, which has exited, received Ctrl-C or another request to stop. */
    public synchronized boolean wasAskedToStop() {
        return wasAskedToStop;
    }

    private synchronized void finish() {
        if (process == null || isFinished) {
            return;
        }
        isFinished = true;
        child.waitFor();
        Thread.interrupted();
        wasAskedToStop = child.wasAskedToStop();
        if (wasAskedToStop) {
            Poll.until(DISPATCH_TIMEOUT_MS, 1, () -> signals.firstExitCode().isDone() || cancellation.isCancelled());
        }
        try {
            if (isTerminating) {
                child.awaitSignalledProcesses(() -> false);
                child.terminate(() -> false);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Waits for the line if it is still running, so its input must have been closed. */
    @Override
    public synchronized void close() {
        try (signals;
                awaitBeforeExit) {
            finish();
        } finally {
            if (child != null) {
                child.close();
            }
        }
    }
}
