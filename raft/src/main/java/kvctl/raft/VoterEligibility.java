package kvctl.raft;

import java.util.HashSet;
import java.util.Set;

/**
 * Whether a replica's votes and copies count in its group. Those of two kinds do not, since more may have been
 * promised in their name than they know of: a replica whose disk is older than its promises, which is called
 * forgetful (HAZARDS D4), and one that was made anew on a node which had lost another (D11). They copy, and are part
 * of no majority.
 */
final class VoterEligibility {
    private final RaftLog log;
    private final Members.Member self;
    private boolean forgetful;
    /** Members that have led with a log that contradicts what is committed here. */
    private final Set<Members.Member> contradicting = new HashSet<>();

    /** What a forgetful replica must hold: the last index of this term's leader at first contact; -1 before it. */
    private long catchUpIndex = -1;

    VoterEligibility(RaftLog log, Members.Member self, boolean forgetful) {
        this.log = log;
        this.self = self;
        this.forgetful = forgetful;
    }

    /**
     * True if the committed members, or later ones in the log, name this very replica. Then it holds all that was
     * committed before it became a member, and so all that another one of its node can have promised.
     */
    boolean counts(long commitIndex) {
        return !forgetful
                && (log.members().names(self)
                        || log.configurations().anySince(commitIndex, members -> members.names(self)));
    }

    /** Also while it is being removed: until that is committed, it may be the only one with all entries (M5). */
    boolean mayLead(long commitIndex) {
        return !forgetful && log.configurations().anySince(commitIndex, members -> members.isVoter(self));
    }

    /**
     * False if the leader's log contradicts what is committed here. One of the two replicas came back with an older disk; the
     * majority decides which one, so this one neither follows such a leader nor votes for it (HAZARDS D20).
     */
    boolean agreesWith(Message.AppendEntries append, long commitIndex) {
        if (log.contradicts(append, commitIndex)) {
            contradicting.add(member(append.leaderId()));
        }
        return mayFollow(append.leaderId());
    }

    /** False if its log has contradicted what is committed here, and the node has got no other replica since. */
    boolean mayFollow(int nodeId) {
        return contradicting.isEmpty() || !contradicting.contains(member(nodeId));
    }

    /**
     * False if a snapshot would replace entries that are committed here and that others contradict: they may be the last copy.
     * Terms never fall, so that one from an older term than the last committed entry does, too.
     */
    boolean mayInstall(Message.InstallSnapshot chunk, long commitIndex) {
        if (chunk.lastIncludedIndex() > commitIndex && chunk.lastIncludedTerm() < log.term(commitIndex)) {
            contradicting.add(member(chunk.leaderId()));
        }
        return contradictedBy() == HardState.NOBODY;
    }

    boolean mayVoteFor(int nodeId, long commitIndex) {
        return counts(commitIndex) && mayFollow(nodeId);
    }

    /** A node that this replica can't follow; 0: there is none. */
    int contradictedBy() {
        for (Members.Member member : contradicting) {
            if (!mayFollow(member.nodeId())) {
                return member.nodeId();
            }
        }
        return HardState.NOBODY;
    }

    private Members.Member member(int nodeId) {
        Members.Member member = log.members().member(nodeId);
        return member == null ? new Members.Member(nodeId, 0) : member;
    }

    boolean isForgetful() {
        return forgetful;
    }

    /** What was learnt from the leader of an older term is void: another leader's log may differ. */
    void termBegins() {
        catchUpIndex = -1;
    }

    void hears(Message.AppendEntries append) {
        if (forgetful && catchUpIndex < 0) {
            catchUpIndex = append.leaderLastIndex();
        }
    }

    /** A forgetful replica that holds all that it can have promised: it may count again when that is durable. */
    boolean hasCaughtUp(long provenIndex) {
        return forgetful && catchUpIndex >= 0 && provenIndex >= catchUpIndex;
    }

    void countAgain() {
        forgetful = false;
        log.isWhole();
    }

    /** False if the state lacks what may have been read here before the replica was started (HAZARDS C4). */
    boolean holdsAllAppliedBefore(long lastApplied) {
        return !forgetful
                && lastApplied >= log.appliedBefore()
                && log.configurations().at(lastApplied).names(self);
    }
}
