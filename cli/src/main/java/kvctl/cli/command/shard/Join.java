package kvctl.cli.command.shard;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Words;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code join} command, which adds replica groups to the cluster so that they take over a share of the shards. */
@Command(
        name = "join",
        header = "Add a group of nodes; it takes over its share of the shards.",
        description =
                "%nThe first word is the new group's name, the following ones are its nodes; any word that is not a "
                        + "node of the cluster begins another group. Only as many shards move as balance requires, "
                        + "and the old groups serve them while they are copied. Prints the number of the new "
                        + "configuration. On a terminal it then shows the progress; Ctrl-C ends only the display.",
        footer = {
            "  Add group g3 on three nodes:",
            "    kvctl join g3 n1 n2 n3",
            "  Only show what would move:",
            "    kvctl join g3 n1 n2 n3 --plan",
            "  Add two groups that take twice the usual share of shards:",
            "    kvctl join g3 n1 n2 n3 g4 n3 n4 n5 --weight 2",
            "  Join only if nobody else has changed configuration 1, and wait for the moves:",
            "    kvctl join g3 n1 n2 n3 --expect 1 && kvctl wait migrated"
        })
public final class Join implements Callable<Integer> {
    private final Shell shell;

    @Parameters(
            arity = "1..*",
            paramLabel = "GROUP NODE",
            description = "The new group's name and its nodes; more groups may follow.")
    private List<String> words;

    @Option(
            names = "--weight",
            paramLabel = "N",
            description = "The group's share of the shards, relative to the weights of the other groups (default 1).")
    private int weight = 1;

    @Mixin
    private final AnywayOption anyway = new AnywayOption();

    @Mixin
    private final Changes changes = new Changes();

    public Join(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        if (weight < 1) {
            throw UserException.usage("--weight must be 1 or more, not " + weight + ".", null);
        }
        List<Change.NewGroup> groups = groups(words).groups();
        Configuration now = shell.connection().configuration(0).configuration();
        if (!changes.isExpecting() && groups.stream().allMatch(group -> isThere(now, group))) {
            return changes.already(shell, "join", now);
        }
        String what = groups.stream().map(Change.NewGroup::name).collect(Collectors.joining(" "));
        int code = changes.run(shell, "join", what, new Change.Join(groups), anyway.yes);
        if (shell.console().errIsTty()) {
            groups.stream().filter(group -> group.nodeIds().size() == 1).forEach(this::warn);
        }
        return code;
    }

    private static boolean isThere(Configuration now, Change.NewGroup wanted) {
        Configuration.Group group = now.group(wanted.name());
        return group != null
                && group.weight() == wanted.weight()
                && Set.copyOf(group.nodeIds()).equals(Set.copyOf(wanted.nodeIds()));
    }

    /**
     * Parses the arguments into a join request. Unless {@code --yes} or {@code --plan} is given, also checks that each
     * new group would have a quorum.
     */
    Change.Join groups(List<String> named) {
        ShardMap map = shell.connection().freshMap();
        List<Change.NewGroup> groups = groups(map, named);
        if (!anyway.yes && !changes.isPlan()) {
            requireQuorums(groups, shell.connection().view(map));
        }
        return new Change.Join(groups);
    }

    private void warn(Change.NewGroup group) {
        shell.note("Group '" + group.name() + "' has only one node: if that node is lost, so are the group's keys.");
    }

    /**
     * Rejects a new group unless a majority of its nodes respond. Shards assigned to a group that cannot accept them
     * cannot be reassigned until that group is available.
     */
    private static void requireQuorums(List<Change.NewGroup> groups, ClusterView view) {
        for (Change.NewGroup group : groups) {
            List<String> silent = group.nodeIds().stream()
                    .map(view::node)
                    .filter(node -> !node.isUp())
                    .map(node -> node.place().name())
                    .toList();
            if (2 * silent.size() >= group.nodeIds().size()) {
                String who = String.join(", ", silent);
                throw new UserException(
                        ExitCode.UNSAFE,
                        "Group '" + group.name() + "' would have no majority: " + who
                                + (silent.size() == 1 ? " does" : " do") + " not respond.",
                        "kvctl start " + String.join(" ", silent) + "; --yes joins anyway");
            }
        }
    }

    private List<Change.NewGroup> groups(ShardMap map, List<String> named) {
        Map<String, Integer> nodes = new LinkedHashMap<>();
        map.nodes().forEach(node -> nodes.put(node.name(), node.nodeId()));
        String known = Words.nodes(nodes.keySet());
        Map<String, List<Integer>> groups = new LinkedHashMap<>();
        List<Integer> members = null;
        for (String word : named) {
            if (!nodes.containsKey(word)) {
                members = new ArrayList<>();
                if (groups.put(word, members) != null) {
                    throw UserException.usage("Group '" + word + "' is named twice.", null);
                }
            } else if (members == null) {
                throw UserException.usage(
                        "'" + word + "' is a node; put the group's name before it.",
                        "kvctl join GROUP " + word + " ...");
            } else {
                members.add(nodes.get(word));
            }
        }
        List<String> names = List.copyOf(groups.keySet());
        for (int i = 0; i < names.size(); i++) {
            String name = names.get(i);
            if (i == 0 && groups.get(name).isEmpty()) {
                throw UserException.usage(
                        names.size() == 1
                                ? "Group '" + name + "' has no nodes."
                                : Words.noNode(names.get(1), nodes.keySet()),
                        known);
            }
            check(name, groups.get(name), nodes, known);
        }
        return groups.entrySet().stream()
                .map(group -> new Change.NewGroup(group.getKey(), List.copyOf(group.getValue()), weight))
                .toList();
    }

    /**
     * Rejects a group that has no nodes or lists a node twice. A mistyped node name is parsed as another group without
     * nodes, so a name that resembles a node is reported as an unknown node.
     */
    private static void check(String name, List<Integer> ids, Map<String, Integer> nodes, String known) {
        if (ids.isEmpty()) {
            boolean looksLikeOne = Words.nearest(name, nodes.keySet()) != null;
            throw UserException.usage(
                    looksLikeOne ? Words.noNode(name, nodes.keySet()) : "Group '" + name + "' has no nodes.", known);
        }
        if (new HashSet<>(ids).size() < ids.size()) {
            throw UserException.usage("Group '" + name + "' lists a node twice.", known);
        }
    }
}
