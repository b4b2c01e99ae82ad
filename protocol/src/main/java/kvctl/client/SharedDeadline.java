package kvctl.client;

import java.util.function.BooleanSupplier;

/**
 * A piece of work that several requests are a part of: they share its time, and none is sent any more when nobody waits for it.
 *
 * @param untilMs on the transport's clock
 * @param gone may be asked by any thread
 */
record SharedDeadline(long untilMs, BooleanSupplier gone) {
    /** The task of a request that stands alone. */
    static final SharedDeadline NONE = new SharedDeadline(Long.MAX_VALUE, () -> false);

    boolean isOver(long nowMs) {
        return nowMs >= untilMs || gone.getAsBoolean();
    }
}
