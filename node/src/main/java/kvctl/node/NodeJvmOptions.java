package kvctl.node;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import kvctl.node.topology.Topology;

/**
 * Prints the JVM options for a {@code kvctl node run} command line. The launcher script runs this class before it starts
 * the node, so that the topology alone determines the node's heap, whatever supervises the process.
 */
public final class NodeJvmOptions {
    private NodeJvmOptions() {}

    public static void main(String[] args) {
        System.out.println("node options: " + String.join(" ", forCommandLine(List.of(args), System.getenv())));
    }

    /** Returns no options if the topology cannot be read. The node itself then reports the cause. */
    static List<String> forCommandLine(List<String> args, Map<String, String> env) {
        String topology = findOption(args, "--topology", env.getOrDefault("KVCTL_TOPOLOGY", ""));
        String node = findOption(args, "--node", env.getOrDefault("KVCTL_NODE", ""));
        try {
            // A pipe can be read only once, and the node needs it.
            if (!NodeArguments.isTopologyText(topology) && !Files.isRegularFile(Path.of(topology))) {
                return List.of();
            }
            Topology.Settings settings =
                    NodeArguments.readTopology(topology).node(node).settings();
            return settings.jvmFlags().stream()
                    .filter(flag -> !isOverridden(flag, env))
                    .toList();
        } catch (RuntimeException e) {
            return List.of();
        }
    }

    private static String findOption(List<String> args, String name, String fallback) {
        for (int i = 0; i < args.size(); i++) {
            if (args.get(i).equals(name) && i + 1 < args.size()) {
                return args.get(i + 1);
            } else if (args.get(i).startsWith(name + "=")) {
                return args.get(i).substring(name.length() + 1);
            }
        }
        return fallback;
    }

    /** Returns whether the user has chosen a heap size or a collector, with which the flag could conflict. */
    private static boolean isOverridden(String flag, Map<String, String> env) {
        String userOptions = env.getOrDefault("KVCTL_JAVA_OPTS", "");
        return flag.startsWith("-Xm") && userOptions.matches("(?s).*(-Xm[sx]|HeapSize=|-XX:MaxRAM).*")
                || flag.endsWith("GC") && userOptions.matches("(?s).*-XX:\\+Use\\w+GC.*");
    }
}
