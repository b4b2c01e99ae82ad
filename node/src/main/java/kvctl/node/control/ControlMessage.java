package kvctl.node.control;

import kvctl.node.controller.DesiredMembership;
import kvctl.node.kv.command.ShardChunk;
import kvctl.protocol.ShardMap;

/** What nodes tell each other beside Raft. Each may be lost, late or twice: whoever needs the answer asks again. */
public sealed interface ControlMessage {
    /** Asks a node of the controller for its map if that is newer than {@code revision}. */
    record MapWanted(long revision) implements ControlMessage {}

    /** @param roster which replicas the map's groups are to have */
    record MapNews(ShardMap map, DesiredMembership roster) implements ControlMessage {}

    /**
     * The leader of {@code toGroupId} asks a node of {@code fromGroupId} for the next piece of a shard.
     *
     * @param askerId node that leads the receiving group; who has nothing hands the pull on to its own leader
     */
    record Pull(int shardId, long number, int fromGroupId, int toGroupId, int askerId, byte[] cursor)
            implements ControlMessage {}

    /**
     * Answer to a pull.
     *
     * @param leaderId of the source group as far as known, to be asked next; 0 if unknown
     * @param frozen the shard is served by nobody until it has arrived
     * @param chunk null: there is nothing to be had here yet
     */
    record Piece(int shardId, long number, int toGroupId, int leaderId, boolean frozen, ShardChunk chunk)
            implements ControlMessage {}

    /**
     * The leader of the receiving group tells the controller: the shard is served here, by a committed entry.
     *
     * @param tellerId node that leads the receiving group; who does not lead the controller hands it on to the leader
     */
    record Arrived(int shardId, long number, int tellerId) implements ControlMessage {}

    /**
     * The leader of a group tells the controller: its members are as entry {@code since} wanted them.
     *
     * @param tellerId node that leads the group; who does not lead the controller hands it on to the leader
     */
    record Placed(int groupId, long since, int tellerId) implements ControlMessage {}

    /**
     * A node was refused since its disk is not the one that it had, and holds nothing; it wants to begin anew. Told to the
     * controller by who refused it.
     *
     * @param tellerId node that refused it; who does not lead the controller hands it on to the leader
     */
    record Lost(int nodeId, long incarnation, int tellerId) implements ControlMessage {}

    /** How much the sender's disk can take; again and again while that is little. */
    record RoomLeft(DiskWatermarks.Level level) implements ControlMessage {}

    /** Shows whoever injects faults that the link works in this direction; nobody acts on it. */
    record Probe(long number) implements ControlMessage {}
}
