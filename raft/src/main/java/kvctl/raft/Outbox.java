package kvctl.raft;

/**
 * Sends Raft messages to other nodes. Implementations never block; they drop messages that cannot be sent, because Raft
 * retransmits.
 */
public interface Outbox {
    void send(int groupId, int to, Message message);
}
