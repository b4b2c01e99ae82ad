package kvctl.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import kvctl.protocol.Hello;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests requests that only some nodes understand, as during a rolling upgrade. */
final class OlderNodeTest {
    private VirtualTransport net;
    private KvClient client;

    static IntStream seeds() {
        return IntStream.range(0, 6);
    }

    /** Connects to three nodes, of which n1 leads, and then treats some as too old for any request. */
    private void connect(int seed, int... olderNodeIds) {
        net = new VirtualTransport(new FakeCluster(1, 1, 2, 3), seed);
        client = KvClient.builder().endpoints(List.copyOf(net.nodes.keySet())).build(net);
        net.awaitResult(client.putAsync("k", "v"));
        IntStream.rangeClosed(1, 3).forEach(id -> net.awaitResult(client.admin().statusAsync(id)));
        for (int nodeId : olderNodeIds) {
            client.calls.dispatcher.connections.linkById(nodeId).protocolVersion = Hello.OLDEST_VERSION - 1;
        }
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void slowLeaderAnswersAlthoughItsFollowersAreOlder(int seed) {
        connect(seed, 2, 3);
        net.nodeState(1).responseDelayMs = 1_500;

        assertThat(net.awaitResult(client.appendAsync("k", "w")).done()).isTrue();
        assertThat(net.awaitResult(client.getAsync("k"))).isEqualTo("vw");
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void requestFindsTheSuccessorOfAnOlderLeader(int seed) {
        connect(seed, 1, 3);
        net.cluster.leaderId = 2;

        assertThat(net.awaitResult(client.appendAsync("k", "w")).done()).isTrue();
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void readFromAnyReplicaSkipsTheOlderOnes(int seed) {
        connect(seed, 1, 3);

        assertThat(net.awaitResult(client.with(Reads.STALE).getAsync("k"))).isEqualTo("v");
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void requestFailsQuicklyIfItsLeaderIsOlder(int seed) {
        for (int[] olderNodeIds : new int[][] {{1}, {1, 2}, {1, 2, 3}}) {
            connect(seed, olderNodeIds);
            long startMs = net.nowMs;

            KvException failure = net.awaitFailure(client.appendAsync("k", "w"));

            assertThat(failure).hasMessageContaining("runs an older release");
            assertThat(failure.outcome()).isEqualTo(KvException.Outcome.NOT_APPLIED);
            assertThat(net.nowMs - startMs).isLessThan(500);
        }
    }
}
