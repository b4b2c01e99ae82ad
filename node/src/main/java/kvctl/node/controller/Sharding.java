package kvctl.node.controller;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.ShardMap;

/** Validates a join, leave or move and computes the next configuration. The result depends only on the arguments. */
final class Sharding {
    static final int GROUPS_MAX = 256;
    static final int NODES_PER_GROUP_MAX = 9;

    /** Matches a valid group or node name. The topology uses the same rule. */
    static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,62}");

    static final String NAME_RULE = "1 to 63 of A-Z a-z 0-9 . _ - beginning with a letter or a digit";
    private static final int NAMES_LISTED = 8;

    private final Configuration newest;
    private final int nextGroupId;
    private final ShardMap first;

    /**
     * Creates a planner for the latest configuration.
     *
     * @param nextGroupId the id for the first joining group; further groups get consecutive ids
     * @param map supplies the nodes and the controller group
     */
    Sharding(Configuration newest, int nextGroupId, ShardMap first) {
        this.newest = newest;
        this.nextGroupId = nextGroupId;
        this.first = first;
    }

    /**
     * Computes the configuration that results from a change.
     *
     * @return the next configuration, or the latest one itself if the change has no effect
     * @throws InvalidChangeException if the change is invalid
     */
    Configuration next(Change change) throws InvalidChangeException {
        if (change instanceof Change.Join join) {
            return join(join.groups());
        } else if (change instanceof Change.Leave leave) {
            return leave(leave.groups());
        } else if (change instanceof Change.Move move) {
            return move(move);
        }
        throw new IllegalArgumentException("unknown change: " + change);
    }

    private Configuration join(List<Change.NewGroup> joining) throws InvalidChangeException {
        InvalidChangeException.unless(!joining.isEmpty(), "A join needs at least one group.");
        int has = newest.groups().size();
        InvalidChangeException.unless(
                joining.size() <= GROUPS_MAX - has,
                "A cluster can have at most " + GROUPS_MAX + " groups; it has " + has + ", and " + joining.size()
                        + " more are too many.");
        List<Configuration.Group> groups = new ArrayList<>(newest.groups());
        Set<String> names = new HashSet<>();
        String controller = first.group(ShardMap.CONTROLLER).name();
        for (Change.NewGroup group : joining) {
            String name = InvalidChangeException.quoted(group.name());
            InvalidChangeException.unless(
                    NAME.matcher(group.name()).matches(), name + " is not a valid group name: " + NAME_RULE + ".");
            InvalidChangeException.unless(
                    newest.group(group.name()) == null && !group.name().equals(controller),
                    "Group " + name + " already exists; choose another name.");
            InvalidChangeException.unless(names.add(group.name()), "The join names group " + name + " twice.");
            checkNodes(group, name);
            InvalidChangeException.unless(
                    group.weight() >= 1,
                    "The weight of group " + name + " must be a whole number from 1, not " + group.weight() + ".");
            int groupId = nextGroupId + names.size() - 1;
            groups.add(new Configuration.Group(groupId, group.name(), List.copyOf(group.nodeIds()), group.weight()));
        }
        return balanced(groups);
    }

    private void checkNodes(Change.NewGroup group, String name) throws InvalidChangeException {
        int size = group.nodeIds().size();
        InvalidChangeException.unless(
                size >= 1 && size <= NODES_PER_GROUP_MAX,
                "Group " + name + " must have 1 to " + NODES_PER_GROUP_MAX + " nodes, not " + size + ".");
        Set<Integer> nodeIds = new HashSet<>();
        for (int nodeId : group.nodeIds()) {
            ShardMap.Node node = first.nodes().stream()
                    .filter(each -> each.nodeId() == nodeId)
                    .findFirst()
                    .orElse(null);
            InvalidChangeException.unless(
                    node != null, "Group " + name + " can't use node " + nodeId + ": there is no such node.");
            InvalidChangeException.unless(
                    nodeIds.add(nodeId), "Node '" + node.name() + "' is listed twice for group " + name + ".");
        }
    }

    private Configuration leave(List<String> leaving) throws InvalidChangeException {
        InvalidChangeException.unless(!leaving.isEmpty(), "A leave needs at least one group.");
        List<Configuration.Group> groups = new ArrayList<>(newest.groups());
        Set<String> names = new HashSet<>();
        for (String name : leaving) {
            Configuration.Group group = known(name);
            InvalidChangeException.unless(
                    names.add(name), "The leave names group " + InvalidChangeException.quoted(name) + " twice.");
            groups.remove(group);
        }
        int owned = 0;
        for (int groupId : newest.shardGroups()) {
            owned += groupId == ShardMap.NO_GROUP ? 0 : 1;
        }
        InvalidChangeException.unless(
                !groups.isEmpty() || owned == 0,
                "No group is left to take " + PlanExplanation.count(owned, "shard") + " from " + listed(newest.groups())
                        + "; join another group first.");
        return balanced(groups);
    }

    private Configuration move(Change.Move move) throws InvalidChangeException {
        int shards = newest.shardGroups().length;
        InvalidChangeException.unless(
                move.shardId() >= 0 && move.shardId() < shards,
                "There is no shard " + move.shardId() + "; shards are 0 to " + (shards - 1) + ".");
        Configuration.Group group = known(move.group());
        if (newest.shardGroups()[move.shardId()] == group.groupId()) {
            return newest;
        }
        int[] shardGroups = newest.shardGroups().clone();
        shardGroups[move.shardId()] = group.groupId();
        return new Configuration(newest.number() + 1, shardGroups, newest.groups());
    }

    private Configuration balanced(List<Configuration.Group> groups) {
        int[] shardGroups = Balancer.balance(newest.shardGroups(), groups);
        return new Configuration(newest.number() + 1, shardGroups, List.copyOf(groups));
    }

    private Configuration.Group known(String name) throws InvalidChangeException {
        Configuration.Group group = newest.group(name);
        InvalidChangeException.unless(
                group != null,
                "There is no group " + InvalidChangeException.quoted(name)
                        + (newest.groups().isEmpty() ? "." : "; the groups are " + listed(newest.groups()) + "."));
        return group;
    }

    private static String listed(List<Configuration.Group> groups) {
        String names = groups.stream()
                .limit(NAMES_LISTED)
                .map(Configuration.Group::name)
                .collect(Collectors.joining(", "));
        int more = groups.size() - NAMES_LISTED;
        return more > 0 ? names + " and " + more + " more" : names;
    }
}
