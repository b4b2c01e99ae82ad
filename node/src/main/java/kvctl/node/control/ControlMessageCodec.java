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
    private static final int MAP_AND_ROSTER = 8;
    private static final int PLACED = 9;
    private static final int LOST = 10;

    private ControlMessageCodec() {}

    public static void write(BytesWriter out, ControlMessage note) {
        if (note instanceof ControlMessage.MapWanted wanted) {
            out.u8(MAP_WANTED);
            out.varint(wanted.revision());
        } else if (note instanceof ControlMessage.MapNews news) {
            writeNews(out, news);
        } else if (note instanceof ControlMessage.Pull pull) {
            out.u8(PULL);
            out.varint(pull.shardId());
            out.varint(pull.number());
            out.varint(pull.fromGroupId());
            out.varint(pull.toGroupId());
            out.varint(pull.askerId());
            out.bytes(pull.cursor());
        } else if (note instanceof ControlMessage.Piece piece) {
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
        } else if (note instanceof ControlMessage.Arrived arrived) {
            out.u8(ARRIVED);
            out.varint(arrived.shardId());
            out.varint(arrived.number());
            out.varint(arrived.tellerId());
        } else if (note instanceof ControlMessage.Probe probe) {
            out.u8(PROBE);
            out.varint(probe.number());
        } else if (note instanceof ControlMessage.Placed placed) {
            out.u8(PLACED);
            out.varint(placed.groupId());
            out.varint(placed.since());
            out.varint(placed.tellerId());
        } else if (note instanceof ControlMessage.Lost lost) {
            out.u8(LOST);
            out.varint(lost.nodeId());
            out.u64(lost.incarnation());
            out.varint(lost.tellerId());
        } else if (note instanceof ControlMessage.RoomLeft left) {
            out.u8(ROOM_LEFT);
            out.varint(left.level().ordinal());
        } else {
            throw new IllegalArgumentException("no codec for " + note);
        }
    }

    /**
     * Writes a shard map update. While the desired membership is still the initial one, it uses the old message type,
     * which releases without membership changes can decode.
     */
    private static void writeNews(BytesWriter out, ControlMessage.MapNews news) {
        BytesWriter roster = new BytesWriter();
        news.roster().write(roster);
        out.u8(roster.size() == 0 ? MAP_NEWS : MAP_AND_ROSTER);
        ShardMapCodec.write(out, news.map());
        if (roster.size() > 0) {
            out.bytes(roster.toBytes());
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
            case MAP_WANTED -> new ControlMessage.MapWanted(in.varint());
            case MAP_NEWS -> new ControlMessage.MapNews(ShardMapCodec.read(in), DesiredMembership.FIRST);
            case MAP_AND_ROSTER -> readNews(in);
            case PLACED -> new ControlMessage.Placed(readId(in), in.varint(), readId(in));
            case LOST -> new ControlMessage.Lost(readId(in), in.u64(), readId(in));
            case PULL ->
                new ControlMessage.Pull(readShard(in), in.varint(), readId(in), readId(in), readId(in), in.bytes());
            case PIECE ->
                new ControlMessage.Piece(
                        readShard(in),
                        in.varint(),
                        readId(in),
                        readId(in),
                        in.bool(),
                        in.bool() ? ShardChunk.read(in) : null);
            case ARRIVED -> new ControlMessage.Arrived(readShard(in), in.varint(), readId(in));
            case PROBE -> new ControlMessage.Probe(in.varint());
            case ROOM_LEFT ->
                new ControlMessage.RoomLeft(
                        DiskWatermarks.Level.values()[in.varint(DiskWatermarks.Level.values().length - 1)]);
            default -> throw new ProtocolException("unknown kind of note: " + kind);
        };
    }

    private static ControlMessage.MapNews readNews(BytesReader in) throws ProtocolException {
        ControlMessage.MapNews news =
                new ControlMessage.MapNews(ShardMapCodec.read(in), DesiredMembership.read(new BytesReader(in.bytes())));
        if (news.roster().equals(DesiredMembership.FIRST)) {
            throw new ProtocolException("an empty roster");
        }
        return news;
    }

    private static int readShard(BytesReader in) throws ProtocolException {
        return in.varint(Limits.MAX_SHARDS - 1);
    }

    private static int readId(BytesReader in) throws ProtocolException {
        return in.varint(Integer.MAX_VALUE);
    }
}
