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
 * Which nodes a user means: names, {@code all}, {@code random}, {@code leader:GROUP} and {@code follower:GROUP}, where
 * GROUP is a group's name (the controller's is {@code controller}), or the number of one of its shards; and
 * {@code leader-of:KEY} and {@code follower-of:KEY}, of the group that has the key. {@code leader(GROUP)}, which needs
 * quotes in a shell, means the same as {@code leader:GROUP}.
 */
public final class NodeSelector {
    private static final Pattern ROLE =
            Pattern.compile("(leader|follower)(?:\\((?<old>[^()]*)\\)|:(?<group>.*)|-of:(?<key>.*))", Pattern.DOTALL);

    /** One of several with commas between. A key goes on to the comma, or has quotes of its own around it. */
    private static final Pattern ITEM =
            Pattern.compile("(?:leader|follower)-of:(?:(?:'[^']*'|\"[^\"]*\")(?=\\s*(?:,|$))|[^,]*)|[^,\\s]+");

    /** What is known of the nodes; everything but {@link #nodes} may have to ask them. */
    public interface Nodes {
        /** Names, in the order in which they are listed. */
        List<String> nodes();

        ShardMap map();

        /** The node that leads the group; null if none does. */
        String leader(ShardMap.Group group);

        boolean answers(String node);
    }

    private final Nodes nodes;
    private final RandomGenerator random;

    public NodeSelector(Nodes nodes, RandomGenerator random) {
        this.nodes = nodes;
        this.random = random;
    }

    /** The nodes of a topology, as far as they answered. */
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
     * The nodes' names in listed order, each once.
     *
     * @param words each may be several with commas between
     * @throws UserException if a word means no node, or a group has no leader at the moment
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

    /** What stands between the commas of a word, or between its blanks. */
    public static List<String> items(String word) {
        return ITEM.matcher(word)
                .results()
                .map(found -> found.group().stripTrailing())
                .toList();
    }

    /** True if the word depends on which node leads at the moment. */
    public static boolean isRole(String word) {
        return ROLE.matcher(word).matches();
    }

    /** @param whole the word that this one stands in */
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

    /** The group of that name, or number of a shard; all that own shards if it is null. @throws UserException if there is none */
    public static List<ShardMap.Group> groups(ShardMap map, String name) {
        return name == null ? map.dataGroups() : List.of(group(map, "leader:" + name));
    }

    /** The node of that name. @throws UserException (usage) naming those that there are */
    public static ShardMap.Node named(ShardMap map, String name) {
        List<String> known = map.nodes().stream().map(ShardMap.Node::name).toList();
        if (!known.contains(name)) {
            throw UserException.usage(Words.noNode(name, known), Words.nodes(known));
        }
        return map.nodes().get(known.indexOf(name));
    }

    /**
     * The group that a word such as {@code leader:g1} or {@code leader-of:city} speaks of.
     *
     * @param role for which {@link #isRole} is true
     * @throws UserException if there is none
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

    /** The group that has the key, whether it exists or not. */
    private static ShardMap.Group owner(ShardMap map, String word) {
        boolean quoted = word.matches("(?s)'[^']*'|\"[^\"]*\"");
        byte[] key = Keys.of(quoted ? word.substring(1, word.length() - 1) : word);
        int shard = Shards.of(key, map.shardGroups().length);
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

    /** One that answers, so that "kill a follower" always hits a working one. */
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
