package kvctl.node.loop;

import java.util.concurrent.TimeUnit;

/**
 * The monotonic clock of this process, used for request deadlines and connection timeouts. Raft timers use a separate
 * replica clock.
 */
public final class MonotonicClock {
    private MonotonicClock() {}

    /** Returns the current time in milliseconds since an arbitrary origin. */
    public static long nowMs() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }
}
