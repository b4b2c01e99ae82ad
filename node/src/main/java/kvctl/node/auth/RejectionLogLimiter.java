package kvctl.node.auth;

import java.util.HashMap;
import java.util.Map;

/**
 * Decides which refusals are logged. A refused peer tries again every two seconds for as long as it runs, and would push all else out
 * of the log. So each reason is logged at once, and then every ten minutes with a count. Safe for use by many threads.
 */
public final class RejectionLogLimiter {
    static final long AGAIN_MS = 600_000;

    /** Strangers choose parts of the reasons; those beyond this number are counted together. */
    static final int REASONS_MAX = 64;

    /** Lines are at least so far apart, whatever their reasons. A peer tries again, and is logged then. */
    static final long APART_MS = 1000;

    private static final String OTHERS = "";

    private static final class Seen {
        private long loggedMs;
        private long count;
    }

    private final Map<String, Seen> reasons = new HashMap<>();
    private long quietUntilMs = Long.MIN_VALUE;

    /** The line to log for one more refusal; null if it is only counted. */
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
