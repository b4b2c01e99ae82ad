package kvctl.text;

import kvctl.protocol.DurationFormat;

/**
 * Parses durations in command-line arguments, such as {@code 500ms}, {@code 2s}, {@code 1.5s}, {@code 3m} or
 * {@code 1h}, and formats durations for display.
 */
public final class Durations {
    private static final long DAY_MS = 24L * 3_600_000;

    private Durations() {}

    /**
     * Parses a duration. A number without a unit is interpreted as seconds.
     *
     * @return the duration in milliseconds, between 0 and one day
     * @throws UserException with the usage exit code if the text is not a valid duration in that range
     */
    public static long parseMs(String text) {
        long ms = DurationFormat.parseMsDefaultingToSeconds(text.trim());
        if (ms < 0 || ms > DAY_MS) {
            throw UserException.usage("'" + text + "' is not a duration.", "write for example 500ms, 2s or 1m");
        }
        return ms;
    }

    /** Formats a duration as short human-readable text, such as {@code 840 ms}, {@code 2.0 s} or {@code 3 m 20 s}. */
    public static String format(long ms) {
        if (ms < 1_000) {
            return ms + " ms";
        }
        if (ms < 60_000) {
            return ms / 1_000 + "." + ms % 1_000 / 100 + " s";
        }
        if (ms < 3_600_000) {
            return ms / 60_000 + " m " + ms % 60_000 / 1_000 + " s";
        }
        if (ms >= 2 * DAY_MS) {
            return ms / DAY_MS + " d " + ms % DAY_MS / 3_600_000 + " h";
        }
        return ms / 3_600_000 + " h " + ms % 3_600_000 / 60_000 + " m";
    }
}
