package kvctl.raft;

import java.util.HashSet;
import java.util.Set;

/**
 * Decides whether a replica may vote, start elections and count toward quorums. Two kinds of replica may not, because
 * they may be unaware of votes or acknowledgements that their node gave earlier: a recovering replica, whose disk has
 * lost acknowledged data (HAZARDS D4), and a new replica that replaces a lost one on the same node (D11). Both still
 * replicate the log. This class also tracks leaders whose logs have diverged from the locally committed entries.
 */
final class VoterEligibility {
    private final RaftLog log;
    private final Members.Member self;
    private boolean forgetful;
    /** The members that have acted as leader with a log that conflicts with locally committed entries. */
    private final Set<Members.Member> contradicting = new HashSet<>();

    /**
     * The index that a recovering replica must reach: the last index of the current term's leader at first contact, or
     * -1 before that contact.
     */
    private long catchUpIndex = -1;

    VoterEligibility(RaftLog log, Members.Member self, boolean forgetful) {
        this.log = log;
        this.self = self;
        this.forgetful = forgetful;
    }

    /**
     * Returns true if this replica is not recovering and the committed configuration, or a later one in the log,
     * contains its replica id. It then has every entry committed before it joined, including everything that an earlier
     * replica on its node may have acknowledged.
     */
    boolean counts(long commitIndex) {
        return !forgetful
                && (log.members().names(self)
                        || log.configurations().anySince(commitIndex, members -> members.names(self)));
    }

    /**
     * Returns true if this replica may start an election. A voter that is being removed still may until its removal is
     * committed, because it could be the only one that has all entries (M5).
     */
    boolean mayLead(long commitIndex) {
        return !forgetful && log.configurations().anySince(commitIndex, members -> members.isVoter(self));
    }

    /**
     * Checks an AppendEntries message against the locally committed entries, and returns false if the leader's log has
     * diverged. In that case one of the two replicas was restarted from an outdated disk. The majority decides which
     * history survives, so this replica neither follows that leader nor votes for it (HAZARDS D20).
     */
    boolean agreesWith(Message.AppendEntries append, long commitIndex) {
        if (log.contradicts(append, commitIndex)) {
            contradicting.add(member(append.leaderId()));
        }
        return mayFollow(append.leaderId());
    }

    /**
     * Returns false if the node's log has conflicted with locally committed entries and its replica has not been
     * replaced since.
     */
    boolean mayFollow(int nodeId) {
        return contradicting.isEmpty() || !contradicting.contains(member(nodeId));
    }

    /**
     * Returns false if a snapshot must not be installed because a leader's log has diverged from the locally committed
     * entries, which may be the last copy. A snapshot that ends after the commit index but in an older term also proves
     * divergence, because terms never decrease.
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

    /**
     * Returns the id of a node that this replica refuses to follow because its log has diverged, or 0 if there is none.
     */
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

    /**
     * Resets the recovery target at the start of a new term, because the new leader's log may differ from the previous
     * leader's.
     */
    void termBegins() {
        catchUpIndex = -1;
    }

    void hears(Message.AppendEntries append) {
        if (forgetful && catchUpIndex < 0) {
            catchUpIndex = append.leaderLastIndex();
        }
    }

    /**
     * Returns true if this replica is recovering and again has every entry that it may have acknowledged. It may count
     * toward quorums once that is durable.
     */
    boolean hasCaughtUp(long provenIndex) {
        return forgetful && catchUpIndex >= 0 && provenIndex >= catchUpIndex;
    }

    void countAgain() {
        forgetful = false;
        log.isWhole();
    }

    /**
     * Returns false if the state machine may be missing data that was readable on this replica before it restarted
     * (HAZARDS C4).
     */
    boolean holdsAllAppliedBefore(long lastApplied) {
        return !forgetful
                && lastApplied >= log.appliedBefore()
                && log.configurations().at(lastApplied).names(self);
    }
}
