package kvctl.node.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import kvctl.node.memory.MemoryShare;
import kvctl.protocol.BytesWriter;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests direct writes and writes through the pipeline together, on a real connection with small socket buffers. */
class DirectWriteChannelTest {
    private static final int SOCKET_BUFFER_BYTES = 4 << 10;

    private final EventLoopGroup networkThread = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final DirectWriteChannel channel = new DirectWriteChannel(false);
    private final MemoryShare share = new MemoryShare(Long.MAX_VALUE);
    private final OutboundQueue queue = new OutboundQueue(share);
    private final CompletableFuture<Void> networkThreadResumed = new CompletableFuture<>();
    private final Random random = new Random(1);
    private Socket reader;

    @BeforeEach
    void connect() throws Exception {
        try (ServerSocket listener = new ServerSocket()) {
            listener.setReceiveBufferSize(SOCKET_BUFFER_BYTES);
            listener.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            channel.config().setSendBufferSize(SOCKET_BUFFER_BYTES);
            networkThread.register(channel).sync();
            channel.connect(listener.getLocalSocketAddress()).sync();
            reader = listener.accept();
            reader.setSoTimeout(10_000);
        }
    }

    @AfterEach
    void close() throws Exception {
        networkThreadResumed.complete(null);
        reader.close();
        networkThread.shutdownGracefully(0, 1, TimeUnit.SECONDS).sync();
    }

    @Test
    void smallWriteDoesNotNeedTheNetworkThread() throws IOException {
        pauseNetworkThread();
        assertReceived(writeToQueue(100));
        assertThat(share.usedBytes()).isZero();
    }

    @Test
    void smallWriteDoesNotOvertakeAQueuedWrite() throws IOException {
        pauseNetworkThread();
        byte[] large = writeToQueue(DirectWriteChannel.MAX_DIRECT_WRITE_BYTES + 1);
        byte[] small = writeToQueue(100);
        networkThreadResumed.complete(null);
        assertReceived(large, small);
    }

    @Test
    void partialWriteIsPendingUntilTheReaderHasMadeSpace() throws IOException {
        pauseNetworkThread();
        byte[][] written = fillSocket();
        assertThat(queue.pendingBytes()).isEqualTo(DirectWriteChannel.MAX_DIRECT_WRITE_BYTES);
        networkThreadResumed.complete(null);
        assertReceived(written);
        await().until(() -> share.usedBytes() == 0);
        await("direct writes resume")
                .until(() -> channel.tryWrite(new byte[1], 1) != DirectWriteChannel.Outcome.REJECTED);
    }

    @Test
    void pipelineWriteWaitsForTheRestOfADirectWrite() throws IOException {
        pauseNetworkThread();
        byte[] rejection = writeToPipeline(100);
        byte[][] written = fillSocket();
        networkThreadResumed.complete(null);
        assertReceived(written);
        assertReceived(rejection);
    }

    @Test
    void directWriteWaitsForTheRestOfAPipelineWrite() throws IOException {
        byte[] large = writeToPipeline(100_000);
        pauseNetworkThread();
        byte[] small = writeToQueue(100);
        networkThreadResumed.complete(null);
        assertReceived(large, small);
    }

    @Test
    void closedConnectionLeavesNoPendingBytes() throws Exception {
        fillSocket();
        reader.close();
        await().until(() -> !channel.isOpen() && share.usedBytes() == 0);
        writeToQueue(100);
        await().until(() -> share.usedBytes() == 0);
        assertThat(queue.pendingBytes()).isZero();
    }

    private void pauseNetworkThread() {
        CompletableFuture<Void> paused = new CompletableFuture<>();
        networkThread.execute(() -> {
            paused.complete(null);
            networkThreadResumed.join();
        });
        paused.join();
    }

    /** Writes directly until a write is incomplete, and returns the content of each write. */
    private byte[][] fillSocket() {
        List<byte[]> written = new ArrayList<>();
        while (queue.pendingBytes() == 0) {
            written.add(writeToQueue(DirectWriteChannel.MAX_DIRECT_WRITE_BYTES));
        }
        return written.toArray(byte[][]::new);
    }

    private byte[] writeToQueue(int length) {
        byte[] bytes = randomBytes(length);
        BytesWriter frames = new BytesWriter(length);
        frames.raw(bytes, 0, length);
        queue.writeDirectlyIfPossible(channel, frames);
        // The node loop reuses its buffer immediately.
        random.nextBytes(frames.array());
        return bytes;
    }

    private byte[] writeToPipeline(int length) {
        byte[] bytes = randomBytes(length);
        channel.writeAndFlush(Unpooled.wrappedBuffer(bytes));
        return bytes;
    }

    private byte[] randomBytes(int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        return bytes;
    }

    private void assertReceived(byte[]... writes) throws IOException {
        for (byte[] expected : writes) {
            assertThat(Arrays.mismatch(reader.getInputStream().readNBytes(expected.length), expected))
                    .as("the offset of the first wrong byte")
                    .isEqualTo(-1);
        }
    }
}
