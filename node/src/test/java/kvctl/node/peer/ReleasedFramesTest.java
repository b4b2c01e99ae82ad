package kvctl.node.peer;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import kvctl.ReleasedNames;
import kvctl.node.loop.InboundMessage;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.ProtocolException;
import org.junit.jupiter.api.Test;

/**
 * Checks that frames of every kind, as release 12 (protocol version 16) encodes them, still decode to the
 * same fields and encode to the same bytes. Each heading in {@code released-frames.txt} is a frame in hexadecimal.
 */
final class ReleasedFramesTest {
    private static final HexFormat HEX = HexFormat.of();

    @Test
    void releasedFramesKeepTheirEncodingAndMeaning() throws Exception {
        ReleasedNames frames = new ReleasedNames("released-frames.txt");
        assertThat(frames.releasedNamesBySection()).isNotEmpty();
        for (String hex : frames.releasedNamesBySection().keySet()) {
            BytesWriter encoded = new BytesWriter();
            Object decoded = decodeAndEncode(HEX.parseHex(hex), encoded);
            assertThat(HEX.formatHex(encoded.toBytes())).as("%s", decoded).isEqualTo(hex);
            List<String> fields = new ArrayList<>();
            collectFields("", decoded, fields);
            frames.recordNamesInCurrentBuild(hex, fields);
        }
        frames.assertNoneRemoved();
    }

    /** Returns the decoded frame, or the only message of a peer frame, and encodes it again into {@code out}. */
    private static Object decodeAndEncode(byte[] bytes, BytesWriter out) throws ProtocolException {
        Frame frame = FrameCodec.read(bytes, FrameCodec.HEADER_BYTES, bytes.length - FrameCodec.HEADER_BYTES);
        if (!(frame instanceof Frame.Peer peer)) {
            FrameCodec.write(out, frame);
            return frame;
        }
        InboundMessage inbound = PeerCodec.readAll(peer.body(), 1).get(0);
        int start = FrameCodec.startFrame(out, FrameCodec.KIND_PEER);
        if (inbound.message() != null) {
            PeerCodec.write(out, inbound.groupId(), inbound.message());
        } else {
            PeerCodec.write(out, inbound.controlMessage());
        }
        FrameCodec.finishFrame(out, start);
        return inbound.message() != null ? inbound.message() : inbound.controlMessage();
    }

    /** Adds a line with the path and value of each field, and with the type of each record. */
    private static void collectFields(String path, Object value, List<String> fields)
            throws ReflectiveOperationException {
        if (value instanceof Record) {
            fields.add((path + " is " + value.getClass().getSimpleName()).strip());
            for (RecordComponent component : value.getClass().getRecordComponents()) {
                collectFields(
                        path + "." + component.getName(),
                        component.getAccessor().invoke(value),
                        fields);
            }
        } else if (value instanceof Map<?, ?> map) {
            for (Map.Entry<?, ?> entry : map.entrySet()) {
                collectFields(path + "[" + entry.getKey() + "]", entry.getValue(), fields);
            }
        } else if (value instanceof Collection<?> items && items.stream().noneMatch(Number.class::isInstance)) {
            int index = 0;
            for (Object item : items) {
                collectFields(path + "[" + index++ + "]", item, fields);
            }
        } else if (value instanceof int[] numbers) {
            collectFields(path, Arrays.toString(numbers), fields);
        } else {
            fields.add(path + " = '" + (value instanceof byte[] bytes ? HEX.formatHex(bytes) : value) + "'");
        }
    }
}
