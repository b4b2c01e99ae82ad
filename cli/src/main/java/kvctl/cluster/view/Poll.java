package kvctl.cluster.view;

import java.util.function.LongPredicate;
import java.util.function.Predicate;

/** Polling helpers that wait for conditions for which there is no notification. */
public final class Poll {
    private Poll() {}

    /** Supplies the current value of the state that is being polled. */
    public interface Look<T, E extends Exception> {
        T look() throws E;
    }

    /**
     * Polls immediately and then every {@code intervalMs} until the value satisfies {@code isDone} or the timeout
     * elapses. An interrupt also ends the wait, and the thread's interrupt status is preserved.
     *
     * @return the last polled value
     */
    public static <T, E extends Exception> T until(
            long limitMs, long everyMs, Look<T, E> look, Predicate<? super T> isEnough) throws E {
        return until(Time.REAL, limitMs, everyMs, look, isEnough, Poll::sleep);
    }

    /**
     * Polls a condition immediately and then every {@code intervalMs} until it is true.
     *
     * @return false if the timeout elapsed or the thread was interrupted first
     */
    public static <E extends Exception> boolean until(long limitMs, long everyMs, Look<Boolean, E> isSo) throws E {
        return until(limitMs, everyMs, isSo, is -> is);
    }

    /**
     * Polls until the value satisfies {@code isDone} or the timeout elapses on the given clock, and returns the last
     * polled value.
     *
     * @param pause sleeps for the given number of milliseconds and returns false to end the wait
     */
    public static <T, E extends Exception> T until(
            Time time, long limitMs, long everyMs, Look<T, E> look, Predicate<? super T> isEnough, LongPredicate pause)
            throws E {
        long startNs = time.nowNs();
        T seen = look.look();
        while (!isEnough.test(seen) && (time.nowNs() - startNs) / 1_000_000 < limitMs && pause.test(everyMs)) {
            seen = look.look();
        }
        return seen;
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
