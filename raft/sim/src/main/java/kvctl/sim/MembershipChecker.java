package kvctl.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Predicate;
import kvctl.raft.Entry;
import kvctl.raft.Members;
import kvctl.raft.Members.Member;
import kvctl.raft.RaftStatus;

/**
 * Checks the membership changes of a Raft group for {@link InvariantChecker}. It tracks the committed membership and
 * every uncommitted one that could still take effect.
 */
final class MembershipChecker {
    /** The number of nodes, and of replica ids per node, that fit into a 64-bit replica mask. */
    private static final int MAX_NODES = 8;

    static final int MAX_REPLICAS_PER_NODE = Long.SIZE / MAX_NODES;

    /**
     * The uncommitted memberships seen in any log, keyed by the index of their entry. Covers only indexes after the
     * last committed membership.
     */
    private final TreeMap<Long, List<Members>> uncommittedMembers = new TreeMap<>();

    private Members committedMembers;
    private long committedMembersIndex;

    void setInitialMembers(Members initial) {
        committedMembers = initial;
    }

    /** Returns the bit that represents the given replica in a replica mask. */
    static long replicaMaskBit(Member member) {
        return 1L << (member.nodeId() + MAX_NODES * member.replicaId());
    }

    /**
     * Returns true if the replicas in the mask form a quorum. It simply counts them, as in the Raft paper, so that the
     * check is independent of the production code.
     */
    static boolean isQuorum(Members members, long mask) {
        return isMajority(members.voters(), member -> (mask & replicaMaskBit(member)) != 0)
                && (!members.isJoint()
                        || isMajority(members.outgoing(), member -> (mask & replicaMaskBit(member)) != 0));
    }

    static boolean isMajority(List<Member> members, Predicate<Member> condition) {
        return 2 * members.stream().filter(condition).count() > members.size();
    }

    /**
     * Returns true if the replicas that match {@code isIntact} form a quorum in the committed membership and in every
     * membership that could still take effect.
     */
    boolean hasIntactQuorum(Predicate<Member> isIntact) {
        List<Members> all = new ArrayList<>(List.of(committedMembers));
        uncommittedMembers.values().forEach(all::addAll);
        return all.stream()
                .allMatch(members -> isMajority(members.voters(), isIntact)
                        && (!members.isJoint() || isMajority(members.outgoing(), isIntact)));
    }

    /** Records a possible future membership when its entry is first seen in a log or in a message. */
    void recordUncommittedMembership(Entry entry) {
        if (entry.kind() == Entry.EntryKind.MEMBERS && entry.index() > committedMembersIndex) {
            uncommittedMembers
                    .computeIfAbsent(entry.index(), index -> new ArrayList<>())
                    .add(Members.fromBytes(entry.command()));
        }
    }

    /**
     * Checks a membership entry when it is first committed, by the replica with the given status. The change must be a
     * valid joint consensus step, and the leader must have committed both the previous change and an entry of its own
     * term beforehand.
     *
     * @param previousCommitIndex the replica's commit index before this commit
     * @param previousCommitTerm the term of the entry at {@code previousCommitIndex}
     */
    void onEntryFirstCommitted(Entry entry, RaftStatus status, long previousCommitIndex, long previousCommitTerm) {
        if (entry.kind() != Entry.EntryKind.MEMBERS) {
            return;
        }
        Members next = Members.fromBytes(entry.command());
        boolean isValidStep = committedMembers.isJoint()
                ? next.voters().equals(committedMembers.voters()) && !next.isJoint()
                : (next.isJoint() ? next.outgoing() : next.voters()).equals(committedMembers.voters());
        InvariantChecker.require(
                isValidStep, RaftProperty.MEMBERS_IN_STEPS, "membership %s follows %s", next, committedMembers);
        // The only voter of a group commits an entry in the same step in which it appends it, so it is exempt from the
        // check that the previous membership change was committed first.
        boolean isLeadersOwnChange = status.role() == RaftStatus.Role.LEADER
                && entry.term() == status.currentTerm()
                && next.voters().size() > 1;
        InvariantChecker.require(
                !isLeadersOwnChange
                        || committedMembersIndex <= previousCommitIndex && previousCommitTerm == entry.term(),
                RaftProperty.MEMBERS_IN_STEPS,
                "S%d started a membership change to %s at %s when it had committed only %d:%d; the"
                        + " previous membership is %s at %d",
                status.nodeId(),
                next,
                entry,
                previousCommitIndex,
                previousCommitTerm,
                committedMembers,
                committedMembersIndex);
        committedMembers = next;
        committedMembersIndex = entry.index();
        uncommittedMembers.headMap(committedMembersIndex, true).clear();
    }
}
