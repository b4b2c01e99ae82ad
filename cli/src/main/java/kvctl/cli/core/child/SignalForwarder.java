package kvctl.cli.core.child;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import kvctl.cluster.platform.CommandTree;
import kvctl.ops.SignalDispatcher;
import org.jspecify.annotations.Nullable;

/**
 * Handles signals for a user's command. An early signal ends the wait before its start. Once the command runs, it
 * receives each signal once: a signal to kvctl's process group is forwarded only if the command has left that group.
 * This class is thread-safe.
 */
public final class SignalForwarder implements AutoCloseable {
    /** The processes that a signal which asks the command to stop has reached. */
    enum StopScope {
        NONE,
        COMMAND,
        GROUP
    }

    private static final Set<String> STOP_SIGNALS = Set.of("HUP", "INT", "TERM");

    /** How long a signal is held back, because {@code timeout} and systemd signal kvctl first and the others next. */
    private static final long FORWARDING_DELAY_MS = 50;

    /** The time after a signal to the group in which kvctl takes the same signal for its own copy. */
    private static final long DUPLICATE_WINDOW_NS = TimeUnit.MILLISECONDS.toNanos(500);

    private final SignalDispatcher.Registration registration;
    private final CompletableFuture<Integer> firstExitCode = new CompletableFuture<>();
    private final List<String> earlySignals = new ArrayList<>();
    private final Map<String, Long> lastGroupSignalNs = new HashMap<>();

    private @Nullable CommandTree target;
    private StopScope stopScope = StopScope.NONE;

    /** Creates a forwarder that keeps all signals from having any other effect on kvctl. */
    public SignalForwarder() {
        this(name -> true);
    }

    /** Creates a forwarder that also lets a signal take effect on kvctl, unless the predicate accepts its name. */
    SignalForwarder(Predicate<String> isOnlyForCommand) {
        registration = SignalDispatcher.intercept(name -> {
            boolean isConsumed = isOnlyForCommand.test(name);
            onSignal(name);
            return isConsumed;
        });
    }

    /** Returns a future of the exit code that corresponds to the first signal. */
    public CompletableFuture<Integer> firstExitCode() {
        return firstExitCode;
    }

    /** Starts forwarding signals, including those that arrived while the command was being started. */
    synchronized void forwardTo(CommandTree processes) {
        target = processes;
        earlySignals.forEach(this::forwardLater);
        earlySignals.clear();
    }

    /** Returns how the command was asked to stop, even if it has exited before kvctl has handled the signal. */
    synchronized StopScope stopScope() {
        handleGroupSignals();
        return stopScope;
    }

    private synchronized void onSignal(String name) {
        firstExitCode.complete(SignalDispatcher.exitCodeToEndBy(name));
        if (target == null) {
            earlySignals.add(name);
        } else {
            forwardLater(name);
        }
    }

    private void forwardLater(String name) {
        // The command may exit during the delay, and Windows does not tell that it had received the signal too.
        recordStop(name, StopScope.COMMAND);
        CompletableFuture.delayedExecutor(FORWARDING_DELAY_MS, TimeUnit.MILLISECONDS)
                .execute(() -> forwardUnlessSentToGroup(name));
    }

    private synchronized void forwardUnlessSentToGroup(String name) {
        handleGroupSignals();
        Long groupSignalNs = lastGroupSignalNs.get(name);
        if (groupSignalNs == null || System.nanoTime() - groupSignalNs > DUPLICATE_WINDOW_NS) {
            forward(name);
        }
    }

    private void handleGroupSignals() {
        for (String name : target.takeGroupSignals()) {
            SignalDispatcher.exitCodeToEndBy(name);
            recordStop(name, StopScope.GROUP);
            target.signalCommandGroup(name);
            lastGroupSignalNs.put(name, System.nanoTime());
        }
    }

    private void forward(String name) {
        target.recordDescendants();
        if (target.signalCommandGroup(name)) {
            recordStop(name, StopScope.GROUP);
        } else {
            recordStop(name, StopScope.COMMAND);
            target.signalCommand(name);
        }
    }

    private void recordStop(String name, StopScope scope) {
        if (STOP_SIGNALS.contains(name) && stopScope != StopScope.GROUP) {
            stopScope = scope;
        }
    }

    @Override
    public void close() {
        registration.close();
    }
}
