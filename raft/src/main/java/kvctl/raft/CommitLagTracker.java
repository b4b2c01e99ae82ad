package kvctl.raft;

/**
 * Tracks whether a follower has fallen behind its leader's commit index. The lag is measured in time, because a busy
 * follower may receive thousands of entries in a moment, while a few large ones take minutes on a slow link. The result
 * is only reported, and does not affect the protocol.
 */
final class CommitLagTracker {
    private static final int MAX_LAG_TIMEOUTS = 3;

    /** A commit index that the leader had announced at {@link #targetMs}, and that the follower should reach soon. */
    private long targetIndex;

    private long targetMs;

    /** Stays true until the follower has all committed entries, so that a lag near the limit gives a steady result. */
    private boolean isBehind = true;

    /** Records the commit indexes of the follower and of its leader after an AppendEntries message. */
    void update(long commitIndex, long leaderCommit, long nowMs, RaftConfig config) {
        boolean isOverdue = nowMs - targetMs >= MAX_LAG_TIMEOUTS * (long) config.electionTimeoutMaxMs();
        isBehind = commitIndex < leaderCommit && (isBehind || isOverdue);
        if (commitIndex >= targetIndex || commitIndex >= leaderCommit) {
            targetIndex = leaderCommit;
            targetMs = nowMs;
        }
    }

    /** Returns true if the follower has not caught up since it started, lost contact or lagged for too long. */
    boolean isBehind() {
        return isBehind;
    }
}
