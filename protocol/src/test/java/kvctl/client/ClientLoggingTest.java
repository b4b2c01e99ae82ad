package kvctl.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.ResourceBundle;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests what the client logs during failovers and outages, in virtual time. */
class ClientLoggingTest {
    private final FakeCluster cluster = new FakeCluster(4, 1, 2, 3);
    private final VirtualTransport net = new VirtualTransport(cluster, 1);
    private final RecordingLogger log = new RecordingLogger();
    private final KvClient client =
            KvClient.builder().endpoints("127.0.0.1:1001").build(net, log);

    @BeforeEach
    void connect() {
        net.awaitResult(client.putAsync("secret", "1"));
    }

    @Test
    void killedLeaderIsOneWarningAndRetriesAreDebugMessages() {
        client.putAsync("secret", "2");
        kill(1);
        cluster.leaderId = 0;
        writeFor(500);
        cluster.leaderId = 2;
        writeFor(5_000);
        assertThat(log.visible)
                .singleElement()
                .asString()
                .startsWith("WARNING Node n1 at 127.0.0.1:1001 (leader of g1) ");
        assertThat(log.debug).anyMatch(line -> line.startsWith("DEBUG Retrying put at n"));
    }

    @Test
    void adoptingAnotherClusterIsAWarning() {
        for (long lifetimeId : new long[] {1_000_000_001L, 1_000_000_002L}) {
            net.nodes.values().forEach(node -> {
                node.lifetimeId = lifetimeId;
                net.dropConnections(node);
            });
            net.awaitResult(client.getAsync("secret"));
        }
        assertThat(log.visible)
                .filteredOn(line -> line.startsWith("WARNING The endpoint 127.0.0.1:1001 now belongs"))
                .hasSize(1);
    }

    @Test
    void blockedCallbackIsAWarningWithItsStack() {
        CompletableFuture<Throwable> reported = new CompletableFuture<>();
        Logger logger = Logger.getLogger("blocked");
        logger.setFilter(record -> {
            reported.complete(record.getThrown());
            return false;
        });
        SocketTransport transport = new SocketTransport(null);
        KvClient blocked = KvClient.builder().endpoints("127.0.0.1:1001").build(transport, System.getLogger("blocked"));
        try (blocked) {
            transport.execute(() -> reported.orTimeout(1, TimeUnit.MINUTES).join());
            assertThat(reported.join()).hasStackTraceContaining("blockedCallbackIsAWarningWithItsStack");
        } finally {
            logger.setFilter(null);
        }
    }

    @Test
    void pausedLeaderIsOneWarning() {
        net.nodeState(1).paused = true;
        cluster.leaderId = 2;
        writeFor(5_000);
        net.resumeNode(net.nodeState(1));
        writeFor(1_000);
        assertThat(log.visible)
                .containsExactly(
                        "WARNING Node n1 at 127.0.0.1:1001 (leader of g1) did not respond and has been replaced.",
                        "INFO Node n1 at 127.0.0.1:1001 is reachable again.");
    }

    @Test
    void outageIsLoggedOncePerMinuteAndWhenItEnds() {
        kill(1);
        cluster.leaderId = 0;
        writeFor(30_000);
        net.awaitResult(client.with(Reads.STALE).getAsync("secret"));
        assertThat(log.visible).hasSize(2);
        assertThat(log.visible.get(1)).startsWith("WARNING Requests are failing: put in group g1 failed with ");
        assertThat(log.debug).hasSizeBetween(1, 310);

        writeFor(40_000);
        cluster.leaderId = 2;
        writeFor(5_000);
        assertThat(log.visible).hasSize(4);
        assertThat(log.visible.get(2)).startsWith("WARNING Requests are failing");
        assertThat(log.visible.get(3)).matches("INFO Requests are succeeding again\\. At least \\d{3} failed\\.");
        assertThat(log.visible + " " + log.debug).doesNotContain("secret");
    }

    @Test
    void requestThatStartedDuringOutageDoesNotBeginAnotherOne() {
        cluster.leaderId = 0;
        writeFor(3_000);
        cluster.leaderId = 1;
        cluster.interceptor = (nodeId, request) -> request instanceof Request.Write ? FakeCluster.NO_RESPONSE : null;
        net.awaitResult(client.getAsync("secret"));
        for (int i = 0; i < 12; i++) {
            net.runUntil(() -> false, 250);
            net.awaitResult(client.getAsync("secret"));
        }
        assertThat(client.inFlight()).isZero();
        assertThat(log.visible)
                .filteredOn(line -> line.contains("Requests are"))
                .hasSize(2);
    }

    @Test
    void flappingConnectionIsRateLimited() {
        for (int i = 0; i < 50; i++) {
            net.dropConnections(net.nodeState(1));
            writeFor(500);
        }
        assertThat(log.visible).hasSize(6);
    }

    @Test
    void applicationErrorsAndClosingAreNotLogged() {
        net.awaitFailure(client.during(Duration.ZERO).putAsync("secret", "2"));
        cluster.interceptor = (nodeId, request) -> new Response.Refused(Response.Code.CONFLICT, "Conflict.", 0);
        net.awaitFailure(client.putAsync("secret", "3"));
        cluster.interceptor = (nodeId, request) -> FakeCluster.NO_RESPONSE;
        writeFor(1_000);
        client.close();
        net.runUntil(() -> false, 5_000);
        assertThat(log.visible).isEmpty();
    }

    private void kill(int nodeId) {
        net.nodeState(nodeId).down = true;
        net.dropConnections(net.nodeState(nodeId));
    }

    private void writeFor(long durationMs) {
        for (long elapsedMs = 0; elapsedMs < durationMs; elapsedMs += 250) {
            client.putAsync("secret", "value");
            net.runUntil(() -> false, 250);
        }
    }

    private static final class RecordingLogger implements System.Logger {
        final List<String> visible = new ArrayList<>();
        final List<String> debug = new ArrayList<>();

        @Override
        public String getName() {
            return "test";
        }

        @Override
        public boolean isLoggable(Level level) {
            return true;
        }

        @Override
        public void log(Level level, ResourceBundle bundle, String message, Throwable thrown) {
            (level == Level.DEBUG ? debug : visible).add(level + " " + message);
        }

        @Override
        public void log(Level level, ResourceBundle bundle, String format, Object... parameters) {
            throw new AssertionError("A message must not be interpreted as a format: " + format);
        }
    }
}
