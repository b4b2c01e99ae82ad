package kvctl.raft;

import java.util.List;

/**
 * A point-in-time copy of a replica's Raft state, for status reports and logging.
 *
 * @param leaderId the node id of the current term's leader, or 0 if unknown
 * @param groupCommitIndex the group's highest commit index known to this replica; it exceeds {@code commitIndex} while
 *     the local log is missing committed entries
 * @param behind true if the replica is missing committed entries, and not just for a moment under load
 * @param recovering true if the replica replicates entries but neither votes nor counts toward quorums (HAZARDS D4)
 * @param divergentLeaderId a past or present leader whose log conflicts with locally committed entries; 0 if there is
 *     none or the replica is following a leader (HAZARDS D20)
 * @param members the membership configuration in effect on this replica (HAZARDS M3)
 * @param membersIndex the log index of that configuration, which is final once this index is committed
 * @param electionDeadlineMs the time, on the {@code nowMs} clock, at which the replica starts an election unless it
 *     hears from a leader; meaningless on a leader
 * @param electionTimeoutMs the full length of the current election timeout
 * @param peers the leader's view of its followers; empty unless this replica is the leader
 */
public record RaftStatus(
        int groupId,
        int nodeId,
        Role role,
        long currentTerm,
        int votedFor,
        int leaderId,
        long commitIndex,
        long groupCommitIndex,
        long lastApplied,
        long firstLogIndex,
        long lastLogIndex,
        long logBytes,
        boolean behind,
        boolean recovering,
        int divergentLeaderId,
        Members members,
        long membersIndex,
        long electionDeadlineMs,
        int electionTimeoutMs,
        List<FollowerStatus> peers) {
    /** The Raft server states of paper §5.1, plus the pre-candidate of thesis §9.6. */
    public enum Role {
        /** A follower responds to requests from leaders and candidates. */
        FOLLOWER,
        /** A pre-candidate uses PreVote to check whether it could win an election, without changing any node's term. */
        PRE_CANDIDATE,
        /** A candidate requests votes to become the leader of its term. */
        CANDIDATE,
        /** A leader accepts proposals and replicates them. */
        LEADER
    }

    /** A run of consecutive log entries that have the same term. */
    public record TermRun(long firstIndex, long term) {}

    /**
     * The leader's view of one follower's replication progress.
     *
     * @param lastContactMs the time of the follower's last reply, on the {@code nowMs} clock
     * @param snapshotOffset the number of bytes that the follower has received of a snapshot in progress
     */
    public record FollowerStatus(
            int nodeId, long matchIndex, long nextIndex, String mode, long lastContactMs, long snapshotOffset) {}
}
