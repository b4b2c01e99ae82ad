package kvctl.node.controller;

import java.util.List;
import kvctl.protocol.Configuration;
import kvctl.protocol.HashRing;

/**
 * Assigns shards to groups by consistent hashing, except for pinned shards.
 *
 * <p>A shard is pinned while its owner differs from its owner on the ring, which only a {@code move} can cause. Pins
 * therefore need no state of their own. A pin ends when its group leaves, or when the two owners are the same again.
 */
final class RingAssigner {
    private RingAssigner() {}

    /** Returns the owner of each shard after the groups of {@code before} have been replaced with {@code groups}. */
    static int[] assign(Configuration before, List<Configuration.Group> groups) {
        int[] owners = HashRing.of(before.placement().vnodes(), groups).owners(before.shardGroups().length);
        for (int shard : before.pinnedShards()) {
            int groupId = before.shardGroups()[shard];
            if (groups.stream().anyMatch(group -> group.groupId() == groupId)) {
                owners[shard] = groupId;
            }
        }
        return owners;
    }
}
