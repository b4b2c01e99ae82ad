package kvctl.cluster.local;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Optional;
import kvctl.node.VersionFloor;
import kvctl.node.topology.Topology;
import kvctl.text.AtomicFile;

/**
 * Puts a checkpoint's files in the place of its cluster's. All that is to come is copied first, and is whole and durable before a
 * single rename decides that it comes. Whoever takes the cluster's lock next goes on from there ({@link #finish}), so a crash at
 * any moment leaves the old or leads to the new.
 */
public final class Swap implements AutoCloseable {
    private final ClusterDir cluster;
    private final StagingDirectory draft;
    private final Topology topology;

    /**
     * Copies what is to come; nodes may run meanwhile.
     *
     * @param topology of then, with the addresses of now
     * @param beforeEach runs before each file; what it throws ends the work
     */
    public Swap(Checkpoint checkpoint, Topology topology, Runnable beforeEach) throws IOException {
        this.cluster = checkpoint.cluster();
        this.topology = topology;
        this.draft = new StagingDirectory(cluster, beforeEach);
        try {
            draft.fill(checkpoint, topology);
            ClusterDir.writeAtomically(nameFile(draft.root()), checkpoint.name().getBytes(StandardCharsets.UTF_8));
            draft.sync(); // While nodes still run: it takes the longest.
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** No node runs. */
    public void run() throws IOException {
        if (topology.program() == null) {
            writeVersionFloor();
        }
        draft.moveTo(incoming(cluster));
        finish(cluster);
    }

    /** Gives every restored node the version floor. The file arrives with the data, so no node can start without it. */
    private void writeVersionFloor() throws IOException {
        ClusterDir next = new ClusterDir(draft.root());
        long previous = 0;
        for (Topology.Node node : topology.present()) {
            previous = Math.max(previous, Math.max(versionFloor(cluster, node), versionFloor(next, node)));
        }
        byte[] floor =
                (VersionFloor.next(previous, System.currentTimeMillis()) + "\n").getBytes(StandardCharsets.UTF_8);
        for (Topology.Node node : topology.present()) {
            ClusterDir.writeAtomically(VersionFloor.file(next.dataDir(node.name())), floor);
        }
    }

    private static long versionFloor(ClusterDir dir, Topology.Node node) {
        try {
            return VersionFloor.read(dir.dataDir(node.name()));
        } catch (IOException e) {
            return 0; // The restore replaces the corrupt file, and the clock still gives a floor.
        }
    }

    /** What did not come goes. */
    @Override
    public void close() throws IOException {
        draft.close();
    }

    private static Path incoming(ClusterDir cluster) {
        return cluster.root().resolve("restoring");
    }

    private static Path nameFile(Path folder) {
        return folder.resolve("checkpoint");
    }

    /** A restore was decided, and its files are not all in place. */
    public static boolean isUnderWay(ClusterDir cluster) {
        return Files.isDirectory(incoming(cluster));
    }

    /**
     * Does what is left to do of a restore that was decided. No node runs since then, for only who holds the lock starts one.
     *
     * @return name of the checkpoint; empty if there was nothing to do
     */
    public static Optional<String> finish(ClusterDir cluster) throws IOException {
        if (!isUnderWay(cluster)) {
            return Optional.empty();
        }
        Path incoming = incoming(cluster);
        ClusterDir next = new ClusterDir(incoming);
        String name = Files.exists(nameFile(incoming)) ? Files.readString(nameFile(incoming)) : "";
        if (Files.exists(incoming.resolve("nodes"))) {
            put(next, cluster, name);
        }
        ClusterDir.deleteTree(incoming);
        return Optional.of(name);
    }

    /** Each step may have been done before. */
    private static void put(ClusterDir next, ClusterDir cluster, String name) throws IOException {
        Topology topology = StoredTopology.read(next);
        List<String> nodes =
                topology.present().stream().map(Topology.Node::name).toList();
        for (String node : nodes) {
            if (Files.exists(cluster.logDir(node)) && Files.notExists(next.logDir(node))) {
                Files.move(cluster.logDir(node), next.logDir(node));
            }
        }
        for (Endpoints.Node node : cluster.endpoints().nodes()) {
            if (!nodes.contains(node.name())) {
                cluster.forgetRun(node.name());
            }
        }
        StoredTopology.write(cluster, topology);
        cluster.write(StoredTopology.endpoints(topology, System.currentTimeMillis()));
        if (Files.exists(next.appliedFile())) {
            Files.copy(next.appliedFile(), cluster.appliedFile(), StandardCopyOption.REPLACE_EXISTING);
        } else {
            Files.deleteIfExists(cluster.appliedFile());
        }
        ClusterDir.writeAtomically(cluster.restoredFile(), name.getBytes(StandardCharsets.UTF_8));
        Path old = next.root().resolve("old");
        Path place = cluster.root().resolve("nodes");
        if (Files.exists(place)) {
            ClusterDir.deleteTree(old);
            Files.move(place, old);
        }
        Files.move(next.root().resolve("nodes"), place);
        AtomicFile.sync(next.root());
        AtomicFile.sync(cluster.root());
    }
}
