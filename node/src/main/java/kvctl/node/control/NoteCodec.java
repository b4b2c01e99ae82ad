package kvctl.node.control;

import kvctl.node.controller.Roster;
import kvctl.node.kv.command.ShardChunk;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.ShardMapCodec;

/** Notes in bytes: a kind, then the record's fields in their order. */
public final class NoteCodec {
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

    private NoteCodec() {}

    public static void write(BytesWriter out, Note note) {
        if (note instanceof Note.MapWanted wanted) {
            out.u8(MAP_WANTED);
            out.varint(wanted.revision());
        } else if (note instanceof Note.MapNews news) {
            writeNews(out, news);
        } else if (note instanceof Note.Pull pull) {
            out.u8(PULL);
            out.varint(pull.shardId());
            out.varint(pull.number());
            out.varint(pull.fromGroupId());
            out.varint(pull.toGroupId());
            out.varint(pull.askerId());
            out.bytes(pull.cursor());
        } else if (note instanceof Note.Piece piece) {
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
        } else if (note instanceof Note.Arrived arrived) {
            out.u8(ARRIVED);
            out.varint(arrived.shardId());
            out.varint(arrived.number());
            out.varint(arrived.tellerId());
        } else if (note instanceof Note.Probe probe) {
            out.u8(PROBE);
            out.varint(probe.number());
        } else if (note instanceof Note.Placed placed) {
            out.u8(PLACED);
            out.varint(placed.groupId());
            out.varint(placed.since());
            out.varint(placed.tellerId());
        } else if (note instanceof Note.Lost lost) {
            out.u8(LOST);
            out.varint(lost.nodeId());
            out.u64(lost.incarnation());
            out.varint(lost.tellerId());
        } else if (note instanceof Note.RoomLeft left) {
            out.u8(ROOM_LEFT);
            out.varint(left.level().ordinal());
        } else {
            throw new IllegalArgumentException("no codec for " + note);
        }
    }

    /** Nodes that know of no rosters understand the map as long as nothing has changed. */
    private static void writeNews(BytesWriter out, Note.MapNews news) {
        BytesWriter roster = new BytesWriter();
        news.roster().write(roster);
        out.u8(roster.size() == 0 ? MAP_NEWS : MAP_AND_ROSTER);
        ShardMapCodec.write(out, news.map());
        if (roster.size() > 0) {
            out.bytes(roster.toBytes());
        }
    }

    /** @throws ProtocolException if the bytes are no note */
    public static Note read(BytesReader in) throws ProtocolException {
        int kind = in.u8();
        return switch (kind) {
            case MAP_WANTED -> new Note.MapWanted(in.varint());
            case MAP_NEWS -> new Note.MapNews(ShardMapCodec.read(in), Roster.FIRST);
            case MAP_AND_ROSTER -> readNews(in);
            case PLACED -> new Note.Placed(readId(in), in.varint(), readId(in));
            case LOST -> new Note.Lost(readId(in), in.u64(), readId(in));
            case PULL -> new Note.Pull(readShard(in), in.varint(), readId(in), readId(in), readId(in), in.bytes());
            case PIECE ->
                new Note.Piece(
                        readShard(in),
                        in.varint(),
                        readId(in),
                        readId(in),
                        in.bool(),
                        in.bool() ? ShardChunk.read(in) : null);
            case ARRIVED -> new Note.Arrived(readShard(in), in.varint(), readId(in));
            case PROBE -> new Note.Probe(in.varint());
            case ROOM_LEFT -> new Note.RoomLeft(Room.Level.values()[in.varint(Room.Level.values().length - 1)]);
            default -> throw new ProtocolException("unknown kind of note: " + kind);
        };
    }

    private static Note.MapNews readNews(BytesReader in) throws ProtocolException {
        Note.MapNews news = new Note.MapNews(ShardMapCodec.read(in), Roster.read(new BytesReader(in.bytes())));
        if (news.roster().equals(Roster.FIRST)) {
            throw new ProtocolException("an empty roster");
        }
        return news;
    }

    private static int readShard(BytesReader in) throws ProtocolException {
        return in.varint(Limits.SHARDS_MAX - 1);
    }

    private static int readId(BytesReader in) throws ProtocolException {
        return in.varint(Integer.MAX_VALUE);
    }
}
