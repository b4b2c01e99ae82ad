package kvctl.protocol;

import java.util.Locale;

/**
 * Formats byte counts in the human-readable style that all parts of kvctl use: {@code 512 B}, {@code 9.2 MiB},
 * {@code 31 GiB}.
 */
public final class ByteSizeFormat {
    private ByteSizeFormat() {}

    public static String format(long bytes) {
        return formatWithUnit(bytes, false);
    }

    /** Formats a byte count, rounding up so that a size just above a limit does not look equal to the limit. */
    static String formatRoundedUp(long bytes) {
        return formatWithUnit(bytes, true);
    }

    private static String formatWithUnit(long bytes, boolean roundUp) {
        if (bytes < 1024) {
            return bytes + " B";
        }
        double value = bytes;
        int unit = -1;
        while (value >= 1024 && unit < 4) {
            value /= 1024;
            unit++;
        }
        value = roundUp ? Math.ceil(value * 10) / 10 : value;
        return String.format(
                Locale.ROOT,
                value < 10 && value != Math.rint(value) ? "%.1f %ciB" : "%.0f %ciB",
                value,
                "KMGTP".charAt(unit));
    }
}
