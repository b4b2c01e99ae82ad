package kvctl.node.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Hello;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the Netty frame decoder and encoder: fragmented input, malformed input, size limits and the handshake timeout.
 */
class FrameDecoderTest {
    private final FrameDecoder decoder = new FrameDecoder(1000);
    private EmbeddedChannel channel;

    @BeforeEach
    void openChannel() {
        channel = new EmbeddedChannel();
        // Freeze time before the decoder starts its timer, so that the tests do not depend on machine load.
        channel.freezeTime();
        channel.pipeline().addLast(new FrameEncoder(), decoder);
    }

    @AfterEach
    void closeChannel() {
        channel.finishAndReleaseAll();
    }

    @Test
    void decodesFramesRegardlessOfFragmentation() {
        decoder.completeHandshake();
        BytesWriter out = new BytesWriter();
        List<Frame> frames = List.of(
                new Frame.Ask(1, 0, new Request.GetMap()),
                new Frame.Ask(2, 0, new Request.Get(new byte[300])),
                new Frame.Failure("reason"));
        int count = frames.size();
        frames.forEach(frame -> FrameCodec.write(out, frame));
        for (int i = 0; i < out.size(); i++) {
            channel.writeInbound(Unpooled.wrappedBuffer(out.array(), i, 1).retainedDuplicate());
        }
        for (int i = 0; i < count; i++) {
            Frame frame = channel.readInbound();
            assertThat(frame).isNotNull();
        }
        channel.writeInbound(Unpooled.wrappedBuffer(out.array(), 0, out.size()));
        for (int i = 0; i < count; i++) {
            Frame frame = channel.readInbound();
            assertThat(frame).isNotNull();
        }
        assertThat(channel.isOpen()).isTrue();
    }

    @Test
    void A6_garbageGetsOneFailureFrameAndClosesConnection() throws Exception {
        byte[] garbage = "GET / HTTP/1.1\r\n".repeat(7).substring(0, 100).getBytes(StandardCharsets.US_ASCII);
        channel.writeInbound(Unpooled.wrappedBuffer(garbage), Unpooled.wrappedBuffer(garbage));
        assertThat(readOutboundFrame())
                .isEqualTo(new Frame.Failure("frame of 1195725856 bytes; the allowed range is 1 to 65536"));
        assertThat(channel.<Object>readOutbound()).isNull();
        assertThat(channel.<Object>readInbound()).isNull();
        assertThat(channel.isOpen()).isFalse();
    }

    @Test
    void A6_checksumMismatchClosesConnection() throws Exception {
        byte[] bytes = encodeFrame(Hello.ofClient("", "test"));
        bytes[bytes.length - 1]++;
        channel.writeInbound(Unpooled.wrappedBuffer(bytes));
        assertThat(((Frame.Failure) readOutboundFrame()).message()).contains("wrong checksum");
        assertThat(channel.isOpen()).isFalse();
    }

    @Test
    void A6_incompleteHelloClosesConnectionAfterTimeout() throws Exception {
        byte[] bytes = encodeFrame(Hello.ofClient("", "test"));
        channel.writeInbound(Unpooled.wrappedBuffer(Arrays.copyOf(bytes, 9)));
        channel.advanceTimeBy(999, TimeUnit.MILLISECONDS);
        channel.runScheduledPendingTasks();
        assertThat(channel.isOpen()).isTrue();
        channel.advanceTimeBy(2, TimeUnit.MILLISECONDS);
        channel.runScheduledPendingTasks();
        assertThat(readOutboundFrame()).isEqualTo(new Frame.Failure("no hello within 1000 ms"));
        assertThat(channel.isOpen()).isFalse();
    }

    @Test
    void completedHandshakeCancelsTimeout() {
        decoder.completeHandshake();
        channel.advanceTimeBy(1, TimeUnit.DAYS);
        channel.runScheduledPendingTasks();
        assertThat(channel.isOpen()).isTrue();
    }

    @Test
    void largeFramesAreAllowedOnlyAfterHandshake() throws Exception {
        byte[] big = encodeFrame(new Frame.Peer(new BytesReader(new byte[100_000])));
        EmbeddedChannel other = new EmbeddedChannel(new FrameEncoder(), new FrameDecoder(1000));
        other.writeInbound(Unpooled.wrappedBuffer(big));
        assertThat(other.isOpen()).isFalse();
        other.finishAndReleaseAll();

        decoder.completeHandshake();
        channel.writeInbound(Unpooled.wrappedBuffer(big));
        Frame.Peer peer = channel.readInbound();
        assertThat(peer.body().remaining()).isEqualTo(100_000);
    }

    @Test
    void A6_randomBytesAreNeverDecodedAsFrame() {
        SplittableRandom random = new SplittableRandom(11);
        for (int i = 0; i < 2_000; i++) {
            EmbeddedChannel freshChannel = new EmbeddedChannel(new FrameEncoder(), new FrameDecoder(1000));
            byte[] garbage = new byte[100];
            random.nextBytes(garbage);
            garbage[0] = 0;
            garbage[1] = 0;
            freshChannel.writeInbound(Unpooled.wrappedBuffer(garbage));
            assertThat(freshChannel.<Object>readInbound()).isNull();
            freshChannel.checkException();
            freshChannel.finishAndReleaseAll();
        }
    }

    @Test
    void preEncodedFramesAreWrittenAsOneBuffer() throws Exception {
        BytesWriter out = new BytesWriter();
        FrameCodec.write(out, new Frame.Answer(1, new Response.Ok()));
        FrameCodec.write(out, new Frame.Answer(2, new Response.Ok()));
        byte[] expected = out.toBytes();
        channel.writeOutbound(out);
        ByteBuf bytes = channel.readOutbound();
        byte[] actual = new byte[bytes.readableBytes()];
        bytes.readBytes(actual);
        bytes.release();
        assertThat(actual).isEqualTo(expected);
    }

    private Frame readOutboundFrame() throws ProtocolException {
        ByteBuf bytes = channel.readOutbound();
        byte[] array = new byte[bytes.readableBytes()];
        bytes.readBytes(array);
        bytes.release();
        return FrameCodec.read(array, 8, FrameCodec.readBodyLength(array, 0, Limits.MAX_FRAME_BYTES));
    }

    private static byte[] encodeFrame(Frame frame) {
        BytesWriter out = new BytesWriter();
        FrameCodec.write(out, frame);
        return Arrays.copyOf(out.array(), out.size());
    }
}
