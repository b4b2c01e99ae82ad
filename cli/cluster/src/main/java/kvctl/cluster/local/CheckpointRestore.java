package kvctl.cluster.local;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Optional;
import kvctl.node.topology.KeyVersionFloor;
import kvctl.node.topology.Topology;
import kvctl.platform.PlatformFiles;

/**
 * Restores a checkpoint by replacing the cluster's files in a crash-safe way. The new files are first staged and made
 * durable, and a single rename then commits the restore. After a crash, the next command that takes the cluster's lock
 * completes a committed restore ({@link #completePending}), so the cluster always ends up with either the old or the
 * new state.
 */
public final class CheckpointRestore implements AutoCloseable {
    private final ClusterDir cluster;
    private final CheckpointStagingDir staging;
    private final Topology topology;

    /**
     * Stages the checkpoint's files. The nodes may keep running during this step.
     *
     * @param topology the checkpoint's topology, with the nodes' current addresses
     * @param beforeEachFile runs before each file is copied; it can abort the restore by throwing
     */
    public CheckpointRestore(Checkpoint checkpoint, Topology topology, Runnable beforeEachFile) throws IOException {
        this.cluster = checkpoint.cluster();
        this.topology = topology;
        this.staging = new CheckpointStagingDir(cluster, beforeEachFile);
        try {
            staging.fillFromCheckpoint(checkpoint, topology);
            ClusterDir.writeAtomically(
                    checkpointNameFile(staging.root()), checkpoint.name().getBytes(StandardCharsets.UTF_8));
            // Syncing the staged files is the slowest step of a restore, so do it while the nodes are still running.
            staging.sync();
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** Commits the restore and replaces the cluster's files. No node may be running. */
    public void commit() throws IOException {
        if (topology.program() == null) {
            writeMinKeyVersion();
        }
        staging.moveTo(pendingDir(cluster));
        completePending(cluster);
    }

    /**
     * Writes the version floor, the lowest key version that may be assigned after the restore, for every restored node.
     * The file is moved into place together with the data, so no node can start without it.
     */
    private void writeMinKeyVersion() throws IOException {
        ClusterDir restored = new ClusterDir(staging.root());
        long previous = 0;
        for (Topology.Node node : topology.present()) {
            previous =
                    Math.max(previous, Math.max(readMinKeyVersion(cluster, node), readMinKeyVersion(restored, node)));
        }
        byte[] floor = (KeyVersionFloor.computeForRestore(previous, System.currentTimeMillis()) + "\n")
                .getBytes(StandardCharsets.UTF_8);
        for (Topology.Node node : topology.present()) {
            ClusterDir.writeAtomically(KeyVersionFloor.filePath(restored.dataDir(node.name())), floor);
        }
    }

    private static long readMinKeyVersion(ClusterDir dir, Topology.Node node) {
        try {
            return KeyVersionFloor.read(dir.dataDir(node.name()));
        } catch (IOException e) {
            // An unreadable minimum-version file can be ignored: the restore replaces it, and the lowest key version to
            // assign can still be derived from the clock.
            return 0;
        }
    }

    /** Deletes the staged files unless the restore was committed. */
    @Override
    public void close() throws IOException {
        staging.close();
    }

    private static Path pendingDir(ClusterDir cluster) {
        return cluster.root().resolve("restoring");
    }

    private static Path checkpointNameFile(Path directory) {
        return directory.resolve("checkpoint");
    }

    /** Returns true if a restore has been committed but its files are not all in place yet. */
    public static boolean isPending(ClusterDir cluster) {
        return Files.isDirectory(pendingDir(cluster));
    }

    /**
     * Completes a committed restore, if there is one. No node can have started since the commit, because starting one
     * requires the cluster's lock.
     *
     * @return the name of the restored checkpoint, or empty if no restore was pending
     */
    public static Optional<String> completePending(ClusterDir cluster) throws IOException {
        if (!isPending(cluster)) {
            return Optional.empty();
        }
        Path pending = pendingDir(cluster);
        ClusterDir restored = new ClusterDir(pending);
        String name = Files.exists(checkpointNameFile(pending)) ? Files.readString(checkpointNameFile(pending)) : "";
        if (Files.exists(pending.resolve("nodes"))) {
            installFiles(restored, cluster, name);
        }
        ClusterDir.deleteTree(pending);
        return Optional.of(name);
    }

    /**
     * Moves the restored files into the cluster's directory. Every step is idempotent, because a crash may have
     * interrupted an earlier attempt.
     */
    private static void installFiles(ClusterDir restored, ClusterDir cluster, String name) throws IOException {
        Topology topology = StoredTopology.read(restored);
        List<String> nodes =
                topology.present().stream().map(Topology.Node::name).toList();
        for (String node : nodes) {
            if (Files.exists(cluster.logDir(node)) && Files.notExists(restored.logDir(node))) {
                PlatformFiles.rename(cluster.logDir(node), restored.logDir(node));
            }
        }
        for (Endpoints.Node node : cluster.endpoints().nodes()) {
            if (!nodes.contains(node.name())) {
                cluster.forgetRun(node.name());
            }
        }
        StoredTopology.write(cluster, topology);
        cluster.write(StoredTopology.toEndpoints(topology, System.currentTimeMillis()));
        if (Files.exists(restored.appliedFile())) {
            Files.copy(restored.appliedFile(), cluster.appliedFile(), StandardCopyOption.REPLACE_EXISTING);
        } else {
            PlatformFiles.delete(cluster.appliedFile());
        }
        ClusterDir.writeAtomically(cluster.lastRestoreMarkerFile(), name.getBytes(StandardCharsets.UTF_8));
        Path old = restored.root().resolve("old");
        Path nodesDir = cluster.root().resolve("nodes");
        if (Files.exists(nodesDir)) {
            ClusterDir.deleteTree(old);
            PlatformFiles.rename(nodesDir, old);
        }
        PlatformFiles.rename(restored.root().resolve("nodes"), nodesDir);
        PlatformFiles.sync(restored.root());
        PlatformFiles.sync(cluster.root());
    }
}
