package kvctl.node.resp;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;

/**
 * Presents the shard map as a Redis Cluster slot map. In Redis Cluster a node is either the master of some slots or the
 * replica of exactly one master, whereas a kvctl node may lead one group and follow in others. A node that leads any
 * group is therefore reported as a master and never as a replica, and a node that follows several leaders is reported
 * as the replica of one of them. Clients rely on this: they query the masters to list all keys, remember only the role
 * last reported for a node, and expect the same replicas for all slots of a master.
 *
 * @param masters the master of each replica, by node id
 */
record SlotMap(List<Range> ranges, Map<Integer, Integer> masters) {
    /**
     * A contiguous range of hash slots that one group owns.
     *
     * @param leader the node id of the group's leader, or 0 if it is unknown
     */
    record Range(int first, int last, int groupId, int leader) {
        int slotCount() {
            return last - first + 1;
        }

        String format() {
            return first == last ? Integer.toString(first) : first + "-" + last;
        }
    }

    /**
     * Builds the slot map for a shard map and the current leaders.
     *
     * @param leaders the leader's node id for each group in {@link #groupsWithShards}
     * @param isReachable tests whether a node is reachable; only reachable nodes are reported as replicas
     */
    static SlotMap of(ShardMap map, Map<Integer, Integer> leaders, IntPredicate isReachable) {
        List<Range> ranges = new ArrayList<>();
        int[] owners = map.shardGroups();
        int first = 0;
        for (int slot = 1; slot <= Shards.SLOT_COUNT; slot++) {
            int owner = owners[Shards.forSlot(slot - 1, owners.length)];
            boolean endsRange = slot == Shards.SLOT_COUNT || owners[Shards.forSlot(slot, owners.length)] != owner;
            if (endsRange && owner != ShardMap.NO_GROUP && map.group(owner) != null) {
                ranges.add(new Range(first, slot - 1, owner, leaders.get(owner)));
            }
            first = endsRange ? slot : first;
        }
        Map<Integer, Integer> masters = new TreeMap<>();
        for (Range range : ranges) {
            for (int each : map.group(range.groupId()).nodeIds()) {
                if (range.leader() != 0 && isReachable.test(each) && !leaders.containsValue(each)) {
                    masters.putIfAbsent(each, range.leader());
                }
            }
        }
        return new SlotMap(ranges, masters);
    }

    /** Returns the ids of the groups that own at least one shard. */
    static List<Integer> groupsWithShards(ShardMap map) {
        return Arrays.stream(map.shardGroups())
                .filter(each -> each != ShardMap.NO_GROUP && map.group(each) != null)
                .distinct()
                .boxed()
                .toList();
    }

    /**
     * Returns the slot map for proxy mode, in which the node that leads the most slots is the only master. Every node
     * serves all keys in that mode, so a client that lists the keys of several masters would get each key from all of
     * them.
     *
     * @param nodeIds the ids of all reachable nodes
     */
    SlotMap withSingleMaster(List<Integer> nodeIds) {
        int maxSlots = 0;
        int master = 0;
        for (int each : leaders()) {
            int size = countSlots(rangesLedBy(each));
            master = size > maxSlots ? each : master;
            maxSlots = Math.max(size, maxSlots);
        }
        if (master == 0) {
            return this;
        }
        Map<Integer, Integer> others = new TreeMap<>();
        for (int each : nodeIds) {
            others.put(each, master);
        }
        others.remove(master);
        return new SlotMap(List.of(new Range(0, Shards.SLOT_COUNT - 1, ShardMap.NO_GROUP, master)), others);
    }

    List<Integer> leaders() {
        return ranges.stream().map(Range::leader).distinct().sorted().toList();
    }

    List<Range> rangesLedBy(int nodeId) {
        return ranges.stream().filter(range -> range.leader() == nodeId).toList();
    }

    /** Returns the node id of the given replica's master, or 0 if the node is not a replica. */
    int masterOf(int nodeId) {
        return masters.getOrDefault(nodeId, 0);
    }

    List<Integer> replicasOf(int master) {
        return masters.keySet().stream()
                .filter(each -> masterOf(each) == master)
                .toList();
    }

    static int countSlots(List<Range> ranges) {
        return ranges.stream().mapToInt(Range::slotCount).sum();
    }
}
