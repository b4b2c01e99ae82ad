package kvctl.raft;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The output of one replica for one event-loop iteration, like {@code Ready} in etcd/raft. The caller sends
 * {@code beforeSave}, persists {@code save}, and then sends {@code afterSave}.
 *
 * @param beforeSave messages that do not depend on unsaved state, such as those of a leader whose term is already on
 *     disk (thesis §10.2.1)
 * @param save the state that must be durable before any message in {@code afterSave} is sent, or null
 * @param afterSave votes, acknowledgements and all messages of a term that has not been saved yet
 * @param chunks the snapshot chunks to read and send
 */
record Ready(
        List<OutgoingMessage> beforeSave,
        RaftStore.@Nullable RaftStateUpdate save,
        List<OutgoingMessage> afterSave,
        List<SnapshotChunkRequest> chunks) {
    record OutgoingMessage(int to, Message message) {}

    /**
     * A request to send follower {@code to} the snapshot chunk that starts at {@code offset} in transfer
     * {@code transferId}.
     */
    record SnapshotChunkRequest(int to, long transferId, long offset, long round) {}
}
