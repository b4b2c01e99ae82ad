package kvctl.check;

import java.math.BigDecimal;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.TemporalAccessor;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Converts event timestamps to nanoseconds. If all timestamps are integers, they are taken to be nanoseconds already.
 * Otherwise numbers are seconds, as in many programming languages, or milliseconds if they are too large to be seconds.
 * An ISO date without a time zone is treated as UTC, which does not affect the order. Stateless.
 */
final class EventTimestampParser {
    private static final int[] DECIMAL_SHIFTS_TO_NANOS = {9, 6};

    private EventTimestampParser() {}

    /** Returns the time of each event in nanoseconds, or null if any event has no usable timestamp. */
    static long @Nullable [] parseNanos(List<HistoryEvent> events) {
        long[] timesNs = new long[events.size()];
        for (int i = 0; i < timesNs.length; i++) {
            if (!(events.get(i).getField("time") instanceof Long timeNs)) {
                return parseDecimalsAndDates(events);
            }
            timesNs[i] = timeNs;
        }
        return timesNs;
    }

    private static long @Nullable [] parseDecimalsAndDates(List<HistoryEvent> events) {
        BigDecimal[] times = new BigDecimal[events.size()];
        BigDecimal largest = BigDecimal.ZERO;
        for (int i = 0; i < times.length; i++) {
            times[i] = parseSeconds(events.get(i).getField("time"));
            if (times[i] == null) {
                return null;
            }
            largest = largest.max(times[i].abs());
        }
        for (int digits : DECIMAL_SHIFTS_TO_NANOS) {
            if (largest.compareTo(BigDecimal.valueOf(Long.MAX_VALUE, digits)) < 0) {
                long[] timesNs = new long[times.length];
                for (int i = 0; i < times.length; i++) {
                    timesNs[i] = times[i].movePointRight(digits).longValue();
                }
                return timesNs;
            }
        }
        return null;
    }

    private static @Nullable BigDecimal parseSeconds(Object time) {
        if (time instanceof Long integer) {
            return BigDecimal.valueOf(integer);
        }
        String text = time instanceof String || time instanceof EdnParser.Symbol ? time.toString() : "";
        try {
            if (text.indexOf('T') > 0) {
                TemporalAccessor date =
                        DateTimeFormatter.ISO_DATE_TIME.parseBest(text, OffsetDateTime::from, LocalDateTime::from);
                Instant instant =
                        date instanceof LocalDateTime local ? local.toInstant(ZoneOffset.UTC) : Instant.from(date);
                return BigDecimal.valueOf(instant.getEpochSecond())
                        .add(BigDecimal.valueOf(instant.getNano(), DECIMAL_SHIFTS_TO_NANOS[0]));
            }
            return new BigDecimal(text);
        } catch (DateTimeException | NumberFormatException e) {
            return null;
        }
    }
}
