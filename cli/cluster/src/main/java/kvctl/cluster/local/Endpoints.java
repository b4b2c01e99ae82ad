package kvctl.cluster.local;

import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/**
 * The connection details that a client needs to reach a cluster. They are stored in a small properties file, so that a
 * one-shot command does not have to parse YAML.
 *
 * @param clusterId the id of the cluster
 * @param shards the number of shards
 * @param startedMs the time when the cluster was last started, in milliseconds since the epoch
 * @param tokens the directory of the access tokens, or empty for the default one in the cluster's directory
 * @param tls the directory of the TLS certificates, or empty if connections are not encrypted
 * @param nodes the nodes, in topology order
 */
public record Endpoints(String clusterId, int shards, long startedMs, String tokens, String tls, List<Node> nodes) {
    /** The id, name and listening address of one node. */
    public record Node(int id, String name, String host, int port) {
        /** Returns the address as {@code host:port}, with an IPv6 host in brackets. */
        public String address() {
            return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + port;
        }
    }

    public Endpoints {
        nodes = List.copyOf(nodes);
    }

    /**
     * Normalizes an address entered by a user by removing the scheme and path of a URL such as
     * {@code http://127.0.0.1:7101/}.
     */
    public static String address(String input) {
        String stripped = input.strip();
        int scheme = stripped.indexOf("://");
        stripped = scheme < 0 ? stripped : stripped.substring(scheme + 3);
        int path = stripped.indexOf('/');
        return path < 0 ? stripped : stripped.substring(0, path);
    }

    /** Returns the node with the given name, or null if there is none. */
    public @Nullable Node node(String name) {
        for (Node node : nodes) {
            if (node.name().equals(name)) {
                return node;
            }
        }
        return null;
    }

    Properties toProperties() {
        Properties properties = new Properties();
        properties.setProperty("cluster.id", clusterId);
        properties.setProperty("shards", Integer.toString(shards));
        properties.setProperty("started_ms", Long.toString(startedMs));
        properties.setProperty("tokens", tokens);
        properties.setProperty("tls", tls);
        properties.setProperty("nodes", Integer.toString(nodes.size()));
        for (int i = 0; i < nodes.size(); i++) {
            Node node = nodes.get(i);
            String prefix = "node." + (i + 1) + ".";
            properties.setProperty(prefix + "id", Integer.toString(node.id()));
            properties.setProperty(prefix + "name", node.name());
            properties.setProperty(prefix + "host", node.host());
            properties.setProperty(prefix + "port", Integer.toString(node.port()));
        }
        return properties;
    }

    /**
     * Parses the endpoints from the properties of an endpoints file.
     *
     * @throws RuntimeException if a field is missing or a numeric field is malformed
     */
    static Endpoints fromProperties(Properties properties) {
        int count = Integer.parseInt(properties.getProperty("nodes"));
        List<Node> nodes = new ArrayList<>(count);
        for (int i = 1; i <= count; i++) {
            String prefix = "node." + i + ".";
            nodes.add(new Node(
                    Integer.parseInt(properties.getProperty(prefix + "id")),
                    requireProperty(properties, prefix + "name"),
                    requireProperty(properties, prefix + "host"),
                    Integer.parseInt(properties.getProperty(prefix + "port"))));
        }
        return new Endpoints(
                requireProperty(properties, "cluster.id"),
                Integer.parseInt(properties.getProperty("shards")),
                Long.parseLong(properties.getProperty("started_ms")),
                properties.getProperty("tokens", ""),
                properties.getProperty("tls", ""),
                nodes);
    }

    private static String requireProperty(Properties properties, String key) {
        String value = properties.getProperty(key);
        if (value == null) {
            throw new IllegalArgumentException("field " + key + " is missing");
        }
        return value;
    }
}
