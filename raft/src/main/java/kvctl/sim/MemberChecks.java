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
final class MemberChecks {
    /** The number of nodes, and of replica ids per node, that fit into a 64-bit replica mask. */
    private static final int NODES = 8;

    static final int REPLICAS = Long.SIZE / NODES;

    /**
     * The uncommitted memberships seen in any log, keyed by the index of their entry. Covers only indexes after the
     * last committed membership.
     */
    private final TreeMap<Long, List<Members>> possible = new TreeMap<>();

    private Members decided;
    private long decidedIndex;
    private int changes;

    void begins(Members first) {
        decided = first;
    }

    /** Returns the number of membership entries that have been committed. */
    int changes() {
        return changes;
    }

    /** Returns the bit that represents the given replica in a replica mask. */
    static long bit(Member member) {
        return 1L << (member.nodeId() + NODES * member.replica());
    }

    /**
     * Returns true if the replicas in the mask form a quorum. It simply counts them, as in the Raft paper, so that the
     * check is independent of the production code.
     */
    static boolean isQuorum(Members members, long bits) {
        return isMajority(members.voters(), member -> (bits & bit(member)) != 0)
                && (!members.isJoint() || isMajority(members.outgoing(), member -> (bits & bit(member)) != 0));
    }

    static boolean isMajority(List<Member> members, Predicate<Member> yes) {
        return 2 * members.stream().filter(yes).count() > members.size();
    }

    /**
     * Returns true if the replicas that match {@code isIntact} form a quorum in the committed membership and in every
     * membership that could still take effect.
     */
    boolean survives(Predicate<Member> remembers) {
        List<Members> all = new ArrayList<>(List.of(decided));
        possible.values().forEach(all::addAll);
        return all.stream()
                .allMatch(members -> isMajority(members.voters(), remembers)
                        && (!members.isJoint() || isMajority(members.outgoing(), remembers)));
    }

    /** Records a possible future membership when its entry is first seen in a log or in a message. */
    void seen(Entry entry) {
        if (entry.kind() == Entry.Kind.MEMBERS && entry.index() > decidedIndex) {
            possible.computeIfAbsent(entry.index(), index -> new ArrayList<>()).add(Members.of(entry.command()));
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
    void committed(Entry entry, RaftStatus status, long from, long fromTerm) {
        if (entry.kind() != Entry.Kind.MEMBERS) {
            return;
        }
        Members next = Members.of(entry.command());
        boolean isStep = decided.isJoint()
                ? next.voters().equals(decided.voters()) && !next.isJoint()
                : (next.isJoint() ? next.outgoing() : next.voters()).equals(decided.voters());
        InvariantChecker.require(isStep, Property.MEMBERS_IN_STEPS, "%s follow %s", next, decided);
        // A sole voter commits an entry in the same step in which it appends it, so it is exempt from this check.
        boolean isOwn = status.role() == RaftStatus.Role.LEADER
                && entry.term() == status.currentTerm()
                && next.voters().size() > 1;
        InvariantChecker.require(
                !isOwn || decidedIndex <= from && fromTerm == entry.term(),
                Property.MEMBERS_IN_STEPS,
                "S%d began to change members to %s at %s when it had committed %d:%d only, and %s at %d",
                status.nodeId(),
                next,
                entry,
                from,
                fromTerm,
                decided,
                decidedIndex);
        decided = next;
        decidedIndex = entry.index();
        possible.headMap(decidedIndex, true).clear();
        changes++;
    }
}
