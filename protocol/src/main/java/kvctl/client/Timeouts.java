package kvctl.client;

import java.time.Duration;

/** Converts the timeouts that callers pass to the milliseconds that the client uses. */
final class Timeouts {
    /** One year. Timeouts are capped at this value so that deadlines cannot overflow. */
    private static final long MAX_TIMEOUT_MS = 365L * 24 * 3_600_000;

    private Timeouts() {}

    /** Returns a timeout in milliseconds, rounded up and capped at one year. A negative timeout becomes 0. */
    static long toMillis(Duration timeout) {
        if (timeout.isNegative()) {
            return 0;
        }
        return timeout.getSeconds() >= MAX_TIMEOUT_MS / 1000
                ? MAX_TIMEOUT_MS
                : timeout.getSeconds() * 1000 + (timeout.getNano() + 999_999) / 1_000_000;
    }

    /**
     * Returns a timeout in milliseconds, rounded up and capped at one year.
     *
     * @throws IllegalArgumentException if the timeout is zero or negative
     */
    static long toPositiveMillis(String name, Duration timeout) {
        long timeoutMs = toMillis(timeout);
        if (timeoutMs == 0) {
            throw new IllegalArgumentException("The " + name + " must be positive, not " + timeout + ".");
        }
        return timeoutMs;
    }
}
