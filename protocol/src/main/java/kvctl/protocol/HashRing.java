package kvctl.protocol;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * A consistent-hash ring with virtual nodes. The ring is the space of hash slots, and the shards are equal arcs of it.
 * A shard belongs to the group of the first virtual node at or after the shard's end, so the assignment depends only on
 * the names and weights of the groups.
 *
 * <p>A group has {@code vnodes * weight} virtual nodes, numbered from 0. The position of virtual node 7 of group g1 is
 * the first four bytes of the SHA-256 hash of {@code g1#7}, as an unsigned big-endian number. Its top 14 bits are a hash
 * slot. All controller replicas must compute the same assignment, so these rules must never change.
 *
 * @param vnodes the number of virtual nodes of a group of weight 1
 */
public record HashRing(int vnodes, List<Member> members) {
    /** The number of positions on the ring. */
    public static final long SIZE = 1L << 32;

    /** The limit on the virtual nodes of all groups together, which bounds the time to compute an assignment. */
    public static final int MAX_VIRTUAL_NODES = 65_536;

    private static final long POSITIONS_PER_SLOT = SIZE / Shards.SLOT_COUNT;

    /** A group on the ring. */
    public record Member(int groupId, String name, int weight) {}

    /** A virtual node of a group, at a position from 0 to {@link #SIZE} - 1. */
    public record VirtualNode(long position, Member member) {
        /** Returns the hash slot that contains this virtual node. */
        public int slot() {
            return (int) (position / POSITIONS_PER_SLOT);
        }
    }

    /** Creates a ring with a copy of the member list. */
    public HashRing {
        members = List.copyOf(members);
    }

    /** Returns the ring of a configuration's groups, with {@code vnodes} virtual nodes per unit of weight. */
    public static HashRing of(int vnodes, List<Configuration.Group> groups) {
        return new HashRing(
                vnodes,
                groups.stream()
                        .map(group -> new Member(group.groupId(), group.name(), group.weight()))
                        .toList());
    }

    /** Returns the number of virtual nodes of all groups, without computing their positions. */
    public long virtualNodeCount() {
        return vnodes * members.stream().mapToLong(Member::weight).sum();
    }

    /**
     * Computes all virtual nodes in clockwise order. Virtual nodes at the same position are ordered by group name.
     *
     * @throws IllegalStateException if there are more than {@link #MAX_VIRTUAL_NODES}
     */
    public List<VirtualNode> virtualNodes() {
        if (virtualNodeCount() > MAX_VIRTUAL_NODES) {
            throw new IllegalStateException("a ring cannot have " + virtualNodeCount() + " virtual nodes");
        }
        MessageDigest sha256 = newSha256();
        List<VirtualNode> nodes = new ArrayList<>();
        for (Member member : members) {
            for (int index = 0; index < vnodes * member.weight(); index++) {
                byte[] hash = sha256.digest((member.name() + "#" + index).getBytes(StandardCharsets.UTF_8));
                nodes.add(new VirtualNode(
                        Integer.toUnsignedLong(ByteBuffer.wrap(hash).getInt()), member));
            }
        }
        nodes.sort(Comparator.comparingLong(VirtualNode::position)
                .thenComparing(node -> node.member().name()));
        return nodes;
    }

    /** Computes the id of each shard's group, which is {@link ShardMap#NO_GROUP} if the ring is empty. */
    public int[] owners(int shardCount) {
        List<VirtualNode> nodes = virtualNodes();
        int[] owners = new int[shardCount];
        int next = 0;
        for (int shard = 0; shard < shardCount && !nodes.isEmpty(); shard++) {
            int endSlot = ((shard + 1) * Shards.SLOT_COUNT + shardCount - 1) / shardCount; // Exclusive.
            while (next < nodes.size() && nodes.get(next).slot() < endSlot) {
                next++;
            }
            owners[shard] = nodes.get(next % nodes.size()).member().groupId();
        }
        return owners;
    }

    private static MessageDigest newSha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java runtime has SHA-256", e);
        }
    }
}
