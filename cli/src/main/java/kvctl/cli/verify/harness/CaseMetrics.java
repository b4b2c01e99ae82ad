package kvctl.cli.verify.harness;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.protocol.SizeText;
import kvctl.text.Durations;

/**
 * The measurements of a test case, together with the limits that the test suite sets for them. If a metric is recorded
 * more than once, its maximum is retained.
 */
public final class CaseMetrics {
    private final Map<String, Long> values = new LinkedHashMap<>();
    private final Map<String, Long> bounds = new LinkedHashMap<>();

    /**
     * Records a measurement.
     *
     * @param name the metric name, which ends with {@code _ms} for a duration and with {@code _bytes} for a size
     */
    public void add(String name, long value) {
        values.merge(name, value, Math::max);
    }

    public void bound(String name, long most) {
        bounds.put(name, most);
    }

    public Map<String, Long> values() {
        return values;
    }

    /** Returns the maximum allowed value of each metric for which the test suite sets a limit. */
    public Map<String, Long> bounds() {
        return bounds;
    }

    /** Formats the metrics for display, for example {@code leader 812 ms (limit 5.0 s), writes 50}. */
    public String text() {
        List<String> words = new ArrayList<>();
        values.forEach((name, value) -> {
            Long most = bounds.get(name);
            words.add(plain(name) + " " + amount(name, value)
                    + (most == null ? "" : " (limit " + amount(name, most) + ")"));
        });
        return String.join(", ", words);
    }

    private static String plain(String name) {
        return name.replaceFirst("_(ms|bytes)$", "").replace('_', ' ');
    }

    static String amount(String name, long value) {
        if (name.endsWith("_ms")) {
            return Durations.format(value);
        }
        return name.endsWith("_bytes") ? SizeText.format(value) : Long.toString(value);
    }
}
