package kvctl.node.topology;

import java.util.Arrays;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import kvctl.protocol.DurationFormat;

/**
 * Parses and formats the scalar values of a topology file. On invalid input, each parser throws an
 * {@link IllegalArgumentException} whose message completes a sentence that starts with the setting's name.
 */
final class TopologyValueCodec {
    static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,62}");
    static final String NAME_RULE = "1 to 63 of A-Z a-z 0-9 . _ - beginning with a letter or a digit";

    private static final Pattern HOST = Pattern.compile("[A-Za-z0-9._:%-]{1,253}");
    private static final Pattern SIZE = Pattern.compile("(\\d{1,15})\\s*([kmgKMG]i?[bB]?|[bB])?");

    private static final int MIN_REPLACEMENT_DELAY_MS = 5_000;
    private static final int MAX_REPLACEMENT_DELAY_MS = 7 * 86_400_000;

    private TopologyValueCodec() {}

    static String parseName(String text) {
        if (!NAME.matcher(text).matches()) {
            throw new IllegalArgumentException("must be a name of " + NAME_RULE + ", not '" + text + "'.");
        }
        return text;
    }

    static String parseHost(String text) {
        if (!HOST.matcher(text).matches()) {
            throw new IllegalArgumentException("must be a host name or address, not '" + text + "'.");
        }
        return text;
    }

    static int parseInt(String text, int min, int max) {
        return Math.toIntExact(parseLongInRange(text, min, max, "must be a whole number from " + min + " to " + max));
    }

    static boolean parseBoolean(String text) {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "true", "yes", "on" -> true;
            case "false", "no", "off" -> false;
            default -> throw new IllegalArgumentException("must be true or false, not '" + text + "'.");
        };
    }

    /** Returns the enum constant with the given name, ignoring case. */
    static <T extends Enum<T>> T parseEnum(String text, T[] values) {
        for (T value : values) {
            if (formatEnum(value).equalsIgnoreCase(text)) {
                return value;
            }
        }
        String choices =
                Arrays.stream(values).map(TopologyValueCodec::formatEnum).collect(Collectors.joining(" or "));
        throw new IllegalArgumentException("must be " + choices + ", not '" + text + "'.");
    }

    /** Returns the lower-case name of an enum constant, which {@link #parseEnum} accepts. */
    static String formatEnum(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }

    /**
     * Parses a size such as {@code 128m}, {@code 16MiB} or {@code 65536}. Units are always powers of 1024, as in JVM
     * options.
     */
    static long parseSize(String text, long min, long max) {
        String rule = "must be a size from " + formatSize(min) + " to " + formatSize(max);
        Matcher m = SIZE.matcher(text);
        if (!m.matches()) {
            throw new IllegalArgumentException(rule + " (such as 16MiB or 128m), not '" + text + "'.");
        }
        String unit = m.group(2) == null ? "" : m.group(2).toLowerCase(Locale.ROOT);
        if (unit.length() == 2 && unit.endsWith("b")) {
            String unitLetter = unit.substring(0, 1).toUpperCase(Locale.ROOT);
            throw new IllegalArgumentException(rule + ", not '" + text + "'. Write " + m.group(1) + unitLetter + "iB.");
        }
        int shift = unit.isEmpty() ? 0 : Math.max(0, 10 * ("kmg".indexOf(unit.charAt(0)) + 1));
        long number = Long.parseLong(m.group(1));
        if (number > Long.MAX_VALUE >> shift) {
            throw new IllegalArgumentException(rule + ", not '" + text + "'.");
        }
        return checkRange(number << shift, min, max, rule, text);
    }

    static int parseDurationMs(String text, int minMs, int maxMs) {
        String rule = "must be a time from " + minMs + "ms to " + maxMs + "ms";
        long ms = DurationFormat.parseMs(text);
        if (ms < 0) {
            throw new IllegalArgumentException(rule + " (such as 300ms or 2s), not '" + text + "'.");
        }
        return (int) checkRange(ms, minMs, maxMs, rule, text);
    }

    /** Parses {@code replace_after}; see {@link Topology.Service#replaceAfterMs}. */
    static int parseReplacementDelayMs(String text) {
        if (text.matches("(?i)never|off|no|false")) {
            return Integer.MAX_VALUE;
        }
        long ms = DurationFormat.parseMs(text);
        if (ms < MIN_REPLACEMENT_DELAY_MS || ms > MAX_REPLACEMENT_DELAY_MS) {
            throw new IllegalArgumentException(
                    "must be a time from 5s to 7d (such as 10m), or 'never', not '" + text + "'.");
        }
        return (int) ms;
    }

    static String formatReplacementDelay(int ms) {
        return ms == Integer.MAX_VALUE ? "never" : DurationFormat.format(ms);
    }

    /** Formats a size in the shortest exact form that {@link #parseSize} accepts. */
    static String formatSize(long bytes) {
        String[] units = {"", "KiB", "MiB", "GiB"};
        int unit = 0;
        while (unit < 3 && bytes != 0 && bytes % 1024 == 0) {
            bytes /= 1024;
            unit++;
        }
        return bytes + units[unit];
    }

    private static long parseLongInRange(String text, long min, long max, String rule) {
        try {
            return checkRange(Long.parseLong(text), min, max, rule, text);
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException(rule + ", not '" + text + "'.", e);
        }
    }

    private static long checkRange(long number, long min, long max, String rule, String text) {
        if (number < min || number > max) {
            throw new IllegalArgumentException(rule + ", not " + text + ".");
        }
        return number;
    }
}
