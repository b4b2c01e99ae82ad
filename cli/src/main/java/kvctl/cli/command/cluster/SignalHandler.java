package kvctl.cli.command.cluster;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.text.ExitCode;
import org.jline.utils.Signals;

/**
 * Handles SIGINT (Ctrl-C), SIGHUP and SIGTERM while this process supervises nodes. The first signal requests a graceful
 * shutdown, and the second forces an immediate exit.
 */
final class SignalHandler implements AutoCloseable {
    private final CountDownLatch first = new CountDownLatch(1);
    private final AtomicInteger code = new AtomicInteger();
    private final Map<String, Object> before = new LinkedHashMap<>();
    private final AtomicBoolean ending = new AtomicBoolean();
    private volatile Runnable onFirst = () -> {};

    /**
     * Installs the signal handlers.
     *
     * @param isProcess whether this command owns the process and therefore its signals; if false, no handlers are
     *     installed
     * @param onSecond the action that terminates everything immediately on a second signal
     */
    SignalHandler(boolean isProcess, Runnable onSecond) {
        if (!isProcess) {
            return;
        }
        Map.of("INT", ExitCode.INTERRUPTED.code(), "TERM", ExitCode.TERMINATED.code(), "HUP", 129)
                .forEach((name, exitCode) -> {
                    Runnable handler = () -> {
                        if (code.compareAndSet(0, exitCode) && !ending.get()) {
                            first.countDown();
                            onFirst.run();
                        } else {
                            onSecond.run();
                        }
                    };
                    before.put(name, Signals.register(name, handler));
                });
    }

    /**
     * Sets the action to run on the first signal, in the signal handler's thread. If a signal has already arrived, the
     * action runs immediately in the calling thread.
     */
    void onFirst(Runnable action) {
        onFirst = action;
        if (code() != 0) {
            action.run();
        }
    }

    /** Records that the graceful shutdown has begun, so that any further signal forces an immediate exit. */
    void nextIsSecond() {
        ending.set(true);
    }

    /** Returns the exit code that corresponds to the first signal, or 0 if no signal has arrived. */
    int code() {
        return code.get();
    }

    /** Waits up to the given time for the first signal and returns whether it has arrived. */
    boolean await(long ms) throws InterruptedException {
        return first.await(ms, TimeUnit.MILLISECONDS);
    }

    @Override
    public void close() {
        before.forEach((name, handler) -> {
            if (handler != null) {
                Signals.unregister(name, handler);
            }
        });
    }
}
