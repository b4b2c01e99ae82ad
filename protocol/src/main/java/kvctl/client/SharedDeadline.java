package kvctl.client;

import java.util.function.BooleanSupplier;

/**
 * A deadline and cancellation signal that several related requests share. None of them is sent after the deadline has
 * passed or the caller has cancelled.
 *
 * @param deadlineMs the deadline on the transport's clock
 * @param cancelled returns true once the caller no longer wants the results; may be called from any thread
 */
record SharedDeadline(long deadlineMs, BooleanSupplier cancelled) {
    /** A deadline that never expires and is never cancelled, for independent requests. */
    static final SharedDeadline NONE = new SharedDeadline(Long.MAX_VALUE, () -> false);

    boolean isExpiredOrCancelled(long nowMs) {
        return nowMs >= deadlineMs || cancelled.getAsBoolean();
    }
}
