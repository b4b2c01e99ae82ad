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
    private boolean recovering;
    /** The members that have acted as leader with a log that conflicts with locally committed entries. */
    private final Set<Members.Member> divergentLeaders = new HashSet<>();

    /**
     * The index that a recovering replica must reach: the last index of the current term's leader at first contact, or
     * -1 before that contact.
     */
    private long catchUpIndex = -1;

    VoterEligibility(RaftLog log, Members.Member self, boolean recovering) {
        this.log = log;
        this.self = self;
        this.recovering = recovering;
    }

    /**
     * Returns true if this replica is not recovering and the committed configuration, or a later one in the log,
     * contains its replica id. It then has every entry committed before it joined, including everything that an earlier
     * replica on its node may have acknowledged.
     */
    boolean countsInQuorum(long commitIndex) {
        return !recovering
                && (log.members().contains(self)
                        || log.membershipHistory()
                                .anyConfigurationMatchesSince(commitIndex, members -> members.contains(self)));
    }

    /**
     * Returns true if this replica may start an election. A voter that is being removed still may until its removal is
     * committed, because it could be the only one that has all entries (HAZARDS M5).
     */
    boolean canCampaign(long commitIndex) {
        return !recovering
                && log.membershipHistory().anyConfigurationMatchesSince(commitIndex, members -> members.isVoter(self));
    }

    /**
     * Checks an AppendEntries message against the locally committed entries, and returns false if the leader's log has
     * diverged. In that case one of the two replicas was restarted from an outdated disk. The majority decides which
     * history survives, so this replica neither follows that leader nor votes for it (HAZARDS D20).
     */
    boolean checkLeaderLogMatchesCommittedEntries(Message.AppendEntries append, long commitIndex) {
        if (log.divergesFrom(append, commitIndex)) {
            divergentLeaders.add(memberForNodeId(append.leaderId()));
        }
        return canFollowLeader(append.leaderId());
    }

    /**
     * Returns true if this replica may accept the given node as leader. It may not if that node's log has conflicted
     * with locally committed entries and the node's replica has not been replaced since.
     */
    boolean canFollowLeader(int nodeId) {
        return divergentLeaders.isEmpty() || !divergentLeaders.contains(memberForNodeId(nodeId));
    }

    /**
     * Returns false if a snapshot must not be installed because a leader's log has diverged from the locally committed
     * entries, which may be the last copy. A snapshot that ends after the commit index but in an older term also proves
     * divergence, because terms never decrease.
     */
    boolean canInstallSnapshot(Message.InstallSnapshot chunk, long commitIndex) {
        if (chunk.lastIncludedIndex() > commitIndex && chunk.lastIncludedTerm() < log.termAt(commitIndex)) {
            divergentLeaders.add(memberForNodeId(chunk.leaderId()));
        }
        return divergentLeaderId() == HardState.NO_NODE;
    }

    boolean canVoteFor(int nodeId, long commitIndex) {
        return countsInQuorum(commitIndex) && canFollowLeader(nodeId);
    }

    /**
     * Returns the id of a node that this replica refuses to follow because its log has diverged, or 0 if there is none.
     */
    int divergentLeaderId() {
        for (Members.Member member : divergentLeaders) {
            if (!canFollowLeader(member.nodeId())) {
                return member.nodeId();
            }
        }
        return HardState.NO_NODE;
    }

    private Members.Member memberForNodeId(int nodeId) {
        Members.Member member = log.members().memberOnNode(nodeId);
        return member == null ? new Members.Member(nodeId, 0) : member;
    }

    boolean isRecovering() {
        return recovering;
    }

    /**
     * Resets the log index that a recovering replica must reach, because in a new term the leader's log may differ from
     * the previous leader's.
     */
    void onNewTerm() {
        catchUpIndex = -1;
    }

    void recordCatchUpTarget(Message.AppendEntries append) {
        if (recovering && catchUpIndex < 0) {
            catchUpIndex = append.leaderLastIndex();
        }
    }

    /**
     * Returns true if this replica is recovering and again has every entry that it may have acknowledged. It may count
     * toward quorums once that is durable.
     */
    boolean canFinishRecovery(long verifiedIndex) {
        return recovering && catchUpIndex >= 0 && verifiedIndex >= catchUpIndex;
    }

    void finishRecovery() {
        recovering = false;
        log.onRecoveryFinished();
    }

    /**
     * Returns false if the state machine may be missing data that was readable on this replica before it restarted
     * (HAZARDS C4).
     */
    boolean isStateMachineRestored(long lastApplied) {
        return !recovering
                && lastApplied >= log.maxAppliedIndexBeforeRestart()
                && log.membershipHistory().configurationAt(lastApplied).contains(self);
    }
}
