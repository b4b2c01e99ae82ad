package kvctl.raft;

import kvctl.raft.RaftConfig.Limits;

/** Derives Raft limits that only tests need. */
public final class TestLimits {
    private TestLimits() {}

    /** Returns a copy of the limits with snapshot chunks of a fixed size. */
    public static Limits withChunkBytes(Limits limits, int bytes) {
        return new Limits(
                limits.maxMessageBytes(),
                limits.maxInflightMessages(),
                limits.maxInflightBytes(),
                limits.maxUncommittedBytes(),
                limits.maxPendingReads(),
                limits.maxApplyBytes(),
                limits.snapshotEntries(),
                limits.snapshotBytes(),
                limits.retainedEntries(),
                bytes,
                bytes);
    }
}
