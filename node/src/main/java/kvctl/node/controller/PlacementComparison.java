package kvctl.node.controller;

import java.util.ArrayList;
import java.util.List;
import java.util.function.ToLongFunction;
import kvctl.protocol.Configuration;
import kvctl.protocol.HashRing;
import kvctl.protocol.Placement;
import kvctl.protocol.ShardMap;

/**
 * Compares what a join or leave would cost under hash mod N, consistent hashing and the balanced table.
 *
 * <p>Every strategy assigns the cluster's own shards, so the key counts are exact: a key moves if its shard changes
 * groups. The strategy that the cluster uses is represented by the actual plan. Each of the others is applied to the
 * groups before and after the change, as if the cluster had always used it.
 */
public final class PlacementComparison {
    private PlacementComparison() {}

    /** A way to assign shards to groups. */
    public enum Strategy {
        /** Shard {@code s} belongs to group number {@code s mod N}, in the order of joining. Weights are ignored. */
        MOD_N,
        RING,
        BALANCED
    }

    /** The shards and keys that a group has after the change. */
    public record GroupLoad(Configuration.Group group, int shards, long keys) {}

    /**
     * The outcome of the change under one strategy.
     *
     * @param vnodes the virtual nodes per group of weight 1, or 0 if the strategy is not the ring
     * @param isActual whether this is the plan that the cluster would carry out
     */
    public record Outcome(
            Strategy strategy, int vnodes, boolean isActual, int movedShards, long movedKeys, List<GroupLoad> groups) {
        /**
         * Returns the highest ratio of a group's keys to its fair share by weight, so 1.0 is perfectly even. If there
         * are no keys, shards are counted instead.
         */
        public double maxLoad() {
            ToLongFunction<GroupLoad> load =
                    groups.stream().anyMatch(each -> each.keys() > 0) ? GroupLoad::keys : GroupLoad::shards;
            double totalLoad = groups.stream().mapToLong(load).sum();
            double totalWeight =
                    groups.stream().mapToLong(each -> each.group().weight()).sum();
            return groups.stream()
                    .mapToDouble(each -> load.applyAsLong(each)
                            * totalWeight
                            / (totalLoad * each.group().weight()))
                    .max()
                    .orElse(1);
        }
    }

    /**
     * Returns the outcomes under hash mod N, the ring and the balanced table, in that order. The ring has the cluster's
     * number of virtual nodes, or else the default. A ring that would have too many virtual nodes is omitted.
     *
     * @param keysPerShard the number of keys in each shard
     * @param extraVnodes the virtual nodes per group of a second ring, which is listed before the first, or 0 for none
     */
    public static List<Outcome> compare(
            Configuration before, Configuration after, long[] keysPerShard, int extraVnodes) {
        Calculator calculator = new Calculator(before, after, keysPerShard);
        int vnodes = before.placement().isRing() ? before.placement().vnodes() : Placement.DEFAULT_VNODES;
        List<Outcome> outcomes = new ArrayList<>();
        outcomes.add(calculator.modN());
        for (int each : extraVnodes == 0 || extraVnodes == vnodes ? List.of(vnodes) : List.of(extraVnodes, vnodes)) {
            if (HashRing.of(each, before.groups()).virtualNodeCount() <= HashRing.MAX_VIRTUAL_NODES
                    && HashRing.of(each, after.groups()).virtualNodeCount() <= HashRing.MAX_VIRTUAL_NODES) {
                outcomes.add(calculator.ring(each));
            }
        }
        outcomes.add(calculator.balanced());
        return outcomes;
    }

    private record Calculator(Configuration before, Configuration after, long[] keysPerShard) {
        Outcome modN() {
            return measure(Strategy.MOD_N, 0, false, assignModN(before.groups()), assignModN(after.groups()));
        }

        private int[] assignModN(List<Configuration.Group> groups) {
            int[] owners = new int[keysPerShard.length];
            for (int shard = 0; shard < owners.length; shard++) {
                owners[shard] = groups.isEmpty()
                        ? ShardMap.NO_GROUP
                        : groups.get(shard % groups.size()).groupId();
            }
            return owners;
        }

        Outcome ring(int vnodes) {
            if (vnodes == before.placement().vnodes()) {
                return measure(Strategy.RING, vnodes, true, before.shardGroups(), after.shardGroups());
            }
            int[] from = HashRing.of(vnodes, before.groups()).owners(keysPerShard.length);
            int[] to = HashRing.of(vnodes, after.groups()).owners(keysPerShard.length);
            return measure(Strategy.RING, vnodes, false, from, to);
        }

        Outcome balanced() {
            if (!before.placement().isRing()) {
                return measure(Strategy.BALANCED, 0, true, before.shardGroups(), after.shardGroups());
            }
            int[] from = ShardBalancer.balance(before.shardGroups(), before.groups());
            return measure(Strategy.BALANCED, 0, false, from, ShardBalancer.balance(from, after.groups()));
        }

        private Outcome measure(Strategy strategy, int vnodes, boolean isActual, int[] from, int[] to) {
            int movedShards = 0;
            long movedKeys = 0;
            for (int shard = 0; shard < to.length; shard++) {
                if (from[shard] != to[shard]) {
                    movedShards++;
                    movedKeys += keysPerShard[shard];
                }
            }
            List<GroupLoad> groups =
                    after.groups().stream().map(group -> loadOf(group, to)).toList();
            return new Outcome(strategy, vnodes, isActual, movedShards, movedKeys, groups);
        }

        private GroupLoad loadOf(Configuration.Group group, int[] owners) {
            int shards = 0;
            long keys = 0;
            for (int shard = 0; shard < owners.length; shard++) {
                if (owners[shard] == group.groupId()) {
                    shards++;
                    keys += keysPerShard[shard];
                }
            }
            return new GroupLoad(group, shards, keys);
        }
    }
}
