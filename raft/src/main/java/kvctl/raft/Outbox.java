package kvctl.raft;

/**
 * Sends Raft messages to other nodes. Implementations never block; they drop messages that cannot be sent, because Raft
 * retransmits.
 */
public interface Outbox {
    void send(int groupId, int to, Message message);

    /**
     * Sends a message for which no quorum is expected to wait. It may be held back for a few milliseconds, so that it
     * shares a write with later messages, which must not overtake it.
     */
    default void sendDeferrable(int groupId, int to, Message message) {
        send(groupId, to, message);
    }

    /**
     * Returns how many more bytes of entries and snapshot chunks may be sent to a node now. The last message may exceed
     * that amount. A leader holds back further data, instead of sending it twice after a drop.
     */
    default long capacityBytes(int to) {
        return Long.MAX_VALUE;
    }

    /**
     * Returns the size of the next piece of a copy, which is a snapshot or the committed entries that a follower has
     * missed. The size is below {@code usualBytes} on a narrow link, and up to {@code maxBytes} on a long one.
     */
    default int pieceBytes(int to, int usualBytes, int maxBytes) {
        return usualBytes;
    }

    /** Returns whether it is this group's turn to send a piece. Otherwise the caller asks again in the next iteration. */
    default boolean tryStartPiece(int groupId, int to) {
        return true;
    }

    /** Acts like {@link #tryStartPiece} for a snapshot, which may also have to yield to the node's clients. */
    default boolean tryStartSnapshotChunk(int groupId, int to) {
        return tryStartPiece(groupId, to);
    }

    /**
     * Accounts for a piece that is about to be sent.
     *
     * @param isMissedByVoter true for entries that a voter has missed; false for a snapshot, or the entries of a learner
     */
    default void chargePiece(int to, long bytes, boolean isMissedByVoter) {}

    /**
     * Reports the state of a copy whenever a piece is sent, so that the writes can be slowed if they outpace it.
     *
     * @param confirmedBytes the size of all entries and snapshot chunks that the follower has confirmed in this term
     * @param appendedBytes the size of all entries that the leader has appended in its term
     * @param isSteady false if the follower has been silent or has lost entries repeatedly, and would fall behind again
     */
    default void onCopyProgress(int groupId, int to, long confirmedBytes, long appendedBytes, boolean isSteady) {}

    /**
     * Returns the size of the next message with new entries for a follower that has caught up, or 0 if the link is full.
     * In that case, the caller asks again in the next iteration.
     */
    default int reserveEntryBytes(int groupId, int to, long bytesInFlight, int maxBytes) {
        return maxBytes;
    }

    /** Returns false if a node is known to be too full to store entries. */
    default boolean canStoreEntries(int nodeId) {
        return true;
    }

    /** Returns false if a node is known to be full or slow, so that a leader must not hold writes back for it. */
    default boolean isWorthWaitingFor(int nodeId) {
        return true;
    }
}
