package kvctl.cluster.local;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;

/**
 * Reads and writes the topology file in a local cluster's directory, which holds the topology that the cluster was
 * started with.
 */
public final class StoredTopology {
    private StoredTopology() {}

    public static void write(ClusterDir dir, Topology topology) throws IOException {
        MirroredFile.write(dir.topologyFile(), topology.toYaml().getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Returns the connection details that clients need for a cluster with the given topology.
     *
     * @param startedMs the time when the cluster was started; see {@link Endpoints}
     */
    public static Endpoints toEndpoints(Topology topology, long startedMs) {
        return new Endpoints(
                topology.cluster(),
                topology.shards(),
                startedMs,
                topology.service().tokens(),
                topology.service().tls(),
                topology.present().stream()
                        .map(node -> new Endpoints.Node(node.id(), node.name(), node.host(), node.port()))
                        .toList());
    }

    /**
     * Reads the cluster's topology. An invalid file is restored from its backup copy, after being saved as
     * {@code topology.yaml.damaged} in case a user edited it.
     *
     * @throws TopologyException if the file is invalid and there is no valid backup copy
     */
    public static Topology read(ClusterDir dir) {
        Path file = dir.topologyFile();
        try {
            return Topology.readGenerated(file);
        } catch (TopologyException e) {
            try {
                if (Files.exists(file)) {
                    Files.copy(file, file.resolveSibling("topology.yaml.damaged"), StandardCopyOption.REPLACE_EXISTING);
                }
                if (MirroredFile.restoreFromBackup(file)) {
                    return Topology.readGenerated(file);
                }
            } catch (IOException ioError) {
                throw new UncheckedIOException(ioError);
            }
            throw e;
        }
    }
}
