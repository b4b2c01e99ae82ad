package kvctl.node.peer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import kvctl.net.HostResolver;
import kvctl.node.auth.AccessPolicy;
import kvctl.node.auth.KnownPeers;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.fault.FaultRegistry;
import kvctl.node.fault.FaultRequestHandler;
import kvctl.node.loop.InboundMessage;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.net.FrameDecoder;
import kvctl.node.net.FrameEncoder;
import kvctl.node.topology.InitialLayout;
import kvctl.node.topology.JvmMemory;
import kvctl.node.topology.Topology;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Fault;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.raft.Entry;
import kvctl.raft.Message;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** Tests the outbound link from node 1 to node 2, which the test simulates with a server socket. */
@Timeout(600)
@Tag("ci")
class PeerConnectionsTest {
    private ServerSocket serverSocket;
    private EventLoopGroup eventLoops;
    private final MemoryBudget memory = new MemoryBudget(JvmMemory.DEFAULT_HEAP_BYTES);
    private final FaultRegistry faults = new FaultRegistry(1, 2, true);
    private volatile List<InetAddress> addresses;
    private Topology topology;
    private PeerConnections peers;

    @BeforeEach
    void start() throws IOException {
        serverSocket = new ServerSocket(0, 10, InetAddress.getByName("127.0.0.1"));
        addresses = List.of(serverSocket.getInetAddress());
        topology = Topology.parse(
                "test.yaml",
                "cluster: test\nnodes:\n  n1: { port: 1 }\n  n2: { host: n2.test, port: %d }\ngroups: { g1: [n1, n2] }\n"
                        .formatted(serverSocket.getLocalPort()));
        eventLoops =
                new MultiThreadIoEventLoopGroup(1, new DefaultThreadFactory("net", true), NioIoHandler.newFactory());
        peers = new PeerConnections(
                new NodeIdentity("test", topology, topology.node(1), 77, new KnownPeers(), AccessPolicy.OPEN, null),
                eventLoops,
                new HostResolver(host -> addresses, () -> 0),
                faults,
                () -> {},
                memory);
        faults.start(eventLoops.next(), new FaultRegistry.NetworkListener() {
            @Override
            public void onFaultsChanged() {
                peers.onFaultsChanged();
            }

            @Override
            public void sendProbe(int to, long number) {
                peers.sendLinkProbe(to, number);
            }
        });
        peers.start();
    }

    @AfterEach
    void stop() throws IOException {
        peers.close();
        eventLoops.shutdownGracefully(0, 100, TimeUnit.MILLISECONDS).awaitUninterruptibly();
        serverSocket.close();
    }

    private static Frame readFrame(DataInputStream in) throws Exception {
        byte[] frameBytes = readFrameBytes(in);
        return FrameCodec.read(frameBytes, FrameCodec.HEADER_BYTES, frameBytes.length - FrameCodec.HEADER_BYTES);
    }

    private static byte[] readFrameBytes(DataInputStream in) throws Exception {
        byte[] header = new byte[FrameCodec.HEADER_BYTES];
        in.readFully(header);
        byte[] frameBytes =
                new byte[FrameCodec.HEADER_BYTES + FrameCodec.readBodyLength(header, 0, Limits.MAX_FRAME_BYTES)];
        System.arraycopy(header, 0, frameBytes, 0, header.length);
        in.readFully(frameBytes, header.length, frameBytes.length - header.length);
        return frameBytes;
    }

    private static void writeFrame(Socket socket, Frame frame) throws IOException {
        BytesWriter out = new BytesWriter();
        FrameCodec.write(out, frame);
        socket.getOutputStream().write(out.array(), 0, out.size());
    }

    private static HelloReply acceptedHelloReply(int nodeId, String name) {
        return new HelloReply.Accepted(Hello.VERSION, "test", nodeId, name, 5, null);
    }

    private static Message createVoteReply(long term) {
        return new Message.RequestVoteReply(term, true);
    }

    private static Message createAppendEntries(long term, int entryBytes) {
        List<Entry> entries = List.of(Entry.ofCommand(1, term, new byte[entryBytes]));
        return new Message.AppendEntries(term, 1, 0, 0, entries, 0, 1, 1);
    }

    private Socket acceptAndAnswerHello(HelloReply reply) throws Exception {
        Socket socket = serverSocket.accept();
        Hello hello = (Hello) readFrame(new DataInputStream(socket.getInputStream()));
        assertThat(hello).isEqualTo(Hello.ofPeer("test", 1, "n1", 77).withLayout(InitialLayout.format(topology)));
        writeFrame(socket, reply);
        return socket;
    }

    /**
     * Accepts connections from node 1 until one completes its handshake. Node 1 abandons a connection whose hello is
     * answered too late, and then reconnects.
     */
    private Socket awaitConnection() throws Exception {
        while (true) {
            Socket socket = acceptAndAnswerHello(acceptedHelloReply(2, "n2"));
            await().until(() -> peers.isConnected(2) || socket.getInputStream().available() > 0);
            if (peers.isConnected(2)) {
                return socket;
            }
            socket.close();
        }
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void peerIsFoundAmongTheNewAddressesOfItsName() throws Exception {
        int port = serverSocket.getLocalPort();
        InetAddress refusing = serverSocket.getInetAddress();
        try (ServerSocket otherProgram = new ServerSocket(port, 10, InetAddress.getByName("127.0.0.2"))) {
            Socket old = awaitConnection();
            serverSocket.close();
            serverSocket = new ServerSocket(port, 10, InetAddress.getByName("127.0.0.3"));
            addresses = List.of(refusing, otherProgram.getInetAddress(), serverSocket.getInetAddress());
            old.close();
            otherProgram.accept().close();
            try (Socket socket = awaitConnection()) {
                assertThat(socket.getLocalAddress()).isEqualTo(serverSocket.getInetAddress());
            }
        }
    }

    @Test
    void deferredMessagesAreWrittenInOrderOnceTheyAreDue() throws Exception {
        try (Socket socket = awaitConnection()) {
            long lastTerm = 0;
            while (peers.nextFlushMs() == Long.MAX_VALUE && lastTerm < 1_000) {
                peers.sendDeferrable(1, 2, createAppendEntries(++lastTerm, 10));
                peers.flush();
            }
            assertThat(peers.nextFlushMs()).as("a message is deferred").isLessThan(Long.MAX_VALUE);
            await().until(() -> MonotonicClock.nowMs() >= peers.nextFlushMs());
            peers.flush();

            DataInputStream in = new DataInputStream(socket.getInputStream());
            for (long term = 1; term <= lastTerm; ) {
                for (InboundMessage inbound : PeerCodec.readAll(((Frame.Peer) readFrame(in)).body(), 1)) {
                    assertThat(inbound.message().term()).isEqualTo(term++);
                }
            }
        }
    }

    @Test
    void flushSendsVotesInOneFrameThenLogEntriesInAnother() throws Exception {
        try (Socket socket = awaitConnection()) {
            peers.send(1, 2, createAppendEntries(1, 10));
            peers.send(2, 2, createAppendEntries(2, 10));
            peers.send(1, 2, createVoteReply(3));
            peers.send(2, 2, createVoteReply(4));
            peers.flush();
            DataInputStream in = new DataInputStream(socket.getInputStream());
            Frame.Peer votes = (Frame.Peer) readFrame(in);
            assertThat(PeerCodec.readAll(votes.body(), 1))
                    .extracting(inbound -> inbound.message().term())
                    .containsExactly(3L, 4L);
            Frame.Peer appends = (Frame.Peer) readFrame(in);
            assertThat(PeerCodec.readAll(appends.body(), 1))
                    .extracting(InboundMessage::groupId)
                    .containsExactly(1, 2);
        }
    }

    /**
     * If a corrupt length went undetected and were too large, the receiver would wait for the rest of the frame and
     * treat all later frames as its body.
     */
    @Test
    void A6_anyBitFlipInFrameLengthClosesConnectionImmediately() throws Exception {
        byte[] frame;
        try (Socket socket = awaitConnection()) {
            peers.send(1, 2, createAppendEntries(1, 100));
            peers.flush();
            frame = readFrameBytes(new DataInputStream(socket.getInputStream()));
        }
        for (int bit = 0; bit < 32; bit++) {
            byte[] corrupt = frame.clone();
            corrupt[bit / 8] ^= (byte) (1 << bit % 8);
            FrameDecoder decoder = new FrameDecoder(1000);
            EmbeddedChannel receiver = new EmbeddedChannel(new FrameEncoder(), decoder);
            decoder.completeHandshake();
            receiver.writeInbound(Unpooled.wrappedBuffer(corrupt));
            assertThat(receiver.isOpen()).as("bit %d", bit).isFalse();
            assertThat(receiver.<Frame>readInbound()).isNull();
            receiver.finishAndReleaseAll();
        }
    }

    /**
     * A disconnected peer of an older release must still count as old, because it would find log entries that it cannot
     * decode when it returns.
     */
    @Test
    void disconnectedPeerKeepsItsLastKnownProtocolVersion() throws Exception {
        assertThat(peers.protocolVersionOf(2)).as("never seen").isZero();
        try (Socket socket =
                acceptAndAnswerHello(new HelloReply.Accepted(Hello.OLDEST_VERSION, "test", 2, "n2", 5, null))) {
            await().until(() -> peers.isConnected(2));
            assertThat(socket.isConnected()).isTrue();
        }
        await().until(() -> !peers.isConnected(2));
        assertThat(peers.protocolVersionOf(2)).isEqualTo(Hello.OLDEST_VERSION);
        awaitConnection().close();
        assertThat(peers.protocolVersionOf(2)).as("restarted").isEqualTo(Hello.VERSION);
    }

    /**
     * A peer that was down when this node lost its disk may accept the node's connection before another peer reports
     * that the cluster has already been bootstrapped. That handshake must not count towards bootstrapping the cluster
     * again.
     */
    @Test
    void D19_peerThatReadmitsWipedNodeDoesNotCountForBootstrap() throws Exception {
        HelloReply reply = new HelloReply.Accepted(Hello.VERSION, "test", 2, "n2", 5, topology.shardMap());
        try (Socket socket = acceptAndAnswerHello(reply)) {
            await().until(() -> peers.isConnected(2));
            assertThat(peers.isRejectedForDiskLoss()).isTrue();
            assertThat(peers.hasHandshakedWith(2)).isFalse();
            assertThat(socket.isConnected()).isTrue();
        }
        awaitConnection().close();
        assertThat(peers.hasHandshakedWith(2)).isTrue();
    }

    @Test
    void reconnectsAfterConnectionIsLost() throws Exception {
        awaitConnection().close();
        try (Socket reconnected = awaitConnection()) {
            assertThat(reconnected.isConnected()).isTrue();
        }
    }

    /** The peer's operating system may keep accepting data even though the peer process no longer responds. */
    @Test
    void reconnectsWhenPeerDoesNotReplyForTooLong() throws Exception {
        try (Socket unresponsive = awaitConnection()) {
            CompletableFuture<Socket> reconnection = CompletableFuture.supplyAsync(() -> {
                try {
                    return acceptAndAnswerHello(acceptedHelloReply(2, "n2"));
                } catch (Exception e) {
                    throw new IllegalStateException(e);
                }
            });
            await().atMost(40, TimeUnit.SECONDS).until(() -> {
                peers.send(1, 2, createAppendEntries(1, 0));
                peers.flush();
                return reconnection.isDone();
            });
            assertThat(unresponsive.isConnected()).isTrue();
            reconnection.get().close();
        }
    }

    @Test
    void R19_connectionToNodeWithUnexpectedIdentityIsClosed() throws Exception {
        for (HelloReply reply : List.of(
                acceptedHelloReply(3, "n3"),
                acceptedHelloReply(2, "n3"),
                new HelloReply.Accepted(Hello.VERSION, "other", 2, "n2", 5, null),
                new HelloReply.Refused(HelloReply.Code.WRONG_CLUSTER, "go away"))) {
            try (Socket socket = acceptAndAnswerHello(reply)) {
                assertThat(socket.getInputStream().read()).as("closed").isEqualTo(-1);
                assertThat(peers.isConnected(2)).isFalse();
            }
        }
    }

    private void sendFaultRequest(Request.OfFaults request) throws Exception {
        FaultRequestHandler handler = new FaultRequestHandler("n1", faults);
        CompletableFuture<Response> response = new CompletableFuture<>();
        eventLoops.next().execute(() -> handler.handle(request, response::complete));
        assertThat(response.get(10, TimeUnit.SECONDS)).isInstanceOf(Response.FaultsReply.class);
    }

    @Test
    void A10_queuedMessagesAreNotDeliveredAfterLinkCutIsAcknowledged() throws Exception {
        try (Socket socket = awaitConnection()) {
            for (int i = 0; i < 30; i++) {
                peers.send(1, 2, createAppendEntries(i, 1 << 20));
                peers.flush();
            }
            await().until(() -> peers.queuedBytes(2) > 0);
            // This message is buffered but has not been flushed to the send queue yet.
            peers.send(1, 2, createVoteReply(8));
            sendFaultRequest(new Request.InjectFault("f1", "", List.of(new Fault.Cut(1, 2)), 0, 1));
            peers.flush();
            peers.send(1, 2, createVoteReply(9));
            peers.flush();
            int alreadyDelivered = socket.getInputStream().available();
            assertThat(countBytesUntilClosed(socket))
                    .as("only the bytes that were delivered before the cut")
                    .isEqualTo(alreadyDelivered);
            await().untilAsserted(() -> assertThat(peers.queuedBytes(2)).isZero());
        }
        serverSocket.setSoTimeout(500);
        assertThatThrownBy(serverSocket::accept)
                .as("no reconnect while the link is cut")
                .isInstanceOf(SocketTimeoutException.class);
        serverSocket.setSoTimeout(0);
        sendFaultRequest(new Request.HealFaults("f1"));
        try (Socket reconnected = awaitConnection()) {
            assertThat(reconnected.isConnected()).isTrue();
        }
    }

    private static long countBytesUntilClosed(Socket socket) {
        byte[] buffer = new byte[64 << 10];
        long count = 0;
        try {
            for (int n = 0; n >= 0; n = socket.getInputStream().read(buffer)) {
                count += n;
            }
        } catch (IOException reset) {
            assertThat(reset).hasMessageContaining("reset");
        }
        return count;
    }

    @Test
    void A10_doesNotWaitForHelloReplyWhenInboundDirectionIsCut() throws Exception {
        // The test never answers the hello (handshake request) on this first connection.
        Socket first = serverSocket.accept();
        sendFaultRequest(new Request.InjectFault("f1", "", List.of(new Fault.Cut(2, 1)), 0, 1));
        first.close();
        try (Socket socket = serverSocket.accept()) {
            assertThat(readFrame(new DataInputStream(socket.getInputStream()))).isInstanceOf(Hello.class);
            await().until(() -> peers.isConnected(2));
            // If the peer replies despite the injected partition, the reply is ignored and the handshake must be
            // repeated.
            writeFrame(socket, acceptedHelloReply(2, "n2"));
            sendFaultRequest(new Request.HealFaults("f1"));
        }
        acceptAndAnswerHello(acceptedHelloReply(2, "n2")).close();
    }

    @Test
    void A2_peerThatNeverReadsUsesBoundedMemoryAndVotesStillFit() throws Exception {
        long maxQueuedBytes = memory.peerWindowBytes(1) + MemoryBudget.MAX_MESSAGE_BYTES;
        try (Socket socket = awaitConnection()) {
            for (int i = 0; i < 200; i++) {
                peers.send(1, 2, createAppendEntries(i, 1 << 20));
                peers.flush();
                assertThat(peers.queuedBytes(2)).isLessThan(maxQueuedBytes + (2 << 20));
            }
            await().until(() -> {
                // Keep sending until the send queue stays full, because the operating system eventually accepts some of
                // the queued data.
                peers.send(1, 2, createAppendEntries(200, 1 << 20));
                peers.flush();
                return peers.queuedBytes(2) >= maxQueuedBytes;
            });
            assertThat(peers.capacityBytes(2))
                    .as("leaders hold back their entries")
                    .isNegative();
            peers.send(1, 2, createVoteReply(1000));
            peers.flush();
            DataInputStream in = new DataInputStream(socket.getInputStream());
            await().until(() -> PeerCodec.readAll(((Frame.Peer) readFrame(in)).body(), 1)
                            .get(0)
                            .message()
                            .term()
                    == 1000);
            await().until(() -> peers.queuedBytes(2) == 0);
        }
    }
}
