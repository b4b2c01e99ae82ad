package kvctl.cluster.local;

import java.nio.file.Files;
import java.util.List;
import kvctl.node.health.GroupDiagnosis;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** Recognizes from the files alone that a local cluster has lost most disks of a group. No node has to run. */
public final class LostDisks {
    private LostDisks() {}

    /** Returns whether a node has run before, and its data directory or its whole directory is gone. */
    public static boolean hasLostData(ClusterDir dir, String node) {
        return NodeFiles.hasLostData(dir.dataDir(node))
                || (Files.notExists(dir.nodeDir(node))
                        && Files.exists(dir.runFile(node))
                        && !ProgramHostDir.existsIn(dir));
    }

    /**
     * Returns the error that leads to {@code cluster recover}, or null if every group seems to have a majority of its
     * disks. It judges by the groups in the topology, and the command checks the current ones.
     */
    public static @Nullable UserException findLostMajority(ClusterDir dir, ExitCode code) {
        List<String> lost = dir.endpoints().nodes().stream()
                .map(Endpoints.Node::name)
                .filter(node -> hasLostData(dir, node))
                .toList();
        if (lost.isEmpty()) {
            return null;
        }
        Topology topology;
        try {
            topology = InitialTopologyFactory.fromTopology(StoredTopology.read(dir));
        } catch (TopologyException e) {
            return null; // The caller's usual hint leads to a command that reports the unreadable topology.
        }
        boolean keepsMajorities = topology.shardMap().groups().stream()
                .allMatch(group -> GroupDiagnosis.isMajority(
                        group,
                        id -> !NodeFiles.isDataMissing(
                                dir.dataDir(topology.node(id).name()))));
        if (keepsMajorities || topology.isInMemory()) {
            return null;
        }
        return new UserException(
                code,
                String.join(", ", lost)
                        + (lost.size() == 1 ? " has lost its data directory" : " have lost their data directories")
                        + ", so cluster '" + dir.name() + "' has a group without a majority.",
                "move the data back if it was only moved. Otherwise this recovers the remaining data:\n  kvctl -c "
                        + dir.name() + " cluster recover");
    }
}
