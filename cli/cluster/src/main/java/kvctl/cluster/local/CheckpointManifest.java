package kvctl.cluster.local;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import kvctl.cluster.local.NodeRun.State;
import kvctl.protocol.Fault;
import kvctl.protocol.Request;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * The metadata of a checkpoint: the cluster state that is not stored in any node's files.
 *
 * @param savedMs the time when the checkpoint was saved, in milliseconds since the epoch
 * @param bytes the size of the checkpoint on disk
 * @param launch the options with which the nodes were started, without the launcher process
 * @param states the process state of each node, by node name
 * @param leaders the leader of each group that had a leader followed by a majority, by group name
 * @param faults the active faults as injection requests, oldest first, each with its remaining duration
 */
public record CheckpointManifest(
        long savedMs,
        long bytes,
        Launch launch,
        Map<String, State> states,
        Map<String, String> leaders,
        List<Request.InjectFault> faults) {
    /**
     * The version of the checkpoint format. A checkpoint with a higher version was saved by a newer release. The nodes'
     * files are versioned separately.
     */
    static final int FORMAT_VERSION = 1;

    /** Returns the names of the nodes that were in the given state when the checkpoint was saved. */
    public List<String> nodesInState(State state) {
        return states.keySet().stream()
                .filter(node -> states.get(node) == state)
                .toList();
    }

    Properties toProperties() {
        Properties properties = new Launch(Optional.empty(), launch.jvmArgs(), launch.insecure()).toProperties();
        properties.setProperty("format", Integer.toString(FORMAT_VERSION));
        properties.setProperty("saved_ms", Long.toString(savedMs));
        properties.setProperty("bytes", Long.toString(bytes));
        List<String> nodes = new ArrayList<>();
        states.forEach((node, state) -> nodes.add(state.text() + " " + node));
        putListProperty(properties, "node", nodes);
        List<String> leaderEntries = new ArrayList<>();
        leaders.forEach((group, node) -> leaderEntries.add(group + " " + node));
        putListProperty(properties, "leader", leaderEntries);
        putListProperty(
                properties,
                "fault",
                faults.stream().map(Request.InjectFault::id).toList());
        for (int i = 0; i < faults.size(); i++) {
            Request.InjectFault fault = faults.get(i);
            String prefix = "fault." + (i + 1) + ".";
            properties.setProperty(prefix + "text", fault.description());
            properties.setProperty(prefix + "left_ms", Long.toString(fault.forMs()));
            properties.setProperty(prefix + "seed", Long.toString(fault.seed()));
            List<String> rules = fault.rules().stream()
                    .map(rule -> rule.text(Integer::toString))
                    .toList();
            putListProperty(properties, prefix + "rule", rules);
        }
        return properties;
    }

    /**
     * Parses a checkpoint manifest from the properties of its file.
     *
     * @throws UserException if a newer release saved the checkpoint
     * @throws RuntimeException if a field is missing or malformed
     */
    static CheckpointManifest fromProperties(Properties properties) {
        int format = Integer.parseInt(properties.getProperty("format"));
        if (format > FORMAT_VERSION) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "A newer release of kvctl saved this checkpoint (format " + format + "; this release reads up to "
                            + FORMAT_VERSION + ").",
                    "use that release");
        }
        Map<String, State> states = new LinkedHashMap<>();
        for (String node : readListProperty(properties, "node")) {
            String[] fields = node.split(" ");
            states.put(fields[1], State.valueOf(fields[0].toUpperCase(Locale.ROOT)));
        }
        Map<String, String> leaders = new LinkedHashMap<>();
        for (String leader : readListProperty(properties, "leader")) {
            String[] fields = leader.split(" ");
            leaders.put(fields[0], fields[1]);
        }
        List<Request.InjectFault> faults = new ArrayList<>();
        for (String id : readListProperty(properties, "fault")) {
            String prefix = "fault." + (faults.size() + 1) + ".";
            List<Fault> rules = readListProperty(properties, prefix + "rule").stream()
                    .map(rule -> Fault.parse(rule, Integer::parseInt))
                    .toList();
            faults.add(new Request.InjectFault(
                    id,
                    properties.getProperty(prefix + "text"),
                    rules,
                    Long.parseLong(properties.getProperty(prefix + "left_ms")),
                    Long.parseLong(properties.getProperty(prefix + "seed"))));
        }
        return new CheckpointManifest(
                Long.parseLong(properties.getProperty("saved_ms")),
                Long.parseLong(properties.getProperty("bytes")),
                Launch.fromProperties(properties),
                states,
                leaders,
                faults);
    }

    private static void putListProperty(Properties properties, String key, List<String> values) {
        properties.setProperty(key + "s", Integer.toString(values.size()));
        for (int i = 0; i < values.size(); i++) {
            properties.setProperty(key + "." + (i + 1), values.get(i));
        }
    }

    private static List<String> readListProperty(Properties properties, String key) {
        List<String> values = new ArrayList<>();
        int count = Integer.parseInt(properties.getProperty(key + "s"));
        for (int i = 1; i <= count; i++) {
            values.add(properties.getProperty(key + "." + i));
        }
        return values;
    }
}
