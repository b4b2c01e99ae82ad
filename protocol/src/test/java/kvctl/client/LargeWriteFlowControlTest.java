package kvctl.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests that the client does not add to the overload of a node that is slow to answer large writes. */
class LargeWriteFlowControlTest {
    private static final byte[] KEY = "k".getBytes(UTF_8);
    private static final byte[] LARGE_VALUE = new byte[1 << 20];

    private final FakeCluster cluster = new FakeCluster(4, 1, 2, 3);
    private final VirtualTransport net = new VirtualTransport(cluster, 1);
    private final KvClient client = KvClient.builder()
            .endpoints(List.of("127.0.0.1:1001"))
            .zeroCopy(true)
            .build(net);

    /** The node that received each large write. */
    private final List<Integer> receivers = new ArrayList<>();

    @BeforeEach
    void connectAndPauseLeader() {
        net.awaitResult(client.putAsync("k", "1"));
        cluster.interceptor = (nodeId, request) -> {
            if (request instanceof Request.Put put && put.value().length == LARGE_VALUE.length) {
                receivers.add(nodeId);
            }
            return null;
        };
        net.nodeState(1).paused = true;
    }

    @Test
    void largeWritesAreSentOnlyOnceWhileTheSilentNodeStillLeads() {
        List<CompletableFuture<Result>> puts = putLargeValues(20);
        net.schedule(1200, () -> net.resumeNode(net.nodeState(1)));

        puts.forEach(net::awaitResult);

        assertThat(receivers).hasSize(20).containsOnly(1);
    }

    @Test
    void A8_largeWritesFailOverToANewLeader() {
        List<CompletableFuture<Result>> puts = putLargeValues(20);
        net.schedule(700, () -> cluster.leaderId = 2);

        assertThat(puts).allMatch(put -> net.awaitResult(put).node().equals("n2"));
        assertThat(receivers).hasSize(20);
    }

    @Test
    void largeWritesThatWereNeverSentFailWithoutEffect() {
        List<CompletableFuture<Result>> puts = putLargeValues(20);

        List<KvException> failures = puts.stream().map(net::awaitFailure).toList();

        assertThat(failures)
                .filteredOn(failure -> failure.outcome() == KvException.Outcome.NOT_APPLIED)
                .hasSize(14)
                .allMatch(failure -> failure.code() == KvException.Code.BUSY);
    }

    @Test
    void writeThatIsRejectedForALeadershipTransferAfterALongWaitIsSentAgain() {
        long transferEndMs = net.nowMs + 1550;
        cluster.interceptor = (nodeId, request) -> nodeId == 1 && net.nowMs < transferEndMs
                ? new Response.Refused(Response.Code.BUSY, "Transferring.", 2)
                : null;
        net.schedule(1500, () -> net.resumeNode(net.nodeState(1)));

        net.awaitResult(client.appendAsync(KEY, KEY));

        assertThat(net.nowMs).isGreaterThanOrEqualTo(transferEndMs);
    }

    @Test
    void writeThatIsRejectedAfterALongWaitIsNotSentAgain() {
        cluster.interceptor = (nodeId, request) -> nodeId == 1 && request instanceof Request.Append
                ? new Response.Refused(Response.Code.BUSY, "Overloaded.", 0)
                : null;
        long startMs = net.nowMs;
        net.schedule(1500, () -> net.resumeNode(net.nodeState(1)));

        KvException failure = net.awaitFailure(client.appendAsync(KEY, KEY));

        assertThat(failure.outcome()).isEqualTo(KvException.Outcome.NOT_APPLIED);
        assertThat(net.nowMs - startMs).isLessThan(1600);
    }

    private List<CompletableFuture<Result>> putLargeValues(int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> client.putAsync(KEY, LARGE_VALUE))
                .toList();
    }
}
