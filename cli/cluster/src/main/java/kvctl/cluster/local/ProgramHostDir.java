package kvctl.cluster.local;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The directory of the program host, the process that runs a cluster's external programs. It exists only for clusters
 * that run an external program:
 *
 * <pre>
 * HOME/clusters/NAME/stage/process.properties   identifies the host process
 *                          lock                 locked while the host runs
 *                          stage.out            output of the host's JVM
 *                          NODE.start           request to start the node; the host deletes it when done
 *                          NODE.exit            pid and exit code of the node's last exited process
 *                          checks               number of the last consistency check
 *                          messages-N.tsv       the messages between the programs
 *                          ports.properties     the ports assigned to the programs
 *                          remarks.tsv          warnings about the behavior of the programs
 * </pre>
 */
public record ProgramHostDir(Path root) {
    public static ProgramHostDir forCluster(ClusterDir dir) {
        return new ProgramHostDir(dir.root().resolve("stage"));
    }

    /**
     * Returns true if the cluster is local and runs an external program.
     *
     * @param dir the cluster's directory, or null for a remote cluster
     */
    public static boolean existsIn(@Nullable ClusterDir dir) {
        return dir != null && Files.isDirectory(forCluster(dir).root);
    }

    /** Returns true if the cluster is local and runs an external program that listens on its own port. */
    public static boolean programListensOnPort(ClusterDir dir) {
        return existsIn(dir) && StoredTopology.read(dir).program().hasPort();
    }

    public Path jvmOutputFile() {
        return root.resolve("stage.out");
    }

    public Path startRequestFile(String node) {
        return root.resolve(node + ".start");
    }

    public Path exitCodeFile(String node) {
        return root.resolve(node + ".exit");
    }

    private Path hostProcessFile() {
        return root.resolve("process.properties");
    }

    /** Returns the program host's process, or empty if it is not running. */
    public Optional<ProcessRef> findRunningHostProcess() throws IOException {
        try {
            var properties = PropertyFiles.parseAndVerifyDirectoryPath(Files.readAllBytes(hostProcessFile()), root);
            return Optional.of(ClusterDir.processFromProperties(properties))
                    .filter(process -> process.life() != ProcessRef.Life.GONE);
        } catch (NoSuchFileException | IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    public void recordHostProcess(ProcessRef process) throws IOException {
        PropertyFiles.storeWithDirectoryPath(hostProcessFile(), ClusterDir.processToProperties(process), root);
    }

    /**
     * Allocates a number that no earlier consistency check on this cluster has used, so that the new check does not see
     * the keys of earlier checks.
     *
     * @param first the number to use for the first check of a new cluster, whose external program may still have an
     *     earlier cluster's data stored elsewhere
     */
    public long allocateConsistencyCheckId(long first) throws IOException {
        synchronized (ProgramHostDir.class) {
            // Threads must take turns, because a JVM cannot hold two file locks on the same file.
            try (FileChannel file = FileChannel.open(
                    root.resolve("checks"),
                    StandardOpenOption.CREATE,
                    StandardOpenOption.READ,
                    StandardOpenOption.WRITE)) {
                file.lock();
                ByteBuffer last = ByteBuffer.allocate(Long.BYTES);
                long next = file.read(last, 0) == Long.BYTES ? last.getLong(0) + 1 : first;
                file.write(ByteBuffer.allocate(Long.BYTES).putLong(0, next), 0);
                return next;
            }
        }
    }
}
