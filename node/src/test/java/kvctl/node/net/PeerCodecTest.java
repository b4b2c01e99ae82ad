package kvctl.node.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import kvctl.node.control.ControlMessage;
import kvctl.node.control.DiskWatermarks;
import kvctl.node.controller.DesiredMembership;
import kvctl.node.controller.Replicas;
import kvctl.node.kv.KvMachine;
import kvctl.node.loop.InboundMessage;
import kvctl.node.topology.Topology;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.ShardMap;
import kvctl.raft.Entry;
import kvctl.raft.Members;
import kvctl.raft.Message;
import org.junit.jupiter.api.Test;

/** Tests that {@link PeerCodec} round-trips every kind of message and rejects malformed input. */
class PeerCodecTest {
    private static final long BIG = Long.MAX_VALUE;

    private static List<Message> samples() {
        List<Entry> entries = List.of(
                Entry.noop(8, 3), Entry.command(9, 3, new byte[0]), Entry.command(10, 4, new byte[] {1, 2, -1}));
        return List.of(
                new Message.PreVote(0, 1, 0, 0),
                new Message.PreVote(BIG, Integer.MAX_VALUE, BIG, BIG),
                new Message.PreVoteReply(7, true),
                new Message.RequestVote(7, 2, 127, 128, true),
                new Message.RequestVoteReply(300, false),
                new Message.AppendEntries(4, 1, 7, 3, entries, 6, 10, 77),
                new Message.AppendEntries(4, 1, 7, 3, List.of(), 6, 10, 77),
                new Message.AppendEntriesReply(4, true, 10, 0, 0, 77, true, 300),
                new Message.AppendEntriesReply(4, false, 5, 2, 3, 78, false, 300),
                new Message.InstallSnapshot(4, 1, 100, 3, 9, 1 << 20, new byte[] {5, 6}, true, -123456, 80),
                new Message.InstallSnapshot(4, 1, 100, 3, 9, 0, new byte[0], false, 0, 80),
                new Message.InstallSnapshotReply(4, 9, 1 << 20, 80, true),
                new Message.TimeoutNow(4, 1, 10),
                new Message.ReadIndex(4, 1L << 48),
                new Message.ReadIndexReply(4, 1L << 48, 12));
    }

    private static List<ControlMessage> notes() {
        return List.of(
                new ControlMessage.MapWanted(BIG),
                new ControlMessage.MapNews(Topology.defaults("demo", 5, 3, 7101).shardMap(), DesiredMembership.FIRST),
                new ControlMessage.MapNews(Topology.defaults("demo", 5, 3, 7101).shardMap(), roster()),
                new ControlMessage.Placed(3, BIG, 5),
                new ControlMessage.Lost(3, BIG, 5),
                new ControlMessage.Pull(7, BIG, 1, Integer.MAX_VALUE, 2, new byte[] {1, 2}),
                new ControlMessage.Piece(7, 3, 1, 2, true, null),
                new ControlMessage.Piece(7, 3, 1, 2, false, KvMachine.emptyChunk(7, 3)),
                new ControlMessage.Arrived(4095, 9, 3),
                new ControlMessage.Probe(BIG),
                new ControlMessage.RoomLeft(DiskWatermarks.Level.LITTLE));
    }

    private static DesiredMembership roster() {
        Members.Member three = new Members.Member(3, 0);
        Members.Member other = new Members.Member(3, 77);
        Replicas replicas = new Replicas(List.of(1, 2, 3), List.of(other), List.of(three), 77, false);
        return new DesiredMembership(
                new TreeMap<>(Map.of(2, replicas)),
                new TreeMap<>(Map.of(6, new ShardMap.Node(6, "n6", "::1", 7106))),
                new TreeSet<>(Set.of(4)),
                new TreeMap<>(Map.of(3, BIG)));
    }

    private static byte[] written(List<Message> messages) {
        return written(messages, List.of());
    }

    private static byte[] written(List<Message> messages, List<ControlMessage> notes) {
        BytesWriter out = new BytesWriter();
        int groupId = 1;
        for (Message message : messages) {
            PeerCodec.write(out, groupId++, message);
        }
        notes.forEach(note -> PeerCodec.write(out, note));
        return out.toBytes();
    }

    private static List<InboundMessage> read(byte[] bytes) throws ProtocolException {
        return PeerCodec.readAll(new BytesReader(bytes), 3);
    }

    @Test
    void everyMessageComesBackAsItWas() throws ProtocolException {
        List<InboundMessage> mails = read(written(samples()));
        assertThat(mails).hasSize(samples().size());
        int bytes = 0;
        for (int i = 0; i < mails.size(); i++) {
            assertThat(mails.get(i).from()).isEqualTo(3);
            assertThat(mails.get(i).groupId()).isEqualTo(i + 1);
            assertThat(mails.get(i).message())
                    .usingRecursiveComparison()
                    .isEqualTo(samples().get(i));
            bytes += mails.get(i).bytes();
        }
        assertThat(bytes).isEqualTo(written(samples()).length);
    }

    @Test
    void everyNoteComesBackAsItWas() throws ProtocolException {
        List<InboundMessage> mails = read(written(samples().subList(0, 1), notes()));
        assertThat(mails).hasSize(1 + notes().size());
        for (int i = 0; i < notes().size(); i++) {
            assertThat(mails.get(1 + i).note()).usingRecursiveComparison().isEqualTo(notes().get(i));
        }
    }

    @Test
    void everyKindOfMessageAndNoteIsAmongTheSamples() {
        List<Class<?>> kinds = new ArrayList<>();
        samples().forEach(m -> kinds.add(m.getClass()));
        assertThat(kinds).contains(Message.class.getPermittedSubclasses());
        kinds.clear();
        notes().forEach(note -> kinds.add(note.getClass()));
        assertThat(kinds).contains(ControlMessage.class.getPermittedSubclasses());
    }

    @Test
    void A6_aFrameThatEndsEarlyIsRefused() {
        List<byte[]> frames = new ArrayList<>();
        samples().forEach(message -> frames.add(written(List.of(message))));
        notes().forEach(note -> frames.add(written(List.of(), List.of(note))));
        for (byte[] whole : frames) {
            for (int length = 1; length < whole.length; length++) {
                byte[] part = Arrays.copyOf(whole, length);
                assertThatThrownBy(() -> read(part)).isInstanceOf(ProtocolException.class);
            }
        }
    }

    @Test
    void A6_noiseIsRefusedOrReadsAsSomethingThatWritesTheSameBytes() {
        Random random = new Random(1);
        byte[] good = written(samples(), notes());
        for (int round = 0; round < 50_000; round++) {
            byte[] bytes = good.clone();
            int changes = 1 + random.nextInt(3);
            for (int i = 0; i < changes; i++) {
                bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
            }
            List<InboundMessage> mails;
            try {
                mails = read(bytes);
            } catch (ProtocolException e) {
                continue;
            }
            BytesWriter again = new BytesWriter();
            for (InboundMessage mail : mails) {
                if (mail.note() == null) {
                    PeerCodec.write(again, mail.groupId(), mail.message());
                } else {
                    PeerCodec.write(again, mail.note());
                }
            }
            assertThat(again.toBytes()).isEqualTo(bytes);
        }
    }

    @Test
    void A6_aLengthBeyondTheFrameAllocatesNothing() {
        BytesWriter out = new BytesWriter();
        PeerCodec.write(out, 1, new Message.AppendEntries(4, 1, 7, 3, List.of(), 6, 10, 77));
        byte[] bytes = out.toBytes();
        byte[] huge = Arrays.copyOf(bytes, bytes.length + 4);
        for (int i = bytes.length - 1; i < huge.length - 1; i++) {
            huge[i] = (byte) 0xff;
        }
        huge[huge.length - 1] = 7;
        assertThatThrownBy(() -> read(huge)).isInstanceOf(ProtocolException.class);
    }
}
