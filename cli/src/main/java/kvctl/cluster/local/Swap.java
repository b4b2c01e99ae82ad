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
 * Restores a checkpoint by replacing the cluster's files in a crash-safe way. The new files are first staged and made
 * durable, and a single rename then commits the restore. After a crash, the next command that takes the cluster's lock
 * completes a committed restore ({@link #completePending}), so the cluster always ends up with either the old or the
 * new state.
 */
public final class Swap implements AutoCloseable {
    private final ClusterDir cluster;
    private final StagingDirectory draft;
    private final Topology topology;

    /**
     * Stages the checkpoint's files. The nodes may keep running during this step.
     *
     * @param topology the checkpoint's topology, with the nodes' current addresses
     * @param beforeEachFile runs before each file is copied; it can abort the restore by throwing
     */
    public Swap(Checkpoint checkpoint, Topology topology, Runnable beforeEach) throws IOException {
        this.cluster = checkpoint.cluster();
        this.topology = topology;
        this.draft = new StagingDirectory(cluster, beforeEach);
        try {
            draft.fill(checkpoint, topology);
            ClusterDir.writeAtomically(nameFile(draft.root()), checkpoint.name().getBytes(StandardCharsets.UTF_8));
            draft.sync(); // This is the slowest step, so do it while the nodes are still running.
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** Commits the restore and replaces the cluster's files. No node may be running. */
    public void run() throws IOException {
        if (topology.program() == null) {
            writeVersionFloor();
        }
        draft.moveTo(incoming(cluster));
        finish(cluster);
    }

    /**
     * Writes the version floor, the lowest version that may be assigned after the restore, for every restored node. The
     * file is moved into place together with the data, so no node can start without it.
     */
    private void writeVersionFloor() throws IOException {
        ClusterDir next = new ClusterDir(draft.root());
        long previous = 0;
        for (Topology.Node node : topology.present()) {
            previous = Math.max(previous, Math.max(versionFloor(cluster, node), versionFloor(next, node)));
        }
        byte[] floor = (VersionFloor.computeForRestore(previous, System.currentTimeMillis()) + "\n")
                .getBytes(StandardCharsets.UTF_8);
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

    /** Deletes the staged files unless the restore was committed. */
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

    /** Returns true if a restore has been committed but its files are not all in place yet. */
    public static boolean isUnderWay(ClusterDir cluster) {
        return Files.isDirectory(incoming(cluster));
    }

    /**
     * Completes a committed restore, if there is one. No node can have started since the commit, because starting one
     * requires the cluster's lock.
     *
     * @return the name of the restored checkpoint, or empty if no restore was pending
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

    /**
     * Moves the restored files into the cluster's directory. Every step is idempotent, because a crash may have
     * interrupted an earlier attempt.
     */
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
