package kvctl.cluster.local;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Properties;

/**
 * The options with which a cluster was launched. They are stored so that a later command can start a node in the same
 * way.
 *
 * @param launcher the process that the nodes must not outlive, or empty if the nodes are detached
 * @param jvmArgs extra arguments for each node's JVM
 * @param insecure whether nodes may listen on addresses that other machines can reach even without TLS and tokens
 */
public record Launch(Optional<ProcessRef> launcher, List<String> jvmArgs, boolean insecure) {
    /**
     * The default launch options: nodes are detached, get no extra JVM arguments, and need TLS and tokens to listen on
     * addresses that other machines can reach.
     */
    public static final Launch PLAIN = new Launch(Optional.empty(), List.of(), false);

    public Launch {
        jvmArgs = List.copyOf(jvmArgs);
    }

    /**
     * Returns a copy of these launch options that omits the launcher process if it has exited. Otherwise a node, which
     * must not outlive its launcher, would stop immediately.
     */
    public Launch now() {
        return new Launch(launcher.filter(ref -> ref.life() != ProcessRef.Life.GONE), jvmArgs, insecure);
    }

    Properties toProperties() {
        Properties properties = launcher.map(ClusterDir::processToProperties).orElseGet(Properties::new);
        properties.setProperty("jvm_args", Integer.toString(jvmArgs.size()));
        for (int i = 0; i < jvmArgs.size(); i++) {
            properties.setProperty("jvm_arg." + (i + 1), jvmArgs.get(i));
        }
        properties.setProperty("insecure", Boolean.toString(insecure));
        return properties;
    }

    /**
     * Parses launch options from the properties of a launch file or checkpoint manifest.
     *
     * @throws RuntimeException if a field is missing or a numeric field is malformed
     */
    static Launch fromProperties(Properties properties) {
        int count = Integer.parseInt(properties.getProperty("jvm_args"));
        List<String> jvmArgs = new ArrayList<>(count);
        for (int i = 1; i <= count; i++) {
            jvmArgs.add(properties.getProperty("jvm_arg." + i));
        }
        boolean attached = properties.getProperty("pid") != null;
        return new Launch(
                attached ? Optional.of(ClusterDir.processFromProperties(properties)) : Optional.empty(),
                jvmArgs,
                Boolean.parseBoolean(properties.getProperty("insecure")));
    }
}
