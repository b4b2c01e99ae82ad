package kvctl.raft;

/**
 * Sends Raft messages to other nodes. Implementations never block; they drop messages that cannot be sent, because Raft
 * retransmits.
 */
public interface Outbox {
    void send(int groupId, int to, Message message);

    /**
     * Returns how many more bytes of entries and snapshot chunks may be sent to a node now. The last message may exceed
     * that amount. A leader holds back further data, instead of sending it twice after a drop.
     */
    default long capacityBytes(int to) {
        return Long.MAX_VALUE;
    }

    /** Returns false if a node is known to be full or slow, so that a leader must not hold writes back for it. */
    default boolean isWorthWaitingFor(int nodeId) {
        return true;
    }
}
