package kvctl.swarm;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The metrics of a node that the test uses.
 *
 * @param samples the values by metric name with labels; empty if the node did not serve its metrics
 * @param failure the reason why there are no samples
 */
record Metrics(Map<String, Double> samples, String failure) {
    static final String LIMIT = "kvctl_memory_limit_bytes{";
    static final String USED = "kvctl_memory_used_bytes{";
    static final String PEAK = "kvctl_memory_peak_bytes{";
    static final String STORE = "kvctl_store_bytes";

    private static final List<String> PREFIXES = List.of("kvctl_memory_", "kvctl_raft_", STORE);

    static Metrics unavailable(String failure) {
        return new Metrics(Map.of(), failure);
    }

    /** Parses an HTTP response, including its status line and headers. */
    static Metrics parse(String response) {
        if (!response.startsWith("HTTP/1.1 200 ") || !response.endsWith("\n")) {
            return unavailable(response.replaceAll("(?s)\r\n.*\r\n\r\n", ": ").strip());
        }
        Map<String, Double> samples = new HashMap<>();
        response.lines()
                .filter(line -> PREFIXES.stream().anyMatch(line::startsWith))
                .forEach(line -> samples.put(
                        line.substring(0, line.lastIndexOf(' ')),
                        Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1))));
        return new Metrics(samples, "");
    }

    boolean isAvailable() {
        return !samples.isEmpty();
    }

    /** Returns the sum of the samples whose names begin with the prefix. */
    long sum(String prefix) {
        return samples.entrySet().stream()
                .filter(sample -> sample.getKey().startsWith(prefix))
                .mapToLong(sample -> sample.getValue().longValue())
                .sum();
    }
}
