package kvctl.cli.command.lock;

import java.util.concurrent.CompletableFuture;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.shell.SignalDispatcher;
import org.jspecify.annotations.Nullable;

/**
 * Handles signals for {@code kvctl lock}. A signal ends the wait for the lock, and is forwarded to
 * the command once that runs. This class is thread-safe.
 */
final class SignalForwarder implements AutoCloseable {
    private final boolean hasTerminal;
    private final SignalDispatcher.Registration registration;
    private final CompletableFuture<Integer> firstExitCode = new CompletableFuture<>();
    private @Nullable ProcessTree target;
    private @Nullable String pendingSignal;

    SignalForwarder(Console console) {
        hasTerminal = console.isStdinTty() || console.isStdoutTty() || console.isStderrTty();
        registration = SignalDispatcher.intercept(name -> {
            onSignal(name);
            return true;
        });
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
        firstExitCode.complete(SignalDispatcher.exitCodeToEndBy(name));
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
        registration.close();
    }
}
