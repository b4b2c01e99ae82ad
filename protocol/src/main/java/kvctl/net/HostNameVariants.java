package kvctl.net;

import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Chooses variants of a host name that differ only in case, so that lookups bypass the JDK's DNS cache. That cache
 * keeps an answer for 30 seconds whatever its TTL, and it can be configured only for the whole JVM, which a library must
 * not do. Its keys are case-sensitive, whereas host names are not (RFC 4343), so each variant has an entry of its own.
 *
 * <p>A new variant is chosen at most once per second. A name with few letters has few variants, so the interval doubles
 * with each of the last ones. This class is not thread-safe.
 */
final class HostNameVariants {
    /** The default of the security property {@code networkaddress.cache.ttl}. */
    static final long JDK_CACHE_MS = 30_000;

    private static final long MIN_INTERVAL_MS = 1000;

    /** Limits the entries in the JDK's cache. The 32 variants of five letters last longer than an entry does. */
    private static final int MAX_VARIED_LETTERS = 5;

    private final String host;
    private final int variantCount;

    /** The times at which the variants that the JDK may still have cached were chosen, oldest first. */
    private final Deque<Long> chosenAtMs = new ArrayDeque<>();

    private int currentVariant;

    HostNameVariants(String host) {
        this.host = host;
        long letters = 0;
        for (int i = 0; i < host.length() && !host.equals("localhost"); i++) {
            letters += isAsciiLetter(host.charAt(i)) ? 1 : 0;
        }
        this.variantCount = 1 << Math.min(letters, MAX_VARIED_LETTERS);
    }

    /** Returns the variant to look up at the given monotonic time. The first one is the name as it was given. */
    String choose(long nowMs) {
        while (!chosenAtMs.isEmpty() && nowMs - chosenAtMs.getFirst() > JDK_CACHE_MS) {
            chosenAtMs.removeFirst();
        }
        int unused = variantCount - chosenAtMs.size();
        long intervalMs = Math.max(MIN_INTERVAL_MS, JDK_CACHE_MS >> (unused + 1));
        if (chosenAtMs.isEmpty() || unused > 0 && nowMs - chosenAtMs.getLast() >= intervalMs) {
            currentVariant = chosenAtMs.isEmpty() ? 0 : (currentVariant + 1) % variantCount;
            chosenAtMs.addLast(nowMs);
        }
        return withCaseInverted(currentVariant);
    }

    /** Returns whether the JDK's cache entries for all variants have expired. */
    boolean hasExpired(long nowMs) {
        return chosenAtMs.isEmpty() || nowMs - chosenAtMs.getLast() > JDK_CACHE_MS;
    }

    /** Inverts the case of the letters that the bit mask selects, with the lowest bit for the first letter. */
    private String withCaseInverted(int mask) {
        char[] name = host.toCharArray();
        int remaining = mask;
        for (int i = 0; remaining != 0; i++) {
            if (isAsciiLetter(name[i])) {
                name[i] = (remaining & 1) == 0 ? name[i] : (char) (name[i] ^ ('a' - 'A'));
                remaining >>= 1;
            }
        }
        return new String(name);
    }

    private static boolean isAsciiLetter(char c) {
        return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z';
    }
}
