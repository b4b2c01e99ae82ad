package kvctl.text;

import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;

/** Formats milliseconds since the epoch as the time of day in the system's time zone. */
public final class TimeOfDay {
    private static final DateTimeFormatter FORMAT = DateTimeFormatter.ofPattern("HH:mm:ss.SSS");

    private TimeOfDay() {}

    /** Returns a time such as {@code 14:03:07.215}. */
    public static String format(long atMs) {
        return FORMAT.format(Instant.ofEpochMilli(atMs).atZone(ZoneId.systemDefault()));
    }

    /** Returns a time such as {@code 14:03:07}. */
    public static String formatWholeSeconds(long atMs) {
        return format(atMs).substring(0, "HH:mm:ss".length());
    }
}
