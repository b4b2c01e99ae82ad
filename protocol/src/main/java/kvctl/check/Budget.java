package kvctl.check;

import java.util.function.BooleanSupplier;

/**
 * Resource limits for a linearizability check. A check that exceeds them has the verdict {@link Verdict.Kind#UNKNOWN}.
 * The checker never reads a clock, so a time limit is supplied through {@code expired}.
 *
 * <p>A budget is immutable, and thread-safe if {@code expired} is.
 *
 * @param stepsMax the maximum number of search steps per key; a few million steps take about a second
 * @param bytesMax the approximate memory limit for the visited states cached while searching one key. Each state takes
 *     about 200 bytes, plus its value, plus one bit per concurrent operation
 * @param expired polled periodically; once it returns true, keys that have not been decided yet remain undecided
 */
public record Budget(long stepsMax, long bytesMax, BooleanSupplier expired) {
    /**
     * The default resource budget of a linearizability check. It is enough for keys with a few thousand operations at
     * low concurrency, and takes seconds at worst.
     */
    public static final Budget USUAL = steps(5_000_000);

    private static final long DEFAULT_MAX_BYTES = 256L << 20;

    /** Returns a budget with the given step limit, a memory limit of 256 MiB and no time limit. */
    public static Budget steps(long stepsMax) {
        return new Budget(stepsMax, DEFAULT_MAX_BYTES, () -> false);
    }

    /**
     * Returns a budget with {@code factor} times as many steps and the same memory and time limits, for retrying a
     * check once after an unknown verdict.
     */
    public Budget times(int factor) {
        return new Budget(stepsMax * factor, bytesMax, expired);
    }
}
