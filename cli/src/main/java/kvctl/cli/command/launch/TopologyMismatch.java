package kvctl.cli.command.launch;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import kvctl.cli.core.syntax.CliText;
import kvctl.cluster.local.ClusterDir;
import kvctl.node.topology.Topology;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Builds the error for a requested topology that is incompatible with a cluster's existing data. The hint first lists
 * the options that keep the data, and then the one that deletes it, with a warning.
 */
record TopologyMismatch(Path home, ClusterDir dir, Topology stored, Topology desired) {
    private static final List<String> IMMUTABLE_PROPERTIES =
            List.of("nodes", "placement", "shards", "storage", "nodes of the controller", "groups");

    UserException toException(ClusterStartPlan.ClusterUpOptions request) {
        String name = dir.name();
        boolean running = dir.running();
        return new UserException(
                ExitCode.CONFIG,
                "Cluster '" + name + "' was created with different " + describeFirstDifference()
                        + ". That can't change while it has data.",
                String.join(
                        "\n",
                        running
                                ? "it keeps running unchanged: kvctl -c " + name + " status"
                                : "kvctl cluster up " + name + " starts it unchanged"
                                        + (stored.isInMemory() ? "" : ", with its data")
                                        + hintForApplyOption(request),
                        hintForSecondCluster(request, running),
                        "kvctl cluster down " + name + " --purge deletes all data of '" + name
                                + "' permanently, so that you can reuse the name"));
    }

    /**
     * Returns a hint that suggests {@code --apply} if the topologies differ only in their nodes and groups, since these
     * can be changed while the cluster runs. Otherwise returns an empty string.
     */
    private String hintForApplyOption(ClusterStartPlan.ClusterUpOptions request) {
        boolean onlyMembers = immutablePropertyValues(stored)
                .subList(1, 4)
                .equals(immutablePropertyValues(desired).subList(1, 4));
        return request.file() == null || !onlyMembers || desired.program() != null
                ? ""
                : "; then kvctl cluster up -f "
                        + CliText.quoteForShell(List.of(request.file().toString()))
                        + " --apply changes its nodes and groups to match the file";
    }

    private String describeFirstDifference() {
        if ((stored.program() == null) != (desired.program() == null)) {
            return stored.program() == null
                    ? "nodes (kvctl's own; now an external program)"
                    : "nodes (an external program; now kvctl's own)";
        }
        List<String> before = immutablePropertyValues(stored);
        List<String> now = immutablePropertyValues(desired);
        int i = 0;
        while (i < IMMUTABLE_PROPERTIES.size() - 1 && before.get(i).equals(now.get(i))) {
            i++;
        }
        return IMMUTABLE_PROPERTIES.get(i) + " (" + before.get(i) + "; now " + now.get(i) + ")";
    }

    /** Returns the topology's value for each entry of {@link #IMMUTABLE_PROPERTIES}, in the same order. */
    private static List<String> immutablePropertyValues(Topology topology) {
        return List.of(
                topology.nodes().stream().map(Topology.Node::name).collect(Collectors.joining(", ")),
                topology.placement().describe(),
                Integer.toString(topology.shards()),
                topology.isInMemory() ? "memory" : "disk",
                nodeNames(topology, topology.controller()),
                topology.groups().stream()
                        .map(group -> group.name() + " on " + nodeNames(topology, group.nodeIds()))
                        .collect(Collectors.joining(", ")));
    }

    private static String nodeNames(Topology topology, List<Integer> nodeIds) {
        return nodeIds.stream().map(id -> topology.node(id).name()).collect(Collectors.joining(" "));
    }

    /**
     * Returns a hint on how to start the requested topology as a second cluster, with an unused name and, if necessary,
     * different ports.
     */
    private String hintForSecondCluster(ClusterStartPlan.ClusterUpOptions request, boolean running) {
        int number = 2;
        while (ClusterDir.of(home, dir.name() + number).exists()) {
            number++;
        }
        List<Integer> usedPorts = sortedPorts(stored);
        boolean collides = running && sortedPorts(desired).stream().anyMatch(usedPorts::contains);
        StringBuilder command = new StringBuilder("kvctl cluster up --name " + dir.name() + number);
        if (request.file() != null) {
            command.append(" -f ")
                    .append(CliText.quoteForShell(List.of(request.file().toString())));
        } else {
            command.append(" --nodes ").append(desired.nodes().size());
            command.append(
                    request.program() == null
                            ? " --groups " + desired.groups().size()
                            : " --program "
                                    + CliText.quoteForShell(
                                            List.of(request.program().command())));
            if (request.program() != null && request.program().hasPort()) {
                command.append(" --speaks ").append(request.program().speaks().word());
            }
            if (request.program() != null && desired.node(1).name().equals("n0")) {
                command.append(" --first-node n0");
            }
            int firstPort = sortedPorts(desired).get(0);
            command.append(" --base-port ").append(collides ? usedPorts.getLast() + 1 : firstPort);
        }
        command.append(" starts a new, empty cluster alongside it");
        return request.file() != null && collides
                ? command
                        + "; both use the same ports, so first stop the old one, which keeps its data: kvctl cluster down "
                        + dir.name()
                : command.toString();
    }

    private static List<Integer> sortedPorts(Topology topology) {
        return topology.present().stream().map(Topology.Node::port).sorted().toList();
    }
}
