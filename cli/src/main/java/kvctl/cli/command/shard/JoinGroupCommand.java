package kvctl.cli.command.shard;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.cli.core.diagnosis.Diagnosis;
import kvctl.cli.core.diagnosis.NewGroupPlacer;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CliText;
import kvctl.node.health.NodeCondition;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.ShardMap;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code join} command, which adds replica groups to the cluster so that they take over a share of the shards. */
@Command(
        name = "join",
        header = "Add a group of nodes; it takes over its share of the shards.",
        description = "%nThe first argument is the new group's name, the following ones are its nodes; any"
                + " argument that is not a node of the cluster starts another group. Names alone get the least"
                + " loaded nodes in different zones or hosts, as many as the other groups have. Only as many shards"
                + " move as the placement requires, and the old groups serve them while they are copied. In a pipe, it"
                + " prints the number of the new configuration. On a terminal it shows the progress; Ctrl-C"
                + " stops only the display.",
        footer = {
            "  Add group g3 on the least loaded nodes:",
            "    kvctl join g3",
            "  Add three groups in the same way:",
            "    kvctl join g3 g4 g5",
            "  Add group g3 on three nodes:",
            "    kvctl join g3 n1 n2 n3",
            "  Only show what would move:",
            "    kvctl join g3 n1 n2 n3 --plan",
            "  Compare hash mod N, the balanced table and rings with few and many virtual nodes:",
            "    kvctl join g3 n1 n2 n3 --plan --vnodes 1",
            "  Add two groups that take twice the default share of shards:",
            "    kvctl join g3 n1 n2 n3 g4 n3 n4 n5 --weight 2",
            "  Join only if nobody else has changed configuration 1, and wait for the moves:",
            "    kvctl join g3 n1 n2 n3 --expect 1 && kvctl wait migrated"
        })
public final class JoinGroupCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(
            arity = "1..*",
            paramLabel = "GROUP NODE",
            description = "The new group's name and its nodes; more groups may follow.")
    private List<String> args;

    @Option(
            names = "--weight",
            paramLabel = "N",
            description = "The group's share of the shards, relative to the weights of the other groups (default 1).")
    private int weight = 1;

    @Mixin
    private final SkipQuorumCheckOption skipQuorumCheck = new SkipQuorumCheckOption();

    @Mixin
    private final VnodesOption vnodes = new VnodesOption();

    @Mixin
    private final ReconfigurationRunner runner = new ReconfigurationRunner(vnodes);

    public JoinGroupCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        if (weight < 1) {
            throw UserException.usage("--weight must be 1 or more, not " + weight + ".", null);
        }
        List<Change.NewGroup> requested = parseJoinRequest(args).groups();
        List<String> names = requested.stream().map(Change.NewGroup::name).toList();
        Configuration current =
                shell.connection().admin().fetchShardConfiguration(0).configuration();
        List<Change.NewGroup> groups = requested.stream()
                .filter(group -> runner.hasExpectedConfigNumberOption() || !hasAlreadyJoined(current, group))
                .toList();
        if (groups.isEmpty()) {
            return runner.repeatJoin(shell, names, skipQuorumCheck.yes);
        }
        // The join of the other groups balances all shards, except on a ring, where displaced shards are pinned.
        if (groups.size() < requested.size() && current.placement().isRing()) {
            // An invalid join must be rejected before any shard moves.
            shell.connection().admin().planReconfiguration(new Change.Join(groups), 0);
            runner.continueJoin(shell, names, skipQuorumCheck.yes);
        }
        String groupNames = groups.stream().map(Change.NewGroup::name).collect(Collectors.joining(" "));
        int exitCode = runner.submit(shell, "join", groupNames, new Change.Join(groups), skipQuorumCheck.yes);
        if (shell.console().isStderrTty()) {
            groups.forEach(this::warnIfNotFaultTolerant);
        }
        return exitCode;
    }

    private static boolean hasAlreadyJoined(Configuration current, Change.NewGroup requested) {
        Configuration.Group group = current.group(requested.name());
        return group != null
                && group.weight() == requested.weight()
                && Set.copyOf(group.nodeIds()).equals(Set.copyOf(requested.nodeIds()));
    }

    /**
     * Parses the arguments into a join request. Unless {@code --yes} or {@code --plan} is given, also checks that each
     * new group would have a quorum.
     */
    Change.Join parseJoinRequest(List<String> tokens) {
        ShardMap map = shell.connection().fetchShardMap();
        List<String> names =
                tokens.stream().flatMap(JoinGroupCommand::splitAtCommas).toList();
        List<Change.NewGroup> groups = names.stream().allMatch(name -> isGroupName(map, name))
                ? chooseNodes(map, names)
                : parseGroups(map, names);
        if (!skipQuorumCheck.yes && !runner.isPlanOnly()) {
            QuorumPrecheck.requireQuorumsOfNewGroups(shell, groups);
        }
        return new Change.Join(groups);
    }

    /** Returns whether a name is numbered like the groups. Another one, as in {@code join n4}, may be meant for a node. */
    private static boolean isGroupName(ShardMap map, String name) {
        String stem = name.replaceAll("[0-9]", "");
        return Topology.isName(name)
                && (stem.equals("g")
                        || map.dataGroups().stream()
                                .anyMatch(group ->
                                        group.name().replaceAll("[0-9]", "").equals(stem)))
                && map.nodes().stream()
                        .noneMatch(node -> node.name().replaceAll("[0-9]", "").equals(stem));
    }

    /**
     * Chooses the nodes of each group, and avoids those that are not up. A group that exists keeps its nodes,
     * so that the command can be repeated.
     */
    private List<Change.NewGroup> chooseNodes(ShardMap map, List<String> names) {
        Diagnosis diagnosis = shell.connection().diagnose();
        NewGroupPlacer placer = new NewGroupPlacer(map);
        List<Change.NewGroup> groups = new ArrayList<>();
        for (String name : names) {
            if (names.indexOf(name) != names.lastIndexOf(name)) {
                throw UserException.usage("Group '" + name + "' is named twice.", null);
            }
            List<Integer> nodeIds = map.group(name) != null
                    ? map.group(name).nodeIds()
                    : placer.placeGroup(id ->
                            diagnosis.node(id) != null && diagnosis.node(id).condition() == NodeCondition.UP ? 0 : 1);
            groups.add(new Change.NewGroup(name, nodeIds, weight));
        }
        return groups;
    }

    /** Splits an argument such as {@code n4,n5}. An argument without any name is kept, so that it is reported. */
    private static Stream<String> splitAtCommas(String token) {
        return token.matches(",*")
                ? Stream.of(token)
                : Stream.of(token.split(",", -1)).filter(name -> !name.isEmpty());
    }

    private void warnIfNotFaultTolerant(Change.NewGroup group) {
        if (group.nodeIds().size() == 1) {
            shell.output()
                    .printInfo("Group '" + group.name()
                            + "' has only one node: if that node is lost, so are the group's keys.");
        } else if (group.nodeIds().size() == 2) {
            shell.output()
                    .printInfo("Group '" + group.name() + "' has only two nodes: it is unavailable if either fails."
                            + " Three nodes tolerate one failure.");
        }
    }

    private List<Change.NewGroup> parseGroups(ShardMap map, List<String> tokens) {
        Map<String, Integer> nodes = new LinkedHashMap<>();
        map.nodes().forEach(node -> nodes.put(node.name(), node.nodeId()));
        String nodesHint = CliText.formatNodeList(nodes.keySet());
        Map<String, List<Integer>> groups = new LinkedHashMap<>();
        List<Integer> members = null;
        for (String token : tokens) {
            if (!nodes.containsKey(token)) {
                members = new ArrayList<>();
                if (groups.put(token, members) != null) {
                    throw UserException.usage("Group '" + token + "' is named twice.", null);
                }
            } else if (members == null) {
                throw UserException.usage(
                        "'" + token + "' is a node; put the group's name before it.",
                        "kvctl join GROUP " + token + " ...");
            } else {
                members.add(nodes.get(token));
            }
        }
        List<String> names = List.copyOf(groups.keySet());
        String unknownNodeHint = nodesHint + suggestAddingNodes(map, names, nodes.keySet());
        for (int i = 0; i < names.size(); i++) {
            String name = names.get(i);
            if (i == 0 && groups.get(name).isEmpty()) {
                throw UserException.usage(
                        names.size() == 1
                                ? "Group '" + name + "' has no nodes."
                                : CliText.unknownNodeMessage(names.get(1), nodes.keySet()),
                        names.size() == 1 && Topology.isName(name)
                                ? "'join' adds a group; to add a node: kvctl node add " + name
                                : unknownNodeHint);
            }
            validateGroup(name, groups.get(name), nodes, groups.get(name).isEmpty() ? unknownNodeHint : nodesHint);
        }
        return groups.entrySet().stream()
                .map(group -> new Change.NewGroup(group.getKey(), List.copyOf(group.getValue()), weight))
                .toList();
    }

    /**
     * Returns a hint to add the arguments that are probably new nodes, or an empty string if there are none. The first
     * argument, names that differ from it only in their digits, groups and misspelled nodes do not count.
     *
     * @param unknownNames the arguments that are not nodes of the cluster
     */
    private static String suggestAddingNodes(ShardMap map, List<String> unknownNames, Set<String> nodes) {
        String groupPrefix = unknownNames.get(0).replaceAll("[0-9]", "");
        String newNodes = unknownNames.stream()
                .filter(name ->
                        Topology.isName(name) && !name.replaceAll("[0-9]", "").equals(groupPrefix))
                .filter(name -> map.group(name) == null
                        && CliText.didYouMean(name, nodes).isEmpty())
                .collect(Collectors.joining(" "));
        return newNodes.isEmpty() ? "" : "; to add new ones: kvctl node add " + newNodes;
    }

    /**
     * Rejects a group that has no nodes or lists a node twice. A mistyped node name is parsed as another group without
     * nodes, so a name that resembles a node is reported as an unknown node.
     */
    private static void validateGroup(String name, List<Integer> ids, Map<String, Integer> nodes, String nodesHint) {
        if (ids.isEmpty()) {
            boolean resemblesNode = CliText.findClosest(name, nodes.keySet()) != null;
            throw UserException.usage(
                    resemblesNode
                            ? CliText.unknownNodeMessage(name, nodes.keySet())
                            : "Group '" + name + "' has no nodes.",
                    nodesHint);
        }
        if (new HashSet<>(ids).size() < ids.size()) {
            throw UserException.usage("Group '" + name + "' lists a node twice.", nodesHint);
        }
    }
}
