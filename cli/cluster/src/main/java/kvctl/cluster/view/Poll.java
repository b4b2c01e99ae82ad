package kvctl.cluster.view;

import java.util.function.LongPredicate;
import java.util.function.Predicate;

/** Polling helpers that wait for conditions for which there is no notification. */
public final class Poll {
    private Poll() {}

    /** Supplies the current value of the state that is being polled. */
    public interface CheckedSupplier<T, E extends Exception> {
        T get() throws E;
    }

    /**
     * Polls immediately and then every {@code intervalMs} until the value satisfies {@code isDone} or the timeout
     * elapses. An interrupt also ends the wait, and the thread's interrupt status is preserved.
     *
     * @return the last polled value
     */
    public static <T, E extends Exception> T until(
            long timeoutMs, long intervalMs, CheckedSupplier<T, E> supplier, Predicate<? super T> isDone) throws E {
        return until(Time.REAL, timeoutMs, intervalMs, supplier, isDone, Poll::sleep);
    }

    /**
     * Polls a condition immediately and then every {@code intervalMs} until it is true.
     *
     * @return false if the timeout elapsed or the thread was interrupted first
     */
    public static <E extends Exception> boolean until(
            long timeoutMs, long intervalMs, CheckedSupplier<Boolean, E> condition) throws E {
        return until(timeoutMs, intervalMs, condition, result -> result);
    }

    /**
     * Polls until the value satisfies {@code isDone} or the timeout elapses on the given clock, and returns the last
     * polled value.
     *
     * @param pause sleeps for the given number of milliseconds and returns false to end the wait
     */
    public static <T, E extends Exception> T until(
            Time time,
            long timeoutMs,
            long intervalMs,
            CheckedSupplier<T, E> supplier,
            Predicate<? super T> isDone,
            LongPredicate pause)
            throws E {
        long startNs = time.nowNs();
        T value = supplier.get();
        while (!isDone.test(value) && (time.nowNs() - startNs) / 1_000_000 < timeoutMs && pause.test(intervalMs)) {
            value = supplier.get();
        }
        return value;
    }

    /**
     * Sleeps in real time, for callers that run their own polling loop or use their own clock.
     *
     * @return false if the thread was interrupted
     */
    public static boolean sleep(long ms) {
        try {
            Thread.sleep(ms);
            return true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
