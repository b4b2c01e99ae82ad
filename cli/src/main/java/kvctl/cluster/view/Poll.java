package kvctl.cluster.view;

import java.util.function.LongPredicate;
import java.util.function.Predicate;

/** Waiting for what nobody tells, and can only be looked for. */
public final class Poll {
    private Poll() {}

    /** What may be there by now. */
    public interface Look<T, E extends Exception> {
        T look() throws E;
    }

    /**
     * Looks at once and then every so often, until that is enough or the time is over. An interrupt ends it, too, and the thread stays
     * interrupted.
     *
     * @return what was seen last
     */
    public static <T, E extends Exception> T until(
            long limitMs, long everyMs, Look<T, E> look, Predicate<? super T> isEnough) throws E {
        return until(Time.REAL, limitMs, everyMs, look, isEnough, Poll::sleep);
    }

    /** As above, until that is so. @return false if it was not in time */
    public static <E extends Exception> boolean until(long limitMs, long everyMs, Look<Boolean, E> isSo) throws E {
        return until(limitMs, everyMs, isSo, is -> is);
    }

    /** As the first. @param pause waits for so many milliseconds; false ends the waiting */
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

    /** For who waits for a clock of its own. @return false if the thread was interrupted */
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
