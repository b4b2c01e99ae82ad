package kvctl.node.external.tcp;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.stream.Collectors;
import kvctl.node.topology.Topology;

/**
 * Where each program listens, and where it reaches each other one. The ports are remembered in a file, since programs write their
 * peers' addresses into their data. For any thread.
 */
public final class ProgramPorts {
    static final String HOST = "127.0.0.1";

    private final Path file;
    private final List<String> nodes;

    /** By {@code n1} for a program, by {@code n1>n2} for a link. */
    private final Properties ports = new Properties();

    /** @param folder of the stage */
    public ProgramPorts(Topology topology, Path folder) throws IOException {
        this.file = folder.resolve("ports.properties");
        this.nodes = topology.nodes().stream().map(Topology.Node::name).toList();
        try (InputStream in = Files.newInputStream(file)) {
            ports.load(in);
        } catch (NoSuchFileException | IllegalArgumentException e) {
            ports.clear();
        }
        for (String from : nodes) {
            for (String to : nodes) {
                keepOrChoose(from.equals(to) ? from : from + ">" + to);
            }
        }
        store();
    }

    /** The words {@code port} and {@code peers} of a node that is about to start. Its port changes if it was taken meanwhile. */
    public synchronized Map<String, String> wordsForStart(String node) throws IOException {
        if (keepOrChoose(node)) {
            store();
        }
        String peers = nodes.stream()
                .filter(other -> !other.equals(node))
                .map(other -> other + "=" + HOST + ":" + ofLink(node, other).getPort())
                .collect(Collectors.joining(","));
        return Map.of("port", ports.getProperty(node), "peers", peers);
    }

    InetSocketAddress ofProgram(String node) {
        return address(node);
    }

    /** Where one node connects to reach another. */
    InetSocketAddress ofLink(String from, String to) {
        return address(from + ">" + to);
    }

    private synchronized InetSocketAddress address(String name) {
        return new InetSocketAddress(HOST, Integer.parseInt(ports.getProperty(name)));
    }

    /** @return true if it has another port now */
    private boolean keepOrChoose(String name) throws IOException {
        String known = ports.getProperty(name, "");
        if (known.matches("[1-9][0-9]{0,4}") && isFree(Integer.parseInt(known))) {
            return false;
        }
        String port;
        do { // The system calls a port free until its program listens.
            port = Integer.toString(bound(0));
        } while (ports.containsValue(port));
        ports.setProperty(name, port);
        return true;
    }

    private static boolean isFree(int port) {
        try {
            return bound(port) == port;
        } catch (IOException | IllegalArgumentException e) {
            return false;
        }
    }

    private static int bound(int port) throws IOException {
        try (ServerSocket socket = new ServerSocket()) {
            socket.bind(new InetSocketAddress(HOST, port));
            return socket.getLocalPort();
        }
    }

    private void store() throws IOException {
        try (OutputStream out = Files.newOutputStream(file)) {
            ports.store(out, "n1: where that program listens; n1>n2: where n1 reaches n2");
        }
    }
}
