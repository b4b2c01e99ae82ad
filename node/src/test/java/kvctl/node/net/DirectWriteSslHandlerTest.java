package kvctl.node.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSocket;
import kvctl.node.certs.CertificateGenerator;
import kvctl.node.net.DirectWriteChannel.Outcome;
import kvctl.protocol.Tls;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that direct writes on a TLS connection are encrypted, and that their records stay in order. */
@Tag("ci")
class DirectWriteSslHandlerTest {
    private static final String HOST = "127.0.0.1";

    private static Tls tls;

    private final EventLoopGroup networkThread = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final DirectWriteChannel channel = new DirectWriteChannel(true);
    private Socket socket;
    private SSLSocket reader;

    @BeforeAll
    static void createCertificates(@TempDir Path certs) throws IOException {
        new CertificateGenerator(certs, LocalDateTime.now().minusMinutes(5), 5)
                .createMissingCertificates(Map.of("n1", List.of(HOST)));
        tls = Tls.ofNode(certs, "n1");
    }

    @BeforeEach
    void connect() throws Exception {
        try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getByName(HOST))) {
            channel.config().setSendBufferSize(4 << 10);
            networkThread.register(channel).sync();
            channel.connect(listener.getLocalSocketAddress()).sync();
            socket = listener.accept();
            socket.setSoTimeout(60_000);
        }
    }

    @AfterEach
    void close() throws Exception {
        socket.close();
        networkThread.shutdownGracefully(0, 1, TimeUnit.SECONDS).sync();
    }

    @Test
    void nothingIsWrittenDirectlyBeforeTheHandshake() {
        assertThat(channel.tryWrite(new byte[1], 1)).isEqualTo(Outcome.REJECTED);
        addHandler(new DirectWriteSslHandler(tls.accepting()));
        assertThat(channel.tryWrite(new byte[1], 1)).isEqualTo(Outcome.REJECTED);
    }

    @Test
    void nothingIsWrittenDirectlyWithTls12() throws Exception {
        establish("TLSv1.2");
        assertThat(channel.tryWrite(new byte[1], 1)).isEqualTo(Outcome.REJECTED);
    }

    @Test
    void directWritesAndTheRestOfAPartialOnePrecedeTheNextPipelineWrite() throws Exception {
        establish("TLSv1.3");
        byte[] block = new byte[DirectWriteSslHandler.MAX_PLAIN_BYTES];
        Arrays.fill(block, (byte) 1);
        int blocks = 0;
        Outcome outcome;
        do {
            outcome = channel.tryWrite(block, block.length);
            blocks++;
        } while (outcome == Outcome.WRITTEN);
        assertThat(outcome).isEqualTo(Outcome.PARTLY_WRITTEN);
        channel.writeAndFlush(Unpooled.wrappedBuffer(new byte[] {2}));

        assertThat(reader.getInputStream().readNBytes(blocks * block.length)).containsOnly(1);
        assertThat(reader.getInputStream().read()).isEqualTo(2);
    }

    @Test
    void directWriteDoesNotOvertakeARecordOfAPipelineWrite() throws Exception {
        establish("TLSv1.3");
        CompletableFuture<Outcome> outcome = tryDirectWriteBeforeNextRecord();
        channel.writeAndFlush(Unpooled.wrappedBuffer(new byte[] {2}));

        assertThat(outcome.get(60, TimeUnit.SECONDS)).isEqualTo(Outcome.REJECTED);
        assertThat(reader.getInputStream().read()).isEqualTo(2);
    }

    @Test
    void directWriteDoesNotOvertakeTheAnswerToAKeyUpdate() throws Exception {
        establish("TLSv1.3");
        CompletableFuture<Outcome> outcome = tryDirectWriteBeforeNextRecord();
        reader.startHandshake(); // With TLS 1.3, this requests a key update.

        assertThat(outcome.get(60, TimeUnit.SECONDS)).isEqualTo(Outcome.REJECTED);
        networkThread.submit(() -> {}).sync();
        assertThat(channel.tryWrite(new byte[] {3}, 1)).isEqualTo(Outcome.WRITTEN);
        assertThat(reader.getInputStream().read()).isEqualTo(3);
    }

    /** Tries a direct write when the next record has been encrypted but has not reached the channel. */
    private CompletableFuture<Outcome> tryDirectWriteBeforeNextRecord() {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        addHandler(new ChannelOutboundHandlerAdapter() {
            @Override
            public void write(ChannelHandlerContext ctx, Object record, ChannelPromise promise) {
                if (!outcome.isDone()) {
                    outcome.complete(channel.tryWrite(new byte[1], 1));
                }
                ctx.write(record, promise);
            }
        });
        return outcome;
    }

    /** Adds a handler on the network thread, because Netty skips one from another thread until it has caught up. */
    private void addHandler(ChannelHandler handler) {
        networkThread.submit(() -> channel.pipeline().addFirst(handler)).syncUninterruptibly();
    }

    private void establish(String protocol) throws Exception {
        SSLEngine engine = tls.accepting();
        engine.setEnabledProtocols(new String[] {protocol});
        DirectWriteSslHandler handler = new DirectWriteSslHandler(engine);
        handler.setHandshakeTimeoutMillis(0);
        addHandler(handler);
        channel.writeAndFlush(Unpooled.wrappedBuffer(new byte[] {1}));
        reader = (SSLSocket) tls.over(socket, HOST, socket.getPort());
        assertThat(reader.getInputStream().read()).isEqualTo(1);
        networkThread.submit(() -> {}).sync();
    }
}
