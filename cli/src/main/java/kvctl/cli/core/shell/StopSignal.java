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
 * reports its results, and the second terminates the process. In the REPL no handlers are installed, because the REPL
 * handles signals by cancelling the running command.
 */
public final class StopSignal implements AutoCloseable {
    private static final int HUNG_UP = 129;
    private static final long STEP_MS = 100;

    private final Shell shell;
    private final AtomicInteger code = new AtomicInteger();
    private final Map<String, Object> before = new TreeMap<>();

    public StopSignal(Shell shell) {
        this.shell = shell;
        if (!shell.isRepl() && shell.console().isProcess()) {
            take("INT", ExitCode.INTERRUPTED.code());
            take("TERM", ExitCode.TERMINATED.code());
            take("HUP", HUNG_UP);
        }
    }

    /**
     * Installs the handler for a signal. A repeated SIGHUP does not terminate the process, because a closing terminal
     * often sends it twice and no user is left waiting.
     */
    private void take(String signal, int exitCode) {
        before.put(signal, Signals.register(signal, () -> {
            if (!code.compareAndSet(0, exitCode) && exitCode != HUNG_UP) {
                Runtime.getRuntime().halt(exitCode);
            }
        }));
    }

    /** Returns the exit code for the signal or cancellation that requested the stop, or 0 if none did. */
    public int code() {
        int signalled = code.get();
        return signalled == 0 && shell.isCancelled() ? ExitCode.INTERRUPTED.code() : signalled;
    }

    public boolean isAsked() {
        return code() != 0;
    }

    /**
     * Waits for a stop request.
     *
     * @return false if no stop was requested within the timeout
     */
    public boolean await(long ms) {
        // Check again, because a second Ctrl-C can interrupt the wait between two polls.
        return Poll.until(ms, STEP_MS, this::isAsked) || isAsked();
    }

    /**
     * Waits until the future completes, normally or exceptionally.
     *
     * @return false if the timeout expires or a stop is requested first
     */
    public boolean await(CompletableFuture<?> future, long ms) {
        Time time = shell.time();
        long startNs = time.nowNs();
        for (long leftMs = ms; leftMs > 0 && !isAsked(); leftMs = ms - (time.nowNs() - startNs) / 1_000_000) {
            try {
                if (time.await(future, Math.min(leftMs, STEP_MS))) {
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
        before.forEach((signal, previous) -> {
            if (previous != null) {
                Signals.unregister(signal, previous);
            }
        });
    }
}
