package kvctl.cluster.local;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;

/** The topology that a cluster of this machine was started with, as its directory has it. */
public final class StoredTopology {
    private StoredTopology() {}

    public static void write(ClusterDir dir, Topology topology) throws IOException {
        MirroredFile.write(dir.topologyFile(), topology.toYaml().getBytes(StandardCharsets.UTF_8));
    }

    /** What clients must know of it. @param startedMs see {@link Endpoints} */
    public static Endpoints endpoints(Topology topology, long startedMs) {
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
     * One that makes no sense is set aside, in case somebody wrote it, and its copy takes its place.
     *
     * @throws TopologyException if there is no such copy
     */
    public static Topology read(ClusterDir dir) {
        Path file = dir.topologyFile();
        try {
            return Topology.read(file);
        } catch (TopologyException e) {
            try {
                if (Files.exists(file)) {
                    Files.copy(file, file.resolveSibling("topology.yaml.damaged"), StandardCopyOption.REPLACE_EXISTING);
                }
                if (MirroredFile.restore(file)) {
                    return Topology.read(file);
                }
            } catch (IOException disk) {
                throw new UncheckedIOException(disk);
            }
            throw e;
        }
    }
}
