package kvctl.cli.core.options;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.cli.core.output.Keys;
import kvctl.cli.core.syntax.Words;
import kvctl.cluster.view.Survey;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Resolves node selector expressions to node names. A selector is one of:
 * <ul>
 * <li>a node name, {@code all} or {@code random};
 * <li>{@code leader:GROUP} or {@code follower:GROUP}, where GROUP is a group name ({@code controller} for the
 *     controller) or the number of one of the group's shards;
 * <li>{@code leader-of:KEY} or {@code follower-of:KEY}, which refer to the group that owns the key.
 * </ul>
 *
 * <p>{@code leader(GROUP)} is equivalent to {@code leader:GROUP}, but needs quotes in a system shell.
 */
public final class NodeSelector {
    private static final Pattern ROLE =
            Pattern.compile("(leader|follower)(?:\\((?<old>[^()]*)\\)|:(?<group>.*)|-of:(?<key>.*))", Pattern.DOTALL);

    /**
     * Matches one selector in a comma-separated list. A key extends to the next comma, unless it is enclosed in its own
     * quotes.
     */
    private static final Pattern ITEM =
            Pattern.compile("(?:leader|follower)-of:(?:(?:'[^']*'|\"[^\"]*\")(?=\\s*(?:,|$))|[^,]*)|[^,\\s]+");

    /**
     * The cluster information that is needed to resolve selectors. All methods except {@link #nodeNames} may have to
     * query the nodes.
     */
    public interface Nodes {
        /** Returns the names of all nodes in the order in which the cluster lists them. */
        List<String> nodes();

        ShardMap map();

        /** Returns the name of the node that leads the group, or null if the group has no leader. */
        String leader(ShardMap.Group group);

        boolean answers(String node);
    }

    private final Nodes nodes;
    private final RandomGenerator random;

    public NodeSelector(Nodes nodes, RandomGenerator random) {
        this.nodes = nodes;
        this.random = random;
    }

    /** Returns the cluster information for a topology, based on the nodes that responded to a survey. */
    public static Nodes of(Survey survey, Topology topology) {
        return new Nodes() {
            @Override
            public List<String> nodes() {
                return topology.present().stream().map(Topology.Node::name).toList();
            }

            @Override
            public ShardMap map() {
                return survey.mapOr(topology);
            }

            @Override
            public String leader(ShardMap.Group group) {
                return survey.leader(group.name());
            }

            @Override
            public boolean answers(String node) {
                return survey.answers().containsKey(node);
            }
        };
    }

    /**
     * Resolves selectors to distinct node names, in the order in which the cluster lists its nodes.
     *
     * @param args the arguments, each of which may contain several comma-separated selectors
     * @throws UserException if a selector matches no node, or refers to a group that currently has no leader
     */
    public List<String> select(List<String> words) {
        Set<String> chosen = new LinkedHashSet<>();
        for (String word : words) {
            List<String> items = items(word);
            if (items.isEmpty()) {
                throw unknown(word, word);
            }
            items.forEach(item -> chosen.addAll(names(item, word)));
        }
        return nodes.nodes().stream().filter(chosen::contains).toList();
    }

    /** Splits an argument into selectors at commas and spaces. */
    public static List<String> items(String word) {
        return ITEM.matcher(word)
                .results()
                .map(found -> found.group().stripTrailing())
                .toList();
    }

    /**
     * Returns whether the selector names a leader or follower, so that its result depends on which node currently
     * leads.
     */
    public static boolean isRole(String word) {
        return ROLE.matcher(word).matches();
    }

    /**
     * Resolves a single selector to node names.
     *
     * @param argument the complete argument that contains the selector, for the error hint
     */
    private List<String> names(String word, String whole) {
        List<String> all = nodes.nodes();
        if (all.contains(word)) {
            return List.of(word);
        }
        if (isRole(word)) {
            ShardMap.Group group = group(nodes.map(), word);
            return List.of(word.startsWith("leader") ? leader(group) : follower(group));
        }
        return switch (word) {
            case "all" -> all;
            case "random" -> List.of(all.get(random.nextInt(all.size())));
            default -> throw unknown(word, whole);
        };
    }

    private UserException unknown(String word, String whole) {
        String ofKeys = whole.contains("-of:") ? "; quote a key that contains a comma: 'leader-of:\"a,b\"'" : "";
        return UserException.usage(
                Words.noNode(word, nodes.nodes()),
                Words.nodes(nodes.nodes()) + "; or all, random, leader:GROUP or leader-of:KEY" + ofKeys);
    }

    /**
     * Returns the group with the given name or shard number, or all data groups if {@code name} is null.
     *
     * @throws UserException if there is no such group
     */
    public static List<ShardMap.Group> groups(ShardMap map, String name) {
        return name == null ? map.dataGroups() : List.of(group(map, "leader:" + name));
    }

    /**
     * Returns the node with the given name.
     *
     * @throws UserException with the usage exit code and a list of the known nodes, if there is no such node
     */
    public static ShardMap.Node named(ShardMap map, String name) {
        List<String> known = map.nodes().stream().map(ShardMap.Node::name).toList();
        if (!known.contains(name)) {
            throw UserException.usage(Words.noNode(name, known), Words.nodes(known));
        }
        return map.nodes().get(known.indexOf(name));
    }

    /**
     * Returns the group that a selector such as {@code leader:g1} or {@code leader-of:city} refers to.
     *
     * @param role a selector for which {@link #isRoleSelector} returns true
     * @throws UserException if there is no such group
     */
    public static ShardMap.Group group(ShardMap map, String role) {
        Matcher matcher = ROLE.matcher(role);
        if (!matcher.matches()) {
            throw new IllegalArgumentException(role);
        }
        String key = matcher.group("key");
        if (key != null) {
            return owner(map, key);
        }
        String word = matcher.group("old") != null ? matcher.group("old") : matcher.group("group");
        if (map.group(word) != null) {
            return map.group(word);
        }
        int shards = map.shardGroups().length;
        if (word.matches("\\d{1,4}") && Integer.parseInt(word) < shards) {
            int groupId = map.shardGroups()[Integer.parseInt(word)];
            if (groupId != ShardMap.NO_GROUP) {
                return map.group(groupId);
            }
        }
        List<String> names = map.groups().stream().map(ShardMap.Group::name).toList();
        throw UserException.usage(
                "There is no group '" + word + "'.",
                "groups: " + String.join(", ", names) + "; or a shard, 0 to " + (shards - 1)
                        + "; for a key use leader-of:KEY");
    }

    /** Returns the group that owns the key's shard. The key does not have to exist. */
    private static ShardMap.Group owner(ShardMap map, String word) {
        boolean quoted = word.matches("(?s)'[^']*'|\"[^\"]*\"");
        byte[] key = Keys.of(quoted ? word.substring(1, word.length() - 1) : word);
        int shard = Shards.forKey(key, map.shardGroups().length);
        int groupId = map.shardGroups()[shard];
        if (groupId == ShardMap.NO_GROUP) {
            throw new UserException(
                    ExitCode.NO_QUORUM,
                    "No group owns shard " + shard + ", where " + Keys.name(key) + " is stored.",
                    "kvctl shards");
        }
        return map.group(groupId);
    }

    private String leader(ShardMap.Group group) {
        String leader = nodes.leader(group);
        if (leader == null) {
            throw new UserException(
                    ExitCode.NO_QUORUM,
                    "Group '" + group.name() + "' has no leader at the moment.",
                    "kvctl cluster status");
        }
        return leader;
    }

    /** Picks a random follower that responds, so that "kill a follower" always affects a working node. */
    private String follower(ShardMap.Group group) {
        String leader = leader(group);
        List<String> followers = new ArrayList<>();
        for (ShardMap.Node node : nodes.map().nodes()) {
            boolean isOther =
                    group.nodeIds().contains(node.nodeId()) && !node.name().equals(leader);
            if (isOther && nodes.answers(node.name())) {
                followers.add(node.name());
            }
        }
        if (followers.isEmpty()) {
            throw new UserException(
                    ExitCode.CONFLICT, "No follower of group '" + group.name() + "' responds.", "kvctl cluster status");
        }
        return followers.get(random.nextInt(followers.size()));
    }
}
