package kvctl.node.net;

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
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import kvctl.node.auth.Access;
import kvctl.node.auth.KnownPeers;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.fault.FaultRequestHandler;
import kvctl.node.fault.Faults;
import kvctl.node.loop.InboundMessage;
import kvctl.node.topology.Topology;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Fault;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameDecoder;
import kvctl.protocol.FrameEncoder;
import kvctl.protocol.Frames;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.raft.Entry;
import kvctl.raft.Message;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the outbound link from node 1 to node 2, which the test simulates with a server socket. */
@Timeout(600)
class PeersTest {
    private ServerSocket port;
    private EventLoopGroup threads;
    private final Faults faults = new Faults(1, 2, true);
    private Topology topology;
    private Peers peers;

    @BeforeEach
    void start() throws IOException {
        port = new ServerSocket(0, 10, InetAddress.getByName("127.0.0.1"));
        topology = Topology.parse(
                "test.yaml",
                "cluster: test\nnodes:\n  n1: { port: 1 }\n  n2: { port: %d }\ngroups: { g1: [n1, n2] }\n"
                        .formatted(port.getLocalPort()));
        threads = new MultiThreadIoEventLoopGroup(1, new DefaultThreadFactory("net", true), NioIoHandler.newFactory());
        peers = new Peers(
                new NodeIdentity("test", topology, topology.node(1), 77, new KnownPeers(), Access.OPEN, null),
                threads,
                Runnable::run,
                faults,
                () -> {});
        faults.start(threads.next(), new Faults.Links() {
            @Override
            public void obey() {
                peers.obey();
            }

            @Override
            public void probe(int to, long number) {
                peers.probe(to, number);
            }
        });
        peers.start();
    }

    @AfterEach
    void stop() throws IOException {
        peers.close();
        threads.shutdownGracefully(0, 100, TimeUnit.MILLISECONDS).awaitUninterruptibly();
        port.close();
    }

    private static Frame read(DataInputStream in) throws Exception {
        byte[] whole = readBytes(in);
        return Frames.read(whole, Frames.HEADER_BYTES, whole.length - Frames.HEADER_BYTES);
    }

    private static byte[] readBytes(DataInputStream in) throws Exception {
        byte[] header = new byte[Frames.HEADER_BYTES];
        in.readFully(header);
        byte[] whole = new byte[Frames.HEADER_BYTES + Frames.readBodyLength(header, 0, Limits.MAX_FRAME_BYTES)];
        System.arraycopy(header, 0, whole, 0, header.length);
        in.readFully(whole, header.length, whole.length - header.length);
        return whole;
    }

    private static void write(Socket socket, Frame frame) throws IOException {
        BytesWriter out = new BytesWriter();
        Frames.write(out, frame);
        socket.getOutputStream().write(out.array(), 0, out.size());
    }

    private static HelloReply accept(int nodeId, String name) {
        return new HelloReply.Accepted(Hello.VERSION, "test", nodeId, name, 5, null);
    }

    private static Message vote(long term) {
        return new Message.RequestVoteReply(term, true);
    }

    private static Message append(long term, int entryBytes) {
        List<Entry> entries = List.of(Entry.command(1, term, new byte[entryBytes]));
        return new Message.AppendEntries(term, 1, 0, 0, entries, 0, 1, 1);
    }

    private Socket accepted(HelloReply reply) throws Exception {
        Socket socket = port.accept();
        Hello hello = (Hello) read(new DataInputStream(socket.getInputStream()));
        assertThat(hello).isEqualTo(Hello.ofPeer("test", 1, "n1", 77));
        write(socket, reply);
        return socket;
    }

    /**
     * Accepts connections from node 1 until one completes its handshake. Node 1 abandons a connection whose hello is
     * answered too late, and then reconnects.
     */
    private Socket connected() throws Exception {
        while (true) {
            Socket socket = accepted(accept(2, "n2"));
            await().until(() -> peers.isConnected(2) || socket.getInputStream().available() > 0);
            if (peers.isConnected(2)) {
                return socket;
            }
            socket.close();
        }
    }

    @Test
    void messagesOfATurnGoInOneFramePerLaneAndVotesFirst() throws Exception {
        try (Socket socket = connected()) {
            peers.send(1, 2, append(1, 10));
            peers.send(2, 2, append(2, 10));
            peers.send(1, 2, vote(3));
            peers.send(2, 2, vote(4));
            peers.flush();
            DataInputStream in = new DataInputStream(socket.getInputStream());
            Frame.Peer votes = (Frame.Peer) read(in);
            assertThat(PeerCodec.readAll(votes.body(), 1))
                    .extracting(mail -> mail.message().term())
                    .containsExactly(3L, 4L);
            Frame.Peer appends = (Frame.Peer) read(in);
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
    void A6_whicheverBitOfALengthIsFlippedTheConnectionEndsAtOnce() throws Exception {
        byte[] frame;
        try (Socket socket = connected()) {
            peers.send(1, 2, append(1, 100));
            peers.flush();
            frame = readBytes(new DataInputStream(socket.getInputStream()));
        }
        for (int bit = 0; bit < 32; bit++) {
            byte[] damaged = frame.clone();
            damaged[bit / 8] ^= (byte) (1 << bit % 8);
            FrameDecoder decoder = new FrameDecoder(1000);
            EmbeddedChannel receiver = new EmbeddedChannel(new FrameEncoder(), decoder);
            decoder.completeHandshake();
            receiver.writeInbound(Unpooled.wrappedBuffer(damaged));
            assertThat(receiver.isOpen()).as("bit %d", bit).isFalse();
            assertThat(receiver.<Frame>readInbound()).isNull();
            receiver.finishAndReleaseAll();
        }
    }

    @Test
    void aPeerOfAnOlderVersionGetsLengthsAsTheyWere() throws Exception {
        try (Socket socket = accepted(new HelloReply.Accepted(Hello.SEALS - 1, "test", 2, "n2", 5, null))) {
            await().until(() -> peers.isConnected(2));
            peers.send(1, 2, append(1, 100));
            peers.flush();
            byte[] frame = readBytes(new DataInputStream(socket.getInputStream()));
            assertThat(ByteBuffer.wrap(frame).getInt()).isEqualTo(frame.length - Frames.HEADER_BYTES);
        }
    }

    /**
     * A disconnected peer of an older release must still count as old, because it would find log entries that it cannot
     * decode when it returns.
     */
    @Test
    void aPeerThatIsGoneIsAsOldAsItWas() throws Exception {
        assertThat(peers.older(Hello.VERSION, false)).as("never seen").isNull();
        assertThat(peers.allNodesSupport(Hello.OLDEST_VERSION)).as("never seen").isFalse();
        try (Socket socket = accepted(new HelloReply.Accepted(Hello.VERSION - 1, "test", 2, "n2", 5, null))) {
            await().until(() -> peers.isConnected(2));
            assertThat(peers.older(Hello.VERSION, true)).isEqualTo("n2");
            assertThat(socket.isConnected()).isTrue();
        }
        await().until(() -> !peers.isConnected(2));
        assertThat(peers.older(Hello.VERSION, true)).isNull();
        assertThat(peers.older(Hello.VERSION, false)).isEqualTo("n2");
        assertThat(peers.allNodesSupport(Hello.VERSION)).isFalse();
        connected().close();
        assertThat(peers.older(Hello.VERSION, false)).as("restarted").isNull();
        assertThat(peers.allNodesSupport(Hello.VERSION)).isTrue();
    }

    /**
     * A peer that was down when this node lost its disk may accept the node before another peer reports that the
     * cluster has already been bootstrapped.
     */
    @Test
    void D19_aPeerThatLetsThisNodeInWithAnotherDiskBeginsNothingWithIt() throws Exception {
        HelloReply reply = new HelloReply.Accepted(Hello.VERSION, "test", 2, "n2", 5, topology.shardMap());
        try (Socket socket = accepted(reply)) {
            await().until(() -> peers.isConnected(2));
            assertThat(peers.isRefused()).isTrue();
            assertThat(peers.hasMet(2)).isFalse();
            assertThat(socket.isConnected()).isTrue();
        }
        connected().close();
        assertThat(peers.hasMet(2)).isTrue();
    }

    @Test
    void aLostConnectionIsDialledAgain() throws Exception {
        connected().close();
        try (Socket again = connected()) {
            assertThat(again.isConnected()).isTrue();
        }
    }

    /** The peer's operating system may keep accepting data even though the peer process no longer responds. */
    @Test
    void aPeerThatOwesAnAnswerForLongIsDialledAgain() throws Exception {
        try (Socket silent = connected()) {
            CompletableFuture<Socket> again = CompletableFuture.supplyAsync(() -> {
                try {
                    return accepted(accept(2, "n2"));
                } catch (Exception e) {
                    throw new IllegalStateException(e);
                }
            });
            await().atMost(40, TimeUnit.SECONDS).until(() -> {
                peers.send(1, 2, append(1, 0));
                peers.flush();
                return again.isDone();
            });
            assertThat(silent.isConnected()).isTrue();
            again.get().close();
        }
    }

    @Test
    void R19_aNodeThatIsNotTheOneThatWasDialledGetsNothing() throws Exception {
        for (HelloReply reply : List.of(
                accept(3, "n3"),
                accept(2, "n3"),
                new HelloReply.Accepted(Hello.VERSION, "other", 2, "n2", 5, null),
                new HelloReply.Refused(HelloReply.Code.WRONG_CLUSTER, "go away"))) {
            try (Socket socket = accepted(reply)) {
                assertThat(socket.getInputStream().read()).as("closed").isEqualTo(-1);
                assertThat(peers.isConnected(2)).isFalse();
            }
        }
    }

    private void ask(Request.OfFaults request) throws Exception {
        FaultRequestHandler door = new FaultRequestHandler("n1", faults);
        CompletableFuture<Response> answer = new CompletableFuture<>();
        threads.next().execute(() -> door.answer(request, answer::complete));
        assertThat(answer.get(10, TimeUnit.SECONDS)).isInstanceOf(Response.FaultsReply.class);
    }

    @Test
    void A10_whatIsQueuedWhenACutIsAcknowledgedDoesNotCross() throws Exception {
        try (Socket socket = connected()) {
            for (int i = 0; i < 30; i++) {
                peers.send(1, 2, append(i, 1 << 20));
                peers.flush();
            }
            await().until(() -> peers.queuedBytes(2) > 0);
            // This message is buffered but has not been flushed to the send queue yet.
            peers.send(1, 2, vote(8));
            ask(new Request.InjectFault("f1", "", List.of(new Fault.Cut(1, 2)), 0, 1));
            peers.flush();
            peers.send(1, 2, vote(9));
            peers.flush();
            int atTheReceiver = socket.getInputStream().available();
            assertThat(received(socket)).as("what its system had already").isEqualTo(atTheReceiver);
            await().untilAsserted(() -> assertThat(peers.queuedBytes(2)).isZero());
        }
        port.setSoTimeout(500);
        assertThatThrownBy(port::accept).as("not dialled").isInstanceOf(SocketTimeoutException.class);
        port.setSoTimeout(0);
        ask(new Request.HealFaults("f1"));
        try (Socket again = connected()) {
            assertThat(again.isConnected()).isTrue();
        }
    }

    private static long received(Socket socket) {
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
    void A10_anAnswerThatIsCutOffIsNotWaitedFor() throws Exception {
        Socket first = port.accept(); // The hello on this connection is never answered.
        ask(new Request.InjectFault("f1", "", List.of(new Fault.Cut(2, 1)), 0, 1));
        first.close();
        try (Socket socket = port.accept()) {
            assertThat(read(new DataInputStream(socket.getInputStream()))).isInstanceOf(Hello.class);
            await().until(() -> peers.isConnected(2));
            // If the peer replies despite the cut, the reply is ignored and the handshake must be repeated.
            write(socket, accept(2, "n2"));
            ask(new Request.HealFaults("f1"));
        }
        accepted(accept(2, "n2")).close();
    }

    @Test
    void A2_aPeerThatNeverReadsCostsABoundedAmountAndVotesStillFit() throws Exception {
        try (Socket socket = connected()) {
            for (int i = 0; i < 200; i++) {
                peers.send(1, 2, append(i, 1 << 20));
                peers.flush();
                assertThat(peers.queuedBytes(2)).isLessThan(Peers.LOG_QUEUE_BYTES + (2 << 20));
            }
            await().until(() -> {
                // Keep sending, because the operating system eventually accepts some of the queued
                // data.
                peers.send(1, 2, append(200, 1 << 20));
                peers.flush();
                return peers.queuedBytes(2) >= Peers.LOG_QUEUE_BYTES;
            });
            peers.send(1, 2, vote(1000));
            peers.flush();
            DataInputStream in = new DataInputStream(socket.getInputStream());
            await().until(() -> PeerCodec.readAll(((Frame.Peer) read(in)).body(), 1)
                            .get(0)
                            .message()
                            .term()
                    == 1000);
            await().until(() -> peers.queuedBytes(2) == 0);
        }
    }
}
