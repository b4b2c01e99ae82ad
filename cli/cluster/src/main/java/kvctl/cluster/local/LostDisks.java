package kvctl.cluster.local;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.node.health.GroupDiagnosis;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** Recognizes from the files alone that a local cluster has lost most disks of a group. No node has to run. */
public final class LostDisks {
    private LostDisks() {}

    /** Returns whether a node has had data that is now missing, whichever of its other files remain. */
    public static boolean hasLostData(ClusterDir dir, String node) {
        Path data = dir.dataDir(node);
        boolean wasStarted = Files.exists(dir.runFile(node)) || Files.exists(dir.logDir(node));
        return NodeFiles.hasLostData(data)
                || (NodeFiles.isDataMissing(data)
                        && wasStarted
                        && !isInFirstStart(dir, node)
                        && !ProgramHostDir.existsIn(dir));
    }

    /** Marks a node that is about to start without data, so that a failure of that start is not taken for a loss. */
    public static void recordStart(ClusterDir dir, String node) throws IOException {
        Path data = dir.dataDir(node);
        if (NodeFiles.isDataMissing(data) && !NodeFiles.hasLostData(data)) {
            ClusterDir.writeAtomically(NodeFiles.firstStartMarker(data), new byte[0]);
        }
    }

    private static boolean isInFirstStart(ClusterDir dir, String node) {
        return Files.exists(NodeFiles.firstStartMarker(dir.dataDir(node)));
    }

    /**
     * Refuses to start nodes of an existing cluster if all its initial nodes have lost their data. They could not tell
     * this from their first start, and would form a new, empty cluster.
     *
     * @param starting the nodes that are about to be started or restarted
     */
    public static void requireSurvivor(ClusterDir dir, Topology topology, List<Topology.Node> starting) {
        if (topology.isInMemory() || topology.program() != null) {
            return;
        }
        List<String> initial = topology.present().stream()
                .filter(node -> !node.added())
                .map(Topology.Node::name)
                .toList();
        List<String> names = starting.stream().map(Topology.Node::name).toList();
        for (String node : initial) {
            boolean hasData = !NodeFiles.isDataMissing(dir.dataDir(node));
            if (hasData || (!names.contains(node) && dir.state(node).alive())) {
                return;
            }
        }
        if (initial.stream().anyMatch(node -> isInFirstStart(dir, node))
                && initial.stream().noneMatch(node -> hasLostData(dir, node))) {
            return;
        }
        // An added node joins the cluster that exists, as does any node once an initial one has been removed.
        boolean canBootstrap = topology.nodes().stream().noneMatch(node -> node.removed() && !node.added());
        if (canBootstrap && initial.stream().anyMatch(names::contains)) {
            throw new UserException(
                    ExitCode.CONFIG,
                    describeLoss(initial) + ", so cluster '" + dir.name() + "' would start empty. No node was started.",
                    Text.of(
                            "if the data was moved or is not mounted, put it back in "
                                    + dir.root().resolve("nodes")
                                    + ". Otherwise this rebuilds the cluster from a backup:\n  ",
                            Suggestion.of("cluster recover --backup FILE").on(dir.name()),
                            "\nor this deletes it, so that you can start again empty:\n  ",
                            Suggestion.of("cluster down", dir.name(), "--purge")));
        }
    }

    private static String describeLoss(List<String> nodes) {
        return String.join(", ", nodes)
                + (nodes.size() == 1 ? " has lost its data directory" : " have lost their data directories");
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
                describeLoss(lost) + ", so cluster '" + dir.name() + "' has a group without a majority.",
                Text.of(
                        "move the data back if it was only moved. Otherwise this recovers the remaining data:\n  ",
                        Suggestion.of("cluster recover").on(dir.name())));
    }
}
