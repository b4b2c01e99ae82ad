package kvctl.node.sim;

import java.util.List;
import java.util.random.RandomGenerator;
import kvctl.node.control.ControlMessage;
import kvctl.node.loop.InboundMessage;
import kvctl.node.net.PeerCodec;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.Frames;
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
record Envelope(int groupId, byte[] bytes, Object what) implements SimNetwork.Packet {
    private static final int TEXT_CHARS = 160;

    static Envelope of(int groupId, Message message) {
        BytesWriter out = new BytesWriter();
        PeerCodec.write(out, groupId, message);
        return new Envelope(groupId, out.toBytes(), message);
    }

    static Envelope of(ControlMessage note) {
        BytesWriter out = new BytesWriter();
        PeerCodec.write(out, note);
        return new Envelope(-1, out.toBytes(), note);
    }

    InboundMessage open(int from) {
        try {
            List<InboundMessage> mails = PeerCodec.readAll(new BytesReader(bytes), from);
            return mails.get(0);
        } catch (ProtocolException e) {
            throw new RuleViolation(Rule.NODE_INVARIANT, "a node does not understand another one: " + what, e);
        }
    }

    @Override
    public long sizeBytes() {
        return bytes.length;
    }

    @Override
    public long digest() {
        return Trace.mix(1, bytes);
    }

    @Override
    public void checkBitFlipIsDetected(RandomGenerator dice) {
        BytesWriter out = new BytesWriter();
        Frames.write(out, new Frame.Peer(new BytesReader(bytes)));
        byte[] frame = out.toBytes();
        int bit = dice.nextInt(frame.length * Byte.SIZE);
        frame[bit / Byte.SIZE] ^= (byte) (1 << bit % Byte.SIZE);
        RuleViolation.unless(
                !isRead(frame), Rule.NODE_INVARIANT, "nobody notices that bit %d of %s was flipped", bit, what);
    }

    /**
     * Returns whether the receiver would accept the frame. If a corrupt length exceeds the available bytes, the
     * receiver waits for the rest until it times out, so the frame is not accepted.
     */
    private static boolean isRead(byte[] frame) {
        try {
            int length = Frames.readBodyLength(frame, 0, Limits.MAX_FRAME_BYTES);
            return length <= frame.length - Frames.HEADER_BYTES
                    && Frames.read(frame, Frames.HEADER_BYTES, length) != null;
        } catch (ProtocolException e) {
            return false;
        }
    }

    @Override
    public String describe() {
        String text = (groupId < 0 ? "" : "g" + groupId + " ") + what;
        return text.length() <= TEXT_CHARS ? text : text.substring(0, TEXT_CHARS) + "...";
    }
}
