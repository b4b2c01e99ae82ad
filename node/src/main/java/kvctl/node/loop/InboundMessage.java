package kvctl.node.loop;

import kvctl.node.control.ControlMessage;
import kvctl.raft.Message;

/**
 * A message of another node's replica, or a note of that node, as it waits for the loop.
 *
 * @param from node id that the sender proved in its hello
 * @param groupId of the message
 * @param message null if it is a note
 * @param note null if it is a message
 * @param bytes its size on the wire; what the inbox counts against its bound
 */
public record InboundMessage(int from, int groupId, Message message, ControlMessage note, int bytes) {
    /** In the lane of the log: large, or not to overtake what is. */
    boolean isBulk() {
        return note == null
                ? isOrdered(message)
                : note instanceof ControlMessage.Piece || note instanceof ControlMessage.MapNews;
    }

    /** Such messages of a group must arrive in the order they were sent in. */
    public static boolean isOrdered(Message message) {
        return message instanceof Message.AppendEntries || message instanceof Message.InstallSnapshot;
    }

    /** A peer that is well says something to it, whatever it is. */
    public static boolean isAnswered(Message message) {
        return message instanceof Message.AppendEntries
                || message instanceof Message.PreVote
                || message instanceof Message.RequestVote;
    }

    public static boolean isHeartbeat(Message message) {
        return message instanceof Message.AppendEntries append
                && append.entries().isEmpty();
    }
}
