package kvctl.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the client over real TCP sockets against fake nodes. */
@Timeout(600)
class SocketClientTest {
    private final FakeCluster cluster = new FakeCluster(4, 1, 2, 3);
    private final List<FakeSocketNode> nodes = new ArrayList<>();
    private KvClient client;

    @BeforeEach
    void startNodesAndClient() throws Exception {
        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            FakeSocketNode node = new FakeSocketNode(cluster, nodeId, 0);
            nodes.add(node);
            cluster.ports.put(nodeId, node.port());
        }
        client = KvClient.builder()
                .endpoints(List.of(address(2)))
                .requestTimeout(Duration.ofSeconds(20))
                .build();
    }

    @AfterEach
    void stopNodesAndClient() throws Exception {
        client.close();
        for (FakeSocketNode node : nodes) {
            node.close();
        }
    }

    private String address(int nodeId) {
        return "127.0.0.1:" + cluster.ports.get(nodeId);
    }

    @Test
    void everyOperationRoundTrips() {
        assertThat(client.get("a")).isNull();
        assertThat(client.put("a", "1").done()).isTrue();
        Result appended = client.append(utf8("a"), utf8("2"));
        Result read = client.get(utf8("a"));
        assertThat(read.value()).isEqualTo(utf8("12"));
        assertThat(read.version()).isEqualTo(appended.version());
        assertThat(read.node()).isEqualTo("n1");
        assertThat(read.groupId()).isEqualTo(1);
        assertThat(client.cas(utf8("a"), 99, utf8("x")).done()).isFalse();
        assertThat(client.cas(utf8("a"), read.version(), utf8("x")).done()).isTrue();
        assertThat(client.delete(utf8("a")).done()).isTrue();
        assertThat(client.delete(utf8("a")).done()).isFalse();
        assertThat(client.await(client.admin().shardMapAsync()).clusterId()).isEqualTo("toy");
        assertThat(client.await(client.admin().statusAsync(3)).name()).isEqualTo("n3");
        assertThat(client.await(client.admin().statusAsync(address(2))).name()).isEqualTo("n2");
        assertThat(client.await(client.admin().transferLeadershipAsync(1, 2)).response())
                .isEqualTo(new Response.Ok());
        assertThat(client.inFlight()).isZero();
    }

    @Test
    void blockingCallThrowsWithCallersStackTrace() {
        cluster.interceptor = (nodeId, request) -> request instanceof Request.Write ? FakeCluster.NO_RESPONSE : null;
        client.get("a");
        CompletableFuture<Result> put = client.putAsync("a", "1");
        client.close();
        KvException original = KvClient.failure(put.handle((result, e) -> e).join());

        KvException thrown = catchThrowableOfType(KvException.class, () -> client.await(put));
        assertThat(thrown.getStackTrace())
                .anyMatch(frame -> frame.getMethodName().equals("blockingCallThrowsWithCallersStackTrace"));
        assertThat(thrown).hasMessage(original.getMessage()).hasNoCause();
        assertThat(thrown.code()).isEqualTo(original.code());
        assertThat(thrown.outcome()).isEqualTo(KvException.Outcome.UNKNOWN);
        assertThat(thrown.hint()).isPresent().isEqualTo(original.hint());
        assertThat(thrown.requestId()).isPresent().isEqualTo(original.requestId());
    }

    @Test
    void closingViewLeavesOriginalOpen() {
        client.with(Reads.STALE).close();
        client.during(Duration.ofMinutes(1)).close();
        assertThat(client.put("a", "1").done()).isTrue();

        KvClient view = client.with(Reads.LINEARIZABLE);
        client.close();
        assertThat(catchThrowableOfType(KvException.class, () -> view.get("a")).code())
                .isEqualTo(KvException.Code.CLOSED);
    }

    @Test
    void clientWhoseViewWasClosedStopsOnceUnreachableAndIdle() {
        SocketTransport transport = new SocketTransport(null);
        AtomicBoolean isAvailable = new AtomicBoolean();
        cluster.interceptor = (nodeId, request) -> request instanceof Request.Write && !isAvailable.get()
                ? new Response.Refused(Response.Code.BUSY, "Not yet.", 0)
                : null;
        CompletableFuture<Result> put = putThroughViewAndCloseIt(transport);
        System.gc();
        isAvailable.set(true);
        assertThat(put.join().done()).isTrue();

        await().atMost(Duration.ofMinutes(1)).until(() -> {
            System.gc();
            return !transport.execute(() -> {});
        });
    }

    private CompletableFuture<Result> putThroughViewAndCloseIt(SocketTransport transport) {
        KvClient.Builder builder = KvClient.builder().endpoints(address(1)).requestTimeout(Duration.ofMinutes(1));
        try (KvClient view = builder.build(transport).with(Reads.STALE)) {
            return view.putAsync("a", "1");
        }
    }

    @Test
    void multiMebibyteValuesRoundTrip() {
        client.setRequestTimeout(Duration.ofSeconds(30));
        byte[] value = new byte[4 << 20];
        new java.util.SplittableRandom(1).nextBytes(value);
        client.put(utf8("big"), value);
        assertThat(client.get(utf8("big")).value()).isEqualTo(value);
        List<CompletableFuture<Result>> many = new ArrayList<>();
        for (int i = 0; i < 12; i++) {
            many.add(client.putAsync(utf8("big" + i), value));
        }
        many.forEach(one -> assertThat(client.await(one).done()).isTrue());
    }

    @Test
    void scanMergesShardsInKeyOrder() {
        List<CompletableFuture<Result>> puts = new ArrayList<>();
        for (int i = 0; i < 3000; i++) {
            puts.add(client.putAsync(utf8(String.format("k%05d", i)), utf8("v" + i)));
        }
        puts.forEach(client::await);
        client.put("other", "x");

        List<Response.Row> all =
                client.await(client.scan(utf8("k"), utf8(""), Long.MAX_VALUE).rest());
        assertThat(all).hasSize(3000);
        for (int i = 0; i < 3000; i++) {
            assertThat(new String(all.get(i).key(), UTF_8)).isEqualTo(String.format("k%05d", i));
        }
        List<Response.Row> some =
                client.await(client.scan(utf8("k"), utf8("k00990"), 700).rest());
        assertThat(some).hasSize(700);
        assertThat(some.get(0).key()).isEqualTo(utf8("k00990"));
        assertThat(client.await(client.scan(utf8("none"), utf8(""), 10).next())).isEmpty();
    }

    @Test
    void writesSurviveLostConnectionAndKilledLeader() throws Exception {
        AtomicInteger done = new AtomicInteger();
        List<CompletableFuture<Result>> all = new ArrayList<>();
        for (int i = 0; i < 300; i++) {
            if (i == 100) {
                nodes.get(0).closeConnections();
            }
            if (i == 200) {
                cluster.leaderId = 3;
                nodes.get(0).close();
            }
            all.add(client.appendAsync(utf8("log"), utf8(i + ";")).whenComplete((result, e) -> done.incrementAndGet()));
        }
        all.forEach(client::await);
        assertThat(done).hasValue(300);
        assertThat(client.get("log").split(";")).hasSize(300).doesNotHaveDuplicates();
        assertThat(cluster.appliedWrites).isEqualTo(300);
    }

    @Test
    void A8_endpointThatAcceptsButNeverRespondsIsSkipped() throws Exception {
        try (ServerSocket unresponsive = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
                KvClient other = KvClient.builder()
                        .endpoints(List.of("127.0.0.1:" + unresponsive.getLocalPort(), address(1)))
                        .requestTimeout(Duration.ofSeconds(20))
                        .build()) {
            other.put("a", "1");
            assertThat(other.get("a")).isEqualTo("1");
        }
    }

    /**
     * A timeout must be distinguishable from an unreachable node, because the code that removes injected faults relies
     * on it: a process that has exited enforces no faults, but an unresponsive one may.
     */
    @Test
    void unresponsiveNodeIsReportedAsTimedOutNotUnreachable() throws Exception {
        try (ServerSocket unresponsive = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
                KvClient other = KvClient.builder()
                        .endpoints(List.of(address(1)))
                        .requestTimeout(Duration.ofMillis(150))
                        .build()) {
            other.setRequestTimeout(Duration.ofMillis(100));
            String unresponsiveAddress = "127.0.0.1:" + unresponsive.getLocalPort();
            for (int i = 0; i < 6; i++) { // During this loop, the connection times out and is reopened.
                KvException e = catchThrowableOfType(
                        KvException.class, () -> other.await(other.admin().statusAsync(unresponsiveAddress)));
                assertThat(e.code()).as(e.getMessage()).isEqualTo(KvException.Code.TIMED_OUT);
            }
        }
    }

    @Test
    void refusedConnectionsAreReportedAsUnreachable() throws Exception {
        for (FakeSocketNode node : nodes) {
            node.close();
        }
        try (KvClient other = KvClient.builder()
                .endpoints(List.of(address(1), address(2)))
                .giveUpWhenAllRefuse(true)
                .build()) {
            KvException e = catchThrowableOfType(KvException.class, () -> other.put("a", "1"));
            assertThat(e.code()).isEqualTo(KvException.Code.UNREACHABLE);
            assertThat(e.outcome()).isEqualTo(KvException.Outcome.NOT_APPLIED);
            assertThat(e)
                    .hasMessageStartingWith("None of the 2 nodes responds: " + address(1) + ", " + address(2)
                            + " refused the connection.");
        }
        KvException e = catchThrowableOfType(
                KvException.class, () -> client.await(client.admin().statusAsync(address(3))));
        assertThat(e).hasMessage(address(3) + " refused the connection.");
    }

    @Test
    void A6_wrongClusterIdFailsImmediately() {
        try (KvClient other = KvClient.builder()
                .endpoints(List.of(address(1)))
                .requestTimeout(Duration.ofSeconds(20))
                .clusterId("mine")
                .build()) {
            KvException e = catchThrowableOfType(KvException.class, () -> other.get("a"));
            assertThat(e.code()).isEqualTo(KvException.Code.WRONG_CLUSTER);
            assertThat(e).hasMessage(address(1) + " rejected the handshake: this is cluster toy, not mine.");
        }
    }

    @Test
    void A6_malformedResponseClosesOnlyTheConnection() throws Exception {
        try (ServerSocket rogue = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            Thread thread = new Thread(() -> {
                try (Socket socket = rogue.accept()) {
                    socket.getOutputStream().write("HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(UTF_8));
                    socket.getInputStream().read(new byte[100]);
                } catch (java.io.IOException closed) {
                    // The client may close the connection first, which is expected.
                }
            });
            thread.start();
            try (KvClient other = KvClient.builder()
                    .endpoints(List.of("127.0.0.1:" + rogue.getLocalPort()))
                    .requestTimeout(Duration.ofSeconds(20))
                    .build()) {
                String address = "127.0.0.1:" + rogue.getLocalPort();
                KvException e = catchThrowableOfType(
                        KvException.class, () -> other.await(other.admin().statusAsync(address)));
                assertThat(e)
                        .hasMessage(address
                                + " sent an invalid response: frame of 1213486160 bytes; the allowed range is 1 to "
                                + "65536.");
            }
            thread.join();
        }
    }

    @Test
    void closeFailsAllPendingRequests() {
        cluster.interceptor = (nodeId, request) -> request instanceof Request.GetMap ? null : FakeCluster.NO_RESPONSE;
        client.await(client.admin().shardMapAsync());
        CompletableFuture<Result> write = client.putAsync(utf8("a"), utf8("1"));
        CompletableFuture<Result> read = client.getAsync(utf8("a"));
        org.awaitility.Awaitility.await().atMost(Duration.ofMinutes(2)).until(() -> client.inFlight() == 2);
        client.close();
        KvException readFailure = catchThrowableOfType(KvException.class, () -> client.await(read));
        assertThat(readFailure.code()).isEqualTo(KvException.Code.CLOSED);
        KvException writeFailure = catchThrowableOfType(KvException.class, () -> client.await(write));
        assertThat(writeFailure.code()).isIn(KvException.Code.CLOSED, KvException.Code.UNKNOWN);
        assertThatThrownBy(() -> client.get("a")).hasMessageContaining("closed");
        assertThat(client.inFlight()).isZero();
    }

    @Test
    void blockingCallOnIoThreadIsRejected() {
        CompletableFuture<Result> chained = client.getAsync(utf8("a")).thenApply(result -> client.get(utf8("b")));
        assertThatThrownBy(() -> client.await(chained)).hasRootCauseInstanceOf(IllegalStateException.class);
    }

    @Test
    void keyAndValueLimitsAreCheckedBeforeSending() {
        assertThatThrownBy(() -> client.put("", "1")).hasMessage("A key cannot be empty.");
        assertThatThrownBy(() -> client.put("k".repeat(1025), "1")).hasMessage("Key has 1025 bytes; limit is 1024.");
        assertThatThrownBy(() -> client.put(utf8("k"), new byte[9646899]))
                .hasMessage("Value is 9.2 MiB; limit is 4 MiB.");
    }

    /**
     * The throughput threshold is far below the target of 100,000 requests per second, so that the test passes on a
     * busy machine.
     */
    @Test
    void manyRequestsShareOneConnection() throws Exception {
        int count = 100_000;
        Semaphore window = new Semaphore(256);
        AtomicInteger failed = new AtomicInteger();
        client.put("a", "1");
        long startNs = System.nanoTime();
        for (int i = 0; i < count; i++) {
            window.acquire();
            client.getAsync(utf8("a")).whenComplete((result, e) -> {
                failed.addAndGet(e == null ? 0 : 1);
                window.release();
            });
        }
        assertThat(window.tryAcquire(256, 30, TimeUnit.SECONDS)).isTrue();
        long perSecond = count * 1_000_000_000L / (System.nanoTime() - startNs);
        System.out.println("client on sockets, 256 in flight: " + perSecond + " gets/s");
        assertThat(failed).hasValue(0);
        assertThat(perSecond).isGreaterThan(5_000);
    }

    private static byte[] utf8(String text) {
        return text.getBytes(UTF_8);
    }
}
