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
 * Ctrl-C, SIGTERM and the terminal's hang-up while a load runs: the first ends the load, which then says what it
 * measured, the second ends the process. In the REPL signals are the REPL's, and it cancels the running command.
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

    /** A terminal that closes often says so twice, and nobody is left there who could be impatient. */
    private void take(String signal, int exitCode) {
        before.put(signal, Signals.register(signal, () -> {
            if (!code.compareAndSet(0, exitCode) && exitCode != HUNG_UP) {
                Runtime.getRuntime().halt(exitCode);
            }
        }));
    }

    /** The exit code for how it was stopped; 0 if it was not. */
    public int code() {
        int signalled = code.get();
        return signalled == 0 && shell.isCancelled() ? ExitCode.INTERRUPTED.code() : signalled;
    }

    public boolean isAsked() {
        return code() != 0;
    }

    /** Waits for it. @return false if nobody asked for it in that time */
    public boolean await(long ms) {
        return Poll.until(ms, STEP_MS, this::isAsked) || isAsked(); // The second Ctrl-C ends a wait between two looks.
    }

    /** Waits until the future is done, in whatever way. @return false if the time is over first, or somebody asked to stop */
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
