package kvctl.node.controller;

import java.util.List;
import java.util.stream.Collectors;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.ShardMap;
import kvctl.text.Words;

/**
 * Builds the one-line explanation of why a configuration change needs its shard moves. The controller stores this text
 * in its replicated state, so it must be identical in all releases.
 */
final class ShardMoveExplainer {
    private static final int MAX_LISTED_NAMES = 3;

    private ShardMoveExplainer() {}

    /**
     * Returns the explanation of the shard moves that a configuration change needs. It is empty if a join or leave
     * moves no shards, whereas an explicit move that changes nothing is reported as such.
     */
    static String explain(Configuration before, Configuration after, Change change) {
        List<Configuration.Move> moves = before.movesTo(after);
        if (change instanceof Change.Move move) {
            return moves.isEmpty()
                    ? "Shard " + move.shardId() + " belongs to " + move.group() + " already: nothing is changed."
                    : "Shard " + move.shardId() + " goes to " + move.group() + ", and nothing else moves: 1 move.";
        }
        if (moves.isEmpty()) {
            return "";
        }
        int size = moves.size();
        if (after.placement().isRing()) {
            return explainRingChange(before, after, size);
        }
        String suffix = ": " + Words.formatCount(size, "move") + (size == 1 ? " is" : " are") + " the fewest.";
        if (moves.stream().allMatch(move -> move.fromGroupId() == ShardMap.NO_GROUP)) {
            return Words.formatCount(size, "shard") + (size == 1 ? " has" : " have") + " no group yet" + suffix;
        }
        List<Configuration.Group> leaving = groupsMissingFrom(after, before.groups());
        if (moves.stream().allMatch(move -> after.group(move.fromGroupId()) == null)) {
            return formatGroupNames(leaving) + (leaving.size() == 1 ? " leaves " : " leave ")
                    + Words.formatCount(size, "shard") + " that must go to others" + suffix;
        }
        List<Configuration.Group> joining = groupsMissingFrom(before, after.groups());
        if (size == minShardsOwnedBy(joining, after)) {
            return formatGroupNames(joining) + " must get " + Words.formatCount(size, "shard") + " and can have "
                    + (size == 1 ? "it" : "them") + " only from others" + suffix;
        }
        int shards = before.shardGroups().length;
        return "In a balanced configuration " + (shards - size) + " of " + Words.formatCount(shards, "shard")
                + " can stay where they are, not more" + suffix;
    }

    private static String explainRingChange(Configuration before, Configuration after, int moves) {
        List<Configuration.Group> joining = groupsMissingFrom(before, after.groups());
        String shards = Words.formatCount(moves, "shard");
        int pins = after.pinnedShards().size();
        String pinned =
                pins == 0 ? "" : " " + Words.formatCount(pins, "pinned shard") + (pins == 1 ? " stays." : " stay.");
        return joining.isEmpty()
                ? "The ring gives " + shards + " of " + formatGroupNames(groupsMissingFrom(after, before.groups()))
                        + " to the next groups clockwise; no others move." + pinned
                : "The ring gives " + shards + " to " + formatGroupNames(joining) + "; no others move." + pinned;
    }

    /**
     * Returns the minimum number of shards that the given groups own in any balanced configuration. That is the sum of
     * their weight-proportional shares, each rounded down, or the number of shards that the other groups cannot take if
     * that is more.
     */
    private static long minShardsOwnedBy(List<Configuration.Group> groups, Configuration after) {
        long shards = after.shardGroups().length;
        long totalWeight =
                after.groups().stream().mapToLong(Configuration.Group::weight).sum();
        long roundedDown = 0;
        long othersRoundedUp = 0;
        for (Configuration.Group group : after.groups()) {
            long ideal = shards * group.weight();
            if (groups.contains(group)) {
                roundedDown += ideal / totalWeight;
            } else {
                othersRoundedUp += (ideal + totalWeight - 1) / totalWeight;
            }
        }
        return Math.max(roundedDown, shards - othersRoundedUp);
    }

    private static List<Configuration.Group> groupsMissingFrom(
            Configuration configuration, List<Configuration.Group> groups) {
        return groups.stream()
                .filter(group -> configuration.group(group.groupId()) == null)
                .toList();
    }

    private static String formatGroupNames(List<Configuration.Group> groups) {
        if (groups.size() > MAX_LISTED_NAMES) {
            return groups.size() + " groups";
        }
        return groups.stream().map(Configuration.Group::name).collect(Collectors.joining(" and "));
    }
}
