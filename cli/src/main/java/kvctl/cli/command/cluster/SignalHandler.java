package kvctl.cli.command.cluster;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.cli.core.shell.DuplicateSignalFilter;
import kvctl.text.ExitCode;
import org.jline.utils.Signals;

/**
 * Handles SIGINT (Ctrl-C), SIGHUP and SIGTERM while this process supervises nodes. The first signal requests a graceful
 * shutdown, and the second forces an immediate exit unless it is a {@linkplain DuplicateSignalFilter duplicate}.
 */
final class SignalHandler implements AutoCloseable {
    private final CountDownLatch firstSignal = new CountDownLatch(1);
    private final AtomicInteger signalExitCode = new AtomicInteger();
    private final DuplicateSignalFilter duplicates = new DuplicateSignalFilter();
    private final Map<String, Object> previousHandlers = new LinkedHashMap<>();
    private final AtomicBoolean shuttingDown = new AtomicBoolean();
    private volatile Runnable onFirstSignal = () -> {};

    /**
     * Installs the signal handlers.
     *
     * @param isProcess whether this command owns the process and therefore its signals; if false, no handlers are
     *     installed
     * @param onSecondSignal the action that terminates everything immediately on a second signal
     */
    SignalHandler(boolean isProcess, Runnable onSecondSignal) {
        if (!isProcess) {
            return;
        }
        Map.of("INT", ExitCode.INTERRUPTED.code(), "TERM", ExitCode.TERMINATED.code(), "HUP", 129)
                .forEach((name, exitCode) -> {
                    Runnable handler = () -> {
                        if (duplicates.isDuplicate(name, System.nanoTime())) {
                            return;
                        }
                        if (signalExitCode.compareAndSet(0, exitCode) && !shuttingDown.get()) {
                            firstSignal.countDown();
                            onFirstSignal.run();
                        } else {
                            onSecondSignal.run();
                        }
                    };
                    previousHandlers.put(name, Signals.register(name, handler));
                });
    }

    /**
     * Sets the action to run on the first signal, in the signal handler's thread. If a signal has already arrived, the
     * action runs immediately in the calling thread.
     */
    void setFirstSignalAction(Runnable action) {
        onFirstSignal = action;
        if (exitCode() != 0) {
            action.run();
        }
    }

    /** Records that the graceful shutdown has begun, so that any further signal forces an immediate exit. */
    void markShuttingDown() {
        shuttingDown.set(true);
    }

    /** Returns the exit code that corresponds to the first signal, or 0 if no signal has arrived. */
    int exitCode() {
        return signalExitCode.get();
    }

    /** Waits up to the given time for the first signal and returns whether it has arrived. */
    boolean awaitSignal(long timeoutMs) throws InterruptedException {
        return firstSignal.await(timeoutMs, TimeUnit.MILLISECONDS);
    }

    @Override
    public void close() {
        previousHandlers.forEach((name, handler) -> {
            if (handler != null) {
                Signals.unregister(name, handler);
            }
        });
    }
}
