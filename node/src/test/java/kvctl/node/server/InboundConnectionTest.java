package kvctl.node.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import kvctl.node.auth.AccessPolicy;
import kvctl.node.auth.KnownPeers;
import kvctl.node.auth.LocalUserGuard;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.fault.FaultRegistry;
import kvctl.node.fault.PartitionFilter;
import kvctl.node.flow.PendingRequest;
import kvctl.node.loop.Inbox;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.memory.MemoryShare;
import kvctl.node.net.FrameDecoder;
import kvctl.node.net.FrameEncoder;
import kvctl.node.topology.JvmMemory;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Change;
import kvctl.protocol.Fault;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.RefusalFact;
import kvctl.protocol.RefusalText;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a native protocol connection without a main loop behind it, so that the client's requests stay queued in the
 * inbox.
 */
class InboundConnectionTest {
    private final Topology topology = Topology.defaults("test", 1, 1, 7101);
    private NodeIdentity self =
            new NodeIdentity("test", topology, topology.node(1), 1, new KnownPeers(), AccessPolicy.OPEN, null);

    private final AtomicReference<Throwable> fatalError = new AtomicReference<>();

    private EmbeddedChannel connectWithHello(Inbox inbox) throws ProtocolException {
        return connectWithHello(inbox, FaultRegistry.createDisabled());
    }

    private EmbeddedChannel connectWithHello(Inbox inbox, FaultRegistry faults) throws ProtocolException {
        return connectWithHello(createServer(inbox).withFaultRegistry(faults));
    }

    private Server createServer(Inbox inbox) {
        return new Server(
                self,
                inbox,
                () -> topology.shardMap(),
                new MemoryBudget(JvmMemory.DEFAULT_HEAP_BYTES),
                1000,
                fatalError::set);
    }

    private EmbeddedChannel connectWithHello(Server server) throws ProtocolException {
        EmbeddedChannel channel =
                new EmbeddedChannel(new FrameDecoder(1000), new FrameEncoder(), new InboundConnection(server));
        send(channel, Hello.ofClient("test", "c"));
        assertThat(readSentFrames(channel)).singleElement().isInstanceOf(HelloReply.Accepted.class);
        return channel;
    }

    private static void send(EmbeddedChannel channel, Frame frame) {
        BytesWriter out = new BytesWriter();
        FrameCodec.write(out, frame);
        channel.writeInbound(Unpooled.wrappedBuffer(out.toBytes()));
    }

    private static List<Frame> readSentFrames(EmbeddedChannel channel) throws ProtocolException {
        List<Frame> frames = new ArrayList<>();
        for (ByteBuf next = channel.readOutbound(); next != null; next = channel.readOutbound()) {
            byte[] bytes = ByteBufUtil.getBytes(next);
            next.release();
            frames.add(FrameCodec.read(bytes, FrameCodec.HEADER_BYTES, bytes.length - FrameCodec.HEADER_BYTES));
        }
        return frames;
    }

    private static void assertBusy(List<Frame> frames, long correlationId) {
        assertThat(frames).singleElement().isInstanceOfSatisfying(Frame.Answer.class, response -> {
            assertThat(response.correlationId()).isEqualTo(correlationId);
            assertThat(((Response.Refused) response.response()).code()).isEqualTo(Response.Code.BUSY);
        });
    }

    @Test
    void A1_requestOverInFlightLimitIsRejectedUntilAnotherCompletes() throws ProtocolException {
        Inbox inbox = new Inbox(10, 1000, 10_000, 100 << 20);
        EmbeddedChannel channel = connectWithHello(inbox);
        for (int i = 1; i <= InboundConnection.MAX_IN_FLIGHT; i++) {
            send(channel, new Frame.Ask(i, 1000, new Request.GetMap()));
        }
        assertThat(readSentFrames(channel)).isEmpty();
        send(channel, new Frame.Ask(5000, 1000, new Request.GetMap()));
        assertBusy(readSentFrames(channel), 5000);

        List<PendingRequest> requests = new ArrayList<>();
        inbox.drain(new ArrayList<>(), requests, 1, Long.MAX_VALUE);
        requests.get(0).respond(new Response.Ok());
        send(channel, new Frame.Ask(5001, 1000, new Request.GetMap()));
        assertThat(readSentFrames(channel)).isEmpty();
        send(channel, new Frame.Ask(5002, 1000, new Request.GetMap()));
        assertBusy(readSentFrames(channel), 5002);
    }

    @Test
    void A1_largeRequestIsReadOnlyOnceItHasMemoryAndSmallOnesDoNotWait() throws ProtocolException {
        Inbox inbox = new Inbox(10, 1000, 10_000, 100 << 20);
        Server server = createServer(inbox);
        EmbeddedChannel large = connectWithHello(server);
        IntStream.rangeClosed(1, 3).forEach(id -> send(large, largePut(id, 60_000)));
        send(connectWithHello(server), new Frame.Ask(9, 1000, new Request.GetMap()));

        List<PendingRequest> requests = drain(inbox);
        assertThat(requests).extracting(PendingRequest::correlationId).containsExactly(1L, 2L, 9L);
        assertThat(large.config().isAutoRead()).isFalse();
        requests.forEach(request -> request.respond(new Response.Ok()));
        large.runPendingTasks();

        assertThat(large.config().isAutoRead()).isTrue();
        assertThat(drain(inbox)).singleElement().satisfies(last -> last.respond(new Response.Ok()));
        assertThat(server.memoryBudget().share(Share.REQUESTS).usedBytes()).isZero();
    }

    @Test
    void A4_largeRequestThatGetsNoMemoryInTimeIsRejectedBeforeItsDeadline() throws ProtocolException {
        Inbox inbox = new Inbox(10, 1000, 10_000, 100 << 20);
        EmbeddedChannel channel = connectWithHello(inbox);
        channel.freezeTime();
        IntStream.rangeClosed(1, 3).forEach(id -> send(channel, largePut(id, 1000)));
        send(channel, new Frame.Ask(4, 1000, new Request.GetMap()));

        channel.advanceTimeBy(950, TimeUnit.MILLISECONDS);
        channel.runPendingTasks();

        assertBusy(readSentFrames(channel), 3);
        assertThat(drain(inbox)).extracting(PendingRequest::correlationId).containsExactly(1L, 2L, 4L);
    }

    @Test
    void connectionThatClosesWhileItWaitsKeepsNoMemory() throws ProtocolException {
        Inbox inbox = new Inbox(10, 1000, 10_000, 100 << 20);
        Server server = createServer(inbox);
        EmbeddedChannel channel = connectWithHello(server);
        IntStream.rangeClosed(1, 3).forEach(id -> send(channel, largePut(id, 60_000)));

        channel.pipeline().close();
        drain(inbox).forEach(request -> request.respond(new Response.Ok()));
        channel.runPendingTasks();

        assertThat(server.memoryBudget().share(Share.REQUESTS).usedBytes()).isZero();
    }

    @Test
    void responseToAnotherNodesGatewayCountsBeforeEventLoopWritesIt() {
        Inbox inbox = new Inbox(10, 1000, 10_000, 100 << 20);
        FaultRegistry faults = new FaultRegistry(1, 2, true);
        Server server = createServer(inbox).withFaultRegistry(faults);
        EmbeddedChannel channel = new EmbeddedChannel(
                PartitionFilter.forInboundConnection(faults),
                new FrameDecoder(1000),
                new FrameEncoder(),
                new InboundConnection(server));
        send(channel, Hello.ofClient("test", "n2").placedAt(2));
        send(channel, new Frame.Ask(1, 1000, new Request.GetMap()));
        MemoryShare responses = server.memoryBudget().share(Share.RESPONSES);

        drain(inbox).get(0).respond(new Response.Value(new byte[1 << 20], 1, 1, 1, 0));

        assertThat(responses.usedBytes()).isGreaterThan(1 << 20);
        channel.runPendingTasks();
        assertThat(responses.usedBytes()).isZero();
        assertThat(responses.peakBytes()).isLessThan(2 << 20);
        assertThat(channel.finishAndReleaseAll()).isTrue();
    }

    private static Frame largePut(long id, long timeoutMs) {
        return new Frame.Ask(
                id,
                timeoutMs,
                new Request.Put(new Request.WriteId(1, 1, id, 0), new byte[1], new byte[Limits.MAX_VALUE_BYTES]));
    }

    private static List<PendingRequest> drain(Inbox inbox) {
        List<PendingRequest> requests = new ArrayList<>();
        inbox.drain(new ArrayList<>(), requests, Integer.MAX_VALUE, Long.MAX_VALUE);
        return requests;
    }

    @Test
    void A10_reconfigurationAndFaultInjectionRequireAdminToken(@TempDir Path directory) throws Exception {
        Files.writeString(directory.resolve(NodeFiles.ADMIN_TOKEN_FILE), "secret\n");
        self = new NodeIdentity(
                "test", topology, topology.node(1), 1, new KnownPeers(), AccessPolicy.readTokenFiles(directory), null);
        EmbeddedChannel channel = connectWithHello(new Inbox(10, 1000, 10, 1000), new FaultRegistry(1, 1, true));
        for (Request request : List.of(
                new Request.InjectFault("f1", "", List.of(new Fault.FailingDisk(1)), 0, 1),
                new Request.HealFaults(""),
                new Request.SendProbe(2, 1),
                new Request.TransferLeadership(1, 2),
                new Request.SetMigrationSettings(true, 0),
                new Request.Reconfigure(1, 1, 0, false, new Change.Leave(List.of("g1"))))) {
            send(channel, new Frame.Ask(1, 1000, request));
            assertThat(readSentFrames(channel)).singleElement().isInstanceOfSatisfying(Frame.Answer.class, response -> {
                Response.Refused refused = (Response.Refused) response.response();
                assertThat(refused.code()).isEqualTo(Response.Code.FORBIDDEN);
                assertThat(refused.message()).isEqualTo("Only the administrator's token allows this on n1.");
            });
        }
        send(channel, new Frame.Ask(1, 1000, new Request.ListFaults()));
        assertThat(readSentFrames(channel))
                .singleElement()
                .isInstanceOfSatisfying(
                        Frame.Answer.class,
                        response -> assertThat(response.response()).isInstanceOf(Response.FaultsReply.class));
    }

    /** An embedded channel has no socket, like a Windows program under WSL. */
    @Test
    @EnabledOnOs(OS.LINUX)
    void clientWithoutASocketIsNotTakenForAnotherUser() throws Exception {
        Server server = createServer(new Inbox(10, 1000, 2, 100 << 20));
        EmbeddedChannel channel =
                new EmbeddedChannel(new FrameDecoder(1000), new FrameEncoder(), new InboundConnection(server));
        try (LocalUserGuard guard = LocalUserGuard.open(self, new InetSocketAddress("127.0.0.1", 0))) {
            guard.identify(channel);
        }
        send(channel, Hello.ofClient("test", "c"));
        HelloReply.Refused refusal =
                (HelloReply.Refused) readSentFrames(channel).getFirst();
        assertThat(refusal.code()).isEqualTo(HelloReply.Code.FORBIDDEN);
        assertThat(refusal.message()).startsWith("n1 cannot tell which user").contains("WSL", "token");
    }

    @Test
    void R18_linkageErrorFromReplacedJarIsFatal() throws ProtocolException {
        Inbox inbox = new Inbox(10, 1000, 2, 100 << 20);
        connectWithHello(inbox).pipeline().fireExceptionCaught(new ProtocolException("a bad frame"));
        assertThat(fatalError).hasNullValue();
        NoClassDefFoundError linkageError = new NoClassDefFoundError("kvctl/protocol/Request$Put");
        connectWithHello(inbox).pipeline().fireExceptionCaught(linkageError);
        assertThat(fatalError).hasValue(linkageError);
    }

    @Test
    void A1_requestIsRejectedAsBusyWhenInboxIsFull() throws ProtocolException {
        EmbeddedChannel channel = connectWithHello(new Inbox(10, 1000, 2, 100 << 20));
        for (int i = 1; i <= 3; i++) {
            send(channel, new Frame.Ask(i, 1000, new Request.GetMap()));
        }
        List<Frame> frames = readSentFrames(channel);
        assertBusy(frames, 3);
        assertThat(((Frame.Answer) frames.get(0)).response())
                .isEqualTo(RefusalFact.QUEUE_FULL.refuse("n1" + RefusalText.QUEUE_FULL));
    }
}
