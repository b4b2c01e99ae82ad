package kvctl.node.auth;

import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Rate-limits the logging of rejected connections. A rejected peer retries every two seconds for as long as it runs,
 * which would flood the log. Each reason is therefore logged immediately, and after that every ten minutes with a
 * count. This class is thread-safe.
 */
public final class ConnectionRejectionLogLimiter {
    static final long REPEAT_INTERVAL_MS = 600_000;

    /**
     * The maximum number of distinct rejection reasons that are tracked. It is limited because unauthenticated clients
     * control part of a reason's text. Further reasons share one counter.
     */
    static final int MAX_REASONS = 64;

    /**
     * The minimum interval between two log lines about rejected connections, whatever their reasons. A peer whose
     * rejection is suppressed is logged when it retries.
     */
    static final long MIN_LOG_INTERVAL_MS = 1000;

    private static final String OVERFLOW_KEY = "";

    private static final class ReasonStats {
        private long lastLoggedMs;
        private long suppressedCount;
    }

    private final Map<String, ReasonStats> reasons = new HashMap<>();
    private long suppressUntilMs = Long.MIN_VALUE;

    /** Records a rejected connection and returns the line to log, or null if logging is rate-limited. */
    public synchronized @Nullable String recordRejection(String reason, long nowMs) {
        if (!reasons.containsKey(reason) && reasons.size() >= MAX_REASONS) {
            reasons.values().removeIf(stats -> nowMs - stats.lastLoggedMs >= 2 * REPEAT_INTERVAL_MS);
        }
        String key = reasons.containsKey(reason) || reasons.size() < MAX_REASONS ? reason : OVERFLOW_KEY;
        ReasonStats stats = reasons.get(key);
        if (nowMs < suppressUntilMs || stats != null && nowMs - stats.lastLoggedMs < REPEAT_INTERVAL_MS) {
            if (stats != null) {
                stats.suppressedCount++;
            }
            return null;
        }
        suppressUntilMs = nowMs + MIN_LOG_INTERVAL_MS;
        ReasonStats next = new ReasonStats();
        next.lastLoggedMs = nowMs;
        reasons.put(key, next);
        return stats == null || stats.suppressedCount == 0
                ? reason
                : reason + " (" + (stats.suppressedCount + 1) + " times in " + (nowMs - stats.lastLoggedMs) / 60_000
                        + " minutes" + (key.equals(OVERFLOW_KEY) ? ", with other reasons)" : ")");
    }
}
