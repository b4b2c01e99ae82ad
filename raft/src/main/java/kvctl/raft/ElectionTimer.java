package kvctl.raft;

/** When a replica that hears no leader stands for election. */
final class ElectionTimer {
    private final RaftConfig config;
    private final ElectionJitter lot;
    private long deadlineMs;
    private int timeoutMs;

    ElectionTimer(RaftConfig config, ElectionJitter lot) {
        this.config = config;
        this.lot = lot;
    }

    /** @param neverLed the group is new: nobody is there to be waited for */
    void restart(boolean neverLed, long nowMs) {
        int leastMs = neverLed ? config.heartbeatMs() : config.electionTimeoutMinMs();
        int mostMs = neverLed ? config.electionTimeoutMinMs() : config.electionTimeoutMaxMs();
        timeoutMs = lot.draw(leastMs, mostMs);
        deadlineMs = nowMs + timeoutMs;
    }

    /** The next wait has nothing to do with the last one. */
    void drawAnew() {
        lot.anew();
    }

    long deadlineMs() {
        return deadlineMs;
    }

    /** From when it was last restarted to the deadline. */
    int timeoutMs() {
        return timeoutMs;
    }
}
