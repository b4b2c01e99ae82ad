package kvctl.raft;

/** Tracks the election timeout: the deadline at which a replica that has not heard from a leader starts an election. */
final class ElectionTimer {
    private final RaftConfig config;
    private final ElectionTimeoutSource jitter;
    private long deadlineMs;
    private int timeoutMs;

    ElectionTimer(RaftConfig config, ElectionTimeoutSource jitter) {
        this.config = config;
        this.jitter = jitter;
    }

    /**
     * Restarts the timer with a randomized election timeout.
     *
     * @param isNewGroup true if the group has never had a leader; the timeout is then shorter, because there is no
     *     leader to wait for
     */
    void restart(boolean isNewGroup, long nowMs) {
        int minMs = isNewGroup ? config.heartbeatMs() : config.electionTimeoutMinMs();
        int maxMs = isNewGroup ? config.electionTimeoutMinMs() : config.electionTimeoutMaxMs();
        timeoutMs = jitter.nextTimeoutMs(minMs, maxMs);
        deadlineMs = nowMs + timeoutMs;
    }

    /** Makes the next election timeout independent of the previous one. */
    void rerandomize() {
        jitter.rerandomize();
    }

    long deadlineMs() {
        return deadlineMs;
    }

    /** Returns the current election timeout, which is the time from the last restart to the deadline. */
    int timeoutMs() {
        return timeoutMs;
    }
}
