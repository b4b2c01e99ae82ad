package kvctl.cli.command.cluster;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import kvctl.cluster.local.ClusterDir;
import kvctl.node.topology.Topology;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Builds the error for a requested topology that is incompatible with a cluster's existing data. The hint first lists
 * the options that keep the data, and then the one that deletes it, with a warning.
 */
record TopologyMismatch(Path home, ClusterDir dir, Topology recorded, Topology wanted) {
    private static final List<String> FIXED =
            List.of("nodes", "shards", "storage", "nodes of the controller", "groups");

    UserException error(UpPlan.UpRequest wish) {
        String name = dir.name();
        boolean running = dir.running();
        return new UserException(
                ExitCode.CONFIG,
                "Cluster '" + name + "' was created with different " + difference()
                        + ". That can't change while it has data.",
                String.join(
                        "\n",
                        running
                                ? "it keeps running unchanged: kvctl -c " + name + " status"
                                : "kvctl cluster up " + name + " starts it unchanged"
                                        + (recorded.isInMemory() ? "" : ", with its data")
                                        + bringsItThere(wish),
                        another(wish, running),
                        "kvctl cluster down " + name + " --purge deletes all data of '" + name
                                + "' for good, so that you can use the name again"));
    }

    /**
     * Returns a hint about {@code --apply} if only the members differ, since these can be changed while the cluster
     * runs. Otherwise returns an empty string.
     */
    private String bringsItThere(UpPlan.UpRequest wish) {
        boolean onlyMembers = fixed(recorded).subList(1, 3).equals(fixed(wanted).subList(1, 3));
        return wish.file() == null || !onlyMembers || wanted.program() != null
                ? ""
                : "; then kvctl cluster up -f "
                        + UpCommand.shellWords(List.of(wish.file().toString()))
                        + " --apply changes its nodes and groups to match the file";
    }

    private String difference() {
        if ((recorded.program() == null) != (wanted.program() == null)) {
            return recorded.program() == null
                    ? "nodes (kvctl's own; now a program)"
                    : "nodes (a program; now kvctl's own)";
        }
        List<String> before = fixed(recorded);
        List<String> now = fixed(wanted);
        int i = 0;
        while (i < FIXED.size() - 1 && before.get(i).equals(now.get(i))) {
            i++;
        }
        return FIXED.get(i) + " (" + before.get(i) + "; now " + now.get(i) + ")";
    }

    /** Returns the topology's value for each entry of {@link #IMMUTABLE_PROPERTIES}, in the same order. */
    private static List<String> fixed(Topology topology) {
        return List.of(
                topology.nodes().stream().map(Topology.Node::name).collect(Collectors.joining(", ")),
                Integer.toString(topology.shards()),
                topology.isInMemory() ? "memory" : "disk",
                names(topology, topology.controller()),
                topology.groups().stream()
                        .map(group -> group.name() + " on " + names(topology, group.nodeIds()))
                        .collect(Collectors.joining(", ")));
    }

    private static String names(Topology topology, List<Integer> nodeIds) {
        return nodeIds.stream().map(id -> topology.node(id).name()).collect(Collectors.joining(" "));
    }

    /**
     * Returns a hint on how to start the requested topology as a second cluster, with an unused name and, if necessary,
     * different ports.
     */
    private String another(UpPlan.UpRequest wish, boolean running) {
        int number = 2;
        while (ClusterDir.of(home, dir.name() + number).exists()) {
            number++;
        }
        List<Integer> taken = ports(recorded);
        boolean collides = running && ports(wanted).stream().anyMatch(taken::contains);
        StringBuilder command = new StringBuilder("kvctl cluster up --name " + dir.name() + number);
        if (wish.file() != null) {
            command.append(" -f ")
                    .append(UpCommand.shellWords(List.of(wish.file().toString())));
        } else {
            command.append(" --nodes ").append(wanted.nodes().size());
            command.append(
                    wish.program() == null
                            ? " --groups " + wanted.groups().size()
                            : " --program "
                                    + UpCommand.shellWords(
                                            List.of(wish.program().command())));
            if (wish.program() != null && wish.program().hasPort()) {
                command.append(" --speaks ").append(wish.program().speaks().word());
            }
            int first = ports(wanted).get(0);
            command.append(" --base-port ").append(collides ? taken.get(taken.size() - 1) + 1 : first);
        }
        command.append(" starts a new, empty cluster beside it");
        return wish.file() != null && collides
                ? command
                        + "; both use the same ports, so first stop the old one, which keeps its data: kvctl cluster down "
                        + dir.name()
                : command.toString();
    }

    private static List<Integer> ports(Topology topology) {
        return topology.present().stream().map(Topology.Node::port).sorted().toList();
    }
}
