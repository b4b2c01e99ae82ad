package kvctl.node.control;

import kvctl.node.controller.DesiredMembership;
import kvctl.node.kv.command.ShardChunk;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.ShardMapCodec;

/**
 * Encodes and decodes control messages. The wire format is a type byte followed by the record's fields in declaration
 * order.
 */
public final class ControlMessageCodec {
    private static final int MAP_WANTED = 1;
    private static final int MAP_NEWS = 2;
    private static final int PULL = 3;
    private static final int PIECE = 4;
    private static final int ARRIVED = 5;
    private static final int PROBE = 6;
    private static final int ROOM_LEFT = 7;
    private static final int MAP_AND_MEMBERSHIP = 8;
    private static final int PLACED = 9;
    private static final int LOST = 10;
    private static final int CANCELLED = 21; // PlacementMessageCodec has 11 to 20, 23 and 24.
    private static final int CHUNK_LIMIT = 22;

    private ControlMessageCodec() {}

    public static void write(BytesWriter out, ControlMessage message) {
        if (message instanceof ControlMessage.ShardMapRequest mapRequest) {
            out.u8(MAP_WANTED);
            out.varint(mapRequest.revision());
        } else if (message instanceof ControlMessage.ShardMapUpdate update) {
            writeMapUpdate(out, update);
        } else if (message instanceof ControlMessage.ShardChunkRequest pull) {
            out.u8(PULL);
            out.varint(pull.shardId());
            out.varint(pull.number());
            out.varint(pull.fromGroupId());
            out.varint(pull.toGroupId());
            out.varint(pull.askerId());
            out.bytes(pull.cursor());
        } else if (message instanceof ControlMessage.ShardChunkResponse piece) {
            out.u8(PIECE);
            out.varint(piece.shardId());
            out.varint(piece.number());
            out.varint(piece.toGroupId());
            out.varint(piece.leaderId());
            out.bool(piece.frozen());
            out.bool(piece.chunk() != null);
            if (piece.chunk() != null) {
                piece.chunk().write(out);
            }
        } else if (message instanceof ControlMessage.ShardChunkLimit limit) {
            writeChunkLimit(out, limit);
        } else if (message instanceof ControlMessage.ShardMigrationReport arrived) {
            out.u8(ARRIVED);
            out.varint(arrived.shardId());
            out.varint(arrived.number());
            out.varint(arrived.tellerId());
        } else if (message instanceof ControlMessage.ShardCancellationReport report) {
            out.u8(CANCELLED);
            out.varint(report.shardId());
            out.varint(report.number());
            out.varint(report.toGroupId());
            out.varint(report.senderId());
        } else if (message instanceof ControlMessage.LinkProbe probe) {
            out.u8(PROBE);
            out.varint(probe.number());
        } else if (message instanceof ControlMessage.MembershipChangeReport placed) {
            out.u8(PLACED);
            out.varint(placed.groupId());
            out.varint(placed.since());
            out.varint(placed.tellerId());
        } else if (message instanceof ControlMessage.DiskLossReport lost) {
            out.u8(LOST);
            out.varint(lost.nodeId());
            out.u64(lost.incarnation());
            out.varint(lost.tellerId());
        } else if (message instanceof ControlMessage.FreeSpaceReport diskReport) {
            out.u8(ROOM_LEFT);
            out.varint(diskReport.level().ordinal());
        } else {
            PlacementMessageCodec.write(out, (ControlMessage.OfPlacement) message);
        }
    }

    /**
     * Writes a shard map update. While the desired membership is still the initial one, it uses the old message type,
     * which releases without membership changes can decode.
     */
    private static void writeChunkLimit(BytesWriter out, ControlMessage.ShardChunkLimit limit) {
        out.u8(CHUNK_LIMIT);
        out.varint(limit.toGroupId());
        out.varint(limit.maxBytes());
        out.varint(limit.roundTripMs());
    }

    private static void writeMapUpdate(BytesWriter out, ControlMessage.ShardMapUpdate update) {
        BytesWriter membership = new BytesWriter();
        update.roster().write(membership);
        out.u8(membership.size() == 0 ? MAP_NEWS : MAP_AND_MEMBERSHIP);
        ShardMapCodec.write(out, update.map());
        if (membership.size() > 0) {
            out.bytes(membership.toBytes());
        }
    }

    /**
     * Decodes one control message.
     *
     * @throws ProtocolException if the bytes are not a valid control message
     */
    public static ControlMessage read(BytesReader in) throws ProtocolException {
        int kind = in.u8();
        return switch (kind) {
            case MAP_WANTED -> new ControlMessage.ShardMapRequest(in.varint());
            case MAP_NEWS -> new ControlMessage.ShardMapUpdate(ShardMapCodec.read(in), DesiredMembership.INITIAL);
            case MAP_AND_MEMBERSHIP -> readMapUpdate(in);
            case PLACED -> new ControlMessage.MembershipChangeReport(readId(in), in.varint(), readId(in));
            case LOST -> new ControlMessage.DiskLossReport(readId(in), in.u64(), readId(in));
            case PULL ->
                new ControlMessage.ShardChunkRequest(
                        readShardId(in), in.varint(), readId(in), readId(in), readId(in), in.bytes());
            case PIECE ->
                new ControlMessage.ShardChunkResponse(
                        readShardId(in),
                        in.varint(),
                        readId(in),
                        readId(in),
                        in.bool(),
                        in.bool() ? ShardChunk.read(in) : null);
            case ARRIVED -> new ControlMessage.ShardMigrationReport(readShardId(in), in.varint(), readId(in));
            case CANCELLED ->
                new ControlMessage.ShardCancellationReport(readShardId(in), in.varint(), readId(in), readId(in));
            case CHUNK_LIMIT ->
                new ControlMessage.ShardChunkLimit(
                        PlacementMessageCodec.readInt(in),
                        PlacementMessageCodec.readInt(in),
                        PlacementMessageCodec.readInt(in));
            case PROBE -> new ControlMessage.LinkProbe(in.varint());
            case ROOM_LEFT ->
                new ControlMessage.FreeSpaceReport(
                        DiskSpaceTracker.Level.values()[in.varint(DiskSpaceTracker.Level.values().length - 1)]);
            default -> PlacementMessageCodec.read(kind, in);
        };
    }

    private static ControlMessage.ShardMapUpdate readMapUpdate(BytesReader in) throws ProtocolException {
        ControlMessage.ShardMapUpdate update = new ControlMessage.ShardMapUpdate(
                ShardMapCodec.read(in), DesiredMembership.read(new BytesReader(in.bytes())));
        if (update.roster().equals(DesiredMembership.INITIAL)) {
            throw new ProtocolException("the desired membership is empty");
        }
        return update;
    }

    private static int readShardId(BytesReader in) throws ProtocolException {
        return in.varint(Limits.MAX_SHARDS - 1);
    }

    private static int readId(BytesReader in) throws ProtocolException {
        return in.varint(Integer.MAX_VALUE);
    }
}
