package kvctl.node.auth;

import java.util.HashMap;
import java.util.Map;

/**
 * Rate-limits the logging of rejected connections. A rejected peer retries every two seconds for as long as it runs,
 * which would flood the log. Each reason is therefore logged immediately, and after that every ten minutes with a
 * count. This class is thread-safe.
 */
public final class RejectionLogLimiter {
    static final long AGAIN_MS = 600_000;

    /**
     * The limit on distinct reasons that are tracked, because unauthenticated clients control part of their text.
     * Further reasons share one counter.
     */
    static final int REASONS_MAX = 64;

    /**
     * The minimum interval between two log lines, whatever their reasons. A peer whose rejection is suppressed is
     * logged when it retries.
     */
    static final long APART_MS = 1000;

    private static final String OTHERS = "";

    private static final class Seen {
        private long loggedMs;
        private long count;
    }

    private final Map<String, Seen> reasons = new HashMap<>();
    private long quietUntilMs = Long.MIN_VALUE;

    /** Records a rejection and returns the line to log, or null if logging is suppressed. */
    public synchronized String line(String reason, long nowMs) {
        if (!reasons.containsKey(reason) && reasons.size() >= REASONS_MAX) {
            reasons.values().removeIf(seen -> nowMs - seen.loggedMs >= 2 * AGAIN_MS);
        }
        String key = reasons.containsKey(reason) || reasons.size() < REASONS_MAX ? reason : OTHERS;
        Seen seen = reasons.get(key);
        if (nowMs < quietUntilMs || seen != null && nowMs - seen.loggedMs < AGAIN_MS) {
            if (seen != null) {
                seen.count++;
            }
            return null;
        }
        quietUntilMs = nowMs + APART_MS;
        Seen next = new Seen();
        next.loggedMs = nowMs;
        reasons.put(key, next);
        return seen == null || seen.count == 0
                ? reason
                : reason + " (" + (seen.count + 1) + " times in " + (nowMs - seen.loggedMs) / 60_000 + " minutes"
                        + (key.equals(OTHERS) ? ", with other reasons)" : ")");
    }
}
