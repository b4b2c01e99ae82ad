package kvctl.node.control;

import java.util.ArrayList;
import java.util.List;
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
    private static final int PLACEMENT_POLL = 11;
    private static final int PLACEMENT_REPORT = 12;
    private static final int LEADERSHIP_TRANSFER = 13;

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
        } else if (message instanceof ControlMessage.ShardMigrationReport arrived) {
            out.u8(ARRIVED);
            out.varint(arrived.shardId());
            out.varint(arrived.number());
            out.varint(arrived.tellerId());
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
            writePlacementMessage(out, (ControlMessage.OfPlacement) message);
        }
    }

    private static void writePlacementMessage(BytesWriter out, ControlMessage.OfPlacement message) {
        if (message instanceof ControlMessage.PlacementPoll poll) {
            out.u8(PLACEMENT_POLL);
            out.u64(poll.pollMs());
            writeIds(out, poll.slowNodeIds());
            out.bool(poll.needsProbes());
        } else if (message instanceof ControlMessage.PlacementReport report) {
            out.u8(PLACEMENT_REPORT);
            out.u64(report.pollMs());
            out.varint(report.uptimeMs());
            out.varint(report.syncMs());
            out.varint(report.spareBytes());
            writeIds(out, report.readyGroupIds());
            out.varint(report.ledGroups().size());
            report.ledGroups().forEach(group -> writeLedGroup(out, group));
        } else if (message instanceof ControlMessage.LeadershipTransferRequest request) {
            out.u8(LEADERSHIP_TRANSFER);
            out.varint(request.groupId());
            out.varint(request.term());
            out.varint(request.toNodeId());
        }
    }

    private static void writeLedGroup(BytesWriter out, ControlMessage.LedGroup group) {
        out.varint(group.groupId());
        out.varint(group.term());
        out.bool(group.isPinned());
        out.varint(group.bytes());
        writeIds(out, group.voterIds());
        writeIds(out, group.responsiveIds());
        writeIds(out, group.candidateIds());
    }

    private static void writeIds(BytesWriter out, List<Integer> ids) {
        out.varint(ids.size());
        ids.forEach(out::varint);
    }

    /**
     * Writes a shard map update. While the desired membership is still the initial one, it uses the old message type,
     * which releases without membership changes can decode.
     */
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
            case PROBE -> new ControlMessage.LinkProbe(in.varint());
            case ROOM_LEFT ->
                new ControlMessage.FreeSpaceReport(
                        DiskSpaceTracker.Level.values()[in.varint(DiskSpaceTracker.Level.values().length - 1)]);
            case PLACEMENT_POLL -> new ControlMessage.PlacementPoll(in.u64(), readIds(in), in.bool());
            case PLACEMENT_REPORT ->
                new ControlMessage.PlacementReport(
                        in.u64(),
                        in.varint(),
                        in.varint(Integer.MAX_VALUE),
                        in.varint(),
                        readIds(in),
                        readLedGroups(in));
            case LEADERSHIP_TRANSFER ->
                new ControlMessage.LeadershipTransferRequest(readId(in), in.varint(), readId(in));
            default -> throw new ProtocolException("unknown control message type: " + kind);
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

    private static List<ControlMessage.LedGroup> readLedGroups(BytesReader in) throws ProtocolException {
        List<ControlMessage.LedGroup> groups = new ArrayList<>();
        for (int remaining = in.count(7); remaining > 0; remaining--) {
            groups.add(new ControlMessage.LedGroup(
                    readId(in), in.varint(), in.bool(), in.varint(), readIds(in), readIds(in), readIds(in)));
        }
        return groups;
    }

    private static List<Integer> readIds(BytesReader in) throws ProtocolException {
        List<Integer> ids = new ArrayList<>();
        for (int remaining = in.count(1); remaining > 0; remaining--) {
            ids.add(readId(in));
        }
        return ids;
    }

    private static int readShardId(BytesReader in) throws ProtocolException {
        return in.varint(Limits.MAX_SHARDS - 1);
    }

    private static int readId(BytesReader in) throws ProtocolException {
        return in.varint(Integer.MAX_VALUE);
    }
}
