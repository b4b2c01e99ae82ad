package kvctl.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests in virtual time that the client replaces a connection that has failed silently, but not one to a slow node. */
class ConnectionProbeTest {
    private static final byte[] KEY = "a".getBytes(UTF_8);

    private final FakeCluster cluster = new FakeCluster(4, 1, 2, 3);
    private final VirtualTransport net = new VirtualTransport(cluster, 1);
    private final VirtualTransport.NodeNetworkState leader = net.nodeState(1);

    private KvClient connect(long timeoutMs) {
        KvClient client = KvClient.builder()
                .endpoints(List.of("127.0.0.1:1001"))
                .requestTimeout(Duration.ofMillis(timeoutMs))
                .build(net);
        net.awaitResult(client.putAsync(KEY, KEY));
        return client;
    }

    @ParameterizedTest
    @ValueSource(longs = {2000, 45_000})
    void A12_firstWriteSucceedsAfterIdleConnectionHasDied(long timeoutMs) {
        KvClient client = connect(timeoutMs);
        int sentRequests = net.sentRequests;
        net.runUntil(() -> false, 3_600_000);
        assertThat(net.sentRequests).as("an idle client sends nothing").isEqualTo(sentRequests);
        net.silenceConnections(leader);
        long startMs = net.nowMs;

        net.awaitResult(client.appendAsync(KEY, KEY));

        assertThat(net.nowMs - startMs).isLessThan(1500);
        assertThat(cluster.appliedWrites).isEqualTo(2);
        assertThat(leader.links).hasSize(1);
    }

    @Test
    void A12_watchResumesLongBeforeTheRequestTimeout() {
        KvClient client = connect(45_000);
        int[] polls = {0};
        cluster.interceptor = (nodeId, request) -> {
            if (!(request instanceof Request.PollStream poll)) {
                return null;
            } else if (nodeId != 1) {
                return new Response.Refused(Response.Code.NOT_LEADER, "", 1);
            }
            polls[0]++;
            List<Response.StreamUpdate.Range> ranges = poll.addedShards().stream()
                    .map(shard -> new Response.StreamUpdate.Range(shard.shardId(), 1, 1, 1, List.of()))
                    .toList();
            return new Response.StreamUpdate(1, ranges, List.of(), 0, "");
        };
        try (Watch watch = client.watch(KeyEvent.Scope.KEY, KEY, null)) {
            net.awaitResult(watch.begun());
            net.silenceConnections(leader);
            net.runUntil(() -> false, 100);
            polls[0] = 0;

            net.runUntil(() -> polls[0] > 0, 1500);

            assertThat(polls[0]).isPositive();
        }
    }

    @Test
    void connectionToPausedNodeIsKept() {
        KvClient client = connect(45_000);
        List<VirtualTransport.VirtualLink> links = List.copyOf(leader.links);
        leader.paused = true;
        CompletableFuture<Result> append = client.appendAsync(KEY, KEY);
        net.runUntil(() -> false, 20_000);

        net.resumeNode(leader);
        net.awaitResult(append);
        net.runUntil(() -> false, 10_000);

        assertThat(leader.links).isEqualTo(links);
        assertThat(cluster.duplicateWrites).isZero();
    }

    @Test
    void connectionIsKeptWhileOnlyTheWriteIsSlow() {
        KvClient client = connect(45_000);
        List<VirtualTransport.VirtualLink> links = List.copyOf(leader.links);
        cluster.interceptor =
                (nodeId, request) -> nodeId == 1 && request instanceof Request.Append ? FakeCluster.NO_RESPONSE : null;

        CompletableFuture<Result> append = client.appendAsync(KEY, KEY);
        net.runUntil(() -> !leader.links.equals(links), 20_000);

        assertThat(append).isNotDone();
        assertThat(leader.links).isEqualTo(links);
    }
}
