package kvctl.node.external.tcp;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import java.io.Closeable;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import kvctl.node.fault.FaultRequestHandler;
import kvctl.node.fault.Faults;
import kvctl.protocol.Fault;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests a proxied connection from node 1 to node 2, using real sockets and the fault registries of both nodes. */
@Timeout(60)
final class LinkProxyTest {
    private static final int SILENCE_MS = 100;

    private final EventLoopGroup threads = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final EventLoop loop = threads.next();
    private final List<Faults> faults = List.of(Faults.ofStreams(1, 2), Faults.ofStreams(2, 2));
    private final LinkShaper forth = new LinkShaper(1, 2, id -> faults.get(id - 1));
    private final LinkShaper back = new LinkShaper(2, 1, id -> faults.get(id - 1));
    private final List<Closeable> open = new ArrayList<>();
    private ServerSocket program;
    private InetSocketAddress address;
    private LinkProxy proxy;

    private record Connection(Socket one, Socket two) {}

    @BeforeEach
    void start() throws IOException {
        program = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
        open.add(program);
        try (ServerSocket free = new ServerSocket(0, 0, InetAddress.getLoopbackAddress())) {
            address = (InetSocketAddress) free.getLocalSocketAddress();
        }
        proxy = new LinkProxy(loop, address, forth, back, Throwable::printStackTrace);
        faults.forEach(each -> each.start(loop, new Faults.Links() {
            @Override
            public void obey() {
                forth.refresh();
                back.refresh();
                proxy.obey();
            }

            @Override
            public void probe(int to, long number) {}
        }));
        lead((InetSocketAddress) program.getLocalSocketAddress());
    }

    @AfterEach
    void stop() throws IOException {
        for (Closeable each : open) {
            each.close();
        }
        threads.shutdownGracefully(0, 0, TimeUnit.MILLISECONDS).syncUninterruptibly();
    }

    @Test
    void aProgramThatHasFinishedWritingStillGetsItsReply() throws IOException {
        Connection both = connect();
        write(both.one, "ping");
        both.one.shutdownOutput();
        assertThat(both.two.getInputStream().readAllBytes()).asString(UTF_8).isEqualTo("ping");
        write(both.two, "pong");
        both.two.close();
        assertThat(both.one.getInputStream().readAllBytes()).asString(UTF_8).isEqualTo("pong");
    }

    @Test
    void aCutIsSilenceInOneDirectionAndAStreamWithAGapIsResetWhenHealed() throws IOException {
        Connection used = connect();
        Connection idle = connect();
        inject(new Fault.Cut(1, 2), 2); // Injecting the fault on one of the two nodes is enough.
        write(used.one, "lost");
        assertSilent(used.two);
        write(used.two, "back");
        assertReads(used.one, "back");
        await().until(() ->
                loop.submit(() -> faults.get(1).list().get(0).rules().get(0).hits())
                                .get()
                        > 0);
        heal();
        assertReset(used.one);
        assertReset(used.two);
        write(idle.one, "whole");
        assertReads(idle.two, "whole");
    }

    @Test
    void neitherANewConnectionNorAnEndPassesACut() throws IOException {
        Connection old = connect();
        inject(new Fault.Cut(2, 1), 1, 2);
        old.two.close();
        assertSilent(old.one);
        Socket caller = call();
        assertSilent(caller);
        program.setSoTimeout(SILENCE_MS);
        assertThatThrownBy(program::accept).isInstanceOf(SocketTimeoutException.class);
        heal();
        assertReset(caller);
        assertThat(old.one.getInputStream().read()).isEqualTo(-1);
    }

    @Test
    void aNodeThatIsDownRefusesConnections() throws IOException {
        lead(null);
        await().untilAsserted(() -> assertThatThrownBy(this::call).isInstanceOf(ConnectException.class));
        lead((InetSocketAddress) program.getLocalSocketAddress());
        Connection both = connect();
        write(both.one, "again");
        assertReads(both.two, "again");
    }

    @Test
    void aDelayThatBothEndsKnowCountsOnceAndTheEndComesBehindTheBytes() throws IOException {
        Connection both = connect();
        inject(new Fault.Delay(1, 2, 200, 0), 1, 2);
        assertThat(loop.submit(forth::enter).syncUninterruptibly().getNow()).isEqualTo(200_000_000L);
        long startNs = System.nanoTime();
        write(both.one, "late");
        both.one.close();
        assertThat(both.two.getInputStream().readAllBytes()).asString(UTF_8).isEqualTo("late");
        assertThat(msSince(startNs)).isGreaterThanOrEqualTo(200);
    }

    @Test
    void aClogBlocksTheSenderAndLosesNothing() throws IOException {
        byte[] bytes = new byte[32 << 20];
        new Random(1).nextBytes(bytes);
        ByteBuffer unsent = ByteBuffer.wrap(bytes);
        try (SocketChannel one = SocketChannel.open(address);
                Socket two = program.accept();
                Selector selector = Selector.open()) {
            inject(new Fault.Clog(1, 2), 1, 2);
            one.configureBlocking(false).register(selector, SelectionKey.OP_WRITE);
            while (unsent.hasRemaining() && selector.select(key -> {}, 3 * SILENCE_MS) > 0) {
                one.write(unsent);
            }
            int sent = unsent.position();
            assertThat(sent).as("what the proxy and the system hold").isLessThan(bytes.length / 2);
            assertSilent(two);
            heal();
            assertThat(Arrays.equals(two.getInputStream().readNBytes(sent), Arrays.copyOf(bytes, sent)))
                    .isTrue();
        }
    }

    @Test
    void connectionsShareAThrottleAndTakeTurns() throws IOException {
        Connection bulk = connect();
        Connection other = connect();
        inject(new Fault.Throttle(1, 2, 20_000), 1, 2);
        long startNs = System.nanoTime();
        write(bulk.one, "x".repeat(100_000));
        write(other.one, "y".repeat(4_000));
        assertReads(other.two, "y".repeat(4_000));
        assertReads(bulk.two, "x".repeat(4_000));
        assertThat(msSince(startNs)).as("8,000 bytes at 20,000 a second").isGreaterThanOrEqualTo(390);
        assertThat(bulk.two.getInputStream().available()).isLessThan(90_000);
        heal();
        assertReads(bulk.two, "x".repeat(96_000));
    }

    @Test
    void faultsOfMessagesAreRefusedForStreamsAndAThrottleForMessages() {
        assertThat(ask(faults.get(0), fault(new Fault.Drop(1, 2, 10))))
                .isInstanceOfSatisfying(
                        Response.Refused.class,
                        refused -> assertThat(refused.message()).startsWith("'drop' needs messages"));
        assertThat(ask(new Faults(1, 2, true), fault(new Fault.Throttle(1, 2, 10))))
                .isInstanceOfSatisfying(
                        Response.Refused.class,
                        refused -> assertThat(refused.message()).startsWith("'throttle' needs a program with a port"));
    }

    private void lead(InetSocketAddress target) {
        loop.submit(() -> proxy.lead(target)).syncUninterruptibly();
        // Wait for one more task, because Netty binds the port in a separate event loop task.
        loop.submit(() -> {}).syncUninterruptibly();
    }

    private static Request.InjectFault fault(Fault rule) {
        return new Request.InjectFault("f1", "", List.of(rule), 0, 1);
    }

    private void inject(Fault rule, int... nodeIds) {
        for (int id : nodeIds) {
            assertThat(ask(faults.get(id - 1), fault(rule))).isInstanceOf(Response.FaultsReply.class);
        }
    }

    private void heal() {
        faults.forEach(each -> ask(each, new Request.HealFaults("")));
    }

    private Response ask(Faults node, Request.OfFaults request) {
        CompletableFuture<Response> response = new CompletableFuture<>();
        loop.execute(() -> new FaultRequestHandler("n1", node).answer(request, response::complete));
        return response.join();
    }

    private Socket call() throws IOException {
        Socket socket = new Socket(address.getAddress(), address.getPort());
        open.add(socket);
        return socket;
    }

    private Connection connect() throws IOException {
        Connection both = new Connection(call(), program.accept());
        open.add(both.two);
        return both;
    }

    private static void write(Socket socket, String text) throws IOException {
        socket.getOutputStream().write(text.getBytes(UTF_8));
    }

    private static void assertReads(Socket socket, String text) throws IOException {
        assertThat(socket.getInputStream().readNBytes(text.length()))
                .asString(UTF_8)
                .isEqualTo(text);
    }

    private static void assertSilent(Socket socket) throws IOException {
        socket.setSoTimeout(SILENCE_MS);
        assertThatThrownBy(() -> socket.getInputStream().read()).isInstanceOf(SocketTimeoutException.class);
        socket.setSoTimeout(0);
    }

    private static void assertReset(Socket socket) {
        assertThatThrownBy(() -> socket.getInputStream().read()).isInstanceOf(SocketException.class);
    }

    private static long msSince(long startNs) {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs);
    }
}
