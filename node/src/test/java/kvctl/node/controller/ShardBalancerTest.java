package kvctl.node.controller;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import kvctl.protocol.Configuration;
import org.junit.jupiter.api.Test;

/** Tests that {@link ShardBalancer} produces balanced assignments with the minimum number of shard moves. */
class ShardBalancerTest {
    @Test
    void G2_allShardsAreUnassignedWithoutGroups() {
        assertThat(ShardBalancer.balance(new int[] {1, 2, 0, 1}, List.of())).containsExactly(0, 0, 0, 0);
    }

    @Test
    void unassignedShardsAreSplitAmongFirstGroups() {
        assertThat(ShardBalancer.balance(new int[7], groupsWithWeights(1, 1, 1)))
                .containsExactly(1, 1, 1, 2, 2, 3, 3);
    }

    @Test
    void eachGroupGetsAtMostOneShardIfGroupsOutnumberShards() {
        assertThat(ShardBalancer.balance(new int[2], groupsWithWeights(1, 1, 1, 1)))
                .containsExactly(1, 2);
        assertThat(ShardBalancer.balance(new int[] {4, 3}, groupsWithWeights(1, 1, 1, 1)))
                .containsExactly(4, 3);
        assertThat(ShardBalancer.balance(new int[] {4, 4}, groupsWithWeights(1, 1, 1, 1)))
                .containsExactly(4, 1);
    }

    @Test
    void shardCountsAreProportionalToWeights() {
        assertThat(shardCounts(ShardBalancer.balance(new int[16], groupsWithWeights(2, 1, 1)), 3))
                .containsExactly(8, 4, 4);
        assertThat(shardCounts(ShardBalancer.balance(new int[10], groupsWithWeights(3, 1)), 2))
                .containsExactly(8, 2);
        assertThat(shardCounts(ShardBalancer.balance(new int[10], groupsWithWeights(Integer.MAX_VALUE, 1)), 2))
                .containsExactly(10, 0);
    }

    @Test
    void groupWithLargestFractionalShareGetsLeftoverShard() {
        assertThat(shardCounts(ShardBalancer.balance(new int[10], groupsWithWeights(10, 1)), 2))
                .containsExactly(9, 1);
    }

    @Test
    void groupKeepsExtraShardIfBalanceAllows() {
        assertThat(ShardBalancer.balance(new int[] {2, 2, 2, 1, 1}, groupsWithWeights(1, 1)))
                .containsExactly(2, 2, 2, 1, 1);
        assertThat(ShardBalancer.balance(new int[] {2, 2, 2, 2, 1}, groupsWithWeights(1, 1)))
                .containsExactly(2, 2, 2, 1, 1);
    }

    @Test
    void inputArrayIsNotModified() {
        int[] before = {1, 1, 1, 1};
        assertThat(ShardBalancer.balance(before, groupsWithWeights(1, 1))).containsExactly(1, 1, 2, 2);
        assertThat(before).containsExactly(1, 1, 1, 1);
    }

    @Test
    void G2_noBalancedAssignmentHasFewerMoves() {
        for (int seed = 0; seed < 1500; seed++) {
            Random random = new Random(seed);
            int shards = 1 + random.nextInt(6);
            int groupCount = 1 + random.nextInt(4);
            List<Configuration.Group> groups = randomGroups(random, groupCount, seed % 2 == 0 ? 1 : 4);
            // A shard's initial owner may also be 0 (unassigned) or groupCount + 1 (a removed group).
            int[] before = random.ints(shards, 0, groupCount + 2).toArray();
            int[] balanced = ShardBalancer.balance(before, groups);
            assertBalanced(balanced, groups, "seed " + seed);
            assertThat(countMoves(before, balanced))
                    .as("moves, seed %d", seed)
                    .isEqualTo(bruteForceMinMoves(before, groups));
        }
    }

    /** Returns the minimum number of moves to reach a balanced assignment, by trying every possible assignment. */
    private static int bruteForceMinMoves(int[] before, List<Configuration.Group> groups) {
        int fewest = Integer.MAX_VALUE;
        int[] candidate = new int[before.length];
        long all = (long) Math.pow(groups.size(), before.length);
        for (long each = 0; each < all; each++) {
            long digits = each;
            for (int shard = 0; shard < candidate.length; shard++) {
                candidate[shard] = 1 + (int) (digits % groups.size());
                digits /= groups.size();
            }
            if (isBalanced(candidate, groups)) {
                fewest = Math.min(fewest, countMoves(before, candidate));
            }
        }
        return fewest;
    }

    @Test
    void largeAssignmentsAreBalancedByMovingOnlySurplusShards() {
        for (int seed = 0; seed < 300; seed++) {
            Random random = new Random(seed);
            int groupCount = 1 + random.nextInt(seed % 10 == 0 ? 256 : 12);
            List<Configuration.Group> groups = randomGroups(random, groupCount, 1 + random.nextInt(9));
            int[] before = random.ints(1 + random.nextInt(4096), 0, groupCount + 2)
                    .map(group -> random.nextInt(3) == 0 ? 1 : group)
                    .toArray();
            int[] balanced = ShardBalancer.balance(before, groups);
            assertBalanced(balanced, groups, "seed " + seed);
            int kept = 0;
            for (int group = 1; group <= groupCount; group++) {
                kept += Math.min(
                        shardCounts(before, groupCount)[group - 1], shardCounts(balanced, groupCount)[group - 1]);
            }
            assertThat(countMoves(before, balanced)).as("seed %d", seed).isEqualTo(before.length - kept);
        }
    }

    @Test
    void G2_balancingIsIdempotentAndIndependentOfGroupOrder() {
        for (int seed = 0; seed < 300; seed++) {
            Random random = new Random(seed);
            List<Configuration.Group> groups = randomGroups(random, 1 + random.nextInt(9), 5);
            int[] before =
                    random.ints(1 + random.nextInt(100), 0, groups.size() + 2).toArray();
            int[] balanced = ShardBalancer.balance(before, groups);
            assertThat(ShardBalancer.balance(balanced, groups))
                    .as("seed %d", seed)
                    .isEqualTo(balanced);
            List<Configuration.Group> shuffled = new ArrayList<>(groups);
            Collections.shuffle(shuffled, random);
            assertThat(ShardBalancer.balance(before, shuffled))
                    .as("seed %d", seed)
                    .isEqualTo(balanced);
        }
    }

    @Test
    void joinsAndLeavesMoveNoShardBetweenRemainingGroups() {
        for (int seed = 0; seed < 300; seed++) {
            Random random = new Random(seed);
            int shards = 1 + random.nextInt(64);
            List<Configuration.Group> few = groupsWithWeights(
                    IntStream.generate(() -> 1).limit(1 + random.nextInt(6)).toArray());
            List<Configuration.Group> many = groupsWithWeights(IntStream.generate(() -> 1)
                    .limit(few.size() + 1 + random.nextInt(6))
                    .toArray());
            List<Configuration.Group> survivors = new ArrayList<>(many);
            Collections.shuffle(survivors, random);
            survivors = survivors.subList(0, 1 + random.nextInt(survivors.size()));

            int[] before = ShardBalancer.balance(new int[shards], few);
            int[] afterJoin = ShardBalancer.balance(before, many);
            int[] afterLeave = ShardBalancer.balance(afterJoin, survivors);
            for (int shard = 0; shard < shards; shard++) {
                if (afterJoin[shard] != before[shard]) {
                    assertThat(afterJoin[shard]).as("join, seed %d", seed).isGreaterThan(few.size());
                }
                int group = afterJoin[shard];
                if (survivors.stream().anyMatch(survivor -> survivor.groupId() == group)) {
                    assertThat(afterLeave[shard]).as("leave, seed %d", seed).isEqualTo(group);
                }
            }
        }
    }

    private static void assertBalanced(int[] shardGroups, List<Configuration.Group> groups, String description) {
        assertThat(isBalanced(shardGroups, groups))
                .as("%s: %s of %s", description, Arrays.toString(shardCounts(shardGroups, groups.size())), groups)
                .isTrue();
        if (groups.stream().allMatch(group -> group.weight() == groups.get(0).weight())) {
            int[] counts = shardCounts(shardGroups, groups.size());
            assertThat(Arrays.stream(counts).max().getAsInt()
                            - Arrays.stream(counts).min().getAsInt())
                    .as(description)
                    .isLessThanOrEqualTo(1);
        }
    }

    /**
     * Returns whether every shard belongs to one of the groups, and every group is less than one shard away from its
     * ideal share.
     */
    static boolean isBalanced(int[] shardGroups, List<Configuration.Group> groups) {
        int[] counts = shardCounts(shardGroups, groups.size());
        long totalWeight =
                groups.stream().mapToLong(Configuration.Group::weight).sum();
        return Arrays.stream(counts).sum() == shardGroups.length
                && groups.stream()
                        .allMatch(group -> Math.abs(counts[group.groupId() - 1] * totalWeight
                                        - (long) shardGroups.length * group.weight())
                                < totalWeight);
    }

    private static int countMoves(int[] before, int[] after) {
        return (int) IntStream.range(0, before.length)
                .filter(shard -> before[shard] != after[shard])
                .count();
    }

    /** Returns the shard counts of the groups with ids 1 to {@code groups}. Shards of other groups are ignored. */
    private static int[] shardCounts(int[] shardGroups, int groups) {
        int[] counts = new int[groups];
        for (int group : shardGroups) {
            if (group >= 1 && group <= groups) {
                counts[group - 1]++;
            }
        }
        return counts;
    }

    private static List<Configuration.Group> randomGroups(Random random, int count, int maxWeight) {
        return groupsWithWeights(random.ints(count, 1, maxWeight + 1).toArray());
    }

    /** Creates groups with the given weights and with consecutive ids starting at 1. */
    private static List<Configuration.Group> groupsWithWeights(int... weights) {
        return IntStream.rangeClosed(1, weights.length)
                .mapToObj(id -> new Configuration.Group(id, "g" + id, List.of(1), weights[id - 1]))
                .toList();
    }
}
