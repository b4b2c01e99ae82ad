package kvctl.node.sim;

import java.util.List;
import java.util.random.RandomGenerator;
import kvctl.node.control.ControlMessage;
import kvctl.node.loop.InboundMessage;
import kvctl.node.peer.PeerCodec;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import kvctl.raft.Message;
import kvctl.sim.SimNetwork;
import kvctl.sim.Trace;

/**
 * A Raft message or control message in transit between two simulated nodes, encoded in the real wire format.
 *
 * @param groupId the group of a Raft message, or -1 for a control message
 * @param payload the original message, used only for traces and error messages
 */
record PeerPacket(int groupId, byte[] bytes, Object payload) implements SimNetwork.Packet {
    private static final int MAX_TEXT_CHARS = 160;

    static PeerPacket of(int groupId, Message message) {
        BytesWriter out = new BytesWriter();
        PeerCodec.write(out, groupId, message);
        return new PeerPacket(groupId, out.toBytes(), message);
    }

    static PeerPacket of(ControlMessage message) {
        BytesWriter out = new BytesWriter();
        PeerCodec.write(out, message);
        return new PeerPacket(-1, out.toBytes(), message);
    }

    InboundMessage decode(int from) {
        try {
            List<InboundMessage> messages = PeerCodec.readAll(new BytesReader(bytes), from);
            return messages.get(0);
        } catch (ProtocolException e) {
            throw new RuleViolationException(
                    ClusterRule.NODE_INVARIANT, "a node cannot decode a message from another node: " + payload, e);
        }
    }

    @Override
    public long sizeBytes() {
        return bytes.length;
    }

    @Override
    public long digest() {
        return Trace.mixIntoHash(1, bytes);
    }

    @Override
    public void checkBitFlipIsDetected(RandomGenerator random) {
        BytesWriter out = new BytesWriter();
        FrameCodec.write(out, new Frame.Peer(new BytesReader(bytes)));
        byte[] frame = out.toBytes();
        int bit = random.nextInt(frame.length * Byte.SIZE);
        frame[bit / Byte.SIZE] ^= (byte) (1 << bit % Byte.SIZE);
        RuleViolationException.throwUnless(
                !isValidFrame(frame),
                ClusterRule.NODE_INVARIANT,
                "flipping bit %d of %s was not detected",
                bit,
                payload);
    }

    /**
     * Returns whether the receiver would accept the frame. If a corrupt length exceeds the available bytes, the
     * receiver waits for the rest until it times out, so the frame is not accepted.
     */
    private static boolean isValidFrame(byte[] frame) {
        try {
            int length = FrameCodec.readBodyLength(frame, 0, Limits.MAX_FRAME_BYTES);
            return length <= frame.length - FrameCodec.HEADER_BYTES
                    && FrameCodec.read(frame, FrameCodec.HEADER_BYTES, length) != null;
        } catch (ProtocolException e) {
            return false;
        }
    }

    @Override
    public String describe() {
        String text = (groupId < 0 ? "" : "g" + groupId + " ") + payload;
        return text.length() <= MAX_TEXT_CHARS ? text : text.substring(0, MAX_TEXT_CHARS) + "...";
    }
}
