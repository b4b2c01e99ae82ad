package kvctl.raft;

import java.util.ArrayDeque;

/**
 * The leader's view of one follower's replication progress (paper, Figure 2: nextIndex, matchIndex). It exists only
 * while the replica is the leader.
 */
final class FollowerProgress {
    /** How the leader replicates its log to the follower. */
    enum ReplicationMode {
        /** The point where the follower's log matches is unknown, so the leader sends one message at a time. */
        PROBE,
        /** The follower's log matches, so the leader pipelines messages without waiting for replies. */
        REPLICATE,
        /**
         * The entries that the follower needs have been compacted, so the leader sends a snapshot, one chunk at a time.
         */
        SNAPSHOT
    }

    /** A follower keeps up if it receives its backlog within this many election timeouts. */
    private static final int MAX_CATCH_UP_TIMEOUTS = 3;

    /** A follower is unsteady for this many election timeouts after an interruption that follows another within them. */
    private static final int UNSTEADY_TIMEOUTS = 20;

    private record InflightAppend(long lastIndex, long bytes) {}

    final int nodeId;
    private final ArrayDeque<InflightAppend> inflight = new ArrayDeque<>();
    private long inflightBytes;
    ReplicationMode mode = ReplicationMode.PROBE;
    long nextIndex;
    long matchIndex;
    /**
     * The latest heartbeat round in which the follower confirmed a log match. A shorter log reported in a later round
     * means that the follower has lost entries, not that the reply is stale (HAZARDS S7).
     */
    long matchedRound;
    /**
     * The latest heartbeat round that the follower has acknowledged. A quorum of these confirms leadership (HAZARDS
     * C2).
     */
    long ackedRound;
    /**
     * How long the follower refuses to vote after hearing from the leader, or 0 until its first
     * {@link Message.AppendEntriesReply}.
     */
    long voteRefusalMs;
    /** True if a quorum had already acknowledged everything that the follower acknowledged last. */
    boolean wasLastAckRedundant;
    /** The time of the follower's last reply in this term. */
    long lastContactMs;
    /**
     * True while a probing AppendEntries or a snapshot chunk is in flight to the follower. The next one is sent once
     * the follower replies to it or to a later message.
     */
    boolean awaitingReply;
    /**
     * False while the follower reports that it must not count toward quorums, for example because it is recovering
     * (HAZARDS D4).
     */
    boolean reportedEligible = true;
    /**
     * The match index that a follower that lost acknowledged entries must reach before it counts toward quorums again
     * (HAZARDS S7).
     */
    long eligibleFromIndex;
    /**
     * The id of the snapshot transfer in progress, or 0 if there is none. {@link #transferOffset} is the first byte
     * that the follower still needs.
     */
    long transferId;

    long transferOffset;
    /**
     * The last log index included in the snapshot being sent, or {@link Long#MAX_VALUE} until the snapshot is opened.
     */
    long snapshotIndex;

    private long chunkSentMs;

    /** True until the follower has been sent all committed entries in its present mode. */
    private boolean isCatchingUp = true;

    private long confirmedBytes;

    /** The size of the probe or snapshot message in flight, which the next rise of the match index confirms. */
    private long awaitedBytes;

    /** The highest snapshot offset that the follower has confirmed since its match index last rose. */
    private long confirmedOffset;

    /** The heartbeat round in which the leader last sent this follower a probing AppendEntries or a snapshot chunk. */
    long requestRound;

    /** The end of the leader's log at {@link #backlogStartMs}. */
    private long backlogEndIndex;

    private long backlogStartMs;

    private long interruptedMs = Long.MIN_VALUE / 2;
    private long unsteadyUntilMs = Long.MIN_VALUE;

    FollowerProgress(int nodeId, long nextIndex, long nowMs) {
        this.nodeId = nodeId;
        this.nextIndex = nextIndex;
        this.lastContactMs = nowMs;
    }

    /**
     * Returns false if the follower is recovering or was found to have lost entries. It then counts toward no quorum
     * until it has caught up.
     */
    boolean countsInQuorum() {
        return reportedEligible && matchIndex >= eligibleFromIndex;
    }

    /** Returns true if the follower counts toward quorums and has replied within an election timeout. */
    boolean isResponsiveAndCountsInQuorum(long nowMs, RaftConfig config) {
        return countsInQuorum() && isResponsive(nowMs, config);
    }

    /** Returns the follower's match index for commit decisions, which is 0 while it does not count toward quorums. */
    long matchIndexForCommit() {
        return countsInQuorum() ? matchIndex : 0;
    }

    /**
     * Resets the match index after the follower reports that it lost acknowledged entries, and excludes it from quorums
     * until it reaches {@code leaderLastIndex} (HAZARDS S7).
     */
    void onAckedEntriesLost(long leaderLastIndex) {
        matchIndex = 0;
        eligibleFromIndex = leaderLastIndex;
    }

    boolean isInflightWindowFull(RaftConfig.Limits limits) {
        return inflight.size() >= limits.maxInflightMessages() || inflightBytes >= limits.maxInflightBytes();
    }

    /**
     * Records and returns whether the follower has been sent the committed entries that it had missed. No client waits
     * for those, so they are paced like a snapshot (HAZARDS A14).
     */
    boolean checkCaughtUp(long commitIndex) {
        isCatchingUp &= nextIndex <= commitIndex;
        return !isCatchingUp;
    }

    boolean isCatchingUp() {
        return isCatchingUp;
    }

    /**
     * Returns the size of the entries and snapshot chunks that the follower has confirmed. Data that is sent again,
     * also in a restarted snapshot transfer, counts only once (HAZARDS A18).
     */
    long confirmedBytes() {
        return confirmedBytes;
    }

    /**
     * Records that the follower was silent, or has lost entries after it had caught up. A restart causes both at about
     * the same time, so they then count as one interruption.
     */
    void onInterrupted(long nowMs, RaftConfig config) {
        long sinceMs = nowMs - interruptedMs;
        long unsteadyMs = UNSTEADY_TIMEOUTS * (long) config.electionTimeoutMaxMs();
        if (sinceMs >= config.electionTimeoutMinMs()) {
            interruptedMs = nowMs;
            unsteadyUntilMs = sinceMs < unsteadyMs ? nowMs + unsteadyMs : unsteadyUntilMs;
        }
    }

    /**
     * Returns false if the follower is interrupted repeatedly, as by a lossy or flapping link. It would then fall behind
     * again after any copy, so slowing the writers gains nothing (HAZARDS A18).
     */
    boolean isSteady() {
        return lastContactMs >= unsteadyUntilMs;
    }

    /** Records a piece of a copy. Pipelined entries are counted by {@link #onEntriesSent} instead. */
    void onPieceSent(long bytes) {
        awaitedBytes = mode == ReplicationMode.REPLICATE ? 0 : bytes;
    }

    long inflightBytes() {
        return inflightBytes;
    }

    void onEntriesSent(long lastIndex, long bytes) {
        nextIndex = lastIndex + 1;
        inflight.add(new InflightAppend(lastIndex, bytes));
        inflightBytes += bytes;
    }

    /**
     * Records that the follower's log matches the leader's up to {@code index}, and frees the in-flight window up to
     * there.
     */
    void updateMatchIndex(long index) {
        if (index > matchIndex) {
            confirmedBytes += awaitedBytes;
            awaitedBytes = 0;
            confirmedOffset = 0;
        }
        matchIndex = Math.max(matchIndex, index);
        nextIndex = Math.max(nextIndex, matchIndex + 1);
        while (!inflight.isEmpty() && inflight.peek().lastIndex() <= matchIndex) {
            long bytes = inflight.remove().bytes();
            inflightBytes -= bytes;
            confirmedBytes += bytes;
        }
    }

    void enterProbeMode(long index) {
        resetToMode(ReplicationMode.PROBE);
        nextIndex = Math.max(index, matchIndex + 1);
    }

    void enterReplicateMode() {
        resetToMode(ReplicationMode.REPLICATE);
        nextIndex = matchIndex + 1;
    }

    void enterSnapshotMode(long newTransferId) {
        resetToMode(ReplicationMode.SNAPSHOT);
        transferId = newTransferId;
    }

    /**
     * Returns true if the follower is responsive and has either requested the next snapshot chunk or lost the last one.
     * A chunk counts as lost only once a later heartbeat has been answered, because it may still be crossing a narrow link.
     */
    boolean isSnapshotChunkDue(long nowMs, RaftConfig config) {
        boolean isLost = ackedRound > requestRound && nowMs - chunkSentMs >= config.electionTimeoutMinMs();
        return isResponsive(nowMs, config) && (!awaitingReply || isLost);
    }

    /**
     * Returns true if the follower is fast enough for the leader to wait for it. It times how long the follower takes
     * to reach the current end of the log, and starts again whenever it has.
     */
    boolean isKeepingUp(long leaderLastIndex, long nowMs, RaftConfig config) {
        if (matchIndex >= backlogEndIndex) {
            backlogEndIndex = leaderLastIndex;
            backlogStartMs = nowMs;
        }
        return mode != ReplicationMode.SNAPSHOT
                && isResponsive(nowMs, config)
                && nowMs - backlogStartMs < MAX_CATCH_UP_TIMEOUTS * (long) config.electionTimeoutMaxMs();
    }

    /** Returns true if the follower has replied within an election timeout. */
    boolean isResponsive(long nowMs, RaftConfig config) {
        return nowMs - lastContactMs < config.electionTimeoutMaxMs();
    }

    void onSnapshotChunkSent(long nowMs, long round) {
        markAwaitingReply(round);
        chunkSentMs = nowMs;
    }

    void onSnapshotChunkAcked(long nextOffset) {
        confirmedBytes += Math.max(0, nextOffset - confirmedOffset);
        confirmedOffset = Math.max(confirmedOffset, nextOffset);
        transferOffset = nextOffset;
        awaitingReply = false;
        awaitedBytes = 0;
    }

    void markAwaitingReply(long round) {
        awaitingReply = true;
        requestRound = round;
    }

    private void resetToMode(ReplicationMode newMode) {
        mode = newMode;
        isCatchingUp = true;
        awaitedBytes = 0;
        awaitingReply = false;
        inflight.clear();
        inflightBytes = 0;
        transferId = 0;
        transferOffset = 0;
        snapshotIndex = Long.MAX_VALUE;
    }
}
