package kvctl.raft;

import java.util.List;

/**
 * A Raft RPC request or reply between replicas of one group, with the names and fields used in the paper. The sender,
 * receiver and group id are transmitted separately. Every message tolerates loss, duplication, delay and reordering
 * (HAZARDS A5).
 */
public sealed interface Message {
    /**
     * Returns the sender's current term. For a {@link PreVote} or a granted {@link PreVoteReply}, returns the term of
     * the proposed election instead.
     */
    long term();

    /** Returns the size of the log entries or the snapshot chunk in this message. */
    default long payloadBytes() {
        long bytes = this instanceof InstallSnapshot chunk ? chunk.data().length : 0;
        if (this instanceof AppendEntries append) {
            for (Entry entry : append.entries()) {
                bytes += entry.sizeBytes();
            }
        }
        return bytes;
    }

    /**
     * Asks whether the receiver would vote for the sender in {@code term}, without changing any node's term or vote
     * (thesis §9.6).
     */
    record PreVote(long term, int candidateId, long lastLogIndex, long lastLogTerm) implements Message {}

    /**
     * The reply to a {@link PreVote}. If the pre-vote is granted, {@code term} echoes the request's term; otherwise it
     * is the voter's current term (HAZARDS R11).
     */
    record PreVoteReply(long term, boolean voteGranted) implements Message {}

    /**
     * A candidate's request for a vote.
     *
     * @param transfer true if the leader triggered this election with TimeoutNow, in which case voters grant votes even
     *     though the leader is alive
     */
    record RequestVote(long term, int candidateId, long lastLogIndex, long lastLogTerm, boolean transfer)
            implements Message {}

    record RequestVoteReply(long term, boolean voteGranted) implements Message {}

    /**
     * The leader's RPC for log replication, which also serves as the heartbeat.
     *
     * @param leaderLastIndex the last index of the leader's log, which tells a recovering replica how far it must catch
     *     up before it counts toward quorums again (HAZARDS D4)
     * @param round the leader's heartbeat round number; replies echo it, which confirms leadership for reads that
     *     arrived before the round started (HAZARDS C2)
     */
    record AppendEntries(
            long term,
            int leaderId,
            long prevLogIndex,
            long prevLogTerm,
            List<Entry> entries,
            long leaderCommit,
            long leaderLastIndex,
            long round)
            implements Message {}

    /**
     * A follower's reply to AppendEntries or to the final chunk of a snapshot.
     *
     * @param success true if the follower's log matches the leader's up to {@code matchIndex} and those entries are
     *     durable
     * @param matchIndex on success, the last index known to match; otherwise the last index of the follower's log
     * @param conflictTerm on failure, the term of the follower's entry at {@code conflictIndex}
     * @param conflictIndex on failure, the highest index at which the logs may still match: the follower's last entry
     *     at or before {@code prevLogIndex} whose term is at most {@code prevLogTerm} (end of paper §5.3; HAZARDS R9)
     * @param round the heartbeat round of the AppendEntries or InstallSnapshot being answered
     * @param countsInQuorum false while the replica is recovering: it replicates entries but does not count toward any
     *     quorum (HAZARDS D4)
     * @param voteRefusalMs how long the follower refuses to vote after receiving the request; the leader lease depends
     *     on this (HAZARDS C6)
     */
    record AppendEntriesReply(
            long term,
            boolean success,
            long matchIndex,
            long conflictTerm,
            long conflictIndex,
            long round,
            boolean countsInQuorum,
            long voteRefusalMs)
            implements Message {}

    /**
     * The leader's RPC that carries one chunk of a snapshot (paper §7).
     *
     * @param transferId the id that the leader assigned to this transfer; chunks of different transfers are never mixed
     *     (HAZARDS S10)
     * @param offset the byte offset of this chunk in the snapshot
     * @param done true for the last chunk, in which {@code digest} is the CRC32C of the entire snapshot
     */
    record InstallSnapshot(
            long term,
            int leaderId,
            long lastIncludedIndex,
            long lastIncludedTerm,
            long transferId,
            long offset,
            byte[] data,
            boolean done,
            int digest,
            long round)
            implements Message {}

    /**
     * Acknowledges a snapshot chunk. Once the whole snapshot is installed, the follower sends an
     * {@link AppendEntriesReply} instead.
     *
     * @param nextOffset the offset of the first byte that the follower still needs; 0 requests a restart of the
     *     transfer
     */
    record InstallSnapshotReply(long term, long transferId, long nextOffset, long round, boolean countsInQuorum)
            implements Message {}

    /**
     * Tells the target of a leadership transfer to start an election immediately (thesis §3.10). The message is valid
     * only if the receiver's log ends at {@code lastLogIndex} (HAZARDS R14).
     */
    record TimeoutNow(long term, int leaderId, long lastLogIndex) implements Message {}

    /**
     * A follower's request to the leader for a read index (thesis §6.4).
     *
     * @param token identifies the request; never reused, even after a restart (HAZARDS C2)
     */
    record ReadIndex(long term, long token) implements Message {}

    /**
     * The leader's reply to {@link ReadIndex}. A state machine that has applied {@code readIndex} contains every write
     * that was acknowledged before the request was first sent.
     */
    record ReadIndexReply(long term, long token, long readIndex) implements Message {}
}
