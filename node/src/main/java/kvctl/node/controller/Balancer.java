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
public final class Balancer {
    private Balancer() {}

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
        SortedMap<Integer, Integer> room = counts(shardGroups, groups);
        int[] balanced = new int[shardGroups.length];
        for (int shard = 0; shard < balanced.length; shard++) {
            int groupId = shardGroups[shard];
            if (room.getOrDefault(groupId, 0) > 0) {
                room.merge(groupId, -1, Integer::sum);
                balanced[shard] = groupId;
            }
        }
        for (int shard = 0; shard < balanced.length && !groups.isEmpty(); shard++) {
            if (balanced[shard] == ShardMap.NO_GROUP) {
                while (room.get(room.firstKey()) == 0) {
                    room.remove(room.firstKey());
                }
                balanced[shard] = room.firstKey();
                room.merge(room.firstKey(), -1, Integer::sum);
            }
        }
        return balanced;
    }

    /**
     * Returns the target number of shards for each group id. The counts add up to the number of shards, unless there
     * are no groups.
     */
    private static SortedMap<Integer, Integer> counts(int[] shardGroups, List<Configuration.Group> groups) {
        int shards = shardGroups.length;
        long weights = groups.stream().mapToLong(Configuration.Group::weight).sum();
        SortedMap<Integer, Integer> has = new TreeMap<>();
        for (int groupId : shardGroups) {
            has.merge(groupId, 1, Integer::sum);
        }
        List<Share> shares = groups.stream()
                .map(group -> Share.of(group, has.getOrDefault(group.groupId(), 0), shards, weights))
                .toList();
        SortedMap<Integer, Integer> counts = new TreeMap<>();
        shares.forEach(share -> counts.put(share.groupId, share.floor));
        int left = shards - shares.stream().mapToInt(Share::floor).sum();
        // The fractional parts add up to the number of leftover shards, so at least that many shares can be rounded up.
        shares.stream()
                .filter(share -> share.remainder > 0)
                .sorted(Share.ROUND_UP_FIRST)
                .limit(groups.isEmpty() ? 0 : left)
                .forEach(share -> counts.merge(share.groupId, 1, Integer::sum));
        return counts;
    }

    /**
     * A group's ideal share of the shards, which is {@code floor + remainder / totalWeight}.
     *
     * @param current the number of shards that the group owns now
     */
    private record Share(int groupId, int has, int floor, long remainder) {
        /**
         * Orders shares by their priority for being rounded up. Only the first criterion saves moves; the others break
         * ties.
         */
        static final Comparator<Share> ROUND_UP_FIRST = Comparator.comparing((Share share) -> share.has <= share.floor)
                .thenComparing(Share::remainder, Comparator.reverseOrder())
                .thenComparing(Share::isUntouched)
                .thenComparing(Share::groupId);

        static Share of(Configuration.Group group, int has, int shards, long weights) {
            long ideal = (long) shards * group.weight();
            return new Share(group.groupId(), has, (int) (ideal / weights), ideal % weights);
        }

        /** Returns whether the group neither loses nor gains a shard, provided that its share is not rounded up. */
        boolean isUntouched() {
            return has > 0 && has == floor;
        }
    }
}
