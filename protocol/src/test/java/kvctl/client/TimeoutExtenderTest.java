package kvctl.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import org.junit.jupiter.api.Test;

/** Tests in virtual time which requests outlive their timeout while nodes are starved of CPU time. */
final class TimeoutExtenderTest implements StarvationMonitor {
    private static final long TIMEOUT_MS = 2_000;
    private static final byte[] KEY = "a".getBytes(UTF_8);

    private final FakeCluster cluster = new FakeCluster(4, 1, 2, 3);
    private final VirtualTransport net = new VirtualTransport(cluster, 1);
    private final Set<String> starved = new HashSet<>();
    private final List<List<String>> announced = new ArrayList<>();
    private long maxRequestMs = Long.MAX_VALUE;

    private final KvClient client = new InternalClientBuilder(KvClient.builder()
                    .endpoints(List.of("127.0.0.1:1001"))
                    .requestTimeout(Duration.ofMillis(TIMEOUT_MS)))
            .starvationMonitor(this)
            .build(net);

    @Override
    public boolean isStarved(List<String> nodes, int quorum) {
        return starved.stream()
                        .filter(node -> nodes.isEmpty() || nodes.contains(node))
                        .count()
                >= quorum;
    }

    @Override
    public long maxRequestMs() {
        return maxRequestMs;
    }

    @Override
    public void onTimeoutExtended(List<String> nodes) {
        announced.add(nodes);
    }

    private void starve(long responseDelayMs, int... nodeIds) {
        for (int nodeId : nodeIds) {
            starved.add("n" + nodeId);
            net.nodeState(nodeId).responseDelayMs = responseDelayMs;
        }
    }

    private void connect() {
        net.awaitResult(client.admin().shardMapAsync());
    }

    private long measureFailureMs(CompletableFuture<?> call) {
        long startMs = net.nowMs;
        net.awaitFailure(call);
        return net.nowMs - startMs;
    }

    @Test
    void starvedNodeMayTakeLongForItsHandshakeAndItsStatus() {
        connect();
        starve(5_000, 2);

        assertThat(net.awaitResult(client.admin().statusAsync(2)).name()).isEqualTo("n2");
        assertThat(announced).containsExactly(List.of("n2"));
    }

    @Test
    void pausedNodeTimesOutAsUsualWhileTheOthersAreStarved() {
        connect();
        starve(0, 1, 2);
        net.nodeState(3).paused = true;

        assertThat(measureFailureMs(client.admin().statusAsync(3))).isEqualTo(TIMEOUT_MS);
        assertThat(announced).isEmpty();
    }

    @Test
    void requestToTheControllerIsExtendedOnlyForAMajority() {
        cluster.addGroup(ShardMap.CONTROLLER, 1, 1, 2, 3);
        connect();
        starve(3_000, 1);
        assertThat(measureFailureMs(client.admin().updateMigrationSettingsAsync(true, -1)))
                .isEqualTo(TIMEOUT_MS);

        starve(3_000, 2, 3);
        net.awaitResult(client.admin().updateMigrationSettingsAsync(true, -1));
    }

    @Test
    void extensionIsBounded() {
        connect();
        starve(0, 1);
        net.nodeState(1).paused = true;

        assertThat(measureFailureMs(client.admin().statusAsync(1))).isBetween(15 * TIMEOUT_MS, 20 * TIMEOUT_MS);
        maxRequestMs = 3_000;
        assertThat(measureFailureMs(client.admin().statusAsync(1))).isEqualTo(3_000);
    }

    @Test
    void extensionEndsWithTheStarvation() {
        connect();
        starve(0, 1);
        net.nodeState(1).paused = true;
        net.schedule(5_000, starved::clear);

        assertThat(measureFailureMs(client.admin().statusAsync(1))).isBetween(5_000L, 5_000 + TIMEOUT_MS);
    }

    @Test
    void requestThatExpiredInTheQueueOfAStarvedNodeIsRepeated() {
        connect();
        starve(3_000, 1);
        cluster.interceptor = (nodeId, request) -> {
            cluster.interceptor = (laterNodeId, laterRequest) -> null;
            assertThat(request).isInstanceOf(Request.GetStatus.class);
            return new Response.Refused(Response.Code.EXPIRED, "too late", 0);
        };

        assertThat(net.awaitResult(client.admin().statusAsync(1)).name()).isEqualTo("n1");
    }

    @Test
    void requestOnAKeyKeepsItsTimeout() {
        connect();
        starve(3_000, 1, 2, 3);

        assertThat(measureFailureMs(client.putAsync(KEY, KEY))).isEqualTo(TIMEOUT_MS);
    }

    @Test
    void timeoutOfTheFirstRequestOnAKeyDoesNotIncludeASlowConnection() {
        starve(3_000, 1, 2, 3);

        assertThat(measureFailureMs(client.putAsync(KEY, KEY))).isBetween(4_500L, 3_100 + TIMEOUT_MS);
    }
}
