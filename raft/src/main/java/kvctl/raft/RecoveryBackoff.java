package kvctl.raft;

/**
 * Limits how often a leader steps down for a recovering replica. Such a replica starts a new term whenever it restarts
 * (HAZARDS D4), so one that keeps crashing would otherwise depose every leader (R22). The wait quadruples each time until
 * the replica has recovered.
 */
final class RecoveryBackoff {
    private static final int MAX_DOUBLINGS = 6;

    private final long firstWaitMs;
    private int recoveringId = HardState.NO_NODE;
    private int doublings;
    private long nextStepDownMs;

    RecoveryBackoff(long firstWaitMs) {
        this.firstWaitMs = firstWaitMs;
    }

    /** Returns whether a leader in {@code term} should drop a follower's reply instead of adopting its higher term. */
    boolean shouldDrop(int from, Message.AppendEntriesReply reply, long term, long nowMs) {
        if (reply.countsInQuorum() || reply.term() <= term) {
            recoveringId = from == recoveringId && reply.countsInQuorum() ? HardState.NO_NODE : recoveringId;
            return false;
        }
        boolean isRepeated = from == recoveringId && nowMs < nextStepDownMs + (firstWaitMs << MAX_DOUBLINGS);
        if (isRepeated && nowMs < nextStepDownMs) {
            return true;
        }
        recoveringId = from;
        doublings = isRepeated ? Math.min(MAX_DOUBLINGS, doublings + 2) : 0;
        nextStepDownMs = nowMs + (firstWaitMs << doublings);
        return false;
    }
}
