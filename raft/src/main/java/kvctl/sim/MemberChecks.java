package kvctl.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Predicate;
import kvctl.raft.Entry;
import kvctl.raft.Members;
import kvctl.raft.Members.Member;
import kvctl.raft.RaftStatus;

/** What {@link InvariantChecker} know of the members of a group: those that are decided, and all that may yet be. */
final class MemberChecks {
    /** So many nodes and replicas of each have a bit of their own. */
    private static final int NODES = 8;

    static final int REPLICAS = Long.SIZE / NODES;

    /** By the index of their entry, from the last committed one on. */
    private final TreeMap<Long, List<Members>> possible = new TreeMap<>();

    private Members decided;
    private long decidedIndex;
    private int changes;

    void begins(Members first) {
        decided = first;
    }

    /** Entries that name members and were committed. */
    int changes() {
        return changes;
    }

    /** Stands for a replica in a set of them. */
    static long bit(Member member) {
        return 1L << (member.nodeId() + NODES * member.replica());
    }

    /** By counting, as the paper says it, and not as the product does. */
    static boolean isQuorum(Members members, long bits) {
        return isMajority(members.voters(), member -> (bits & bit(member)) != 0)
                && (!members.isJoint() || isMajority(members.outgoing(), member -> (bits & bit(member)) != 0));
    }

    static boolean isMajority(List<Member> members, Predicate<Member> yes) {
        return 2 * members.stream().filter(yes).count() > members.size();
    }

    /** True if the group can go on, whichever members come into force, with only these replicas' memories. */
    boolean survives(Predicate<Member> remembers) {
        List<Members> all = new ArrayList<>(List.of(decided));
        possible.values().forEach(all::addAll);
        return all.stream()
                .allMatch(members -> isMajority(members.voters(), remembers)
                        && (!members.isJoint() || isMajority(members.outgoing(), remembers)));
    }

    /** An entry appears for the first time, in a log or on its way to one. */
    void seen(Entry entry) {
        if (entry.kind() == Entry.Kind.MEMBERS && entry.index() > decidedIndex) {
            possible.computeIfAbsent(entry.index(), index -> new ArrayList<>()).add(Members.of(entry.command()));
        }
    }

    /**
     * An entry is committed for the first time, by a replica in that state.
     *
     * @param from its commit index before
     * @param fromTerm the term of the entry there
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
        // A lone voter commits while it appends.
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
