package kvctl.cli.core.shell;

import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import kvctl.text.ExitCode;
import org.jline.utils.Signals;
import org.jspecify.annotations.Nullable;

/**
 * A shutdown hook that turns SIGINT, SIGTERM and SIGHUP into a cancellation of the running command, as Ctrl-C does in
 * the REPL, and delays the exit until the command has cleaned up and reported its error. A second signal ends the wait.
 * The JVM then exits with the code of the first signal.
 *
 * <p>This is a shutdown hook because installing signal handlers would slow down the start of every command. It does not
 * run while a command has its own handler, such as {@link StopSignalHandler}. This class is thread-safe.
 */
public final class GracefulShutdownHook extends Thread {
    private static final long SHORT_WAIT_MS = 2_000;
    private static final long MAX_CLEANUP_MS = 60_000;

    private final Shell shell;
    private final Object lock = new Object();
    private boolean isCommandRunning = true;
    private boolean isExitForced;
    private volatile @Nullable ExitCode signalExitCode;

    GracefulShutdownHook(Shell shell) {
        super("kvctl-exit");
        this.shell = shell;
    }

    /** Returns the exit code of the signal that is terminating the process, or null if there is no such signal. */
    @Nullable
    ExitCode signalExitCode() {
        return signalExitCode;
    }

    /**
     * Records whether there is a command to wait for. If the process is terminating, this method never returns, so that
     * the caller neither starts another command nor exits with a code other than the signal's.
     */
    public void setCommandRunning(boolean isRunning) {
        synchronized (lock) {
            isCommandRunning = isRunning && signalExitCode == null;
            lock.notifyAll();
        }
        while (signalExitCode != null) {
            Thread.interrupted(); // A pending interrupt would turn this loop into a busy wait.
            LockSupport.park();
        }
    }

    @Override
    public void run() {
        InterruptPolicy policy = shell.interruptPolicy();
        if (policy.shutdown() == InterruptPolicy.Shutdown.NO_WAIT) {
            return;
        }
        signalExitCode = findSignalExitCode();
        shell.cancel();
        try {
            forceExitOnSecondSignal();
            if (!awaitCommand(SHORT_WAIT_MS) && policy.shutdown() == InterruptPolicy.Shutdown.WAIT_FOR_CLEANUP) {
                printNotice("Cleaning up; press Ctrl-C to exit immediately.");
                awaitCommand(MAX_CLEANUP_MS);
            }
            reportUnfinishedCommand(policy);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Identifies the signal by the name of the JVM's handler thread, because a shutdown hook is not told the cause. */
    private static ExitCode findSignalExitCode() {
        boolean isSigterm = Thread.getAllStackTraces().keySet().stream()
                .anyMatch(thread -> thread.getName().equals("SIGTERM handler"));
        return isSigterm ? ExitCode.TERMINATED : ExitCode.INTERRUPTED;
    }

    private void forceExitOnSecondSignal() {
        DuplicateSignalFilter duplicates = new DuplicateSignalFilter();
        duplicates.isDuplicate("TERM", System.nanoTime()); // Records the time of the first signal.
        for (String signal : List.of("INT", "TERM")) {
            Signals.register(signal, () -> {
                synchronized (lock) {
                    isExitForced |= !duplicates.isDuplicate(signal, System.nanoTime());
                    lock.notifyAll();
                }
            });
        }
    }

    /** Waits until the command has finished or a second signal arrives, and returns false after the timeout. */
    private boolean awaitCommand(long timeoutMs) throws InterruptedException {
        long deadlineNs = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(timeoutMs);
        synchronized (lock) {
            while (isCommandRunning && !isExitForced) {
                long remainingNs = deadlineNs - System.nanoTime();
                if (remainingNs <= 0) {
                    return false;
                }
                TimeUnit.NANOSECONDS.timedWait(lock, remainingNs);
            }
            return true;
        }
    }

    private void reportUnfinishedCommand(InterruptPolicy policy) throws InterruptedException {
        synchronized (lock) {
            if (!isCommandRunning) {
                return;
            }
        }
        String write = shell.inFlightWrite();
        String message =
                write == null ? "Cancelled." : write + " was interrupted: outcome unknown, it may still be applied.";
        printNotice(policy.hint() == null ? message : message + "\nhint: " + policy.hint());
    }

    /**
     * Prints to standard error without risking a hang. The console is bypassed because it flushes standard output first,
     * and another thread writes because standard error may be a full pipe too.
     */
    private static void printNotice(String text) throws InterruptedException {
        Thread writer = new Thread(() -> System.err.println(text), "kvctl-exit-notice");
        writer.start();
        writer.join(SHORT_WAIT_MS);
    }
}
