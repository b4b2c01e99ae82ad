package kvctl.ops;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import kvctl.cluster.platform.Platform;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;
import kvctl.ops.output.MonitoredOutputStream;
import kvctl.ops.output.TemporaryFiles;
import kvctl.ops.syntax.InterruptPolicy;
import kvctl.text.ExitCode;
import org.jspecify.annotations.Nullable;
import sun.misc.Signal;
import sun.misc.SignalHandler;

/**
 * The signal handler of the process. It turns SIGHUP, SIGINT, SIGTERM, SIGUSR1 and SIGUSR2 into a cancellation of the
 * running command, waits as long as the command's {@link InterruptPolicy} allows, and then ends the process by the same
 * signal, because bash continues a script after Ctrl-C if the program merely exits. A command can open a
 * {@link StopRequest} to stop by itself, or {@link #intercept} signals. The JVM reserves SIGQUIT.
 *
 * <p>JVM shutdown hooks do not run; use {@link #on} instead. Every command pays for {@link #install} and {@link #exit},
 * so they use neither lambdas nor JLine's reflective wrapper. This class is thread-safe, and each signal is handled on
 * a new thread.
 */
public final class SignalDispatcher implements SignalHandler {
    private static final int SIGNAL_EXIT_CODE_BASE = 128;
    private static final long POLL_INTERVAL_MS = 10;
    private static final long SHORT_WAIT_MS = 2_000;
    private static final long MAX_CLEANUP_MS = 60_000;
    private static final long MAX_BLOCKED_OUTPUT_MS = 5_000;
    private static final long DUPLICATE_WINDOW_MS = 2_000;
    private static final List<String> SIGNAL_NAMES = List.of("HUP", "INT", "TERM", "USR1", "USR2");

    /** The time that a sender may need between the processes of a pipeline. */
    private static final long SEND_DELAY_MS = 10;

    /** The time allowed for a signal to reach its handler on a system where its progress cannot be observed. */
    private static final long DISPATCH_DELAY_MS = 100;

    /** The occasions for a registered action. */
    public enum Event {
        /** The first signal has arrived, whether or not a {@link StopRequest} is open. */
        STOP,
        /** The process has begun to terminate. The action cleans up background work, which no cancellation reaches. */
        TERMINATE,
        /** The process has cleaned up, or was told not to. The action waits for a child process, with no time limit. */
        AWAIT_CHILD,
        /** The process is about to end although its command has not finished. The action must be quick. */
        ABORT
    }

    /** A registration that is in effect until it is closed. */
    public interface Registration extends AutoCloseable {
        @Override
        void close();
    }

    private static final Map<Runnable, Event> ACTIONS = new ConcurrentHashMap<>();
    private static final Map<Integer, Signal> SIGNALS_BY_EXIT_CODE = new ConcurrentHashMap<>();
    private static final List<Predicate<String>> INTERCEPTORS = new CopyOnWriteArrayList<>();
    private static volatile @Nullable SignalDispatcher installed;
    private static volatile boolean isCommandFinished;

    private final Cancellation cancellation;
    private volatile @Nullable Signal firstSignal;
    private volatile boolean isTerminating;
    private volatile int openStopRequests;
    private long firstSignalNs;

    private SignalDispatcher(Cancellation cancellation) {
        this.cancellation = cancellation;
    }

    /** Makes signals cancel the commands of the given context. A signal that the process inherited as ignored stays so. */
    public static void install(OperationContext context) {
        installed = new SignalDispatcher(context.cancellation());
        installed.registerHandlers();
    }

    private void registerHandlers() {
        // The JVM suspends threads with SIGUSR2 unless the launcher has assigned it another signal.
        boolean isUsr2Free = System.getenv("_JAVA_SR_SIGNUM") != null;
        for (String name : SIGNAL_NAMES) {
            try {
                if ((isUsr2Free || !name.equals("USR2")) && SIG_IGN.equals(Signal.handle(new Signal(name), this))) {
                    Signal.handle(new Signal(name), SIG_IGN);
                }
            } catch (IllegalArgumentException e) {
                // With -Xrs, the JVM refuses handlers and the signal keeps its default action.
            }
        }
    }

    /** Registers an action that runs on its own thread when the event occurs, or now for a past {@code STOP}. */
    public static Registration on(Event event, Runnable action) {
        ACTIONS.put(action, event);
        if (event == Event.STOP && installed != null && installed.firstSignal != null) {
            action.run();
        }
        return () -> ACTIONS.remove(action);
    }

    /**
     * Offers each signal to a handler first. The latest handler precedes the earlier ones.
     *
     * @param handler receives a name such as {@code TERM}, and returns true if the signal is to have no other effect
     */
    public static Registration intercept(Predicate<String> handler) {
        INTERCEPTORS.addFirst(handler);
        return () -> {
            INTERCEPTORS.remove(handler);
            if (installed != null && INTERCEPTORS.isEmpty()) {
                installed.registerHandlers(); // JLine replaces the handler of SIGINT while the REPL runs.
            }
        };
    }

    /** Returns the exit code of the named signal. If the command exits with that code, the process ends by the signal. */
    public static int exitCodeToEndBy(String name) {
        Signal signal = new Signal(name);
        SIGNALS_BY_EXIT_CODE.put(exitCodeOf(signal), signal);
        return exitCodeOf(signal);
    }

    /** Keeps the first signal from terminating the process. The signal is forgotten once the last deferral is closed. */
    static Registration deferTermination(OperationContext context) {
        SignalDispatcher dispatcher = installed;
        if (dispatcher == null || !dispatcher.cancellation.equals(context.cancellation()) || context.isRepl()) {
            return () -> {};
        }
        dispatcher.countStopRequests(1);
        return () -> dispatcher.countStopRequests(-1);
    }

    private synchronized void countStopRequests(int change) {
        openStopRequests += change;
        if (openStopRequests == 0 && !isTerminating) {
            firstSignal = null;
        }
    }

    /** Returns the exit code of the signal that is stopping the context's command, or 0 if there is none. */
    static int signalExitCode(OperationContext context) {
        Signal signal = installed != null && installed.cancellation.equals(context.cancellation())
                ? installed.firstSignal
                : null;
        return signal == null ? 0 : exitCodeOf(signal);
    }

    /**
     * Waits until a signal that has just been sent to the process has taken effect on the context's command. The JVM passes
     * a signal through several threads, which on a busy machine takes longer than any acceptable fixed delay.
     */
    static void awaitPendingSignals(OperationContext context) {
        if (installed == null || !installed.cancellation.equals(context.cancellation())) {
            return;
        }
        context.cancellation().sleep(SEND_DELAY_MS);
        // The JVM starts the handler threads in the order of the signals' numbers, so that of SIGURG comes last.
        CountDownLatch dispatched = new CountDownLatch(1);
        try {
            Signal marker = new Signal("URG");
            Signal.handle(marker, signal -> dispatched.countDown());
            Signal.raise(marker);
        } catch (IllegalArgumentException e) {
            context.cancellation().sleep(DISPATCH_DELAY_MS); // Windows has no SIGURG.
            return;
        }
        context.cancellation().pollUntil(SHORT_WAIT_MS, 1, () -> dispatched.getCount() == 0 && !isHandlerRunning());
    }

    /** Recognizes a handler's thread by the name that the JVM gives it, because it may not have run any code yet. */
    private static boolean isHandlerRunning() {
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            for (String name : SIGNAL_NAMES) {
                if (thread.getName().equals("SIG" + name + " handler")) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Returns the code for the context's errors while a signal is terminating the process, and otherwise null. */
    public static @Nullable ExitCode terminationCode(OperationContext context) {
        int code = signalExitCode(context);
        if (code == 0 || !installed.isTerminating) {
            return null;
        }
        return code == ExitCode.TERMINATED.code() ? ExitCode.TERMINATED : ExitCode.INTERRUPTED;
    }

    /** Records that the command has finished. Never returns if a signal is terminating the process. */
    public static void finishCommand() {
        isCommandFinished = true;
        while (installed != null && installed.isTerminating) {
            Thread.interrupted(); // A pending interrupt would turn this loop into a busy wait.
            LockSupport.park();
        }
    }

    /** Ends the process without waiting for other threads, and by a received signal if the code is that signal's. */
    public static void exit(int code) {
        Signal signal = SIGNALS_BY_EXIT_CODE.get(code);
        try {
            Platform.CURRENT.prepareExit();
            if (signal != null) {
                // Signal.raise refuses a signal that has its default action.
                Signal.handle(signal, SIG_DFL);
                Platform.CURRENT.signal(ProcessHandle.current().pid(), signal.getName(), false);
            }
        } catch (IOException | IllegalArgumentException e) {
            // Shells report the exit code in the same way. It also serves process 1, which ignores default actions.
        } finally {
            Runtime.getRuntime().halt(code);
        }
    }

    @Override
    public void handle(Signal signal) {
        int code = exitCodeToEndBy(signal.getName());
        for (Predicate<String> handler : INTERCEPTORS) {
            if (handler.test(signal.getName())) {
                return;
            }
        }
        InterruptPolicy policy = cancellation.interruptPolicy();
        if (policy == InterruptPolicy.NODE) {
            Runtime.getRuntime().exit(code);
        }
        if (!recordFirstSignal(signal)) {
            if (forcesExit(signal.getName(), millisSinceFirstSignal())) {
                abort(isTerminating ? exitCodeOf(firstSignal) : code);
            }
        } else if (isTerminating) {
            terminate(policy, code);
        } else {
            start(Event.STOP);
            if (awaitBlockedOutput()) {
                isTerminating = true;
                firstSignal = signal;
                join(start(Event.TERMINATE), MAX_CLEANUP_MS);
                abort(code);
            }
        }
    }

    private synchronized boolean recordFirstSignal(Signal signal) {
        if (firstSignal != null || isTerminating) {
            return false;
        }
        isTerminating = openStopRequests == 0;
        firstSignalNs = System.nanoTime();
        firstSignal = signal;
        return true;
    }

    private synchronized long millisSinceFirstSignal() {
        return (System.nanoTime() - firstSignalNs) / 1_000_000;
    }

    /**
     * Returns whether a further signal skips the cleanup. A closing terminal often sends SIGHUP twice, and
     * {@code timeout} sends SIGTERM both to its child and to its process group.
     */
    static boolean forcesExit(String name, long msSinceFirstSignal) {
        return name.equals("INT") || name.equals("TERM") && msSinceFirstSignal >= DUPLICATE_WINDOW_MS;
    }

    private void terminate(InterruptPolicy policy, int code) {
        cancellation.terminate();
        start(Event.STOP);
        List<Thread> cleanups = start(Event.TERMINATE);
        if (!Poll.until(SHORT_WAIT_MS, POLL_INTERVAL_MS, () -> isCommandFinished) && policy.needsCleanup()) {
            printNotice("Cleaning up; press Ctrl-C to exit immediately.");
            Poll.until(MAX_CLEANUP_MS, POLL_INTERVAL_MS, () -> isCommandFinished);
        }
        join(cleanups, 2 * MAX_CLEANUP_MS);
        abort(code);
    }

    /** Returns whether the output blocks while the command stops by itself, or during its last writes afterwards. */
    private boolean awaitBlockedOutput() {
        Poll.until(Time.FOREVER_MS, POLL_INTERVAL_MS, () -> openStopRequests == 0 || isOutputBlocked());
        return Poll.until(MAX_BLOCKED_OUTPUT_MS + SHORT_WAIT_MS, POLL_INTERVAL_MS, this::isOutputBlocked);
    }

    private boolean isOutputBlocked() {
        return MonitoredOutputStream.isAnyBlockedFor(MAX_BLOCKED_OUTPUT_MS);
    }

    /** Ends the process after its child. If the command has not finished, cleans up and reports in its place first. */
    private void abort(int code) {
        List<Thread> children = start(Event.AWAIT_CHILD);
        if (!children.isEmpty()) {
            join(children, Time.FOREVER_MS);
            Poll.until(SHORT_WAIT_MS, POLL_INTERVAL_MS, () -> isCommandFinished);
        }
        if (!isCommandFinished) {
            join(start(Event.ABORT), SHORT_WAIT_MS);
            TemporaryFiles.deleteAll();
            String write = cancellation.inFlightWrite();
            String hint = Objects.toString(cancellation.interruptHint(), null);
            String message = write == null
                    ? "Cancelled."
                    : write + " was interrupted: outcome unknown, it may still be applied.";
            printNotice(hint == null ? message : message + "\nhint: " + hint);
        }
        exit(code);
    }

    /** Prints without the console, which flushes standard output first, and without blocking on a full pipe. */
    private static void printNotice(String text) {
        join(List.of(startThread(() -> System.err.println(text))), SHORT_WAIT_MS);
    }

    private static List<Thread> start(Event event) {
        List<Thread> threads = new ArrayList<>();
        ACTIONS.forEach((action, each) -> {
            if (each == event) {
                threads.add(startThread(action));
            }
        });
        return threads;
    }

    private static Thread startThread(Runnable action) {
        Thread thread = new Thread(action, "kvctl-signal-action");
        thread.start();
        return thread;
    }

    private static void join(List<Thread> threads, long timeoutMs) {
        Poll.until(timeoutMs, POLL_INTERVAL_MS, () -> threads.stream().noneMatch(Thread::isAlive));
    }

    private static int exitCodeOf(Signal signal) {
        return SIGNAL_EXIT_CODE_BASE + signal.getNumber();
    }
}
