package kvctl.node.control;

import kvctl.node.controller.DesiredMembership;
import kvctl.node.kv.command.ShardChunk;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * A message between nodes that is not part of Raft. It may be lost, delayed or duplicated, so a sender that needs a
 * response retries. The names of these records and of their components appear in simulator traces.
 */
public sealed interface ControlMessage {
    /**
     * Requests a node's shard map if it is newer than {@code revision}. Usually sent to a node of the controller group.
     */
    record ShardMapRequest(long revision) implements ControlMessage {}

    /**
     * Delivers a shard map, either as a broadcast after a change or in response to a {@link ShardMapRequest} request.
     *
     * @param roster the desired membership of the map's groups
     */
    record ShardMapUpdate(ShardMap map, DesiredMembership roster) implements ControlMessage {}

    /**
     * Requests the next chunk of a migrating shard. The leader of the target group {@code toGroupId} sends it to a node
     * of the source group {@code fromGroupId}.
     *
     * @param askerId the node that leads the target group; a recipient that cannot serve the request forwards it to its
     *     own leader
     */
    record ShardChunkRequest(int shardId, long number, int fromGroupId, int toGroupId, int askerId, byte[] cursor)
            implements ControlMessage {}

    /**
     * Delivers a chunk of a migrating shard in response to a {@link ShardChunkRequest}.
     *
     * @param leaderId the leader of the source group, to which the next request should go, or 0 if it is unknown
     * @param frozen true if no group serves the shard until the migration completes
     * @param chunk the data, or null if this node has none to send yet
     */
    record ShardChunkResponse(
            int shardId,
            long number,
            int toGroupId,
            int leaderId,
            boolean frozen,
            @Nullable ShardChunk chunk) implements ControlMessage {}

    /**
     * Reports to the controller that a shard migration is complete: the target group has committed the entry that makes
     * it serve the shard.
     *
     * @param tellerId the node that leads the target group; a recipient that does not lead the controller forwards the
     *     message to the leader
     */
    record ShardMigrationReport(int shardId, long number, int tellerId) implements ControlMessage {}

    /**
     * Reports to the controller that a group has completed the membership change that the controller's log entry
     * {@code since} requested.
     *
     * @param tellerId the node that leads the group; a recipient that does not lead the controller forwards the message
     *     to the leader
     */
    record MembershipChangeReport(int groupId, long since, int tellerId) implements ControlMessage {}

    /**
     * Reports to the controller that a node has lost its disk and needs to be readmitted. The sender has rejected that
     * node's handshake because the node came back with a different, empty disk.
     *
     * @param tellerId the node that rejected the handshake; a recipient that does not lead the controller forwards the
     *     message to the leader
     */
    record DiskLossReport(int nodeId, long incarnation, int tellerId) implements ControlMessage {}

    /** Reports the sender's free disk space level. It is repeated periodically while space is low. */
    record FreeSpaceReport(DiskSpaceTracker.Level level) implements ControlMessage {}

    /** A probe that shows the fault injector that the link works in this direction. It has no other effect. */
    record LinkProbe(long number) implements ControlMessage {}
}
