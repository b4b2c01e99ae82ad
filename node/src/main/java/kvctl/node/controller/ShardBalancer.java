package kvctl.node.controller;

import java.util.Comparator;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import kvctl.protocol.Configuration;
import kvctl.protocol.ShardMap;

/**
 * Assigns shards to groups in proportion to their weights, using the minimum number of shard moves (HAZARDS G2).
 *
 * <p>A group's ideal share is {@code shards * weight / totalWeight}. An assignment is balanced if every group has its
 * ideal share rounded down or up, so no group is off by a whole shard, and groups of equal weight differ by at most one
 * shard. Any groups may round up as long as the total is right, and rounding up saves one move for each group that
 * currently has more than its rounded-down share. No other choice saves a move, because a group keeps
 * {@code min(current, target)} shards regardless of which shards they are.
 */
public final class ShardBalancer {
    private ShardBalancer() {}

    /**
     * Returns the balanced assignment that differs from {@code shardGroups} in the fewest shards. The result depends
     * only on ids, weights and the current assignment, not on the order of {@code groups}. With equal weights, no shard
     * moves between two remaining groups when other groups join or leave a balanced assignment.
     *
     * @param shardGroups the current owner of each shard, which may be {@link ShardMap#NO_GROUP} or a removed group;
     *     the array is not modified
     * @param groups the groups that share the shards, with ids and weights of at least 1; if it is empty, all shards
     *     are unassigned
     */
    public static int[] balance(int[] shardGroups, List<Configuration.Group> groups) {
        SortedMap<Integer, Integer> remainingQuota = targetShardCounts(shardGroups, groups);
        int[] balanced = new int[shardGroups.length];
        for (int shard = 0; shard < balanced.length; shard++) {
            int groupId = shardGroups[shard];
            if (remainingQuota.getOrDefault(groupId, 0) > 0) {
                remainingQuota.merge(groupId, -1, Integer::sum);
                balanced[shard] = groupId;
            }
        }
        for (int shard = 0; shard < balanced.length && !groups.isEmpty(); shard++) {
            if (balanced[shard] == ShardMap.NO_GROUP) {
                while (remainingQuota.get(remainingQuota.firstKey()) == 0) {
                    remainingQuota.remove(remainingQuota.firstKey());
                }
                balanced[shard] = remainingQuota.firstKey();
                remainingQuota.merge(remainingQuota.firstKey(), -1, Integer::sum);
            }
        }
        return balanced;
    }

    /**
     * Returns the target number of shards for each group id. The counts add up to the number of shards, unless there
     * are no groups.
     */
    private static SortedMap<Integer, Integer> targetShardCounts(int[] shardGroups, List<Configuration.Group> groups) {
        int shards = shardGroups.length;
        long totalWeight =
                groups.stream().mapToLong(Configuration.Group::weight).sum();
        SortedMap<Integer, Integer> current = new TreeMap<>();
        for (int groupId : shardGroups) {
            current.merge(groupId, 1, Integer::sum);
        }
        List<IdealShardShare> shares = groups.stream()
                .map(group ->
                        IdealShardShare.forGroup(group, current.getOrDefault(group.groupId(), 0), shards, totalWeight))
                .toList();
        SortedMap<Integer, Integer> counts = new TreeMap<>();
        shares.forEach(share -> counts.put(share.groupId, share.floor));
        int leftover = shards - shares.stream().mapToInt(IdealShardShare::floor).sum();
        // The fractional parts of the groups' ideal shard counts add up to the number of leftover shards, so at least
        // that many groups can be rounded up.
        shares.stream()
                .filter(share -> share.remainder > 0)
                .sorted(IdealShardShare.ROUND_UP_PRIORITY)
                .limit(groups.isEmpty() ? 0 : leftover)
                .forEach(share -> counts.merge(share.groupId, 1, Integer::sum));
        return counts;
    }

    /**
     * A group's ideal share of the shards, which is {@code floor + remainder / totalWeight}.
     *
     * @param current the number of shards that the group owns now
     */
    private record IdealShardShare(int groupId, int current, int floor, long remainder) {
        /**
         * Orders the groups' fractional shard shares by their priority for being rounded up. Only the first criterion
         * saves shard moves; the others break ties.
         */
        static final Comparator<IdealShardShare> ROUND_UP_PRIORITY = Comparator.comparing(
                        (IdealShardShare share) -> share.current <= share.floor)
                .thenComparing(IdealShardShare::remainder, Comparator.reverseOrder())
                .thenComparing(IdealShardShare::keepsShardCountIfRoundedDown)
                .thenComparing(IdealShardShare::groupId);

        static IdealShardShare forGroup(Configuration.Group group, int current, int shards, long totalWeight) {
            long ideal = (long) shards * group.weight();
            return new IdealShardShare(group.groupId(), current, (int) (ideal / totalWeight), ideal % totalWeight);
        }

        /**
         * Returns whether the group neither loses nor gains a shard, provided that its fractional share of the shards
         * is rounded down.
         */
        boolean keepsShardCountIfRoundedDown() {
            return current > 0 && current == floor;
        }
    }
}
