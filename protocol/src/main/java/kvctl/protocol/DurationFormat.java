package kvctl.protocol;

import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses and formats durations in the syntax that all parts of kvctl accept: {@code 500ms}, {@code 1.5s}, {@code 3m} or
 * {@code 3min}, {@code 1h}, {@code 7d}.
 */
public final class DurationFormat {
    private static final Pattern DURATION_PATTERN =
            Pattern.compile("(\\d{1,9}(?:\\.\\d{0,9})?|\\.\\d{1,9})\\s*(ms|s|m|min|h|d)", Pattern.CASE_INSENSITIVE);

    /** The largest whole number that {@link #DURATION_PATTERN} accepts. */
    private static final long MAX_NUMBER = 999_999_999;

    private static final List<String> OUTPUT_UNITS = List.of("h", "m", "s");

    private DurationFormat() {}

    /**
     * Parses a duration into milliseconds. Returns -1 if the text is not a valid duration, which includes a number
     * without a unit.
     */
    public static long parseMs(String text) {
        Matcher matcher = DURATION_PATTERN.matcher(text);
        return matcher.matches()
                ? Math.round(Double.parseDouble(matcher.group(1))
                        * millisPerUnit(matcher.group(2).toLowerCase(Locale.ROOT)))
                : -1;
    }

    /** Parses a duration into milliseconds like {@link #parseMs}, but interprets a number without a unit as seconds. */
    public static long parseMsDefaultingToSeconds(String text) {
        boolean lacksUnit = !text.isEmpty() && !Character.isLetter(text.charAt(text.length() - 1));
        return parseMs(lacksUnit ? text + "s" : text);
    }

    /** Formats a duration in the largest single unit, up to hours, that represents it exactly. */
    public static String format(int ms) {
        for (String unit : OUTPUT_UNITS) {
            if (ms != 0 && ms % millisPerUnit(unit) == 0) {
                return ms / millisPerUnit(unit) + unit;
            }
        }
        return ms + "ms";
    }

    /** Formats a duration in whole seconds, rounded up and limited to what {@link #parseMs} accepts. */
    public static String formatSeconds(long ms) {
        return Math.min(MAX_NUMBER, Math.ceilDiv(ms, 1000)) + "s";
    }

    private static int millisPerUnit(String unit) {
        return switch (unit) {
            case "d" -> 86_400_000;
            case "h" -> 3_600_000;
            case "m", "min" -> 60_000;
            case "s" -> 1_000;
            default -> 1;
        };
    }
}
