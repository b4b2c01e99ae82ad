package kvctl.raft;

import java.util.List;

/**
 * The settings of one Raft replica. Times are in milliseconds on the clock that is passed as {@code nowMs}.
 *
 * @param nodeId the id of this replica's node, starting at 1
 * @param voters the group's initial voters; ignored by a replica that joined later or has applied an entry, which takes
 *     the membership from its log and state
 * @param heartbeatMs the interval between the leader's heartbeats
 * @param electionTimeoutMinMs the lower bound of the randomized election timeout; a follower that has heard from its
 *     leader within this time refuses to vote (HAZARDS R10)
 * @param electionTimeoutMaxMs the exclusive upper bound of the randomized election timeout; a leader that has not heard
 *     from a majority for this long steps down
 * @param limits the limits on queues, batches and the log
 */
public record RaftConfig(
        int nodeId,
        List<Integer> voters,
        int heartbeatMs,
        int electionTimeoutMinMs,
        int electionTimeoutMaxMs,
        Limits limits) {

    public RaftConfig {
        voters = voters.stream().sorted().toList();
        Invariant.check(
                voters.stream().distinct().count() == voters.size() && voters.get(0) > 0, "voters are distinct");
        Invariant.check(heartbeatMs > 0 && heartbeatMs < electionTimeoutMinMs, "heartbeat below election timeout");
        Invariant.check(electionTimeoutMinMs < electionTimeoutMaxMs, "election timeout is a range");
    }

    public RaftConfig(int nodeId, List<Integer> voters) {
        this(nodeId, voters, 100, 500, 1000, Limits.DEFAULT);
    }

    /**
     * The limits on a replica's queues, batches and log (HAZARDS A1). Entry sizes are measured with
     * {@link Entry#sizeBytes()}.
     *
     * @param maxMessageBytes the maximum size of the entries in one AppendEntries; a larger entry is sent on its own
     * @param maxInflightMessages the maximum number of unacknowledged AppendEntries messages per follower
     * @param maxInflightBytes the maximum total size of the entries in those messages
     * @param maxUncommittedBytes the size of uncommitted entries above which the leader rejects proposals
     * @param maxPendingReads the number of pending reads at which further reads are rejected
     * @param maxApplyBytes the maximum size of the entries applied in one event-loop iteration; the rest wait for the
     *     next one
     * @param snapshotEntries the number of applied entries above which the log is compacted
     * @param snapshotBytes the log size above which the log is compacted (HAZARDS S12)
     * @param retainedEntries the number of applied entries that compaction retains for slightly lagging followers
     * @param chunkBytes the usual size of the snapshot chunk in one message
     * @param maxChunkBytes the size up to which snapshot chunks grow if the round trip is long; see {@link Outbox#pieceBytes}
     */
    public record Limits(
            int maxMessageBytes,
            int maxInflightMessages,
            long maxInflightBytes,
            long maxUncommittedBytes,
            int maxPendingReads,
            long maxApplyBytes,
            int snapshotEntries,
            long snapshotBytes,
            int retainedEntries,
            int chunkBytes,
            int maxChunkBytes) {
        public static final Limits DEFAULT = new Limits(
                1 << 20, 64, 8 << 20, 32 << 20, 65_536, 8 << 20, 10_000, 16 << 20, 2_000, 256 << 10, 1 << 20);

        public Limits {
            Invariant.check(retainedEntries < snapshotEntries, "retained entries are below the snapshot threshold");
            Invariant.check(maxInflightMessages > 0 && chunkBytes > 0, "in-flight limit and chunk size are positive");
        }

        /** Returns a copy of these limits with different log compaction thresholds. */
        public Limits withSnapshotThresholds(int entries, long bytes, int retained) {
            return new Limits(
                    maxMessageBytes,
                    maxInflightMessages,
                    maxInflightBytes,
                    maxUncommittedBytes,
                    maxPendingReads,
                    maxApplyBytes,
                    entries,
                    bytes,
                    retained,
                    chunkBytes,
                    maxChunkBytes);
        }
    }
}
