package kvctl.cli.command.deploy;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import kvctl.node.auth.Access;
import kvctl.node.topology.Topology;

/**
 * All that starts a cluster in one kind of place, but for its secrets: they are named, and never in it.
 *
 * @param files their text by name; {@code topology.yaml} has the nodes as they are there
 * @param hasImage a container's image is built of the folder, so the command has to be in it
 * @param steps what to type next; {@code DIR} stands for the folder
 */
record Bundle(Map<String, String> files, boolean hasImage, List<String> steps) {
    static final String TOPOLOGY = "topology.yaml";
    private static final String LABEL = "[a-z]([a-z0-9-]{0,50}[a-z0-9])?";

    /** Java's own needs, and room for a command that is run in the container beside the node. */
    private static final long OVERHEAD_MIB = 320;

    /** A bundle with an image, whose files every kind of container has in common. */
    static Bundle ofContainers(Topology topology, Map<String, String> own, List<String> steps) {
        Map<String, String> files = new LinkedHashMap<>();
        files.put(TOPOLOGY, topology.toYaml());
        files.putAll(own);
        files.put("Dockerfile", dockerfile());
        files.put(".dockerignore", "*\n!kvctl\n");
        return new Bundle(files, true, steps);
    }

    /**
     * The same nodes elsewhere. Whatever starts them names their certificates and tokens, and they refuse faults, which a
     * local cluster obeys without being asked to.
     */
    static Topology moved(Topology topology, UnaryOperator<Topology.Node> move) {
        return new Topology(
                topology.cluster(),
                topology.shards(),
                topology.nodes().stream()
                        .map(move)
                        .map(node -> new Topology.Node(
                                node.id(),
                                node.name(),
                                node.host(),
                                node.port(),
                                node.settings().withoutFaults()))
                        .toList(),
                topology.controller(),
                topology.groups(),
                topology.service().guardedBy("", ""));
    }

    /** A name as hosts and services may have it; {@code otherwise} if it is not fit for one. */
    static String label(String name, String otherwise) {
        String lower = name.toLowerCase(Locale.ROOT);
        return lower.matches(LABEL) ? lower : otherwise;
    }

    /** Options for Java that give a node the memory that its settings say. */
    static String javaOptions(Topology.Settings settings) {
        return settings.jvmFlags().stream()
                .filter(flag -> flag.matches("-Xmx.*|-XX:MaxDirectMemorySize.*|.*ExitOnOutOfMemoryError"))
                .collect(Collectors.joining(" "));
    }

    /** The limit for a node's container: its heap, half as much for buffers, and the overhead. */
    static long memoryMiB(Topology.Settings settings) {
        return (settings.heapBytes() * 3 / 2 >> 20) + OVERHEAD_MIB;
    }

    /** The files of {@code cluster certs} that a node needs. The keys of other nodes are not among them. */
    static List<String> secrets(String node) {
        return List.of("ca.pem", node + ".pem", node + "-key.pem", Access.ADMIN_FILE, Access.DATA_FILE);
    }

    /** The files that any of the nodes needs, each once. */
    static List<String> secrets(Topology topology) {
        return topology.nodes().stream()
                .flatMap(node -> secrets(node.name()).stream())
                .distinct()
                .toList();
    }

    private static String dockerfile() {
        try (InputStream in = Objects.requireNonNull(Bundle.class.getResourceAsStream("Dockerfile"))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
