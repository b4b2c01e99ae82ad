package kvctl.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import kvctl.protocol.Freshness;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests how a scan divides its work among the groups of a fake cluster. */
class ScanMergerTest {
    private static final int SHARDS = 16;

    private final FakeCluster cluster = new FakeCluster(SHARDS, 1, 2, 3);
    private final VirtualTransport net = new VirtualTransport(cluster, 1);
    private final KvClient client =
            KvClient.builder().endpoints(List.of("127.0.0.1:1001")).build(net);
    private final NavigableSet<String> keys = new TreeSet<>();

    @BeforeEach
    void createTwoGroups() {
        cluster.addGroup(2, 2, 1, 2, 3);
        IntStream.range(SHARDS / 2, SHARDS).forEach(shardId -> cluster.assignShard(shardId, 2));
    }

    private void putKeys(String prefix, int count, int valueBytes) {
        for (int i = 0; i < count; i++) {
            keys.add(prefix + i);
            net.awaitResult(client.putAsync((prefix + i).getBytes(UTF_8), new byte[valueBytes]));
        }
    }

    private static List<String> keysOf(List<Response.Row> rows) {
        return rows.stream().map(Response.Row::keyAsString).toList();
    }

    private void assertScanIsComplete(String from, int limit) {
        assertThat(keysOf(net.awaitResult(client.scan("", from, limit).rest())))
                .isEqualTo(keys.tailSet(from).stream().limit(limit).toList());
    }

    @Test
    void shortScanAsksEachGroupForLittleMoreThanItsShare() {
        putKeys("key", 1000, 1);
        int requestsBefore = net.sentRequests;
        for (int i = 10; i < 90; i++) {
            assertScanIsComplete("key" + i, 50);
        }
        assertThat(net.sentRequests - requestsBefore).isBetween(2 * 80, 3 * 80);
        assertThat(cluster.mergedRowsSent).isBetween(50 * 80, 70 * 80);
    }

    @Test
    void scansGoToTheRecommendedFollowerForAWhile() {
        putKeys("key", 1000, 1);
        assertThat(nodesThatServeScans()).containsExactly(1, 2);

        cluster.spareNodeId = 3;
        assertScanIsComplete("", 1);
        assertThat(nodesThatServeScans()).containsExactly(3);

        cluster.spareNodeId = 0;
        long laterMs = net.nowMs() + 2_000;
        net.schedule(2_000, () -> {});
        net.runUntil(() -> net.nowMs() >= laterMs, 3_000);
        assertThat(nodesThatServeScans()).containsExactly(1, 2);
    }

    private Set<Integer> nodesThatServeScans() {
        Set<Integer> nodeIds = new TreeSet<>();
        cluster.interceptor = (nodeId, request) -> {
            if (request instanceof Request.MergedScan) {
                nodeIds.add(nodeId);
            } else if (request instanceof Request.ReadAs read) {
                nodeIds.add(nodeId);
                assertThat(read.freshness().level()).isEqualTo(Freshness.Level.LINEARIZABLE);
            }
            return null;
        };
        IntStream.range(10, 20).forEach(i -> assertScanIsComplete("key" + i, 50));
        return nodeIds;
    }

    @Test
    void keysOfOneHashTagNeedOneMoreRequest() {
        putKeys("{tag}", 200, 1);
        assertScanIsComplete("", 1);
        int requestsBefore = net.sentRequests;
        assertScanIsComplete("", 100);
        assertThat(net.sentRequests - requestsBefore).isEqualTo(3);
    }

    @Test
    void shardsThatMigrateBetweenPagesAreReadFromTheirNewGroup() {
        putKeys("key", 3000, 1);
        Scan scan = client.scan("");
        List<Response.Row> first = net.awaitResult(scan.next());
        assertThat(first).hasSizeLessThan(keys.size());
        cluster.assignShard(0, 2);
        cluster.assignShard(3, 2);
        cluster.assignShard(SHARDS - 1, 1);
        assertThat(keysOf(net.awaitResult(scan.rest())))
                .isEqualTo(keys.stream().skip(first.size()).toList());
    }

    @Test
    void scanFallsBackToSingleShardsIfNodesCannotMerge() {
        putKeys("key", 300, 1);
        cluster.supportsMergedScan = false;
        assertScanIsComplete("key1", 250);
        assertThat(cluster.mergedRowsSent).isZero();
    }

    @Test
    void pagesOfLongScanGrow() {
        putKeys("key", 20_000, 1);
        int requestsBefore = net.sentRequests;
        assertScanIsComplete("", 20_000);
        assertThat(net.sentRequests - requestsBefore).isLessThanOrEqualTo(10);
    }

    @Test
    void largeValuesThatOverflowTheBufferAreFetchedAgain() {
        cluster.supportsMergedScan = false;
        putKeys("key", 40, 1 << 20);
        assertScanIsComplete("", 40);
    }

    @Test
    void staleReadIsNotOlderThanAnEarlierScanOfItsShard() {
        KvClient writer =
                KvClient.builder().endpoints(List.of("127.0.0.1:1001")).build(net.newClientTransport());
        String key = IntStream.range(0, 100)
                .mapToObj(i -> "key" + i)
                .filter(each -> Shards.forKey(each.getBytes(UTF_8), SHARDS) == 5)
                .findFirst()
                .orElseThrow();
        long version = net.awaitResult(writer.putAsync(key.getBytes(UTF_8), new byte[1]))
                .version();
        assertThat(net.awaitResult(client.scan("").rest())).hasSize(1);
        long[] minVersion = {0};
        cluster.interceptor = (nodeId, request) -> {
            minVersion[0] = ((Request.ReadAs) request).freshness().minVersion();
            return null;
        };
        net.awaitResult(client.with(Reads.STALE).getAsync(key.getBytes(UTF_8)));
        assertThat(minVersion[0]).isEqualTo(version);
    }
}
