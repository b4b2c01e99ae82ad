package kvctl.cli.core.shell;

import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;
import kvctl.text.ExitCode;
import org.jline.utils.Signals;

/**
 * Handles SIGINT (Ctrl-C), SIGTERM and SIGHUP while a workload runs. The first signal stops the workload, which then
 * reports its results, and the second terminates the process unless it is a {@linkplain DuplicateSignalFilter
 * duplicate}. In the REPL no handlers are installed, because the REPL handles signals by cancelling the running
 * command.
 */
public final class StopSignalHandler implements AutoCloseable {
    private static final int SIGHUP_EXIT_CODE = 129;
    private static final long POLL_INTERVAL_MS = 100;

    private final Shell shell;
    private final AtomicInteger signalExitCode = new AtomicInteger();
    private final DuplicateSignalFilter duplicates = new DuplicateSignalFilter();
    private final Map<String, Object> previousHandlers = new TreeMap<>();

    public StopSignalHandler(Shell shell) {
        this.shell = shell;
        if (!shell.isRepl() && shell.console().ownsProcessStreams()) {
            installHandler("INT", ExitCode.INTERRUPTED.code());
            installHandler("TERM", ExitCode.TERMINATED.code());
            installHandler("HUP", SIGHUP_EXIT_CODE);
        }
    }

    /**
     * Installs the handler for a signal. A repeated SIGHUP does not terminate the process, because a closing terminal
     * often sends it twice and no user is left waiting.
     */
    private void installHandler(String signal, int exitCode) {
        previousHandlers.put(signal, Signals.register(signal, () -> {
            if (!duplicates.isDuplicate(signal, System.nanoTime())
                    && !signalExitCode.compareAndSet(0, exitCode)
                    && exitCode != SIGHUP_EXIT_CODE) {
                Runtime.getRuntime().halt(exitCode);
            }
        }));
    }

    /** Returns the exit code for the signal or cancellation that requested the stop, or 0 if none did. */
    public int exitCode() {
        int signalled = signalExitCode.get();
        return signalled == 0 && shell.isCancelled() ? ExitCode.INTERRUPTED.code() : signalled;
    }

    public boolean isStopRequested() {
        return exitCode() != 0;
    }

    /**
     * Waits for a stop request.
     *
     * @return false if no stop was requested within the timeout
     */
    public boolean awaitStop(long timeoutMs) {
        // Check for a stop request once more, because a second Ctrl-C can interrupt the wait between two polls.
        return Poll.until(timeoutMs, POLL_INTERVAL_MS, this::isStopRequested) || isStopRequested();
    }

    /**
     * Waits until the future completes, normally or exceptionally.
     *
     * @return false if the timeout expires or a stop is requested first
     */
    public boolean awaitFutureOrStop(CompletableFuture<?> future, long timeoutMs) {
        Time time = shell.clock();
        long startNs = time.nowNs();
        for (long leftMs = timeoutMs;
                leftMs > 0 && !isStopRequested();
                leftMs = timeoutMs - (time.nowNs() - startNs) / 1_000_000) {
            try {
                if (time.await(future, Math.min(leftMs, POLL_INTERVAL_MS))) {
                    return true;
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return false;
            }
        }
        return false;
    }

    @Override
    public void close() {
        previousHandlers.forEach((signal, previous) -> {
            if (previous != null) {
                Signals.unregister(signal, previous);
            }
        });
    }
}
