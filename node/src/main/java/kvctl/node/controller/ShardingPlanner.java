package kvctl.node.controller;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.HashRing;
import kvctl.protocol.ShardMap;
import kvctl.text.Words;

/** Validates a join, leave or move and computes the next configuration. The result depends only on the arguments. */
final class ShardingPlanner {
    static final int MAX_GROUPS = 256;
    static final int MAX_NODES_PER_GROUP = 9;

    /** Matches a valid group or node name. The topology uses the same rule. */
    static final Pattern NAME_PATTERN = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,62}");

    static final String NAME_RULE = "1 to 63 of A-Z a-z 0-9 . _ - beginning with a letter or a digit";
    private static final int MAX_LISTED_NAMES = 8;

    private final Configuration latest;
    private final int nextGroupId;
    private final ShardMap map;

    /**
     * Creates a planner for the latest configuration.
     *
     * @param nextGroupId the id for the first joining group; further groups get consecutive ids
     * @param map supplies the nodes and the controller group
     */
    ShardingPlanner(Configuration latest, int nextGroupId, ShardMap map) {
        this.latest = latest;
        this.nextGroupId = nextGroupId;
        this.map = map;
    }

    /**
     * Computes the configuration that results from a change.
     *
     * @return the next configuration, or the latest one itself if the change has no effect
     * @throws InvalidChangeException if the change is invalid
     */
    Configuration planChange(Change change) throws InvalidChangeException {
        if (change instanceof Change.Join join) {
            return planJoin(join.groups());
        } else if (change instanceof Change.Leave leave) {
            return planLeave(leave.groups());
        } else if (change instanceof Change.Move move) {
            return planShardMove(move);
        }
        throw new IllegalArgumentException("unknown change: " + change);
    }

    private Configuration planJoin(List<Change.NewGroup> joining) throws InvalidChangeException {
        InvalidChangeException.throwUnless(!joining.isEmpty(), "A join needs at least one group.");
        int groupCount = latest.groups().size();
        InvalidChangeException.throwUnless(
                joining.size() <= MAX_GROUPS - groupCount,
                "A cluster can have at most " + MAX_GROUPS + " groups; it has " + groupCount + ", and " + joining.size()
                        + " more are too many.");
        List<Configuration.Group> groups = new ArrayList<>(latest.groups());
        Set<String> names = new HashSet<>();
        String controller = map.group(ShardMap.CONTROLLER).name();
        for (Change.NewGroup group : joining) {
            String name = InvalidChangeException.quoteName(group.name());
            InvalidChangeException.throwUnless(
                    NAME_PATTERN.matcher(group.name()).matches(),
                    name + " is not a valid group name: " + NAME_RULE + ".");
            InvalidChangeException.throwUnless(
                    latest.group(group.name()) == null && !group.name().equals(controller),
                    "Group " + name + " already exists; choose another name.");
            InvalidChangeException.throwUnless(names.add(group.name()), "The join names group " + name + " twice.");
            validateGroupNodes(group, name);
            InvalidChangeException.throwUnless(
                    group.weight() >= 1,
                    "The weight of group " + name + " must be a whole number from 1, not " + group.weight() + ".");
            int groupId = nextGroupId + names.size() - 1;
            groups.add(new Configuration.Group(groupId, group.name(), List.copyOf(group.nodeIds()), group.weight()));
        }
        return rebalance(groups);
    }

    private void validateGroupNodes(Change.NewGroup group, String name) throws InvalidChangeException {
        int size = group.nodeIds().size();
        InvalidChangeException.throwUnless(
                size >= 1 && size <= MAX_NODES_PER_GROUP,
                "Group " + name + " must have 1 to " + MAX_NODES_PER_GROUP + " nodes, not " + size + ".");
        Set<Integer> nodeIds = new HashSet<>();
        for (int nodeId : group.nodeIds()) {
            ShardMap.Node node = map.nodes().stream()
                    .filter(each -> each.nodeId() == nodeId)
                    .findFirst()
                    .orElse(null);
            InvalidChangeException.throwUnless(
                    node != null, "Group " + name + " can't use node " + nodeId + ": there is no such node.");
            InvalidChangeException.throwUnless(
                    nodeIds.add(nodeId), "Node '" + node.name() + "' is listed twice for group " + name + ".");
        }
    }

    private Configuration planLeave(List<String> leaving) throws InvalidChangeException {
        InvalidChangeException.throwUnless(!leaving.isEmpty(), "A leave needs at least one group.");
        List<Configuration.Group> groups = new ArrayList<>(latest.groups());
        Set<String> names = new HashSet<>();
        for (String name : leaving) {
            Configuration.Group group = requireGroup(name);
            InvalidChangeException.throwUnless(
                    names.add(name), "The leave names group " + InvalidChangeException.quoteName(name) + " twice.");
            groups.remove(group);
        }
        int owned = 0;
        for (int groupId : latest.shardGroups()) {
            owned += groupId == ShardMap.NO_GROUP ? 0 : 1;
        }
        InvalidChangeException.throwUnless(
                !groups.isEmpty() || owned == 0,
                "No group is left to take " + Words.formatCount(owned, "shard") + " from "
                        + formatGroupNames(latest.groups()) + "; join another group first.");
        return rebalance(groups);
    }

    private Configuration planShardMove(Change.Move move) throws InvalidChangeException {
        int shards = latest.shardGroups().length;
        InvalidChangeException.throwUnless(
                move.shardId() >= 0 && move.shardId() < shards,
                "There is no shard " + move.shardId() + "; shards are 0 to " + (shards - 1) + ".");
        Configuration.Group group = requireGroup(move.group());
        if (latest.shardGroups()[move.shardId()] == group.groupId()) {
            return latest;
        }
        int[] shardGroups = latest.shardGroups().clone();
        shardGroups[move.shardId()] = group.groupId();
        return latest.next(shardGroups, latest.groups());
    }

    private Configuration rebalance(List<Configuration.Group> groups) throws InvalidChangeException {
        if (!latest.placement().isRing()) {
            return latest.next(ShardBalancer.balance(latest.shardGroups(), groups), groups);
        }
        int vnodes = latest.placement().vnodes();
        long virtualNodes = HashRing.of(vnodes, groups).virtualNodeCount();
        InvalidChangeException.throwUnless(
                virtualNodes <= HashRing.MAX_VIRTUAL_NODES,
                "The ring can have at most " + HashRing.MAX_VIRTUAL_NODES + " virtual nodes, not " + virtualNodes
                        + ": the weights of all groups must add up to at most " + HashRing.MAX_VIRTUAL_NODES / vnodes
                        + ".");
        return latest.next(RingAssigner.assign(latest, groups), groups);
    }

    private Configuration.Group requireGroup(String name) throws InvalidChangeException {
        Configuration.Group group = latest.group(name);
        InvalidChangeException.throwUnless(
                group != null,
                "There is no group " + InvalidChangeException.quoteName(name)
                        + (latest.groups().isEmpty()
                                ? "."
                                : "; the groups are " + formatGroupNames(latest.groups()) + "."));
        return group;
    }

    private static String formatGroupNames(List<Configuration.Group> groups) {
        String names = groups.stream()
                .limit(MAX_LISTED_NAMES)
                .map(Configuration.Group::name)
                .collect(Collectors.joining(", "));
        int more = groups.size() - MAX_LISTED_NAMES;
        return more > 0 ? names + " and " + more + " more" : names;
    }
}
