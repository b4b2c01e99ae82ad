package kvctl.cli.core.shell;

import java.util.concurrent.TimeUnit;

/**
 * Recognizes a SIGTERM that duplicates the first stop request, so that it does not force an immediate exit. For
 * example, {@code timeout} sends SIGTERM both to its child and to its process group. This class is thread-safe.
 */
public final class DuplicateSignalFilter {
    private static final long WINDOW_NS = TimeUnit.SECONDS.toNanos(2);

    private boolean hasReceivedSignal;
    private long firstSignalNs;

    /**
     * Records a signal, and returns true if it is a SIGTERM that arrived within two seconds after the first signal.
     *
     * @param signal the name of the signal, such as {@code TERM}
     */
    public synchronized boolean isDuplicate(String signal, long nowNs) {
        if (!hasReceivedSignal) {
            hasReceivedSignal = true;
            firstSignalNs = nowNs;
            return false;
        }
        return signal.equals("TERM") && nowNs - firstSignalNs < WINDOW_NS;
    }
}
