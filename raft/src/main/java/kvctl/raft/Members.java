package kvctl.raft;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The immutable membership configuration of a Raft group (paper §6). A new configuration is derived from the current
 * one, for example {@code members.withoutMember(3).withLearnerPromoted(4)}.
 *
 * @param voters the members that count toward elections and commitment; in a joint configuration, the new voters
 * @param outgoing the old voters in a joint configuration, otherwise empty
 * @param learners the non-voting members, which receive all entries but count toward no quorum (thesis §4.2.1)
 */
public record Members(List<Member> voters, List<Member> outgoing, List<Member> learners) {
    /** The empty configuration of a replica that is joining a group and has not received the group's membership yet. */
    public static final Members UNKNOWN = new Members(List.of(), List.of(), List.of());

    private static final int MEMBER_BYTES = Integer.BYTES + Long.BYTES;

    /**
     * Identifies a group member by node and replica. If a replica is deleted or its disk is wiped, its replacement is a
     * different member, because it has lost the votes and acknowledgements of the old one (HAZARDS D11, M6).
     *
     * @param replicaId an id that no other replica of the group has had on this node; 0 for the group's initial members
     */
    public record Member(int nodeId, long replicaId) {}

    public Members {
        voters = sortByNodeId(voters);
        outgoing = sortByNodeId(outgoing);
        learners = sortByNodeId(learners);
    }

    private static List<Member> sortByNodeId(List<Member> members) {
        return members.stream().sorted(Comparator.comparingInt(Member::nodeId)).toList();
    }

    /** Returns the initial configuration of a group, with the given nodes as voters. */
    public static Members ofInitialVoters(List<Integer> nodeIds) {
        return new Members(nodeIds.stream().map(id -> new Member(id, 0)).toList(), List.of(), List.of());
    }

    // --- membership changes ---

    /**
     * Returns a copy of this configuration with an additional learner.
     *
     * @throws IllegalArgumentException if the node is already a member; a lost replica must be removed first
     */
    public Members withLearner(int nodeId, long replicaId) {
        checkChangePrecondition(!nodeIds().contains(nodeId), nodeId, "is already a member");
        return new Members(voters, outgoing, copyWithMember(learners, new Member(nodeId, replicaId)));
    }

    /**
     * Returns a copy of this configuration in which the given learner is a voter.
     *
     * @throws IllegalArgumentException if the node is not a learner
     */
    public Members withLearnerPromoted(int nodeId) {
        Member learner = findByNodeId(learners, nodeId);
        checkChangePrecondition(learner != null, nodeId, "is not a learner");
        return new Members(copyWithMember(voters, learner), outgoing, copyWithoutNode(learners, nodeId));
    }

    /**
     * Returns a copy of this configuration without the given voter or learner.
     *
     * @throws IllegalArgumentException if the node is not a member, or is the last voter
     */
    public Members withoutMember(int nodeId) {
        checkChangePrecondition(
                findByNodeId(voters, nodeId) != null || findByNodeId(learners, nodeId) != null,
                nodeId,
                "is not a member");
        checkChangePrecondition(!copyWithoutNode(voters, nodeId).isEmpty(), nodeId, "is the last voter");
        return new Members(copyWithoutNode(voters, nodeId), outgoing, copyWithoutNode(learners, nodeId));
    }

    /**
     * Returns the next configuration on the path to the target voters. Lost replicas are removed first, because their
     * replacements cannot join before that. Then all missing members are added as learners. Finally the voters are
     * changed in a single step.
     *
     * @return a configuration equal to this one if the target has been reached
     */
    public Members nextStepToward(List<Member> target) {
        Members survivors = new Members(
                withoutReplacedReplicas(voters, target), outgoing, withoutReplacedReplicas(learners, target));
        if (!survivors.equals(this)) {
            return survivors.voters.isEmpty() ? this : survivors;
        }
        List<Member> missing = new ArrayList<>(target);
        missing.removeAll(voters);
        Members withLearners = new Members(voters, outgoing, missing);
        return withLearners.equals(this) ? new Members(target, outgoing, List.of()) : withLearners;
    }

    /**
     * Returns the members, except those that are being replaced because {@code target} lists the same node with a
     * different replica id.
     */
    private static List<Member> withoutReplacedReplicas(List<Member> members, List<Member> target) {
        return members.stream()
                .filter(member -> target.contains(member) || findByNodeId(target, member.nodeId()) == null)
                .toList();
    }

    private static void checkChangePrecondition(boolean isPossible, int nodeId, String reason) {
        if (!isPossible) {
            throw new IllegalArgumentException("node " + nodeId + " " + reason);
        }
    }

    private static @Nullable Member findByNodeId(List<Member> members, int nodeId) {
        return members.stream()
                .filter(member -> member.nodeId() == nodeId)
                .findFirst()
                .orElse(null);
    }

    private static List<Member> copyWithMember(List<Member> members, Member added) {
        List<Member> all = new ArrayList<>(members);
        all.add(added);
        return all;
    }

    private static List<Member> copyWithoutNode(List<Member> members, int nodeId) {
        return members.stream().filter(member -> member.nodeId() != nodeId).toList();
    }

    /**
     * Returns the configuration to append to the log in order to reach {@code next}: a joint configuration if the
     * voters change, otherwise {@code next} itself.
     *
     * @throws IllegalArgumentException if a node would have two replicas during the transition
     */
    Members transitionConfigurationFor(Members next) {
        Members step = next.voters.equals(voters) ? next : new Members(next.voters, voters, next.learners);
        for (Member old : step.outgoing) {
            boolean isReplaced = !next.contains(old) && next.nodeIds().contains(old.nodeId());
            checkChangePrecondition(!isReplaced, old.nodeId(), "must be removed before it can be added again");
        }
        return step;
    }

    /** Returns the configuration that ends joint consensus, which is this one without the outgoing voters. */
    Members leaveJointConsensus() {
        return new Members(voters, List.of(), learners);
    }

    // --- queries ---

    /** Returns true if this is a joint configuration, which contains both the old and the new voters (paper §6). */
    public boolean isJoint() {
        return !outgoing.isEmpty();
    }

    /** Returns the node ids of all voters and learners in ascending order. */
    public TreeSet<Integer> nodeIds() {
        TreeSet<Integer> nodeIds = new TreeSet<>();
        voters.forEach(member -> nodeIds.add(member.nodeId()));
        outgoing.forEach(member -> nodeIds.add(member.nodeId()));
        learners.forEach(member -> nodeIds.add(member.nodeId()));
        return nodeIds;
    }

    public List<Integer> voterNodeIds() {
        return nodeIds(voters);
    }

    /** Returns whether the voters on the nodes that pass the test can elect a leader. */
    public boolean isQuorum(IntPredicate isIncluded) {
        return quorum().isReached(isIncluded);
    }

    /** Returns the member on the given node, or null if there is none. */
    @Nullable
    Member memberOnNode(int nodeId) {
        for (List<Member> each : List.of(voters, outgoing, learners)) {
            if (findByNodeId(each, nodeId) != null) {
                return findByNodeId(each, nodeId);
            }
        }
        return null;
    }

    /** Returns true if the node hosts a voter, including an outgoing voter of a joint configuration. */
    public boolean hasVoterOnNode(int nodeId) {
        return findByNodeId(voters, nodeId) != null || findByNodeId(outgoing, nodeId) != null;
    }

    boolean isVoter(Member member) {
        return voters.contains(member) || outgoing.contains(member);
    }

    boolean contains(Member member) {
        return isVoter(member) || learners.contains(member);
    }

    Quorum quorum() {
        return new Quorum(nodeIds(voters), nodeIds(outgoing));
    }

    private static List<Integer> nodeIds(List<Member> members) {
        return members.stream().map(Member::nodeId).toList();
    }

    // --- serialization for log entries and the applied state ---

    public byte[] toBytes() {
        int count = voters.size() + outgoing.size() + learners.size();
        ByteBuffer bytes = ByteBuffer.allocate(3 * Integer.BYTES + count * MEMBER_BYTES);
        for (List<Member> each : List.of(voters, outgoing, learners)) {
            bytes.putInt(each.size());
            each.forEach(member -> bytes.putInt(member.nodeId()).putLong(member.replicaId()));
        }
        return bytes.array();
    }

    /**
     * Deserializes a membership configuration.
     *
     * @throws IllegalArgumentException if the bytes were not produced by {@link #toBytes}
     */
    public static Members fromBytes(byte[] bytes) {
        try {
            ByteBuffer in = ByteBuffer.wrap(bytes);
            Members members = new Members(readMemberList(in), readMemberList(in), readMemberList(in));
            if (!in.hasRemaining()) {
                return members;
            }
        } catch (BufferUnderflowException e) {
            // The input is truncated; the exception below reports it as invalid.
        }
        throw new IllegalArgumentException("invalid membership configuration: " + bytes.length + " bytes");
    }

    private static List<Member> readMemberList(ByteBuffer in) {
        List<Member> members = new ArrayList<>();
        for (int remaining = in.getInt(); remaining != 0; remaining--) {
            members.add(new Member(in.getInt(), in.getLong()));
        }
        return members;
    }

    /**
     * Formats the configuration as {@code 1,2,3} (voters), {@code 1,2,3>1,2,4} (old and new voters of a joint
     * configuration) or {@code 1,2,3+4} (voters and learners).
     */
    @Override
    public String toString() {
        String after = formatNodeIds(voters) + (learners.isEmpty() ? "" : "+" + formatNodeIds(learners));
        return isJoint() ? formatNodeIds(outgoing) + ">" + after : after;
    }

    private static String formatNodeIds(List<Member> members) {
        return String.join(
                ",",
                members.stream()
                        .map(member -> Integer.toString(member.nodeId()))
                        .toList());
    }
}
