package kvctl.raft;

/** Receives the decisions of a node's replicas that neither their messages nor their states explain. It must not affect them. */
public interface RaftObserver {
    RaftObserver NONE = new RaftObserver() {};

    /** The reasons why a replica refuses a vote or a pre-vote. */
    enum VoteRefusal {
        OLDER_TERM,
        LIVE_LEADER,
        OLDER_LOG,
        ALREADY_VOTED,
        NOT_ELIGIBLE,
        /** The candidate was the last one that the replica supported, so the others get their turn first (HAZARDS R20). */
        REPEATED_CANDIDATE
    }

    default void onVoteRefused(int groupId, int candidateId, Message request, long term, VoteRefusal reason) {}

    /** Called when a leader starts a transfer, which it may abort later. The reason is a phrase for people. */
    default void onTransferStarted(int groupId, String reason) {}

    default void onElectionForced(int groupId) {}

    default void onLeaderIgnored(int groupId, int leaderId) {}

    /** Called for a compaction on request, and not for those that the size of the log causes. */
    default void onLogCompacted(int groupId, long lastIndex) {}

    default void onSnapshotStarted(int groupId, Message.InstallSnapshot chunk) {}

    default void onSnapshotInstalled(int groupId, Message.InstallSnapshot chunk) {}
}
