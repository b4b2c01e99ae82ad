package kvctl.node;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.node.topology.Topology;
import kvctl.text.AtomicFile;

/**
 * The cluster that a node's data was made for: shards, the members of every group, and where it is kept. A small file
 * {@link #beside} the data. An edit of the topology's groups or shards would otherwise lead to two majorities or to keys
 * that are not found (HAZARDS M11), and an emptied data directory to a node that has forgotten its votes (D11). There is
 * a copy, so that a damaged one is not taken for another cluster's.
 */
final class BootstrapRecord {
    private static final String FENCE = "promises";

    private final Path dataDirectory;
    private final Path file;
    private final Path copy;
    private final boolean isInMemory;
    private final String members;
    private final String text;

    BootstrapRecord(Path dataDirectory, Topology topology) {
        this.dataDirectory = dataDirectory.toAbsolutePath();
        this.file = beside(dataDirectory, "origin");
        this.copy = beside(dataDirectory, "origin.copy");
        this.isInMemory = topology.isInMemory();
        this.members = members(topology);
        this.text = members + "controller " + topology.controller() + "\nstorage " + (isInMemory ? "memory" : "disk")
                + "\n";
    }

    /**
     * Where a node keeps this file: beside a directory called {@code data}, else in it. Also in {@code /data}:
     * that is mostly a container's volume, and what is beside it can't be written, or goes with the container.
     */
    static Path beside(Path dataDirectory, String name) {
        Path absolute = dataDirectory.toAbsolutePath();
        boolean isInRoot = absolute.normalize().getNameCount() == 1;
        return absolute.endsWith("data") && !isInRoot ? absolute.resolveSibling(name) : absolute.resolve(name);
    }

    private static String members(Topology topology) {
        StringBuilder text = new StringBuilder("shards " + topology.shards() + "\n");
        topology.nodes().stream()
                .filter(node -> !node.added())
                .forEach(node -> text.append("node ")
                        .append(node.id())
                        .append(' ')
                        .append(node.firstName())
                        .append('\n'));
        topology.groups()
                .forEach(group -> text.append("group ")
                        .append(group.id())
                        .append(' ')
                        .append(group.name())
                        .append(' ')
                        .append(group.nodeIds())
                        .append('\n'));
        return text.toString();
    }

    /**
     * Before the storage is opened.
     *
     * @param node whose data it is
     * @throws NodeException if the data is of another membership, or gone
     */
    void check(String node) throws IOException {
        if (!Files.exists(file)) {
            return;
        }
        String kept = read(copy);
        String made = fits(kept) ? kept : read(file);
        boolean isOlder = made.equals(members); // The other lines came later, and are added by record().
        boolean forgets = isOlder && isInMemory && Files.exists(dataDirectory.resolve("env"));
        if (!made.equals(text) && !isOlder || forgets) {
            throw new NodeException(dataDirectory
                    + " was created with other nodes, groups, shards or storage than the topology now has (now: "
                    + (forgets ? "storage memory" : firstDifference(made))
                    + "); these can't change after a cluster is created");
        }
        if (isGone(dataDirectory)) {
            throw new NodeException(
                    "the record of the votes of " + node + " is missing: " + dataDirectory.resolve(FENCE)
                            + ". If the directory was moved, move it back; if it is lost, 'kvctl node replace " + node
                            + "' makes the node copy everything from the others. For a node that kvctl did not start: delete "
                            + dataDirectory + " and " + file + ", and start it again");
        }
    }

    private boolean fits(String made) {
        return made.equals(text) || made.equals(members);
    }

    /** Whatever the bytes are; nothing if there is no such file. */
    private static String read(Path path) throws IOException {
        return Files.exists(path) ? new String(Files.readAllBytes(path), StandardCharsets.UTF_8) : "";
    }

    /** Nothing is in a directory that held a node's data and votes. */
    static boolean isGone(Path dataDirectory) {
        return Files.notExists(dataDirectory.resolve(FENCE));
    }

    private String firstDifference(String made) {
        return text.lines()
                .filter(line -> !made.lines().toList().contains(line))
                .findFirst()
                .orElse("something is missing");
    }

    /** After the storage is open: from now on the data is expected to be there. Durable on return. */
    void record() throws IOException {
        if (!read(file).equals(text) || !read(copy).equals(text)) {
            write(copy);
            write(file);
        }
    }

    private void write(Path path) throws IOException {
        AtomicFile.replaceDurably(path, text.getBytes(StandardCharsets.UTF_8), file.resolveSibling("origin.new"));
        try {
            // The whole way up may have been made just now (HAZARDS D9).
            for (Path above = file.getParent().getParent(); above != null; above = above.getParent()) {
                AtomicFile.sync(above);
            }
        } catch (IOException e) {
            // It can't be written, so what is in it was not made by us: somebody else's folder, or the root of a Mac.
        }
    }
}
