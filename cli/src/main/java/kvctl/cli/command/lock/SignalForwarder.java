package kvctl.cli.command.lock;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import kvctl.cli.core.output.Console;
import org.jline.utils.Signals;
import org.jspecify.annotations.Nullable;

/**
 * Handles SIGHUP, SIGINT and SIGTERM for {@code kvctl lock}. A signal ends the wait for the lock, and is forwarded to
 * the command once that runs. This class is thread-safe.
 */
final class SignalForwarder implements AutoCloseable {
    private static final Map<String, Integer> EXIT_CODES = Map.of("HUP", 129, "INT", 130, "TERM", 143);

    private final boolean hasTerminal;
    private final Map<String, Object> previousHandlers = new HashMap<>();
    private final CompletableFuture<Integer> firstExitCode = new CompletableFuture<>();
    private @Nullable ProcessTree target;
    private @Nullable String pendingSignal;

    SignalForwarder(Console console) {
        hasTerminal = console.isStdinTty() || console.isStdoutTty() || console.isStderrTty();
        for (String name : EXIT_CODES.keySet()) {
            previousHandlers.put(name, Signals.register(name, () -> onSignal(name)));
        }
    }

    /** Returns a future of the exit code that corresponds to the first signal. */
    CompletableFuture<Integer> firstExitCode() {
        return firstExitCode;
    }

    /** Starts forwarding signals, including one that arrived while the command was being started. */
    synchronized void forwardTo(ProcessTree processes) {
        target = processes;
        if (pendingSignal != null) {
            processes.recordDescendants();
            processes.signal(pendingSignal);
        }
    }

    private synchronized void onSignal(String name) {
        firstExitCode.complete(EXIT_CODES.get(name));
        if (target == null) {
            pendingSignal = name;
            return;
        }
        target.recordDescendants();
        // A terminal sends Ctrl-C to the command too, and many programs skip their cleanup after a second one.
        if (!(hasTerminal && name.equals("INT"))) {
            target.signal(name);
        }
    }

    @Override
    public void close() {
        previousHandlers.forEach((name, previous) -> {
            if (previous != null) {
                Signals.unregister(name, previous);
            }
        });
    }
}
