package kvctl.cluster.local;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import kvctl.node.topology.Topology;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * A moment of a cluster, kept under a name:
 *
 * <pre>
 * CLUSTER/checkpoints/NAME/topology.yaml, applied.yaml    as they were in the cluster's own directory
 *                          nodes/NODE/...                 all that the node had on the disk, but for its log
 *                          manifest.properties            {@link Manifest}
 * </pre>
 *
 * <p>It gets its name when it is whole ({@link StagingDirectory}), and nothing in it changes after that.
 */
public record Checkpoint(ClusterDir cluster, String name) {
    private static final String FOLDER = "checkpoints";

    /** @throws UserException (usage) if no checkpoint may have the name */
    public static Checkpoint of(ClusterDir cluster, String name) {
        if (!Topology.isName(name)) {
            throw UserException.usage(
                    "'" + name + "' is not a valid name for a checkpoint.",
                    "use 1 to 63 of A-Z a-z 0-9 . _ - and begin with a letter or a digit");
        }
        return new Checkpoint(cluster, name);
    }

    /** As above. @throws UserException (usage) if there is none, with those that there are */
    public static Checkpoint known(ClusterDir cluster, String name) {
        Checkpoint checkpoint = of(cluster, name);
        if (checkpoint.exists()) {
            return checkpoint;
        }
        List<String> names = all(cluster).stream().map(Checkpoint::name).toList();
        throw UserException.usage(
                "Cluster '" + cluster.name() + "' has no checkpoint '" + name + "'"
                        + (names.isEmpty() ? "." : ", only " + String.join(", ", names) + "."),
                "kvctl checkpoint save " + name + " saves the current state under this name");
    }

    /** By name. */
    public static List<Checkpoint> all(ClusterDir cluster) {
        List<Checkpoint> all = new ArrayList<>();
        try (DirectoryStream<Path> paths =
                Files.newDirectoryStream(cluster.root().resolve(FOLDER), "[!.]*")) {
            paths.forEach(
                    path -> all.add(new Checkpoint(cluster, path.getFileName().toString())));
        } catch (NoSuchFileException e) {
            return List.of();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        all.sort(Comparator.comparing(Checkpoint::name));
        return all;
    }

    /** What is there of a checkpoint that is being written or deleted. It has a name that no checkpoint can have. */
    public static Path unfinished(ClusterDir cluster) {
        return cluster.root().resolve(FOLDER).resolve(".unfinished");
    }

    public boolean exists() {
        return Files.isDirectory(folder());
    }

    Path folder() {
        return cluster.root().resolve(FOLDER).resolve(name);
    }

    static Path manifestFile(Path folder) {
        return folder.resolve("manifest.properties");
    }

    /** @throws UserException if it can't be read */
    public Manifest manifest() {
        Path file = manifestFile(folder());
        try {
            return MirroredFile.read(file, content -> Manifest.of(PropertyFiles.parse(content)));
        } catch (UserException e) {
            throw e;
        } catch (IOException | RuntimeException e) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "Checkpoint '" + name + "' is damaged: " + file + " can't be read.",
                    "kvctl checkpoint list shows the others",
                    e);
        }
    }

    /** The cluster's topology then. */
    public Topology topology() {
        return StoredTopology.read(new ClusterDir(folder()));
    }

    /** Whoever calls it holds the cluster's lock. After a crash it is there as a whole, or it is not. */
    public void delete() throws IOException {
        Path gone = unfinished(cluster);
        ClusterDir.deleteTree(gone);
        Files.move(folder(), gone);
        ClusterDir.deleteTree(gone);
    }
}
